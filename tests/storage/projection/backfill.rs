//! A projection gets the states that were saved without `durable(changes)`.

use std::collections::BTreeMap;

use akt::grain::{GrainKind, GrainSpec};
use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{
    EntityId, IndexState, IndexedStore, InspectableStore, LogSync, SecondaryIndexStore, Snapshot,
    Write,
};
use akt::wire::KeyBytes;
use akt_tests::support::Warnings;

use super::fixtures::*;

/// Declares a release of the kind `Order`.
macro_rules! release {
    ($name:ident, $($option:tt)*) => {
        #[grain(key = u64, name = "Order", $($option)*)]
        #[derive(Default)]
        struct $name {
            #[index]
            paid: u64,
            note: String,
        }

        #[handlers]
        impl $name {
            #[handler]
            pub fn pay(&mut self, amount: u64) {
                self.paid = amount;
            }

            #[handler]
            pub fn pad(&mut self, bytes: u32) {
                self.note = "x".repeat(bytes as usize);
            }

            #[handler]
            pub fn cancel(&mut self, ctx: &mut Ctx<Self>) {
                ctx.delete_state();
            }

            #[handler]
            pub fn amount(&self) -> u64 {
                self.paid
            }
        }
    };
}

release!(Before, durable);
release!(After, durable(changes));

/// The amounts that were delivered for each order. `None` is a deletion.
#[derive(Clone, Default)]
struct Orders(Arc<Mutex<BTreeMap<u64, Vec<Option<u64>>>>>);

impl Orders {
    fn projection(&self, name: &'static str) -> Projection<u64, Option<After>> {
        let orders = self.clone();
        Projection::new(name, Feed::states::<After>(), move |event, _| {
            let mut all = orders.0.lock().unwrap();
            let amounts = all.entry(event.key).or_default();
            amounts.push(event.value.map(|order| order.paid));
            async { Ok(()) }
        })
    }

    fn take(&self) -> BTreeMap<u64, Vec<Option<u64>>> {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

/// Each order is delivered once, with the amount that `with_orders` has paid.
fn each_once(count: u64) -> BTreeMap<u64, Vec<Option<u64>>> {
    (0..count).map(|key| (key, vec![Some(1)])).collect()
}

fn bare(store: impl Into<StoreSource>) -> NodeBuilder {
    let builder = Node::builder("shop").read_env(false).handle_signals(false);
    // Hosts of two releases run side by side, and share only the store.
    builder.store(store).exclusive_store(false)
}

async fn host<G: GrainSpec>(builder: NodeBuilder) -> Node {
    builder.grain::<G>().start().await.unwrap()
}

async fn with_orders(builder: NodeBuilder, count: u64) -> Node {
    let node = host::<Before>(builder).await;
    let payments = (0..count).map(|key| node.grain::<Before>(key).pay(1).into_future());
    assert!(join_all(payments).await.iter().all(Result::is_ok));
    node
}

async fn upgrade(builder: NodeBuilder, orders: &Orders) -> Node {
    host::<After>(builder.projection(orders.projection("p"))).await
}

async fn wait_until_caught_up(node: &Node) {
    let projection = node.projection("p");
    let wait = tokio::time::timeout(secs(120), projection.caught_up());
    wait.await.unwrap().unwrap();
}

fn order(key: u64) -> EntityId {
    EntityId::new("Order", KeyBytes::of(&key).unwrap().as_slice().to_vec())
}

async fn overwrite(store: &MemoryStore, entity: EntityId, state: Option<Vec<u8>>) {
    let row = store
        .activate(vec![entity.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(entity, row.epoch, row.sequence);
    write.snapshot = state.map(|state| Snapshot {
        state: Some(state.into()),
        event: 0,
    });
    store.commit(vec![write]).await.unwrap();
}

fn hosts() -> EntityId {
    EntityId::new("akt.hosts", Vec::new())
}

/// Adds `changes`, rolls that back, and adds it again.
async fn deploy_twice(builder: impl Fn() -> NodeBuilder) {
    with_orders(builder(), 46).await.shutdown().await;
    let orders = Orders::default();
    let node = upgrade(builder(), &orders).await;
    wait_until_caught_up(&node).await;
    assert_eq!(orders.take(), each_once(46));
    node.projection("p").force_rebuild().await.unwrap();
    wait_until_caught_up(&node).await;
    assert_eq!(orders.take(), each_once(46));
    node.shutdown().await;

    let node = host::<Before>(builder()).await;
    node.grain::<Before>(1).pay(2).await.unwrap();
    node.grain::<Before>(2).cancel().await.unwrap();
    node.grain::<Before>(50).pay(3).await.unwrap();
    node.shutdown().await;

    let node = upgrade(builder(), &orders).await;
    wait_until_caught_up(&node).await;
    let expected = [(1, vec![Some(2)]), (2, vec![None]), (50, vec![Some(3)])];
    assert_eq!(orders.take(), expected.into());
    let status = node.projection("p").status().await.unwrap();
    assert_eq!(
        (status.state, status.is_incomplete),
        (State::Running, false)
    );
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn every_state_arrives_once_through_a_rollback() {
    let store = MemoryStore::new();
    deploy_twice(|| bare(store.clone())).await;
}

#[tokio::test]
async fn every_state_arrives_on_sqlite() {
    let (_folder, url) = sqlite();
    deploy_twice(|| bare(&*url)).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn every_state_arrives_on_postgres() {
    let url = super::sql::postgres("backfill").await;
    deploy_twice(|| bare(&*url)).await;
}

#[tokio::test(start_paused = true)]
async fn every_state_arrives_with_encryption() {
    let store = MemoryStore::new();
    let keys = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
    deploy_twice(|| bare(store.clone()).encryption(keys.clone())).await;
}

#[tokio::test(start_paused = true)]
async fn erased_state_is_omitted_and_plain_one_is_encrypted() {
    let store = MemoryStore::new();
    let keys = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
    let encrypted = || bare(store.clone()).encryption(keys.clone());
    with_orders(bare(store.clone()), 2).await.shutdown().await;
    let node = host::<After>(encrypted()).await;
    node.grain::<After>(7).pay(1).await.unwrap();
    node.grains().erase::<After>(&7).await.unwrap();
    node.shutdown().await;

    let orders = Orders::default();
    wait_until_caught_up(&upgrade(encrypted(), &orders).await).await;
    assert_eq!(orders.take(), each_once(2));
    let event = store.events(&order(0), 0, 1).await.unwrap().remove(0);
    assert!(!event.data.windows(4).any(|bytes| bytes == b"paid"));
}

#[tokio::test(start_paused = true)]
async fn projection_is_not_caught_up_while_a_host_lacks_changes() {
    let store = MemoryStore::new();
    let old = with_orders(bare(store.clone()), 3).await;
    let warnings = Warnings::capture();
    let orders = Orders::default();
    let node = upgrade(bare(store.clone()), &orders).await;
    let projection = node.projection("p");
    let early = tokio::time::timeout(secs(60), projection.caught_up());
    assert!(early.await.is_err());
    assert_eq!(projection.status().await.unwrap().state, State::Backfilling);
    assert!(warnings.take().contains("without `changes`"));

    // The backfill has not fenced the old host's activations.
    old.grain::<Before>(0).pay(2).await.unwrap();
    old.shutdown().await;
    wait_until_caught_up(&node).await;
    let mut expected = each_once(3);
    expected.insert(0, vec![Some(2)]);
    assert_eq!(orders.take(), expected);

    // A node of the old release joins again, and leaves before the backfill has looked.
    let old = host::<Before>(bare(store.clone())).await;
    old.grain::<Before>(1).pay(3).await.unwrap();
    old.shutdown().await;
    wait_until_caught_up(&node).await;
    assert_eq!(orders.take(), [(1, vec![Some(3)])].into());
}

#[tokio::test(start_paused = true)]
async fn only_a_host_that_may_omit_changes_repeats_the_backfill() {
    let store = MemoryStore::new();
    with_orders(bare(store.clone()), 1).await.shutdown().await;
    let node = upgrade(bare(store.clone()), &Orders::default()).await;
    wait_until_caught_up(&node).await;
    let state = async || node.projection("p").status().await.unwrap().state;

    host::<After>(bare(store.clone())).await.shutdown().await;
    assert_eq!(state().await, State::Running);
    let _other_kind = host::<Account>(bare(store.clone())).await;
    assert_eq!(state().await, State::Running);

    // Version 0.1.4 wrote to the list of hosts without updating its state.
    overwrite(&store, hosts(), None).await;
    assert_eq!(state().await, State::Backfilling);
    wait_until_caught_up(&node).await;
}

#[tokio::test(start_paused = true)]
async fn backfill_continues_after_a_crash() {
    let store = MemoryStore::new();
    with_orders(bare(store.clone()), 600).await.shutdown().await;
    store.inject(Fault::Slow(Duration::from_millis(10)));
    let node = upgrade(bare(store.clone()), &Orders::default()).await;
    let recorded = async |store: &MemoryStore| -> u64 {
        let heads = store.projections().heads("Order").await.unwrap();
        heads.iter().sum()
    };
    while recorded(&store).await < 300 {
        pass(Duration::from_millis(1)).await;
    }
    // The copy has what a crash would leave: the middle of a page, and the node's records.
    let crashed = store.backup();
    node.shutdown().await;
    assert!(recorded(&crashed).await < 600);

    let orders = Orders::default();
    let node = upgrade(bare(crashed.clone()), &orders).await;
    wait_until_caught_up(&node).await;
    assert_eq!(recorded(&crashed).await, 600);
    orders.take();
    node.projection("p").force_rebuild().await.unwrap();
    wait_until_caught_up(&node).await;
    assert_eq!(orders.take(), each_once(600));
}

#[tokio::test(start_paused = true)]
async fn backfill_fails_no_call() {
    let store = MemoryStore::new();
    with_orders(bare(store.clone()), 64).await.shutdown().await;
    store.inject(Fault::Slow(Duration::from_millis(10)));
    let orders = Orders::default();
    let node = upgrade(bare(store.clone()), &orders).await;
    // The activations begin before, during and after the visits of their entities.
    let calls = (0..64).map(async |key| {
        pass(Duration::from_millis(key * 7)).await;
        let order = node.grain::<After>(key);
        assert_eq!(order.amount().await, Ok(1));
        wait_until_caught_up(&node).await;
        order.pay(2).await.unwrap();
    });
    join_all(calls).await;
    wait_until_caught_up(&node).await;
    let expected = (0..64).map(|key| (key, vec![Some(1), Some(2)]));
    assert_eq!(orders.take(), expected.collect());
}

#[tokio::test(start_paused = true)]
async fn backfill_needs_no_host_and_leaves_an_index_complete() {
    let store = MemoryStore::new();
    let node = with_orders(bare(store.clone()), 3).await;
    pass(secs(10)).await;
    node.shutdown().await;
    let orders = Orders::default();
    let builder = bare(store.clone()).projection(orders.projection("p"));
    wait_until_caught_up(&builder.start().await.unwrap()).await;
    assert_eq!(orders.take(), each_once(3));
    let indexes = store.indexes("Order").await;
    assert_eq!(indexes.unwrap()[0].state, IndexState::Complete);
}

#[tokio::test(start_paused = true)]
async fn backfill_does_not_postpone_an_expiry() {
    let store = MemoryStore::new();
    let at = |seconds: u64| {
        let time = std::time::UNIX_EPOCH + secs(1_000_000 + seconds);
        bare(store.clone()).system(|system| system.wall_clock_from(time))
    };
    let kind = GrainKind::<Before>::default().expire_after(secs(1000));
    let node = at(0).grain_kind(kind).start().await.unwrap();
    node.grain::<Before>(0).pay(1).await.unwrap();
    pass(secs(900)).await;
    node.shutdown().await;

    let orders = Orders::default();
    let kind = GrainKind::<After>::default().expire_after(secs(1000));
    let builder = at(900).projection(orders.projection("p"));
    let node = builder.grain_kind(kind).start().await.unwrap();
    pass(secs(600)).await;
    wait_until_caught_up(&node).await;
    assert_eq!(orders.take(), [(0, vec![Some(1), None])].into());
}

#[tokio::test(start_paused = true)]
async fn projection_that_starts_at_the_end_ignores_the_backfill_of_another() {
    let store = MemoryStore::new();
    with_orders(bare(store.clone()), 3).await.shutdown().await;
    let mails = Orders::default();
    let builder = bare(store).projection(mails.projection("mails").start_at_end());
    let node = upgrade(builder, &Orders::default()).await;
    wait_until_caught_up(&node).await;
    node.grain::<After>(1).pay(2).await.unwrap();
    caught_up(&node.projection("mails")).await;
    assert_eq!(mails.take(), [(1, vec![Some(2)])].into());
}

#[tokio::test(start_paused = true)]
async fn state_that_cannot_become_an_event_is_reported() {
    let store = MemoryStore::new();
    let node = with_orders(bare(store.clone()), 2).await;
    node.grain::<Before>(2).pad(300_000).await.unwrap();
    node.shutdown().await;
    overwrite(&store, order(3), Some(vec![1, 99])).await;
    let check = bare(store.clone()).grain::<After>().check_schema().await;
    let error = check.unwrap_err().to_string();
    assert!(error.contains("/grain/Order/2: state too large"), "{error}");

    let orders = Orders::default();
    let node = upgrade(bare(store.clone()), &orders).await;
    wait_until_caught_up(&node).await;
    assert_eq!(orders.take(), each_once(2));
    let projection = node.projection("p");
    let found = projection.status().await.unwrap();
    let expected = r#"2 stored states have no event; the first is Order "2": state too large"#;
    assert!(found.is_incomplete);
    assert!(last_error(&found).contains(expected), "{found:?}");
    let path = "compat/backfills-1.bin";
    if std::env::var("AKT_GOLDEN").is_ok_and(|it| it == "write") && !std::fs::exists(path).unwrap()
    {
        let row = store.read(&hosts()).await.unwrap();
        std::fs::write(path, row.unwrap().snapshot.state.unwrap()).unwrap();
    }

    node.grain::<After>(2).pad(0).await.unwrap();
    let damaged = node.stored::<After>().entity(&3).unwrap();
    damaged.reset().await.unwrap();
    projection.force_rebuild().await.unwrap();
    status(&projection, |it| {
        it.state == State::Running && !it.is_incomplete
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn golden_file_loads() {
    let store = MemoryStore::new();
    let builder = bare(store.clone()).projection(Orders::default().projection("p"));
    builder.start().await.unwrap().shutdown().await;
    let node = bare(store.clone()).start().await.unwrap();
    // The state is valid at only one sequence of its row.
    let mut valid = 0;
    for _ in 0..20 {
        let golden = std::fs::read("compat/backfills-1.bin").unwrap();
        overwrite(&store, hosts(), Some(golden)).await;
        let found = node.projection("p").status().await.unwrap();
        valid += u32::from(last_error(&found).contains("2 stored states"));
    }
    assert_eq!(valid, 1);
}

#[actor(name = "Till", durable)]
#[derive(Default)]
struct OldTill(u64);

#[handlers]
impl OldTill {
    #[handler]
    pub fn add(&mut self) {
        self.0 += 1;
    }
}

#[actor(name = "Till", durable(changes))]
#[derive(Default)]
struct Till(u64);

#[handlers]
impl Till {
    #[handler]
    pub fn total(&self) -> u64 {
        self.0
    }
}

#[actor(name = "Drawer", durable)]
#[derive(Default)]
struct Drawer {
    is_open: bool,
}

#[handlers]
impl Drawer {
    #[handler]
    pub fn open(&mut self) {
        self.is_open = true;
    }
}

/// Returns a node with the projection `p`, and the sum of the states that it has got.
async fn with_till_feed(store: &MemoryStore) -> (Node, Arc<AtomicU64>) {
    let total = Arc::new(AtomicU64::new(0));
    let seen = Arc::clone(&total);
    let projection = Projection::new("p", Feed::actor_states::<Till>(), move |event, _| {
        seen.fetch_add(event.value.unwrap().0, SeqCst);
        async { Ok(()) }
    });
    let builder = bare(store.clone()).projection(projection);
    (builder.start().await.unwrap(), total)
}

/// Reads the stored record of the processes that run named actors without `changes`.
async fn has_old_process(store: &MemoryStore) -> bool {
    let records = store.scan(&hosts(), b"q", b"r", 10).await.unwrap();
    records.iter().any(|record| record.data == "present")
}

/// Starts a node of the old release, which saves the state 1 under `name`.
async fn with_old_till(store: &MemoryStore, name: &'static str) -> (Node, OldTillRef) {
    let node = bare(store.clone()).start().await.unwrap();
    let till = node.system().spawn(OldTill(0)).name(name).await.unwrap();
    till.add().await.unwrap();
    (node, till)
}

#[tokio::test(start_paused = true)]
async fn backfill_waits_for_named_actors_without_changes() {
    let store = MemoryStore::new();
    let (old, till) = with_old_till(&store, "first").await;
    let (node, total) = with_till_feed(&store).await;
    let projection = node.projection("p");
    let early = tokio::time::timeout(secs(60), projection.caught_up());
    assert!(early.await.is_err());

    // The backfill has not fenced the actor.
    till.add().await.unwrap();
    old.shutdown().await;
    wait_until_caught_up(&node).await;
    assert_eq!(total.load(SeqCst), 2);

    // A node of the old release runs again, and leaves before the backfill has looked.
    with_old_till(&store, "second").await.0.shutdown().await;
    wait_until_caught_up(&node).await;
    assert_eq!(total.load(SeqCst), 3);
}

#[tokio::test(start_paused = true)]
async fn named_actors_are_backfilled_after_a_crash() {
    let store = MemoryStore::new();
    let _old = with_old_till(&store, "first").await;
    let crashed = store.backup();
    assert!(has_old_process(&crashed).await);

    let (node, total) = with_till_feed(&crashed).await;
    wait_until_caught_up(&node).await;
    assert_eq!(total.load(SeqCst), 1);
}

#[tokio::test(start_paused = true)]
async fn process_that_has_missed_a_backfill_reports_itself_again() {
    let store = MemoryStore::new();
    let (old, _till) = with_old_till(&store, "first").await;
    // The old process does not see the backfill on the copy.
    let copy = store.backup();
    let (node, _) = with_till_feed(&copy).await;
    wait_until_caught_up(&node).await;
    node.shutdown().await;

    store.restore(&copy);
    assert!(!has_old_process(&store).await);
    pass(secs(5)).await;
    assert!(has_old_process(&store).await);
    old.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn other_named_actors_do_not_delay_a_backfill() {
    let store = MemoryStore::new();
    let other = bare(store.clone()).start().await.unwrap();
    let till = other.system().spawn(Till(0)).name("till").await.unwrap();
    till.total().await.unwrap();
    let drawer = other
        .system()
        .spawn(Drawer::default())
        .name("drawer")
        .await
        .unwrap();
    drawer.open().await.unwrap();

    let (node, _) = with_till_feed(&store).await;
    let projection = node.projection("p");
    let caught_up = tokio::time::timeout(secs(10), projection.caught_up());
    caught_up.await.unwrap().unwrap();
}
