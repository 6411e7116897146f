//! Announces protocols to peers, and detects and logs version mismatches.

use std::iter;
use std::sync::Arc;

use crate::actor::cell::message::AnyMessage;
use crate::actor::protocol::facet::ProtocolInfo;
use crate::actor::{AnyRef, MethodInfo, WireName};
use crate::remote::LookupError;
use crate::remote::compat::method_map::{Mapping, MethodMap};
use crate::remote::compat::registry::fingerprint_of;
use crate::remote::core::Core;
use crate::remote::peer::Peer;
use crate::remote::proto::handshake::Hello;
use crate::remote::proto::protocols::{Difference, Found, Theirs, fingerprint};
use crate::wire::Encoding;

impl Core {
    /// Returns this node's current `Hello`.
    pub(in crate::remote) fn hello(&self) -> Hello {
        Hello {
            protocols: self.protocols.served(),
            ..self.hello.clone()
        }
    }

    /// Registers an actor and its protocols as served.
    pub(crate) fn serve_actor(&self, actor: &AnyRef) {
        if let Some(name) = actor.remote_name() {
            self.serve(name, &|| actor.methods());
        }
        self.serve_protocols(actor.remote_protocols());
    }

    /// Registers protocols as served.
    pub(crate) fn serve_protocols(&self, protocols: Vec<ProtocolInfo>) {
        for protocol in protocols {
            self.serve(protocol.name, &protocol.methods);
        }
    }

    /// Registers a protocol as served and announces it once to connected peers.
    pub(crate) fn serve(&self, name: &'static str, methods: &dyn Fn() -> Vec<MethodInfo>) {
        if !self.protocols.serve(name, methods) {
            return;
        }
        let served = self.protocols.served();
        for peer in self.all_peers() {
            peer.announce(&served);
            self.heard(&peer, |_| ());
        }
    }

    /// Applies a peer's protocol announcement and logs mismatches.
    pub(crate) fn heard(&self, peer: &Peer, news: impl FnOnce(&mut Theirs)) {
        let differing = {
            let mut theirs = peer.theirs();
            news(&mut theirs);
            theirs.differing(|id| self.protocols.fingerprint(id))
        };
        for Difference { id, ours, theirs } in differing {
            self.stats.protocol_differs();
            tracing::warn!(
                peer = %peer.addr,
                protocol = self.protocols.name(id),
                ours = format_args!("{ours:016x}"),
                theirs = format_args!("{theirs:016x}"),
                "peer runs a different version of a protocol; incompatible messages will be refused"
            );
        }
    }

    /// Maps the methods of a protocol to those of a looked-up actor. At least one must match.
    pub(crate) fn method_map(
        &self,
        peer: &Arc<Peer>,
        found: &Found,
        name: WireName,
        methods: &[MethodInfo],
    ) -> Result<MethodMap, LookupError> {
        if found.protocol != name.text {
            return Err(LookupError::WrongProtocol {
                found: found.protocol.clone(),
                wanted: name.text.to_owned(),
            });
        }
        let ours = fingerprint_of(methods);
        self.protocols.know(name.text, ours);
        let mut method_map = Vec::new();
        let mut missing = Vec::new();
        for method in methods {
            match mapping(method, found) {
                Some(mapping)
                    if mapping.theirs == mapping.ours && mapping.form == Encoding::Archived => {}
                Some(mapping) => method_map.push(mapping),
                None => missing.push(method.name),
            }
        }
        let theirs = fingerprint(found.methods.iter().copied());
        if !missing.is_empty() && missing.len() == methods.len() {
            return Err(LookupError::Incompatible {
                protocol: name.text.to_owned(),
                ours,
                theirs,
            });
        }
        if !missing.is_empty() && peer.theirs().warns(name.id, theirs) {
            tracing::warn!(
                peer = %peer.addr,
                protocol = name.text,
                methods = ?missing,
                "peer runs a different version of an actor; calls to these methods will be refused"
            );
        }
        Ok(if method_map.is_empty() {
            MethodMap::ALIKE
        } else {
            MethodMap::Except(method_map.into())
        })
    }

    /// Chooses the encoding from the peer's announcements: by field name, unless the versions are
    /// known to match.
    pub(crate) fn announced(&self, peer: &Peer, message: &dyn AnyMessage) -> MethodMap {
        self.announced_for(peer, message.protocol_name(), &|| {
            message.protocol_methods()
        })
    }

    /// Like [`announced`](Self::announced), for any message of a protocol.
    #[inline]
    pub(crate) fn announced_for(
        &self,
        peer: &Peer,
        name: WireName,
        methods: &dyn Fn() -> Vec<MethodInfo>,
    ) -> MethodMap {
        let theirs = peer.theirs().serves(name.id);
        let ours = || {
            self.protocols.fingerprint(name.id).unwrap_or_else(|| {
                let ours = fingerprint_of(&methods());
                self.protocols.know(name.text, ours);
                ours
            })
        };
        MethodMap::All(match theirs {
            Some(theirs) if theirs == ours() => Encoding::Archived,
            Some(_) | None => Encoding::Named,
        })
    }
}

/// Finds the peer's method by its current name or a former one.
fn mapping(method: &MethodInfo, found: &Found) -> Option<Mapping> {
    let names = iter::once(&method.id).chain(method.aliases);
    let known = names.filter_map(|id| {
        let there = found.methods.iter().find(|(there, _)| *there == id.0)?;
        let form = if there.1 == method.fingerprint {
            Encoding::Archived
        } else {
            Encoding::Named
        };
        Some(Mapping {
            ours: method.id,
            theirs: *id,
            form,
        })
    });
    // Prefer an identical method; otherwise use the first.
    known.reduce(|first, other| {
        if first.form == Encoding::Named && other.form == Encoding::Archived {
            other
        } else {
            first
        }
    })
}
