//! Streams between nodes. In a message, a stream is an address: of the node that its values come from, and its number there.
//! Whoever reads the message pulls the values from that node, one answer at a time:
//!
//! ```text
//!  Streaming<T> ◀─ Reader ── pull: 3 were read, 100 are taken ──▶ Readers ─▶ task of the stream ◀─ StreamSender<T>
//!                         ◀───── values, or after a while none ────────────┘
//! ```
//!
//! A value gives its credit back when the reader says that it was read, so the sender is never further ahead than in one process.
//! Nothing comes unasked, and the bounds of asks hold: an answer that is lost, late or of a connection that is gone ends the
//! stream. A stream belongs to the connection over which it is first pulled.
//!
//! | file | holds |
//! |---|---|
//! | `body` | the values in an answer |
//! | `offered` | streams of this node: those that wait for their reader, and those that are read |
//! | `reader` | a stream of another node |

mod body;
mod reader;
mod sender;
#[cfg(test)]
mod tests;

use std::io::Write;
use std::net::SocketAddr;
use std::str;

use crate::actor::stream::loopback;
use crate::actor::{StreamError, Streaming};
use crate::remote::NodeId;
use crate::remote::refs::actor::{Reference, node};
use crate::remote::streams::reader::Reader;
use crate::wire::{CodecError, Coded, Encoding, MessageCodec, Schema, fingerprint};

pub(crate) use sender::{Readers, Streams};

impl<T: Schema> Coded for Streaming<T> {
    const NAME: &'static str = "stream";
    type Codec = Reference;
}

impl<T: Schema> MessageCodec<Streaming<T>> for Reference {
    const NAME: &'static str = "stream";

    fn encode(stream: &Streaming<T>, out: &mut Vec<u8>) -> Result<(), CodecError> {
        if let Some(place) = loopback::keep(stream) {
            return Ok(write!(out, "here {place}")?);
        }
        let core = node().ok_or("a stream can only be sent by a system with `Remote`")?;
        let id = sender::offer(&core, stream)?;
        let NodeId { addr, incarnation } = core.id;
        let types = fingerprint::<T>();
        Ok(write!(out, "{addr} {incarnation:x} {id:x} {types:x}")?)
    }

    fn decode(bytes: &[u8]) -> Result<Streaming<T>, CodecError> {
        match Address::read(str::from_utf8(bytes)?).ok_or("the address of a stream is none")? {
            Address::Here(place) => loopback::kept(place).ok_or_else(|| "it is not here".into()),
            Address::Stream { node, id, types } => find(node, id, types),
        }
    }
}

/// Where a stream is found.
#[derive(Debug, PartialEq, Eq)]
enum Address {
    /// In a message that does not leave its process.
    Here(usize),
    Stream {
        node: NodeId,
        id: u64,
        /// The fingerprint of its values.
        types: u64,
    },
}

impl Address {
    fn read(text: &str) -> Option<Self> {
        if let Some(place) = text.strip_prefix("here ") {
            return place.parse().ok().map(Self::Here);
        }
        let mut parts = text.splitn(4, ' ');
        let addr: SocketAddr = parts.next()?.parse().ok()?;
        let mut number = || u64::from_str_radix(parts.next()?, 16).ok();
        let node = NodeId {
            addr,
            incarnation: number()?,
        };
        Some(Self::Stream {
            node,
            id: number()?,
            types: number()?,
        })
    }
}

fn find<T: Schema>(node: NodeId, id: u64, types: u64) -> Result<Streaming<T>, CodecError> {
    let core = self::node().ok_or("a stream can only be read by a system with `Remote`")?;
    if node.addr == core.id.addr {
        let back = (node == core.id).then(|| core.streams.take_back(id));
        let gone = || Streaming::broken(StreamError::Disconnected("it is not here".into()));
        return Ok(back.flatten().unwrap_or_else(gone));
    }
    let peer = core
        .admitted(node.addr)
        .ok_or("this node knows too many others")?;
    let form = if types == fingerprint::<T>() {
        Encoding::Archived
    } else {
        Encoding::Named
    };
    Ok(Streaming::elsewhere(Reader::new(peer, node, id, form)))
}
