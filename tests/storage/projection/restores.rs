//! A store that goes back in time while a batch is running.

use akt::persistence::StoreSource;
use akt::persistence::store::StoreFuture;
use akt_tests::support::Warnings;
use akt_tests::wrapper::{Hooks, Wrapper};
use tokio::sync::Notify;

use crate::projection::fixtures::*;

const LOST: u64 = 2;

const REBUILD: &str = "rebuild the projection";

#[tokio::test(start_paused = true)]
async fn event_at_a_lost_position_is_handled() {
    check_lost_position(Into::into).await;
}

#[tokio::test(start_paused = true)]
async fn event_at_a_lost_position_is_handled_without_timelines() {
    check_lost_position(|store| Wrapper::new(Arc::new(store), NoTimeline).into()).await;
}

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

async fn check_label(store: MemoryStore, projection: Projection<String, Change>) {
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
    let failover = Failover::default();
    let store = failover.store.clone();
    let projection = Projection::new("p", accounts(), move |_, system| {
        failover.clone().set_label(system)
    });
    check_label(store, projection).await;
}

#[tokio::test(start_paused = true)]
async fn lost_effect_of_the_setup_is_repeated() {
    let failover = Failover::default();
    let store = failover.store.clone();
    let projection = Seen::default().projection();
    let projection = projection.setup(move |system| failover.clone().set_label(system));
    check_label(store, projection).await;
}
