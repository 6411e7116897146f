//! The bytes that akt puts in a store.
//!
//! Each stored value is a version byte followed by the named encoding, which evolves as messages
//! do.

use std::collections::BTreeSet;

use bytes::Bytes;

#[cfg(feature = "cluster")]
use super::record_kind::RecordKind;
use crate::actor::StoredState;
use crate::base::limits::{DURABLE_NAME_BYTES, DURABLE_RECORD_BYTES, DURABLE_STATE_BYTES};
pub(in crate::persistence) use crate::persistence::store::SWEEP_KIND;
use crate::persistence::{StoreError, StoreErrorKind};
use crate::wire::inspect::{Composite, Field};
use crate::wire::{
    AlignedBuffer, Arguments, CodedOrder, Dropped, EncodeError, MethodId, NamedError, NamedReader,
    NamedWriter, Purpose, UnknownFields, Wire, equal_but_for_marks,
};

pub(in crate::persistence) const VERSION: u8 = 1;

/// The version byte of a state with a collection in use. The payload is the same, and the byte tells a
/// load to look for headers that the running code would drop.
pub(in crate::persistence) const WITH_COLLECTIONS: u8 = 2;

/// The version byte of an encrypted value.
pub(in crate::persistence) const ENCRYPTED: u8 = 0xE1;

/// The kind of the entity that marks a store as encrypted, with a record that is always due.
pub(crate) const ENCRYPTION_KIND: &str = "akt.encryption";

/// The kind of the entities that hold the tasks which delete old records.
pub(in crate::persistence) const EXPIRY_KIND: &str = "akt.expiry";

/// The kind of the entities that hold the tasks which delete the entries of cleared collections.
pub(in crate::persistence) const GENERATIONS_KIND: &str = "akt.generations";

/// The kind of the entity that lists the nodes which host durable grains.
pub(crate) const HOSTS_KIND: &str = "akt.hosts";

/// The kind of the entities that hold the recent starts of a task type.
pub(crate) const TASK_STARTS_KIND: &str = "akt.task_starts";

/// The kind of the entities that list the suspended sagas.
pub(crate) const SUSPENDED_SAGAS_KIND: &str = "akt.saga.Suspended";

/// The kind of the entities that record the types of the other kinds.
pub(in crate::persistence) const SCHEMA_KIND: &str = "akt.schema";

/// Begins the key of a kind's home settings in [`SCHEMA_KIND`]. The datacenter, a space and the kind follow.
pub(in crate::persistence) const HOME_SETTINGS_PREFIX: &str = "akt.home ";

/// The internal kinds whose keys are the names of other kinds.
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(in crate::persistence) const KEYED_BY_KIND: [&str; 5] = [
    EXPIRY_KIND,
    GENERATIONS_KIND,
    SCHEMA_KIND,
    SWEEP_KIND,
    SUSPENDED_SAGAS_KIND,
];

/// Returns `true` for the kinds that only hold akt's own records, and are never grains.
pub(crate) fn is_internal_kind(kind: &str) -> bool {
    [
        ENCRYPTION_KIND,
        EXPIRY_KIND,
        GENERATIONS_KIND,
        HOSTS_KIND,
        SCHEMA_KIND,
        SWEEP_KIND,
        SUSPENDED_SAGAS_KIND,
        TASK_STARTS_KIND,
    ]
    .contains(&kind)
}

/// Replaces the version byte of a value that could not be decrypted. The reason follows. It is
/// never stored.
const UNREADABLE: u8 = 0xE0;

/// From here on, an epoch is that of an erased entity, whose row must stay.
pub(in crate::persistence) const ERASED_EPOCH: u64 = 1 << 32;

/// The state change that records a deletion.
pub(crate) const DELETED: &[u8] = &[VERSION];

/// Ends the name of an encrypted send whose sender can be told of an erasure.
pub(in crate::persistence) const RETURN_ADDRESS_SUFFIX: &[u8] = b"\xffreturn1";

/// Starts the idempotency keys of a saga's calls to another datacenter, which are kept for longer.
pub(crate) const SAGA_KEY_PREFIX: &str = "akt.saga/";

pub(crate) fn rejected(detail: impl std::fmt::Display) -> StoreError {
    StoreError::new(StoreErrorKind::Rejected, detail)
}

pub(crate) fn check_name(what: &str, name: &[u8]) -> Result<(), StoreError> {
    if (1..=DURABLE_NAME_BYTES).contains(&name.len()) {
        return Ok(());
    }
    Err(rejected(format!(
        "{what} must have 1 to {DURABLE_NAME_BYTES} bytes, not {}",
        name.len()
    )))
}

pub(crate) fn check_idempotency_key(key: &[u8]) -> Result<(), StoreError> {
    if (1..=DURABLE_NAME_BYTES).contains(&key.len()) {
        return Ok(());
    }
    Err(StoreError::invalid_idempotency_key(format!(
        "an idempotency key must have 1 to {DURABLE_NAME_BYTES} bytes, not {}",
        key.len()
    )))
}

/// A buffer of this size holds a small state without growing.
const SMALL_VALUE_BYTES: usize = 112;

fn write(
    what: &str,
    limit: usize,
    purpose: Purpose,
    write: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
) -> Result<Bytes, StoreError> {
    write_payload(what, limit, purpose, write).map(|payload| from_payload(payload.as_slice()))
}

#[inline]
fn write_payload(
    what: &str,
    limit: usize,
    purpose: Purpose,
    write: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
) -> Result<AlignedBuffer, StoreError> {
    let mut buffer = AlignedBuffer::with_limit(limit).with_purpose(purpose);
    buffer.reserve_exact(SMALL_VALUE_BYTES);
    match write(&mut buffer) {
        Ok(()) => Ok(buffer),
        Err(EncodeError::TooLarge { bytes, .. }) => Err(StoreError::too_large(format!(
            "{what} too large ({bytes} bytes, limit {limit})"
        ))),
        Err(error) => Err(rejected(error)),
    }
}

pub(crate) fn encode(value: &impl Wire) -> Result<Bytes, StoreError> {
    encode_with(&mut |out| value.encode_named(None, out))
}

pub(crate) fn encode_with(
    encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
) -> Result<Bytes, StoreError> {
    encode_as("event or message", encode)
}

/// Like [`encode_with`], but an error calls the value `what`.
pub(in crate::persistence) fn encode_as(
    what: &str,
    encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
) -> Result<Bytes, StoreError> {
    write(what, DURABLE_RECORD_BYTES, Purpose::Storage, encode)
}

/// Like [`encode_with`], for a value whose recipient checks its size.
#[cfg(feature = "saga")]
pub(crate) fn encode_any_size(
    encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
) -> Result<Bytes, StoreError> {
    write("value", usize::MAX, Purpose::Storage, encode)
}

/// Returns the stored form of a value in the named encoding.
pub(crate) fn from_payload(payload: &[u8]) -> Bytes {
    [&[VERSION], payload].concat().into()
}

/// Returns a value that fails to decode, with `reason`.
#[cfg(feature = "encryption")]
pub(in crate::persistence) fn unreadable(reason: &str) -> Bytes {
    [&[UNREADABLE], reason.as_bytes()].concat().into()
}

/// Returns `true` for a value that could not be decrypted.
#[cfg(feature = "cluster")]
pub(crate) fn is_unreadable(stored: &[u8]) -> bool {
    stored.first() == Some(&UNREADABLE)
}

fn write_state(
    state: &dyn StoredState,
    purpose: Purpose,
    omitted: Option<&BTreeSet<String>>,
) -> Result<Bytes, StoreError> {
    write("state", DURABLE_STATE_BYTES, purpose, &mut |out| {
        save_state(state, out, omitted)
    })
}

fn save_state(
    state: &dyn StoredState,
    out: &mut AlignedBuffer,
    omitted: Option<&BTreeSet<String>>,
) -> Result<(), EncodeError> {
    let mut writer = NamedWriter::new(out, None);
    if let Some(names) = omitted {
        writer.omit(names);
    }
    writer.open_envelope();
    state.save(&mut writer);
    writer.finish()?;
    out.finish(0)
}

/// Encodes a state that stays in memory. To store one, use [`encode_changed_state`].
pub(crate) fn encode_state(state: &dyn StoredState) -> Result<Bytes, StoreError> {
    copy_state(state).map(|copy| copy.encoded)
}

/// Returns the record which shows that a sweep has removed the row of an entity that had events.
#[cfg(feature = "cluster")]
pub(crate) fn removed_history(kind: &str) -> crate::persistence::store::RecordId {
    crate::persistence::store::RecordId {
        entity: crate::persistence::store::EntityId::new(SWEEP_KIND, kind.to_owned()),
        name: RecordKind::RemovedHistory.name(&[]),
    }
}

/// A copy of a state that stays in memory.
pub(in crate::persistence) struct StateCopy {
    pub(in crate::persistence) encoded: Bytes,
    /// A codec has written a part of it, and may have left out a field, such as a cache.
    pub(in crate::persistence) has_coded_value: bool,
    /// Why the store would refuse the state.
    pub(in crate::persistence) refusals: String,
}

/// The note of a copy whose state the store would refuse. It makes the copy differ from that of every state
/// that can be stored, even if a codec has written the same bytes, and the copy can still be loaded.
const UNSTORABLE: &str = "akt.unstorable";

pub(in crate::persistence) fn copy_state(state: &dyn StoredState) -> Result<StateCopy, StoreError> {
    let mut has_coded_value = false;
    let mut refusals = String::new();
    let mut encoded = write(
        "state",
        DURABLE_STATE_BYTES,
        Purpose::Snapshot,
        &mut |out| {
            let mut writer = NamedWriter::new(out, None);
            writer.open_envelope();
            state.save(&mut writer);
            has_coded_value = writer.has_coded_value;
            refusals = std::mem::take(&mut writer.refusals);
            writer.finish()?;
            out.finish(0)
        },
    )?;
    if !refusals.is_empty()
        && let Some(state) = encoded.get(1..).and_then(Composite::parse)
    {
        let noted = state.with_notes(&[Field::new(UNSTORABLE, &note(&refusals))]);
        encoded = from_payload(&noted);
    }
    Ok(StateCopy {
        encoded,
        has_coded_value,
        refusals,
    })
}

/// Encodes a state for the store, unless it equals `before`. Fails if it would not read back.
pub(in crate::persistence) fn encode_changed_state(
    state: &dyn StoredState,
    before: Option<&Bytes>,
) -> Result<Option<Bytes>, StoreError> {
    match write_state(state, Purpose::Storage, None) {
        Ok(encoded) if before.is_some_and(|before| is_same_value(&encoded, before)) => Ok(None),
        Ok(encoded) => Ok(Some(encoded)),
        // An initial state need not read back, as long as it is not stored.
        Err(_) if before.is_some() && encode_state(state).ok().as_ref() == before => Ok(None),
        Err(error) => Err(error),
    }
}

/// Encodes a state for the store, such that equal maps and sets have equal bytes. Fails if it would not read back.
pub(in crate::persistence) fn encode_sorted_state(
    state: &dyn StoredState,
) -> Result<Bytes, StoreError> {
    sorted_payload(state).map(|payload| from_payload(payload.as_slice()))
}

/// Like [`encode_sorted_state`], but without the version byte, and so without a copy.
pub(in crate::persistence) fn sorted_payload(
    state: &dyn StoredState,
) -> Result<AlignedBuffer, StoreError> {
    write_payload("state", DURABLE_STATE_BYTES, Purpose::Storage, &mut |out| {
        out.sorts_maps = true;
        save_state(state, out, None)
    })
}

/// Returns `true` if two stored values have the same bytes, apart from the marks of their set fields.
pub(crate) fn is_same_value(one: &[u8], other: &[u8]) -> bool {
    let both = one.split_first().zip(other.split_first());
    both.is_some_and(|(one, other)| one.0 == other.0 && equal_but_for_marks(one.1, other.1))
}

/// Returns bytes that are equal for equal values, whatever the order of their sets and maps.
#[cfg(feature = "cluster")]
pub(crate) fn comparable(value: &impl Wire) -> Option<Bytes> {
    let purpose = Purpose::Comparison(CodedOrder::Ignored);
    let encode = &mut |out: &mut AlignedBuffer| value.encode_named(None, out);
    write("value", usize::MAX, purpose, encode).ok()
}

/// Returns bytes that are equal for two states that differ only in the `ignored` fields.
pub(in crate::persistence) fn comparable_state(
    state: &dyn StoredState,
    ignored: &BTreeSet<String>,
) -> Option<Bytes> {
    let purpose = Purpose::Comparison(CodedOrder::Ignored);
    write_state(state, purpose, Some(ignored)).ok()
}

/// Replaces the payload of a value that this node has encoded.
pub(in crate::persistence) fn rewrite(
    encoded: &[u8],
    write: impl FnOnce(&[u8], &mut Vec<u8>),
) -> Bytes {
    let mut out = Vec::with_capacity(encoded.len());
    out.push(VERSION);
    write(encoded.get(1..).unwrap_or_default(), &mut out);
    out.into()
}

/// Returns `encoded` with the `unknown` fields put back, and those that were dropped.
pub(crate) fn with_unknown_fields(
    encoded: &[u8],
    unknown: &mut UnknownFields,
) -> Result<(Bytes, Dropped), StoreError> {
    let mut out = vec![VERSION];
    let dropped = unknown.write(payload(encoded).map_err(rejected)?, &mut out);
    let dropped = dropped.map_err(|lost| StoreError::new(StoreErrorKind::NewerRelease, lost))?;
    Ok((out.into(), dropped))
}

/// Returns the event that records an encoded state, or its deletion.
pub(in crate::persistence) fn encode_change(state: Option<&Bytes>) -> Result<Bytes, StoreError> {
    match state {
        Some(state) if state.len() > DURABLE_RECORD_BYTES => Err(StoreError::too_large(format!(
            "state too large for `durable(changes)` ({} bytes, limit {DURABLE_RECORD_BYTES})",
            state.len()
        ))),
        Some(state) => Ok(state.clone()),
        None => Ok(DELETED.into()),
    }
}

pub(crate) fn payload(stored: &[u8]) -> Result<&[u8], String> {
    match stored.split_first() {
        Some((&(VERSION | WITH_COLLECTIONS), payload)) => Ok(payload),
        Some((&ENCRYPTED, _)) => {
            Err("it is encrypted; start the node with `encryption` and the right keys".to_owned())
        }
        Some((&UNREADABLE, reason)) => Err(format!(
            "decryption failed: {}",
            String::from_utf8_lossy(reason)
        )),
        Some((version, _)) => Err(format!("unknown format version {version}")),
        None => Err("the value is empty".to_owned()),
    }
}

/// Why a stored value cannot be decoded.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DecodeFailure {
    #[error("{0}")]
    Corrupt(String),
    #[error("it was written by a newer release, or this one has removed a variant: {0}")]
    NewerRelease(NamedError),
}

impl DecodeFailure {
    /// Converts the failure to an error that names the value.
    pub(crate) fn of(self, what: impl std::fmt::Display) -> StoreError {
        let kind = match self {
            Self::Corrupt(_) => StoreErrorKind::Corrupt,
            Self::NewerRelease(_) => StoreErrorKind::NewerRelease,
        };
        StoreError::new(kind, format!("{what}: {self}"))
    }
}

impl From<NamedError> for DecodeFailure {
    fn from(error: NamedError) -> Self {
        if error.is_newer() {
            Self::NewerRelease(error)
        } else {
            Self::Corrupt(error.to_string())
        }
    }
}

/// Passes the payload of a stored value to `read`.
pub(crate) fn read<T>(
    stored: &[u8],
    read: impl FnOnce(&[u8]) -> Result<T, NamedError>,
) -> Result<T, DecodeFailure> {
    Ok(read(payload(stored).map_err(DecodeFailure::Corrupt)?)?)
}

pub(crate) fn decode<T: Wire>(stored: &[u8]) -> Result<T, String> {
    read(stored, T::decode_stored)
        .map_err(|failure| format!("failed to decode {}: {failure}", std::any::type_name::<T>()))
}

pub(crate) fn load_state(state: &mut dyn StoredState, stored: &[u8]) -> Result<(), DecodeFailure> {
    let load = |bytes: &[u8]| NamedReader::read_stored(bytes, &mut |input| state.load(input));
    read(stored, load)
}

pub(crate) fn apply_event(state: &mut dyn StoredState, stored: &[u8]) -> Result<(), DecodeFailure> {
    read(stored, |event| state.replay(event))
}

/// Encodes one of akt's own records, whose parts were already checked against their limits. With
/// `fields`, a tuple is written as a struct, to which later releases can add fields.
pub(crate) fn encode_record(
    value: &impl Wire,
    fields: Option<&'static Arguments>,
) -> Result<Bytes, StoreError> {
    write(
        "record",
        3 * DURABLE_RECORD_BYTES,
        Purpose::Transfer,
        &mut |out| value.encode_named(fields, out),
    )
}

/// Like [`encode_record`], for a record of about `bytes` that has no type of its own.
pub(super) fn write_record(
    bytes: usize,
    put: &dyn Fn(&mut NamedWriter<'_>),
) -> Result<Bytes, EncodeError> {
    let mut buffer = AlignedBuffer::with_limit(3 * DURABLE_RECORD_BYTES);
    buffer.reserve_exact(bytes);
    let mut writer = NamedWriter::new(&mut buffer, None);
    put(&mut writer);
    writer.finish()?;
    buffer.finish(0)?;
    Ok(from_payload(buffer.as_slice()))
}

/// Encodes a value that contains a whole state.
#[cfg(feature = "saga")]
pub(crate) fn encode_large(value: &impl Wire) -> Result<Bytes, StoreError> {
    let limit = DURABLE_STATE_BYTES + DURABLE_RECORD_BYTES;
    write("value", limit, Purpose::Transfer, &mut |out| {
        value.encode_named(None, out)
    })
}

/// Decodes the result of [`encode_record`] with the same `fields`.
pub(in crate::persistence) fn decode_fields<T: Wire>(
    stored: &[u8],
    fields: &'static Arguments,
) -> Result<T, String> {
    T::decode_named(payload(stored)?, Some(fields)).map_err(|error| error.to_string())
}

/// Encodes the value of a [note](crate::wire::inspect).
pub(crate) fn note(value: &impl Wire) -> Bytes {
    let mut buffer = AlignedBuffer::new();
    let Ok(()) = value.encode_named(None, &mut buffer) else {
        unreachable!("invariant: a note is a number, a name or the bytes of a record");
    };
    buffer.into_bytes()
}

pub(in crate::persistence) fn read_note<T: Wire>(value: &Composite<'_>, name: &str) -> Option<T> {
    T::decode_named(value.field(name)?, None).ok()
}

/// Takes the place of a handler in the names of the idempotency keys of transactions.
pub(in crate::persistence) const TRANSACTION_METHOD: MethodId = MethodId::of("akt.transaction");

/// Takes the place of a handler in the names of the notes of attempts at HTTP requests.
pub(in crate::persistence) const ATTEMPT_METHOD: MethodId = MethodId::of("akt.attempt");
