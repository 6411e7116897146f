//! Authorization of peers by their certificates.

use std::ops::BitOr;

use rustls::pki_types::CertificateDer;

use crate::actor::call::caller::Credentials;
use crate::remote::proto::cbor;
use crate::remote::quic::identity::Identity;

/// The operations that a peer may perform on this node. Combine permissions with `|`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Permissions(u8);

impl Permissions {
    /// The connection is refused.
    pub const NONE: Self = Self(0);
    /// Look up, call and watch actors, call grains, and read metrics and the member list.
    pub const CALL: Self = Self(1);
    /// Spawn actors of the registered kinds.
    pub const SPAWN: Self = Self(2);
    /// Stop, suspend, reinstate and restart actors, and list actors and active grains.
    pub const MANAGE: Self = Self(4);
    /// Exchange the topics and replicated data that cross datacenters.
    pub const REPLICATE: Self = Self(8);
    /// Name the user on whose behalf a call is made, as a client that serves HTTP does. Without
    /// this permission, a call for a user is refused. See
    /// [`MessageContext::with_caller`](crate::actor::MessageContext::with_caller).
    pub const DELEGATE: Self = Self(16);
    /// What a node of another datacenter is granted by default. It can also be granted `DELEGATE`.
    pub(crate) const FOREIGN: Self = Self(15);
    /// The most that a client can be granted, whatever its certificate.
    pub(super) const CLIENT: Self =
        Self(Self::CALL.0 | Self::SPAWN.0 | Self::MANAGE.0 | Self::DELEGATE.0);
    /// Everything, including joining the cluster under any address. Members trust each other fully.
    /// A client is never a member, so it gets `CALL | SPAWN | MANAGE | DELEGATE` instead.
    pub const MEMBER: Self = Self(u8::MAX);

    /// Returns `true` if all of `other` is permitted.
    pub fn contains(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }

    pub(super) fn intersection(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    /// Returns the caller of a call that `peer`, which is no member, makes for `named`. Returns `None` if that
    /// is a user or has claims, and the peer may not pass those on.
    pub(crate) fn verify(
        self,
        peer: &Credentials,
        named: Option<Credentials>,
    ) -> Option<Credentials> {
        let Credentials { user, claims, .. } = named.unwrap_or_default();
        let names_someone = user.is_some() || !claims.is_empty();
        if names_someone && !self.contains(Self::DELEGATE) {
            return None;
        }
        Some(Credentials {
            user,
            claims,
            ..peer.clone()
        })
    }
}

impl BitOr for Permissions {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

/// The certificate of a peer, which a trusted authority has signed.
#[derive(Debug, Clone)]
pub struct PeerCertificate {
    der: Vec<u8>,
    subject: Vec<u8>,
    names: Vec<String>,
    is_node: bool,
}

impl PeerCertificate {
    pub(super) fn of(connection: &quinn::Connection, identity: &Identity) -> Option<Self> {
        let chain = chain_of(connection)?;
        let is_node = connection.side().is_client() || identity.accepts_as_node(&chain);
        Self::new(&chain, is_node)
    }

    pub(super) fn new(chain: &[CertificateDer<'_>], is_node: bool) -> Option<Self> {
        let der = chain.first()?;
        let leaf = webpki::EndEntityCert::try_from(der).ok()?;
        Some(Self {
            der: der.to_vec(),
            subject: leaf.subject().to_vec(),
            names: leaf
                .valid_dns_names()
                .chain(leaf.valid_uri_names())
                .map(str::to_owned)
                .collect(),
            is_node,
        })
    }

    /// Returns the DNS names and URIs among the subject alternative names.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Returns the certificate in DER encoding.
    pub fn der(&self) -> &[u8] {
        &self.der
    }

    /// Returns [`MEMBER`](Permissions::MEMBER) if the certificate is valid for server authentication
    /// under the cluster's server name, and [`CALL`](Permissions::CALL) otherwise.
    pub fn default_permissions(&self) -> Permissions {
        if self.is_node {
            Permissions::MEMBER
        } else {
            Permissions::CALL
        }
    }

    /// Hashes the holder's names, which survive a renewal.
    pub(super) fn holder(&self) -> u64 {
        let names = cbor::encode(&(&self.subject, &self.names));
        let digest = ring::digest::digest(&ring::digest::SHA256, &names);
        let first = digest.as_ref().first_chunk();
        first.copied().map_or(0, u64::from_le_bytes)
    }
}

/// Returns the certificate chain that the peer presented in the TLS handshake.
pub(super) fn chain_of(connection: &quinn::Connection) -> Option<Vec<CertificateDer<'static>>> {
    Some(*connection.peer_identity()?.downcast().ok()?)
}

pub(super) type Authorize = dyn Fn(&PeerCertificate) -> Permissions + Send + Sync;
