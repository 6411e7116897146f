//! Idempotency keys, as they are stored.
//!
//! The record is a pair of the key's number and the reply. The rest is in notes on the reply, which
//! callers skip, and which the keys that akt 0.1.1 stored lack.

use bytes::Bytes;

use super::digest::Digest;
use super::format::{self, TRANSACTION_METHOD};
use super::record_kind::RecordKind;
use crate::base::limits::IDEMPOTENCY_TTL;
use crate::persistence::DurableOptions;
use crate::persistence::keys::key_scope::Owner;
use crate::persistence::keys::renamed_keys;
use crate::persistence::store::{Record, RecordId, Write, millis};
use crate::wire::MethodId;
use crate::wire::inspect::{Composite, Field};

const TIME: &str = "akt.time";
const ARGUMENTS: &str = "akt.arguments";
const CODECS: &str = "akt.codecs";
const RETENTION: &str = "akt.retention";
const HAS_MAX_AGE: &str = "akt.has_max_age";
const IS_OF_CALLER: &str = "akt.of_caller";

/// Carries the notes of a key without a reply: an empty variant that no reply type has.
const NO_REPLY: &[u8] = b"\x0d\0\0\0\0\x0c\0akt.no_reply\0\0\0\0";
const NO_REPLY_VARIANT: &str = "akt.no_reply";

/// A call that was handled.
#[derive(Clone, Default)]
pub(in crate::persistence) struct KeyRecord {
    /// Counts the entity's keyed calls, from 0.
    pub(in crate::persistence) number: u64,
    /// When it begins to age, which is normally when it was handled. A key that akt 0.1.1 stored
    /// has neither this nor the arguments.
    pub(in crate::persistence) time: Option<u64>,
    pub(in crate::persistence) arguments: Option<Digest>,
    /// The entity's settings at that time.
    pub(in crate::persistence) retention: Option<Retention>,
    /// Its kind had a [maximum age](crate::persistence::jobs::key_sweep) for keys at that time.
    pub(in crate::persistence) has_max_age: bool,
    pub(in crate::persistence) reply: Option<Bytes>,
    /// `None` if akt 0.1 stored the key.
    pub(in crate::persistence) owner: Option<Owner>,
    /// It belongs to a transaction, and a kind has been [renamed](renamed_keys) since.
    pub(in crate::persistence) precedes_rename: bool,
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

    pub(in crate::persistence) fn encode(&self) -> Bytes {
        let time = format::note(&self.time);
        let arguments = format::note(&self.arguments.as_ref().map(Digest::to_bytes));
        let retention = format::note(&self.retention.map(Retention::to_stored));
        let codecs = self.arguments.as_ref().and_then(Digest::coded_to_bytes);
        let codecs = codecs.map(|bytes| format::note(&bytes));
        let renamed = self.precedes_rename.then(|| format::note(&true));
        let has_max_age = self.has_max_age.then(|| format::note(&true));
        let is_of_caller = self
            .owner
            .map(|owner| format::note(&(owner == Owner::Caller)));
        let mut notes = vec![
            Field::new(TIME, &time),
            Field::new(ARGUMENTS, &arguments),
            Field::new(RETENTION, &retention),
        ];
        notes.extend(codecs.as_deref().map(|value| Field::new(CODECS, value)));
        notes.extend(
            renamed
                .as_deref()
                .map(|value| Field::new(renamed_keys::NOTE, value)),
        );
        notes.extend(
            has_max_age
                .as_deref()
                .map(|value| Field::new(HAS_MAX_AGE, value)),
        );
        notes.extend(
            is_of_caller
                .as_deref()
                .map(|value| Field::new(IS_OF_CALLER, value)),
        );
        let reply = Composite::result(self.reply.as_deref().unwrap_or(NO_REPLY));
        let reply = Some(Bytes::from(reply.with_notes(&notes)));
        let Ok(data) = format::encode(&(self.number, reply)) else {
            unreachable!("invariant: a stored reply is smaller than a record");
        };
        data
    }

    pub(in crate::persistence) fn decode(stored: &[u8]) -> Result<Self, String> {
        let (number, reply): (u64, Option<Bytes>) = format::decode(stored)?;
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
        let retention: Option<StoredRetention> = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, RETENTION));
        let is_of_caller: Option<bool> = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, IS_OF_CALLER));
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
        let has_reply = noted.is_none_or(|noted| noted.variant != Some(NO_REPLY_VARIANT));
        Ok(Self {
            number,
            time,
            arguments: arguments.and_then(|bytes| Digest::from_bytes(&bytes, codecs.as_deref())),
            retention: retention.map(Retention::from_stored),
            has_max_age,
            reply: reply.filter(|_| has_reply),
            owner,
            precedes_rename,
        })
    }
}

/// How long an entity remembers its keys.
#[derive(Clone, Copy)]
pub(in crate::persistence) struct Retention {
    /// The number of latest keys, which are kept up to the kind's [maximum age](crate::persistence::jobs::key_sweep).
    pub(in crate::persistence) window: u64,
    /// The age in milliseconds up to which the others are kept.
    pub(in crate::persistence) ttl: u64,
}

/// A [`Retention`] as it is stored: the window, then the age.
type StoredRetention = (u64, u64);

impl Retention {
    fn to_stored(self) -> StoredRetention {
        (self.window, self.ttl)
    }

    fn from_stored((window, ttl): StoredRetention) -> Self {
        Self { window, ttl }
    }

    pub(in crate::persistence) fn of(options: &DurableOptions) -> Self {
        let default = (!options.has_idempotency_window).then_some(IDEMPOTENCY_TTL);
        Self {
            window: options.idempotency_window.max(1),
            ttl: options.idempotency_ttl.or(default).map_or(0, millis),
        }
    }

    /// Returns `true` if an entity that has handled `count` keyed calls still knows `key`.
    pub(in crate::persistence) fn keeps(self, key: &KeyRecord, count: u64, now: u64) -> bool {
        count.saturating_sub(key.number) <= self.window || self.is_young(key, now)
    }

    pub(in crate::persistence) fn is_young(self, key: &KeyRecord, now: u64) -> bool {
        key.time
            .is_some_and(|time| now < time.saturating_add(self.ttl))
    }
}
