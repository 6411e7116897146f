//! Addresses: the string form of a reference in a serialized message.
//!
//! ```text
//! actor 10.0.0.1:7000 19a3c5f2b01 4f /user/teller     node, node incarnation, actor uid, path
//! grain 8f0c62be8a1b3d55 0000000000000007             kind, key
//! here 3                                              index for `remoting::loopback`
//! ```
//!
//! The address of a protocol reference is prefixed with its handlers' default timeouts, if any. See
//! `call::timeouts`.

use std::fmt;
use std::net::SocketAddr;
use std::str::FromStr;

use crate::wire::KindId;

/// The serialized location of an actor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Address {
    /// An incarnation of an actor on an incarnation of a node.
    Actor {
        /// The address of the node.
        node: SocketAddr,
        /// The node's incarnation.
        run: u64,
        /// The incarnation.
        uid: u64,
        /// Its path there.
        path: String,
    },
    /// A grain.
    Grain {
        /// The id of its kind.
        kind: KindId,
        /// The bytes of its key.
        key: Vec<u8>,
    },
    /// The index of a reference stored during loopback serialization.
    Here(usize),
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Actor {
                node,
                run,
                uid,
                path,
            } => write!(f, "actor {node} {run:x} {uid:x} {path}"),
            Self::Grain { kind, key } => {
                write!(f, "grain {:x} ", kind.0)?;
                key.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
            }
            Self::Here(place) => write!(f, "here {place}"),
        }
    }
}

/// The string is not a valid address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid actor address")]
pub struct NoAddress;

impl FromStr for Address {
    type Err = NoAddress;

    fn from_str(text: &str) -> Result<Self, NoAddress> {
        let (kind, rest) = text.split_once(' ').ok_or(NoAddress)?;
        let address = match kind {
            "actor" => actor(rest),
            "grain" => grain(rest),
            "here" => rest.parse().ok().map(Self::Here),
            _ => None,
        };
        address.ok_or(NoAddress)
    }
}

fn number(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok()
}

fn actor(text: &str) -> Option<Address> {
    let mut parts = text.splitn(4, ' ');
    Some(Address::Actor {
        node: parts.next()?.parse().ok()?,
        run: number(parts.next()?)?,
        uid: number(parts.next()?)?,
        path: parts.next()?.to_owned(),
    })
}

fn grain(text: &str) -> Option<Address> {
    let (kind, key) = text.split_once(' ')?;
    Some(Address::Grain {
        kind: KindId(number(kind)?),
        key: hex::decode(key).ok()?,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{Address, NoAddress};

    #[test]
    fn addresses_round_trip() {
        for address in [
            Address::Actor {
                node: "[::1]:7000".parse().expect("an address"),
                run: u64::MAX,
                uid: 0,
                path: "/user/with a space".to_owned(),
            },
            Address::Grain {
                kind: super::KindId(7),
                key: vec![0, 255, 16],
            },
            Address::Grain {
                kind: super::KindId(0),
                key: Vec::new(),
            },
            Address::Here(3),
        ] {
            assert_eq!(address.to_string().parse(), Ok(address));
        }
    }

    #[test]
    fn invalid_address_is_rejected() {
        for text in [
            "",
            "actor",
            "actor x 1 2 /a",
            "grain 1 0",
            "grain 1 zz",
            "grain 1 +1",
            "here -1",
            "there 1",
        ] {
            assert_eq!(text.parse::<Address>(), Err(NoAddress), "{text}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn parsing_never_panics(kind in "(actor|grain|here) ", rest in ".*") {
            let _ = format!("{kind}{rest}").parse::<Address>();
        }
    }
}
