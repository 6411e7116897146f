//! The key store in a PostgreSQL database.

use std::error::Error;
use std::fmt;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio_postgres::Row;

use super::connection::Profile;
use super::migrate::migrate;
use super::password::Password;
use super::pool::{Database, Pool};
use super::{bytes, entity, number};
use crate::actor::StoreError;
use crate::persistence::backends::schema::{Schema, Script};
use crate::persistence::encryption::{KeyStore, StoredKey};
use crate::persistence::store::{EntityId, StoreFuture, StoreProfile, int, retry_at_start};

const SCHEMA: Schema = Schema {
    meta: "akt_keys_meta",
    scripts: &[Script::new(1, 0, VERSION_1)],
};

const VERSION_1: &str = r#"
    CREATE TABLE akt_keys_meta (version BIGINT PRIMARY KEY);
    INSERT INTO akt_keys_meta VALUES (1);
    CREATE TABLE akt_keys (
        kind TEXT COLLATE "C" NOT NULL,
        key BYTEA NOT NULL,
        revision BIGINT NOT NULL,
        wrapped BYTEA NOT NULL,
        PRIMARY KEY (kind, key)
    )"#;

/// A [`KeyStore`] in a PostgreSQL database, with up to `pool_writers` connections.
/// It uses those of the store that it encrypts, if their URLs differ at most in `schema`.
///
/// A replaced key remains in the server's files until the table is vacuumed and the write-ahead log
/// is recycled.
#[derive(Clone)]
pub struct PostgresKeyStore {
    own: Pool,
    /// The database of the store whose connections it shares.
    shared: Arc<Mutex<Weak<Database>>>,
    /// Includes the schema, because the store's search path may be another.
    table: String,
}

impl PostgresKeyStore {
    /// Connects like [`PostgresStore::connect`](super::PostgresStore::connect), and creates or
    /// migrates the tables `akt_keys` and `akt_keys_meta`.
    ///
    /// # Errors
    /// Fails if the URL is invalid, the server cannot be reached within 30 s, or the schema is newer.
    pub async fn connect(url: &str) -> Result<Self, StoreError> {
        Box::pin(Self::open(url, None)).await
    }

    /// Like [`connect`](Self::connect), but calls `password` for each new connection.
    ///
    /// # Errors
    /// As [`connect`](Self::connect), or if `password` fails.
    pub async fn connect_with_password<F, E>(
        url: &str,
        password: impl Fn() -> F + Send + Sync + 'static,
    ) -> Result<Self, StoreError>
    where
        F: Future<Output = Result<String, E>> + Send + 'static,
        E: Into<Box<dyn Error + Send + Sync>> + 'static,
    {
        Box::pin(Self::open(url, Some(Password::callback(password)))).await
    }

    async fn open(url: &str, password: Option<Password>) -> Result<Self, StoreError> {
        // A key store is opened before its node, whose retries therefore do not cover it.
        retry_at_start(StoreError::is_transient, || {
            Self::try_open(url, password.clone())
        })
        .await
    }

    async fn try_open(url: &str, password: Option<Password>) -> Result<Self, StoreError> {
        let database = Database::open(url, password, SCHEMA.meta).await?;
        let own = database.pool(database.pool_settings().writers, Profile::Own);
        migrate(&own, &SCHEMA, "version")
            .await
            .map_err(StoreError::unwritten)?;
        // On a full server, this connection would keep the store from opening its first.
        database.budget.close_idle_for(Duration::ZERO);
        let table = format!("{}.akt_keys", database.namespace.quoted);

        Ok(Self {
            own,
            shared: Arc::default(),
            table,
        })
    }

    fn pool(&self) -> Pool {
        let shared = self.shared.lock().upgrade();
        shared.map_or_else(|| self.own.clone(), |database| self.own.on(database))
    }
}

fn stored_key(row: &Row) -> StoredKey {
    StoredKey {
        entity: entity(row),
        revision: number(row, 2),
        wrapped: bytes(row, 3),
    }
}

impl KeyStore for PostgresKeyStore {
    fn share_connections(&self, store: &StoreProfile) {
        let connections = store.connections.clone();
        let Some(other) = connections.and_then(|it| it.downcast::<Database>().ok()) else {
            return;
        };
        let own = &self.own.database;
        if own.connector.settings.identity == other.connector.settings.identity
            && *other.key_table.get_or_init(|| self.table.clone()) == self.table
        {
            *self.shared.lock() = Arc::downgrade(&other);
            own.budget.close_idle_for(Duration::ZERO);
        }
    }

    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<StoredKey>> {
        let sql = format!(
            "SELECT kind, key, revision, wrapped
            FROM unnest($1::text[], $2::bytea[]) w (kind, key), LATERAL (
                SELECT revision, wrapped FROM {} WHERE kind = w.kind AND key = w.key OFFSET 0
            ) k",
            self.table
        );
        Box::pin(async move {
            let (kinds, keys): (Vec<_>, Vec<_>) =
                entities.iter().map(|id| (&*id.kind, &*id.key)).unzip();
            let rows = self.pool().query(&sql, &[&kinds, &keys]).await?;
            Ok(rows.iter().map(stored_key).collect())
        })
    }

    fn save(&self, keys: Vec<StoredKey>) -> StoreFuture<'_, ()> {
        let sql = format!(
            "INSERT INTO {} AS k
            SELECT * FROM unnest($1::text[], $2::bytea[], $3::bigint[], $4::bytea[])
            ON CONFLICT (kind, key) DO UPDATE
            SET revision = excluded.revision, wrapped = excluded.wrapped
            WHERE k.revision < excluded.revision",
            self.table
        );
        Box::pin(async move {
            let mut columns: (Vec<_>, Vec<_>, Vec<_>, Vec<_>) = Default::default();
            for key in &keys {
                let id = &key.entity;
                columns.extend([(&*id.kind, &*id.key, int(key.revision), &*key.wrapped)]);
            }
            let (kinds, keys, revisions, wrapped) = &columns;
            let saved = self
                .pool()
                .query(&sql, &[kinds, keys, revisions, wrapped])
                .await;
            saved.map(drop)
        })
    }

    fn list(&self, after: EntityId, limit: usize) -> StoreFuture<'_, Vec<StoredKey>> {
        let sql = format!(
            "SELECT kind, key, revision, wrapped FROM {}
            WHERE (kind, key) > ($1, $2) ORDER BY kind, key LIMIT $3",
            self.table
        );
        Box::pin(async move {
            let kind = &*after.kind;
            let key = &*after.key;
            let rows = self.pool().query(&sql, &[&kind, &key, &int(limit)]).await?;
            Ok(rows.iter().map(stored_key).collect())
        })
    }
}

impl fmt::Debug for PostgresKeyStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PostgresKeyStore").finish_non_exhaustive()
    }
}
