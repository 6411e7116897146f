//! [`Feed`]: selects the events of a kind, and gives them their types.

use std::fmt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;

use super::build::{Generation, KeySuffix};
use crate::actor::{Actor, StoreError, WireProtocol};
use crate::grain::Grain;
use crate::persistence::records::format::{self, DecodeFailure, rejected};
use crate::persistence::store::{self, EntityId};
use crate::persistence::{Durable, DurableOptions, EventSourced};
use crate::system::ActorSystem;
use crate::wire::{GrainKey, KeyBytes, Wire, stable_id};

/// The events or state changes of one kind, with keys of type `K` and values of type `T`.
///
/// Pass it to a [`Projection`](super::Projection), or read it as a stream.
pub struct Feed<K, T> {
    pub(super) kind: &'static str,
    pub(super) reads_states: bool,
    /// The kind's options, if the feed has state changes.
    pub(super) durable: &'static DurableOptions,
    kind_id: u64,
    encode_key: fn(&K) -> Result<Bytes, StoreError>,
    decode_key: fn(&[u8]) -> Result<K, String>,
    decode: fn(&[u8]) -> Result<T, DecodeFailure>,
}

/// A stored event or state change.
#[derive(Debug, Clone, Eq)]
pub struct Event<K, T> {
    /// The key of the grain, or the path of the actor.
    pub key: K,
    /// The event, or the new state.
    pub value: T,
    /// Its number within the entity, from 1.
    pub number: u64,
    /// When it was written, by the writer's clock. This does not determine the order.
    pub time: SystemTime,
    /// The entity's slice.
    pub slice: u16,
    /// Its position within the slice.
    pub position: u64,
    kind_id: u64,
    suffix: KeySuffix,
}

/// An event is the same whichever build or query has read it.
impl<K: PartialEq, T: PartialEq> PartialEq for Event<K, T> {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key
            && self.value == other.value
            && self.number == other.number
            && self.time == other.time
            && self.slice == other.slice
            && self.position == other.position
            && self.kind_id == other.kind_id
    }
}

impl<K, T> Event<K, T> {
    /// Returns the key for a call that applies this event to a projection's output, as in
    /// `totals.add(amount).idempotency_key(event.idempotency_key())`.
    ///
    /// It is the same across retries, restarts and handoffs, but changes with each
    /// [rebuild](super::ProjectionHandle::rebuild), so a grain that the setup has cleared applies the
    /// event again. It differs between projections and their parts, so several can call one grain.
    /// In queries, it equals [`id`](Self::id). It has at most 100 ASCII characters.
    #[must_use]
    pub fn idempotency_key(&self) -> String {
        let generation = match self.suffix.generation {
            Generation::FIRST => String::new(),
            Generation(generation) => format!("-r{generation:x}"),
        };
        let part = match self.suffix.part {
            Some(part) if system_time(part.since) <= self.time => format!("-p{:x}", part.id),
            _ => String::new(),
        };
        format!("{}{generation}{part}", self.id())
    }

    /// Returns an ID that is the same on every delivery, even in a rebuild. It has at most 64 ASCII
    /// characters.
    ///
    /// Use it to deduplicate an effect that a rebuild must not repeat, such as an email. For output
    /// that the setup clears, use [`idempotency_key`](Self::idempotency_key).
    #[must_use]
    pub fn id(&self) -> String {
        // The time distinguishes events of a store that was recreated or restored.
        let time = self.time.duration_since(UNIX_EPOCH).unwrap_or_default();
        format!(
            "{:016x}-{}-{}-{}",
            self.kind_id,
            self.slice,
            self.position,
            time.as_millis()
        )
    }
}

impl<K: GrainKey, T: Wire> Feed<K, T> {
    /// Selects the events of an event-sourced grain.
    #[must_use]
    pub fn events<G: Grain<Key = K> + EventSourced<Event = T>>() -> Self {
        Self::of_grain::<G>(decode_event)
    }
}

impl<K: GrainKey> Feed<K, ()> {
    /// Selects the state changes of a grain that is declared `durable(changes)`.
    ///
    /// Each value is the grain with its stored fields, or `None` after `ctx.delete_state()`. A projection also
    /// gets the states that were saved without `changes`. A query gets such a state once a projection has
    /// backfilled it, or its grain has been activated.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// use akt::projection::{Feed, Projection};
    ///
    /// # fn example<Account: DurableAccount>() {
    /// let audit = Projection::new("audit", Feed::states::<Account>(), async |change, _system| {
    ///     let verb = if change.value.is_some() { "changed" } else { "was deleted" };
    ///     println!("account {} {verb}", change.key);
    ///     Ok(())
    /// });
    /// # }
    /// ```
    #[must_use]
    pub fn states<G: Grain<Key = K> + Durable + Default>() -> Feed<K, Option<G>> {
        Feed {
            reads_states: true,
            durable: const { &G::OPTIONS },
            ..Feed::of_grain::<G>(decode_state)
        }
    }
}

impl<T: Wire> Feed<String, T> {
    /// Like [`events`](Self::events), for named actors. The key is the actor's path.
    #[must_use]
    pub fn actor_events<A: Actor + EventSourced<Event = T>>() -> Self {
        Self::of_actor::<A>(decode_event)
    }
}

impl Feed<String, ()> {
    /// Like [`states`](Self::states), for named actors. The key is the actor's path.
    #[must_use]
    pub fn actor_states<A: Actor + Durable + Default>() -> Feed<String, Option<A>> {
        Feed {
            reads_states: true,
            durable: const { &A::OPTIONS },
            ..Feed::of_actor::<A>(decode_state)
        }
    }
}

fn decode_event<T: Wire>(stored: &[u8]) -> Result<T, DecodeFailure> {
    format::read(stored, T::decode_stored)
}

fn decode_state<A: Durable + Default>(stored: &[u8]) -> Result<Option<A>, DecodeFailure> {
    const {
        assert!(
            A::OPTIONS.records_changes,
            "reading state changes requires `durable(changes)` on the grain or actor"
        );
    }
    if stored == format::DELETED {
        return Ok(None);
    }
    let mut state = A::default();
    format::load_state(&mut state, stored).map(|()| Some(state))
}

impl<T> Feed<String, T> {
    fn of_actor<A: Actor>(decode: fn(&[u8]) -> Result<T, DecodeFailure>) -> Self {
        let kind = <A::Protocol as WireProtocol>::name().text;
        Self {
            kind,
            reads_states: false,
            durable: &DurableOptions::DEFAULT,
            kind_id: stable_id(kind),
            encode_key: |path| Ok(path.clone().into()),
            decode_key: |path| Ok(String::from_utf8_lossy(path).into_owned()),
            decode,
        }
    }
}

impl<K: GrainKey, T> Feed<K, T> {
    fn of_grain<G: Actor>(decode: fn(&[u8]) -> Result<T, DecodeFailure>) -> Self {
        let kind = <G::Protocol as WireProtocol>::name().text;
        Self {
            kind,
            reads_states: false,
            durable: &DurableOptions::DEFAULT,
            kind_id: stable_id(kind),
            encode_key: |key| match KeyBytes::of(key) {
                Ok(key) => Ok(Bytes::copy_from_slice(key.as_slice())),
                Err(error) => Err(rejected(error)),
            },
            decode_key: |key| KeyBytes::decode(key).map_err(|error| error.to_string()),
            decode,
        }
    }

    pub(crate) fn entity(&self, key: &K) -> Result<EntityId, StoreError> {
        Ok(EntityId::new(self.kind, (self.encode_key)(key)?))
    }

    /// Returns `None` for an event of an erased entity.
    pub(super) fn decode(
        &self,
        system: &ActorSystem,
        stored: &store::Event,
        suffix: KeySuffix,
    ) -> Result<Option<Event<K, T>>, DecodeFailure> {
        if stored.data.is_empty() {
            return Ok(None);
        }
        Ok(Some(Event {
            key: (self.decode_key)(&stored.entity.key).map_err(DecodeFailure::Corrupt)?,
            // The value may contain references, which are resolved in the current system.
            value: system.enter(|| (self.decode)(&stored.data))?,
            number: stored.number,
            time: system_time(stored.time),
            slice: stored.entity.slice(),
            position: stored.position,
            kind_id: self.kind_id,
            suffix,
        }))
    }

    /// Names an event in an error message.
    pub(super) fn describe(&self, stored: &store::Event) -> String {
        let entity = self.describe_entity(&stored.entity);
        format!("event {} of {entity}", stored.number)
    }

    pub(super) fn describe_entity(&self, entity: &EntityId) -> String {
        let key = match (self.decode_key)(&entity.key) {
            Ok(key) => key_text(&key),
            Err(_) => String::from_utf8_lossy(&entity.key).into_owned(),
        };
        format!("{} {key:?}", self.kind)
    }
}

pub(super) fn key_text(key: &impl GrainKey) -> String {
    fmt::from_fn(|f| key.fmt_key(f)).to_string()
}

pub(super) fn system_time(unix_millis: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(unix_millis)
}

impl<K, T> Clone for Feed<K, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<K, T> Copy for Feed<K, T> {}

impl<K, T> fmt::Debug for Feed<K, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Feed").field(&self.kind).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::projection::build::PartKeys;

    #[test]
    fn event_from_before_the_upgrade_of_a_part_keeps_its_key() {
        let key = |millis| {
            let suffix = KeySuffix {
                generation: Generation(7),
                part: Some(PartKeys { id: 8, since: 100 }),
            };
            let event = Event {
                key: (),
                value: (),
                number: 1,
                time: system_time(millis),
                slice: 2,
                position: 3,
                kind_id: 4,
                suffix,
            };
            event.idempotency_key()
        };
        assert_eq!(key(99), "0000000000000004-2-3-99-r7");
        assert_eq!(key(100), "0000000000000004-2-3-100-r7-p8");
    }
}
