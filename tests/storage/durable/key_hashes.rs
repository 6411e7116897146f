//! A busy activation stops looking up new idempotency keys, and still recognizes every repeat.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use akt::persistence::StoreError;
use akt::persistence::store::StoreFuture;
use akt_tests::support::Seeded;
use akt_tests::wrapper::{Hooks, Wrapper};

use crate::durable::fixtures::*;

/// The lookups of new keys after which an activation reads a page of its keys' names.
pub const LOOKUPS_PER_PAGE: u64 = 8;

/// The first key that an earlier activation has stored. The later activations use lower ones.
const STORED: u64 = 1000;

/// The first key of a later activation. `List` panics on 13.
const NEW: u64 = 100;

#[derive(Clone, Default)]
struct Requests {
    log: Log,
    fails_pages: Arc<AtomicBool>,
}

impl Requests {
    fn lookups(&self) -> usize {
        self.log.count("find")
    }

    fn pages(&self) -> usize {
        self.log.count("scan_names")
    }

    async fn start(&self, store: &MemoryStore) -> Node {
        node_at(Wrapper::new(Arc::new(store.clone()), self.clone()), 0).await
    }
}

impl Hooks for Requests {
    fn before(&self, operation: &'static str, _: usize) -> StoreFuture<'_, ()> {
        self.log.add(operation);
        Box::pin(async move {
            if operation == "scan_names" && self.fails_pages.load(Ordering::Relaxed) {
                return Err(StoreError::new(Unavailable, "planned"));
            }
            Ok(())
        })
    }
}

/// Pushes `item` with a key of the same number. The order of the keys is that of the numbers.
async fn push(list: &ListRef, item: u64) -> Result<u64, AskError> {
    list.push(item).idempotency_key(format!("{item:04}")).await
}

/// Pushes each item after the reply to the one before, so that no two share a lookup.
async fn push_each(list: &ListRef, items: Range<u64>) {
    for item in items {
        push(list, item).await.unwrap();
    }
    settle().await;
}

/// Returns a store, the requests of a second node on it, that node, and its active list with `keys` stored keys.
async fn reactivated(keys: u64) -> (MemoryStore, Requests, Node, ListRef) {
    let (store, node, a) = start().await;
    join_all((STORED..STORED + keys).map(|item| push(&a, item))).await;
    node.shutdown().await;

    let requests = Requests::default();
    let node = requests.start(&store).await;
    let a = list(&node, "a");
    assert_eq!(a.items().await.unwrap().len() as u64, keys);
    settle().await;
    (store, requests, node, a)
}

/// Repeats the call of each item in the list, and checks that it gets the first reply.
async fn check_repeats(list: &ListRef) {
    let items = list.items().await.unwrap();
    let replies = join_all(items.iter().map(|item| push(list, *item))).await;
    let lengths: Vec<_> = (1..=items.len() as u64).map(Ok).collect();
    assert_eq!(replies, lengths);
    assert_eq!(list.items().await, Ok(items));
}

#[tokio::test(start_paused = true)]
async fn new_keys_need_no_lookup_once_all_pages_are_read() {
    // A page has 256 names. The keys that are added between two pages precede the second.
    for (keys, pages) in [(1, 1), (300, 2)] {
        let (_, requests, _node, a) = reactivated(keys).await;
        let next = NEW + pages * LOOKUPS_PER_PAGE;
        push_each(&a, NEW..next).await;
        assert_eq!(requests.pages() as u64, pages);

        let lookups = requests.lookups();
        push_each(&a, next..next + 2 * LOOKUPS_PER_PAGE).await;
        assert_eq!(requests.lookups(), lookups);
        check_repeats(&a).await;
        assert_eq!(requests.pages() as u64, pages);
    }
}

#[tokio::test(start_paused = true)]
async fn few_new_keys_and_any_repeats_read_no_page() {
    let (_, requests, _node, a) = reactivated(2 * LOOKUPS_PER_PAGE).await;
    push_each(&a, NEW..NEW + LOOKUPS_PER_PAGE - 1).await;
    push_each(&a, STORED..STORED + 2 * LOOKUPS_PER_PAGE).await;
    assert_eq!(requests.pages(), 0);
}

#[tokio::test(start_paused = true)]
async fn hashes_include_the_keys_that_are_unwritten_during_the_read() {
    let (store, requests, _node, a) = reactivated(1).await;
    let next = NEW + LOOKUPS_PER_PAGE - 2;
    push_each(&a, NEW..next).await;

    // The first of these precedes the read, the second causes it, and the third follows it.
    store.inject(Fault::Stalled);
    for item in next..next + 3 {
        let call = a.push(item).idempotency_key(format!("{item:04}"));
        call.tell().unwrap();
        pass(1).await;
    }
    assert_eq!(requests.pages(), 1);
    store.heal();
    check_repeats(&a).await;
}

#[tokio::test(start_paused = true)]
async fn failed_page_fails_no_call_and_is_read_again() {
    let (_, requests, _node, a) = reactivated(1).await;
    requests.fails_pages.store(true, Ordering::Relaxed);
    let next = NEW + LOOKUPS_PER_PAGE;
    push_each(&a, NEW..next).await;
    assert_eq!(requests.pages(), 1);
    check_repeats(&a).await;

    requests.fails_pages.store(false, Ordering::Relaxed);
    push_each(&a, next..next + LOOKUPS_PER_PAGE).await;
    assert_eq!(requests.pages(), 2);
    check_repeats(&a).await;
}

#[tokio::test(start_paused = true)]
async fn superseded_activation_does_not_commit_a_key_of_its_successor() {
    let (store, requests, _node, a) = reactivated(1).await;
    let next = NEW + LOOKUPS_PER_PAGE;
    push_each(&a, NEW..next).await;
    assert_eq!(requests.pages(), 1);

    let other = node_at(store.clone(), 0).await;
    let reply = push(&list(&other, "a"), next).await.unwrap();
    match push(&a, next).await {
        Ok(repeated) => assert_eq!(repeated, reply),
        Err(error) => assert!(error.is_transient(), "{error}"),
    }
    assert_eq!(stored(&store, "a").await.len() as u64, reply);
}

#[tokio::test(start_paused = true)]
async fn each_key_runs_once_across_restarts_and_lost_acknowledgments() {
    let (store, requests, mut node, mut a) = reactivated(1).await;
    let mut random = Seeded::from(1);
    let mut items = vec![STORED];
    for _ in 0..300 {
        let item = NEW + random.below(200);
        let is_new = !items.contains(&item);
        if is_new {
            items.push(item);
        }
        match random.below(50) {
            0 => {
                node.shutdown().await;
                node = requests.start(&store).await;
                a = list(&node, "a");
            }
            1 if is_new => {
                store.inject(Fault::LostAck);
                assert_eq!(kind(push(&a, item).await), OutcomeUnknown);
                store.heal();
            }
            _ => {}
        }
        let length = items.iter().position(|it| *it == item).unwrap() + 1;
        assert_eq!(push(&a, item).await, Ok(length as u64), "{item}");
    }
    assert_eq!(a.items().await, Ok(items));
    assert!(requests.pages() > 0);
}
