//! Idempotency keys, as they are stored.
//!
//! The record is a pair of a number, which only akt 0.1 has used, and the reply. The rest is in notes on the
//! reply, which callers skip, and which the keys that akt 0.1.1 stored lack.

use std::sync::LazyLock;

use bytes::Bytes;

use super::digest::Digest;
use super::format::{self, ATTEMPT_METHOD, TRANSACTION_METHOD};
use super::record_kind::RecordKind;
use crate::persistence::keys::key_scope::Owner;
use crate::persistence::keys::renamed_keys;
use crate::persistence::store::{Record, RecordId, Write};
use crate::wire::inspect::Composite;
use crate::wire::{MethodId, NamedWriter, PartWriter, Schema};

const TIME: &str = "akt.time";
const ARGUMENTS: &str = "akt.arguments";
const CODECS: &str = "akt.codecs";
const HAD_LARGE_REPLY: &str = "akt.large_reply";
const HAS_MAX_AGE: &str = "akt.has_max_age";
const HISTORY: &str = "akt.history";
const IS_OF_CALLER: &str = "akt.of_caller";

/// A buffer with this much capacity besides the reply holds most records without growing.
const USUAL_NOTE_BYTES: usize = 256;

/// Carries the notes of a key without a reply: an empty variant that no reply type has.
const NO_REPLY: &[u8] = b"\x0d\0\0\0\0\x0c\0akt.no_reply\0\0\0\0";
const NO_REPLY_VARIANT: &str = "akt.no_reply";

/// A call that was handled.
#[derive(Clone, Default)]
pub(in crate::persistence) struct KeyRecord {
    /// When it begins to age, which is normally when it was handled. A key that akt 0.1.1 stored
    /// has neither this nor the arguments.
    pub(in crate::persistence) time: Option<u64>,
    pub(in crate::persistence) arguments: Option<Digest>,
    /// Its kind had a [maximum age](crate::persistence::jobs::key_sweep) for keys at that time.
    pub(in crate::persistence) has_max_age: bool,
    pub(in crate::persistence) reply: Option<Bytes>,
    /// The call has succeeded or was refused, but its reply was too large to keep.
    pub(in crate::persistence) had_large_reply: bool,
    /// `None` if akt 0.1 stored the key.
    pub(in crate::persistence) owner: Option<Owner>,
    /// It belongs to a transaction, and a kind has been [renamed](renamed_keys) since.
    pub(in crate::persistence) precedes_rename: bool,
    /// Set if the record is an [`AttemptNote`](crate::actor::call::request_attempt::AttemptNote), and not a call.
    pub(in crate::persistence) history: Option<Bytes>,
}

impl Write {
    /// Returns the record in which this write stores the idempotency key of a transaction.
    pub(crate) fn transaction_key(&self) -> Option<RecordId> {
        let is_key = |record: &&Record| {
            record.entity == self.entity && KeyRecord::is_of_transaction(&record.name)
        };
        self.put.iter().find(is_key).map(Record::id)
    }
}

impl KeyRecord {
    pub(in crate::persistence) fn name(method: MethodId, key: &[u8]) -> Bytes {
        RecordKind::Key.name(&[&method.0.to_be_bytes(), key])
    }

    /// The inverse of [`name`](Self::name).
    pub(in crate::persistence) fn parse_name(name: &[u8]) -> Option<(MethodId, &[u8])> {
        let (method, key) = RecordKind::Key.strip(name)?.split_first_chunk()?;
        Some((MethodId(u32::from_be_bytes(*method)), key))
    }

    pub(in crate::persistence) fn is_of_transaction(name: &[u8]) -> bool {
        Self::parse_name(name).is_some_and(|(method, _)| method == TRANSACTION_METHOD)
    }

    pub(in crate::persistence) fn is_attempt_note(name: &[u8]) -> bool {
        Self::parse_name(name).is_some_and(|(method, _)| method == ATTEMPT_METHOD)
    }

    /// Returns the data that a key has in its step until the handler replies or returns. It is a valid record.
    pub(in crate::persistence) fn placeholder() -> Bytes {
        static DATA: LazyLock<Bytes> = LazyLock::new(|| KeyRecord::default().encode());
        Bytes::from_static(&DATA)
    }

    /// Each keyed call runs this, so it writes all levels into one buffer.
    pub(in crate::persistence) fn encode(&self) -> Bytes {
        let reply = self.reply.as_deref().unwrap_or(NO_REPLY);
        let noted = |out: &mut NamedWriter<'_>| {
            Composite::result(reply).write_with_notes(out, |notes| self.write_notes(notes));
        };
        let data = format::write_record(reply.len() + USUAL_NOTE_BYTES, &|out| {
            out.open_list(2);
            out.unsigned(0);
            out.some_as(|out| out.bytes_of(noted));
        });
        let Ok(data) = data else {
            unreachable!("invariant: a stored reply is smaller than a record");
        };
        data
    }

    fn write_notes(&self, notes: &mut PartWriter<'_, '_>) {
        let arguments = self.arguments.as_ref();
        notes.write(TIME, |out| self.time.put(out));
        notes.write(ARGUMENTS, |out| arguments.map(Digest::to_bytes).put(out));
        if let Some(codecs) = arguments.and_then(Digest::coded_to_bytes) {
            notes.write(CODECS, |out| out.bytes(&codecs));
        }

        let flags = [
            (renamed_keys::NOTE, self.precedes_rename.then_some(true)),
            (HAS_MAX_AGE, self.has_max_age.then_some(true)),
            (IS_OF_CALLER, self.owner.map(|it| it == Owner::Caller)),
            (HAD_LARGE_REPLY, self.had_large_reply.then_some(true)),
        ];
        for (name, flag) in flags {
            if let Some(flag) = flag {
                notes.write(name, |out| out.truth(flag));
            }
        }
        if let Some(history) = &self.history {
            notes.write(HISTORY, |out| out.bytes(history));
        }
    }

    pub(in crate::persistence) fn decode(stored: &[u8]) -> Result<Self, String> {
        let (_, reply): (u64, Option<Bytes>) = format::decode(stored)?;
        let noted = reply.as_deref().and_then(Composite::parse);
        let time = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, TIME));
        let arguments: Option<Bytes> = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, ARGUMENTS));
        let codecs: Option<Bytes> = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, CODECS));
        let is_of_caller: Option<bool> = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, IS_OF_CALLER));
        let history = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, HISTORY));
        let owner = is_of_caller.map(|is_of_caller| {
            if is_of_caller {
                Owner::Caller
            } else {
                Owner::Service
            }
        });
        let has_note = |name| noted.as_ref().is_some_and(|it| it.field(name).is_some());
        let precedes_rename = has_note(renamed_keys::NOTE);
        let has_max_age = has_note(HAS_MAX_AGE);
        let had_large_reply = has_note(HAD_LARGE_REPLY);
        let has_reply = noted.is_none_or(|noted| noted.variant != Some(NO_REPLY_VARIANT));
        Ok(Self {
            time,
            arguments: arguments.and_then(|bytes| Digest::from_bytes(&bytes, codecs.as_deref())),
            had_large_reply,
            has_max_age,
            reply: reply.filter(|_| has_reply),
            owner,
            precedes_rename,
            history,
        })
    }
}
