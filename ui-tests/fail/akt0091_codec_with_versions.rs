//! A message with a custom codec cannot use akt's schema evolution options.
use akt::prelude::*;
use akt::wire::{CodecError, MessageCodec};

#[message(codec = Plain, version = 2)]
pub struct Note(String);

pub struct Plain;

impl MessageCodec<Note> for Plain {
    const NAME: &'static str = "plain";

    fn encode(note: &Note, out: &mut Vec<u8>) -> Result<(), CodecError> {
        out.extend_from_slice(note.0.as_bytes());
        Ok(())
    }

    fn decode(bytes: &[u8]) -> Result<Note, CodecError> {
        Ok(Note(std::str::from_utf8(bytes)?.to_owned()))
    }
}

fn main() {}
