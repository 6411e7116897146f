//! What the state holds for a collection.
//!
//! A header is an enum variant with a name that no Rust type can have. So code that expects another
//! type refuses it, and code without the field keeps it as an unknown one. Releases of akt without
//! collections refuse the whole state; see [`mark_if_in_use`].
//!
//! | Field | Contents |
//! |---|---|
//! | `prefix` | The start of the names of its records, if it has any. An entry's ordered key follows it |
//! | `len`, `next` | The number of entries, and the next position of a log |
//! | `key_format` | Shows that the key type has changed |
//! | `key_layout` | For a key with an enum, shows that its variants were renumbered. A header of akt 0.1.3 lacks it |
//! | `inline` | The changes that no step has taken, if there are any: initial or migrated entries |

use bytes::Bytes;

use super::raw::RawCollection;
use crate::persistence::OrderedKey;
use crate::persistence::jobs::generations::PREFIX_BYTES;
use crate::persistence::ordered::layout;
use crate::persistence::records::format;
use crate::persistence::store::ENTRY_PREFIX;
use crate::wire::inspect::{Composite, Field};
use crate::wire::{EncodeError, FieldUsage, NamedError, NamedReader, NamedWriter, part_of};

pub(super) const MAP: &str = "akt.DurableMap";
pub(super) const LOG: &str = "akt.DurableLog";

const VERSION: u32 = 1;

pub(super) struct KeyType {
    format: String,
    layout: String,
}

impl KeyType {
    pub(super) fn of<K: OrderedKey>() -> Self {
        Self {
            format: K::ordered_format(),
            layout: K::ordered_layout(),
        }
    }
}

fn parse(value: &[u8]) -> Option<Composite<'_>> {
    Composite::parse(value).filter(|header| matches!(header.variant, Some(MAP | LOG)))
}

pub(crate) fn is_header(value: &[u8]) -> bool {
    parse(value).is_some()
}

fn is_prefix(prefix: &[u8]) -> bool {
    prefix.len() == PREFIX_BYTES && prefix.starts_with(&[ENTRY_PREFIX])
}

/// Returns the prefixes of the headers in a stored state, including those in unknown fields.
pub(crate) fn prefixes_in(state: &[u8]) -> Vec<Bytes> {
    let state = format::payload(state).ok().and_then(Composite::parse);
    let fields = state.into_iter().flat_map(|state| state.fields);
    fields
        .filter_map(|field| format::read_note::<Vec<u8>>(&parse(field.value)?, "prefix"))
        .filter(|prefix| is_prefix(prefix))
        .map(Bytes::from)
        .collect()
}

/// A log that was cleared is still in use, because its positions must not start over.
fn is_in_use(header: &Composite<'_>) -> bool {
    let is_positive = |name: &str| format::read_note::<u64>(header, name).is_some_and(|it| it > 0);
    is_positive("len") || is_positive("next")
}

/// Returns `true` if `field` is a collection in use, whose prefix is not among the `loaded` ones.
pub(crate) fn is_unloaded(field: &Field<'_>, loaded: &[Bytes]) -> bool {
    let header = parse(field.value).filter(|header| !field.is_note() && is_in_use(header));
    header.is_some_and(|header| {
        let prefix = format::read_note::<Vec<u8>>(&header, "prefix");
        prefix.is_none_or(|prefix| !loaded.contains(&prefix.into()))
    })
}

/// Gives a state the version byte [`format::WITH_COLLECTIONS`] if dropping a header would lose data.
pub(crate) fn mark_if_in_use(state: &mut Bytes) {
    let payload = format::payload(state).unwrap_or_default();
    let needs_mark = Composite::parse(payload).is_some_and(|parsed| {
        let mut headers = parsed.fields.iter().filter_map(|field| parse(field.value));
        headers.any(|header| is_in_use(&header))
    });
    if needs_mark {
        let marked = [&[format::WITH_COLLECTIONS][..], payload].concat();
        *state = marked.into();
    }
}

pub(super) fn write(raw: &RawCollection, name: &str, key: &KeyType, out: &mut NamedWriter<'_>) {
    let contents = raw.0.lock();
    if let Some(error) = &contents.error {
        out.fail(EncodeError::Failed(error.detail().clone()));
    }
    out.variant(VERSION, name, |fields| {
        fields.write("prefix", |out| match &contents.prefix {
            Some(prefix) => out.bytes(prefix),
            None => out.none(),
        });
        fields.write("len", |out| out.unsigned(contents.len.into()));
        fields.write("next", |out| out.unsigned(contents.next.into()));
        fields.write("key_format", |out| out.text(&key.format));
        if layout::has_enum(&key.layout) {
            fields.write("key_layout", |out| out.text(&key.layout));
        }
        let count = contents.staged().len();
        if count == 0 {
            return;
        }
        fields.write("inline", |out| {
            out.open_map(count);
            for change in contents.staged() {
                out.bytes(&change.key);
                match change.value.as_deref().map(format::payload) {
                    Some(Ok(value)) => out.some_as(|out| out.raw(value)),
                    _ => out.none(),
                }
            }
        });
    });
}

/// Reads a header. Any other value is a plain collection, whose entries `migrate` adds.
pub(super) fn read(
    input: &mut NamedReader<'_>,
    name: &str,
    key: &KeyType,
    migrate: fn(&mut NamedReader<'_>, &RawCollection) -> Result<(), NamedError>,
) -> Result<RawCollection, NamedError> {
    let value = input.encoded_value()?;
    let raw = RawCollection::default();
    input.read_entries(value, &mut |input| match parse(value) {
        None => migrate(input, &raw),
        Some(header) if header.variant == Some(name) => {
            read_fields(input, name, key, &raw)?;
            if raw.len() > 0 {
                check_variants(&header, key)?;
            }
            header
                .field("inline")
                .map_or(Ok(()), |inline| read_inline(inline, &raw))
        }
        Some(_) => Err(NamedError::new(
            "a `DurableMap` and a `DurableLog` cannot replace each other",
        )),
    })?;
    raw.staged_bytes().map_err(NamedError::new)?;
    Ok(raw)
}

fn read_fields(
    input: &mut NamedReader<'_>,
    name: &str,
    key: &KeyType,
    raw: &RawCollection,
) -> Result<(), NamedError> {
    let (_, mut fields) = input.variant(VERSION, &[name])?;
    let prefix = fields.part("prefix", None, part_of::<Option<Vec<u8>>>())?;
    if !prefix.as_deref().is_none_or(is_prefix) {
        return Err(NamedError::new("malformed collection header"));
    }
    let mut contents = raw.0.lock();
    contents.has_records = prefix.is_some();
    contents.prefix = prefix.map(Bytes::from);
    contents.len = fields.part("len", None, part_of::<u64>())?;
    contents.next = fields.part("next", None, part_of::<u64>())?;
    let stored = fields.part("key_format", None, part_of::<String>())?;
    if contents.len > 0 && stored != key.format {
        return Err(NamedError::new(format_args!(
            "the stored keys are `{stored}`, not `{}`; copy the entries to a new field",
            key.format
        )));
    }
    Ok(())
}

fn check_variants(header: &Composite<'_>, key: &KeyType) -> Result<(), NamedError> {
    let stored = format::read_note::<String>(header, "key_layout").unwrap_or_default();
    match layout::moved_variant(&stored, &key.layout) {
        None => Ok(()),
        Some(variant) => Err(NamedError::new(format_args!(
            "the keys were stored with the variant `{variant}`; keep its discriminant and its place in the key"
        ))),
    }
}

fn read_inline(inline: &[u8], raw: &RawCollection) -> Result<(), NamedError> {
    NamedReader::read_stored(inline, &mut |input| {
        for _ in 0..input.open_map()? {
            let key = input.bytes()?;
            let value = input.option_as(NamedReader::encoded_value)?;
            raw.0
                .lock()
                .stage(key.into(), value.map(format::from_payload));
        }
        Ok(())
    })
}

/// Takes an element of a plain collection as it is encoded, which keeps its unknown fields.
pub(super) fn take_element(
    input: &mut NamedReader<'_>,
    mut check: fn(&mut NamedReader<'_>) -> Result<(), NamedError>,
) -> Result<Bytes, NamedError> {
    let value = input.encoded_value()?;
    // This shows the dropped fields to a caller that erases them from the unmigrated state.
    input.read_entries(value, &mut check)?;
    let erased = FieldUsage::read(value, &mut check)?
        .without_dropped()
        .map(|erased| erased.value);
    Ok(format::from_payload(erased.as_deref().unwrap_or(value)))
}
