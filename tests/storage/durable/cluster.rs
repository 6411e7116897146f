//! Durable grains on several nodes of one process, over QUIC.

use akt::node::NodeError;
use akt_tests::support::{Warnings, until};

use crate::durable::fixtures::*;

pub fn identity() -> Identity {
    Identity::development("durable tests").unwrap()
}

pub async fn join(store: &MemoryStore, seed: Option<&Node>) -> Result<Node, NodeError> {
    let seeds = seed.map(|seed| seed.cluster().local_node().addr);
    builder(store.clone())
        .listen("127.0.0.1:0")
        .seeds(seeds)
        .identity(identity())
        .grain::<List>()
        .grain_kind(
            akt::grain::GrainKind::<Account>::default().migrate(|account| &mut account.balance),
        )
        .start()
        .await
}

fn lists(node: &Node) -> Vec<ListRef> {
    (0..40).map(|key| list(node, &key.to_string())).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_sends_and_errors_cross_nodes() {
    let store = MemoryStore::new();
    let first = join(&store, None).await.unwrap();
    for list in lists(&first) {
        assert_eq!(list.push(1).idempotency_key("k").await, Ok(1));
    }
    let second = join(&store, Some(&first)).await.unwrap();
    for list in lists(&first) {
        assert_eq!(list.push(1).idempotency_key("k").await, Ok(1));
        let reused = list.push(2).idempotency_key("k");
        assert_eq!(kind(reused.await), KeyReused);
        store.inject(Fault::Full);
        assert_eq!(kind(list.push(2).await), Unavailable);
        store.heal();
    }
    for list in lists(&second) {
        list.forward(second.grain::<List>("sum".into()), 1)
            .await
            .unwrap();
    }
    assert!(first.grains().count() > 0 && second.grains().count() > 0);
    assert_eq!(filled(&list(&first, "sum"), 40).await.len(), 40);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_with_another_store_does_not_start() {
    let first = join(&MemoryStore::new(), None).await.unwrap();
    let error = join(&MemoryStore::new(), Some(&first)).await.unwrap_err();
    assert!(
        error
            .to_string()
            .contains("hosts `List` on a different store"),
        "{error}"
    );
    for list in lists(&first) {
        assert_eq!(list.push(1).await, Ok(1));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_finds_another_store_after_its_start_stops_hosting() {
    let member = |store: &MemoryStore| {
        let node = builder(store.clone()).listen("127.0.0.1:0");
        node.identity(identity())
    };
    // This node hosts no durable kind, so it has no store to compare.
    let seed = member(&MemoryStore::new()).start().await.unwrap();
    let address = seed.cluster().local_node().addr;

    // A start records the schemas after it has compared the stores. This one then waits for its store.
    let wrong = MemoryStore::new();
    wrong.inject(Fault::SlowCommits(secs(1)));
    let starting = member(&wrong).seeds([address]).grain::<List>().start();
    let serving = async {
        until("the schemas are recorded", || {
            wrong.commits() >= SCHEMA_COMMIT
        })
        .await;
        wrong.inject(Fault::Stalled);
        let first = join(&MemoryStore::new(), Some(&seed)).await.unwrap();
        for list in lists(&first) {
            list.push(1).await.unwrap();
        }
        wrong.heal();
        first
    };
    let (late, first) = tokio::join!(starting, serving);
    let late = late.unwrap();

    for list in lists(&first) {
        let result = list.push(2).await;
        assert!(result == Ok(2) || kind(result) == Config);
        assert_eq!(filled(&list, 1).await[0], 1);
    }
    until("it has no grains", || late.grains().count() == 0).await;
    let kinds = wrong.kinds().await.unwrap();
    assert!(!kinds.contains(&"List".to_owned()), "{kinds:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn migration_does_not_apply_events_twice() {
    let store = MemoryStore::new();
    let first = join(&store, None).await.unwrap();
    let accounts = || (0..40).map(|key| first.grain::<Account>(key.to_string()));
    for account in accounts() {
        account.emit(vec![Change::Deposited(5)]).await.unwrap();
    }
    let _second = join(&store, Some(&first)).await.unwrap();
    for account in accounts() {
        assert_eq!(account.read().await, Ok((5, 1)));
    }
}

#[grain(key = u64, name = "AddressBook", durable)]
#[derive(Default)]
struct AddressBook {
    recorder: Option<RecorderRef>,
}

#[handlers]
impl AddressBook {
    #[handler]
    pub fn remember(&mut self, recorder: Option<RecorderRef>) -> bool {
        self.recorder = recorder;
        self.recorder.is_some()
    }
}

#[tokio::test]
async fn storing_an_actor_reference_warns_once() {
    let warnings = Warnings::capture();
    let node = builder(MemoryStore::new())
        .listen("127.0.0.1:0")
        .identity(identity())
        .grain::<AddressBook>()
        .start()
        .await
        .unwrap();
    let recorder = node.system().spawn(Recorder(Log::default())).await.unwrap();
    let book = node.grain::<AddressBook>(1);
    for (is_stored, expected) in [(false, 0), (true, 1), (true, 0)] {
        let reference = is_stored.then(|| recorder.clone());
        assert_eq!(soon(book.remember(reference)).await, Ok(is_stored));
        let count = warnings
            .take()
            .matches("stored reference to an actor")
            .count();
        assert_eq!(count, expected);
    }
    node.shutdown().await;
}
