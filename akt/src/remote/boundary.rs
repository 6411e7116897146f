//! The boundary between datacenters: which foreign nodes may connect, and what they may do.
//!
//! A node names its datacenter in the handshake. A peer that names another one is *foreign*. It
//! keeps its address, so references to its actors work, but never has a member's permissions.
#![cfg_attr(
    not(feature = "datacenter"),
    allow(dead_code, unreachable_pub, reason = "configured only by `datacenter`")
)]

use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::remote::core::Core;
use crate::remote::node_id::is_client;
use crate::remote::proto::handshake::{Hello, Refusal, RefusalReason};
use crate::remote::{PeerCertificate, Permissions, Remote};

/// Lets the nodes of another datacenter connect. A `&str` or `String` converts to the default.
#[derive(Debug, Clone)]
#[must_use]
pub struct Trust {
    pub(crate) datacenter: Arc<str>,
    pub(crate) certificate_name: Option<String>,
    pub(crate) permissions: Permissions,
}

impl Trust {
    /// Trusts any holder of a valid node certificate that claims to be in this datacenter.
    pub fn new(datacenter: impl AsRef<str>) -> Self {
        Self {
            datacenter: datacenter.as_ref().into(),
            certificate_name: None,
            permissions: Permissions::FOREIGN,
        }
    }

    /// Requires this DNS name or URI in the certificate, and accepts a certificate with this name
    /// only for this datacenter. For the local datacenter, it is required of all members.
    pub fn certificate_name(mut self, name: impl Into<String>) -> Self {
        self.certificate_name = Some(name.into());
        self
    }

    /// Sets what the datacenter may do here. The default is `CALL | SPAWN | MANAGE | REPLICATE`, and the
    /// maximum adds `DELEGATE`. Without `CALL`, it cannot find this datacenter's members.
    pub fn permissions(mut self, permissions: Permissions) -> Self {
        self.permissions = permissions.intersection(Permissions::FOREIGN | Permissions::DELEGATE);
        self
    }
}

impl From<&str> for Trust {
    fn from(datacenter: &str) -> Self {
        Self::new(datacenter)
    }
}

impl From<String> for Trust {
    fn from(datacenter: String) -> Self {
        Self::new(datacenter)
    }
}

#[derive(Debug)]
pub(crate) struct Boundary {
    pub(crate) local: Arc<str>,
    /// The other datacenters, sorted by name.
    pub(crate) trusted: Vec<Trust>,
    /// The name that the certificates of the local members must have.
    pub(crate) certificate_name: Option<String>,
    /// The addresses of the local members, which no foreign node may use.
    pub(crate) members: Mutex<Vec<SocketAddr>>,
}

impl Boundary {
    /// Returns what a peer may do, given what the `authorize` policy grants its certificate.
    fn limit(
        &self,
        certificate: &PeerCertificate,
        granted: Permissions,
        foreign: Option<&str>,
    ) -> Result<Permissions, String> {
        let has_name = |name: &String| certificate.names().contains(name);
        let local = &self.local;
        let others = self.trusted.iter();
        let owner = others
            .map(|trust| (&trust.datacenter, &trust.certificate_name))
            .chain([(local, &self.certificate_name)])
            .find(|(datacenter, name)| {
                ***datacenter != *foreign.unwrap_or(local) && name.as_ref().is_some_and(has_name)
            });
        if let Some((owner, _)) = owner {
            return Err(format!("the certificate belongs to datacenter `{owner}`"));
        }
        let Some(foreign) = foreign else {
            return match &self.certificate_name {
                Some(name) if granted == Permissions::MEMBER && !has_name(name) => Err(format!(
                    "datacenter `{local}` requires the name `{name}` in a member's certificate"
                )),
                _ => Ok(granted),
            };
        };
        let trust = self
            .trusted
            .iter()
            .find(|trust| *trust.datacenter == *foreign);
        let trust = trust.ok_or_else(|| {
            format!("datacenter `{local}` does not trust {foreign:?}; add it with `trust`")
        })?;
        let permissions = granted.intersection(trust.permissions);
        if permissions == Permissions::NONE
            || certificate.default_permissions() != Permissions::MEMBER
            || !trust.certificate_name.as_ref().is_none_or(has_name)
        {
            return Err(format!(
                "datacenter `{local}` does not accept this certificate for `{foreign}`"
            ));
        }
        Ok(permissions)
    }
}

impl Core {
    /// Returns the datacenter that a peer names, if it is foreign.
    pub(super) fn foreign<'a>(&self, theirs: &'a Hello) -> Option<&'a str> {
        self.hello.foreign(theirs)
    }

    /// Returns the permissions of the peer at `addr`, which is foreign if it names a datacenter.
    pub(super) fn permissions_in(
        &self,
        foreign: Option<&str>,
        addr: SocketAddr,
        certificate: &PeerCertificate,
    ) -> Result<Permissions, Refusal> {
        let mut granted = self.permissions_of(certificate);
        if let Some(boundary) = &self.hooks.boundary {
            let limited = boundary.limit(certificate, granted, foreign);
            granted = limited.map_err(|text| Refusal::new(RefusalReason::Unauthorized, text))?;
        }
        if granted == Permissions::MEMBER && is_client(addr) {
            return Ok(Permissions::CLIENT);
        }
        Ok(granted)
    }

    /// Returns the permissions of a new connection. A foreign peer must not use the address of
    /// a member, a client or a connected node of a third datacenter.
    pub(super) fn admit_across(
        self: &Arc<Self>,
        theirs: &Hello,
        certificate: &PeerCertificate,
    ) -> Result<Permissions, Refusal> {
        let foreign = self.foreign(theirs);
        let addr = theirs.node.addr;
        let permissions = self.permissions_in(foreign, addr, certificate)?;
        let is_taken = || {
            self.admitted(addr)
                .is_some_and(|peer| peer.is_linked() && peer.datacenter().as_deref() != foreign)
        };
        let is_member = |boundary: &Boundary| boundary.members.lock().contains(&addr);
        if foreign.is_some()
            && (is_client(addr)
                || self.hooks.boundary.as_ref().is_some_and(is_member)
                || is_taken())
        {
            let text = format!("{addr} is in use; addresses must be unique across datacenters");
            return Err(Refusal::new(RefusalReason::Unauthorized, text));
        }
        Ok(permissions)
    }
}

impl Remote {
    pub(crate) fn boundary(&self) -> Option<&Boundary> {
        self.core.hooks.boundary.as_ref()
    }

    /// Returns the datacenter of the node at `addr`, if its last handshake showed it to be foreign.
    pub(crate) fn datacenter_of(&self, addr: SocketAddr) -> Option<Arc<str>> {
        self.core.peer(addr).datacenter()
    }
}
