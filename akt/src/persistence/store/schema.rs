//! How the SQL stores' tables change between releases.
//!
//! A schema has a *version* and a *revision*. A node refuses a version that it does not know, so
//! raising the version locks out earlier releases. A revision only adds things that earlier
//! releases can ignore, and a node accepts any.
//!
//! The tables of secondary indexes are neither, and each store creates them with its first index. Their
//! triggers would slow applications without indexes, and an export refuses a revision that it does not know.
//!
//! Both numbers are in `akt_meta`. A revision adds a nullable column, a table or an index, and rewrites no table. A
//! release adds data where earlier ones skip it. What they would misread is stored in a form that they refuse, or
//! postpone if it is a call, and is written only for a new feature or once no such node is a member.

use crate::actor::{StoreError, StoreErrorKind};

/// The scripts that create and upgrade a set of tables.
pub(in crate::persistence) struct Schema {
    /// The table whose one row has the column `version`, and `revision` once there is one.
    pub(in crate::persistence) meta: &'static str,
    /// Script `n` upgrades the schema from version `n`, and updates the version.
    pub(in crate::persistence) versions: &'static [&'static str],
    /// Script `n` upgrades the schema from revision `n`, and updates the revision.
    pub(in crate::persistence) revisions: &'static [&'static str],
}

/// The numbers in a database's meta table. Both are 0 for a new database.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::persistence) struct Installed {
    pub(in crate::persistence) version: i64,
    pub(in crate::persistence) revision: i64,
}

/// The next script that a database needs.
pub(in crate::persistence) enum Migration {
    Version(&'static str),
    Revision(&'static str),
}

impl Schema {
    /// Returns the next script, or `None` if the database is up to date.
    pub(in crate::persistence) fn next(
        &self,
        installed: Installed,
    ) -> Result<Option<Migration>, StoreError> {
        let version = usize::try_from(installed.version).unwrap_or(usize::MAX);
        if version > self.versions.len() {
            let detail = format!(
                "the store has schema version {}, but this build supports up to {}; upgrade akt",
                installed.version,
                self.versions.len()
            );
            return Err(StoreError::new(StoreErrorKind::Config, detail));
        }
        if let Some(script) = self.versions.get(version) {
            return Ok(Some(Migration::Version(script)));
        }
        let revision = usize::try_from(installed.revision).unwrap_or(usize::MAX);
        Ok(self
            .revisions
            .get(revision)
            .copied()
            .map(Migration::Revision))
    }
}
