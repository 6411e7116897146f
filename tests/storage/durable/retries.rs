//! How idempotency keys are looked up, and what makes two calls the same.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, UNIX_EPOCH};

use akt::persistence::StoreSource;

use crate::durable::fixtures::*;
use crate::durable::key_hashes::LOOKUPS_PER_PAGE;

mod first {
    use super::*;

    #[grain(key = String, name = "Till", durable)]
    #[derive(Default)]
    pub struct Till {
        total: u64,
    }

    #[handlers]
    impl Till {
        #[handler]
        pub fn charge(&mut self, amount: u32) -> u64 {
            self.total += u64::from(amount);
            self.total
        }

        #[handler]
        pub fn total(&self) -> u64 {
            self.total
        }

        #[handler]
        pub fn tag(&mut self, prices: HashMap<u64, u64>, tags: HashSet<String>) -> u64 {
            (prices.len() + tags.len()) as u64
        }
    }
}

mod second {
    use super::*;

    #[grain(key = String, name = "Till", durable)]
    #[derive(Default)]
    pub struct Till {
        total: u64,
    }

    #[handlers]
    impl Till {
        #[handler(alias = "charge")]
        pub fn debit(&mut self, amount: i64, #[default(0)] fee: u64) -> u64 {
            self.total += amount.unsigned_abs() + fee;
            self.total
        }
    }
}

async fn start_as<G: akt::grain::GrainSpec>(store: impl Into<StoreSource>, seconds: u64) -> Node {
    let clock = UNIX_EPOCH + secs(seconds);
    let builder = builder(store)
        .system(move |system| system.wall_clock_from(clock))
        .metrics();
    builder.grain::<G>().start().await.unwrap()
}

fn till(node: &Node) -> first::TillRef {
    node.grain::<first::Till>("a".into())
}

/// Charges 1 for each key at once, and returns the replies.
async fn charge_all(till: &first::TillRef, keys: std::ops::Range<u64>) -> Vec<u64> {
    let calls = keys.map(|key| {
        till.charge(1)
            .idempotency_key(key.to_string())
            .into_future()
    });
    join_all(calls)
        .await
        .into_iter()
        .map(Result::unwrap)
        .collect()
}

#[tokio::test(start_paused = true)]
async fn lookups_are_shared_and_keep_the_order_of_the_mailbox() {
    let store = MemoryStore::new();
    let node = start_as::<first::Till>(store.clone(), 0).await;
    charge_all(&till(&node), 0..1).await;
    node.shutdown().await;
    let till = till(&start_as::<first::Till>(store.clone(), 0).await);
    till.total().await.unwrap();

    store.inject(Fault::Slow(Duration::from_millis(100)));
    let began = tokio::time::Instant::now();
    let mut calls = Vec::new();
    let mut expected = Vec::new();
    for key in 1..=500_u64 {
        let keyed = || {
            till.charge(1)
                .idempotency_key(key.to_string())
                .into_future()
        };
        calls.extend([keyed(), till.charge(1).into_future(), keyed()]);
        expected.extend([2 * key, 2 * key + 1, 2 * key].map(Ok));
    }
    assert_eq!(join_all(calls).await, expected);
    assert!(began.elapsed() < secs(3), "{:?}", began.elapsed());
}

#[tokio::test(start_paused = true)]
async fn failed_lookup_runs_no_handler() {
    let store = MemoryStore::new();
    let node = start_as::<first::Till>(store.clone(), 0).await;
    charge_all(&till(&node), 0..1).await;
    store.inject(Fault::Down);
    assert_eq!(
        kind(till(&node).charge(1).idempotency_key("0").await),
        Unavailable
    );
    store.heal();
    assert_eq!(charge_all(&till(&node), 0..2).await, [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn key_holds_through_a_rename_and_its_rollback() {
    let store = MemoryStore::new();
    let node = start_as::<first::Till>(store.clone(), 0).await;
    assert_eq!(till(&node).charge(5).idempotency_key("k").await, Ok(5));
    node.shutdown().await;

    let node = start_as::<second::Till>(store.clone(), 0).await;
    let renamed = node.grain::<second::Till>("a".into());
    assert_eq!(renamed.debit(5, 0).idempotency_key("k").await, Ok(5));
    assert_eq!(
        kind(renamed.debit(900, 0).idempotency_key("k").await),
        KeyReused
    );
    assert_eq!(renamed.debit(2, 0).idempotency_key("l").await, Ok(7));
    node.shutdown().await;

    let node = start_as::<first::Till>(store, 0).await;
    let retry = till(&node).charge(2).idempotency_key("l");
    assert_eq!(retry.await, Ok(7));
}

#[tokio::test(start_paused = true)]
async fn hashes_include_a_key_under_its_former_handler() {
    let store = MemoryStore::new();
    let node = start_as::<first::Till>(store.clone(), 0).await;
    assert_eq!(till(&node).charge(5).idempotency_key("k").await, Ok(5));
    node.shutdown().await;

    let node = start_as::<second::Till>(store, 0).await;
    let renamed = node.grain::<second::Till>("a".into());
    for key in 0..=LOOKUPS_PER_PAGE {
        let debit = renamed.debit(1, 0).idempotency_key(key.to_string());
        debit.await.unwrap();
    }
    assert_eq!(renamed.debit(5, 0).idempotency_key("k").await, Ok(5));
}

#[tokio::test(start_paused = true)]
async fn other_arguments_are_counted_and_refused() {
    let node = start_as::<first::Till>(MemoryStore::new(), 0).await;
    let till = till(&node);
    assert_eq!(till.charge(5).idempotency_key("k").await, Ok(5));
    let refused = till.charge(900).idempotency_key("k").await;
    assert_eq!(metric(&node, "akt_idempotency_keys_reused_total"), 1);
    assert!(!refused.as_ref().unwrap_err().is_transient());
    assert_eq!(kind(refused), KeyReused);

    // Each new map and set has another order.
    let tag = |last| {
        let prices = (0..50).chain([last]).map(|key| (key, key)).collect();
        let tags = (0..50).map(|tag| tag.to_string()).collect();
        till.tag(prices, tags).idempotency_key("k")
    };
    assert_eq!(tag(50).await, Ok(101));
    assert_eq!(tag(50).await, Ok(101));
    assert_eq!(kind(tag(51).await), KeyReused);
}
