//! Streams between nodes. A stream is serialized as its source node and an ID. The receiver pulls
//! values from that node, one batch at a time:
//!
//! ```text
//!  Streaming<T> ◀─ Reader ── pull: 3 consumed, 100 requested ───▶ Readers ─▶ stream task ◀─ StreamSender<T>
//!                         ◀───── values, or empty keep-alive ──────────────┘
//! ```
//!
//! Credit is returned when the reader acknowledges a value, so backpressure is the same as for a
//! local stream. Values are sent only on request, and the limits for asks apply: a lost reply, a
//! timeout or a disconnect ends the stream. A stream is bound to the connection over which it is
//! first pulled.

mod body;
mod reader;
mod sender;
#[cfg(test)]
mod tests;

use std::io::Write;
use std::net::SocketAddr;
use std::str;

use crate::actor::stream::loopback;
use crate::actor::{StreamError, Streaming, is_previewing};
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
    const IS_ADDRESS: bool = true;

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
        // Decoding claims the stream, which only the handler's own copy may do.
        if is_previewing() {
            return Ok(Streaming::broken(StreamError::Unfinished));
        }
        match Address::read(str::from_utf8(bytes)?).ok_or("invalid stream address")? {
            Address::Here(place) => {
                loopback::kept(place).ok_or_else(|| "target not found in this process".into())
            }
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
        let gone = || {
            Streaming::broken(StreamError::Disconnected(
                "target not found in this process".into(),
            ))
        };
        return Ok(back.flatten().unwrap_or_else(gone));
    }
    let peer = core.admitted(node.addr).ok_or("peer limit reached")?;
    let form = if types == fingerprint::<T>() {
        Encoding::Archived
    } else {
        Encoding::Named
    };
    Ok(Streaming::elsewhere(Reader::new(peer, node, id, form)))
}
