//! Idempotency keys, as they are stored.
//!
//! The record is the pair that version 0.1.1 reads: the key's number and the reply. The rest is in
//! notes on the reply, which callers skip.

use bytes::Bytes;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::format::{self, KEY_PREFIX};
use super::journal::{bounded, millis};
use super::store::{EntityId, IndexedStore, Record};
use super::{DurableOptions, StoreError};
use crate::actor::durable::methods::Canonical;
use crate::base::limits::{IDEMPOTENCY_TTL, STORE_PAGE};
use crate::wire::MethodId;
use crate::wire::inspect::{Composite, Field, composite, scalar};

const TIME: &str = "akt.time";
const ARGUMENTS: &str = "akt.arguments";
const ORDER: &str = "akt.order";
const RETENTION: &str = "akt.retention";

/// Carries the notes of a key without a reply: an empty variant that no reply type has. A node of
/// version 0.1.1 passes it on, and the caller gets a decoding error instead of `ReplyNotSent`.
const NO_REPLY: &[u8] = b"\x0d\0\0\0\0\x0c\0akt.no_reply\0\0\0\0";
const NO_REPLY_VARIANT: &str = "akt.no_reply";

/// The number of scalars that a [`Digest`] keeps.
const SCALARS: usize = 8;

/// A call that was handled.
#[derive(Clone)]
pub(super) struct KeyRecord {
    /// Counts the entity's keyed calls, from 0.
    pub(super) number: u64,
    /// When it was handled. Version 0.1.1 records neither this nor the arguments.
    pub(super) time: Option<u64>,
    pub(super) arguments: Option<Digest>,
    /// The entity's settings at that time.
    pub(super) retention: Option<Retention>,
    pub(super) reply: Option<Bytes>,
}

impl KeyRecord {
    pub(super) fn name(method: MethodId, key: &[u8]) -> Bytes {
        [&[KEY_PREFIX][..], &method.0.to_be_bytes(), key]
            .concat()
            .into()
    }

    /// The inverse of [`name`](Self::name).
    pub(super) fn parse_name(name: &[u8]) -> Option<(MethodId, &[u8])> {
        let (method, key) = name.strip_prefix(&[KEY_PREFIX])?.split_first_chunk()?;
        Some((MethodId(u32::from_be_bytes(*method)), key))
    }

    pub(super) fn encode(&self) -> Bytes {
        let time = format::note(&self.time);
        let arguments = format::note(&self.arguments.as_ref().map(Digest::to_bytes));
        let retention = format::note(&self.retention.map(|kept| (kept.window, kept.ttl)));
        let order = self.arguments.as_ref().and_then(|digest| digest.ordered);
        let order = order.map(|hash| format::note(&hash));
        let mut notes = vec![
            Field {
                names: TIME,
                value: &time,
            },
            Field {
                names: ARGUMENTS,
                value: &arguments,
            },
            Field {
                names: RETENTION,
                value: &retention,
            },
        ];
        notes.extend(order.as_deref().map(|value| Field {
            names: ORDER,
            value,
        }));
        let reply = Composite::result(self.reply.as_deref().unwrap_or(NO_REPLY));
        let reply = Some(Bytes::from(reply.with_notes(&notes)));
        let Ok(data) = format::encode(&(self.number, reply)) else {
            unreachable!("invariant: a stored reply is smaller than a record");
        };
        data
    }

    pub(super) fn decode(stored: &[u8]) -> Result<Self, String> {
        let (number, reply): (u64, Option<Bytes>) = format::decode(stored)?;
        let noted = reply.as_deref().and_then(Composite::parse);
        let time = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, TIME));
        let arguments: Option<Bytes> = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, ARGUMENTS));
        let ordered = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, ORDER));
        let retention: Option<(u64, u64)> = noted
            .as_ref()
            .and_then(|noted| format::read_note(noted, RETENTION));
        let has_reply = noted.is_none_or(|noted| noted.variant != Some(NO_REPLY_VARIANT));
        Ok(Self {
            number,
            time,
            arguments: arguments.and_then(|bytes| Digest::from_bytes(&bytes, ordered)),
            retention: retention.map(|(window, ttl)| Retention { window, ttl }),
            reply: reply.filter(|_| has_reply),
        })
    }
}

/// How long an entity remembers its keys.
#[derive(Clone, Copy)]
pub(super) struct Retention {
    /// The number of latest keys, which are kept at any age.
    pub(super) window: u64,
    /// The age in milliseconds up to which the others are kept.
    pub(super) ttl: u64,
}

impl Retention {
    pub(super) fn of(options: &DurableOptions) -> Self {
        let default = (!options.has_idempotency_window).then_some(IDEMPOTENCY_TTL);
        Self {
            window: options.idempotency_window.max(1),
            ttl: options.idempotency_ttl.or(default).map_or(0, millis),
        }
    }

    /// Returns `true` if an entity that has handled `count` keyed calls still knows `key`.
    pub(super) fn keeps(self, key: &KeyRecord, count: u64, now: u64) -> bool {
        let age = key.time.map_or(u64::MAX, |time| now.saturating_sub(time));
        count.saturating_sub(key.number) <= self.window || age < self.ttl
    }
}

/// Hashes of a call's arguments. The arguments themselves may be large or secret.
#[derive(Clone)]
pub(super) struct Digest {
    /// Of the handler's types.
    schema: u32,
    /// Of all arguments. It can only be compared under the same schema.
    whole: u64,
    /// Like `whole`, but also of the order inside values with a codec, if there are any.
    ordered: Option<u64>,
    /// These can be compared under any schema.
    scalars: Vec<Scalar>,
}

/// The hashes of the path to a field and of its value.
#[derive(Clone, Copy)]
struct Scalar {
    path: [u8; 4],
    value: [u8; 4],
}

impl Digest {
    pub(super) fn new(schema: u32, canonical: &Canonical) -> Self {
        let mut digest = Self {
            schema,
            whole: xxh3_64(&canonical.unordered),
            ordered: canonical.ordered.as_deref().map(xxh3_64),
            scalars: Vec::new(),
        };
        digest.add_scalars(0, &canonical.unordered);
        digest
    }

    fn add_scalars(&mut self, path: u64, value: &[u8]) {
        let short = |hash: u64| {
            let [a, b, c, d, ..] = hash.to_le_bytes();
            [a, b, c, d]
        };
        if self.scalars.len() == SCALARS {
            return;
        }
        if let Some(text) = scalar(value) {
            return self.scalars.push(Scalar {
                path: short(path),
                value: short(xxh3_64_with_seed(text.as_bytes(), path)),
            });
        }
        let Some(composite) = composite(value) else {
            return;
        };
        // A field may mean something else in another version or variant of its type.
        let variant = composite.variant.unwrap_or_default().as_bytes();
        let seed = xxh3_64_with_seed(variant, path ^ u64::from(composite.version));
        for field in &composite.fields {
            self.add_scalars(xxh3_64_with_seed(field.names.as_bytes(), seed), field.value);
        }
    }

    /// Returns `true` if the arguments are known to have different values.
    ///
    /// `has_stable_order` is slow, and is called only if nothing but the order differs.
    pub(super) fn differs(&self, other: &Self, has_stable_order: impl FnOnce() -> bool) -> bool {
        if self.schema == other.schema {
            let orders = self.ordered.zip(other.ordered);
            let is_reordered = orders.is_some_and(|(one, other)| one != other);
            return self.whole != other.whole || (is_reordered && has_stable_order());
        }
        let conflicts = |one: &Scalar| {
            let mut others = other.scalars.iter();
            others.any(|other| other.path == one.path && other.value != one.value)
        };
        self.scalars.iter().any(conflicts)
    }

    /// Omits `ordered`, which has a note of its own because most calls have none.
    fn to_bytes(&self) -> Bytes {
        let mut bytes = [&self.schema.to_be_bytes()[..], &self.whole.to_be_bytes()].concat();
        for scalar in &self.scalars {
            bytes.extend(scalar.path);
            bytes.extend(scalar.value);
        }
        bytes.into()
    }

    fn from_bytes(bytes: &[u8], ordered: Option<u64>) -> Option<Self> {
        let (schema, rest) = bytes.split_first_chunk()?;
        let (whole, rest) = rest.split_first_chunk()?;
        let pairs = rest.as_chunks::<4>().0.as_chunks::<2>().0;
        Some(Self {
            schema: u32::from_be_bytes(*schema),
            whole: u64::from_be_bytes(*whole),
            ordered,
            scalars: pairs
                .iter()
                .map(|&[path, value]| Scalar { path, value })
                .collect(),
        })
    }
}

/// Reads all keys of an entity, a page at a time.
pub(super) struct KeyPages<'a> {
    store: &'a dyn IndexedStore,
    entity: &'a EntityId,
    /// `None` after the last page.
    after: Option<Bytes>,
}

impl<'a> KeyPages<'a> {
    pub(super) fn new(store: &'a dyn IndexedStore, entity: &'a EntityId) -> Self {
        Self {
            store,
            entity,
            after: Some(Bytes::from_static(&[KEY_PREFIX])),
        }
    }

    pub(super) async fn next(&mut self) -> Result<Option<Vec<Record>>, StoreError> {
        let Some(after) = self.after.take() else {
            return Ok(None);
        };
        let page = self
            .store
            .scan(self.entity, &after, &[KEY_PREFIX + 1], STORE_PAGE);
        let page = bounded(page).await?;
        self.after = page.get(STORE_PAGE - 1).map(|last| last.name.clone());
        Ok(Some(page))
    }
}

/// Returns how many keyed calls an entity has handled. Its latest key is never deleted.
pub(super) async fn key_count(
    store: &dyn IndexedStore,
    entity: &EntityId,
) -> Result<u64, StoreError> {
    let latest = latest_key(store, entity).await?;
    Ok(latest.map_or(0, |key| key.number + 1))
}

pub(super) async fn latest_key(
    store: &dyn IndexedStore,
    entity: &EntityId,
) -> Result<Option<KeyRecord>, StoreError> {
    let mut latest = None;
    let mut pages = KeyPages::new(store, entity);
    while let Some(page) = pages.next().await? {
        let keys = page
            .iter()
            .filter_map(|record| KeyRecord::decode(&record.data).ok());
        latest = keys.chain(latest).max_by_key(|key| key.number);
    }
    Ok(latest)
}
