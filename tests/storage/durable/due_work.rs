//! The order of reminders and durable sends, and what happens when they fail.

use std::time::{Duration, UNIX_EPOCH};

use akt::persistence::StoreSource;
use akt::persistence::store::LogSync;
use akt_tests::support::Warnings;

use crate::durable::fixtures::*;

#[grain(key = String, name = "Monitor", idle = "300ms", durable)]
#[derive(Default)]
struct Monitor {
    checks: u64,
    expiries: u64,
}

#[handlers]
impl Monitor {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        self.touch(ctx);
        ctx.reminder("expiry").once(secs(4), |me| me.expire());
    }

    #[handler]
    pub fn touch(&mut self, ctx: &mut Ctx<Self>) {
        if ctx.key() == "repeats" {
            ctx.reminder("check")
                .every(Duration::from_millis(1500), |me| me.check());
        }
    }

    #[handler]
    pub fn check(&mut self) {
        self.checks += 1;
    }

    #[handler]
    pub fn expire(&mut self) {
        self.expiries += 1;
    }

    #[handler]
    pub fn counts(&self) -> [u64; 2] {
        [self.checks, self.expiries]
    }
}

#[message]
#[derive(Debug, PartialEq)]
enum Refusal {
    Closed { since: u64 },
}

/// An alias that the macro cannot recognize as a `Result`.
type Received = Result<u64, Refusal>;

#[grain(key = String, name = "Wallet", durable)]
#[derive(Default)]
struct Wallet {
    attempts: u64,
    refunds: Vec<String>,
}

#[handlers]
impl Wallet {
    #[handler]
    pub fn pay(&mut self, to: WalletRef, amount: u64, ctx: &mut Ctx<Self>) {
        ctx.send_durable_or(to.receive(amount, "secret".into()), |me| me.refund(amount));
    }

    /// Counts the refused attempts too.
    #[handler(commit_on_error)]
    pub fn receive(&mut self, amount: u64, #[redact] pin: String) -> Result<u64, Refusal> {
        self.attempts += 1;
        match amount.is_multiple_of(2) {
            true => Ok(pin.len() as u64),
            false => Err(Refusal::Closed { since: 7 }),
        }
    }

    #[handler]
    pub fn pay_aliased(&mut self, to: WalletRef, amount: u64, ctx: &mut Ctx<Self>) {
        ctx.send_durable_or(to.receive_aliased(amount), |me| me.refund(amount));
    }

    #[handler]
    pub fn receive_aliased(&mut self, amount: u64) -> Received {
        self.receive(amount, String::new())
    }

    #[handler]
    pub fn refund(&mut self, amount: u64, ctx: &mut Ctx<Self>) {
        let error = ctx.failed_call().and_then(|call| call.error::<Refusal>());
        self.refunds.push(format!("{amount} {error:?}"));
    }

    #[handler]
    pub fn remind(&mut self, ctx: &mut Ctx<Self>) {
        ctx.reminder("rent")
            .once(secs(1), |me| me.receive(1, String::new()));
    }

    #[handler]
    pub fn read(&self) -> (u64, Vec<String>) {
        (self.attempts, self.refunds.clone())
    }
}

async fn start_all(store: impl Into<StoreSource>, seconds: u64) -> Node {
    let clock = UNIX_EPOCH + secs(seconds);
    let builder = builder(store)
        .system(move |system| system.wall_clock_from(clock))
        .metrics();
    let builder = builder.grain::<Monitor>().grain::<Wallet>().grain::<List>();
    builder.start().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn reminders_of_the_start_hook_fire() {
    let store = MemoryStore::new();
    let node = start_all(store, 0).await;
    let repeats = node.grain::<Monitor>("repeats".into());
    let once = node.grain::<Monitor>("once".into());
    repeats.counts().await.unwrap();
    once.counts().await.unwrap();
    pass(16).await;
    assert_eq!(repeats.counts().await.unwrap()[0], 10);
    assert_eq!(once.counts().await, Ok([0, 1]));
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn start_hook_keeps_reminder_due_on_faster_clock() {
    // The reminder is due at 4 s. Another node, whose clock is ahead, may wake the grain before.
    for (woken_at, expiries) in [(3500, 1), (2500, 0)] {
        let store = MemoryStore::new();
        let node = start_all(store.clone(), 0).await;
        let monitor = node.grain::<Monitor>("once".into());
        monitor.counts().await.unwrap();
        node.shutdown().await;

        let clock = UNIX_EPOCH + Duration::from_millis(woken_at);
        let builder = builder(store).system(move |system| system.wall_clock_from(clock));
        let node = builder.grain::<Monitor>().start().await.unwrap();
        let monitor = node.grain::<Monitor>("once".into());
        assert_eq!(monitor.counts().await, Ok([0, 0]));
        pass(3).await;
        assert_eq!(monitor.counts().await, Ok([0, expiries]), "{woken_at} ms");
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn reminder_fires_although_every_call_sets_it() {
    let store = MemoryStore::new();
    let node = start_all(store.clone(), 0).await;
    let monitor = node.grain::<Monitor>("repeats".into());
    store.inject(Fault::Slow(Duration::from_millis(20)));
    let mut ticks = tokio::time::interval(Duration::from_millis(5));
    for _ in 0..3200 {
        ticks.tick().await;
        monitor.touch().tell().unwrap();
    }
    assert_eq!(monitor.counts().await.unwrap()[0], 10);
}

#[tokio::test(start_paused = true)]
async fn canceling_or_another_interval_restarts_a_reminder() {
    let (_, _node, a) = start().await;
    run(&a, |_, ctx| {
        for name in ["kept", "canceled", "changed"] {
            ctx.reminder(name).every(secs(100), |me| me.push(0));
        }
    })
    .await
    .unwrap();
    pass(50).await;
    run(&a, |_, ctx| {
        ctx.cancel_reminder("canceled");
        ctx.reminder("canceled").every(secs(100), |me| me.push(3));
        ctx.reminder("changed").every(secs(90), |me| me.push(2));
        ctx.reminder("kept").every(secs(100), |me| me.push(1));
    })
    .await
    .unwrap();
    pass(60).await;
    assert_eq!(a.items().await.unwrap(), [1]);
    pass(60).await;
    assert_eq!(a.items().await.unwrap(), [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn work_from_an_outage_runs_in_order_of_time() {
    let store = MemoryStore::new();
    let node = node_at(store.clone(), 100).await;
    let a = list(&node, "a");
    run(&a, |_, ctx| {
        ctx.become_(ListState::Closed);
        ctx.reminder("warn").once(secs(10), |me| me.push(1));
        ctx.reminder("expire").once(secs(20), |me| me.push(3));
        ctx.reminder("archive").once(secs(30), |me| me.push(4));
    })
    .await
    .unwrap();
    pass(15).await;
    list(&node, "b").forward(a, 2).await.unwrap();
    node.shutdown().await;
    let node = node_at(store, 1000).await;
    assert_eq!(filled(&list(&node, "a"), 4).await, [1, 2, 3, 4]);
    node.shutdown().await;
}

/// A reactivated sender's call has its place among those of a busy one.
pub async fn check_commit_order(store: impl Into<StoreSource>) {
    let store = store.into();
    let node = node_at(store.clone(), 0).await;
    let hot = list(&node, "hot");
    run(&hot, |_, ctx| ctx.become_(ListState::Closed))
        .await
        .unwrap();
    let send = async |from: &str, items: std::ops::Range<u64>| {
        let hot = hot.clone();
        let script = move |_: &mut List, ctx: &mut Ctx<List>| {
            items.for_each(|item| ctx.send_durable(hot.push(item)));
        };
        run(&list(&node, from), script).await.unwrap();
    };
    run(&list(&node, "rare"), |_, ctx| ctx.stop())
        .await
        .unwrap();
    send("busy", 100..700).await;
    send("rare", 700..701).await;
    send("busy", 701..2701).await;
    node.shutdown().await;
    let node = node_at(store, 100).await;
    assert_eq!(
        filled(&list(&node, "hot"), 2601).await,
        Vec::from_iter(100..2701)
    );
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn sends_run_in_commit_order() {
    check_commit_order(MemoryStore::new()).await;
}

#[tokio::test(start_paused = true)]
async fn reminder_passes_a_full_page_of_deferred_sends() {
    let (_, node, a) = start().await;
    run(&a, |_, ctx| {
        ctx.become_(ListState::Closed);
        (100..400).for_each(|item| ctx.send_durable(ctx.this().push(item)));
        ctx.reminder("r")
            .once(secs(10), |me| me.push_despite_err(1));
    })
    .await
    .unwrap();
    pass(20).await;
    assert_eq!(list(&node, "a").items().await.unwrap(), [1]);
}

#[tokio::test(start_paused = true)]
async fn panicking_sends_do_not_delay_a_good_one() {
    let (_, node, a) = start().await;
    let b = list(&node, "b");
    let to = b.clone();
    run(&a, move |_, ctx| {
        (0..10).for_each(|_| ctx.send_durable(to.push(13)));
        ctx.send_durable(to.push(1));
    })
    .await
    .unwrap();
    pass(1).await;
    assert_eq!(b.items().await.unwrap(), [1]);
}

#[tokio::test(start_paused = true)]
async fn panicking_send_backs_off_and_is_named() {
    let logs = Warnings::capture();
    let node = start_all(MemoryStore::new(), 0).await;
    list(&node, "a")
        .forward(list(&node, "b"), 13)
        .await
        .unwrap();
    // The attempts are at 0, 30, 90, 210, 450, 930, 1,830 and 2,730 seconds.
    pass(3600).await;
    assert_eq!(metric(&node, "akt_durable_calls_postponed_total"), 8);
    let logs = logs.take();
    assert!(
        logs.contains(r#"entity=/grain/List/b method="push" failures=8"#),
        "{logs}"
    );
    assert!(!logs.contains("/user/$"), "{logs}");
}

#[tokio::test(start_paused = true)]
async fn errors_are_logged_counted_and_kept_for_a_week() {
    let logs = Warnings::capture();
    let store = MemoryStore::new();
    let node = start_all(store.clone(), 0).await;
    let wallet = |key: &str| node.grain::<Wallet>(key.into());
    wallet("a").pay(wallet("b"), 2).await.unwrap();
    wallet("a").pay(wallet("b"), 5).await.unwrap();
    wallet("b").remind().await.unwrap();
    pass(2).await;
    assert_eq!(wallet("b").read().await.unwrap().0, 3);
    assert_eq!(metric(&node, "akt_durable_call_errors_total"), 2);
    let line = r#"entity="/grain/Wallet/b" method="receive" error=Closed(since: 7)"#;
    let logs = logs.take();
    assert!(logs.contains(line), "{logs}");

    let failed = async |node: &Node, since| {
        let calls = node.grains().failed_calls::<Wallet>(UNIX_EPOCH + since, 9);
        calls.await.unwrap()
    };
    let calls = failed(&node, secs(0)).await;
    assert_eq!(
        calls[0].to_string(),
        "/grain/Wallet/b.receive(amount: 5, pin: …) failed: Closed(since: 7)"
    );
    assert_eq!(calls[1].reminder(), Some("rent"));
    assert_eq!(failed(&node, secs(1)).await, calls[1..]);
    node.shutdown().await;

    let node = start_all(store.clone(), 7 * 24 * 3600 - 30).await;
    pass(20).await;
    assert_eq!(failed(&node, secs(0)).await, calls);
    pass(30).await;
    assert_eq!(failed(&node, secs(0)).await, []);
    let stored = store
        .activate(vec![entity("Wallet", "b")], LogSync::Awaited)
        .await
        .unwrap();
    assert_eq!(stored[0].records, []);
}

#[tokio::test(start_paused = true)]
async fn error_behind_an_alias_is_a_failure() {
    let node = start_all(MemoryStore::new(), 0).await;
    let wallet = |key: &str| node.grain::<Wallet>(key.into());
    wallet("a").pay_aliased(wallet("b"), 2).await.unwrap();
    wallet("a").pay_aliased(wallet("b"), 5).await.unwrap();
    pass(2).await;
    let refunds = vec!["5 Some(Closed { since: 7 })".to_owned()];
    assert_eq!(wallet("a").read().await, Ok((0, refunds)));
    assert_eq!(metric(&node, "akt_durable_call_errors_total"), 1);
    let failed = node.grains().failed_calls::<Wallet>(UNIX_EPOCH, 9).await;
    assert_eq!(
        failed.unwrap()[0].to_string(),
        "/grain/Wallet/b.receive_aliased(amount: 5) failed: Closed(since: 7)"
    );
}

#[tokio::test(start_paused = true)]
async fn sender_is_notified_of_each_error_once_under_faults() {
    let mut random = akt_tests::support::Seeded::new();
    let store = MemoryStore::new();
    let node = start_all(store.clone(), 0).await;
    let wallet = |key: &str| node.grain::<Wallet>(key.into());
    let faults = [
        Fault::Down,
        Fault::Full,
        Fault::LostAck,
        Fault::Slow(secs(1)),
    ];
    for amount in 0..100_u64 {
        loop {
            store.inject(faults[random.below(4) as usize]);
            let call = wallet("a")
                .pay(wallet("b"), amount)
                .idempotency_key(amount.to_string());
            if call.await.is_ok() {
                break;
            }
        }
    }
    store.heal();
    pass(60).await;
    let refunds = (1..100)
        .step_by(2)
        .map(|amount| format!("{amount} Some(Closed {{ since: 7 }})"));
    assert_eq!(wallet("a").read().await, Ok((0, refunds.collect())));
    assert_eq!(wallet("b").read().await.unwrap().0, 100);
}

#[tokio::test(start_paused = true)]
async fn encrypted_keys_expire_and_failed_calls_are_erased() {
    use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
    use akt::persistence::store::IndexedStore;

    let store = MemoryStore::new();
    let encryption = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::default());
    let builder = builder(store.clone())
        .system(|system| system.wall_clock_from(UNIX_EPOCH))
        .encryption(encryption);
    let node = builder.grain::<Wallet>().start().await.unwrap();
    let wallet = |key: &str| node.grain::<Wallet>(key.into());
    wallet("a").pay(wallet("b"), 5).await.unwrap();
    let payer = wallet("c");
    for key in 0..1100 {
        let call = payer.pay(wallet("d"), 0);
        let prefix = if key < 1024 { "" } else { "akt.http/retry/" };
        call.idempotency_key(format!("{prefix}{key}"))
            .await
            .unwrap();
    }
    let keys = async || {
        let id = entity("Wallet", "c");
        store.scan(&id, b"k", b"l", usize::MAX).await.unwrap().len()
    };
    assert_eq!(keys().await, 1100);
    pass(2 * 3600).await;
    assert_eq!(keys().await, 1024);

    let failed = async || node.grains().failed_calls::<Wallet>(UNIX_EPOCH, 9).await;
    assert_eq!(failed().await.unwrap().len(), 1);
    node.erase::<Wallet>("b".into()).await.unwrap();
    assert_eq!(failed().await.unwrap(), []);
}
