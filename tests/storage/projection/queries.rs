//! Historical and live queries.

use std::time::SystemTime;

use akt::persistence::store::{StoreFuture, StoreProfile};
use akt::stream::{Source, sink};
use akt_tests::wrapper::{Hooks, Observer, Wrapper};

use crate::projection::fixtures::*;

fn ids(events: &[AccountEvent]) -> Vec<(&str, u64)> {
    events.iter().map(|e| (&*e.key, e.number)).collect()
}

/// In virtual time, all events have the same timestamp, so every page ends between equal ones.
#[tokio::test(start_paused = true)]
async fn history_is_ordered_per_entity_and_resumes_from_an_offset() {
    let node = builder("memory:").start().await.unwrap();
    deposit(&node, "large", 1..=4500).await;
    join_all((0..100).map(|key| deposit(&node, key, 1..=3))).await;
    node.grain::<Label>(1).set(Some("x".into())).await.unwrap();

    let seen = Seen::default();
    let mut offset = Offset::START;
    for expected in [1000, 3800] {
        let events = accounts().history(node.system(), offset.clone());
        let events: Vec<_> = events.take(expected).try_collect().await.unwrap();
        assert_eq!(events.len(), expected);
        for event in events {
            seen.add(&event);
            offset.advance(&event);
        }
    }
    assert_eq!(accounts().history(node.system(), offset).count().await, 0);
    assert_eq!(seen.of("large"), Vec::from_iter(1..=4500));
    assert!((0..100).all(|key| seen.of(key) == [1, 2, 3]));

    let events = accounts().entity_history(node.system(), &"large".into(), 4000);
    let numbers = Source::try_from_stream(events).map(|event| event.number);
    let numbers = numbers.run(node.system(), sink::collect()).await.unwrap();
    assert_eq!(numbers, Vec::from_iter(4001..=4500));

    let mut events = accounts().entity_history(node.system(), &"k".repeat(2000), 0);
    let error = events.try_next().await.unwrap_err();
    assert_eq!(error.kind(), StoreErrorKind::Rejected);
}

#[tokio::test(start_paused = true)]
async fn reads_that_hit_the_size_limit_lose_nothing() {
    let seen = Seen::default();
    let store = MemoryStore::new();
    let node = builder(store).start().await.unwrap();
    for key in 0..8 {
        let notes = (0..10).map(|_| Change::Noted("x".repeat(250_000)));
        let account = node.grain::<Account>(key.to_string());
        account.emit(notes.collect()).await.unwrap();
    }
    let events = accounts().history(node.system(), Offset::START);
    assert_eq!(events.count().await, 80);
    caught_up(&seen.projection().start(node.cluster()).await.unwrap()).await;
    assert!((0..8).all(|key| seen.of(key).len() == 10));
}

#[tokio::test(start_paused = true)]
async fn live_readers_survive_outage_and_writer_clock_skew() {
    let seen = Seen::default();
    let store = MemoryStore::new();
    let (node, projection) = start(store.clone(), seen.projection()).await;
    deposit(&node, "a", [1]).await;
    let read = |events: akt::projection::EventStream<_, _>, count| {
        tokio::spawn(events.take(count).try_collect::<Vec<_>>())
    };
    let one = read(accounts().entity_live(node.system(), &"a".into(), 0), 2);
    pass(secs(1)).await;
    store.inject(Fault::Down);
    let all = read(accounts().live(node.system(), Offset::START), 3);
    pass(secs(20)).await;
    let mut history = accounts().history(node.system(), Offset::START);
    assert!(history.try_next().await.unwrap_err().is_transient());
    store.heal();

    let past = builder(store).system(|system| system.wall_clock_from(SystemTime::UNIX_EPOCH));
    let past = past.exclusive_store(false).start().await.unwrap();
    deposit(&past, "a", [2]).await;
    deposit(&past, "b", [3]).await;
    let one = soon(one).await.unwrap().unwrap();
    assert_eq!(ids(&one), [("a", 1), ("a", 2)]);
    assert!(one[1].time < one[0].time && one[0].id() != one[1].id());
    let mut all = soon(all).await.unwrap().unwrap();
    all.sort_by_key(amount);
    assert_eq!(ids(&all), [("a", 1), ("a", 2), ("b", 1)]);
    caught_up(&projection).await;
    assert_eq!((seen.of("a"), seen.of("b")), (vec![1, 2], vec![3]));
}

#[tokio::test(start_paused = true)]
async fn erased_events_are_passed_over_and_undecodable_ones_reported() {
    let store = MemoryStore::new();
    let node = builder(store.clone()).start().await.unwrap();
    deposit(&node, "a", [1]).await;
    append_raw(&store, "a", b"\x01nonsense").await;
    append_raw(&store, "a", b"").await;
    let events = accounts().entity_history(node.system(), &"a".into(), 0);
    let events: Vec<_> = events.collect().await;
    let [Ok(_), Err(error)] = &events[..] else {
        panic!("{events:?}");
    };
    assert_eq!(error.kind(), StoreErrorKind::Corrupt);
    assert!(error.to_string().contains("event 2 of Account \"a\""));
}

#[tokio::test(start_paused = true)]
async fn named_actors_are_keyed_by_path() {
    let system = ActorSystem::builder("s").store("memory:").start().unwrap();
    let account = system.spawn(Account::default()).name("a").await.unwrap();
    account.emit(vec![Change::Deposited(1)]).await.unwrap();
    let path = account.path().to_string();
    let events = Feed::actor_events::<Account>().entity_history(&system, &path, 0);
    let events: Vec<_> = events.try_collect().await.unwrap();
    assert_eq!(ids(&events), [(&*path, 1)]);

    let label = system.spawn(Label::default()).name("b").await.unwrap();
    label.set(Some("x".into())).await.unwrap();
    let mut states = Feed::actor_states::<Label>().history(&system, Offset::START);
    let state = states.try_next().await.unwrap().unwrap();
    assert_eq!(state.key, label.path().to_string());
    assert_eq!(state.value.unwrap().text, "x");
}

/// Counts the operations that readers use.
pub(super) fn counting(store: MemoryStore, count: Arc<AtomicU64>) -> Wrapper {
    let observe = move |operation| {
        if matches!(
            operation,
            "event_page"
                | "slice_events"
                | "heads"
                | "load_projection"
                | "timeline"
                | "save_on_timeline"
                | "purge"
                | "histories"
                | "query"
        ) {
            count.fetch_add(1, SeqCst);
        }
    };
    Wrapper::new(Arc::new(store), Observer(observe))
}

/// Makes a store remote, and counts its polls. A memory store skips every read of a poll.
struct Remote(Arc<AtomicU64>);

impl Hooks for Remote {
    fn profile(&self, _: &dyn Store) -> StoreProfile {
        StoreProfile::remote()
    }

    fn before(&self, operation: &'static str, _: usize) -> StoreFuture<'_, ()> {
        self.0.fetch_add((operation == "poll").into(), SeqCst);
        Box::pin(async { Ok(()) })
    }
}

#[tokio::test(start_paused = true)]
async fn any_remote_store_gets_one_poll_per_tick_and_may_skip_its_reads() {
    let seen = Seen::default();
    let polls = Arc::new(AtomicU64::new(0));
    let memory = MemoryStore::new();
    let store = Wrapper::new(Arc::new(memory.clone()), Remote(polls.clone()));
    let _node = start(store, seen.projection()).await;
    pass(secs(10)).await;
    polls.store(0, SeqCst);
    pass(secs(10)).await;
    let count = polls.load(SeqCst);
    assert!((20..=40).contains(&count), "{count}");

    let other = builder(memory)
        .exclusive_store(false)
        .start()
        .await
        .unwrap();
    deposit(&other, 7, [1]).await;
    pass(secs(4)).await;
    assert_eq!(seen.of(7), [1]);
}

#[tokio::test(start_paused = true)]
async fn idle_readers_share_one_poll() {
    let seen = Seen::default();
    let count = Arc::new(AtomicU64::new(0));
    let store = counting(MemoryStore::new(), count.clone());
    let (node, _) = start(store, seen.projection()).await;
    for key in 0..1000 {
        let events = accounts().entity_live(node.system(), &key.to_string(), 0);
        tokio::spawn(events.count());
    }
    pass(secs(10)).await;
    count.store(0, SeqCst);
    for _ in 0..10 {
        node.grain::<Label>(1).set(None).await.unwrap();
        pass(secs(1)).await;
    }
    assert!((1..70).contains(&count.swap(0, SeqCst)));

    // A local write does not wait for the next poll, and wakes only the readers of its entity.
    deposit(&node, 7, [1]).await;
    pass(Duration::from_millis(10)).await;
    assert_eq!(seen.of(7), [1]);
    assert!(count.load(SeqCst) < 50);
}
