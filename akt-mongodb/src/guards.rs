//! Waits for the commits that may have missed a change to an index or a projection.
//!
//! A commit may have taken its snapshot before such a change. So it also writes one of many *guard*
//! documents, and [`Backend::wait_for_writers`] writes all of them. If the commit writes its guard
//! first, that call waits for it. Otherwise, the commit conflicts, and is repeated with a new snapshot.
//!
//! A store runs one such *round* at a time, and its callers share rounds. The server continues a write
//! whose caller has timed out, so a round for each retry would keep a busy server from recovering.
//! A round can also outlast the timeout, so a retry must be able to use the round of an earlier attempt.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use akt::persistence::StoreError;
use akt::persistence::StoreErrorKind::OutcomeUnknown;
use akt::persistence::store::SLICES;
use mongodb::bson::{Bson, Document, doc};
use mongodb::options::WriteModel;
use tokio::sync::Mutex;

use crate::backend::Backend;
use crate::error::{DUPLICATE_KEY, TIME_EXPIRED, is_expired, unavailable, write_error};
use crate::layout;
use crate::operation::run_to_completion;
use crate::query::Query;

/// Enough that two running commits seldom share a guard. It is part of the stored format.
const GUARDS_PER_SLICE: u64 = 32;

/// A guard remembers this many rounds. One that more have overtaken writes the guard again.
const KEPT_MARKS: i32 = 32;

/// The server ends a statement after this time, and the round continues with the remaining guards.
const STATEMENT_TIME: Duration = Duration::from_secs(60);

/// The number of a round. They start at 1.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(crate) struct Round(u64);

#[derive(Default)]
pub(crate) struct Rounds {
    started: AtomicU64,
    last_complete: AtomicU64,
    /// The running round holds this lock, so rounds complete in order.
    running: Arc<Mutex<()>>,
}

impl Rounds {
    /// Returns the first round that starts after this call. A running one has already passed some guards.
    pub(crate) fn next(&self) -> Round {
        Round(self.started.load(Ordering::SeqCst) + 1)
    }

    fn has_reached(&self, round: Round) -> bool {
        Round(self.last_complete.load(Ordering::SeqCst)) >= round
    }

    fn complete(&self, round: Round) {
        self.last_complete.store(round.0, Ordering::SeqCst);
    }

    fn start(&self) -> Round {
        Round(self.started.fetch_add(1, Ordering::SeqCst) + 1)
    }
}

impl Backend {
    /// Returns the write of a guard, and avoids those that a failed shard has left locked.
    pub(crate) async fn guard_model(&self, slice: u16) -> WriteModel {
        let mut id = String::new();
        for _ in 0..GUARDS_PER_SLICE {
            let number = self.shared.next_guard.fetch_add(1, Ordering::Relaxed);
            id = layout::guard_id(slice, number % GUARDS_PER_SLICE);
            self.shared.monitor.test_locks([id.clone()].into()).await;
            if !self.routes().locked.contains(&id) {
                break;
            }
        }
        self.lock_model(id)
    }

    /// Returns once no write can commit with a snapshot from before this call.
    pub(crate) async fn wait_for_writers(&self) -> Result<(), StoreError> {
        self.wait_for_round(self.shared.rounds.next()).await
    }

    /// Returns once `needed` or a later round is complete, and runs one if necessary.
    pub(crate) async fn wait_for_round(&self, needed: Round) -> Result<(), StoreError> {
        let rounds = &self.shared.rounds;
        if rounds.has_reached(needed) {
            return Ok(());
        }
        let running = Arc::clone(&rounds.running).lock_owned().await;
        if rounds.has_reached(needed) {
            return Ok(());
        }
        let round = rounds.start();
        debug_assert!(round >= needed);
        let store = self.clone();
        run_to_completion(async move {
            Box::pin(store.mark_all_guards()).await?;
            store.shared.rounds.complete(round);
            drop(running);
            Ok(())
        })
        .await
    }

    async fn mark_all_guards(&self) -> Result<(), StoreError> {
        let mark = getrandom::u64().map_err(unavailable)?.cast_signed();
        let mut unmarked = BTreeSet::new();
        for slice in 0..SLICES {
            unmarked.extend((0..GUARDS_PER_SLICE).map(|number| layout::guard_id(slice, number)));
        }
        loop {
            for guard in self.mark_guards(&unmarked, mark).await? {
                unmarked.remove(layout::text(&guard, "_id")?);
            }
            if unmarked.is_empty() {
                return Ok(());
            }
            self.create_guards(&unmarked).await?;
        }
    }

    /// Writes the guards, and returns those that have `mark`. A write of many documents skips those
    /// that do not exist, and may skip those that move to another shard.
    ///
    /// It must be one statement. One for each guard can outlast the store's timeout on a busy server.
    /// It would also enter the history of retryable writes, which a range move copies entry by entry.
    async fn mark_guards(
        &self,
        ids: &BTreeSet<String>,
        mark: i64,
    ) -> Result<Vec<Document>, StoreError> {
        let mut filter = doc! { "_id": { "$in": Vec::from_iter(ids) } };
        let update = doc! { "$push": { "marks": { "$each": [mark], "$slice": -KEPT_MARKS } } };
        // As a transaction, this would always conflict with some commit.
        let statement = doc! { "q": filter.clone(), "u": update, "multi": true };
        self.write_guards(doc! { "update": layout::DATA, "updates": [statement] })
            .await?;

        filter.insert("marks", mark);
        let marked = Query::new(layout::BY_ID, filter).fields(doc! { "_id": 1 });
        self.fetch(marked.max_time(STATEMENT_TIME)).await
    }

    /// Inserts those of the guards that do not exist.
    async fn create_guards(&self, ids: &BTreeSet<String>) -> Result<(), StoreError> {
        let guards: Vec<_> = ids.iter().map(|id| doc! { "_id": id }).collect();
        self.write_guards(doc! { "insert": layout::DATA, "documents": guards })
            .await
    }

    /// Runs a write that may apply only in part. The driver's own methods cannot set `maxTimeMS`.
    async fn write_guards(&self, mut command: Document) -> Result<(), StoreError> {
        command.extend(doc! {
            "ordered": false,
            "writeConcern": { "w": "majority", "j": true },
            "maxTimeMS": layout::int(STATEMENT_TIME.as_millis()),
        });
        let write = self.database.run_command(command).into_future();
        let reply = match self.unblock(write).await {
            Err(error) if is_expired(&error) => return Ok(()),
            result => result.map_err(write_error)?,
        };
        let errors = reply.get_array("writeErrors").into_iter().flatten();
        for error in errors
            .chain(reply.get("writeConcernError"))
            .filter_map(Bson::as_document)
        {
            if !matches!(error.get_i32("code"), Ok(DUPLICATE_KEY | TIME_EXPIRED)) {
                return Err(StoreError::new(OutcomeUnknown, error));
            }
        }
        Ok(())
    }
}
