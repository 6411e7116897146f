//! Writes maintain their indexes, and a lost claim undoes its handler and nothing else.

use std::time::UNIX_EPOCH;

use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::data::DataError;
use akt::persistence::store::IndexId;
use akt::saga::{Saga, SagaCtx, SagaError, SagaStatus};
use akt::system::MissedTickPolicy;
use akt_tests::support::Warnings;
use futures_util::StreamExt;

use crate::durable::aborts::pair;
use crate::durable::fixtures::*;

/// The start hook of this room claims a value.
const EAGER: u64 = 999;

#[grain(key = u64, name = "claims.Room", durable)]
#[derive(Default)]
struct Room {
    #[index(unique)]
    slug: Option<String>,
    notes: Vec<String>,
}

#[handlers]
impl Room {
    #[index]
    fn size(&self) -> u64 {
        assert!(self.slug.as_deref() != Some("panic"), "planned");
        self.notes.len() as u64
    }

    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        if *ctx.key::<u64>() == EAGER {
            self.rename("eager".into());
        }
    }

    #[handler]
    pub fn rename(&mut self, slug: String) {
        self.slug = Some(slug).filter(|slug| !slug.is_empty());
    }

    #[handler]
    pub fn note(&mut self, text: String) {
        self.notes.push(text);
    }

    #[handler]
    pub fn schedule(&mut self, slug: String, ctx: &mut Ctx<Self>) {
        let note = |kind| format!("{slug} {kind}");
        ctx.timer("once")
            .after(secs(10), |me| me.note(note("timer")));
        ctx.reminder("once")
            .once(secs(20), |me| me.note(note("reminder")));
        let text = note("pipe");
        ctx.pipe(pass(2)).tell(move |me, _| me.note(text));
        self.rename(slug);
    }

    #[handler]
    pub fn rename_later(&mut self, slug: String, reply: Reply<u64>, ctx: &mut Ctx<Self>) {
        self.rename(slug);
        ctx.pipe(async {})
            .then(move |_: &mut Self, _, _| reply.ok(1));
    }

    /// Misses three ticks, which then run together.
    #[handler]
    pub async fn rename_on_ticks(&self, ctx: &mut Ctx<Self>) {
        let mut slugs = ["a", "held", "b"].into_iter();
        let timer = ctx
            .timer("ticks")
            .catch_up(MissedTickPolicy::Each { max: 3 });
        timer.run_every(secs(1), move |room, ctx| {
            let slug = slugs.next().unwrap();
            room.rename(slug.into());
            room.note(slug.into());
            if slug != "a" {
                ctx.cancel_timers();
            }
        });
        pass(3).await;
    }

    #[handler]
    pub fn keep_renaming(&self, ctx: &mut Ctx<Self>) {
        ctx.reminder("rename")
            .every(secs(60), |me| me.rename("held".into()));
    }

    #[handler]
    pub fn send(&self, to: u64, slug: String, ctx: &mut Ctx<Self>) {
        let to = ctx.grain::<Self>(to);
        ctx.send_durable_or(to.rename(slug), |me| me.note("refused".into()));
    }

    #[handler]
    pub fn delete(&self, ctx: &mut Ctx<Self>) {
        ctx.delete_state();
    }

    /// Lists the slug and the notes.
    #[handler]
    pub fn view(&self, ctx: &Ctx<Self>) -> Vec<String> {
        assert_eq!(ctx.restarts(), 0);
        self.slug.iter().chain(&self.notes).cloned().collect()
    }
}

#[grain(key = u64, name = "claims.Seat", durable(events = u64))]
#[derive(Default)]
struct Seat {
    #[index(unique)]
    number: u64,
    #[transient]
    history: Vec<u64>,
}

#[handlers]
impl Seat {
    #[on(event)]
    fn apply(&mut self, number: u64) {
        self.number = number;
        self.history.push(number);
    }

    #[on(abort)]
    fn repair(&mut self) {
        self.history.pop_if(|last| *last != self.number);
    }

    #[handler]
    pub fn assign(&self, number: u64, ctx: &mut Ctx<Self>) -> Vec<u64> {
        ctx.emit(number);
        self.history.clone()
    }

    #[handler]
    pub fn delete(&self, ctx: &mut Ctx<Self>) {
        ctx.delete_state();
    }
}

/// Keeps its deferred replies when a handler is undone.
#[grain(key = u64, name = "claims.Desk", durable)]
#[derive(Default)]
struct Desk {
    #[index(unique)]
    number: Option<u64>,
    #[transient]
    waiting: Vec<Reply<u64>>,
}

#[handlers]
impl Desk {
    #[on(abort)]
    fn abort(&mut self) {}

    #[handler]
    pub fn reserve(&mut self, number: u64, reply: Reply<u64>) {
        self.number = Some(number);
        self.waiting.push(reply);
    }

    #[handler]
    pub fn confirm(&mut self) {
        for reply in self.waiting.drain(..) {
            reply.ok(1);
        }
    }
}

#[message]
struct Rename {
    room: u64,
}

impl Saga for Rename {
    const NAME: &'static str = "claims.Rename";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let room = ctx.grain::<Room>(self.room);
        ctx.call(room.rename("held".into())).await;
        Ok(())
    }
}

/// Claims `held` in each way, and fails with the names of the indexes.
#[message]
struct SignUp;

impl Saga for SignUp {
    const NAME: &'static str = "claims.SignUp";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let room = ctx.grain::<Room>(1);
        let other = ctx.grain::<Room>(2);
        ctx.compensate(other.note("compensated".into()));
        let call = ctx.try_call(room.rename("held".into())).await.err();
        let calls = (room.rename("held".into()), other.note("aborted".into()));
        let transaction = ctx.try_transaction(calls).await.err();
        let mut parallel = ctx.call_all([room.rename("held".into())]).await;
        ctx.sleep(secs(30)).await;
        ctx.try_call(room.rename("own".into())).await.unwrap();
        let failures = [call, transaction, parallel.remove(0).err()];
        let indexes = failures
            .iter()
            .filter_map(|failure| failure.as_ref()?.taken_index());
        Err(Vec::from_iter(indexes).join(" "))
    }
}

fn hosting(store: impl Into<StoreSource>) -> NodeBuilder {
    builder(store)
        .grain::<Room>()
        .grain::<Seat>()
        .saga::<Rename>()
        .saga::<SignUp>()
}

async fn ready(node: &Node) {
    node.index(Room::by_slug()).ready().await.unwrap();
    node.index(Room::by_size()).ready().await.unwrap();
    node.index(Seat::by_number()).ready().await.unwrap();
}

/// Starts a node on which room 0 has the slug `held`.
async fn with_holder() -> Node {
    with_holder_in(MemoryStore::new()).await
}

async fn with_holder_in(store: MemoryStore) -> Node {
    let node = hosting(store).start().await.unwrap();
    ready(&node).await;
    node.grain::<Room>(0).rename("held".into()).await.unwrap();
    node
}

/// Like [`with_holder`], but the store has lost the index, and the node has not noticed.
async fn with_lost_index() -> Node {
    let store = MemoryStore::new();
    let node = with_holder_in(store.clone()).await;
    pass(5).await;
    let index = IndexId::new("claims.Room", "slug:1:unique:string");
    assert!(store.drop_index(index, 9).await.unwrap());
    node
}

async fn holder(node: &Node, slug: &str) -> Option<u64> {
    node.index(Room::by_slug()).get(slug).await.unwrap()
}

async fn with_size(node: &Node, size: u64) -> Vec<u64> {
    let query = node.index(Room::by_size()).equal(&size);
    let entries = query.page(100).await.unwrap().entries;
    entries.into_iter().map(|entry| entry.key).collect()
}

#[tokio::test(start_paused = true)]
async fn entries_follow_the_stored_state() {
    let node = with_holder().await;
    let room = node.grain::<Room>(1);
    room.view().await.unwrap();
    for _ in 0..2 {
        assert_eq!(with_size(&node, 0).await, [0]);
        // This stores the initial state.
        room.rename(String::new()).await.unwrap();
        assert_eq!(with_size(&node, 0).await, [0, 1]);
        room.rename("own".into()).await.unwrap();
        assert_eq!(holder(&node, "own").await, Some(1));
        room.delete().await.unwrap();
        assert_eq!(holder(&node, "own").await, None);
    }
    room.note("a".into()).await.unwrap();
    assert_eq!(with_size(&node, 1).await, [1]);
    node.grain::<Room>(0).rename(String::new()).await.unwrap();
    assert_eq!(holder(&node, "held").await, None);
}

#[tokio::test(start_paused = true)]
async fn lost_claim_leaves_other_calls_and_their_work() {
    let node = with_holder().await;
    let room = node.grain::<Room>(1);
    room.schedule("own".into()).await.unwrap();
    let before = room.note("before".into()).into_future();
    let lost = room.schedule("held".into()).into_future();
    let after = room.note("after".into()).into_future();
    let error = lost.await.unwrap_err();
    assert_eq!(error.taken_index(), Some("slug"));
    assert!(!error.is_transient());
    before.await.unwrap();
    after.await.unwrap();
    pass(40).await;
    let expected = [
        "own",
        "before",
        "after",
        "own pipe",
        "own timer",
        "own reminder",
    ];
    assert_eq!(room.view().await.unwrap(), expected);
    assert_eq!(holder(&node, "own").await, Some(1));
}

#[tokio::test(start_paused = true)]
async fn lost_claim_warns_only_if_it_has_no_caller() {
    const WARNING: &str = "its claim was refused";
    let warnings = Warnings::capture();
    let node = with_holder().await;
    let room = node.grain::<Room>(1);
    room.rename("held".into()).await.unwrap_err();
    assert!(!warnings.take().contains(WARNING));
    room.rename("held".into()).tell().unwrap();
    pass(1).await;
    assert!(warnings.take().contains(WARNING));
}

#[tokio::test(start_paused = true)]
async fn lost_claim_fails_a_deferred_reply_and_leaves_its_key_unused() {
    let node = with_holder().await;
    let room = node.grain::<Room>(1);
    assert_eq!(kind(room.rename_later("held".into()).await), Taken);
    let keyed = || room.rename_later("held".into()).idempotency_key("key");
    assert_eq!(kind(keyed().await), Taken);
    assert_eq!(kind(keyed().await), Taken);
    node.grain::<Room>(0).delete().await.unwrap();
    assert_eq!(keyed().await, Ok(1));
    room.rename("own".into()).await.unwrap();
    assert_eq!(keyed().await, Ok(1));
    assert_eq!(holder(&node, "held").await, None);
}

#[tokio::test(start_paused = true)]
async fn incomplete_index_refuses_a_claim_and_is_rebuilt() {
    let node = with_lost_index().await;
    node.grain::<Room>(0).note("kept".into()).await.unwrap();
    let room = node.grain::<Room>(1);
    let claim = || room.schedule("held".into()).idempotency_key("key");
    let refused = claim().await;
    assert!(refused.as_ref().is_err_and(AskError::is_transient));
    assert_eq!(kind(refused), IndexIncomplete);
    pass(25).await;
    assert!(room.view().await.unwrap().is_empty());
    assert_eq!(kind(claim().await), Taken);
}

#[tokio::test(start_paused = true)]
async fn incomplete_index_aborts_a_transaction_and_is_rebuilt() {
    let node = with_lost_index().await;
    let seat = node.grain::<Seat>(1);
    let room = node.grain::<Room>(1);
    let claim = || node.transaction((seat.assign(1), room.rename("own".into())));
    assert!(claim().await.unwrap_err().is_transient());
    assert!(room.view().await.unwrap().is_empty());
    pass(2).await;
    claim().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn incomplete_index_postpones_a_durable_send() {
    let node = with_lost_index().await;
    let sender = node.grain::<Room>(2);
    sender.send(1, "own".into()).await.unwrap();
    pass(5).await;
    assert_eq!(holder(&node, "own").await, None);
    pass(35).await;
    assert_eq!(holder(&node, "own").await, Some(1));
    assert!(sender.view().await.unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn incomplete_index_postpones_a_reminder() {
    let node = with_lost_index().await;
    node.grain::<Room>(0).rename(String::new()).await.unwrap();
    node.grain::<Room>(1).keep_renaming().await.unwrap();
    pass(65).await;
    assert_eq!(holder(&node, "held").await, None);
    pass(35).await;
    assert_eq!(holder(&node, "held").await, Some(1));
}

#[tokio::test(start_paused = true)]
async fn lost_claim_fails_a_reply_that_a_later_handler_sends() {
    let node = builder(MemoryStore::new()).grain::<Desk>();
    let node = node.start().await.unwrap();
    let first = node.grain::<Desk>(1);
    let won = first.reserve(7).into_future();
    first.confirm().await.unwrap();
    assert_eq!(won.await, Ok(1));

    let second = node.grain::<Desk>(2);
    let plain = second.reserve(7).into_future();
    let keyed = second.reserve(7).idempotency_key("key").into_future();
    pass(1).await;
    second.confirm().await.unwrap();
    assert_eq!(kind(plain.await), Taken);
    assert_eq!(kind(keyed.await), Taken);
}

#[tokio::test(start_paused = true)]
async fn each_missed_tick_has_its_own_outcome() {
    let node = with_holder().await;
    let room = node.grain::<Room>(1);
    room.rename_on_ticks().await.unwrap();
    akt_tests::support::pass(secs(1) / 2).await;
    assert_eq!(room.view().await.unwrap(), ["b", "a", "b"]);
}

#[tokio::test(start_paused = true)]
async fn durable_send_fails_once_and_a_reminder_keeps_repeating() {
    let node = with_holder().await;
    let sender = node.grain::<Room>(2);
    sender.send(1, "held".into()).await.unwrap();
    sender.send(1, "own".into()).await.unwrap();
    node.grain::<Room>(1).keep_renaming().await.unwrap();
    pass(90).await;
    assert_eq!(sender.view().await.unwrap(), ["refused"]);
    assert_eq!(holder(&node, "own").await, Some(1));
    let stored = node.stored::<Room>().entity(&1).unwrap();
    assert_eq!(stored.failed_calls().count().await, 2);
    node.grain::<Room>(0).delete().await.unwrap();
    pass(60).await;
    assert_eq!(holder(&node, "held").await, Some(1));
}

#[tokio::test(start_paused = true)]
async fn saga_that_expects_no_failure_is_suspended_at_once() {
    let node = with_holder().await;
    let saga = node.saga::<Rename>("a");
    saga.start(Rename { room: 1 }).await.unwrap();
    pass(1).await;
    let status = saga.status().await.unwrap();
    assert!(matches!(status, SagaStatus::Suspended(reason) if reason.contains("slug")));
    node.grain::<Room>(0).delete().await.unwrap();
    saga.resume().await.unwrap();
    assert_eq!(saga.result().await, Ok(()));
    assert_eq!(holder(&node, "held").await, Some(1));
}

#[tokio::test(start_paused = true)]
async fn saga_replays_a_taken_value_and_compensates() {
    let store = MemoryStore::new();
    let node = with_holder_in(store.clone()).await;
    node.saga::<SignUp>("a").start(SignUp).await.unwrap();
    pass(1).await;
    // Neither a retry nor a replay may find the value free.
    node.grain::<Room>(0).delete().await.unwrap();
    node.shutdown().await;
    let node = hosting(store).start().await.unwrap();
    pass(75).await;
    check_sign_up(&node).await;
}

/// With `AKT_GOLDEN=write`, it first writes the file if that is missing.
#[tokio::test]
async fn golden_journal_replays_a_taken_value() {
    const GOLDEN: &str = "compat/saga-taken-1.sqlite";
    let folder = tempfile::tempdir().unwrap();
    let start = async |name: &str, seconds: u64| {
        let builder = hosting(format!("sqlite:{}", folder.path().join(name).display()));
        let builder = builder.system(|system| system.wall_clock_from(UNIX_EPOCH + secs(seconds)));
        let node = builder.start().await.unwrap();
        ready(&node).await;
        node
    };
    let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write");
    if may_write && !std::path::Path::new(GOLDEN).exists() {
        let node = start("new.db", 0).await;
        node.grain::<Room>(0).rename("held".into()).await.unwrap();
        let saga = node.saga::<SignUp>("a");
        saga.start(SignUp).await.unwrap();
        let sleeping = SagaStatus::Running("sleep".into());
        soon(async { while saga.status().await.unwrap() != sleeping {} }).await;
        // From here on, only the journal shows that the value was taken.
        node.grain::<Room>(0).delete().await.unwrap();
        node.shutdown().await;
        let db = rusqlite::Connection::open(folder.path().join("new.db")).unwrap();
        db.execute("VACUUM INTO ?", [GOLDEN]).unwrap();
    }
    std::fs::copy(GOLDEN, folder.path().join("copy.db")).unwrap();
    let node = start("copy.db", 1000).await;
    soon(check_sign_up(&node)).await;
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn saga_waits_for_an_incomplete_index() {
    let node = with_lost_index().await;
    node.saga::<SignUp>("a").start(SignUp).await.unwrap();
    pass(75).await;
    check_sign_up(&node).await;
}

async fn check_sign_up(node: &Node) {
    let result = node.saga::<SignUp>("a").result().await;
    assert_eq!(result, Err(SagaError::Failed("slug slug slug".to_owned())));
    assert_eq!(node.grain::<Room>(2).view().await.unwrap(), ["compensated"]);
    assert_eq!(holder(node, "own").await, Some(1));
}

#[tokio::test(start_paused = true)]
async fn lost_event_leaves_no_trace_in_transient_fields() {
    let node = with_holder().await;
    let first = node.grain::<Seat>(1);
    let second = node.grain::<Seat>(2);
    // This is also the initial value.
    first.assign(0).await.unwrap();
    second.assign(5).await.unwrap();
    assert_eq!(kind(second.assign(0).await), Taken);
    first.delete().await.unwrap();
    assert_eq!(second.assign(0).await, Ok(vec![5]));
    assert_eq!(kind(first.assign(0).await), Taken);
}

#[tokio::test(start_paused = true)]
async fn long_values_panics_and_claims_in_hooks_are_rejected() {
    let node = with_holder().await;
    let room = node.grain::<Room>(0);
    assert_eq!(kind(room.rename("a".repeat(1024)).await), Rejected);
    assert_eq!(kind(room.rename("panic".into()).await), Rejected);
    assert_eq!(holder(&node, "held").await, Some(0));
    let error = node.grain::<Room>(EAGER).view().await.unwrap_err();
    assert!(error.to_string().contains("hook cannot claim"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn repair_claims_and_purge_releases() {
    let node = with_holder().await;
    node.grain::<Room>(1).rename("own".into()).await.unwrap();
    let stored = |key| node.stored::<Room>().entity(&key).unwrap();
    let version = stored(1).state().await.unwrap().version;
    let state = serde_json::json!({ "slug": "held", "notes": ["a"] });
    let refused = stored(1).replace_state(version, &state).await;
    assert!(matches!(refused, Err(DataError::Store(error)) if error.kind() == Taken));
    stored(0).purge().await.unwrap();
    stored(1).replace_state(version, &state).await.unwrap();
    assert_eq!(holder(&node, "held").await, Some(1));
    assert_eq!(with_size(&node, 1).await, [1]);
}

#[tokio::test(start_paused = true)]
async fn lost_claim_aborts_no_other_transaction_of_a_chain() {
    let store = MemoryStore::new();
    let node = hosting(store.clone()).start().await.unwrap();
    ready(&node).await;
    let room = |key| node.grain::<Room>(key);
    room(0).rename("held".into()).await.unwrap();
    store.inject(Fault::SlowCommits(secs(1) / 100));
    let first = room(1);
    let second = room(2);
    let transactions = ["", "", "", "held", "", "own"].map(|slug| {
        let calls = (first.note(slug.into()), second.rename(slug.into()));
        node.transaction(calls).into_future()
    });
    let results = join_all(transactions).await;
    let errors: Vec<_> = results.into_iter().filter_map(Result::err).collect();
    assert!(
        errors.len() == 1 && errors[0].taken_index() == Some("slug"),
        "{errors:?}"
    );
    assert_eq!(with_size(&node, 5).await, [1]);
}

async fn check_across_nodes(url: String) {
    let [other, node] = pair(|| hosting(url.clone())).await;
    ready(&node).await;
    let room = |key| node.grain::<Room>(key);
    let claims = (0..20).map(|key| room(key).rename("wanted".into()).into_future());
    let results = join_all(claims).await;
    let winner = holder(&other, "wanted").await.unwrap();
    for (key, result) in (0_u64..).zip(results) {
        let index = result.as_ref().map_err(AskError::taken_index).err();
        assert_eq!(index, (winner != key).then_some(Some("slug")), "{result:?}");
    }

    let owner = |key| node.grains().explain::<Room>(&key).unwrap().owner;
    let apart = (20..200).find(|key| owner(*key) != owner(winner)).unwrap();
    let first = room(winner);
    let second = room(apart);
    let rename =
        |a: &str, b: &str| node.transaction((first.rename(a.into()), second.rename(b.into())));
    for slug in ["wanted", "twice"] {
        let error = rename(slug, slug).await.unwrap_err();
        assert_eq!(error.taken_index(), Some("slug"), "{error:?}");
    }
    rename("spare", "wanted").await.unwrap();
    assert_eq!(holder(&node, "wanted").await, Some(apart));
    rename("wanted", "spare").await.unwrap();
    assert_eq!(first.view().await.unwrap(), ["wanted"]);
    join_all([node.shutdown(), other.shutdown()]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_claim_wins_across_nodes_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    check_across_nodes(format!("sqlite:{}/akt.db", folder.path().display())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn one_claim_wins_across_nodes_on_postgres() {
    check_across_nodes(crate::durable::postgres::database("claims").await).await;
}
