//! Signals, cancellations and deploys that race with a saga, on every store.

use std::time::{Duration, UNIX_EPOCH};

use akt::persistence::StoreSource;
use akt::saga::SignalError;
use akt_tests::support::{Warnings, eventually};

use crate::saga::fixtures::*;

/// Waits for a [`Go`], and returns that many approvals.
#[message(name = "Poll")]
struct Poll;

#[message(name = "Go")]
struct Go(u64);

impl SagaSignal for Go {
    const NAME: &'static str = "go";
}

impl Saga for Poll {
    const NAME: &'static str = "Poll";
    const RETENTION: Option<Duration> = Some(Duration::from_secs(3600));
    const SIGNAL_CAPACITY: usize = 2;
    type Output = Vec<u64>;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<Vec<u64>, String> {
        let mut votes = Vec::new();
        for _ in 0..ctx.receive::<Go>().await.0 {
            votes.push(ctx.receive::<Approval>().await.0);
        }
        Ok(votes)
    }
}

#[grain(key = u64, name = "Voter", durable)]
#[derive(Default)]
struct Voter;

#[handlers]
impl Voter {
    #[handler]
    pub fn vote(&self, id: String, votes: Vec<u64>, go: Option<u64>, ctx: &mut Ctx<Self>) {
        let poll = ctx.saga::<Poll>(id);
        for vote in votes {
            ctx.send_durable_ignoring_refusal(poll.signal(Approval(vote)));
        }
        if let Some(count) = go {
            ctx.send_durable_ignoring_refusal(poll.signal(Go(count)));
        }
    }

    #[handler]
    pub fn open(&self, id: String, ctx: &mut Ctx<Self>) {
        ctx.send_durable(ctx.saga::<Poll>(id).start(Poll));
    }
}

const CODE: Code = |ctx| {
    Box::pin(async move {
        match ctx.id() {
            "in time" => {
                ctx.set_deadline(secs(1000));
                return Ok(ctx.receive::<Approval>().await.0);
            }
            "late" => {
                return Ok(ctx
                    .receive_within::<Approval>(secs(1000))
                    .await
                    .ok_or("late")?
                    .0);
            }
            "parent" => {
                let billing = ctx.start_child("billing", Script).await;
                ctx.start_child("stuck", Script).await;
                ctx.join(billing).await.map_err(|error| error.to_string())?;
            }
            "billing" => {
                ctx.receive::<Approval>().await;
                ctx.call(ctx.grain::<Account>(10).note("billed".into()))
                    .await;
            }
            "stuck" => ctx.compensate(ctx.grain::<Account>(11).withdraw(1)),
            "charge" => {
                ctx.step("charge", |_| async { Err::<(), _>("no response".into()) })
                    .await
            }
            _ => {
                let account = ctx.grain::<Account>(12);
                ctx.set_deadline(secs(1000));
                ctx.call(account.deposit(5)).await?;
                if ctx.patched("refund") {
                    ctx.compensate(account.withdraw(5));
                    ctx.transaction((account.deposit(1), account.deposit(1)))
                        .await
                        .map_err(|error| error.to_string())?;
                }
            }
        }
        Ok(0)
    })
};

async fn host(store: &StoreSource, seconds: u64) -> Node {
    scripted(store.clone(), seconds, CODE)
        .saga::<Poll>()
        .grain::<Voter>()
        .start()
        .await
        .unwrap()
}

async fn started(node: &Node, id: &str) -> SagaRef<Script> {
    let saga = node.saga::<Script>(id);
    assert_eq!(saga.start(Script).await, Ok(true));
    saga
}

async fn check_attempted_step(node: &Node) {
    let saga = started(node, "charge").await;
    assert_suspended(&saga, "no response").await;
    deploy(node, |ctx| {
        Box::pin(async move {
            ctx.step("check", |_| async { Ok(()) }).await;
            Ok(ctx.step("charge", |_| async { Ok(1) }).await)
        })
    });
    assert!(
        saga.history()
            .await
            .unwrap()
            .replay::<Script>(node.system())
            .is_err()
    );
    saga.resume().await.unwrap();
    assert_suspended(&saga, "`check`").await;
    deploy(node, CODE);
}

async fn check_full_buffer(node: &Node) {
    let poll = node.saga::<Poll>("full");
    poll.start(Poll).await.unwrap();
    let voters = [0, 1, 2].map(|key| node.grain::<Voter>(key));
    let votes = (0..).zip(&voters).map(|(index, voter)| {
        voter
            .vote(
                "full".into(),
                (100 * index..100 * (index + 1)).collect(),
                None,
            )
            .into_future()
    });
    assert!(join_all(votes).await.iter().all(Result::is_ok));
    let unread = async || poll.history().await.unwrap().unread_signals().len();
    eventually("all have arrived", async || unread().await == 300).await;
    let last = || poll.signal(Approval(300)).idempotency_key("last");
    assert_eq!(last().await, Err(AskError::Handler(SignalError::Full)));
    voters[0]
        .vote("full".into(), Vec::new(), Some(301))
        .await
        .unwrap();
    eventually("all are read", async || unread().await == 0).await;
    assert_eq!(last().await, Ok(()));
    let mut votes = soon(poll.result()).await.unwrap();
    // A stable sort by sender.
    votes.sort_by_key(|vote| vote / 100);
    assert_eq!(votes, Vec::from_iter(0..=300));
}

async fn check_cancel_after_durable_start(node: &Node) {
    for id in 0..5 {
        let poll = node.saga::<Poll>(id.to_string());
        node.grain::<Voter>(0).open(id.to_string()).await.unwrap();
        assert_ne!(poll.cancel().await.unwrap(), SagaStatus::NotStarted);
        assert_eq!(
            soon(poll.existing().result()).await,
            Err(SagaError::Canceled)
        );
    }
}

/// Leaves sagas in the states that [`check_after_outage`] continues from.
async fn begin(store: &StoreSource) {
    let node = host(store, 0).await;
    let poll = node.saga::<Poll>("unread");
    poll.cancel().await.unwrap();
    poll.start(Poll).await.unwrap();
    poll.signal(Approval(7))
        .idempotency_key("vote")
        .await
        .unwrap();
    poll.signal(Go(0)).await.unwrap();
    assert_eq!(soon(poll.result()).await, Ok(Vec::new()));

    for id in ["invalid", "invalid and canceled"] {
        assert_suspended(&started(&node, id).await, "").await;
    }
    let canceled = node.saga::<Script>("invalid and canceled");
    canceled.cancel().await.unwrap();
    assert_eq!(soon(canceled.result()).await, Err(SagaError::Canceled));

    let parent = started(&node, "parent").await;
    soon(node.saga::<Script>("stuck").result()).await.unwrap();
    parent.cancel().await.unwrap();
    eventually("a compensation has failed", async || {
        matches!(
            node.saga::<Script>("stuck").status().await,
            Ok(SagaStatus::Suspended(_))
        )
    })
    .await;
    started(&node, "in time").await;
    started(&node, "late").await;
    node.shutdown().await;

    let sender =
        builder(store.clone()).system(|system| system.wall_clock_from(UNIX_EPOCH + secs(500)));
    let sender = sender.start().await.unwrap();
    sender
        .grain::<Account>(1)
        .approve("in time".into())
        .await
        .unwrap();
    sender.shutdown().await;
}

async fn check_after_outage(store: &StoreSource) {
    let node = host(store, 2000).await;
    let saga = |id| node.saga::<Script>(id);
    let _ = saga("late").signal(Approval(1)).await;
    assert_eq!(
        soon(saga("late").result()).await,
        Err(SagaError::Failed("late".into()))
    );
    assert_eq!(soon(saga("in time").result()).await, Ok(0));
    eventually("the deadline has passed", async || {
        saga("invalid").result().await == Err(SagaError::TimedOut)
    })
    .await;
    assert_eq!(balance(&node, 12).await, 0);

    saga("billing").signal(Approval(1)).await.unwrap();
    node.grain::<Account>(11).deposit(1).await.unwrap();
    saga("stuck").resume().await.unwrap();
    eventually("all are undone", async || {
        saga("parent").result().await == Err(SagaError::Canceled)
    })
    .await;
    assert_eq!(notes(&node, 10).await, [""; 0]);

    let history = node.saga::<Poll>("unread").history().await.unwrap();
    assert_eq!(history.result().as_deref(), Some("[]"));
    assert_eq!(history.unread_signals()[0].result.as_deref(), Some("(7)"));
    node.shutdown().await;
}

async fn check_after_retention(node: &Node) {
    let poll = node.saga::<Poll>("unread").existing();
    eventually("it has expired", async || {
        poll.result().await == Err(SagaError::NotFound)
    })
    .await;
    let late = poll.signal(Approval(8)).idempotency_key("late").await;
    assert_eq!(late, Err(AskError::Handler(SignalError::NotFound)));
    let kinds = node.grains().stored_kinds().await.unwrap();
    let mut polls = kinds.iter().filter(|usage| usage.kind == "Poll");
    assert!(
        polls.all(|usage| usage.entities + usage.records == 0),
        "{kinds:?}"
    );

    let poll = node.saga::<Poll>("unread");
    poll.start(Poll).await.unwrap();
    poll.signal(Go(1)).await.unwrap();
    poll.signal(Approval(9))
        .idempotency_key("vote")
        .await
        .unwrap();
    assert_eq!(soon(poll.result()).await, Ok(vec![9]));
}

async fn check(store: StoreSource) {
    begin(&store).await;
    check_after_outage(&store).await;
    let node = host(&store, 5000).await;
    check_after_retention(&node).await;
    check_full_buffer(&node).await;
    check_cancel_after_durable_start(&node).await;
    check_attempted_step(&node).await;
    node.shutdown().await;
}

#[tokio::test]
async fn races_are_decided_by_commits_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    check(format!("sqlite:{}/akt.db", folder.path().display()).into()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn races_are_decided_by_commits_on_postgres() {
    check(database("races").await.into()).await;
}

/// With `AKT_GOLDEN=write`, it writes the file first.
#[tokio::test]
async fn signal_times_stops_and_unread_signals_of_format_2_are_read() {
    const GOLDEN: &str = "compat/extended-sagas-2.sqlite";
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("akt.db");
    let store = format!("sqlite:{}", path.display()).into();
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") {
        begin(&store).await;
        rusqlite::Connection::open(path)
            .unwrap()
            .execute("VACUUM INTO ?", [GOLDEN])
            .unwrap();
    } else {
        std::fs::copy(GOLDEN, path).unwrap();
    }
    check_after_outage(&store).await;
}

#[tokio::test(start_paused = true)]
async fn unread_signals_are_logged_and_counted() {
    let node = host(&MemoryStore::new().into(), 0).await;
    let count = || crate::durable::fixtures::metric(&node, "akt_saga_unread_signals_total");
    assert_eq!(count(), 0);
    let warnings = Warnings::capture();
    let [ended, deleted] = ["a", "b"].map(|id| node.saga::<Poll>(id));
    deleted.signal(Approval(1)).await.unwrap();
    deleted.delete().await.unwrap();
    ended.signal(Approval(1)).await.unwrap();
    ended.signal(Go(0)).await.unwrap();
    ended.start(Poll).await.unwrap();
    pass(1).await;
    assert_eq!(warnings.take().matches("has not read").count(), 2);
    assert_eq!(count(), 2);
}

#[tokio::test(start_paused = true)]
async fn descendants_continue_if_a_canceled_saga_completes() {
    let code: Code = |ctx| {
        Box::pin(async move {
            match ctx.id() {
                "a" => {
                    ctx.start_child("b", Script).await;
                    Ok(ctx.call(ctx.grain::<Account>(1).hold()).await)
                }
                "b" => {
                    let child = ctx.start_child("c", Script).await;
                    ctx.join(child).await.map_err(|error| error.to_string())
                }
                _ => Ok(ctx.receive::<Approval>().await.0),
            }
        })
    };
    let (node, saga) = World::default().run(code).await;
    pass(1).await;
    saga.cancel().await.unwrap();
    pass(1).await;
    node.saga::<Script>("c").signal(Approval(3)).await.unwrap();
    node.grain::<Account>(1).release(Some(1)).await.unwrap();
    assert_eq!(soon(node.saga::<Script>("b").result()).await, Ok(3));
}
