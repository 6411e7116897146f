//! A projection's entry in the store, through which its runners and operators coordinate.
//!
//! Two conditions, which the store checks in the transaction of each write, make SQL take effect
//! once, even if several nodes believe that they own a slice:
//!
//! - **Fencing.** Every change to [`Control`] increments the version, and every write must match the
//!   version. So a commit that was prepared before a handoff or a rebuild fails after it.
//! - **Offsets.** A commit moves each offset from the position at which its events were read. So of
//!   two commits that contain the same event, one fails.
//!
//! Ownership only avoids wasted work, and repeated calls of asynchronous handlers.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::build::{AppVersion, Build, Generation, KeySuffix, VersionPin};
use super::history;
use super::page::{SlicePosition, position};
use super::parts::root_name;
use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::Store;
use crate::persistence::records::format;
use crate::persistence::store::{
    History, Positions, ProjectionChange, ProjectionWrite, SLICES, SaveOutcome, Statement,
    StoredProjection, bounded,
};

/// The key of [`Control::abandoned_since`] in the stored map of failures. No slice and no [`Build`] has it.
const ABANDONED_KEY: u16 = 0x7fff;

/// An entry of [`Control::executables`] is stored among the runners, as the node's ID, this character and the
/// hash in hexadecimal. No node's ID contains it.
const EXECUTABLE_SEPARATOR: char = '=';

/// The numbers are part of the stored format.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Mode {
    #[default]
    Running = 0,
    Paused = 1,
    Halted = 2,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Control {
    pub(super) mode: Mode,
    pub(super) is_set_up: bool,
    /// `None` until a node of version 0.1.2 or later has run or rebuilt the projection.
    pub(super) build: Option<Build>,
    /// The IDs of the nodes that run the projection.
    pub(super) runners: BTreeSet<String>,
    /// The executable of each node that has the projection and no `app_version`, even if a pin keeps it from running.
    pub(super) executables: BTreeMap<String, AppVersion>,
    /// The runner that may handle each slice.
    pub(super) owners: BTreeMap<u16, String>,
    /// For each slice, the position that failed last and the one that an operator chose to skip.
    /// An entry has no meaning once the offset has reached it.
    pub(super) failures: BTreeMap<u16, u64>,
    pub(super) skips: BTreeMap<u16, u64>,
    pub(super) last_error: Option<StoredError>,
    /// Since when the projection has kept unread events [without a runner](super::abandoned), in milliseconds since the Unix epoch.
    pub(super) abandoned_since: Option<u64>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct StoredError {
    /// In milliseconds since the Unix epoch.
    pub(super) time: u64,
    pub(super) message: String,
}

impl Control {
    pub(super) fn encode(&self) -> Result<Bytes, StoreError> {
        let mut copy = self.clone();
        if let Some(build) = copy.build {
            build.insert_into(&mut copy.failures);
        }
        if let Some(since) = copy.abandoned_since {
            copy.failures.insert(ABANDONED_KEY, since);
        }
        for (node, AppVersion(hash)) in copy.executables {
            copy.runners
                .insert(format!("{node}{EXECUTABLE_SEPARATOR}{hash:x}"));
        }
        format::encode(&(
            copy.mode as u8,
            copy.is_set_up,
            copy.runners,
            copy.owners,
            copy.failures,
            copy.skips,
            copy.last_error.map(|error| (error.time, error.message)),
        ))
    }

    fn decode(stored: &[u8]) -> Result<Self, String> {
        let (mode, is_set_up, mut runners, owners, mut failures, skips, last_error): (
            u8,
            _,
            _,
            _,
            _,
            _,
            Option<_>,
        ) = format::decode(stored)?;
        let mut modes = [Mode::Running, Mode::Paused, Mode::Halted].into_iter();
        let known = modes.find(|known| *known as u8 == mode);
        Ok(Self {
            mode: known.ok_or_else(|| format!("unknown mode {mode}"))?,
            is_set_up,
            build: Build::take_from(&mut failures),
            abandoned_since: failures.remove(&ABANDONED_KEY),
            executables: take_executables(&mut runners)?,
            runners,
            owners,
            failures,
            skips,
            last_error: last_error.map(|(time, message)| StoredError { time, message }),
        })
    }

    /// A runner's record always has a build, because `load_or_create` adds one.
    pub(super) fn generation(&self) -> Generation {
        self.build
            .map_or(Generation::FIRST, |build| build.generation)
    }

    pub(super) fn key_suffix(&self) -> KeySuffix {
        KeySuffix {
            generation: self.generation(),
            part: self.build.and_then(|build| build.part_keys),
        }
    }

    pub(super) fn is_incomplete(&self) -> bool {
        self.build.is_some_and(|build| build.is_incomplete)
    }

    pub(super) fn needs_backfill(&self) -> bool {
        self.build.is_some_and(|build| build.needs_backfill)
    }

    pub(super) fn lacks_setup(&self) -> bool {
        self.build.is_some_and(|build| build.lacks_setup)
    }

    /// Returns the time at which a build that is not set up starts, unless it starts at the first event.
    pub(super) fn start_time(&self) -> Option<u64> {
        Some(self.build?.start?.time)
    }

    /// Returns the [start time](Self::start_time) if the offsets have yet to be moved there.
    pub(super) fn unreached_start_time(&self) -> Option<u64> {
        let start = self.build?.start?;
        (!start.is_reached).then_some(start.time)
    }

    pub(super) fn store_id(&self) -> Option<u64> {
        self.build?.store_id
    }

    pub(super) fn set_store_id(&mut self, store_id: Option<u64>) {
        self.build = self.build.map(|build| Build { store_id, ..build });
    }

    pub(super) fn pin(&self) -> Option<VersionPin> {
        self.build?.pin
    }

    pub(super) fn set_pin(&mut self, pin: Option<VersionPin>) {
        self.build = self.build.map(|build| Build { pin, ..build });
    }

    pub(super) fn owns(&self, node: &str, slice: u16) -> bool {
        self.owners.get(&slice).is_some_and(|owner| owner == node)
    }

    /// Returns the runner that should own a slice while the projection runs.
    pub(super) fn assignee(&self, slice: u16) -> Option<&String> {
        let index = usize::from(slice).checked_rem(self.runners.len())?;
        self.runners.iter().nth(index)
    }

    /// Frees the slices of `node`, and those without a runner.
    pub(super) fn release(&mut self, node: &str) {
        let runners = &self.runners;
        self.owners
            .retain(|_, owner| owner != node && runners.contains(owner));
    }

    /// Hands the slices of `node`, and those without a runner, to whichever runner should have them.
    ///
    /// A slice is never taken from another runner, which may be handling it. The owner of slice 0
    /// runs the setup, and gets that slice only after all others have been released. So no handler
    /// of a member is still writing to the output when the setup clears it.
    pub(super) fn reassign(&mut self, node: &str) {
        self.release(node);
        let slices = match self.mode {
            Mode::Running if self.is_set_up => SLICES,
            Mode::Running if self.owners.is_empty() => 1,
            _ => 0,
        };
        for slice in 0..slices {
            if let Some(assignee) = self.assignee(slice).cloned() {
                self.owners.entry(slice).or_insert(assignee);
            }
        }
    }
}

/// Removes the entries of [`Control::executables`] from the stored set of runners.
fn take_executables(
    runners: &mut BTreeSet<String>,
) -> Result<BTreeMap<String, AppVersion>, String> {
    let mut executables = BTreeMap::new();
    for entry in std::mem::take(runners) {
        if let Some((node, hash)) = entry.split_once(EXECUTABLE_SEPARATOR) {
            let hash = u64::from_str_radix(hash, 16).map_err(|error| error.to_string())?;
            executables.insert(node.to_owned(), AppVersion(hash));
        } else {
            runners.insert(entry);
        }
    }
    Ok(executables)
}

pub(super) struct Record {
    pub(super) name: String,
    pub(super) kind: String,
    pub(super) version: u64,
    pub(super) offsets: Positions,
    pub(super) control: Control,
}

impl Record {
    /// Loads the named projection, or all of them.
    pub(super) async fn load(
        store: &dyn Store,
        name: Option<&str>,
    ) -> Result<Vec<Self>, StoreError> {
        let stored = bounded(store.projections().load(name)).await;
        let stored = stored.map_err(StoreError::unwritten)?;
        stored.into_iter().map(Self::decode).collect()
    }

    /// Loads the [parts](super::parts) of the projection `root`.
    pub(super) async fn load_parts(store: &dyn Store, root: &str) -> Result<Vec<Self>, StoreError> {
        let stored = bounded(store.projections().load(None)).await;
        let mut stored = stored.map_err(StoreError::unwritten)?;
        stored.retain(|record| record.name != root && root_name(&record.name) == root);
        stored.into_iter().map(Self::decode).collect()
    }

    pub(super) fn decode(stored: StoredProjection) -> Result<Self, StoreError> {
        let control = Control::decode(&stored.data).map_err(|reason| {
            let detail = format!("projection {:?}: {reason}", stored.name);
            StoreError::new(StoreErrorKind::Corrupt, detail)
        })?;
        Ok(Self {
            name: stored.name,
            kind: stored.kind,
            version: stored.version,
            offsets: stored.offsets,
            control,
        })
    }

    pub(super) async fn save(
        &self,
        store: &dyn Store,
        change: ProjectionChange,
        statements: Vec<Statement>,
    ) -> Result<SaveOutcome, StoreError> {
        self.save_on_timeline(store, change, statements, None).await
    }

    pub(super) async fn save_on_timeline(
        &self,
        store: &dyn Store,
        change: ProjectionChange,
        statements: Vec<Statement>,
        timeline: Option<u64>,
    ) -> Result<SaveOutcome, StoreError> {
        let write = ProjectionWrite {
            name: self.name.clone(),
            kind: self.kind.clone(),
            version: self.version,
            change,
            statements,
        };
        bounded(store.projections().save_on_timeline(write, timeline)).await
    }

    /// Returns `true` if the store has every event that a rebuild needs. Expired events count as
    /// deleted, because they may be purged before the offsets are rewound.
    pub(super) async fn has_history(&self, store: &dyn Store) -> Result<bool, StoreError> {
        let reads_states = self.control.build.is_some_and(|build| build.reads_states);
        Ok(reads_states || history::of_kind(store, &self.kind).await? == History::Complete)
    }

    /// Returns the positions that the offsets have not reached.
    pub(super) fn pending<'a>(
        &'a self,
        positions: &'a BTreeMap<u16, u64>,
    ) -> impl Iterator<Item = SlicePosition> + 'a {
        let all = positions
            .iter()
            .map(|(&slice, &position)| SlicePosition { slice, position });
        all.filter(|at| position(&self.offsets, at.slice) < at.position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::projection::build::Start;

    #[test]
    fn golden_file_with_an_executable_is_read_and_written() {
        const NODE: &str = "127.0.0.1:7000#1f";
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../tests/compat/projection-executables-1.bin"
        );
        let stored = std::fs::read(path).unwrap();
        let control = Control::decode(&stored).unwrap();
        let executable = (NODE.to_owned(), AppVersion(0xfedc_ba98_7654_3210));
        assert_eq!(control.runners, BTreeSet::from([NODE.to_owned()]));
        assert_eq!(control.executables, BTreeMap::from([executable]));
        assert_eq!(control.encode().unwrap(), stored);
    }

    #[test]
    fn golden_file_with_a_start_time_is_read_and_written() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../tests/compat/projection-start-1.bin"
        );
        let stored = std::fs::read(path).unwrap();
        let start = Start {
            time: 8,
            is_reached: true,
        };
        let build = Build {
            start: Some(start),
            ..Build::new(Generation(7), false)
        };
        let control = Control {
            build: Some(build),
            ..Control::default()
        };
        assert_eq!(Control::decode(&stored).unwrap(), control);
        assert_eq!(control.encode().unwrap(), stored);
    }
}
