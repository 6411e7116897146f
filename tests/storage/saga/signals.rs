//! Signals, and sagas that continue with a new input.

use akt::saga::SignalError;
use akt_tests::support::Warnings;

use crate::saga::fixtures::*;

/// How long a signal waits for its saga to start.
const SAGA_EARLY_SIGNAL_TTL: std::time::Duration = std::time::Duration::from_hours(7 * 24);
const SAGA_SIGNALS: usize = Script::SIGNAL_CAPACITY;

/// Returns the first approval if it comes within an hour, and otherwise 100 more than a later one.
const APPROVED: Code = |ctx| {
    Box::pin(async move {
        logged(ctx, "a").await;
        ctx.set_progress("waiting");
        match ctx.receive_within::<Approval>(secs(3600)).await {
            Some(Approval(number)) => Ok(number),
            None => Ok(100 + ctx.receive::<Approval>().await.0),
        }
    })
};

#[tokio::test(start_paused = true)]
async fn waiting_costs_no_memory_or_commits_and_survives_a_restart() {
    let world = World::default();
    let (node, saga) = world.run(APPROVED).await;
    pass(1).await;
    let waiting = SagaStatus::Running("signal `approval`".into());
    assert_eq!(saga.status().await, Ok(waiting));
    assert_eq!(saga.history().await.unwrap().progress(), Some("waiting"));
    pass_first_sweep().await;
    let commits = world.store.commits();
    pass(3000).await;
    assert_eq!(world.store.commits(), commits);
    assert_eq!(node.grains().count_by_kind()["Script"], 0);
    node.shutdown().await;

    let node = world.node(3100, APPROVED).await;
    node.grain::<Account>(1).deposit(7).await.unwrap();
    node.grain::<Account>(1).approve("a".into()).await.unwrap();
    let saga = node.saga::<Script>("a");
    assert_eq!(soon(saga.result()).await, Ok(7));
    let late = saga.signal(Approval(1)).await;
    assert_eq!(late, Err(AskError::Handler(SignalError::Ended)));
}

#[tokio::test(start_paused = true)]
async fn signal_and_timeout_never_both_win() {
    for delay in [3598, 3599, 3600, 3601, 3602] {
        let (_node, saga) = World::default().run(APPROVED).await;
        pass(delay).await;
        saga.signal(Approval(1)).await.unwrap();
        // The signal is received once, by one of the two waits.
        let result = soon(saga.result()).await.unwrap();
        match delay {
            ..3600 => assert_eq!(result, 1),
            3600 => assert!([1, 101].contains(&result)),
            _ => assert_eq!(result, 101),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn early_signals_are_kept_in_order_and_within_limits() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let first = ctx.receive::<Approval>().await.0;
            Ok(10 * first + ctx.receive::<Approval>().await.0)
        })
    };
    let node = World::default().node(0, code).await;
    let saga = node.saga::<Script>("a");
    for number in [1, 1, 2] {
        let signal = saga.signal(Approval(number));
        signal.idempotency_key(number.to_string()).await.unwrap();
    }
    for _ in 2..SAGA_SIGNALS {
        saga.signal(Approval(9)).await.unwrap();
    }
    let excess = saga.signal(Approval(9)).await;
    assert_eq!(excess, Err(AskError::Handler(SignalError::Full)));
    assert_eq!(saga.status().await, Ok(SagaStatus::NotStarted));
    assert_eq!(saga.start(Script).await, Ok(true));
    assert_eq!(soon(saga.result()).await, Ok(12));
}

#[tokio::test(start_paused = true)]
async fn signals_of_a_saga_that_never_starts_expire() {
    let world = World::default();
    let node = world.node(0, APPROVED).await;
    node.saga::<Script>("a").signal(Approval(1)).await.unwrap();
    node.shutdown().await;

    let node = world
        .node(SAGA_EARLY_SIGNAL_TTL.as_secs() + 1, APPROVED)
        .await;
    pass(60).await;
    let saga = node.saga::<Script>("a");
    saga.start(Script).await.unwrap();
    saga.signal(Approval(2)).await.unwrap();
    assert_eq!(soon(saga.result()).await, Ok(2));
}

#[tokio::test(start_paused = true)]
async fn expired_signal_leaves_no_key_if_a_call_overtakes_the_reminder() {
    let world = World::default();
    let node = world.node(0, APPROVED).await;
    let saga = node.saga::<Script>("a");
    saga.signal(Approval(1)).idempotency_key("1").await.unwrap();
    node.shutdown().await;

    // Finding and reading the reminder takes longer than an activation.
    world.store.inject(Fault::Slow(secs(1) / 10));
    let expired = SAGA_EARLY_SIGNAL_TTL.as_secs() + 1;
    let node = world.node(expired, APPROVED).await;
    let status = node.saga::<Script>("a").resume().await;
    assert_eq!(status, Ok(SagaStatus::NotStarted));
    world.store.heal();
    pass(60).await;
    let kinds = node.grains().stored_kinds().await.unwrap();
    let mut sagas = kinds.iter().filter(|usage| usage.kind == "Script");
    assert!(
        sagas.all(|usage| usage.entities + usage.records == 0),
        "{kinds:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn next_saga_gets_only_the_signals_that_follow_the_deletion() {
    let world = World::default();
    let (node, saga) = world.run(APPROVED).await;
    saga.signal(Approval(1)).await.unwrap();
    assert_eq!(soon(saga.result()).await, Ok(1));

    // The deletion arrives while the saga still reads the durable signal, which has the account's balance.
    let account = node.grain::<Account>(1);
    let delete = || saga.delete().idempotency_key("first");
    world.store.inject(Fault::Slow(secs(1) / 10));
    account.approve("a".into()).await.unwrap();
    assert_eq!(saga.delete().await, Ok(SagaStatus::NotStarted));
    world.store.heal();

    account.deposit(7).await.unwrap();
    account.approve("a".into()).await.unwrap();
    pass(1).await;
    assert_eq!(saga.start(Script).await, Ok(true));
    assert_eq!(soon(saga.result()).await, Ok(7));

    // The retry of a deletion that has waited does not delete the next saga.
    world.store.inject(Fault::Slow(secs(1) / 10));
    let other = node.grain::<Account>(2);
    other.approve("a".into()).await.unwrap();
    assert_eq!(delete().await, Ok(SagaStatus::NotStarted));
    world.store.heal();
    saga.signal(Approval(3)).await.unwrap();
    assert_eq!(saga.start(Script).await, Ok(true));
    assert_eq!(soon(saga.result()).await, Ok(3));
    assert_eq!(delete().await, Ok(SagaStatus::NotStarted));
    assert_eq!(saga.status().await, Ok(SagaStatus::Completed));
}

#[tokio::test(start_paused = true)]
async fn late_signal_to_a_deleted_saga_warns_once() {
    let warnings = Warnings::capture();
    let count = || warnings.take().matches("was used before").count();
    let node = World::default().node(0, APPROVED).await;
    for id in ["a", "b"] {
        let saga = node.saga::<Script>(id);
        saga.signal(Approval(1)).await.unwrap();
        saga.signal(Approval(2)).await.unwrap();
        saga.start(Script).await.unwrap();
        assert_eq!(soon(saga.result()).await, Ok(1));
        saga.delete().await.unwrap();
        let refused = saga.existing().signal(Approval(3)).await;
        assert_eq!(refused, Err(AskError::Handler(SignalError::NotFound)));
    }
    assert_eq!(count(), 0);
    for id in ["a", "b"] {
        node.saga::<Script>(id).signal(Approval(3)).await.unwrap();
    }
    assert_eq!(count(), 1);
}

#[tokio::test(start_paused = true)]
async fn cancel_and_deadline_interrupt_the_wait() {
    let code: Code = |ctx| {
        Box::pin(async move {
            ctx.set_deadline(secs(50));
            logged(ctx, "a").await;
            Ok(ctx.receive::<Approval>().await.0)
        })
    };
    for ending in [SagaError::Canceled, SagaError::TimedOut] {
        let world = World::default();
        let (_node, saga) = world.run(code).await;
        pass(10).await;
        if ending == SagaError::Canceled {
            saga.cancel().await.unwrap();
        }
        assert_eq!(soon(saga.result()).await, Err(ending));
        assert_eq!(world.log.all(), ["a", "undo a"]);
    }
}

/// Adds up signals, one in each run, until one is zero.
#[message(name = "Sum")]
struct Sum(u64);

impl Saga for Sum {
    const NAME: &'static str = "Sum";
    const RETENTION: Option<std::time::Duration> = Some(std::time::Duration::from_secs(600));
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        let log = log(ctx);
        ctx.step("key", move |key| async move {
            log.add(key);
            Ok(())
        })
        .await;
        match ctx.receive::<Approval>().await {
            Approval(0) => Ok(self.0),
            Approval(number) => ctx.continue_as(Self(self.0 + number)).await,
        }
    }
}

#[tokio::test(start_paused = true)]
async fn continued_saga_outgrows_the_journal_and_its_result_expires() {
    let log = Log::default();
    let extension = log.clone();
    let builder = builder(MemoryStore::new()).system(|system| system.extension(extension));
    let node = builder.saga::<Sum>().start().await.unwrap();
    let saga = node.saga::<Sum>("a");
    saga.start(Sum(0)).await.unwrap();
    let runs = SAGA_STEPS as u64 / 2 + 10;
    for number in (0..runs).rev() {
        saga.signal(Approval(number.min(1))).await.unwrap();
        if number % 100 == 0 {
            pass(10).await;
        }
    }
    assert_eq!(soon(saga.result()).await, Ok(runs - 1));
    let keys = std::collections::BTreeSet::from_iter(log.all());
    assert_eq!(keys.len() as u64, runs);

    pass(500).await;
    assert_eq!(saga.status().await, Ok(SagaStatus::Completed));
    pass(200).await;
    assert_eq!(saga.status().await, Ok(SagaStatus::NotStarted));
}

/// Has the name of [`Approval`], but is no number.
#[message(name = "Approval")]
struct Garbled(String);

impl SagaSignal for Garbled {
    const NAME: &'static str = "approval";
}

#[tokio::test(start_paused = true)]
async fn undecodable_signal_can_be_dropped_and_does_not_block_compensation() {
    let code: Code = |ctx| {
        Box::pin(async move {
            logged(ctx, "a").await;
            Ok(ctx.receive::<Approval>().await.0)
        })
    };
    for cancels in [false, true] {
        let world = World::default();
        let (_node, saga) = world.run(code).await;
        saga.signal(Garbled("yes".into())).await.unwrap();
        saga.signal(Approval(7)).await.unwrap();
        assert_suspended(&saga, "accepting drops the signal").await;
        if cancels {
            saga.cancel().await.unwrap();
            assert_eq!(soon(saga.result()).await, Err(SagaError::Canceled));
            assert_eq!(world.log.all(), ["a", "undo a"]);
        } else {
            saga.accept().await.unwrap();
            assert_eq!(soon(saga.result()).await, Ok(7));
        }
    }
}
