//! Where this node and its peers disagree about protocols: who is told what, and what is said about it.

use std::iter;
use std::sync::Arc;

use crate::actor::protocol::facet::ProtocolInfo;
use crate::actor::{AnyRef, MethodInfo, WireProtocol};
use crate::remote::LookupError;
use crate::remote::compat::method_map::{MethodMap, Way};
use crate::remote::compat::registry::fingerprint_of;
use crate::remote::core::Core;
use crate::remote::peer::Peer;
use crate::remote::proto::handshake::Hello;
use crate::remote::proto::protocols::{Difference, Found, Theirs, fingerprint};
use crate::wire::Encoding;

impl Core {
    /// How this node introduces itself now.
    pub(in crate::remote) fn hello(&self) -> Hello {
        Hello {
            protocols: self.protocols.served(),
            ..self.hello.clone()
        }
    }

    /// This node serves an actor, by itself or by its protocols.
    pub(crate) fn serve_actor(&self, actor: &AnyRef) {
        if let Some(name) = actor.remote_name() {
            self.serve(name, || actor.methods());
        }
        self.serve_protocols(actor.remote_protocols());
    }

    /// This node serves actors that implement these.
    pub(crate) fn serve_protocols(&self, protocols: Vec<ProtocolInfo>) {
        for protocol in protocols {
            self.serve(protocol.name, protocol.methods);
        }
    }

    /// This node serves a protocol: tells the peers that are connected, once.
    pub(crate) fn serve(&self, name: &'static str, methods: impl FnOnce() -> Vec<MethodInfo>) {
        if !self.protocols.serve(name, methods) {
            return;
        }
        let served = self.protocols.served();
        for peer in self.all_peers() {
            peer.announce(&served);
            self.heard(&peer, |_| ());
        }
    }

    /// Takes what a peer says about its protocols, and says where it differs from this node.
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
                "a node runs another version of a protocol; what cannot be read as this one will be refused"
            );
        }
    }

    /// How the methods of an actor that was found are called as those of `P`: one at least has to be there.
    pub(crate) fn method_map<P: WireProtocol>(
        &self,
        peer: &Arc<Peer>,
        found: &Found,
    ) -> Result<MethodMap, LookupError> {
        let name = P::name();
        if found.protocol != name.text {
            return Err(LookupError::WrongProtocol {
                found: found.protocol.clone(),
                wanted: name.text.to_owned(),
            });
        }
        let methods = P::methods();
        let ours = fingerprint_of(&methods);
        self.protocols.know(name.text, ours);
        let (mut method_map, mut missing) = (Vec::new(), Vec::new());
        for method in &methods {
            match way(method, found) {
                Some(way) if way.theirs == way.ours && way.form == Encoding::Archived => {}
                Some(way) => method_map.push(way),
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
                "a node runs another version of an actor; calls of these methods will be refused"
            );
        }
        Ok(if method_map.is_empty() {
            MethodMap::ALIKE
        } else {
            MethodMap::Except(method_map.into())
        })
    }

    /// How messages of a protocol are written for a peer of which only that is known what it has announced: by names,
    /// unless it surely knows them alike.
    pub(crate) fn announced<P: WireProtocol>(&self, peer: &Peer) -> MethodMap {
        let name = P::name();
        let theirs = peer.theirs().serves(name.id);
        let ours = || {
            self.protocols.fingerprint(name.id).unwrap_or_else(|| {
                let ours = fingerprint_of(&P::methods());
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

/// What a method is called there: by the name that it has here if they know that, else by an earlier one.
fn way(method: &MethodInfo, found: &Found) -> Option<Way> {
    let names = iter::once(&method.id).chain(method.aliases);
    let known = names.filter_map(|id| {
        let there = found.methods.iter().find(|(there, _)| *there == id.0)?;
        let form = if there.1 == method.fingerprint {
            Encoding::Archived
        } else {
            Encoding::Named
        };
        Some(Way {
            ours: method.id,
            theirs: *id,
            form,
        })
    });
    // The first one, unless another one is alike.
    known.reduce(|first, other| {
        if first.form == Encoding::Named && other.form == Encoding::Archived {
            other
        } else {
            first
        }
    })
}
