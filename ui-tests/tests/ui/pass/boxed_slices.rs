//! Texts and lists without room to grow travel as those that have it, in both forms.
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

/// As other versions have it: what a part is called counts, and not how it is kept.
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
