//! The messages between replicas. Each is length-prefixed, so that unknown ones can be skipped.

use std::borrow::Cow;
use std::time::Duration;

use bytes::BufMut;

use crate::cluster::service::framing::{Reader, put_bytes, put_len};
use crate::crdt::proto::dots::Context;
use crate::crdt::proto::state::{Origin, State};
use crate::remote::NodeId;

/// The request that a `Pull` and its `Delta` belong to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Replicate,
    /// The delta acknowledges this read.
    Read(u64),
    /// The receiver of the delta acknowledges this write.
    Write(u64),
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Message<'a> {
    Delta {
        name: &'a str,
        purpose: Purpose,
        delta: Cow<'a, State>,
    },
    /// Asks for what the sender lacks of a key.
    Pull {
        name: &'a str,
        purpose: Purpose,
        digest: u64,
        seen: Cow<'a, Context>,
        origins: Cow<'a, [Origin]>,
    },
    /// Announces a key's digest. The receiver pulls the key if its own differs.
    Offer {
        name: &'a str,
        purpose: Purpose,
        digest: u64,
    },
    Ack(u64),
    /// The digests of consecutive nodes of the hash tree.
    Digests {
        first: usize,
        digests: Vec<u64>,
    },
    /// Follows each step of an anti-entropy round, to detect its end.
    Barrier {
        request: u64,
        hops: u8,
    },
    /// Precedes the reply to a client's read of a key that the replica has no capacity to create.
    Full(&'a str),
    /// Tells another datacenter that the tombstone that it sent has been discarded here.
    Discarded(&'a str),
    /// The other replicas that the sender counts, each with the last time at which it was not down.
    Replicas(Vec<(NodeId, Duration)>),
}

fn put_header(out: &mut Vec<u8>, tag: u8, name: &str, purpose: Purpose) {
    let (kind, request) = match purpose {
        Purpose::Replicate => (0, 0),
        Purpose::Read(request) => (1, request),
        Purpose::Write(request) => (2, request),
    };
    out.put_u8(tag);
    put_bytes(out, name);
    out.put_u8(kind);
    out.put_u64_le(request);
}

fn purpose(input: &mut Reader<'_>) -> Option<Purpose> {
    match (input.u8()?, input.u64()?) {
        (0, _) => Some(Purpose::Replicate),
        (1, request) => Some(Purpose::Read(request)),
        (2, request) => Some(Purpose::Write(request)),
        _ => None,
    }
}

fn origin(input: &mut Reader<'_>) -> Option<Origin> {
    input.u128().map(Origin)
}

fn put_replica(out: &mut Vec<u8>, node: NodeId, last_up: Duration) {
    put_bytes(out, node.addr.to_string());
    out.put_u64_le(node.incarnation);
    out.put_u64_le(u64::try_from(last_up.as_millis()).unwrap_or(u64::MAX));
}

fn replica(input: &mut Reader<'_>) -> Option<(NodeId, Duration)> {
    let node = NodeId {
        addr: input.str()?.parse().ok()?,
        incarnation: input.u64()?,
    };
    Some((node, Duration::from_millis(input.u64()?)))
}

impl<'a> Message<'a> {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(256);
        match self {
            Self::Delta {
                name,
                purpose,
                delta,
            } => {
                put_header(&mut out, 0, name, *purpose);
                delta.encode(&mut out);
            }
            Self::Pull {
                name,
                purpose,
                digest,
                seen,
                origins,
            } => {
                put_header(&mut out, 1, name, *purpose);
                out.put_u64_le(*digest);
                seen.encode(&mut out);
                put_len(&mut out, origins.len());
                origins.iter().for_each(|origin| out.put_u128_le(origin.0));
            }
            Self::Offer {
                name,
                purpose,
                digest,
            } => {
                put_header(&mut out, 2, name, *purpose);
                out.put_u64_le(*digest);
            }
            Self::Ack(request) => {
                out.put_u8(3);
                out.put_u64_le(*request);
            }
            Self::Digests { first, digests } => {
                out.put_u8(4);
                put_len(&mut out, *first);
                put_len(&mut out, digests.len());
                digests.iter().for_each(|digest| out.put_u64_le(*digest));
            }
            Self::Barrier { request, hops } => {
                out.put_u8(5);
                out.put_u64_le(*request);
                out.put_u8(*hops);
            }
            Self::Full(name) => {
                out.put_u8(6);
                put_bytes(&mut out, name);
            }
            Self::Discarded(name) => {
                out.put_u8(7);
                put_bytes(&mut out, name);
            }
            Self::Replicas(replicas) => {
                out.put_u8(8);
                put_len(&mut out, replicas.len());
                for &(node, last_up) in replicas {
                    put_replica(&mut out, node, last_up);
                }
            }
        }
        out
    }

    pub(super) fn decode(bytes: &'a [u8]) -> Option<Self> {
        let input = &mut Reader(bytes);
        Some(match input.u8()? {
            0 => Self::Delta {
                name: input.str()?,
                purpose: purpose(input)?,
                delta: Cow::Owned(State::decode(input)?),
            },
            1 => Self::Pull {
                name: input.str()?,
                purpose: purpose(input)?,
                digest: input.u64()?,
                seen: Cow::Owned(Context::decode(input)?),
                origins: input.list(origin)?.into(),
            },
            2 => Self::Offer {
                name: input.str()?,
                purpose: purpose(input)?,
                digest: input.u64()?,
            },
            3 => Self::Ack(input.u64()?),
            4 => Self::Digests {
                first: input.len()?,
                digests: input.list(Reader::u64)?,
            },
            5 => Self::Barrier {
                request: input.u64()?,
                hops: input.u8()?,
            },
            6 => Self::Full(input.str()?),
            7 => Self::Discarded(input.str()?),
            8 => Self::Replicas(input.list(replica)?),
            _ => return None,
        })
    }
}
