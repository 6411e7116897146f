//! Loads an entity as an activation would, but without fencing it, and reports what is wrong.

use std::fmt;
use std::num::ParseIntError;
use std::str::FromStr;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{DataError, Instance, Page, StoredEntity, StoredKind};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::panic::{catch, discard};
use crate::persistence::journal::event_reader::EventReader;
use crate::persistence::records::format;
use crate::persistence::snapshot::{Carried, Snapshots};
use crate::persistence::store::{Activation, EntityId};

/// How often a load is repeated because a write deleted the events that it needed.
const ATTEMPTS: usize = 4;

/// How many entities a check loads at once.
const CONCURRENT_CHECKS: usize = 4;

/// Identifies the stored state and events of an entity. Its text is 16 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Version(u64);

impl Version {
    /// The sequence is no use here: each failed attempt to load a corrupt entity may raise it.
    /// The key is included, so that a version of one grain is refused for another.
    pub(super) fn of(id: &EntityId, row: &Activation) -> Self {
        let state = row.snapshot.state.as_deref().unwrap_or_default();
        let events = row.last_event ^ row.snapshot.event.rotate_left(32);
        let seed = xxh3_64_with_seed(&id.key, events);
        Self(xxh3_64_with_seed(state, seed))
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for Version {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        u64::from_str_radix(text, 16).map(Self)
    }
}

/// Why an entity cannot be loaded.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Problem {
    /// The event that is missing, undecodable or makes its hook panic. It is `None` if the snapshot
    /// is at fault.
    pub event: Option<u64>,
    /// What is wrong.
    pub reason: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.event {
            Some(number) => write!(f, "event {number}: {}", self.reason),
            None => f.write_str(&self.reason),
        }
    }
}

/// An entity's state, as far as it could be loaded.
pub(super) struct Replica {
    pub(super) grain: Box<dyn Instance>,
    pub(super) carried: Mutex<Carried>,
    pub(super) problem: Option<Problem>,
}

impl StoredEntity {
    /// Creates the initial state.
    pub(super) fn replica(&self) -> Result<Replica, DataError> {
        Ok(Replica {
            grain: self.kind.types.create(&self.id.key)?,
            carried: Mutex::default(),
            problem: None,
        })
    }

    pub(super) fn snapshots<'a>(&'a self, carried: &'a Mutex<Carried>) -> Snapshots<'a> {
        Snapshots::new(&self.id, self.kind.types.options(), carried)
    }

    /// Loads the snapshot of `row`, and replays the later events up to `last`.
    pub(super) async fn load(&self, row: &Activation, last: u64) -> Result<Replica, DataError> {
        let mut replica = self.replica()?;
        let store = self.kind.store().await?;
        let initial = format::encode_state(replica.grain.fields())?;
        let snapshots = self
            .snapshots(&replica.carried)
            .with_initial(Some(&initial));
        let loaded = snapshots.load(store, &row.snapshot, replica.grain.fields());
        match loaded.await {
            Ok(_) => self.replay(&mut replica, row.snapshot.event, last).await?,
            Err(error) if error.is_transient() => return Err(error.unwritten().into()),
            Err(error) => {
                replica.problem = Some(Problem {
                    event: None,
                    reason: error.detail().to_string(),
                });
            }
        }
        Ok(replica)
    }

    /// Applies the events after `after` up to `last`, and stops at the first that fails.
    pub(super) async fn replay(
        &self,
        replica: &mut Replica,
        after: u64,
        last: u64,
    ) -> Result<(), StoreError> {
        let store = self.kind.store().await?;
        let mut events = EventReader::new(store, &self.id);
        for number in after + 1..=last {
            let event = events.read(number).await?;
            let apply = |data: Bytes| catch(|| format::apply_event(replica.grain.fields(), &data));
            let reason = match event.map(apply) {
                Some(Ok(Ok(()))) => continue,
                Some(Ok(Err(failure))) => failure.to_string(),
                Some(Err(payload)) => {
                    discard(payload);
                    "applying it panicked".to_owned()
                }
                None => "it is missing".to_owned(),
            };
            replica.problem = Some(Problem {
                event: Some(number),
                reason,
            });
            break;
        }
        Ok(())
    }

    /// Reads the row and loads the current state.
    pub(super) async fn load_current(&self) -> Result<(Activation, Replica), DataError> {
        let mut row = self.row().await?;
        for _ in 0..ATTEMPTS {
            let replica = self.load(&row, row.last_event).await?;
            if replica.problem.is_none() {
                return Ok((row, replica));
            }
            // The events are read after the row, so a write may have deleted them in between.
            let latest = self.row().await?;
            if Version::of(&self.id, &latest) == Version::of(&self.id, &row) {
                return Ok((row, replica));
            }
            row = latest;
        }
        let detail = "the entity is written faster than it can be read";
        Err(StoreError::new(StoreErrorKind::Unavailable, detail).into())
    }

    /// Loads the grain as an activation would, and returns why that fails, if it does.
    ///
    /// # Errors
    /// Fails if the store does, or if this node does not host the kind.
    pub async fn check(&self) -> Result<Option<Problem>, DataError> {
        let load = async { Ok(self.load_current().await?.1.problem) };
        match self.kind.run_user_code(load).await {
            // A panic or a foreign key concerns only this entity.
            Err(error @ (DataError::Invalid(_) | DataError::Key(_))) => Ok(Some(Problem {
                event: None,
                reason: error.to_string(),
            })),
            result => result,
        }
    }
}

/// An entity, and the result of its check.
pub(crate) struct Checked {
    pub(crate) entity: StoredEntity,
    pub(crate) problem: Option<Problem>,
}

impl StoredKind {
    /// Checks the existing entities among the next rows.
    pub(crate) async fn check(&self, from: &[u8]) -> Result<Page<Checked, Bytes>, DataError> {
        let Page { items, next } = self.list("", from).await?;
        let entities: Vec<_> = items.into_iter().map(|row| self.entity(row.key)).collect();
        let checks = stream::iter(entities).map(|entity| async move {
            let problem = entity.check().await?;
            Ok::<_, DataError>(Checked { entity, problem })
        });
        let items = checks.buffered(CONCURRENT_CHECKS).try_collect().await?;
        Ok(Page { items, next })
    }
}
