//! Runs statements on one connection, whether or not it keeps its session on the server.
//!
//! | | Session mode | Transaction mode |
//! |---|---|---|
//! | Settings | `SET`, when the profile changes | `SET LOCAL`, in each transaction |
//! | Statements | Prepared once | Unnamed, and planned each time |
//!
//! In both, a single statement takes one round trip.

use std::collections::HashMap;
use std::sync::OnceLock;

use bytes::BytesMut;
use futures_util::{TryStreamExt, future};
use parking_lot::Mutex;
use tokio_postgres::types::{ToSql, Type, WrongType};
use tokio_postgres::{Client, Error, Row, RowStream, Statement};

use super::settings::PoolMode;
use super::{liveness, session};
use crate::base::thread_safe::thread_safe;
use crate::dispatch::task::TaskHandle;

/// The settings with which a job runs its statements.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Profile {
    /// Fixed plans and short lock waits, for akt's lookups by key.
    Own,
    /// The server's planner settings, for users' SQL and full scans.
    Server,
}

/// Undoes the previous profile. Behind a pooler, the default encoding is not the client's.
const RESET: &str = "RESET ROLE; RESET ALL; SET client_encoding = 'UTF8';";

const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED";

pub(super) struct Connection {
    pub(super) client: Client,
    pub(super) mode: PoolMode,
    pub(super) profile: Option<Profile>,
    /// The statements that follow `BEGIN`.
    local_settings: String,
    /// The [saved settings](session::SAVE_SETTINGS) of a session that lasts, with [`Profile::Server`].
    saved_settings: OnceLock<String>,
    /// Holds only akt's statements, of which there is a fixed number.
    prepared: Mutex<HashMap<String, Statement>>,
    _io: TaskHandle,
}

thread_safe! { Connection { client, mode, profile, local_settings, saved_settings, prepared, _io } }

impl Connection {
    pub(super) fn new(client: Client, io: TaskHandle, mode: PoolMode) -> Self {
        Self {
            client,
            mode,
            profile: None,
            local_settings: String::new(),
            saved_settings: OnceLock::new(),
            prepared: Mutex::default(),
            _io: io,
        }
    }

    /// Applies settings of the form `name = value` to all later statements, in place of earlier ones.
    pub(super) async fn configure(
        &mut self,
        profile: Profile,
        settings: &[&str],
    ) -> Result<(), Error> {
        let reset = self.profile.replace(profile).map_or("", |_| RESET);
        let is_local = self.mode == PoolMode::Transaction;
        let set = if is_local { "SET LOCAL" } else { "SET" };
        let statements: Vec<_> = settings
            .iter()
            .map(|setting| format!("{set} {setting}"))
            .collect();
        let durability = session::require_durability(is_local);
        let script = format!("{}; SELECT {durability}", statements.join("; "));
        if is_local {
            self.local_settings = script;
            return Ok(());
        }
        let keepalives = liveness::SERVER_DEFAULTS;
        let script = format!(
            "{reset} SET default_transaction_isolation = 'read committed'; {script}; {keepalives}"
        );
        self.client.batch_execute(&script).await
    }

    /// Returns the statements that start a transaction. `modes` may name another isolation level.
    pub(super) fn begin(&self, modes: &str) -> String {
        format!("{BEGIN} {modes}; {}", self.local_settings)
    }

    /// Starts a transaction, and returns a script that restores the settings that the session had before it.
    pub(super) async fn begin_restorable(&self) -> Result<String, Error> {
        debug_assert!(self.profile == Some(Profile::Server));
        if let Some(restore) = self.saved_settings.get() {
            self.client.batch_execute(&self.begin("")).await?;
            return Ok(restore.clone());
        }

        // The local settings come last, because they would hide those of the session.
        let save = session::SAVE_SETTINGS;
        let script = format!("{BEGIN}; {save}; {}", self.local_settings);
        let messages = self.client.simple_query(&script).await?;
        let restore = session::saved_settings(&messages).to_owned();
        if self.mode == PoolMode::Session {
            self.saved_settings.get_or_init(|| restore.clone());
        }
        Ok(restore)
    }

    /// Returns the statements that apply the profile to one transaction, unless the session has it.
    pub(super) fn local_settings(&self) -> &str {
        &self.local_settings
    }

    /// Prepares one of akt's statements, if the session lasts.
    pub(super) async fn prepare(&self, sql: &str) -> Result<Option<Statement>, Error> {
        if self.mode == PoolMode::Transaction {
            return Ok(None);
        }
        if let Some(statement) = self.prepared.lock().get(sql) {
            return Ok(Some(statement.clone()));
        }
        let statement = self.client.prepare(sql).await?;
        self.prepared
            .lock()
            .insert(sql.to_owned(), statement.clone());
        Ok(Some(statement))
    }

    /// Sends one of akt's statements. `prepared` is what [`prepare`](Self::prepare) has returned.
    pub(super) async fn send(
        &self,
        sql: &str,
        prepared: Option<Statement>,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<RowStream, Error> {
        match prepared {
            Some(statement) => {
                self.client
                    .query_raw(&statement, parameters.iter().copied())
                    .await
            }
            None => self.client.query_typed_raw(sql, typed(parameters)).await,
        }
    }

    /// Like [`send`](Self::send), but runs the statement as a transaction, and reads its rows.
    pub(super) async fn run<T>(
        &self,
        sql: &str,
        prepared: Option<Statement>,
        parameters: &[&(dyn ToSql + Sync)],
        convert: impl Fn(Row) -> T,
    ) -> Result<Vec<T>, Error> {
        let read = async {
            let rows = self.send(sql, prepared, parameters).await?;
            rows.map_ok(convert).try_collect().await
        };
        if self.mode == PoolMode::Session {
            return read.await;
        }
        // Each future sends its request when it is first polled, so all three go out in order and
        // without a wait. After an error, the server treats `COMMIT` as `ROLLBACK`.
        let begin = self.begin("");
        let begin = self.client.batch_execute(&begin);
        let commit = self.client.batch_execute("COMMIT");
        let (begun, rows, committed) = Box::pin(future::join3(begin, read, commit)).await;
        begun?;
        let rows = rows?;
        committed.map(|()| rows)
    }
}

/// The types of the parameters of akt's statements.
const TYPES: [Type; 10] = [
    Type::INT8,
    Type::TEXT,
    Type::BYTEA,
    Type::INT8_ARRAY,
    Type::TEXT_ARRAY,
    Type::BYTEA_ARRAY,
    Type::INT4,
    Type::INT4_ARRAY,
    Type::BOOL,
    Type::BOOL_ARRAY,
];

/// Pairs each value with its type, which only a prepared statement would get from the server.
fn typed<'a>(values: &[&'a (dyn ToSql + Sync)]) -> Vec<(&'a (dyn ToSql + Sync), Type)> {
    let mut scratch = BytesMut::new();
    let with_type = |&value: &&'a (dyn ToSql + Sync)| {
        let ty = TYPES.into_iter().find(|ty| {
            scratch.clear();
            let result = value.to_sql_checked(ty, &mut scratch);
            !result.is_err_and(|error| error.is::<WrongType>())
        });
        (value, ty.unwrap_or(Type::UNKNOWN))
    };
    values.iter().map(with_type).collect()
}
