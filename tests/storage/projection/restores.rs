//! A store that goes back in time while a batch is running.

use std::path::Path;

use akt::persistence::StoreSource;
use akt::persistence::store::StoreFuture;
use akt_tests::support::Warnings;
use akt_tests::wrapper::{Hooks, Wrapper};
use rusqlite::backup::Progress;
use rusqlite::{Connection, MAIN_DB};
use tokio::sync::{Notify, watch};

use crate::projection::fixtures::*;

const LOST: u64 = 2;

const REBUILD: &str = "rebuild the projection";

#[tokio::test(start_paused = true)]
async fn event_at_a_lost_position_is_handled() {
    check_lost_position(Into::into).await;
}

#[tokio::test(start_paused = true)]
async fn event_at_a_lost_position_is_handled_without_timelines() {
    check_lost_position(without_timelines).await;
}

fn without_timelines(store: MemoryStore) -> StoreSource {
    Wrapper::new(Arc::new(store), NoTimeline).into()
}

const SOURCES: [fn(MemoryStore) -> StoreSource; 2] = [Into::into, without_timelines];

struct NoTimeline;

impl Hooks for NoTimeline {
    fn timeline<'a>(&'a self, _: &'a dyn Store) -> StoreFuture<'a, Option<u64>> {
        Box::pin(async { Ok(None) })
    }
}

async fn check_lost_position(source: fn(MemoryStore) -> StoreSource) {
    // The restore comes before the check of the batch, before its commit, and after its commit.
    for delay in [50, 150, 250] {
        let store = MemoryStore::new();
        let seen = Seen::default();
        let handling = Arc::new(Notify::new());
        let notify = Arc::clone(&handling);
        let projection = seen.unless(move |event| {
            if amount(event) == LOST {
                notify.notify_one();
            }
            false
        });
        let (node, projection) = start(source(store.clone()), projection).await;
        deposit(&node, "a", [1]).await;
        caught_up(&projection).await;
        let backup = store.backup();

        store.inject(Fault::Slow(Duration::from_millis(100)));
        deposit(&node, "a", [LOST]).await;
        soon(handling.notified()).await;
        pass(Duration::from_millis(delay)).await;
        let warnings = Warnings::capture();
        store.restore(&backup);
        pass(secs(30)).await;
        // A restore after the commit also undoes what the handler has written to the store.
        if delay < 250 {
            let log = warnings.take();
            assert_eq!(log.matches(REBUILD).count(), 1, "after {delay} ms: {log}");
        }

        // If the grain has not noticed the restore yet, a failed write makes it reload.
        let account = node.grain::<Account>("a".to_owned());
        if account.emit(vec![Change::Deposited(3)]).await.is_err() {
            pass(secs(30)).await;
            deposit(&node, "a", [3]).await;
        }
        caught_up(&projection).await;
        assert_eq!(seen.of("a"), [1, LOST, 3], "after {delay} ms");
    }
}

/// A store that loses the first write to a label just after acknowledging it.
#[derive(Clone, Default)]
struct Failover {
    store: MemoryStore,
    has_happened: Arc<AtomicBool>,
}

impl Failover {
    async fn set_label(self, system: ActorSystem) -> Result<(), akt::projection::BoxError> {
        let backup = self.store.backup();
        let label = system.grain::<Label>(1);
        label
            .set(Some("set".into()))
            .idempotency_key("once")
            .await?;
        if !self.has_happened.swap(true, SeqCst) {
            self.store.restore(&backup);
        }
        Ok(())
    }
}

async fn check_label(store: StoreSource, projection: Projection<String, Change>) {
    let warnings = Warnings::capture();
    let (node, projection) = start(store, projection).await;
    pass(secs(30)).await;
    deposit(&node, "a", [1]).await;
    pass(secs(30)).await;
    caught_up(&projection).await;
    assert_eq!(node.grain::<Label>(1).get().await.unwrap(), "set");
    assert!(!warnings.take().contains(REBUILD), "no event was lost");
}

#[tokio::test(start_paused = true)]
async fn lost_effect_of_a_handler_is_repeated() {
    for source in SOURCES {
        let failover = Failover::default();
        let store = source(failover.store.clone());
        let projection = Projection::new("p", accounts(), move |_, system| {
            failover.clone().set_label(system)
        });
        check_label(store, projection).await;
    }
}

#[tokio::test(start_paused = true)]
async fn lost_effect_of_the_setup_is_repeated() {
    for source in SOURCES {
        let failover = Failover::default();
        let store = source(failover.store.clone());
        let projection = Seen::default().projection();
        let projection = projection.setup(move |system| failover.clone().set_label(system));
        check_label(store, projection).await;
    }
}

/// The only write between the backup and the restore.
#[derive(Debug, Clone, Copy, PartialEq)]
enum LostWrite {
    /// The slow handler's own, to a grain on this node.
    Grain,
    /// The offset of another slice.
    Offset,
    /// The record, for a failure in another slice.
    Record,
}

#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Phase {
    Started,
    BackedUp,
    Finishing,
}

/// Returns how often a handler completes that is running from before a backup until `delay` after its restore.
async fn slow_handler_runs(write: LostWrite, restores: bool, delay: Duration) -> usize {
    let seen = Seen::default();
    let (phase, receiver) = watch::channel(Phase::Started);
    let handled = seen.clone();
    let projection = Projection::new("p", accounts(), move |event, system| {
        let handled = handled.clone();
        let mut phase = receiver.clone();
        async move {
            phase.wait_for(|now| *now >= Phase::BackedUp).await?;
            if event.key == "slow" {
                if write == LostWrite::Grain {
                    system.grain::<Label>(1).set(Some("set".into())).await?;
                }
                phase.wait_for(|now| *now == Phase::Finishing).await?;
            } else if write == LostWrite::Record && *phase.borrow() != Phase::Finishing {
                return Err("bad luck".into());
            }
            handled.add(&event);
            Ok(())
        }
    });
    let store = MemoryStore::new();
    let (node, projection) = start(without_timelines(store.clone()), projection).await;
    deposit(&node, "slow", [1]).await;
    if write != LostWrite::Grain {
        let mut keys = ["a", "b", "c"].into_iter();
        let other = keys.find(|key| entity(key).slice() != entity("slow").slice());
        deposit(&node, other.unwrap(), [1]).await;
    }
    pass(secs(2)).await;

    let backup = store.backup();
    phase.send_replace(Phase::BackedUp);
    pass(Duration::from_millis(1100)).await;
    if restores {
        store.restore(&backup);
    }
    pass(delay).await;
    phase.send_replace(Phase::Finishing);
    pass(secs(15)).await;
    caught_up(&projection).await;
    node.shutdown().await;
    seen.of("slow").len()
}

#[tokio::test(start_paused = true)]
async fn handler_that_spans_a_restore_is_repeated_without_timelines() {
    for write in [LostWrite::Grain, LostWrite::Offset, LostWrite::Record] {
        // The restore is first noticed by the commit, or by a periodic check.
        for delay in [Duration::ZERO, secs(2)] {
            let runs = slow_handler_runs(write, true, delay).await;
            assert!(runs > 1, "{write:?}, after {delay:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn handler_that_spans_only_a_backup_is_not_repeated() {
    for write in [LostWrite::Grain, LostWrite::Offset, LostWrite::Record] {
        let runs = slow_handler_runs(write, false, Duration::ZERO).await;
        assert_eq!(runs, 1, "{write:?}");
    }
}

/// What happens to an SQLite file while a handler runs.
#[derive(Debug, Clone, Copy, PartialEq)]
enum FileChange {
    Backup,
    Restore,
    /// The backup is from `VACUUM INTO`, which moves the tables to other pages.
    RestoreOfCompactedCopy,
    NewTable,
    /// In every run of the handler.
    RecreatedTable,
}

impl FileChange {
    fn is_restore(self) -> bool {
        matches!(self, Self::Restore | Self::RestoreOfCompactedCopy)
    }
}

/// Inserts a row, which stands for a write by another node: the projection's node cannot see its loss.
fn insert_during(change: FileChange, folder: &Path, is_first_run: bool) -> rusqlite::Result<()> {
    const NO_PROGRESS: Option<fn(Progress)> = None;
    let mut db = Connection::open(folder.join("store.db"))?;
    let copy = folder.join("copy.db");
    match change {
        FileChange::RecreatedTable => {
            db.execute_batch("DROP TABLE effects; CREATE TABLE effects (id INT)")?;
        }
        _ if !is_first_run => {}
        FileChange::Backup | FileChange::Restore => db.backup(MAIN_DB, &copy, NO_PROGRESS)?,
        FileChange::RestoreOfCompactedCopy => {
            db.execute("VACUUM INTO ?", [copy.to_str()])?;
        }
        FileChange::NewTable => db.execute_batch("CREATE TABLE other (id INT)")?,
    }

    db.execute_batch("INSERT INTO effects VALUES (1)")?;
    if is_first_run && change.is_restore() {
        db.restore(MAIN_DB, &copy, NO_PROGRESS)?;
    }
    Ok(())
}

#[tokio::test]
async fn handler_on_sqlite_is_repeated_only_if_it_spans_a_restore() {
    use FileChange::*;
    for change in [
        Backup,
        Restore,
        RestoreOfCompactedCopy,
        NewTable,
        RecreatedTable,
    ] {
        let (folder, url) = sqlite();
        let runs = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&runs);
        let path = folder.path().to_owned();
        let projection = Projection::new("p", accounts(), move |_, _| {
            let is_first_run = counter.fetch_add(1, SeqCst) == 0;
            let path = path.clone();
            let insert = move || insert_during(change, &path, is_first_run);
            async move { Ok(tokio::task::spawn_blocking(insert).await??) }
        });
        let projection = projection.setup_sql(["CREATE TABLE effects (id INT)"]);
        let (node, projection) = start(url, projection).await;
        deposit(&node, "a", [1]).await;
        caught_up(&projection).await;

        let projections = node.projections();
        let rows = projections.query("SELECT DISTINCT id FROM effects", ());
        assert_eq!(rows.await.unwrap().len(), 1, "{change:?}");
        assert_eq!(runs.load(SeqCst) > 1, change.is_restore(), "{change:?}");
        node.shutdown().await;
    }
}
