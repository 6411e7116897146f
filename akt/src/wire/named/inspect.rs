//! Reads and extends values in the named encoding without knowing their types.
//!
//! A *note* is a field that akt adds to the outermost struct or variant of a stored value. Its name
//! is no Rust identifier, so every reader skips it, including those of earlier releases.

use core::fmt::Write;
use core::time::Duration;

use super::names::present;
use super::{DEPTH, Tag};
use crate::wire::schema_std::RESULT;

/// The start of every note's name.
const NOTE: &str = "akt.";

/// The length after which [`describe`] cuts its text off.
pub(crate) const TEXT_BYTES: usize = 1024;

/// A field of a struct or variant.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Field<'a> {
    pub(crate) name: &'a str,
    /// In the named encoding.
    pub(crate) value: &'a [u8],
}

/// A struct or variant whose fields are still encoded.
#[derive(Debug)]
pub(crate) struct Composite<'a> {
    pub(crate) version: u32,
    pub(crate) variant: Option<&'a str>,
    pub(crate) fields: Vec<Field<'a>>,
}

impl<'a> Composite<'a> {
    /// Returns `None` if `value` is malformed, or is neither a struct nor a variant.
    pub(crate) fn read(value: &'a [u8]) -> Option<Self> {
        Cursor(value).composite()
    }

    /// Reads a handler's reply. That of an infallible handler is a bare value, and becomes `Ok`,
    /// which its callers also accept.
    pub(crate) fn result(reply: &'a [u8]) -> Self {
        let is_result =
            |read: &Self| reply.first() == Some(&(Tag::Variant as u8)) && read.version == RESULT;
        Self::read(reply).filter(is_result).unwrap_or_else(|| {
            let value = Field {
                name: "0",
                value: reply,
            };
            Self::result_variant("Ok", vec![value])
        })
    }

    pub(crate) fn result_variant(name: &'a str, fields: Vec<Field<'a>>) -> Self {
        Self {
            version: RESULT,
            variant: Some(name),
            fields,
        }
    }

    pub(crate) fn field(&self, name: &str) -> Option<&'a [u8]> {
        let field = self.fields.iter().find(|field| field.name == name)?;
        Some(field.value)
    }

    /// Encodes the value with these notes instead of the ones that it has.
    pub(crate) fn with_notes(&self, notes: &[Field<'_>]) -> Option<Vec<u8>> {
        let own = self.fields.iter();
        let fields = own
            .filter(|field| !field.name.starts_with(NOTE))
            .chain(notes);
        let tag = self.variant.map_or(Tag::Structure, |_| Tag::Variant);
        let mut out = vec![tag as u8];
        out.extend(self.version.to_le_bytes());
        if let Some(name) = self.variant {
            push_name(&mut out, name)?;
        }
        out.extend(u32::try_from(fields.clone().count()).ok()?.to_le_bytes());
        for Field { name, value } in fields {
            push_name(&mut out, name)?;
            out.extend(u32::try_from(value.len()).ok()?.to_le_bytes());
            out.extend_from_slice(value);
        }
        Some(out)
    }
}

fn push_name(out: &mut Vec<u8>, name: &str) -> Option<()> {
    out.extend(u16::try_from(name.len()).ok()?.to_le_bytes());
    out.extend_from_slice(name.as_bytes());
    Some(())
}

/// Returns the text of an integer, boolean, character or string, also inside an option. It stays
/// the same if the value's type is widened.
pub(crate) fn scalar(value: &[u8]) -> Option<String> {
    let mut cursor = Cursor(value);
    match cursor.tag_in_option()? {
        Tag::False => Some(false.to_string()),
        Tag::True => Some(true.to_string()),
        Tag::Unsigned | Tag::Character => cursor.unsigned().map(|number| number.to_string()),
        Tag::Signed => cursor.signed().map(|number| number.to_string()),
        Tag::Text => cursor.text().map(str::to_owned),
        _ => None,
    }
}

/// Formats a value for a log, much as `Debug` would.
pub(crate) fn describe(value: &[u8]) -> String {
    let mut text = String::new();
    if Cursor(value).describe(&mut text, 0).is_none() || text.len() > TEXT_BYTES {
        text.truncate(text.floor_char_boundary(TEXT_BYTES));
        text.push('…');
    }
    text
}

struct Cursor<'a>(&'a [u8]);

impl<'a> Cursor<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    fn tag(&mut self) -> Option<Tag> {
        Tag::from_byte(*self.0.split_off_first()?)
    }

    fn tag_in_option(&mut self) -> Option<Tag> {
        core::iter::from_fn(|| self.tag()).find(|tag| *tag != Tag::Some)
    }

    fn count(&mut self) -> Option<usize> {
        usize::try_from(u32::from_le_bytes(self.array()?)).ok()
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        let length = self.count()?;
        self.take(length)
    }

    fn text(&mut self) -> Option<&'a str> {
        str::from_utf8(self.bytes()?).ok()
    }

    fn name(&mut self) -> Option<&'a str> {
        let length = u16::from_le_bytes(self.array()?);
        str::from_utf8(self.take(length.into())?).ok()
    }

    fn digits(&mut self, is_signed: bool) -> Option<[u8; 16]> {
        let [length] = self.array()?;
        let given = self.take(length.into())?;
        let is_negative = is_signed && given.last().is_some_and(|last| *last >= 0x80);
        let mut digits = [if is_negative { 0xff } else { 0 }; 16];
        digits.get_mut(..given.len())?.copy_from_slice(given);
        Some(digits)
    }

    fn unsigned(&mut self) -> Option<u128> {
        self.digits(false).map(u128::from_le_bytes)
    }

    fn signed(&mut self) -> Option<i128> {
        self.digits(true).map(i128::from_le_bytes)
    }

    fn duration(&mut self) -> Option<Duration> {
        let nanos = self.unsigned()?.min(Duration::MAX.as_nanos());
        Some(Duration::from_nanos_u128(nanos))
    }

    fn composite(&mut self) -> Option<Composite<'a>> {
        let tag = self.tag_in_option()?;
        let version = u32::from_le_bytes(self.array()?);
        let variant = match tag {
            Tag::Structure => None,
            Tag::Variant => Some(self.name()?),
            _ => return None,
        };
        let mut fields = Vec::new();
        for _ in 0..self.count()? {
            let name = self.name()?;
            let value = self.bytes()?;
            fields.push(Field { name, value });
        }
        Some(Composite {
            version,
            variant,
            fields,
        })
    }

    /// Appends the next value to `out`. Returns `None` if it is malformed or the text is too long.
    fn describe(&mut self, out: &mut String, depth: usize) -> Option<()> {
        if depth > DEPTH || out.len() > TEXT_BYTES {
            return None;
        }
        let start = self.0;
        let written = match self.tag_in_option()? {
            Tag::Nothing => write!(out, "()"),
            Tag::False => write!(out, "false"),
            Tag::True => write!(out, "true"),
            Tag::None | Tag::Some => write!(out, "None"),
            Tag::Unsigned => write!(out, "{}", self.unsigned()?),
            Tag::Signed => write!(out, "{}", self.signed()?),
            Tag::Float => write!(out, "{:?}", f64::from_le_bytes(self.array()?)),
            Tag::Text => write!(out, "{:?}", self.text()?),
            Tag::Bytes => write!(out, "b\"{}\"", self.bytes()?.escape_ascii()),
            Tag::Duration => write!(out, "{:?}", self.duration()?),
            Tag::Moment => write!(out, "UNIX_EPOCH + {:?}", self.duration()?),
            Tag::Character => {
                let number = u32::try_from(self.unsigned()?).ok()?;
                write!(out, "{:?}", char::from_u32(number)?)
            }
            tag @ (Tag::List | Tag::Map) => return self.describe_items(tag, out, depth + 1),
            Tag::Structure | Tag::Variant => {
                self.0 = start;
                return describe_fields(&self.composite()?, out, depth + 1);
            }
        };
        written.ok()
    }

    fn describe_items(&mut self, tag: Tag, out: &mut String, depth: usize) -> Option<()> {
        out.push('[');
        for index in 0..self.count()? {
            out.push_str(if index == 0 { "" } else { ", " });
            self.describe(out, depth)?;
            if tag == Tag::Map {
                out.push_str(": ");
                self.describe(out, depth)?;
            }
        }
        out.push(']');
        Some(())
    }
}

fn describe_fields(composite: &Composite<'_>, out: &mut String, depth: usize) -> Option<()> {
    out.push_str(present(composite.variant.unwrap_or_default()));
    if composite.variant.is_some() && composite.fields.is_empty() {
        return Some(());
    }
    out.push('(');
    for (index, field) in composite.fields.iter().enumerate() {
        out.push_str(if index == 0 { "" } else { ", " });
        let name = present(field.name);
        // The fields of a tuple struct are named by their position.
        if name != index.to_string() {
            write!(out, "{name}: ").ok()?;
        }
        Cursor(field.value).describe(out, depth)?;
    }
    out.push(')');
    Some(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::{Composite, Field, describe, scalar};
    use crate::wire::{AlignedBuffer, Wire};

    fn named(value: &impl Wire) -> Vec<u8> {
        let mut out = AlignedBuffer::new();
        value.encode_named(None, &mut out).unwrap();
        out.as_slice().to_vec()
    }

    #[test]
    fn notes_replace_each_other_and_readers_skip_them() {
        let mut value = named(&Ok::<u8, String>(7));
        for number in [1_u64, 2] {
            let note = Field {
                name: "akt.note",
                value: &named(&number),
            };
            let noted = Composite::read(&value).unwrap().with_notes(&[note]);
            value = noted.unwrap();
        }
        let read = Composite::read(&value).unwrap();
        assert_eq!(read.fields.len(), 2);
        assert_eq!(read.field("akt.note"), Some(&*named(&2_u64)));
        assert_eq!(Result::<u8, String>::decode_named(&value, None), Ok(Ok(7)));
    }

    #[test]
    fn scalars_ignore_widening() {
        assert_eq!(scalar(&named(&200_u8)), scalar(&named(&Some(200_i64))));
        assert_eq!(scalar(&named(&-3_i8)).as_deref(), Some("-3"));
        assert_eq!(scalar(&named(&0.5_f32)), None);
    }

    #[test]
    fn descriptions_are_readable_and_bounded() {
        let map = BTreeMap::from([('a', vec![Some(-1_i8), None])]);
        let value = named(&Err::<(), _>(("two\nlines".to_owned(), map)));
        assert_eq!(
            describe(&value),
            r#"Err(["two\nlines", ['a': [-1, None]]])"#
        );
        assert!(describe(&named(&vec![1_u32; 9999])).len() < 1100);
        for length in 0..value.len() {
            assert!(describe(&value[..length]).ends_with('…'));
        }
    }
}
