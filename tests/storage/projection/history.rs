//! Rebuilds, new projections and queries after events were deleted.

use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::{StoreError, StoreSource};
use akt::projection::EventStream;
use futures_util::stream::BoxStream;

use crate::projection::fixtures::*;
use crate::projection::sql::postgres;

/// The number of events that a runner reads at once.
const PROJECTION_BATCH: usize = 4096;

#[grain(key = u64, name = "Meter", durable(events = u64, snapshot_every = 10, keep_events = 1))]
#[derive(Default)]
struct Meter {
    sum: u64,
}

#[handlers]
impl Meter {
    #[handler]
    pub fn add(&self, amount: u64, ctx: &mut Ctx<Self>) {
        ctx.emit(amount);
    }

    #[on(event)]
    fn apply(&mut self, amount: u64) {
        self.sum += amount;
    }
}

fn summing(name: &'static str, sum: &Arc<AtomicU64>) -> Projection<u64, u64> {
    let added = sum.clone();
    let cleared = sum.clone();
    let projection = Projection::new(name, Feed::events::<Meter>(), move |event, _| {
        added.fetch_add(event.value, SeqCst);
        async { Ok(()) }
    });
    projection.setup(move |_| {
        cleared.store(0, SeqCst);
        async { Ok(()) }
    })
}

fn with_setup<K: GrainKey, T: 'static>(projection: Projection<K, T>) -> Projection<K, T> {
    projection.setup(|_| async { Ok(()) })
}

async fn is_incomplete(projection: &ProjectionHandle) -> bool {
    caught_up(projection).await;
    projection.status().await.unwrap().is_incomplete
}

async fn is_refused(projection: &ProjectionHandle) -> bool {
    match projection.rebuild().await {
        Ok(()) => false,
        Err(ProjectionError::HistoryDeleted { .. }) => true,
        Err(error) => panic!("{error}"),
    }
}

/// Returns the number of each event, and the range or the count that each `EventsDeleted` names.
async fn outline<K, T>(events: BoxStream<'_, Result<Event<K, T>, StoreError>>) -> Vec<String> {
    let items = events.map(|item| match item {
        Ok(event) => event.number.to_string(),
        Err(error) => {
            assert_eq!(error.kind(), StoreErrorKind::EventsDeleted, "{error}");
            let text = error.to_string();
            let (_, range) = text.split_once("no longer has ").unwrap();
            let range = range.trim_start_matches("events ");
            range.split_once(';').unwrap().0.to_owned()
        }
    });
    soon(items.collect::<Vec<_>>()).await
}

#[tokio::test(start_paused = true)]
async fn entity_query_reports_the_deleted_events_that_it_has_missed() {
    let node = builder("memory:").grain::<Meter>().start().await.unwrap();
    for _ in 0..11 {
        node.grain::<Meter>(1).add(1).await.unwrap();
    }
    let meters = Feed::events::<Meter>();
    for (after, expected) in [
        (3, &["4 to 9", "10", "11"][..]),
        (8, &["9 to 9", "10", "11"][..]),
        (9, &["10", "11"][..]),
        (0, &["10", "11"][..]),
    ] {
        let history = meters.entity_history(node.system(), &1, after);
        assert_eq!(outline(history).await, expected);
        let live = meters.entity_live(node.system(), &1, after);
        assert_eq!(outline(live.take(expected.len()).boxed()).await, expected);
    }

    // No event remains to show the gap, until the grain is used again.
    let history = |after| outline(accounts().entity_history(node.system(), &"a".into(), after));
    deposit(&node, "a", [1, 2, 3]).await;
    let mut live = accounts().entity_live(node.system(), &"a".into(), 0);
    assert_eq!(outline((&mut live).take(3).boxed()).await, ["1", "2", "3"]);
    deposit(&node, "a", [4]).await;
    node.grain::<Account>("a".into()).close().await.unwrap();
    assert_eq!(history(1).await, ["2 to 4"]);
    deposit(&node, "a", [5]).await;
    assert_eq!(history(1).await, ["2 to 4", "5"]);
    assert_eq!(outline(live.take(2).boxed()).await, ["4 to 4", "5"]);
}

#[tokio::test(start_paused = true)]
async fn entity_query_that_has_missed_nothing_reports_no_deletion() {
    let node = builder("memory:").start().await.unwrap();
    let history = |after| outline(accounts().entity_history(node.system(), &"a".into(), after));
    deposit(&node, "a", [1, 2]).await;
    node.grain::<Account>("a".into()).close().await.unwrap();
    for after in [0, 2, 7] {
        assert!(history(after).await.is_empty());
    }
    deposit(&node, "a", [3]).await;
    for after in [0, 2] {
        assert_eq!(history(after).await, ["3"]);
    }

    for text in ["a", "b", "c"] {
        node.grain::<Label>(1).set(Some(text.into())).await.unwrap();
    }
    let states = Feed::states::<Label>().entity_history(node.system(), &1, 1);
    assert_eq!(outline(states).await, ["3"]);
}

#[tokio::test]
async fn live_query_of_a_kind_reports_only_the_events_that_it_has_missed() {
    let (_folder, url) = sqlite();
    for url in ["memory:", &url] {
        let node = builder(url).grain::<Meter>().start().await.unwrap();
        let close = async || node.grain::<Account>("a".into()).close().await.unwrap();
        let next =
            async |live: &mut EventStream<_, _>, count| outline(live.take(count).boxed()).await;

        // The query begins with the events that remain.
        deposit(&node, "a", [1, 2]).await;
        close().await;
        deposit(&node, "a", [3]).await;
        let mut live = accounts().live(node.system(), Offset::START);
        assert_eq!(next(&mut live, 1).await, ["3"]);

        // It has read the events that are deleted.
        close().await;
        deposit(&node, "a", [4]).await;
        assert_eq!(next(&mut live, 1).await, ["4"]);

        // No later event shows the gap.
        deposit(&node, "a", [5]).await;
        close().await;
        assert_eq!(next(&mut live, 1).await, ["1 of its new events"]);
        deposit(&node, "a", [6]).await;
        assert_eq!(next(&mut live, 1).await, ["6"]);

        // A snapshot deletes events too.
        let add = async || node.grain::<Meter>(1).add(1).await.unwrap();
        let mut meters = Feed::events::<Meter>().live(node.system(), Offset::START);
        add().await;
        assert_eq!(outline((&mut meters).take(1).boxed()).await, ["1"]);
        for _ in 2..=10 {
            add().await;
        }
        // The query may find the deleted events in several reads.
        let errors = meters.take_while(|item| std::future::ready(item.is_err()));
        let count = |text: &String| text.split_once(' ').unwrap().0.parse::<u64>().unwrap();
        assert_eq!(
            outline(errors.boxed()).await.iter().map(count).sum::<u64>(),
            8
        );

        // A state change replaces the earlier ones.
        let set = async |text: &str| node.grain::<Label>(1).set(Some(text.into())).await.unwrap();
        let mut states = Feed::states::<Label>().live(node.system(), Offset::START);
        set("a").await;
        assert_eq!(outline((&mut states).take(1).boxed()).await, ["1"]);
        set("b").await;
        set("c").await;
        assert_eq!(outline(states.take(1).boxed()).await, ["3"]);
        node.shutdown().await;
    }
}

async fn check_keep_events(node: &Node) {
    let sum = Arc::new(AtomicU64::new(0));
    let add = async |count| {
        for _ in 0..count {
            node.grain::<Meter>(1).add(10).await.unwrap();
        }
    };
    let projection = summing("p", &sum).start(node.cluster()).await.unwrap();
    add(9).await;
    caught_up(&projection).await;
    projection.rebuild().await.unwrap();
    assert!(!is_incomplete(&projection).await);
    assert_eq!(sum.load(SeqCst), 90);

    // The snapshot deletes nine events, which the projection has read.
    add(1).await;
    let refusal = ProjectionError::HistoryDeleted {
        name: "p".into(),
        kind: "Meter".into(),
    };
    assert_eq!(projection.rebuild().await, Err(refusal));
    assert!(!is_incomplete(&projection).await);
    assert_eq!(sum.load(SeqCst), 100);

    projection.force_rebuild().await.unwrap();
    assert!(is_incomplete(&projection).await);
    assert_eq!(sum.load(SeqCst), 10);
    assert_eq!(metric(node, "incomplete"), 1);

    let new = summing("new", &sum).start(node.cluster()).await.unwrap();
    assert!(is_incomplete(&new).await);
    assert!(last_error(&new.status().await.unwrap()).contains("incomplete"));
    let late = summing("late", &sum).start_at_end();
    let late = late.start(node.cluster()).await.unwrap();
    assert!(!is_incomplete(&late).await);
    assert!(is_refused(&late).await);
}

async fn check_state_changes(node: &Node, other: &Node) {
    for (key, text) in [(1, Some("a")), (1, Some("b")), (2, Some("c")), (2, None)] {
        node.grain::<Label>(key)
            .set(text.map(str::to_owned))
            .await
            .unwrap();
    }
    let labels = Projection::new("labels", Feed::states::<Label>(), |_, _| async { Ok(()) });
    let labels = with_setup(labels).start(node.cluster()).await.unwrap();
    for _ in 0..2 {
        assert!(!is_refused(&other.projection("labels")).await);
    }
    assert!(!is_incomplete(&labels).await);
}

async fn check_erasure_and_deletion(node: &Node) {
    let start = async |name| {
        let projection = Projection::new(name, accounts(), |_, _| async { Ok(()) });
        with_setup(projection).start(node.cluster()).await.unwrap()
    };
    join_all(["a", "b"].map(|key| deposit(node, key, [1, 2]))).await;
    node.erase::<Account>("a".into()).await.unwrap();
    deposit(node, "a", [3]).await;
    let projection = start("accounts").await;
    assert!(!is_refused(&projection).await);
    assert!(!is_incomplete(&projection).await);

    // These events only expire, because the paused projection has not read them.
    projection.pause().await.unwrap();
    deposit(node, "c", [4]).await;
    node.grain::<Account>("c".into()).close().await.unwrap();
    assert!(is_refused(&projection).await);
    assert!(!is_incomplete(&start("in-time").await).await);

    node.grain::<Account>("b".into()).close().await.unwrap();
    assert!(is_incomplete(&start("too-late").await).await);
}

async fn check_all(store: impl Into<StoreSource> + Clone) {
    let keys = MemoryKeyStore::new();
    let start = async || {
        let master = MasterKey::from_hex(&"7b".repeat(32)).unwrap();
        let builder = builder(store.clone()).encryption(Encryption::new(master, keys.clone()));
        let builder = builder.exclusive_store(false).grain::<Meter>();
        builder.start().await.unwrap()
    };
    let node = start().await;
    let other = start().await;
    check_keep_events(&node).await;
    check_state_changes(&node, &other).await;
    check_erasure_and_deletion(&node).await;
    node.shutdown().await;
    other.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn deleted_events_are_detected_in_memory() {
    check_all(MemoryStore::new()).await;
}

#[tokio::test]
async fn deleted_events_are_detected_on_sqlite() {
    let (_folder, url) = sqlite();
    check_all(url).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn deleted_events_are_detected_on_postgres() {
    check_all(postgres("history").await).await;
}

#[tokio::test(start_paused = true)]
async fn deleted_events_are_detected_after_the_first_page_of_entities() {
    let store = MemoryStore::new();
    for key in 0..PROJECTION_BATCH {
        append_raw(&store, &format!("{key:04}"), b"").await;
    }
    let (node, projection) = start(store, with_setup(Seen::default().projection())).await;
    deposit(&node, "last", [1]).await;
    assert!(!is_refused(&projection).await);
    node.grain::<Account>("last".into()).close().await.unwrap();
    assert!(is_refused(&projection).await);
}
