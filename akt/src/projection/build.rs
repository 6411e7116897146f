//! Identifies a projection's builds. A build is a setup and the events that are handled after it.
//!
//! The stored format has no field for this, so a [`Build`] is encoded in the record's map of failures.
//!
//! Version 0.1.1 stored no build. It also removed the build of a later version when it rebuilt the
//! projection, or created it again. A [marker](mark_started) that outlives the record tells a record that
//! never had a build from one that has lost it.

use std::collections::BTreeMap;

use bytes::Buf;

use crate::actor::{StoreError, StoreErrorKind};
use crate::base::backoff::Backoff;
use crate::base::limits::{EVENT_POLL_MIN_INTERVAL, PROJECTION_BACKOFF_MIN};
use crate::base::time;
use crate::persistence::Store;
use crate::persistence::records::format;
use crate::persistence::store::{EntityId, LogSync, Write, WriteOutcome, bounded};
use crate::wire::stable_id;

/// The kind of the entities that mark projections as started. It is part of the stored format.
const MARKER_KIND: &str = "akt.projection";

/// The map's key for a byte is this, plus 256 times the byte's index, plus the byte. No slice has
/// such a number. The map's value is the position 0, which never counts as a pending failure.
const FIRST_KEY: u16 = 0x8000;

const READS_STATES: u8 = 1;
const IS_INCOMPLETE: u8 = 2;
const HAS_STORE_ID: u8 = 4;
const HAS_PIN: u8 = 8;
const NEEDS_BACKFILL: u8 = 16;
const LACKS_SETUP: u8 = 32;
const HAS_PART_KEYS: u8 = 64;
const HAS_START: u8 = 128;

/// Differs between projections, and between the builds of each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Generation(pub(super) u64);

impl Generation {
    /// The build of a projection that version 0.1.2 or earlier created, until it is rebuilt.
    pub(super) const FIRST: Self = Self(0);

    /// Returns the generation that is written over this version of a record. Versions never repeat,
    /// so it is new even if the previous generation is unknown.
    pub(super) fn replacing(version: u64) -> Self {
        Self(version + 1)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Build {
    pub(super) generation: Generation,
    /// The feed has state changes, of which a build needs only each entity's latest. It is stored
    /// for the nodes that control the projection without running it.
    pub(super) reads_states: bool,
    /// The output must have every stored state. A build that starts at the end or at a given time does not
    /// need that. It is not set in a record that version 0.1.4 wrote last.
    pub(super) needs_backfill: bool,
    /// Nothing clears the output, so a rebuild would add to it. Version 0.1 did not record this.
    pub(super) lacks_setup: bool,
    /// Some events had been deleted before the setup.
    pub(super) is_incomplete: bool,
    /// The store in which the tables are known to match the offsets. It is missing from a record
    /// that version 0.1.2 wrote last.
    pub(super) store_id: Option<u64>,
    pub(super) pin: Option<VersionPin>,
    /// `None` for a root, and for a part that version 0.1 wrote last.
    pub(super) part_keys: Option<PartKeys>,
    /// Set until the setup, if the build [starts at a given time](super::seek).
    pub(super) start: Option<Start>,
}

/// The time from which a build handles events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Start {
    /// In milliseconds since the Unix epoch.
    pub(super) time: u64,
    /// The offsets have been moved to that time.
    pub(super) is_reached: bool,
}

/// Keeps the idempotency keys of a part from those of the other parts that read the same kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PartKeys {
    /// It is stored, so that it outlasts a rename.
    pub(super) id: u64,
    /// The events from before this time keep the key with which version 0.1 may have begun to handle them.
    pub(super) since: u64,
}

impl PartKeys {
    /// Returns `None` if the record with this name is a root.
    pub(super) fn new(name: &str, since: u64) -> Option<Self> {
        let id = stable_id(name);
        name.contains(super::parts::SEPARATOR)
            .then_some(Self { id, since })
    }
}

/// What a build adds to the idempotency keys of its events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct KeySuffix {
    pub(super) generation: Generation,
    pub(super) part: Option<PartKeys>,
}

impl KeySuffix {
    /// That of a query.
    pub(super) const NONE: Self = Self {
        generation: Generation::FIRST,
        part: None,
    };
}

/// The hash of a node's `app_version`, or of its executable if it states none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct AppVersion(pub(super) u64);

/// Restricts a build to the nodes of one version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct VersionPin {
    pub(super) version: AppVersion,
    /// When the build began, in milliseconds since the Unix epoch.
    pub(super) time: u64,
}

impl Build {
    pub(super) fn new(generation: Generation, reads_states: bool) -> Self {
        Self {
            generation,
            reads_states,
            needs_backfill: false,
            lacks_setup: false,
            is_incomplete: false,
            store_id: None,
            pin: None,
            part_keys: None,
            start: None,
        }
    }

    /// Returns a build that reads its feed from the start.
    pub(super) fn from_start(generation: Generation, reads_states: bool) -> Self {
        Self {
            needs_backfill: reads_states,
            ..Self::new(generation, reads_states)
        }
    }

    /// Adds the build to `failures`, as a byte of flags and its big-endian numbers.
    pub(super) fn insert_into(self, failures: &mut BTreeMap<u16, u64>) {
        let flags = (u8::from(self.reads_states) * READS_STATES)
            | (u8::from(self.needs_backfill) * NEEDS_BACKFILL)
            | (u8::from(self.lacks_setup) * LACKS_SETUP)
            | (u8::from(self.is_incomplete) * IS_INCOMPLETE)
            | (u8::from(self.store_id.is_some()) * HAS_STORE_ID)
            | (u8::from(self.pin.is_some()) * HAS_PIN)
            | (u8::from(self.part_keys.is_some()) * HAS_PART_KEYS)
            | (u8::from(self.start.is_some()) * HAS_START);
        let mut numbers = vec![self.generation.0];
        numbers.extend(self.store_id);
        if let Some(pin) = self.pin {
            numbers.extend([pin.version.0, pin.time]);
        }
        if let Some(keys) = self.part_keys {
            numbers.extend([keys.id, keys.since]);
        }
        if let Some(start) = self.start {
            numbers.extend([start.time, start.is_reached.into()]);
        }
        let bytes = std::iter::once(flags).chain(numbers.into_iter().flat_map(u64::to_be_bytes));
        for (index, byte) in (0..).zip(bytes) {
            failures.insert(FIRST_KEY + u16::from_be_bytes([index, byte]), 0);
        }
    }

    /// Removes the build from `failures`.
    pub(super) fn take_from(failures: &mut BTreeMap<u16, u64>) -> Option<Self> {
        let keys = failures.split_off(&FIRST_KEY).into_keys();
        let bytes: Vec<_> = keys.map(u16::to_be_bytes).map(|[_, byte]| byte).collect();
        let (flags, mut rest) = bytes.split_first()?;
        let mut number = || rest.try_get_u64().ok();
        let mut build = Self::new(Generation(number()?), flags & READS_STATES != 0);
        build.needs_backfill = flags & NEEDS_BACKFILL != 0;
        build.lacks_setup = flags & LACKS_SETUP != 0;
        build.is_incomplete = flags & IS_INCOMPLETE != 0;
        if flags & HAS_STORE_ID != 0 {
            build.store_id = number();
        }
        if flags & HAS_PIN != 0 {
            build.pin = Some(VersionPin {
                version: AppVersion(number()?),
                time: number()?,
            });
        }
        if flags & HAS_PART_KEYS != 0 {
            build.part_keys = Some(PartKeys {
                id: number()?,
                since: number()?,
            });
        }
        if flags & HAS_START != 0 {
            build.start = Some(Start {
                time: number()?,
                is_reached: number()? != 0,
            });
        }
        Some(build)
    }
}

/// Returns the same ID for a store with and without encryption, which flips these bits of it.
pub(super) fn store_id(store: &dyn Store) -> u64 {
    store
        .id()
        .min(store.id() ^ stable_id(format::ENCRYPTION_KIND))
}

fn marker(name: &str) -> EntityId {
    EntityId::new(MARKER_KIND, name.to_owned())
}

/// Returns whether a projection with this name has had a build.
pub(super) async fn was_started(store: &dyn Store, name: &str) -> Result<bool, StoreError> {
    let events = bounded(store.events(&marker(name), 0, 1)).await;
    Ok(!events.map_err(StoreError::unwritten)?.is_empty())
}

/// Records for good that a projection with this name has had a build, as an entity with one event.
///
/// This must follow the write of the build, or another node could take the first build for a later
/// one. It must precede the first event, or a later build could repeat that event's key.
pub(super) async fn mark_started(store: &dyn Store, name: &str) -> Result<(), StoreError> {
    // The write conflicts only with another node that is writing the marker too.
    let backoff = Backoff::exponential(EVENT_POLL_MIN_INTERVAL, PROJECTION_BACKOFF_MIN);
    let mut delays = backoff.jitter(1.0).delays();
    while !was_started(store, name).await? {
        let found = bounded(store.activate(vec![marker(name)], LogSync::Awaited)).await?;
        let found = found.into_iter().next().unwrap_or_default();
        let mut write = Write::new(marker(name), found.epoch, found.sequence);
        write.events.push(format::encode(&true)?);
        write.last_event = found.last_event + 1;
        match bounded(store.commit(vec![write])).await?.pop() {
            Some(WriteOutcome::Committed) => break,
            Some(WriteOutcome::Conflict) => time::sleep(delays.advance()).await,
            Some(WriteOutcome::NoKey) | None => {
                let detail =
                    format!("no encryption key to record the start of projection {name:?}");
                return Err(StoreError::new(StoreErrorKind::Config, detail));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// These keys are stored, and must never change.
    #[test]
    fn golden_build_without_a_setup_loads() {
        let keys = [
            0x8020, 0x8100, 0x8200, 0x8300, 0x8400, 0x8500, 0x8600, 0x8700, 0x8807,
        ];
        let stored = BTreeMap::from(keys.map(|key| (key, 0)));
        let build = Build {
            lacks_setup: true,
            ..Build::new(Generation(7), false)
        };
        assert_eq!(Build::take_from(&mut stored.clone()), Some(build));

        let mut written = BTreeMap::new();
        build.insert_into(&mut written);
        assert_eq!(written, stored);
    }

    #[test]
    fn golden_build_of_a_part_loads() {
        let bytes = [[64].as_slice(), &[0; 7], &[7], &[0; 7], &[8], &[0; 7], &[9]].concat();
        let keys = (0x80..).zip(bytes).map(|(index, byte)| [index, byte]);
        let mut stored: BTreeMap<_, _> = keys.map(|key| (u16::from_be_bytes(key), 0)).collect();
        let build = Build {
            part_keys: Some(PartKeys { id: 8, since: 9 }),
            ..Build::new(Generation(7), false)
        };
        assert_eq!(Build::take_from(&mut stored), Some(build));
    }
}
