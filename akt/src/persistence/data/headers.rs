//! Keeps the headers of collections out of the state that an operator sees and edits.
//!
//! An edited or outdated header would have the wrong length, or refer to deleted entries. So a
//! collection is shown as a string, and a replaced state gets the stored header back.

use bytes::Bytes;

use super::load::Replica;
use super::{DataError, StoredEntity};
use crate::actor::StoredSchema;
use crate::persistence::collections::{is_header, prefixes_in};
use crate::persistence::jobs::generations;
use crate::persistence::records::format;
use crate::persistence::store::{Activation, Write};
use crate::wire::WireType;
use crate::wire::inspect::{Composite, Field};

const PLACEHOLDER: &str = "<collection>";

fn parse(state: &[u8]) -> Option<Composite<'_>> {
    Composite::parse(format::payload(state).ok()?)
}

fn encode(state: &Composite<'_>) -> Bytes {
    format::rewrite(&[], |_, out| out.extend(state.with_notes(&[])))
}

/// Replaces each header in an encoded state with the placeholder.
pub(super) fn hide(state: &Bytes) -> Bytes {
    let placeholder = format::note(&PLACEHOLDER.to_owned());
    let parsed = parse(state).filter(|it| it.fields.iter().any(|field| is_header(field.value)));
    let Some(mut parsed) = parsed else {
        return state.clone();
    };
    for field in &mut parsed.fields {
        if is_header(field.value) {
            field.value = &placeholder;
        }
    }
    encode(&parsed)
}

/// Returns `edited` with the collections of `stored`. Only `initial` shows which fields those are,
/// because a stored one may still be a plain list or map.
fn restore(edited: &[u8], stored: &[u8], initial: &[u8]) -> Option<Bytes> {
    let initial = parse(initial)?;
    let stored = parse(stored)?;
    let mut headers = initial.fields;
    headers.retain(|field| is_header(field.value));
    let has_stored_header = |field: &Field<'_>| {
        let mut fields = stored.fields.iter();
        fields.any(|it| it.shares_name(field) && is_header(it.value))
    };
    // Only the conversion knows which fields of another version become entries.
    if stored.version != initial.version && !headers.iter().all(has_stored_header) {
        return None;
    }
    let is_collection = |field: &Field<'_>| headers.iter().any(|it| it.shares_name(field));
    let mut edited = parse(edited)?;
    edited.fields.retain(|field| !is_collection(field));
    let stored = stored.fields.into_iter();
    edited.fields.extend(stored.filter(is_collection));
    Some(encode(&edited))
}

impl StoredEntity {
    /// Returns the schema in which each collection has the type of its placeholder.
    pub(super) fn shown_schema(&self) -> StoredSchema {
        let mut schema = self.kind.types.schema();
        for (_, ty) in &mut schema.types {
            if matches!(&*ty.outline().name, "durable map" | "durable log") {
                *ty = WireType::of::<String>();
            }
        }
        schema
    }

    /// Gives an edited state the collections of `row`, even if its other fields cannot be loaded.
    pub(super) fn with_headers(
        &self,
        row: &Activation,
        loaded: &mut Replica,
        edited: &Bytes,
    ) -> Result<Bytes, DataError> {
        if !self.kind.types.options().has_collections {
            return Ok(edited.clone());
        }
        let initial = format::encode_state(self.replica()?.grain.fields())?;
        let stored = match &row.snapshot.state {
            Some(stored) if loaded.problem.is_some() => stored.clone(),
            // This includes the entries that the conversion from an earlier version adds.
            _ => format::encode_state(loaded.grain.fields())?,
        };
        restore(edited, &stored, &initial).ok_or_else(would_lose_entries)
    }

    /// Makes a write that replaces the state delete the collections that `drop_fields` names.
    pub(super) fn with_dropped_collections(
        &self,
        row: &Activation,
        loaded: &Replica,
        mut write: Write,
    ) -> Result<Write, DataError> {
        let new = write.snapshot.as_ref().and_then(|new| new.state.as_deref());
        let kept = prefixes_in(new.unwrap_or_default());
        let mut dropped = prefixes_in(row.snapshot.state.as_deref().unwrap_or_default());
        dropped.retain(|prefix| !kept.contains(prefix));
        // A collection of a later release survives only as an unknown field.
        let keeps_unknown_fields = loaded.problem.is_none() && !self.is_event_sourced();
        if !dropped.is_empty() && !keeps_unknown_fields {
            return Err(would_lose_entries());
        }
        for prefix in &dropped {
            write.put.push(generations::deletion_task(&self.id, prefix));
        }
        Ok(write)
    }
}

fn would_lose_entries() -> DataError {
    let detail =
        "this release cannot read the grain's collections; to give them up, reset the grain first";
    DataError::Invalid(detail.to_owned())
}
