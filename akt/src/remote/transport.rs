//! The choice between UDP and TCP.

use std::str::FromStr;

/// The protocol that carries a node's QUIC packets.
///
/// Certificates, authorization and delivery guarantees are the same for all of them. A node never
/// falls back from one to the other, so each must accept what its peers connect with.
///
/// A TCP proxy must pass the bytes on unchanged. If it resets a connection, no message is lost, provided that
/// the node reconnects within the idle timeout. An incoming connection must authenticate within that timeout,
/// or 5 seconds if that is longer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum Transport {
    /// Only UDP. Parsed from `udp`.
    #[default]
    Udp,
    /// Only TCP, for networks and service meshes that do not carry UDP. Parsed from `tcp`.
    Tcp,
    /// Connects over UDP, and also accepts TCP on the same port. Parsed from `udp+tcp`.
    UdpAcceptTcp,
    /// Connects over TCP, and also accepts UDP on the same port. Parsed from `tcp+udp`.
    TcpAcceptUdp,
}

impl Transport {
    /// Returns what a node that only makes connections needs.
    pub(super) fn outgoing(self) -> Self {
        match self {
            Self::Udp | Self::UdpAcceptTcp => Self::Udp,
            Self::Tcp | Self::TcpAcceptUdp => Self::Tcp,
        }
    }
}

/// An error returned when text names no [`Transport`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown transport {0:?}; use udp, tcp, udp+tcp or tcp+udp")]
pub struct ParseTransportError(String);

impl FromStr for Transport {
    type Err = ParseTransportError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.to_ascii_lowercase().as_str() {
            "udp" => Ok(Self::Udp),
            "tcp" => Ok(Self::Tcp),
            "udp+tcp" => Ok(Self::UdpAcceptTcp),
            "tcp+udp" => Ok(Self::TcpAcceptUdp),
            _ => Err(ParseTransportError(text.to_owned())),
        }
    }
}
