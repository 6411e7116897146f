//! The store operations of idle `entity_live` streams, and what must still wake them.

use akt::persistence::StoreError;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{LogSync, Write};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::projection::fixtures::*;
use crate::projection::queries::counting;

type Next = JoinHandle<Result<AccountEvent, StoreError>>;

/// Opens a stream of the account `a`, and lets it become idle.
async fn watch(node: &Node, after: u64) -> Next {
    let mut events = accounts().entity_live(node.system(), &"a".into(), after);
    let next = tokio::spawn(async move { events.next().await.unwrap() });
    pass(secs(2)).await;
    assert!(!next.is_finished());
    next
}

async fn error_of(next: Next) -> StoreErrorKind {
    soon(next).await.unwrap().unwrap_err().kind()
}

/// Returns other keys in the slice of `a`.
fn neighbors() -> impl Iterator<Item = String> {
    let keys = (0..u32::MAX).map(|key| key.to_string());
    keys.filter(|key| entity(key).slice() == entity("a").slice())
}

/// Appends events of `size` bytes to another entity in the slice of `a`. Only the last `kept` remain.
async fn append_nearby(store: &MemoryStore, count: usize, size: usize, kept: u64) {
    let id = entity(&neighbors().next().unwrap());
    let found = store
        .activate(vec![id.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(id, found.epoch, found.sequence);
    write.events = vec![vec![1_u8; size].into(); count];
    write.last_event = found.last_event + count as u64;
    write.delete_events_to = write.last_event.saturating_sub(kept);
    store.commit(vec![write]).await.unwrap();
}

/// Counts the operations during 20 writes to another entity, and the idle time after them.
async fn operations(streams: usize, kept: u64) -> u64 {
    let store = MemoryStore::new();
    let count = Arc::new(AtomicU64::new(0));
    let counting = counting(store.clone(), count.clone());
    let node = builder(counting).start().await.unwrap();
    for key in neighbors().skip(1).take(streams) {
        deposit(&node, &key, [1]).await;
        tokio::spawn(accounts().entity_live(node.system(), &key, 0).count());
    }
    pass(secs(10)).await;
    count.store(0, SeqCst);
    for _ in 0..20 {
        append_nearby(&store, 1, 1, kept).await;
        pass(Duration::from_millis(300)).await;
    }
    pass(secs(10)).await;
    let operations = count.load(SeqCst);
    node.shutdown().await;
    operations
}

#[tokio::test(start_paused = true)]
async fn operations_do_not_depend_on_the_number_of_streams() {
    for kept in [u64::MAX, 1, 0] {
        let one = operations(1, kept).await;
        let many = operations(200, kept).await;
        // The polls of two runs can differ in phase by one idle interval.
        assert!(many.abs_diff(one) <= 12, "{one} and {many}, keeping {kept}");
    }
}

#[tokio::test(start_paused = true)]
async fn event_arrives_two_reads_after_the_poll() {
    const READ: Duration = Duration::from_millis(100);
    let store = MemoryStore::new();
    let node = builder(store.clone()).start().await.unwrap();
    deposit(&node, "a", [1]).await;
    let next = watch(&node, 1).await;
    append_raw(&store, "a", b"\x01nonsense").await;
    store.inject(Fault::Slow(READ));
    let began = Instant::now();
    assert_eq!(error_of(next).await, StoreErrorKind::Corrupt);
    assert!(began.elapsed() < READ * 7 / 2, "{:?}", began.elapsed());
}

#[tokio::test(start_paused = true)]
async fn closing_a_stream_leaves_the_others_of_its_entity() {
    let node = builder("memory:").start().await.unwrap();
    let first = watch(&node, 0).await;
    watch(&node, 0).await.abort();
    let last = watch(&node, 0).await;
    deposit(&node, "a", [7]).await;
    for next in [first, last] {
        assert_eq!(amount(&soon(next).await.unwrap().unwrap()), 7);
    }
}

#[tokio::test(start_paused = true)]
async fn event_behind_a_long_or_large_backlog_arrives() {
    for (count, size) in [(255, 1), (256, 1), (40, 250_000)] {
        let store = MemoryStore::new();
        let node = builder(store.clone()).start().await.unwrap();
        deposit(&node, "a", [1]).await;
        let next = watch(&node, 1).await;
        append_nearby(&store, count, size, u64::MAX).await;
        deposit(&node, "a", [2]).await;
        assert_eq!(amount(&soon(next).await.unwrap().unwrap()), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn event_that_is_erased_after_its_wakeup_is_not_delivered() {
    let master = MasterKey::from_hex(&"7b".repeat(32)).unwrap();
    let node = builder("memory:").encryption(Encryption::new(master, MemoryKeyStore::new()));
    let node = node.start().await.unwrap();
    let mut events = accounts().entity_live(node.system(), &"a".into(), 0);
    assert!(tokio::time::timeout(secs(1), events.next()).await.is_err());
    deposit(&node, "a", [1]).await;
    pass(secs(1)).await;
    node.erase::<Account>("a".into()).await.unwrap();
    assert!(tokio::time::timeout(secs(1), events.next()).await.is_err());
    deposit(&node, "a", [2]).await;
    let event = soon(events.next()).await.unwrap().unwrap();
    assert_eq!((event.number, amount(&event)), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn restore_ends_an_idle_stream() {
    for has_caught_up in [false, true] {
        let store = MemoryStore::new();
        let node = builder(store.clone()).start().await.unwrap();
        let backup = store.backup();
        deposit(&node, "a", [1]).await;
        let next = watch(&node, 1).await;
        if has_caught_up {
            append_nearby(&backup, 1, 1, u64::MAX).await;
            append_raw(&backup, "a", b"").await;
            append_raw(&backup, "a", b"").await;
        }
        store.restore(&backup);
        assert_eq!(error_of(next).await, StoreErrorKind::Rewound);
    }
}

#[tokio::test(start_paused = true)]
async fn event_at_a_reassigned_position_arrives() {
    for kept in [u64::MAX, 1] {
        let store = MemoryStore::new();
        let node = builder(store.clone()).start().await.unwrap();
        let backup = store.backup();
        append_nearby(&store, 2, 1, kept).await;
        let next = watch(&node, 0).await;
        append_raw(&backup, "a", b"\x01nonsense").await;
        append_nearby(&backup, 2, 1, kept).await;
        // Without an event to compare, the outage is the only sign of the restore.
        if kept == 1 {
            store.inject(Fault::Down);
            pass(Duration::from_millis(100)).await;
        }
        store.restore(&backup);
        store.heal();
        assert_eq!(error_of(next).await, StoreErrorKind::Corrupt);
    }
}
