//! Messages with codecs other than rkyv, whose fields need not be messages.
#![deny(warnings)]
use akt::prelude::*;
use akt::wire::{CodecError, MessageCodec};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

#[message(codec = json)]
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Note {
    pub text: String,
    pub size: usize,
    #[serde(default)]
    pub path: std::path::PathBuf,
}

#[message(codec = cbor, part)]
#[derive(Serialize, Deserialize)]
pub enum Shape {
    Round(f32),
    Square { side: f32 },
}

pub mod own {
    pub struct Plain;
}

#[message(codec = own::Plain)]
pub struct Word(String);

impl MessageCodec<Word> for own::Plain {
    const NAME: &'static str = "plain";

    fn encode(word: &Word, out: &mut Vec<u8>) -> Result<(), CodecError> {
        out.extend_from_slice(word.0.as_bytes());
        Ok(())
    }

    fn decode(bytes: &[u8]) -> Result<Word, CodecError> {
        Ok(Word(std::str::from_utf8(bytes)?.to_owned()))
    }
}

/// An rkyv message can contain messages with other codecs.
#[message]
pub struct Letter {
    pub notes: Vec<Note>,
    pub shape: Shape,
    pub word: Option<Word>,
}

/// `T` need not be a message.
#[message(codec = json)]
#[derive(Serialize, Deserialize)]
pub struct Page<T> {
    pub items: Vec<T>,
}

/// Explicit serde bounds work, although serde's derive alone rejects them.
#[message(codec = cbor)]
#[derive(Serialize, Deserialize)]
pub enum Change<T: Serialize + DeserializeOwned, K>
where
    K: Ord + Serialize + DeserializeOwned,
{
    Added(T),
    Moved { from: K, to: Option<K> },
}

/// An rkyv message declares the bounds that the nested codec needs.
#[message]
pub struct Pages<T: Serialize + DeserializeOwned> {
    pub pages: Vec<Page<T>>,
}

#[actor(remote)]
pub struct Desk;

#[handlers]
impl Desk {
    #[handler]
    pub fn put(&mut self, letter: Letter, note: Note) -> Result<Note, Shape> {
        let _ = letter;
        Ok(note)
    }

    #[handler]
    pub fn turn(
        &mut self,
        pages: Pages<u64>,
        change: Change<String, usize>,
    ) -> Page<std::path::PathBuf> {
        let _ = (pages, change);
        Page { items: Vec::new() }
    }
}
