//! Every task ends, and its grain learns how.

use std::time::Duration;

use akt::base::backoff::Backoff;
use akt::grain::{Finished, Task, TaskCall, TaskContext, TaskError};
use akt::testkit::sim::Simulation;
use futures_util::TryStreamExt;

use crate::durable::fixtures::*;

#[message]
#[derive(Debug, Clone, Copy)]
enum Job {
    Throttled,
    Fails,
    PropagatesError,
    Panics,
    Hangs,
    KillsItsNode,
    /// Takes long enough to be lost in the crashes of another job.
    Slow,
    OutlastsThreeStops,
    ClaimsTakenTitle,
    HasLargeResult,
    ResultHandlerPanics,
    RestartHandlerPanics,
    ResultCanceledByOperator,
    FailureHookPanics,
    HasNoFailureCall,
    Streams,
    CanceledByOperator,
}

const TAKEN: &str = "taken";

/// The errors for which `on_failure` returns no call.
const BREAKS_HOOK: &str = "breaks the hook";
const IGNORED: &str = "ignored";

/// The log entries by which a job asks the test to act.
const CRASH: &str = "crash";
const STOP: &str = "stop";
const CANCEL: &str = "cancel";

impl Task for Job {
    type Owner = Desk;
    const NAME: &'static str = "Job";
    const LIMIT: usize = 2;
    const GRACE_PERIOD: Duration = Duration::from_secs(1);
    const BACKOFF: Backoff = Backoff::fixed(Duration::from_secs(3));
    const MAX_FAILURES: Option<u32> = Some(2);
    const TIMEOUT: Option<Duration> = Some(Duration::from_secs(8));

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        let log = Log::clone(&task.system().extension::<Log>().unwrap_or_default());
        let attempt = task.attempt();
        match self {
            Self::Throttled if attempt == 1 => return task.retry_after(secs(1), "429"),
            Self::Fails => return task.retry(format!("error {attempt}")),
            Self::PropagatesError => {
                // The operator lets a success pass, and fails the attempt with any kind of error.
                task.owner().outcomes().await?;
                "x".parse::<u8>()?;
            }
            Self::Panics => panic!("planned"),
            Self::Hangs => pass(1000).await,
            Self::KillsItsNode => request(&log, CRASH).await,
            Self::Slow => pass(4).await,
            Self::OutlastsThreeStops if attempt <= 3 => request(&log, STOP).await,
            Self::ClaimsTakenTitle => return task.finish(|desk| desk.set_title(TAKEN.into())),
            Self::HasLargeResult => return task.finish(|desk| desk.ended("x".repeat(300_000))),
            Self::ResultHandlerPanics => return task.finish(|desk| desk.explode()),
            Self::ResultCanceledByOperator => {
                log.add(CANCEL);
                return task.finish(|desk| desk.explode());
            }
            Self::RestartHandlerPanics => return task.retry("again"),
            Self::FailureHookPanics if attempt <= 2 => return task.retry(BREAKS_HOOK),
            Self::HasNoFailureCall => return task.retry(IGNORED),
            Self::Streams => {
                for number in 0..=attempt {
                    task.progress(|desk| desk.streamed(number)).await;
                }
                if attempt == 1 {
                    return task.retry("the stream was cut");
                }
            }
            Self::CanceledByOperator => request(&log, CANCEL).await,
            Self::Throttled | Self::OutlastsThreeStops | Self::FailureHookPanics => {}
        }
        let outcome = format!("attempt {attempt}, {} failed", task.failures());
        task.finish(|desk| desk.ended(outcome))
    }

    fn on_failure(desk: &DeskRef, error: TaskError) -> Option<TaskCall<Self>> {
        let outcome = format!("{} {:?}: {error}", error.name(), error.kind());
        assert!(error.to_string() != BREAKS_HOOK, "planned");
        (error.to_string() != IGNORED).then(|| desk.ended(outcome).into())
    }

    fn on_restart(&self, desk: &DeskRef) -> Option<TaskCall<Self>> {
        Some(match self {
            Self::RestartHandlerPanics => desk.explode().into(),
            _ => desk.restarted().into(),
        })
    }
}

async fn request(log: &Log, action: &'static str) {
    pass(1).await;
    log.add(action);
    pass(1000).await;
}

#[grain(key = u64, name = "Desk", durable)]
#[derive(Default)]
struct Desk {
    #[index(unique)]
    title: Option<String>,
    numbers: Vec<u32>,
    outcomes: Vec<String>,
}

#[handlers]
impl Desk {
    #[handler]
    pub fn begin(&mut self, jobs: Vec<Job>, delay: u64, ctx: &mut Ctx<Self>) {
        for (number, job) in jobs.into_iter().enumerate() {
            ctx.start_task_after(&format!("t{number}"), secs(delay), job);
        }
    }

    #[handler]
    pub fn set_title(&mut self, title: String) {
        self.title = Some(title);
    }

    #[handler]
    pub fn explode(&mut self) {
        panic!("planned");
    }

    #[handler]
    pub fn restarted(&mut self) {
        self.numbers.clear();
    }

    #[handler]
    pub fn streamed(&mut self, number: u32) {
        self.numbers.push(number);
    }

    #[handler]
    pub fn ended(&mut self, outcome: String) {
        self.outcomes.push(format!("{outcome} {:?}", self.numbers));
    }

    #[handler]
    pub fn outcomes(&self) -> Vec<String> {
        self.outcomes.clone()
    }
}

/// Returns `false` once the desk has nothing left in the store.
async fn is_busy(node: Node, cancels: bool) -> bool {
    let stored = node.stored::<Desk>().entity(&0).unwrap();
    let Some(call) = stored.calls().try_next().await.unwrap() else {
        return false;
    };
    if cancels {
        let _repaired = stored.drop_call(call.id).await.unwrap();
        // A second click must not delete the call that tells the grain.
        stored.drop_call(call.id).await.unwrap_err();
    }
    true
}

/// Runs the jobs on one node, so that each crash hits all that are running.
fn outcomes_of(jobs: &'static [Job]) -> Vec<String> {
    let log = Log::default();
    let shared = log.clone();
    let mut sim = Simulation::new(1, 1, move |_, node| {
        node.system(|system| system.extension(shared.clone()))
            .grain::<Desk>()
            .task::<Job>()
    });
    sim.start_all();
    sim.run_for(secs(2));
    sim.run_on(0, move |node| async move {
        node.grain::<Desk>(1).set_title(TAKEN.into()).await.unwrap();
        node.grain::<Desk>(0).begin(jobs.to_vec(), 0).await.unwrap();
    });
    let mut handled = 0;
    loop {
        assert!(sim.elapsed() < secs(400), "{jobs:?} did not end");
        sim.run_for(secs(1));
        let action = log.all().get(handled).cloned();
        handled += usize::from(action.is_some());
        match action.as_deref() {
            Some(CRASH) => sim.crash(0),
            Some(STOP) => sim.shutdown(0),
            _ => {}
        }
        sim.start_all();
        let cancels = action.as_deref() == Some(CANCEL);
        if !sim.run_on(0, move |node| is_busy(node, cancels)) {
            break;
        }
    }
    // Four crashes isolate a job, and two more exhaust its failures, with a backoff between them.
    let crashes = log.count(CRASH);
    assert!(
        crashes == 0 || (crashes == 6 && sim.elapsed() > secs(60)),
        "{crashes}"
    );
    sim.run_on(0, |node| async move {
        node.grain::<Desk>(0).outcomes().await.unwrap()
    })
}

#[test]
fn every_task_ends_and_its_grain_learns_how() {
    akt_tests::support::quiet_planned_panics();
    let table: [(&[Job], &[&str]); _] = [
        (&[Job::Throttled], &["attempt 2, 1 failed"]),
        (&[Job::Fails], &["t0 Failed: error 2"]),
        (&[Job::PropagatesError], &["t0 Failed: invalid digit"]),
        (&[Job::Panics], &["t0 Panicked: the task panicked: planned"]),
        (&[Job::Hangs], &["t0 TimedOut: the task timed out after 8s"]),
        (
            &[Job::KillsItsNode, Job::Slow],
            &["attempt 5, 0 failed", "t0 Crashed"],
        ),
        (&[Job::OutlastsThreeStops], &["attempt 4, 0 failed"]),
        (&[Job::ClaimsTakenTitle], &["t0 ResultRefused"]),
        (&[Job::HasLargeResult], &["t0 ResultRefused"]),
        (
            &[Job::ResultHandlerPanics],
            &["t0 ResultRefused: the handler `explode`"],
        ),
        (&[Job::RestartHandlerPanics], &["t0 TimedOut"]),
        (&[Job::FailureHookPanics], &["attempt 3, 2 failed"]),
        (&[Job::HasNoFailureCall], &[]),
        (&[Job::Streams], &["attempt 2, 1 failed [0, 1, 2]"]),
        (&[Job::ResultCanceledByOperator], &["t0 Canceled"]),
        (&[Job::CanceledByOperator], &["t0 Canceled"]),
    ];
    for (jobs, expected) in table {
        let mut outcomes = outcomes_of(jobs);
        outcomes.sort();
        assert_eq!(outcomes.len(), expected.len(), "{jobs:?}: {outcomes:?}");
        for (outcome, start) in outcomes.iter().zip(expected) {
            assert!(outcome.starts_with(start), "{jobs:?}: {outcomes:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn delays_are_kept_and_hold_no_capacity() {
    const JOBS: usize = 5 * Job::LIMIT;
    const MARGIN: Duration = Duration::from_millis(300);
    let wait = |time| tokio::time::timeout(time, std::future::pending::<()>());
    for (job, delay, end) in [
        (Job::Throttled, 0, 1),
        (Job::Fails, 0, 3),
        (Job::Throttled, 60, 61),
    ] {
        let node = builder(MemoryStore::new()).grain::<Desk>().task::<Job>();
        let node = node.start().await.unwrap();
        let desk = node.grain::<Desk>(0);
        desk.begin(vec![job; JOBS], delay).await.unwrap();
        let _ = wait(secs(end).saturating_sub(MARGIN)).await;
        assert_eq!(desk.outcomes().await.unwrap().len(), 0, "{job:?}");
        let _ = wait(2 * MARGIN).await;
        assert_eq!(desk.outcomes().await.unwrap().len(), JOBS, "{job:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn failures_are_logged_by_name_and_counted() {
    let warnings = akt_tests::support::Warnings::capture();
    let node = builder(MemoryStore::new()).grain::<Desk>().task::<Job>();
    let node = node.metrics().start().await.unwrap();
    node.grain::<Desk>(0)
        .begin(vec![Job::Fails], 0)
        .await
        .unwrap();
    pass(10).await;
    let log = warnings.take();
    for (event, error) in [
        ("retrying a task", "error 1"),
        ("giving up on a task", "error 2"),
    ] {
        let parts = [event, error, "Desk/0", "Job", "t0"];
        assert!(
            log.lines()
                .any(|line| parts.iter().all(|part| line.contains(part))),
            "{log}"
        );
    }
    assert_eq!(metric(&node, "akt_task_retries_total"), 1);
    assert_eq!(metric(&node, "akt_tasks_failed_total"), 1);
}
