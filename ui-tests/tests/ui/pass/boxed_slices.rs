//! Boxed strings and slices are serialized like `String` and `Vec`, in both encodings.
#![deny(warnings)]
use akt::prelude::*;
use akt::wire::{AlignedBuffer, Wire};

#[message]
#[derive(Debug, Clone, PartialEq)]
pub struct Page {
    pub title: Box<str>,
    pub lines: Box<[Line]>,
    pub raw: Box<[u8]>,
}

#[message]
#[derive(Debug, Clone, PartialEq)]
pub enum Line {
    Text(Box<str>),
    Marks(Option<Box<[u32]>>),
}

/// A compatible version with the same field names and growable containers.
#[message(name = "Page")]
#[derive(Debug, PartialEq)]
pub struct Growing {
    pub title: String,
    pub lines: Vec<Line>,
    pub raw: Vec<u8>,
}

#[actor(remote)]
pub struct Library;

#[handlers]
impl Library {
    #[handler]
    pub fn add(&mut self, title: Box<str>, pages: Box<[Page]>) -> Result<Box<[Page]>, Box<str>> {
        if pages.is_empty() {
            Err(title)
        } else {
            Ok(pages)
        }
    }
}

#[test]
fn works() {
    let page = Page {
        title: "One".into(),
        lines: [
            Line::Text("".into()),
            Line::Marks(Some([1, 2].into())),
            Line::Marks(None),
        ]
        .into(),
        raw: [7, 8, 9].into(),
    };
    let mut bytes = AlignedBuffer::new();
    page.encode(&mut bytes).unwrap();
    assert_eq!(Page::decode(bytes.as_slice()).unwrap(), page);
    let mut bytes = AlignedBuffer::new();
    page.encode_named(None, &mut bytes).unwrap();
    assert_eq!(Page::decode_named(bytes.as_slice(), None).unwrap(), page);
    let growing = Growing::decode_named(bytes.as_slice(), None).unwrap();
    assert_eq!(
        (&*growing.title, &*growing.lines, &*growing.raw),
        (&*page.title, &*page.lines, &*page.raw)
    );
}
