//! Transactions, and their retries.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use akt::persistence::StoreError;
use futures_util::TryStreamExt;
use mongodb::ClientSession;
use mongodb::bson::{Document, doc};
use mongodb::error::{Error, TRANSIENT_TRANSACTION_ERROR, UNKNOWN_TRANSACTION_COMMIT_RESULT};
use mongodb::options::ReadConcern;
use tokio::time::{Instant, sleep_until, timeout};

use crate::backend::Backend;
use crate::error::{UNAUTHORIZED, cause, code, is_expired, read_error, write_error};
use crate::layout::int;
use crate::migrate::EARLIER_DRIVER_NAME;
use crate::operation::{announce_commit, require_caller, spawn};
use crate::setup::{DRIVER_NAME, majority};

/// Less than akt's `STORE_TIMEOUT`, so that the caller learns that nothing was written.
const RETRY_TIME: Duration = Duration::from_secs(8);

const MIN_BACKOFF: Duration = Duration::from_millis(4);
const MAX_BACKOFF: Duration = Duration::from_millis(64);

/// A transaction counts as abandoned once its client has left it idle for this long in total.
const ABANDONED_AFTER: Duration = Duration::from_secs(3);

/// How often a blocked operation looks for abandoned transactions.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The attempts of one transaction. Dropping it aborts the running attempt.
///
/// Call [`begin`](Self::begin), do the work, and pass its result to [`finish`](Self::finish), until
/// that returns a value.
pub(crate) struct Transaction<'a> {
    store: &'a Backend,
    session: Box<ClientSession>,
    deadline: Instant,
    next_check: Instant,
    backoff: Duration,
}

impl Transaction<'_> {
    pub(crate) fn session_id(&self) -> Document {
        self.session.id().clone()
    }

    pub(crate) async fn begin(&mut self) -> Result<&mut ClientSession, StoreError> {
        require_caller()?;
        let start = self.session.start_transaction();
        start
            .read_concern(ReadConcern::snapshot())
            .write_concern(majority())
            .await
            .map_err(read_error)?;
        Ok(&mut *self.session)
    }

    /// Commits if the work has succeeded. Returns `None` if it must be repeated.
    pub(crate) async fn finish<T>(
        &mut self,
        result: Result<T, StoreError>,
    ) -> Result<Option<T>, StoreError> {
        let error = match result.and_then(|value| announce_commit().map(|()| value)) {
            Ok(value) => match self.commit().await {
                Ok(()) => return Ok(Some(value)),
                Err(error) => error,
            },
            Err(error) => {
                self.abort().await;
                error
            }
        };
        if error.may_have_written()
            || !cause(&error).is_some_and(is_transient)
            || Instant::now() >= self.deadline
        {
            return Err(error);
        }
        if Instant::now() >= self.next_check {
            self.store.abort_abandoned();
            self.next_check = Instant::now() + CHECK_INTERVAL;
        }
        self.back_off().await;
        Ok(None)
    }

    pub(crate) async fn abort(&mut self) {
        // An attempt that is never committed has no effect, even if this fails.
        drop(self.session.abort_transaction().await);
    }

    /// Keeps the session out of the pool while a shard is down. If its transaction is still prepared on
    /// another shard, the session's next one would wait there.
    pub(crate) fn withhold_session(self) {
        let monitor = Arc::downgrade(&self.store.shared.monitor);
        let has_outage = move || monitor.upgrade().is_some_and(|it| it.routes().has_outage());
        let session = self.session;
        spawn(async move {
            while has_outage() {
                sleep_until(Instant::now() + CHECK_INTERVAL).await;
            }
            drop(session);
        });
    }

    async fn commit(&mut self) -> Result<(), StoreError> {
        loop {
            let Err(error) = self.session.commit_transaction().await else {
                self.store.note_seen(self.session.operation_time());
                return Ok(());
            };
            let is_unknown = error.contains_label(UNKNOWN_TRANSACTION_COMMIT_RESULT);
            if !is_unknown && error.contains_label(TRANSIENT_TRANSACTION_ERROR) {
                return Err(read_error(error));
            }
            if !is_unknown || Instant::now() >= self.deadline {
                return Err(write_error(error));
            }
            self.back_off().await;
        }
    }

    async fn back_off(&mut self) {
        let fraction = f64::from(getrandom::u32().unwrap_or(u32::MAX)) / f64::from(u32::MAX);
        sleep_until(Instant::now() + self.backoff.mul_f64(fraction)).await;
        self.backoff = MAX_BACKOFF.min(self.backoff * 2);
    }
}

fn is_transient(error: &Error) -> bool {
    error.contains_label(TRANSIENT_TRANSACTION_ERROR)
}

impl Backend {
    pub(crate) async fn transaction(&self) -> Result<Transaction<'_>, StoreError> {
        let session = self.causal_session().await?;
        let now = Instant::now();
        Ok(Transaction {
            store: self,
            session: Box::new(session),
            deadline: now + RETRY_TIME,
            next_check: now + CHECK_INTERVAL,
            backoff: MIN_BACKOFF,
        })
    }

    /// Runs a write outside a transaction, and aborts abandoned transactions while it waits.
    pub(crate) async fn unblock<F: Future>(&self, write: F) -> F::Output {
        let mut write = pin!(write);
        loop {
            if let Ok(output) = timeout(CHECK_INTERVAL, &mut write).await {
                return output;
            }
            self.abort_abandoned();
        }
    }

    /// Aborts the transactions of this store's crashed or paused nodes, whose documents the server
    /// would keep locked for a minute. The server spares a transaction that has begun to commit.
    fn abort_abandoned(&self) {
        let store = self.clone();
        self.shared.abort.start(async move {
            if let Err(error) = Box::pin(store.kill_idle_sessions()).await {
                tracing::warn!(error = %error.kind, "failed to abort abandoned MongoDB transactions");
            }
        });
    }

    /// Aborts a transaction that may be waiting for a failed shard, with locks on the others.
    pub(crate) async fn kill_during_outage(&self, session: Document) {
        if self.routes().has_outage() {
            // This takes effect on the other shards, although it fails.
            drop(self.kill_sessions(vec![session]).await);
        }
    }

    async fn kill_sessions(&self, sessions: Vec<Document>) -> Result<(), Error> {
        // An empty list would select all sessions of the user.
        if !sessions.is_empty() {
            let kill =
                doc! { "killSessions": sessions, "maxTimeMS": int(CHECK_INTERVAL.as_millis()) };
            self.client.database("admin").run_command(kill).await?;
        }
        Ok(())
    }

    async fn kill_idle_sessions(&self) -> Result<(), Error> {
        // To a shard, a router's sessions belong to another user. Listing those takes the privilege
        // `inprog`. Without it, a user still sees its own sessions on the router that it asks.
        // That list is also available while a shard is down.
        match self
            .kill_listed_sessions(doc! { "idleSessions": true, "allUsers": self.is_sharded })
            .await
        {
            Err(error) if code(&error) == Some(UNAUTHORIZED) || is_expired(&error) => {}
            result => return result,
        }
        self.kill_listed_sessions(doc! { "idleSessions": true, "localOps": true })
            .await
    }

    async fn kill_listed_sessions(&self, scope: Document) -> Result<(), Error> {
        let admin = self.client.database("admin");
        let database = hex::encode(self.database.name());
        // A node that was killed for the upgrade can have left a transaction, with its locks.
        let driver = format!(r"\|({DRIVER_NAME}|{EARLIER_DRIVER_NAME})/{database}$");
        let filter = doc! {
            "type": "idleSession",
            "clientMetadata.driver.name": { "$regex": driver },
            "transaction.timeInactiveMicros": { "$gt": int(ABANDONED_AFTER.as_micros()) },
        };
        let pipeline = [
            doc! { "$currentOp": scope },
            doc! { "$match": filter },
            doc! { "$project": { "_id": 0, "id": "$lsid.id" } },
        ];
        let cursor = admin
            .aggregate(pipeline)
            .read_concern(ReadConcern::local())
            .max_time(CHECK_INTERVAL)
            .await?;
        self.kill_sessions(cursor.try_collect().await?).await
    }
}
