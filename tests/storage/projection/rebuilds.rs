//! The idempotency keys of events, across rebuilds and releases.

use std::collections::{BTreeMap, BTreeSet};

use akt::persistence::store::{ProjectionChange, ProjectionWrite, SaveOutcome};
use akt::wire::{AlignedBuffer, Wire};

use crate::projection::fixtures::*;
use crate::projection::sql::postgres;

#[grain(key = u64, name = "Total", durable)]
#[derive(Default)]
struct Total {
    sum: u64,
}

#[handlers]
impl Total {
    #[handler]
    pub fn add(&mut self, amount: u64) {
        self.sum += amount;
    }

    #[handler]
    pub fn clear(&mut self) {
        self.sum = 0;
    }

    #[handler]
    pub fn get(&self) -> u64 {
        self.sum
    }
}

/// Starts a node whose projection adds each amount to a grain.
/// While `fails` is set, the handler fails after the call.
async fn start_totals(
    store: impl Into<akt::persistence::StoreSource>,
    fails: &Arc<AtomicBool>,
) -> Node {
    let fails = fails.clone();
    let projection = Projection::new("p", accounts(), move |event, system| {
        let fails = fails.load(SeqCst);
        async move {
            let total = system.grain::<Total>(0);
            total
                .add(amount(&event))
                .idempotency_key(event.idempotency_key())
                .await?;
            Ok((!fails).then_some(()).ok_or("failed after the call")?)
        }
    });
    let projection =
        projection.setup(|system| async move { Ok(system.grain::<Total>(0).clear().await?) });
    let builder = builder(store).grain::<Total>().projection(projection);
    builder.start().await.unwrap()
}

async fn total(node: &Node) -> u64 {
    caught_up(&node.projection("p")).await;
    node.grain::<Total>(0).get().await.unwrap()
}

async fn check_totals(store: impl Into<akt::persistence::StoreSource> + Clone) {
    let fails = Arc::new(AtomicBool::new(true));
    let retrying = async |node: &Node| {
        status(&node.projection("p"), |status| {
            status.state == State::Retrying
        })
        .await;
    };

    // The first event is applied, and delivered again on another node.
    let node = start_totals(store.clone(), &fails).await;
    deposit(&node, "a", [10, 20]).await;
    retrying(&node).await;
    node.shutdown().await;
    fails.store(false, SeqCst);
    let node = start_totals(store.clone(), &fails).await;
    assert_eq!(total(&node).await, 30);

    for _ in 0..2 {
        node.projection("p").rebuild().await.unwrap();
        assert_eq!(total(&node).await, 30);
    }

    // Within a rebuild, the key survives retries and a move to another node.
    fails.store(true, SeqCst);
    node.projection("p").rebuild().await.unwrap();
    retrying(&node).await;
    node.shutdown().await;
    fails.store(false, SeqCst);
    let node = start_totals(store.clone(), &fails).await;
    assert_eq!(total(&node).await, 30);
    node.shutdown().await;

    let node = builder(store.clone()).start().await.unwrap();
    node.projection("p").remove().await.unwrap();
    node.shutdown().await;
    let node = start_totals(store, &fails).await;
    assert_eq!(total(&node).await, 30);
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn rebuild_applies_keyed_calls_again_in_memory() {
    check_totals(MemoryStore::new()).await;
}

#[tokio::test]
async fn rebuild_applies_keyed_calls_again_on_sqlite() {
    let (_folder, url) = sqlite();
    check_totals(url).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn rebuild_applies_keyed_calls_again_on_postgres() {
    check_totals(postgres("keys").await).await;
}

/// The mode, whether it is set up, the runners, the owners, the failures, the skips and the last
/// error: a projection's data as version 0.1.1 stored it, after the format's version byte.
type ReleasedData = (
    u8,
    bool,
    BTreeSet<String>,
    BTreeMap<u16, String>,
    BTreeMap<u16, u64>,
    BTreeMap<u16, u64>,
    Option<(u64, String)>,
);

/// Leaves the record as a write by version 0.1.1 would have.
async fn update_as_released(
    store: &MemoryStore,
    rewinds: bool,
    change: impl FnOnce(&mut ReleasedData),
) {
    let stored = store.projections().load(Some("p")).await.unwrap().remove(0);
    let mut data = ReleasedData::decode_named(&stored.data[1..], None).unwrap();
    change(&mut data);
    let mut encoded = AlignedBuffer::new();
    data.encode_named(None, &mut encoded).unwrap();
    let data = [&[1], encoded.as_slice()].concat().into();
    let write = ProjectionWrite {
        name: stored.name,
        kind: stored.kind,
        version: stored.version,
        change: ProjectionChange::Update { data, rewinds },
        statements: Vec::new(),
    };
    let outcome = store.projections().save(write).await.unwrap();
    assert_eq!(outcome, SaveOutcome::Committed);
}

/// Returns a projection that logs what each event's key has in addition to its ID.
fn suffixes(log: &Log) -> Projection<String, Change> {
    let log = log.clone();
    Projection::new("p", accounts(), move |event, _| {
        log.add(
            event
                .idempotency_key()
                .strip_prefix(&event.id())
                .unwrap()
                .to_owned(),
        );
        async { Ok(()) }
    })
}

#[tokio::test(start_paused = true)]
async fn record_of_an_earlier_release_has_new_keys_only_if_it_was_rebuilt() {
    let store = MemoryStore::new();
    let log = Log::default();
    let (node, projection) = start(store.clone(), suffixes(&log)).await;
    deposit(&node, "a", [1]).await;
    caught_up(&projection).await;
    projection.force_rebuild().await.unwrap();
    caught_up(&projection).await;
    node.shutdown().await;

    update_as_released(&store, false, |data| {
        assert!(
            data.4.values().all(|position| *position == 0),
            "no failure is pending"
        );
        data.6 = Some((1, "an error".into()));
    })
    .await;
    let (node, projection) = start(store.clone(), suffixes(&log)).await;
    deposit(&node, "a", [2]).await;
    caught_up(&projection).await;
    node.shutdown().await;

    // The released node also runs the setup, while no other node is there to see it.
    update_as_released(&store, true, |data| {
        *data = ReleasedData::default();
        data.1 = true;
    })
    .await;
    let (_node, projection) = start(store, suffixes(&log)).await;
    caught_up(&projection).await;

    let [first, rebuilt, updated, one, two] = log.all().try_into().unwrap();
    assert_ne!(first, "");
    assert_ne!(rebuilt, first);
    assert_eq!(updated, rebuilt);
    assert!(one != first && one != rebuilt, "{one}");
    assert_eq!(two, one);
}

#[tokio::test(start_paused = true)]
async fn two_projections_can_call_one_grain() {
    let adding = |name| {
        Projection::new(name, accounts(), |event, system| async move {
            let total = system.grain::<Total>(0);
            Ok(total
                .add(amount(&event))
                .idempotency_key(event.idempotency_key())
                .await?)
        })
    };
    let node = builder(MemoryStore::new()).grain::<Total>();
    let node = node.projection(adding("p")).projection(adding("q"));
    let node = node.start().await.unwrap();
    deposit(&node, "a", [10]).await;
    caught_up(&node.projection("q")).await;
    assert_eq!(total(&node).await, 20);
}

/// Pins the encoding of a build and of its marker.
#[tokio::test(start_paused = true)]
async fn stored_build_is_read() {
    let store = MemoryStore::new();
    let log = Log::default();
    let (node, projection) = start(store.clone(), suffixes(&log)).await;
    caught_up(&projection).await;
    node.shutdown().await;
    let marker = akt::persistence::store::EntityId::new("akt.projection", "p");
    assert_eq!(store.events(&marker, 0, 9).await.unwrap().len(), 1);

    let keys = [
        0x8002, 0x8100, 0x8200, 0x8312, 0x8434, 0x8556, 0x8678, 0x879a, 0x88bc,
    ];
    update_as_released(&store, false, |data| {
        data.4 = keys.map(|key| (key, 0)).into()
    })
    .await;
    let (node, projection) = start(store, suffixes(&log)).await;
    deposit(&node, "a", [1]).await;
    caught_up(&projection).await;
    assert_eq!(log.all(), ["-r123456789abc"]);
    let status = projection.status().await.unwrap();
    assert!(status.is_incomplete && status.state == State::Running);
}

#[tokio::test]
async fn projection_of_a_released_store_keeps_its_keys() {
    let (folder, url) = sqlite();
    std::fs::copy("compat/store-2.sqlite", folder.path().join("store.db")).unwrap();
    let log = Log::default();
    let (node, projection) = start(url, suffixes(&log)).await;
    projection.resume().await.unwrap();
    caught_up(&projection).await;
    assert_eq!(log.all(), ["", ""]);
    node.shutdown().await;
}
