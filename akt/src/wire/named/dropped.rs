//! Removes the fields that `drop_fields` names from a stored value.
//!
//! All other bytes are copied. Encoding the value again would also store defaults and conversions.

use std::collections::BTreeSet;

use super::audit::{Audit, Details, Position};
use super::names::present;
use super::unknown::Read;
use super::value::{Field, Value, write_count};
use super::{NamedError, NamedReader, Tag, split_options};

/// What a type does with each field of a stored value.
pub(crate) struct FieldUsage<'a> {
    value: &'a [u8],
    details: Details,
    /// The names of the fields that took a default, at any depth.
    pub(crate) missing: BTreeSet<String>,
}

/// A value without its dropped fields.
#[derive(Default)]
pub(crate) struct Erased {
    pub(crate) value: Vec<u8>,
    /// The names of the fields that were removed.
    pub(crate) fields: BTreeSet<String>,
}

impl<'a> FieldUsage<'a> {
    pub(crate) fn read(value: &'a [u8], read: Read<'_>) -> Result<Self, NamedError> {
        let mut audit = Audit::detailed();
        audit.covers_entries = true;
        NamedReader::read_audited(value, Some(&audit), read)?;
        let missing = audit.take_missing();
        let details = audit.into_details();
        Ok(Self {
            value,
            details,
            missing,
        })
    }

    pub(crate) fn is_decoded(&self, field: &Field<'_>) -> bool {
        self.details.decoded.contains(&Position::of(field.value))
    }

    /// A field that a conversion still reads is not dropped.
    pub(crate) fn is_dropped(&self, field: &Field<'_>) -> bool {
        self.details.dropped.contains(&Position::of(field.value)) && !self.is_decoded(field)
    }

    /// Returns the value without its dropped fields, if it has any.
    pub(crate) fn without_dropped(&self) -> Option<Erased> {
        if self.details.dropped.is_empty() {
            return None;
        }
        let mut out = Erased::default();
        self.copy(self.value, &mut out);
        (!out.fields.is_empty()).then_some(out)
    }

    /// Descends only into fields that were decoded, whose depth is limited.
    fn copy(&self, bytes: &[u8], out: &mut Erased) {
        let (options, bytes) = split_options(bytes);
        out.value.extend_from_slice(options);
        match Value::parse(bytes) {
            Value::Record(mut record) => {
                for field in record.fields.iter().filter(|field| self.is_dropped(field)) {
                    out.fields.insert(present(field.names).to_owned());
                }
                record.fields.retain(|field| !self.is_dropped(field));
                out.value.extend_from_slice(record.head);
                write_count(record.fields.len(), &mut out.value);
                for field in record.fields {
                    self.copy_field(field, out);
                }
            }
            Value::List(values) => self.copy_all(Tag::List, values.len(), &values, out),
            Value::Map(values) => self.copy_all(Tag::Map, values.len() / 2, &values, out),
            Value::Bytes(_) | Value::Other => out.value.extend_from_slice(bytes),
        }
    }

    fn copy_field(&self, field: Field<'_>, out: &mut Erased) {
        if !self.is_decoded(&field) {
            return field.write(&mut out.value);
        }
        let mut inner = Erased::default();
        self.copy(field.value, &mut inner);
        out.fields.extend(inner.fields);
        let value = &inner.value;
        Field { value, ..field }.write(&mut out.value);
    }

    fn copy_all(&self, tag: Tag, count: usize, values: &[&[u8]], out: &mut Erased) {
        out.value.push(tag as u8);
        write_count(count, &mut out.value);
        for value in values {
            self.copy(value, out);
        }
    }
}
