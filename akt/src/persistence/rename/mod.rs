//! Renames a kind in a store that no node is using.
//!
//! A kind's name is more than a column. It selects the slice of each event, it is inside stored
//! references and reply addresses, and each data key is wrapped for it.
//!
//! The store changes in one transaction. A key store cannot take part in it, so the keys are copied
//! to the new name before, and destroyed under the old name afterward.

mod rows;
pub(crate) mod saga_state;
mod values;

use futures_util::future::BoxFuture;

#[cfg(feature = "encryption")]
use super::encryption::Encryption;
use super::keys::renamed_keys;
use super::store::{Statement, StoreFuture, Value};
use super::{StoreError, StoreErrorKind};

/// An open transaction that excludes other writers.
pub(super) trait Session: Sync {
    fn run(&self, statement: Statement) -> StoreFuture<'_, Vec<Vec<Value>>>;
}

/// How the transaction ends if all of its statements succeed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Commit,
    #[cfg(feature = "encryption")]
    RollBack,
}

/// Renames a durable kind or a saga in an SQLite or PostgreSQL store, like `akt store rename`.
///
/// All nodes must be stopped. The manual's chapter on upgrading stored data has the procedure.
#[derive(Debug, Clone)]
#[must_use = "nothing is renamed until `run` is awaited"]
pub struct KindRename {
    from: String,
    to: String,
    is_forced: bool,
    #[cfg(feature = "encryption")]
    encryption: Option<Encryption>,
}

fn refused(detail: impl std::fmt::Display) -> StoreError {
    StoreError::new(StoreErrorKind::Config, detail)
}

impl KindRename {
    /// Prepares to move the data of the kind `from` to the name `to`.
    pub fn new(from: impl Into<String>, to: impl Into<String>) -> Self {
        Self {
            from: from.into(),
            to: to.into(),
            is_forced: false,
            #[cfg(feature = "encryption")]
            encryption: None,
        }
    }

    /// Renames the kind even if the store lists nodes, as it still does after they have crashed.
    pub fn force(mut self, is_forced: bool) -> Self {
        self.is_forced = is_forced;
        self
    }

    /// Sets the keys of an encrypted store.
    #[cfg(feature = "encryption")]
    pub fn encryption(mut self, encryption: Encryption) -> Self {
        self.encryption = Some(encryption);
        self
    }

    /// Renames the kind in the store at `url`, and returns the number of entities that it moved.
    ///
    /// If the store fails or the future is dropped, run it again before starting a node.
    ///
    /// # Errors
    /// Fails with [`Config`](StoreErrorKind::Config) if the old name has no data, the new name has
    /// some, a projection of the kind lags, or an unfinished saga depends on the old name.
    pub async fn run(&self, url: &str) -> Result<u64, StoreError> {
        self.run_boxed(url.trim()).await
    }

    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    fn run_boxed<'a>(&'a self, url: &'a str) -> BoxFuture<'a, Result<u64, StoreError>> {
        Box::pin(async move {
            let is_reserved = |name: &str| name.is_empty() || name.starts_with("akt.");
            if is_reserved(&self.from) || is_reserved(&self.to) {
                return Err(refused(
                    "a kind's name cannot be empty or start with `akt.`",
                ));
            }
            if self.from == self.to {
                return Err(refused("the old and the new name are the same"));
            }
            let moved = self.run_with_keys(url).await?;
            moved.ok_or_else(|| refused(format!("the store has no kind `{}`", self.from)))
        })
    }

    async fn run_with_keys(&self, url: &str) -> Result<Option<u64>, StoreError> {
        #[cfg(feature = "encryption")]
        if let Some(encryption) = &self.encryption {
            // A refusal must not leave copies of keys, which would survive an erasure.
            let mut moved = self.transact(url, Ending::RollBack).await?;
            if moved.is_some() {
                encryption.copy_keys(&self.from, &self.to).await?;
                moved = self.transact(url, Ending::Commit).await?;
            }
            // This also completes a run that was interrupted after its commit.
            let destroyed = encryption.destroy_copied(&self.from, &self.to).await?;
            return Ok(moved.or((destroyed > 0).then_some(0)));
        }
        self.transact(url, Ending::Commit).await
    }

    async fn transact(&self, url: &str, ending: Ending) -> Result<Option<u64>, StoreError> {
        match url.split_once(':') {
            #[cfg(feature = "sqlite")]
            Some(("sqlite", location)) => {
                Box::pin(super::backends::sqlite::rename::run(location, self, ending)).await
            }
            #[cfg(feature = "postgres")]
            Some(("postgres" | "postgresql", _)) => {
                Box::pin(super::backends::postgres::rename::run(url, self, ending)).await
            }
            Some(("mongodb" | "mongodb+srv", _)) => Err(refused(
                "a kind cannot be renamed in MongoDB; export the store with the crate `akt-mongodb`, \
                 rename the kind in SQLite or PostgreSQL, and import the result",
            )),
            _ => Err(refused(
                "the store URL must be `sqlite:PATH` or `postgres://…`, with akt's feature of that name",
            )),
        }
    }

    /// Runs the transaction's statements. Returns `None` if the old name has no rows.
    pub(super) async fn apply(&self, db: &dyn Session) -> Result<Option<u64>, StoreError> {
        self.check_keys(db).await?;
        if !self.has_source(db).await? {
            return Ok(None);
        }
        self.check_hosts(db).await?;
        self.check_target(db).await?;
        self.check_projections(db).await?;
        self.rewrite_values(db).await?;
        mark_store(db).await?;
        self.remove_home_settings(db).await?;
        self.move_events(db).await?;
        self.move_entities(db).await.map(Some)
    }
}

async fn mark_store(db: &dyn Session) -> Result<(), StoreError> {
    const INSERT: &str = "
        INSERT INTO akt_records (kind, key, name, data) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
    let marker = renamed_keys::marker();
    let values = vec![
        Value::from(&*marker.entity.kind),
        Value::Bytes(marker.entity.key.to_vec()),
        Value::Bytes(marker.name.to_vec()),
        Value::Bytes(Vec::new()),
    ];
    db.run(Statement::new(INSERT, values)).await.map(drop)
}

fn bytes(row: &[Value], column: usize) -> &[u8] {
    match row.get(column) {
        Some(Value::Bytes(bytes)) => bytes,
        _ => &[],
    }
}

fn text(row: &[Value], column: usize) -> &str {
    row.get(column).and_then(Value::as_str).unwrap_or_default()
}

fn number(row: &[Value], column: usize) -> u64 {
    let number = row.get(column).and_then(Value::as_i64);
    number.unwrap_or(0).cast_unsigned()
}
