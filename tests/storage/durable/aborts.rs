//! An abort undoes the handlers of its transaction, and nothing else.

use std::time::Duration;

use akt::actor::{StreamSender, Streaming, WaitId};
use akt::grain::{Calls, GrainKind, TransactionError};
use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::store::EntityId;
use akt::wire::KeyBytes;
use akt_tests::support::{Latch, eventually};

use crate::durable::fixtures::*;

const HOUR: Duration = Duration::from_hours(1);

/// Grains of one kind are locked in the order of their keys, so this one declines last.
const DECLINER: u64 = 200;

#[grain(key = u64, name = "akt-tests.Room", durable, states(Open, Frozen))]
#[derive(Default)]
struct Room {
    balance: u64,
    notes: Vec<String>,
    /// Twice the balance.
    #[transient]
    cache: u64,
    #[transient]
    listener: Option<StreamSender<u64>>,
    #[transient]
    waiting: Option<Reply<u64>>,
    #[transient]
    pipe: Option<WaitId>,
}

#[handlers]
impl Room {
    #[on(abort)]
    fn abort(&mut self) {
        self.cache = 2 * self.balance;
    }

    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        self.cache = 2 * self.balance;
        ctx.timer("hourly")
            .every(HOUR, |me| me.note("hourly".into()));
    }

    #[handler]
    pub fn add(&mut self, amount: u64) {
        self.balance += amount;
        self.cache = 2 * self.balance;
    }

    #[handler]
    pub fn decline(&self) -> Result<(), String> {
        Err("no".to_owned())
    }

    #[handler]
    pub fn crash(&self) {
        panic!("planned");
    }

    #[handler]
    pub fn note(&mut self, text: String) {
        self.notes.push(text);
    }

    #[handler]
    pub fn freeze(&self, ctx: &mut Ctx<Self>) {
        ctx.become_(RoomState::Frozen);
    }

    /// Starts a pipe, which ends when the test opens the latch.
    #[handler]
    pub fn listen(&mut self, ctx: &mut Ctx<Self>) -> Streaming<u64> {
        let latch = ctx.system().extension::<Latch>().unwrap();
        let pipe = ctx.pipe(async move { latch.wait().await });
        self.pipe = Some(pipe.tell(|me, _| me.finish()));
        let (sender, stream) = Streaming::channel(1);
        self.listener = Some(sender);
        stream
    }

    #[handler]
    pub fn wait(&mut self, reply: Reply<u64>) {
        self.waiting = Some(reply);
    }

    #[handler]
    pub fn finish(&mut self) {
        self.notes.push("piped".to_owned());
        if let Some((listener, reply)) = self.listener.take().zip(self.waiting.take()) {
            listener.try_send(self.balance).unwrap();
            reply.ok(self.balance);
        }
    }

    #[handler]
    pub fn schedule(&self, text: String, ctx: &mut Ctx<Self>) {
        let note = |kind| format!("{text} {kind}");
        ctx.timer("once")
            .after(secs(10), |me| me.note(note("timer")));
        ctx.reminder("once")
            .once(secs(20), |me| me.note(note("reminder")));
        ctx.this().note(note("schedule")).after(secs(30)).unwrap();
    }

    /// Changes all that a handler can change without `&mut self`.
    #[handler]
    pub fn disturb(&self, ctx: &mut Ctx<Self>) {
        ctx.cancel_timers();
        self.schedule("disturbed".into(), ctx);
        self.pipe.map(|pipe| ctx.cancel(pipe));
        self.listener
            .as_ref()
            .map(|listener| listener.try_send(999));
        ctx.pipe(async {})
            .tell(|me, _| me.note("disturbed pipe".into()));
        ctx.unstash_all();
        let me = ctx.this();
        ctx.stash(me.note("disturbed stash".into())).unwrap();
        ctx.become_(RoomState::Open);
        ctx.delete_state();
    }

    #[handler]
    pub fn stash(&self, ctx: &mut Ctx<Self>) {
        let me = ctx.this();
        ctx.stash(me.note("stash".into())).unwrap();
    }

    #[handler]
    pub fn unstash(&self, ctx: &mut Ctx<Self>) {
        ctx.unstash_all();
    }

    #[handler]
    pub fn overdraw(&self, ctx: &mut Ctx<Self>) {
        let other = ctx.grain::<Self>(DECLINER);
        let transaction = ctx
            .system()
            .transaction((ctx.this().decline(), other.add(1)));
        let pipe = ctx.pipe(transaction.into_future());
        pipe.tell(|me, result| me.note(result.unwrap().unwrap_err().to_string()));
    }

    #[handler]
    pub fn send(&self, to: u64, ctx: &mut Ctx<Self>) {
        let to = ctx.grain::<Self>(to);
        ctx.send_durable(to.note("sent".into()));
    }

    #[handler]
    pub fn view(&self, ctx: &Ctx<Self>) -> View {
        View {
            balance: self.balance,
            cache: self.cache,
            notes: self.notes.clone(),
            is_frozen: ctx.state() == RoomState::Frozen,
            restarts: ctx.restarts(),
        }
    }
}

#[message]
#[derive(Debug, PartialEq)]
pub struct View {
    balance: u64,
    cache: u64,
    notes: Vec<String>,
    is_frozen: bool,
    restarts: u32,
}

fn frozen_with(balance: u64, notes: &[&str]) -> View {
    let notes = notes.iter().map(ToString::to_string).collect();
    View {
        balance,
        cache: 2 * balance,
        notes,
        is_frozen: true,
        restarts: 0,
    }
}

fn hosting(store: impl Into<StoreSource>, latch: &Latch) -> NodeBuilder {
    let latch = latch.clone();
    let node = builder(store).system(|system| system.extension::<Latch>(latch));
    node.grain::<Room>().grain::<Account>()
}

async fn alone() -> (MemoryStore, Node) {
    let store = MemoryStore::new();
    let node = hosting(store.clone(), &Latch::default());
    (store, node.start().await.unwrap())
}

async fn declined<C: Calls<Output: std::fmt::Debug, Error: std::fmt::Debug>>(
    node: &Node,
    calls: C,
) {
    let result = node.transaction(calls).await;
    assert!(
        matches!(result, Err(TransactionError::Handler { .. })),
        "{result:?}"
    );
}

/// Starts two nodes, and waits until both place grains on both.
pub async fn pair(node: impl Fn() -> NodeBuilder) -> [Node; 2] {
    let member = || {
        node()
            .listen("127.0.0.1:0")
            .identity(Identity::development("pair").unwrap())
    };
    let first = member().start().await.unwrap();
    let second = member().seeds([first.cluster().local_node().addr]);
    let second = second.start().await.unwrap();
    akt_tests::support::until("both are members", || first.cluster().members().len() == 2).await;
    [first, second]
}

/// Returns a key below [`DECLINER`] that is on the other node.
fn apart<G: akt::grain::Grain<Key = u64>>(node: &Node) -> u64 {
    let owner = |key| node.grains().explain::<G>(&key).unwrap().owner;
    (0..DECLINER)
        .find(|key| owner(*key) != owner(DECLINER))
        .unwrap()
}

async fn check_across_nodes(url: String) {
    let latch = Latch::default();
    let [other, node] = pair(|| hosting(url.clone(), &latch)).await;
    let room = node.grain::<Room>(apart::<Room>(&node));
    let decliner = node.grain::<Room>(DECLINER);
    room.add(100).await.unwrap();
    room.freeze().await.unwrap();
    declined(&node, (room.add(5), decliner.decline())).await;
    assert_eq!(room.view().await, Ok(frozen_with(100, &[])));

    let mut stream = room.listen().await.unwrap();
    let reply = room.wait().into_future();
    declined(&node, (room.add(5), decliner.decline())).await;
    declined(&node, (room.decline(), decliner.add(1))).await;
    latch.open(1);
    assert_eq!(soon(reply).await, Ok(100));
    assert_eq!(soon(stream.next()).await, Some(Ok(100)));

    room.overdraw().await.unwrap();
    let expected = Ok(frozen_with(100, &["piped", "no"]));
    eventually("the callback has run", async || {
        room.view().await == expected
    })
    .await;
    join_all([node.shutdown(), other.shutdown()]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unrelated_work_continues_across_nodes_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    check_across_nodes(format!("sqlite:{}/akt.db", folder.path().display())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn unrelated_work_continues_across_nodes_on_postgres() {
    check_across_nodes(crate::durable::postgres::database("aborts").await).await;
}

#[tokio::test(start_paused = true)]
async fn everything_that_the_handler_staged_is_discarded() {
    let (_, node) = alone().await;
    let [room, decliner] = [0, DECLINER].map(|key| node.grain::<Room>(key));
    room.add(1).await.unwrap();
    room.freeze().await.unwrap();
    room.stash().await.unwrap();
    room.schedule("first".into()).await.unwrap();
    let stream = room.listen().await.unwrap();
    let reading = tokio::spawn(async { { stream }.next().await });
    let reply = room.wait().timeout(HOUR).into_future();
    declined(&node, (room.disturb(), decliner.decline())).await;
    pass(60).await;
    room.unstash().await.unwrap();
    node.system().extension::<Latch>().unwrap().open(1);
    assert_eq!(reply.await, Ok(1));
    assert_eq!(reading.await.unwrap(), Some(Ok(1)));
    let notes = [
        "first timer",
        "first reminder",
        "first schedule",
        "stash",
        "piped",
    ];
    assert_eq!(room.view().await, Ok(frozen_with(1, &notes)));
}

#[tokio::test(start_paused = true)]
async fn everything_that_the_handler_staged_takes_effect_with_the_commit() {
    let (_, node) = alone().await;
    let room = node.grain::<Room>(0);
    room.schedule("first".into()).await.unwrap();
    let mut stream = room.listen().await.unwrap();
    node.transaction(room.disturb()).await.unwrap();
    assert_eq!(stream.next().await, Some(Ok(999)));
    node.system().extension::<Latch>().unwrap().open(1);
    pass(25).await;
    let notes = room.view().await.unwrap().notes;
    assert_eq!(
        notes,
        ["disturbed pipe", "disturbed timer", "disturbed reminder"]
    );
}

#[tokio::test(start_paused = true)]
async fn abort_needs_no_store_and_keeps_timers_and_pipes() {
    let (store, node) = alone().await;
    let [room, decliner] = [0, DECLINER].map(|key| node.grain::<Room>(key));
    room.add(3).await.unwrap();
    room.freeze().await.unwrap();
    room.listen().await.unwrap();
    let rows = async || {
        let mut kinds = store.kinds().await.unwrap();
        kinds.retain(|kind| !kind.starts_with("akt."));
        store.list(&kinds[0], &[], 10).await.unwrap()
    };
    let before = rows().await;
    pass(3590).await;
    declined(&node, (room.add(5), decliner.decline())).await;
    assert_eq!(room.view().await, Ok(frozen_with(3, &[])));
    assert_eq!(rows().await, before);
    pass(20).await;
    node.system().extension::<Latch>().unwrap().open(1);
    pass(1).await;
    assert_eq!(room.view().await, Ok(frozen_with(3, &["hourly", "piped"])));
}

#[tokio::test(start_paused = true)]
async fn stale_grain_does_not_end_the_other_activations() {
    let (store, node) = alone().await;
    let [room, stale] = [0, 1].map(|key| node.grain::<Room>(key));
    room.freeze().await.unwrap();
    stale.add(1).await.unwrap();
    let key = KeyBytes::of(&1_u64).unwrap().as_slice().to_vec();
    supersede(&store, EntityId::new("akt-tests.Room", key)).await;
    let error = node
        .transaction((room.add(1), stale.add(1)))
        .await
        .unwrap_err();
    assert!(error.is_transient(), "{error}");
    assert_eq!(room.view().await, Ok(frozen_with(0, &[])));
    assert_eq!(stale.view().await.unwrap().balance, 1);
}

#[tokio::test(start_paused = true)]
async fn stored_calls_run_during_frequent_aborts_and_panics() {
    for panics in [false, true] {
        let (store, node) = alone().await;
        store.inject(Fault::Slow(secs(1) / 20));
        let [room, decliner] = [0, DECLINER].map(|key| node.grain::<Room>(key));
        let buyer = async |first| {
            for turn in first..u64::MAX {
                match turn % 10 {
                    0 if panics => drop(room.crash().await),
                    0 => declined(&node, (room.add(1), decliner.decline())).await,
                    _ => drop(room.add(1).await),
                }
            }
        };
        let sender = async {
            for _ in 0..10 {
                node.grain::<Room>(1).send(0).await.unwrap();
                pass(1).await;
            }
            pass(if panics { 10 } else { 1 }).await;
            node.stored::<Room>()
                .entity(&0)
                .unwrap()
                .state()
                .await
                .unwrap()
        };
        let stored = tokio::select! {
            _ = join_all((0..16).map(buyer)) => unreachable!(),
            stored = sender => stored.state.unwrap(),
        };
        assert_eq!(
            stored["notes"].as_array().unwrap().len(),
            10,
            "panics: {panics}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn grain_that_is_only_read_gets_no_row_and_still_expires() {
    let store = MemoryStore::new();
    let kind = GrainKind::<Room>::default().expire_after(secs(8));
    let node = builder(store).grain_kind(kind).start().await.unwrap();
    let [unknown, read, written] = [0, 1, 2].map(|key| node.grain::<Room>(key));
    read.add(1).await.unwrap();
    for _ in 0..14 {
        let _ = node
            .transaction((unknown.view(), read.view(), written.add(1)))
            .await;
        pass(1).await;
    }
    assert_eq!(read.view().await.unwrap().balance, 0);
    assert!(written.view().await.unwrap().balance >= 13);
    assert!(
        node.stored::<Room>()
            .entity(&0)
            .unwrap()
            .purge()
            .await
            .is_err()
    );
}

#[tokio::test(start_paused = true)]
async fn inactive_grains_load_in_parallel() {
    let store = MemoryStore::new();
    let kind = GrainKind::<Room>::default().max_active(2);
    let node = builder(store.clone())
        .grain_kind(kind)
        .start()
        .await
        .unwrap();
    store.inject(Fault::Slow(secs(1) / 20));
    let rooms: Vec<_> = (0..100).map(|key| node.grain::<Room>(key)).collect();
    let reads: Vec<_> = rooms.iter().map(|room| room.view()).collect();
    assert_eq!(node.transaction(reads).await.unwrap().len(), 100);
}

#[tokio::test(start_paused = true)]
async fn outcomes_are_counted() {
    let (_, node) = alone().await;
    assert_eq!(metric(&node, "akt_transactions_total"), 0);
    let [a, b] = [0, 1].map(|key| node.grain::<Room>(key));
    node.transaction((a.add(1), b.add(1))).await.unwrap();
    declined(&node, (a.add(1), b.decline())).await;
    node.transaction((a.add(1), b.crash())).await.unwrap_err();
    for outcome in ["committed", "declined", "call_failed"] {
        assert_eq!(
            metric(
                &node,
                &format!("akt_transactions_total{{outcome=\"{outcome}\"")
            ),
            1
        );
    }
    assert_eq!(metric(&node, "akt_transaction_lock_wait_seconds_count"), 3);
}
