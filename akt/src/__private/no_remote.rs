//! Codecs for references and streams when the `remote` feature is disabled. They support only the
//! test kit's in-process serialization.

use std::io::Write;

use crate::actor::refs::address::Address;
use crate::actor::remoting::loopback;
use crate::actor::stream::loopback as stream_loopback;
use crate::actor::{ContractRef, Streaming, TypedRef};
use crate::wire::{CodecError, Coded, MessageCodec, Schema};

/// The loopback-only codec for actor references and streams.
#[derive(Debug)]
pub struct Reference;

impl<R: TypedRef> MessageCodec<R> for Reference {
    const NAME: &'static str = "reference";

    fn encode(reference: &R, out: &mut Vec<u8>) -> Result<(), CodecError> {
        write(reference, out)
    }

    fn decode(bytes: &[u8]) -> Result<R, CodecError> {
        read(bytes)
    }
}

/// The loopback-only codec for protocol references.
#[derive(Debug)]
pub struct NarrowReference;

impl<R: ContractRef> MessageCodec<R> for NarrowReference {
    const NAME: &'static str = "protocol";

    fn encode(reference: &R, out: &mut Vec<u8>) -> Result<(), CodecError> {
        write(reference, out)
    }

    fn decode(bytes: &[u8]) -> Result<R, CodecError> {
        read(bytes)
    }
}

fn write<R: Clone + Send + 'static>(reference: &R, out: &mut Vec<u8>) -> Result<(), CodecError> {
    let place = loopback::keep(reference).ok_or("akt's `remote` feature is required")?;
    Ok(write!(out, "{}", Address::Here(place))?)
}

fn read<R: Clone + 'static>(bytes: &[u8]) -> Result<R, CodecError> {
    match std::str::from_utf8(bytes)?.parse()? {
        Address::Here(place) => loopback::kept(place).ok_or_else(|| "unknown loopback ID".into()),
        Address::Actor { .. } | Address::Grain { .. } => {
            Err("akt's `remote` feature is required".into())
        }
    }
}

impl<T: Schema> Coded for Streaming<T> {
    const NAME: &'static str = "stream";
    type Codec = Reference;
}

impl<T: Schema> MessageCodec<Streaming<T>> for Reference {
    const NAME: &'static str = "stream";

    fn encode(stream: &Streaming<T>, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let place = stream_loopback::keep(stream).ok_or("akt's `remote` feature is required")?;
        out.extend_from_slice(place.to_string().as_bytes());
        Ok(())
    }

    fn decode(bytes: &[u8]) -> Result<Streaming<T>, CodecError> {
        let place = std::str::from_utf8(bytes)?.parse()?;
        stream_loopback::kept(place).ok_or_else(|| "unknown loopback ID".into())
    }
}
