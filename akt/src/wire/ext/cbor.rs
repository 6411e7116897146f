//! The CBOR (RFC 8949) codec for serde types: `#[message(codec = cbor)]`.

use ciborium::Value;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::nulls::{check_somes, visit_parts};
use super::sorted::Sorted;
use crate::wire::check::without_checks;
use crate::wire::coded::{CodecKind, FieldType, MadeUp, Unwritten, UnwrittenField, WrittenField};
use crate::wire::document::{Document, Member, Structure};
use crate::wire::{Cbor, CodecError, MessageCodec, NamedWriter};

/// The encoding of `null`.
const NULL: u8 = 0xf6;

/// The major types, in the first byte of a value.
const ARRAY: u8 = 4 << 5;
const MAP: u8 = 5 << 5;

impl<T: Serialize + DeserializeOwned> MessageCodec<T> for Cbor {
    const NAME: &'static str = "cbor";
    const STRUCTURE: Option<Structure> = Some(Structure {
        parse: |bytes| parse(ciborium::from_reader(bytes).ok()?),
        write,
        blanks: &[&[NULL], &[0xf4], &[0], &[0xf9, 0, 0], &[0x60], &[0x40]],
    });
    const KIND: CodecKind = CodecKind::Serde;

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let hidden = visit_parts(value)?;
        let start = out.len();
        ciborium::into_writer(&Sorted(value), &mut *out)?;

        let encoded = out.get(start..).unwrap_or_default();
        if !encoded.contains(&NULL) {
            return Ok(());
        }
        check_somes::<T>(hidden, <Self as MessageCodec<T>>::decode(encoded))
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        let mut rest = bytes;
        let value = without_checks(|| ciborium::from_reader(&mut rest))?;
        if rest.is_empty() {
            Ok(value)
        } else {
            Err("trailing bytes after the value".into())
        }
    }

    fn check_written_fields(value: &T, encoded: &[u8], made_up: MadeUp) -> Result<(), CodecError> {
        super::compare::check_written_fields::<Self, T>(value, encoded, made_up)
    }

    fn unwritten_fields(value: &T) -> Unwritten {
        super::unwritten::unwritten_fields(value)
    }

    fn is_covered(value: &T, field: UnwrittenField, same: &dyn Fn(&T, &T) -> bool) -> bool {
        super::unwritten::is_covered(value, field, same)
    }

    fn written_fields(value: &T) -> Vec<WrittenField> {
        super::compare::written_fields(value)
    }

    fn field_type(value: &T, field: UnwrittenField) -> FieldType {
        super::unwritten::field_type(value, field)
    }

    fn run_checks(value: &T, out: &mut NamedWriter<'_>) {
        out.check_visited(|| drop(visit_parts(value)));
    }

    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        super::compare::put_comparable(value, out)
    }
}

fn parse(value: Value) -> Option<Document> {
    let encoded = |value: &Value| {
        let mut bytes = Vec::new();
        ciborium::into_writer(value, &mut bytes).ok()?;
        Some(bytes)
    };
    let member = |(key, value): (Value, Value)| {
        Some(Member {
            name: key.as_text().map_or_else(|| format!("{key:?}"), Into::into),
            key: encoded(&key)?,
            value: parse(value)?,
        })
    };
    Some(match value {
        Value::Array(all) => Document::List(all.into_iter().map(parse).collect::<Option<_>>()?),
        Value::Map(all) => Document::Fields(all.into_iter().map(member).collect::<Option<_>>()?),
        leaf => Document::Leaf(encoded(&leaf)?),
    })
}

fn write(document: &Document, out: &mut Vec<u8>) {
    match document {
        Document::Leaf(bytes) => out.extend_from_slice(bytes),
        Document::List(elements) => {
            write_head(ARRAY, elements.len(), out);
            for element in elements {
                write(element, out);
            }
        }
        Document::Fields(members) => {
            write_head(MAP, members.len(), out);
            for member in members {
                out.extend_from_slice(&member.key);
                write(&member.value, out);
            }
        }
    }
}

/// The head of an array or a map is that of its length as an integer, with another major type.
fn write_head(major_type: u8, length: usize, out: &mut Vec<u8>) {
    let start = out.len();
    let written = ciborium::into_writer(&length, &mut *out);
    let (Ok(()), Some(first)) = (written, out.get_mut(start)) else {
        unreachable!("invariant: an integer can be written to memory");
    };
    *first |= major_type;
}
