//! Transactions across grains. The tests under faults of whole nodes are in `simulation`.

use akt::actor::{CallInfo, Caller, MessageContext, SendFault};
use akt::grain::{CallError, TransactionError};
use akt::persistence::StoreSource;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{EntityId, Write};
use akt::wire::KeyBytes;

use crate::durable::fakes::minimal;
use crate::durable::fixtures::*;

#[grain(key = u64, name = "Wallet", durable)]
#[derive(Default)]
struct Wallet(u64);

type Taken = Result<u64, u64>;

#[handlers]
impl Wallet {
    #[handler]
    pub fn add(&mut self, amount: u64) -> u64 {
        self.0 += amount;
        self.0
    }

    #[handler]
    pub fn take(&mut self, amount: u64) -> Result<u64, u64> {
        self.0 = self.0.checked_sub(amount).ok_or(self.0)?;
        Ok(self.0)
    }

    #[handler]
    pub fn take_aliased(&mut self, amount: u64) -> Taken {
        self.take(amount)
    }

    #[handler]
    pub fn get(&self) -> u64 {
        self.0
    }

    /// Has an effect of each kind that must wait for the commit.
    #[handler]
    pub fn notify(&mut self, list: ListRef, ctx: &mut Ctx<Self>) {
        list.push(1).tell().unwrap();
        ctx.send_durable(list.push(2));
        ctx.reminder("bonus").once(secs(60), |me| me.add(100));
    }

    #[handler]
    pub async fn slow(&mut self, seconds: u64) {
        self.0 += 1;
        pass(seconds).await;
    }

    #[handler]
    pub async fn ask(&mut self, other: WalletRef) -> bool {
        other.add(1).await.is_ok()
    }

    #[handler]
    pub async fn ask_cache(&self, cache: CacheRef) -> bool {
        cache.get().timeout(secs(60)).await.is_ok()
    }

    #[handler]
    pub async fn nest(&mut self, ctx: &Ctx<Self>) -> String {
        let other = ctx.grain::<Self>(9);
        let nested = ctx.system().transaction(other.add(1));
        nested.await.unwrap_err().to_string()
    }

    #[handler]
    pub fn text(&mut self, bytes: u32) -> String {
        self.0 += 1;
        "x".repeat(bytes as usize)
    }

    #[handler]
    pub fn user(&self, ctx: &Ctx<Self>) -> Option<String> {
        ctx.caller().user().map(str::to_owned)
    }
}

#[grain(key = u64, name = "Cache")]
#[derive(Default)]
struct Cache;

#[handlers]
impl Cache {
    #[handler]
    pub fn get(&self) {}

    #[handler]
    pub async fn pay_later(&self, from: WalletRef, to: WalletRef, ctx: &Ctx<Self>) -> bool {
        pass(1).await;
        let transfer = ctx.system().transaction((from.take(1), to.add(1)));
        transfer.await.is_ok()
    }
}

fn hosting(store: impl Into<StoreSource>) -> akt::node::NodeBuilder {
    let node = builder(store).grain::<Wallet>().grain::<Cache>();
    node.grain::<List>().grain::<Account>()
}

fn wallets<const N: usize>(node: &Node) -> [WalletRef; N] {
    std::array::from_fn(|key| node.grain::<Wallet>(key as u64))
}

/// Returns a node whose wallet 0 has 10, and wallets 0 and 1.
async fn bank() -> (MemoryStore, Node, [WalletRef; 2]) {
    let store = MemoryStore::new();
    let node = hosting(store.clone()).start().await.unwrap();
    let wallets = wallets(&node);
    wallets[0].add(10).await.unwrap();
    (store, node, wallets)
}

async fn balances(node: &Node) -> (u64, u64) {
    let [a, b] = wallets(node);
    node.transaction((a.get(), b.get())).await.unwrap()
}

#[track_caller]
fn unsupported<T: std::fmt::Debug, E: std::fmt::Debug>(
    result: Result<T, TransactionError<E>>,
    text: &str,
) {
    match result {
        Err(TransactionError::Unsupported(reason)) if reason.contains(text) => {}
        other => panic!("expected `{text}`, got {other:?}"),
    }
}

/// Commits and aborts with state, events and records, and reads the store with a second node.
pub async fn check_store(node: impl Fn() -> akt::node::NodeBuilder) {
    let first = node().start().await.unwrap();
    let account = first.grain::<Account>("a".into());
    let [wallet] = wallets(&first);
    account.emit(vec![Change::Deposited(50)]).await.unwrap();
    let transfer = |amount| first.transaction((account.withdraw(amount), wallet.add(amount)));
    // Enough events for a snapshot.
    for round in 1..=12 {
        let replies = transfer(4).idempotency_key(round.to_string()).await;
        assert_eq!(replies, Ok((50 - 4 * round, 4 * round)));
    }
    let short = Err(TransactionError::Handler {
        index: 0,
        error: CallError::First("a is short".to_owned()),
    });
    assert_eq!(transfer(3).idempotency_key("short").await, short);
    first.shutdown().await;

    let second = node().start().await.unwrap();
    let account = second.grain::<Account>("a".into());
    let [wallet] = wallets(&second);
    account.emit(vec![Change::Deposited(1)]).await.unwrap();
    let transfer = |amount| second.transaction((account.withdraw(amount), wallet.add(amount)));
    assert_eq!(transfer(4).idempotency_key("2").await, Ok((42, 8)));
    // This would succeed now, but its caller was told otherwise.
    assert_eq!(transfer(3).idempotency_key("short").await, short);
    let read = second.transaction((account.read(), wallet.get())).await;
    let ((balance, _), saved) = read.unwrap();
    assert_eq!([balance, saved], [3, 48]);
    second.shutdown().await;
}

#[tokio::test]
async fn kinds_commit_together_on_sqlite_and_with_encryption() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}", folder.path().join("akt.db").display());
    check_store(|| hosting(url.clone())).await;

    let store = MemoryStore::new();
    let encryption = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
    check_store(|| hosting(store.clone()).encryption(encryption.clone())).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn kinds_commit_together_on_postgres() {
    let url = crate::durable::postgres::database("transactions").await;
    check_store(|| hosting(url.clone())).await;
}

/// With `AKT_GOLDEN=write`, it writes the file first.
#[tokio::test]
async fn stored_responses_of_format_1_are_repeated() {
    let golden = concat!(env!("CARGO_MANIFEST_DIR"), "/compat/transactions-1.sqlite");
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("akt.db");
    let run = async || {
        let node = hosting(format!("sqlite:{}", path.display()));
        let node = node.start().await.unwrap();
        let [a, b] = wallets(&node);
        let transfer = |amount| node.transaction((b.add(amount), a.take(amount)));
        a.add(10).idempotency_key("fund").await.unwrap();
        let error = transfer(11).idempotency_key("error").await.unwrap_err();
        let second = CallError::Second(10);
        assert_eq!(
            error,
            TransactionError::Handler {
                index: 1,
                error: second
            }
        );
        assert_eq!(transfer(3).idempotency_key("ok").await, Ok((3, 7)));
        let reused = transfer(4).idempotency_key("ok").await;
        assert_eq!(reused, Err(TransactionError::KeyReused));
        assert_eq!(balances(&node).await, (7, 3));
        node.shutdown().await;
    };
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") {
        run().await;
        let database = rusqlite::Connection::open(&path).unwrap();
        database.execute("VACUUM INTO ?", [golden]).unwrap();
        return;
    }
    std::fs::copy(golden, &path).unwrap();
    run().await;
}

#[tokio::test(start_paused = true)]
async fn error_or_panic_of_any_call_undoes_the_others() {
    let (_, node, [a, b]) = bank().await;
    let list = list(&node, "a");
    // The failing grain comes first in lock order, and then last.
    let error = CallError::Second(10);
    let failed = node.transaction((b.add(11), a.take(11))).await;
    assert_eq!(failed, Err(TransactionError::Handler { index: 1, error }));
    let failed = node.transaction(vec![b.take(1), a.take(1)]).await;
    assert_eq!(
        failed,
        Err(TransactionError::Handler { index: 0, error: 0 })
    );

    let error = CallError::First("no".to_owned());
    let failed = node.transaction((list.push_and_err(1), a.add(1))).await;
    assert_eq!(failed, Err(TransactionError::Handler { index: 0, error }));
    let panicked = TransactionError::Aborted {
        index: Some(2),
        fault: AskError::Panicked,
    };
    let failed = node.transaction((vec![a.add(1), b.add(1)], list.push(13)));
    assert_eq!(failed.await, Err(panicked));
    assert_eq!(balances(&node).await, (10, 0));
    assert_eq!(list.items().await, Ok(vec![]));
}

#[tokio::test(start_paused = true)]
async fn outputs_wait_for_the_commit_and_vanish_with_an_abort() {
    let (store, node, [a, b]) = bank().await;
    let list = list(&node, "a");
    let failed = node.transaction((a.notify(list.clone()), b.take(1))).await;
    assert!(matches!(failed, Err(TransactionError::Handler { .. })));
    pass(120).await;
    assert_eq!(balances(&node).await, (10, 0));

    store.inject(Fault::Stalled);
    let calls = (a.take(1), b.notify(list.clone()));
    let running = tokio::spawn(node.transaction(calls).into_future());
    pass(1).await;
    assert_eq!(list.items().await, Ok(vec![]));
    let read = tokio::spawn(a.get().into_future());
    pass(1).await;
    assert!(!read.is_finished(), "a call overtook the transaction");
    store.heal();
    assert_eq!(running.await.unwrap(), Ok((9, ())));
    assert_eq!(read.await.unwrap(), Ok(9));
    pass(120).await;
    let mut items = list.items().await.unwrap();
    items.sort_unstable();
    assert_eq!(items, [1, 2]);
    assert_eq!(balances(&node).await, (9, 100));
}

#[tokio::test(start_paused = true)]
async fn tells_survive_a_lost_acknowledgment() {
    // Each of the two wallets coordinates in one of the orders.
    for (payer, notifier) in [(0, 1), (1, 0)] {
        let (store, node, wallets) = bank().await;
        wallets[1].add(10).await.unwrap();
        let list = list(&node, "a");
        list.push(0).await.unwrap();
        let calls = (
            wallets[payer].take(1),
            wallets[notifier].notify(list.clone()),
        );
        // The list must not write while acknowledgments are lost.
        run(&list, |_, ctx| ctx.become_(ListState::Closed))
            .await
            .unwrap();
        store.inject(Fault::LostAck);
        let outcome = node.transaction(calls).await;
        assert!(
            outcome
                .as_ref()
                .err()
                .is_none_or(|error| error.may_have_committed())
        );
        pass(1).await;
        store.heal();
        run(&list, |_, ctx| ctx.become_(ListState::Open))
            .await
            .unwrap();
        let mut items = filled(&list, 3).await;
        items.sort_unstable();
        assert_eq!(items, [0, 1, 2]);
        assert_eq!(wallets[payer].get().await, Ok(9));
        assert_eq!(wallets[notifier].add(1).await, Ok(11));
    }
}

#[tokio::test(start_paused = true)]
async fn another_write_is_not_taken_for_the_commit() {
    let (store, node, [a, b]) = bank().await;
    b.add(1).await.unwrap();
    // Like a repair, this writes at the row's current epoch.
    let key = KeyBytes::of(&1_u64).unwrap().as_slice().to_vec();
    let id = EntityId::new("Wallet", key);
    let row = store.read(&id).await.unwrap();
    let row = row.unwrap();
    let repair = Write::new(id, row.epoch, row.sequence);
    store.commit(vec![repair]).await.unwrap();

    let list = list(&node, "a");
    store.inject(Fault::LostAck);
    let calls = (a.take(1), b.notify(list.clone()));
    node.transaction(calls).await.unwrap_err();
    pass(1).await;
    store.heal();
    pass(120).await;
    assert_eq!(list.items().await, Ok(vec![]));
    assert_eq!(balances(&node).await, (10, 1));
}

#[tokio::test(start_paused = true)]
async fn aliased_error_is_reported_as_an_abort() {
    let (_, node, [a, b]) = bank().await;
    unsupported(node.transaction(a.take_aliased(11)).await, "alias");
    let calls = (a.take_aliased(11), b.add(11));
    unsupported(node.transaction(calls).await, "alias");
    assert_eq!(node.transaction(a.take_aliased(1)).await, Ok(Ok(9)));
    assert_eq!(balances(&node).await, (9, 0));
}

#[tokio::test(start_paused = true)]
async fn earlier_calls_survive_an_abort() {
    let (store, node, [a, b]) = bank().await;
    store.inject(Fault::Slow(secs(1) / 10));
    let earlier = [a.add(1), a.add(1), b.add(1), b.add(1)].map(IntoFuture::into_future);
    let failed = node.transaction((a.add(3), b.take(3))).await;
    assert!(matches!(failed, Err(TransactionError::Handler { .. })));
    assert!(join_all(earlier).await.iter().all(Result::is_ok));
    assert_eq!(balances(&node).await, (12, 2));
}

#[tokio::test(start_paused = true)]
async fn opposite_transfers_neither_deadlock_nor_abort() {
    let (store, node, _) = bank().await;
    let all = wallets::<4>(&node);
    let funded = node.transaction(all.iter().map(|one| one.add(100)).collect::<Vec<_>>());
    assert_eq!(funded.await, Ok(vec![110, 100, 100, 100]));
    store.inject(Fault::Slow(secs(1) / 1000));
    let transfers = (0..120).map(|turn| {
        let from = &all[turn % 4];
        let to = &all[(turn + 1 + turn / 4 % 3) % 4];
        let snapshot: Vec<_> = all.iter().map(|one| one.get()).collect();
        let transfer = node.transaction((from.take(1), to.add(1)));
        let snapshot = node.transaction(snapshot);
        async move {
            transfer.await.unwrap();
            assert_eq!(snapshot.await.unwrap().iter().sum::<u64>(), 410);
        }
    });
    join_all(transfers).await;
}

#[tokio::test(start_paused = true)]
async fn unknown_outcome_is_resolved_by_the_key() {
    let (store, node, [a, b]) = bank().await;
    let transfer = || node.transaction((a.take(3), b.add(3))).idempotency_key("k");
    store.inject(Fault::Full);
    let error = transfer().await.unwrap_err();
    assert!(
        error.is_transient() && !error.may_have_committed(),
        "{error}"
    );
    store.inject(Fault::LostAck);
    let error = transfer().await.unwrap_err();
    assert!(
        error.is_transient() && error.may_have_committed(),
        "{error}"
    );
    store.heal();
    assert_eq!(transfer().await, Ok((7, 3)));
    let reordered = node.transaction((b.add(3), a.take(3))).idempotency_key("k");
    assert_eq!(reordered.await, Ok((3, 7)));
    let reversed = node.transaction((a.add(3), b.take(3))).idempotency_key("k");
    assert_eq!(reversed.await, Err(TransactionError::KeyReused));
    assert_eq!(balances(&node).await, (7, 3));
}

#[tokio::test(start_paused = true)]
async fn stored_replies_go_only_to_their_caller() {
    let (_, node, [a, b]) = bank().await;
    let read_as = |caller: Caller| {
        let read = node.transaction((a.get(), b.get())).idempotency_key("k");
        MessageContext::new().with_caller(caller).scope(read)
    };
    assert_eq!(read_as(Caller::new("ada")).await, Ok((10, 0)));
    a.add(1).await.unwrap();
    assert_eq!(read_as(Caller::new("eve")).await, Ok((11, 0)));
    let renewed = Caller::new("ada").with_claim("expires", "later");
    assert_eq!(read_as(renewed).await, Ok((10, 0)));
}

#[tokio::test(start_paused = true)]
async fn cycle_through_an_actor_times_out() {
    let (_, node, [a, b]) = bank().await;
    let cache = node.grain::<Cache>(0);
    // The transaction must time out before the asks that wait for it do.
    let paying = cache.pay_later(a.clone(), b).timeout(secs(60));
    let paying = tokio::spawn(paying.into_future());
    let asked = a.ask_cache(cache).timeout(secs(60));
    assert_eq!(asked.await, Ok(true));
    assert_eq!(paying.await.unwrap(), Ok(false));
    assert_eq!(balances(&node).await, (10, 0));
}

#[tokio::test(start_paused = true)]
async fn stale_grain_aborts_even_a_read_or_an_error() {
    let (store, node, [a, b]) = bank().await;
    let key = KeyBytes::of(&1_u64).unwrap().as_slice().to_vec();
    let row = EntityId::new("Wallet", key);
    let is_transient =
        |error: TransactionError<_>| error.is_transient() && !error.may_have_committed();
    b.add(5).await.unwrap();
    supersede(&store, row.clone()).await;
    let stale = node.transaction(vec![a.take(0), b.take(50)]).await;
    assert!(stale.is_err_and(is_transient));
    assert_eq!(balances(&node).await, (10, 5));

    supersede(&store, row).await;
    let stale = node.transaction((a.get(), b.get())).await;
    assert!(stale.is_err_and(|error| error.is_transient()));
    assert_eq!(balances(&node).await, (10, 5));
}

#[tokio::test(start_paused = true)]
async fn busy_grain_aborts_and_frees_the_others() {
    let (_, node, [a, b]) = bank().await;
    let began = tokio::time::Instant::now();
    let timed_out = TransactionError::Aborted {
        index: Some(1),
        fault: AskError::Timeout,
    };
    assert_eq!(
        node.transaction((a.add(1), b.slow(20))).await,
        Err(timed_out)
    );
    assert_eq!(a.get().await, Ok(10));
    assert!(began.elapsed() < secs(4));
    assert_eq!(b.get().await, Ok(0));
}

#[tokio::test(start_paused = true)]
async fn grain_without_outcome_prevents_late_commit() {
    let (store, node, [a, b]) = bank().await;
    store.inject(Fault::Stalled);
    let late = tokio::spawn(node.transaction((a.take(3), b.add(3))).into_future());
    pass(1).await;
    assert_eq!(b.get().timeout(secs(6)).await, Ok(0));
    store.heal();
    let error = late.await.unwrap().unwrap_err();
    assert!(
        error.is_transient() && !error.may_have_committed(),
        "{error}"
    );
    assert_eq!(balances(&node).await, (10, 0));
}

#[tokio::test(start_paused = true)]
async fn unsupported_calls_are_refused_without_effect() {
    let (store, node, [a, b]) = bank().await;
    let list = list(&node, "a");
    let cache = node.grain::<Cache>(0);
    let many = wallets::<101>(&node);
    let many: Vec<_> = many.iter().map(|wallet| wallet.add(1)).collect();
    unsupported(node.transaction(many).await, "at most 100 calls");
    unsupported(
        node.transaction((a.add(1), a.get())).await,
        "/0 is called twice",
    );
    unsupported(
        node.transaction((a.add(1), cache.get())).await,
        "not a durable grain",
    );
    let deferred = node.transaction((a.add(1), list.push_and_wait(1)));
    unsupported(deferred.await, "must reply before it returns");
    let third = node.grain::<Wallet>(2);
    let asking = node.transaction((a.add(1), b.ask(third.clone())));
    unsupported(asking.await, "cannot await an ask");
    let large = node
        .transaction((a.add(1), b.text(200_000)))
        .idempotency_key("k");
    unsupported(large.await, "too large");
    let empty = node.transaction(a.add(1)).idempotency_key("").await;
    assert!(
        matches!(empty, Err(TransactionError::InvalidKey(_))),
        "{empty:?}"
    );
    let nested = b.nest().await.unwrap();
    assert!(nested.contains("cannot await a transaction"), "{nested}");
    assert_eq!(
        node.transaction((third.get(), list.items())).await,
        Ok((0, vec![]))
    );
    assert_eq!(
        node.transaction(
            wallets::<0>(&node)
                .iter()
                .map(|one| one.get())
                .collect::<Vec<_>>()
        )
        .await,
        Ok(vec![])
    );
    assert_eq!(balances(&node).await, (10, 0));
    node.shutdown().await;

    let source = StoreSource::from(minimal(store));
    let node = hosting(source).start().await.unwrap();
    let [a, b] = wallets(&node);
    unsupported(
        node.transaction((a.take(1), b.add(1))).await,
        "does not support transactions",
    );
    assert_eq!([a.get().await, b.get().await], [Ok(10), Ok(0)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_and_nodes_are_authorized_at_every_grain() {
    const SECRET: &str = "transactions";
    let store = MemoryStore::new();
    let policy = |call: &CallInfo| call.key() != "7";
    let member = |seed: Option<&Node>| {
        let node = hosting(store.clone()).listen("127.0.0.1:0");
        node.seeds(seed.map(|seed| seed.cluster().local_node().addr))
            .identity(Identity::development(SECRET).unwrap())
            .remote(move |remote| remote.authorize_call(policy))
    };
    let first = member(None).start().await.unwrap();
    let second = member(Some(&first)).start().await.unwrap();
    let all = wallets::<40>(&second);
    let ada = MessageContext::new().with_caller(Caller::new("ada"));
    let users = second.transaction(all.iter().map(|one| one.user()).collect::<Vec<_>>());
    let users = ada.scope(users).await.unwrap();
    assert_eq!(users, vec![Some("ada".to_owned()); 40]);
    assert!(first.grains().count() > 0 && second.grains().count() > 0);

    let client = akt::Client::builder("durable").contacts([first.cluster().local_node().addr]);
    let client = client.identity(Identity::development_client(SECRET, "web").unwrap());
    let client = client.remote(|remote| remote.bind("127.0.0.1:0"));
    let client = client.start().await.unwrap();
    let add = async |keys: std::ops::Range<u64>| {
        let wallets: Vec<_> = keys.map(|key| client.grain::<Wallet>(key)).collect();
        let calls: Vec<_> = wallets.iter().map(|wallet| wallet.add(1)).collect();
        client.transaction(calls).await
    };
    let denied = |index| {
        Err(TransactionError::Aborted {
            index: Some(index),
            fault: AskError::NotSent(SendFault::Unauthorized),
        })
    };
    assert_eq!(add(0..40).await, denied(7));
    assert_eq!(add(7..40).await, denied(0));
    assert_eq!(add(8..40).await, Ok(vec![1; 32]));
    assert_eq!(balances(&first).await, (0, 0));
}
