//! Snapshots and events that another release wrote.

use akt::persistence::StoreErrorKind;
use akt::persistence::store::{LogSync, Snapshot, Write};
use akt::projection::Feed;
use bytes::Bytes;
use futures_util::StreamExt;

use crate::durable::evolution::{deploy, mismatches};
use crate::durable::fixtures::*;

#[message]
enum Added {
    Amount(u64),
}

/// Declares a release of the kind `Tally`. Each of its fields grows by an expression per event.
macro_rules! tally {
    ($name:ident($($option:tt)*), |$amount:ident| { $($field:ident += $growth:expr),* }) => {
        #[grain(key = String, name = "Tally", durable(events = Added, $($option)*))]
        #[derive(Default)]
        struct $name {
            $(#[default] $field: u64,)*
        }

        #[handlers]
        impl $name {
            /// Emits `count` events of 2.
            #[handler]
            pub fn add(&self, count: u64, ctx: &mut Ctx<Self>) {
                (0..count).for_each(|_| ctx.emit(Added::Amount(2)));
            }

            #[handler]
            pub fn delete(&self, ctx: &mut Ctx<Self>) {
                ctx.delete_state();
            }

            #[handler]
            pub fn read(&self) -> Vec<u64> {
                vec![$(self.$field),*]
            }

            #[on(event)]
            fn apply(&mut self, event: Added) {
                let Added::Amount($amount) = event;
                $(self.$field += $growth;)*
            }
        }
    };
}

tally!(Old(), |amount| { total += amount });
tally!(Trimmed(keep_events = 10), |amount| { total += amount });
tally!(TrimmedLater(keep_events = 1000), |amount| {
    total += amount
});
tally!(Counting(), |amount| { total += amount, count += 1 });
tally!(Versioned(version = 2), |amount| { total += amount, count += 1 });
tally!(Doubling(snapshot_version = 2), |amount| {
    total += 2 * amount
});
tally!(Recounting(snapshot_version = 2), |amount| { total += amount, count += 1 });
tally!(DoublingAndCounting(), |amount| { total += 2 * amount, count += 1 });
tally!(Complete(snapshot_version = 2, complete_history), |amount| {
    total += 2 * amount
});
tally!(Renamed(version = 2), |amount| { sum += amount });

/// Stores 150 events, with a snapshot after 100.
macro_rules! add_150 {
    ($release:ty, $store:expr) => {{
        let (node, tally) = deploy::<$release>($store).await;
        tally.add(100).await.unwrap();
        tally.add(50).await.unwrap();
        node.shutdown().await;
    }};
}

async fn old_store() -> MemoryStore {
    let store = MemoryStore::new();
    add_150!(Old, &store);
    store
}

/// A store in which the first 7 events belong to a deleted state.
async fn store_after_deletion() -> MemoryStore {
    let store = MemoryStore::new();
    let (_node, tally) = deploy::<Old>(&store).await;
    tally.add(7).await.unwrap();
    tally.delete().await.unwrap();
    tally.add(100).await.unwrap();
    tally.add(50).await.unwrap();
    store
}

async fn trimmed_store() -> MemoryStore {
    let store = MemoryStore::new();
    add_150!(Trimmed, &store);
    store
}

async fn snapshot(store: &MemoryStore) -> Snapshot {
    let mut stored = store
        .activate(vec![entity("Tally", "a")], LogSync::Awaited)
        .await
        .unwrap();
    stored.remove(0).snapshot
}

async fn replace_snapshot(store: &MemoryStore, state: impl Into<Bytes>) {
    let id = entity("Tally", "a");
    let stored = store
        .activate(vec![id.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(id, stored.epoch, stored.sequence);
    write.last_event = stored.last_event;
    write.snapshot = Some(Snapshot {
        state: Some(state.into()),
        event: stored.snapshot.event,
    });
    store.commit(vec![write]).await.unwrap();
}

/// Returns a snapshot as akt 0.1.1 wrote it, without metadata.
fn bare_snapshot(total: u8) -> Vec<u8> {
    let fields = b"\x01\x0c\x01\0\0\0\x01\0\0\0\x05\0total\x03\0\0\0\x03\x01";
    [&fields[..], &[total]].concat()
}

#[tokio::test(start_paused = true)]
async fn new_field_counts_all_events() {
    for store in [old_store().await, store_after_deletion().await] {
        let (node, tally) = deploy::<Counting>(&store).await;
        assert_eq!(tally.read().await, Ok(vec![300, 150]));
        assert_eq!(mismatches(&node, "replayed"), 1);

        // The next event replaces the snapshot.
        tally.add(1).await.unwrap();
        let (node, tally) = deploy::<Counting>(&store).await;
        assert_eq!(tally.read().await, Ok(vec![302, 151]));
        assert_eq!(mismatches(&node, "replayed"), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn snapshot_of_a_rollback_has_no_stale_field() {
    let store = MemoryStore::new();
    add_150!(Counting, &store);
    add_150!(Old, &store);
    let (_node, tally) = deploy::<Counting>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![600, 300]));
}

#[tokio::test(start_paused = true)]
async fn rollback_that_may_delete_events_keeps_unknown_fields() {
    const GOLDEN: &str = "compat/snapshot-metadata-2.bin";
    let store = MemoryStore::new();
    add_150!(Counting, &store);
    let whole = store.backup();
    add_150!(TrimmedLater, &whole);
    let (_node, tally) = deploy::<Counting>(&whole).await;
    assert_eq!(tally.read().await, Ok(vec![600, 300]));

    add_150!(Trimmed, &store);
    let state = snapshot(&store).await.state.unwrap();
    let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|value| value == "write");
    if may_write && !std::fs::exists(GOLDEN).unwrap() {
        std::fs::write(GOLDEN, &state).unwrap();
    }
    assert_eq!(state, std::fs::read(GOLDEN).unwrap());
    // The count has the 100 events of its own snapshot, and the 50 after the last one.
    let (node, tally) = deploy::<Counting>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![600, 150]));
    assert_eq!(mismatches(&node, "defaulted"), 1);
}

#[tokio::test(start_paused = true)]
async fn undecodable_snapshot_is_replayed() {
    for store in [old_store().await, store_after_deletion().await] {
        let (_node, tally) = deploy::<Versioned>(&store).await;
        assert_eq!(tally.read().await, Ok(vec![300, 150]));
        tally.add(1).await.unwrap();
        let (_node, tally) = deploy::<Old>(&store).await;
        assert_eq!(tally.read().await, Ok(vec![302]));
    }
    let store = old_store().await;
    replace_snapshot(&store, "\x01garbage").await;
    let (_node, tally) = deploy::<Old>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![300]));
}

#[tokio::test(start_paused = true)]
async fn snapshot_version_discards_older_snapshots() {
    for store in [old_store().await, store_after_deletion().await] {
        let (_node, tally) = deploy::<Doubling>(&store).await;
        assert_eq!(tally.read().await, Ok(vec![600]));
        tally.add(1).await.unwrap();
        let (node, tally) = deploy::<Doubling>(&store).await;
        assert_eq!(tally.read().await, Ok(vec![604]));
        assert_eq!(mismatches(&node, "replayed"), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn partial_history_is_never_replayed() {
    let store = trimmed_store().await;
    let (node, tally) = deploy::<Counting>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![300, 50]));
    assert_eq!(mismatches(&node, "defaulted"), 1);
    let (_node, tally) = deploy::<Versioned>(&store).await;
    assert_eq!(kind(tally.read().await), Corrupt);
    let (_node, tally) = deploy::<Doubling>(&store).await;
    assert_eq!(kind(tally.read().await), Config);
}

#[tokio::test(start_paused = true)]
async fn snapshot_without_metadata_is_replayed_if_reproduced() {
    let cases = [
        (old_store().await, 200, [300, 150]),
        (store_after_deletion().await, 200, [300, 150]),
        (trimmed_store().await, 200, [300, 50]),
        // The kind had a state of 9 before it had events.
        (old_store().await, 209, [309, 50]),
    ];
    for (store, total, expected) in cases {
        replace_snapshot(&store, bare_snapshot(total)).await;
        let (_node, tally) = deploy::<Counting>(&store).await;
        assert_eq!(tally.read().await, Ok(expected.into()));
    }
}

/// Returns a store with 150 events, and a snapshot of akt 0.1.1 after 100. They add up to 200.
async fn store_without_metadata(total: u8) -> MemoryStore {
    let store = old_store().await;
    replace_snapshot(&store, bare_snapshot(total)).await;
    store
}

#[track_caller]
fn assert_not_replayed(result: Result<Vec<u64>, AskError>, expected: StoreErrorKind) {
    let text = result.as_ref().unwrap_err().to_string();
    assert!(text.contains("`complete_history`"), "{text}");
    assert_eq!(kind(result), expected);
}

#[tokio::test(start_paused = true)]
async fn snapshot_version_drops_no_state_from_before_the_events() {
    let store = store_without_metadata(209).await;
    let (_node, tally) = deploy::<Recounting>(&store).await;
    assert_not_replayed(tally.read().await, Config);

    // A newer snapshot cannot say where the state came from either.
    add_150!(Old, &store);
    let (_node, tally) = deploy::<Doubling>(&store).await;
    assert_not_replayed(tally.read().await, Config);
    let (_node, tally) = deploy::<Old>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![609]));
}

#[tokio::test(start_paused = true)]
async fn new_version_drops_no_state_from_before_the_events() {
    let store = store_without_metadata(209).await;
    let (_node, tally) = deploy::<Versioned>(&store).await;
    assert_not_replayed(tally.read().await, Corrupt);
    let (_node, tally) = deploy::<Renamed>(&store).await;
    assert_not_replayed(tally.read().await, Corrupt);
}

#[tokio::test(start_paused = true)]
async fn snapshot_without_metadata_is_discarded_if_reproduced() {
    let store = store_without_metadata(200).await;
    let (_node, tally) = deploy::<Recounting>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![300, 150]));
    let (_node, tally) = deploy::<Versioned>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![300, 150]));

    // The next snapshot records where the history starts.
    tally.add(1).await.unwrap();
    let (_node, tally) = deploy::<Doubling>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![604]));
}

#[tokio::test(start_paused = true)]
async fn complete_history_allows_an_unchecked_replay() {
    for store in [old_store().await, store_after_deletion().await] {
        replace_snapshot(&store, bare_snapshot(200)).await;
        let (_node, tally) = deploy::<Doubling>(&store).await;
        assert_not_replayed(tally.read().await, Config);
        let (_node, tally) = deploy::<Complete>(&store).await;
        assert_eq!(tally.read().await, Ok(vec![600]));
    }

    // It does not override a snapshot that is known to hold more than its events.
    let store = MemoryStore::new();
    replace_snapshot(&store, bare_snapshot(9)).await;
    add_150!(Old, &store);
    let (_node, tally) = deploy::<Complete>(&store).await;
    assert_eq!(kind(tally.read().await), Config);
}

#[tokio::test(start_paused = true)]
async fn adding_a_field_changes_no_other() {
    for store in [old_store().await, store_after_deletion().await] {
        // Only the 50 events after the snapshot count double.
        let (node, tally) = deploy::<DoublingAndCounting>(&store).await;
        assert_eq!(tally.read().await, Ok(vec![400, 50]));
        assert_eq!(mismatches(&node, "defaulted"), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn state_from_before_the_events_is_kept() {
    let store = MemoryStore::new();
    replace_snapshot(&store, bare_snapshot(9)).await;
    add_150!(Old, &store);
    let (_node, tally) = deploy::<Versioned>(&store).await;
    assert_eq!(kind(tally.read().await), Corrupt);
    let (_node, tally) = deploy::<Counting>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![309, 50]));
}

#[tokio::test(start_paused = true)]
async fn snapshot_metadata_format_1() {
    // `total` is 400, from event 8 on, with `snapshot_version = 2`.
    let golden = &include_bytes!("../../compat/snapshot-metadata-1.bin")[..];
    let store = store_after_deletion().await;
    replace_snapshot(&store, golden).await;
    let (node, tally) = deploy::<Doubling>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![600]));
    assert_eq!(mismatches(&node, "replayed"), 0);
    let (_node, tally) = deploy::<Versioned>(&store).await;
    assert_eq!(tally.read().await, Ok(vec![300, 150]));

    let store = MemoryStore::new();
    let (_node, tally) = deploy::<Doubling>(&store).await;
    tally.add(7).await.unwrap();
    tally.delete().await.unwrap();
    tally.add(100).await.unwrap();
    assert_eq!(snapshot(&store).await.state.as_deref(), Some(golden));
}

#[message]
enum Extended {
    Amount(u64),
    Reset,
}

#[grain(key = String, name = "Tally", durable(events = Extended))]
#[derive(Default)]
struct Resettable {
    total: u64,
}

#[handlers]
impl Resettable {
    #[handler]
    pub fn reset(&self, ctx: &mut Ctx<Self>) {
        ctx.emit(Extended::Reset);
    }

    #[on(event)]
    fn apply(&mut self, event: Extended) {
        match event {
            Extended::Amount(amount) => self.total += amount,
            Extended::Reset => self.total = 0,
        }
    }
}

#[tokio::test(start_paused = true)]
async fn unknown_event_variant_names_a_newer_release() {
    let store = old_store().await;
    let (_node, tally) = deploy::<Resettable>(&store).await;
    tally.reset().await.unwrap();
    let (node, tally) = deploy::<Old>(&store).await;
    let mut events = Feed::events::<Old>().entity_history(node.system(), &"a".into(), 150);
    let error = events.next().await.unwrap().err().unwrap();
    assert_eq!(error.kind(), NewerRelease);

    let result = tally.read().await;
    let text = result.as_ref().unwrap_err().to_string();
    for part in ["event 151", "newer release", "`Reset`"] {
        assert!(text.contains(part), "{text}");
    }
    assert_eq!(kind(result), NewerRelease);
}
