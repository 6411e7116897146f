//! Marks the fields that a value sets, so that a reader can tell whether it may lose an unknown one.
//!
//! Only the writer knows the default of a new field, and only the reader knows which fields it has. So the
//! writer sets the highest bit of a field's length if the value differs from the default. A reader that lacks
//! a marked field must keep it, or refuse the call or the write, unless the field is in its `drop_fields`.

use super::value::{Field, Value, write_count};
use super::{Arguments, DEPTH, split_options};
use crate::wire::{AlignedBuffer, Purpose};

/// The mark, in the last byte of a field's length.
pub(super) const MARK: u8 = 0x80;

/// Separates the length of a field's value from its mark.
pub(super) fn split_length(mut length: [u8; 4]) -> (usize, bool) {
    let [.., last] = &mut length;
    let is_set = *last & MARK != 0;
    *last &= !MARK;
    (u32::from_le_bytes(length) as usize, is_set)
}

/// The fields that a writer marks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Marking {
    /// None, as in a reply. Values that are compared as bytes need this, since a default can change.
    Off,
    /// Those that differ from their default. A field that is added to a stored type needs a default, so a
    /// stored value that outlives a required field has met a release that removed it.
    Optional,
    /// Also those without a default. This is for a value that starts work, like the arguments of a call.
    All,
}

impl Marking {
    pub(super) fn of(out: &AlignedBuffer, arguments: Option<&Arguments>) -> Self {
        let is_call = arguments.is_some_and(|arguments| arguments.is_of_handler);
        out.marking.unwrap_or(match out.purpose() {
            Purpose::Transfer if is_call => Self::All,
            Purpose::Storage => Self::Optional,
            _ => Self::Off,
        })
    }
}

/// Returns `true` if two encoded values differ at most in their marks.
pub(crate) fn equal_but_for_marks(one: &[u8], other: &[u8]) -> bool {
    let is_close = |(one, other): (&u8, &u8)| (one ^ other) & !MARK == 0;
    one == other
        || (one.len() == other.len()
            && one.iter().zip(other).all(is_close)
            && Unmarked::EXACT.of(one) == Unmarked::EXACT.of(other))
}

/// Returns `value` with the marks of `marked`, which is the same value after decoding and encoding it.
///
/// The depth of the recursion is limited, because a writer has produced `marked`.
#[cfg(feature = "http")]
pub(crate) fn with_marks_of(value: &[u8], marked: &[u8]) -> Vec<u8> {
    let (options, content) = split_options(value);
    let mut out = options.to_vec();
    // The tag and the count of a list or map.
    let head = content.iter().take(1 + size_of::<u32>());
    match (Value::parse(content), Value::parse(split_options(marked).1)) {
        (Value::Record(record), Value::Record(marked)) => {
            out.extend_from_slice(record.head);
            write_count(record.fields.len(), &mut out);
            for field in record.fields {
                let mut twins = marked.fields.iter();
                let Some(twin) = twins.find(|twin| super::names::meet(twin.names, field.names))
                else {
                    field.write(&mut out);
                    continue;
                };
                let value = &with_marks_of(field.value, twin.value);
                Field {
                    names: field.names,
                    value,
                    is_set: twin.is_set,
                }
                .write(&mut out);
            }
        }
        (Value::List(values), Value::List(marked)) if values.len() == marked.len() => {
            out.extend(head);
            for (value, marked) in values.into_iter().zip(marked) {
                out.extend(with_marks_of(value, marked));
            }
        }
        (Value::Map(values), Value::Map(marked)) => {
            let entries = marked.as_chunks::<2>().0.iter();
            let marked: std::collections::HashMap<_, _> =
                entries.map(|&[key, value]| (key, value)).collect();
            out.extend(head);
            for [key, value] in values.as_chunks::<2>().0 {
                out.extend_from_slice(key);
                out.extend(with_marks_of(
                    value,
                    marked.get(key).copied().unwrap_or_default(),
                ));
            }
        }
        _ => out.extend_from_slice(content),
    }
    out
}

/// A way to copy a value without its marks.
#[derive(Clone, Copy)]
pub(crate) struct Unmarked {
    names: fn(&str) -> &str,
    sorts_maps: bool,
}

impl Unmarked {
    /// Changes nothing else.
    pub(super) const EXACT: Self = Self {
        names: |names| names,
        sorts_maps: false,
    };

    /// Also sorts the entries of maps, whose order differs each time that they are decoded.
    pub(super) const SORTED: Self = Self {
        sorts_maps: true,
        ..Self::EXACT
    };

    /// Also gives every field its [`compared`](super::names::compared) names.
    #[cfg(feature = "saga")]
    pub(crate) const COMPARED: Self = Self {
        names: super::names::compared,
        ..Self::EXACT
    };

    pub(crate) fn of(self, value: &[u8]) -> Vec<u8> {
        self.copy(value, 0)
    }

    fn copy(self, value: &[u8], depth: usize) -> Vec<u8> {
        let (options, content) = split_options(value);
        let mut out = Vec::with_capacity(value.len());
        out.extend_from_slice(options);
        let nested = |value: &&[u8]| self.copy(value, depth + 1);
        // The tag and the count of a list or map.
        let head = content.iter().take(1 + size_of::<u32>());
        match Value::parse(content) {
            Value::Record(record) if depth < DEPTH => {
                out.extend_from_slice(record.head);
                write_count(record.fields.len(), &mut out);
                for field in record.fields {
                    Field::new((self.names)(field.names), &nested(&field.value)).write(&mut out);
                }
            }
            Value::List(values) if depth < DEPTH => {
                out.extend(head);
                out.extend(values.iter().flat_map(nested));
            }
            Value::Map(values) if depth < DEPTH => {
                let entry = |entry: &[&[u8]]| entry.iter().flat_map(nested).collect();
                let mut entries: Vec<Vec<u8>> = values.chunks(2).map(entry).collect();
                if self.sorts_maps {
                    entries.sort_unstable();
                }
                out.extend(head);
                out.extend(entries.concat());
            }
            _ => out.extend_from_slice(content),
        }
        out
    }
}
