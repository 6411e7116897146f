//! How the SQL stores' tables change between releases.
//!
//! A schema has a *version* and a *revision*, which are both in `akt_meta`. A node refuses a version that it
//! does not know, but it checks that only when it opens the store. So a node raises the version only once it
//! has found that nothing else uses the store. A revision adds things that running nodes can ignore, and a
//! node accepts any.
//!
//! All missing scripts run in one transaction, so an interrupted migration changes nothing.
//!
//! The tables of secondary indexes are in no script, and each store creates them with its first index. Their
//! triggers would slow applications without indexes.

use std::time::Duration;

use crate::actor::{StoreError, StoreErrorKind};
use crate::base::backoff::Backoff;

/// How long a migration waits for the store's other users to stop, and the pauses between its attempts.
pub(in crate::persistence) const IN_USE_WAIT: Duration = Duration::from_secs(3);
pub(in crate::persistence) const IN_USE_BACKOFF: Backoff =
    Backoff::exponential(Duration::from_millis(20), Duration::from_millis(500)).jitter(0.5);

/// The scripts that create and upgrade a set of tables.
pub(in crate::persistence) struct Schema {
    /// The table whose one row has the column `version`, and `revision` once there is one.
    pub(in crate::persistence) meta: &'static str,
    /// In ascending order of their results.
    pub(in crate::persistence) scripts: &'static [Script],
}

pub(in crate::persistence) struct Script {
    /// The numbers that `sql` leaves in the meta table.
    result: Installed,
    pub(in crate::persistence) sql: &'static str,
}

/// The numbers in a database's meta table. Both are 0 for a new database, and neither ever falls.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::persistence) struct Installed {
    pub(in crate::persistence) version: i64,
    pub(in crate::persistence) revision: i64,
}

impl Script {
    pub(in crate::persistence) const fn new(
        version: i64,
        revision: i64,
        sql: &'static str,
    ) -> Self {
        Self {
            result: Installed { version, revision },
            sql,
        }
    }
}

impl Schema {
    /// Returns the numbers of a database that has run all scripts.
    pub(in crate::persistence) fn latest(&self) -> Installed {
        self.scripts
            .last()
            .map(|script| script.result)
            .unwrap_or_default()
    }

    /// Returns `true` if the tables exist, and a migration would lock out the release that has created them.
    pub(in crate::persistence) fn is_earlier_version(&self, installed: Installed) -> bool {
        (1..self.latest().version).contains(&installed.version)
    }

    /// Returns the scripts that a database has not run. Fails if its version is later than this build's.
    pub(in crate::persistence) fn missing(
        &self,
        installed: Installed,
    ) -> Result<&'static [Script], StoreError> {
        debug_assert!(self.scripts.is_sorted_by_key(|script| script.result));
        let supported = self.latest().version;
        if !(0..=supported).contains(&installed.version) {
            let detail = format!(
                "the store has schema version {}, but this build supports up to {supported}; upgrade akt",
                installed.version,
            );
            return Err(StoreError::new(StoreErrorKind::Config, detail));
        }
        let applied = self
            .scripts
            .partition_point(|script| script.result <= installed);
        Ok(self.scripts.split_at(applied).1)
    }
}

/// Returns the error of a migration that has found another user. `evidence` says which.
pub(in crate::persistence) fn in_use(evidence: &str) -> StoreError {
    let detail = format!(
        "the store must be migrated, but {evidence}; stop every node and client of akt 0.1, and any other \
         program that uses the store, and start again (see docs/upgrading.md)"
    );
    StoreError::new(StoreErrorKind::Config, detail)
}
