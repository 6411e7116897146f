//! Finds the stored values of an entity that the running code would misread.

use std::fmt::Display;
use std::future::poll_fn;
use std::pin::pin;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::added::AddedFields;
use super::entries::unstorable_entry;
use crate::actor::{StoreErrorKind, StoredSchema};
use crate::persistence::data::collections::StoredCollection;
use crate::persistence::data::{DataError, StoredEntity, read};
use crate::persistence::identity::field_names::{Evidence, PossibleRename};
use crate::persistence::records::format;
use crate::persistence::store::{Activation, PageLimit, Snapshot};
use crate::wire::differences::{Differences, Replaced, observe};
use crate::wire::{NamedError, NamedReader, WireType, is_well_formed};

/// Why a well-formed value does not fit its type.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Mismatch {
    #[error("{0}")]
    Undecodable(String),
    #[error("{0}")]
    Renamed(Replaced),
    #[error(
        "it has `{}`, but not yet `{}`; run `akt data migrate` on the previous release",
        .0.old,
        .0.new
    )]
    Unmigrated(Replaced),
    /// An added field takes a default that is wrong.
    #[error("{0}")]
    Defaulted(String),
}

/// Describes the first value that does not fit, if there is one.
pub(crate) type Finding = Result<Option<String>, DataError>;

/// The values that a kind's state holds in encoded form, as a saga's journal does.
#[derive(Clone, Copy)]
pub(crate) struct Embedded {
    pub(crate) types: fn() -> Vec<WireType>,
    /// Checks the values in an entity's encoded state.
    pub(crate) check: for<'a> fn(&'a ValueCheck, &'a StoredEntity, Bytes) -> BoxFuture<'a, Finding>,
}

pub(crate) struct ValueCheck {
    /// Otherwise, only calls, replies and embedded values are read.
    pub(super) reads_states: bool,
    pub(super) schema: StoredSchema,
    pub(super) renames: Vec<PossibleRename>,
    pub(super) added: AddedFields,
    /// The store does not show what has changed, so any field may have been renamed.
    pub(super) suspects_all: bool,
    /// Otherwise, only the first and the last page of a collection are read.
    pub(super) reads_all_entries: bool,
}

impl ValueCheck {
    /// Describes the first value of `entity` that does not fit.
    pub(super) async fn run(&self, entity: &StoredEntity, row: &Activation) -> Finding {
        if let Some(problem) = self.state(entity, &row.snapshot).await? {
            return Ok(Some(problem));
        }
        // A start passes, because the grain can still be read and deleted.
        if self.reads_all_entries
            && entity.kind.types.options().records_changes
            && let Err(error) = format::encode_change(row.snapshot.state.as_ref())
        {
            return Ok(Some(error.detail().to_string()));
        }
        if entity.kind.types.options().has_collections {
            let mut replica = entity.load(row, row.snapshot.event).await?;
            if let Some(problem) = unstorable_entry(replica.grain.fields()) {
                return Ok(Some(problem));
            }
            let collections = StoredCollection::all(replica.grain.fields());
            for collection in &collections {
                if let Some(problem) = self.entries(entity, collection).await? {
                    return Ok(Some(problem));
                }
            }
        }
        self.events(entity, row).await
    }

    async fn state(
        &self,
        entity: &StoredEntity,
        snapshot: &Snapshot,
    ) -> Result<Option<String>, DataError> {
        let Some(state) = &snapshot.state else {
            return Ok(None);
        };
        let mut replica = entity.replica()?;
        let fields = replica.grain.fields();
        let initial = format::encode_state(fields)?;
        let store = entity.kind.store().await?;
        let snapshots = entity
            .snapshots(&replica.carried)
            .with_initial(Some(&initial));
        let mut differences = Differences::default();
        let mut load = pin!(snapshots.load(store, snapshot, fields));
        let failure = match poll_fn(|cx| differences.observe(|| load.as_mut().poll(cx))).await {
            // The snapshot was rebuilt from the events, so it need not fit.
            Ok(0) if snapshot.event > 0 => return Ok(None),
            Ok(_) => None,
            Err(error) if error.is_transient() => return Err(error.unwritten().into()),
            Err(error) if error.kind() == StoreErrorKind::Config => {
                return Ok(Some(error.detail().to_string()));
            }
            Err(error) => Some(error.detail().to_string()),
        };
        let value = format::payload(state).unwrap_or_default();
        let mismatch = self.judge(value, failure, &differences);
        Ok(mismatch.map(|mismatch| match mismatch {
            Mismatch::Undecodable(detail) => detail,
            Mismatch::Renamed(_) | Mismatch::Unmigrated(_) | Mismatch::Defaulted(_) => {
                format!("state: {mismatch}")
            }
        }))
    }

    async fn events(
        &self,
        entity: &StoredEntity,
        row: &Activation,
    ) -> Result<Option<String>, DataError> {
        let covered = row.snapshot.event;
        let Some(mut decode) = self.schema.read_event else {
            let problem = "it has stored events, but the code does not declare `events`";
            return Ok((row.last_event > covered).then(|| problem.to_owned()));
        };
        let store = entity.kind.store().await?;
        // A program may drop the support for events that a snapshot covers, since reading one then
        // fails. A renamed field would go unnoticed in a replay or a projection.
        let mut after = if self.renames.is_empty() && self.added.is_empty() && !self.suspects_all {
            covered
        } else {
            0
        };
        while after < row.last_event {
            let page = read(store.event_page(&entity.id, after, PageLimit::DEFAULT)).await?;
            after = page.last().map_or(u64::MAX, |event| event.number);
            for event in page {
                match self.compare(&event.data, &mut decode) {
                    Some(Mismatch::Undecodable(_)) if event.number <= covered => {}
                    Some(found) => return Ok(Some(format!("event {}: {found}", event.number))),
                    None => {}
                }
            }
        }
        Ok(None)
    }

    pub(crate) fn compare(
        &self,
        stored: &[u8],
        decode: &mut dyn FnMut(&mut NamedReader<'_>) -> Result<(), NamedError>,
    ) -> Option<Mismatch> {
        let value = format::payload(stored).ok()?;
        self.observe(value, || NamedReader::read_stored(value, decode).err())
    }

    /// Runs the code that decodes `value`, which returns its error if it fails.
    pub(super) fn observe<E: Display>(
        &self,
        value: &[u8],
        decode: impl FnOnce() -> Option<E>,
    ) -> Option<Mismatch> {
        let (failure, differences) = observe(decode);
        self.judge(value, failure.map(|it| it.to_string()), &differences)
    }

    /// Decides whether a value was read as it was written. This is the rule for all kinds of values.
    fn judge(
        &self,
        value: &[u8],
        failure: Option<String>,
        differences: &Differences,
    ) -> Option<Mismatch> {
        if let Some(failure) = failure {
            // No release can read a damaged or erased value, so it says nothing about this one.
            let is_conclusive = is_well_formed(value) && !differences.has_unresolved_reference;
            return is_conclusive.then_some(Mismatch::Undecodable(failure));
        }
        let replaced = differences.replaced();
        let expected = |pair: &Replaced| self.renames.iter().find(|it| it.fields == *pair);
        // A value that was not written since an earlier rename still has the name from before it.
        let is_suspect = |pair: &&Replaced| {
            let mut renames = self.renames.iter();
            self.suspects_all
                || renames.any(|it| {
                    matches!(it.evidence, Evidence::Undeclared | Evidence::FormerName)
                        && it.fields.new == pair.new
                })
        };
        if let Some(found) = replaced.iter().find_map(expected) {
            let fields = found.fields.clone();
            return Some(match found.evidence {
                Evidence::Unmigrated => Mismatch::Unmigrated(fields),
                _ => Mismatch::Renamed(fields),
            });
        }
        if let Some(found) = replaced.iter().find(is_suspect) {
            return Some(Mismatch::Renamed(found.clone()));
        }
        self.added.problem_in(differences).map(Mismatch::Defaulted)
    }
}
