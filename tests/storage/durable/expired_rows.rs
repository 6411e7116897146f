//! Views do not store a deleted grain again when its empty row expires.

use akt::actor::SendFault;
use akt::grain::GrainKind;
use akt::grain::live::LiveView;
use akt::testkit::sim::Simulation;

use crate::durable::fixtures::*;

const LIFETIME: u64 = 16;

const STORES_AT_START: u8 = 0;
const STORES_AT_STOP: u8 = 1;
const STORES_FROM_TIMER: u8 = 2;
const HOOKS: [u8; 3] = [STORES_AT_START, STORES_AT_STOP, STORES_FROM_TIMER];

/// Its key selects how it changes its state without a call.
#[grain(key = u8, name = "Visits", durable, idle = "3s")]
#[derive(Default)]
struct Visits(u64);

#[handlers]
impl Visits {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        match *ctx.key::<u8>() {
            STORES_AT_START => self.0 += 1,
            STORES_FROM_TIMER => ctx.timer("visit").after(secs(1), |me| me.add()),
            _ => {}
        }
    }

    #[on(stop)]
    fn stop(&mut self, ctx: &mut Ctx<Self>) {
        self.0 += u64::from(*ctx.key() == STORES_AT_STOP);
    }

    #[handler]
    pub fn add(&mut self) {
        self.0 += 1;
    }

    #[handler]
    pub fn count(&self) -> u64 {
        self.0
    }
}

fn expiring() -> GrainKind<Visits> {
    GrainKind::<Visits>::default().expire_after(secs(LIFETIME))
}

async fn expiring_node(store: &MemoryStore) -> Node {
    let builder = builder(store.clone()).grain_kind(expiring());
    builder.start().await.unwrap()
}

async fn is_stored(node: &Node, key: u8) -> bool {
    let entity = node.stored::<Visits>().entity(&key).unwrap();
    entity.exists().await.unwrap()
}

async fn purge(node: &Node, key: u8) {
    let entity = node.stored::<Visits>().entity(&key).unwrap();
    entity.purge().await.unwrap();
}

async fn has_rows(store: &MemoryStore) -> bool {
    let rows = store.list("Visits", &[], 1);
    !rows.await.unwrap().is_empty()
}

async fn assert_ends_as_deleted(mut view: LiveView<u64>) {
    // After a whole lifetime, the view of a grain that was stored again would end in the same way.
    let end = tokio::time::timeout(secs(LIFETIME / 2), async {
        loop {
            if let Some(Err(error)) = view.recv().await {
                break error;
            }
        }
    });
    assert_eq!(end.await, Ok(AskError::NotSent(SendFault::GrainDeleted)));
}

/// A page that reconnects looks like a new subscriber.
#[tokio::test(start_paused = true)]
async fn row_stays_while_new_views_keep_coming() {
    for key in HOOKS {
        let store = MemoryStore::new();
        let node = expiring_node(&store).await;
        let visits = node.grain::<Visits>(key);
        visits.add().await.unwrap();
        purge(&node, key).await;
        for _ in 0..LIFETIME {
            assert_ends_as_deleted(visits.count().watch()).await;
            pass(LIFETIME / 2).await;
            assert!(!is_stored(&node, key).await);
        }
        pass(2 * LIFETIME).await;
        assert!(!has_rows(&store).await);
    }
}

#[test]
fn view_that_missed_the_purge_and_the_removal_of_the_row_stores_nothing() {
    for key in HOOKS {
        let mut sim = Simulation::new(1, 2, |index, node| match index {
            0 => node,
            _ => node.grain_kind(expiring()),
        });
        sim.start_all();
        let view = sim.run_on(0, move |node| async move {
            let visits = node.grain::<Visits>(key);
            visits.add().await.unwrap();
            let mut view = visits.count().watch();
            view.recv().await.unwrap().unwrap();
            view
        });
        // This interrupts the subscription, which is renewed only when the view is polled.
        sim.shutdown(1);
        sim.start_all();
        let store = sim.store(1).clone();
        sim.run_on(1, move |node| async move {
            purge(&node, key).await;
            pass(2 * LIFETIME).await;
            assert!(!has_rows(&store).await);
        });
        sim.run_on(0, |_| assert_ends_as_deleted(view));
        sim.run_for(secs(5));
        assert!(!sim.run_on(1, move |node| async move { is_stored(&node, key).await }));
    }
}

/// The grain is active when its row is removed, and a slow store delays the end of the view.
#[tokio::test(start_paused = true)]
async fn view_that_is_open_when_the_row_is_removed_stores_nothing() {
    let store = MemoryStore::new();
    let kind = GrainKind::<Visits>::default().expire_after(secs(1));
    let node = builder(store.clone()).grain_kind(kind);
    let node = node.start().await.unwrap();
    store.inject(Fault::Slow(secs(1) / 100));
    let visits = node.grain::<Visits>(STORES_AT_STOP);
    visits.add().await.unwrap();
    purge(&node, STORES_AT_STOP).await;
    assert_ends_as_deleted(visits.count().watch()).await;
    for _ in 0..50 {
        assert!(!has_rows(&store).await);
        tokio::time::sleep(secs(1) / 10).await;
    }
}

#[tokio::test(start_paused = true)]
async fn first_view_or_a_call_stores_a_grain_without_a_row() {
    for key in HOOKS {
        let store = MemoryStore::new();
        let node = expiring_node(&store).await;
        let visits = node.grain::<Visits>(key);
        let mut view = visits.count().watch();
        while view.recv().await.unwrap().unwrap() == 0 {}
        assert!(is_stored(&node, key).await);

        drop(view);
        pass(4 * LIFETIME).await;
        assert!(!has_rows(&store).await);
        visits.add().await.unwrap();
        assert!(is_stored(&node, key).await);
    }
}

#[test]
fn renewed_view_follows_a_grain_that_was_never_stored() {
    const STORES_NOTHING: u8 = 3;
    let mut sim = Simulation::new(1, 2, |index, node| match index {
        0 => node,
        _ => node.grain_kind(expiring()),
    });
    sim.start_all();
    let mut view = sim.run_on(0, |node| async move {
        let mut view = node.grain::<Visits>(STORES_NOTHING).count().watch();
        assert_eq!(view.recv().await, Some(Ok(0)));
        view
    });
    sim.shutdown(1);
    sim.start_all();
    sim.run_on(0, |node| async move {
        assert!(tokio::time::timeout(secs(2), view.recv()).await.is_err());
        node.grain::<Visits>(STORES_NOTHING).add().await.unwrap();
        assert_eq!(view.recv().await, Some(Ok(1)));
    });
}
