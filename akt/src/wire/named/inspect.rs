//! Reads and extends values in the named encoding without knowing their types.
//!
//! A *note* is a field that akt adds to the outermost struct or variant of a stored value. Its name
//! is no Rust identifier, so every reader skips it.

use core::fmt::Write;
use core::time::Duration;
use std::collections::BTreeSet;

use super::names::{REDACTED, agree, meet, present};
use super::set_arguments::SET_ARGUMENTS;
use super::value::{Cursor, write_count};
pub(crate) use super::value::{Field, Record as Composite};
use super::{DEPTH, METADATA_PREFIX, Tag};
use crate::wire::redaction::has_secret_bytes;
use crate::wire::schema_std::RESULT;
use crate::wire::{SchemaWriter, WireType};

/// The length after which [`describe`] cuts its text off.
pub(crate) const TEXT_BYTES: usize = 1024;

/// The encoding of `Ok` up to its number of fields: the tag, the version and the name.
const OK_HEAD: &[u8] = b"\x0d\0\0\0\0\x02\0Ok";

impl<'a> Composite<'a> {
    /// Reads a handler's reply. That of an infallible handler is a bare value, and becomes `Ok`,
    /// which its callers also accept.
    pub(crate) fn result(reply: &'a [u8]) -> Self {
        Self::parse_result(reply).unwrap_or_else(|| Self {
            head: OK_HEAD,
            version: RESULT,
            variant: Some("Ok"),
            fields: vec![Field::new("0", reply)],
        })
    }

    /// Returns `None` for the reply of an infallible handler.
    pub(crate) fn parse_result(reply: &'a [u8]) -> Option<Self> {
        Self::parse(reply).filter(|read| read.variant.is_some() && read.version == RESULT)
    }

    pub(crate) fn field(&self, name: &str) -> Option<&'a [u8]> {
        let field = self.fields.iter().find(|field| field.names == name)?;
        Some(field.value)
    }

    /// Encodes a call's arguments with these notes. It keeps only the one that says which are set.
    pub(crate) fn with_call_notes(&self, notes: &[Field<'_>]) -> Vec<u8> {
        let own = self.fields.iter();
        let kept = own.filter(|field| field.names == SET_ARGUMENTS);
        self.with_notes(&kept.chain(notes).copied().collect::<Vec<_>>())
    }

    /// Encodes the value with these notes instead of the ones that it has.
    pub(crate) fn with_notes(&self, notes: &[Field<'_>]) -> Vec<u8> {
        let own = self.fields.iter();
        let fields = own
            .filter(|field| !field.names.starts_with(METADATA_PREFIX))
            .chain(notes);
        let count = size_of::<u32>();
        let sizes = fields
            .clone()
            .map(|field| field.names.len() + field.value.len() + 2 * count);
        let mut out = Vec::with_capacity(self.head.len() + count + sizes.sum::<usize>());
        out.extend_from_slice(self.head);
        write_count(fields.clone().count(), &mut out);
        fields.for_each(|field| field.write(&mut out));
        out
    }

    /// Like [`with_notes`](Self::with_notes), for notes that are not encoded yet.
    #[cfg(feature = "persistence")]
    pub(crate) fn write_with_notes(
        &self,
        out: &mut super::NamedWriter<'_>,
        notes: impl FnOnce(&mut super::PartWriter<'_, '_>),
    ) {
        out.raw(self.head);
        out.parts(|parts| {
            let own = self.fields.iter().filter(|field| !field.is_note());
            own.for_each(|field| parts.copy(field));
            notes(parts);
        });
    }

    /// Encodes this struct with the values of `other`, which may have another version. Returns
    /// `None` if `other` has a field that this one lacks.
    pub(crate) fn overlaid_with(&self, other: &Self) -> Option<Overlay> {
        let mut fields = self.fields.clone();
        let names = fields.iter().map(|field| present(field.names).to_owned());
        let mut untouched: BTreeSet<_> = names.collect();
        let given = other.fields.iter();
        for new in given.filter(|field| !field.names.starts_with(METADATA_PREFIX)) {
            let find = |matches: fn(&str, &str) -> bool| {
                let mut own = self.fields.iter();
                own.position(|field| matches(field.names, new.names))
            };
            let field = fields.get_mut(find(agree).or_else(|| find(meet))?)?;
            field.value = new.value;
            untouched.remove(present(field.names));
        }
        let mut encoded = self.head.to_vec();
        write_count(fields.len(), &mut encoded);
        for field in fields {
            field.write(&mut encoded);
        }
        Some(Overlay { encoded, untouched })
    }
}

impl Field<'_> {
    pub(crate) fn name(&self) -> &str {
        present(self.names)
    }

    pub(crate) fn is_note(&self) -> bool {
        self.names.starts_with(METADATA_PREFIX)
    }

    /// Returns `true` if the fields have a current or former name in common.
    pub(crate) fn shares_name(&self, other: &Field<'_>) -> bool {
        meet(self.names, other.names)
    }
}

/// The result of [`Composite::overlaid_with`].
pub(crate) struct Overlay {
    pub(crate) encoded: Vec<u8>,
    /// The names of the fields that kept their values.
    pub(crate) untouched: BTreeSet<String>,
}

/// Reads a struct or variant, also inside an option.
pub(crate) fn composite(value: &[u8]) -> Option<Composite<'_>> {
    let start = value.iter().position(|tag| *tag != Tag::Some as u8)?;
    Composite::parse(value.get(start..)?)
}

/// Returns the elements of a list, or the keys and values of a map, also inside an option.
pub(crate) fn elements(value: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut cursor = Cursor(value);
    let has_elements = matches!(cursor.tag_in_option(), Some(Tag::List | Tag::Map));
    let has_elements = has_elements && cursor.count().is_some();
    core::iter::from_fn(move || cursor.value().filter(|_| has_elements))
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

/// Returns `true` if the value may have a redacted field at any depth.
pub(crate) fn has_redacted_field(value: &[u8]) -> bool {
    let marker = REDACTED.as_bytes();
    value.windows(marker.len()).any(|window| window == marker)
}

/// Formats a value for a log, much as `Debug` would, but without its redacted fields.
///
/// `enclosing` describes a type that contains the value. Without it, any byte string may be a codec's output
/// with a redacted field, so none is shown.
pub(crate) fn describe(value: &[u8], enclosing: Option<fn(&mut SchemaWriter)>) -> String {
    let shows_bytes = enclosing.is_some_and(|ty| !has_secret_bytes(WireType::described_by(ty)));
    let mut text = String::new();
    if Cursor(value).describe(&mut text, 0, shows_bytes).is_none() || text.len() > TEXT_BYTES {
        text.truncate(text.floor_char_boundary(TEXT_BYTES));
        text.push('…');
    }
    text
}

impl<'a> Cursor<'a> {
    fn tag_in_option(&mut self) -> Option<Tag> {
        core::iter::from_fn(|| self.tag()).find(|tag| *tag != Tag::Some)
    }

    pub(super) fn text(&mut self) -> Option<&'a str> {
        str::from_utf8(self.sized()?).ok()
    }

    fn digits(&mut self, is_signed: bool) -> Option<[u8; 16]> {
        let [length] = self.array()?;
        let given = self.take(length.into())?;
        let is_negative = is_signed && given.last().is_some_and(|last| *last >= 0x80);
        let mut digits = [if is_negative { 0xff } else { 0 }; 16];
        digits.get_mut(..given.len())?.copy_from_slice(given);
        Some(digits)
    }

    pub(super) fn unsigned(&mut self) -> Option<u128> {
        self.digits(false).map(u128::from_le_bytes)
    }

    pub(super) fn signed(&mut self) -> Option<i128> {
        self.digits(true).map(i128::from_le_bytes)
    }

    pub(super) fn duration(&mut self) -> Option<Duration> {
        let nanos = self.unsigned()?.min(Duration::MAX.as_nanos());
        Some(Duration::from_nanos_u128(nanos))
    }

    /// Appends the next value to `out`. Returns `None` if it is malformed or the text is too long.
    fn describe(&mut self, out: &mut String, depth: usize, shows_bytes: bool) -> Option<()> {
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
            Tag::Bytes if !shows_bytes => self.sized().map(|_| write!(out, "…"))?,
            Tag::Bytes => write!(out, "b\"{}\"", self.sized()?.escape_ascii()),
            Tag::Duration => write!(out, "{:?}", self.duration()?),
            Tag::Moment => write!(out, "UNIX_EPOCH + {:?}", self.duration()?),
            Tag::Character => {
                let number = u32::try_from(self.unsigned()?).ok()?;
                write!(out, "{:?}", char::from_u32(number)?)
            }
            tag @ (Tag::List | Tag::Map) => {
                return self.describe_items(tag, out, depth + 1, shows_bytes);
            }
            Tag::Structure | Tag::Variant => {
                self.0 = start;
                return describe_fields(&composite(self.value()?)?, out, depth + 1, shows_bytes);
            }
        };
        written.ok()
    }

    fn describe_items(
        &mut self,
        tag: Tag,
        out: &mut String,
        depth: usize,
        shows_bytes: bool,
    ) -> Option<()> {
        out.push('[');
        for index in 0..self.count()? {
            out.push_str(if index == 0 { "" } else { ", " });
            self.describe(out, depth, shows_bytes)?;
            if tag == Tag::Map {
                out.push_str(": ");
                self.describe(out, depth, shows_bytes)?;
            }
        }
        out.push(']');
        Some(())
    }
}

fn describe_fields(
    composite: &Composite<'_>,
    out: &mut String,
    depth: usize,
    shows_bytes: bool,
) -> Option<()> {
    out.push_str(present(composite.variant.unwrap_or_default()));
    if composite.variant.is_some() && composite.fields.is_empty() {
        return Some(());
    }
    out.push('(');
    for (index, field) in composite.fields.iter().enumerate() {
        out.push_str(if index == 0 { "" } else { ", " });
        let name = present(field.names);
        // The fields of a tuple struct are named by their position.
        if name != index.to_string() {
            write!(out, "{name}: ").ok()?;
        }
        if field.names.contains(REDACTED) {
            out.push('…');
        } else {
            Cursor(field.value).describe(out, depth, shows_bytes)?;
        }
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
            let bytes = named(&number);
            let note = Field::new("akt.note", &bytes);
            value = Composite::parse(&value).unwrap().with_notes(&[note]);
        }
        let read = Composite::parse(&value).unwrap();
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
    fn bytes_are_described_only_if_their_type_is_known() {
        let mut out = AlignedBuffer::new();
        b"abc".to_vec().encode_named(None, &mut out).unwrap();
        assert_eq!(describe(out.as_slice(), out.value_type), r#"b"abc""#);
        assert_eq!(describe(out.as_slice(), None), "…");
    }

    #[test]
    fn descriptions_are_readable_and_bounded() {
        let map = BTreeMap::from([('a', vec![Some(-1_i8), None])]);
        let value = named(&Err::<(), _>(("two\nlines".to_owned(), map)));
        assert_eq!(
            describe(&value, None),
            r#"Err(["two\nlines", ['a': [-1, None]]])"#
        );
        assert!(describe(&named(&vec![1_u32; 9999]), None).len() < 1100);
        for length in 0..value.len() {
            assert!(describe(&value[..length], None).ends_with('…'));
        }
    }
}
