//! Each result of an attached stream's item, against each kind of actor that reads the stream.

use akt::Node;
use akt::actor::DeadLetterReason;
use akt::persistence::Fault;
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use akt_tests::support::{Log, Warnings, quiet_planned_panics};
use futures_util::stream;
use tokio::time::sleep;

use crate::simulation::{SECOND, seed};

/// The item that fails.
const BAD: u64 = 2;

#[message]
#[derive(Debug, Clone, Copy, PartialEq)]
enum LineError {
    Declined,
    #[message(status = 500)]
    Broken,
    #[message(status = 503)]
    Down,
}

/// It is not `Clone`.
#[message]
struct Line(u64);

/// The log of attempts, and how the item [`BAD`] fails.
#[derive(Clone)]
struct Plan {
    log: Log,
    error: LineError,
    failures: usize,
}

impl Plan {
    fn handle(system: &ActorSystem, line: u64) -> Result<(), LineError> {
        let plan = system.extension::<Self>().unwrap();
        plan.log.add(line.to_string());
        if line == BAD && plan.log.count(&line.to_string()) <= plan.failures {
            return Err(plan.error);
        }
        Ok(())
    }
}

#[actor(passivate = "1s")]
struct Plain;

#[handlers]
impl Plain {
    #[handler]
    pub fn follow(&self, kind: Kind, ctx: &mut Ctx<Self>) {
        ctx.attach_stream("log", stream::iter(0..4), move |me, line| match kind {
            Kind::DeferredReply => me.apply_later(line),
            Kind::NoCopy => me.apply_line(Line(line)),
            _ => me.apply(line),
        });
    }

    #[handler]
    fn apply(&self, line: u64, ctx: &Ctx<Self>) -> Result<(), LineError> {
        Plan::handle(&ctx.system(), line)
    }

    #[handler]
    fn apply_line(&self, line: Line, ctx: &Ctx<Self>) -> Result<(), LineError> {
        Plan::handle(&ctx.system(), line.0)
    }

    #[handler]
    fn apply_later(
        &self,
        line: u64,
        ctx: &Ctx<Self>,
    ) -> impl Future<Output = Result<(), LineError>> + Send + use<> {
        let system = ctx.system();
        async move {
            sleep(SECOND / 100).await;
            Plan::handle(&system, line)
        }
    }
}

#[grain(key = u64, idle = "1s")]
#[derive(Default)]
struct InMemory;

#[handlers]
impl InMemory {
    #[handler]
    pub fn follow(&self, ctx: &mut Ctx<Self>) {
        ctx.attach_stream("log", stream::iter(0..4), |me, line| me.apply(Line(line)));
    }

    #[handler]
    async fn apply(&self, line: Line, ctx: &mut Ctx<Self>) -> Result<(), LineError> {
        sleep(SECOND / 100).await;
        Plan::handle(&ctx.system(), line.0)
    }
}

/// Reads as many lines as its key says, from its stored position.
#[grain(key = u64, name = "akt-tests.Follower", durable, idle = "1s")]
#[derive(Default)]
struct Follower {
    next: u64,
    /// Repairing a cache must not open the log again.
    #[transient]
    cached_next: u64,
}

#[handlers]
impl Follower {
    #[on(abort)]
    fn repair(&mut self) {
        self.cached_next = self.next;
    }

    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        let lines = stream::iter(self.next..*ctx.key());
        ctx.attach_stream("log", lines, |me, line| me.apply(Line(line)));
    }

    #[handler]
    fn apply(&mut self, line: Line, ctx: &mut Ctx<Self>) -> Result<(), LineError> {
        self.next = line.0 + 1;
        self.cached_next = self.next;
        Plan::handle(&ctx.system(), line.0)
    }

    #[handler]
    pub fn next(&self) -> u64 {
        self.next
    }
}

/// Its handler cannot fail.
#[grain(key = u64, name = "akt-tests.LineRecorder", durable(events = u64))]
#[derive(Default)]
struct Recorder(u64);

#[handlers]
impl Recorder {
    #[handler]
    pub fn follow(&self, ctx: &mut Ctx<Self>) {
        ctx.attach_stream("log", stream::iter(0..*ctx.key()), |me, line| {
            me.record(line)
        });
    }

    #[handler]
    fn record(&self, line: u64, ctx: &mut Ctx<Self>) {
        Plan::handle(&ctx.system(), line).unwrap();
        ctx.emit(line);
    }

    #[on(event)]
    fn apply(&mut self, _line: u64) {
        self.0 += 1;
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Kind {
    Plain,
    DeferredReply,
    Grain,
    Durable,
    /// Its items can be neither cloned nor serialized.
    NoCopy,
}

const KINDS: [Kind; 4] = [Kind::Plain, Kind::DeferredReply, Kind::Grain, Kind::Durable];

fn start(error: LineError, failures: usize) -> (Simulation, Log) {
    let log = Log::default();
    let plan = Plan {
        log: log.clone(),
        error,
        failures,
    };
    let mut sim = Simulation::new(seed(), 1, move |_, node| {
        let node = node.system(|system| system.extension(plan.clone()));
        node.grain::<InMemory>()
            .grain::<Follower>()
            .grain::<Recorder>()
    });
    sim.start_all();
    (sim, log)
}

async fn follow(node: &Node, kind: Kind) {
    match kind {
        Kind::Grain => node.grain::<InMemory>(0).follow().await.unwrap(),
        Kind::Durable => assert!(node.grain::<Follower>(4).next().await.is_ok()),
        _ => {
            let plain = node.system().spawn(Plain).await.unwrap();
            plain.follow(kind).await.unwrap();
        }
    }
}

/// The last delays exceed the time after which the readers are passivated.
#[test]
fn retryable_item_is_retried_in_order_with_backoff() {
    for kind in KINDS {
        let (mut sim, log) = start(LineError::Down, 7);
        sim.run_on(0, move |node| async move { follow(&node, kind).await });
        sim.run_for(SECOND);
        assert!(
            (3..=5).contains(&log.count("2")),
            "{kind:?}: {:?}",
            log.all()
        );
        sim.run_for(20 * SECOND);
        assert_eq!(
            log.all().concat(),
            format!("01{}3", "2".repeat(8)),
            "{kind:?}"
        );
        assert_eq!(
            sim.node(0).unwrap().system().dead_letter_count(),
            0,
            "{kind:?}"
        );
    }
}

#[test]
fn any_other_failed_item_is_reported_and_passed() {
    for kind in KINDS.into_iter().chain([Kind::NoCopy]) {
        for error in [LineError::Declined, LineError::Broken] {
            let (mut sim, log) = start(error, usize::MAX);
            let (reason, count) = sim.run_on(0, move |node| async move {
                let letters = node.system().dead_letters(8);
                follow(&node, kind).await;
                let letter = letters.recv().await.unwrap();
                sleep(5 * SECOND).await;
                (letter.reason, node.system().dead_letter_count())
            });
            assert_eq!(log.all().concat(), "0123", "{kind:?}, {error:?}");
            assert_eq!(
                (reason, count),
                (DeadLetterReason::Refused, 1),
                "{kind:?}, {error:?}"
            );
        }
    }
}

#[test]
fn retryable_item_without_a_copy_fails_the_actor() {
    quiet_planned_panics();
    let (mut sim, log) = start(LineError::Down, 1);
    let warnings = Warnings::capture();
    sim.run_on(0, |node| async move {
        let plain = node.system().spawn(Plain).await.unwrap();
        plain.follow(Kind::NoCopy).await.unwrap();
        plain.stopped().await;
    });
    let logged = warnings.take();
    assert!(logged.contains("implement `Clone`"), "{logged}");
    assert_eq!(log.all().concat(), "012");
}

#[test]
fn retry_holds_up_no_other_message() {
    let (mut sim, _) = start(LineError::Down, usize::MAX);
    sim.run_on(0, |node| async move {
        follow(&node, Kind::Durable).await;
        sleep(10 * SECOND).await;
        let follower = node.grain::<Follower>(4);
        let next = follower.next().timeout(SECOND / 10);
        assert_eq!(next.await, Ok(BAD));
    });
}

#[test]
fn shutdown_waits_for_a_retry_or_counts_its_item() {
    for kind in KINDS {
        for (failures, dropped) in [(3, 0), (usize::MAX, 1)] {
            let (mut sim, log) = start(LineError::Down, failures);
            let report = sim.run_on(0, move |node| async move {
                follow(&node, kind).await;
                node.shutdown().await
            });
            assert_eq!(report.dropped, dropped, "{kind:?}: {report}");
            assert_eq!(log.count("3") == 1, dropped == 0, "{kind:?}");
        }
    }
}

#[test]
fn slow_store_holds_up_the_stream() {
    const LINES: u64 = 2500;
    for has_events in [false, true] {
        let (mut sim, log) = start(LineError::Down, 0);
        sim.run_for(2 * SECOND);
        sim.store(0).inject(Fault::SlowCommits(2 * SECOND));
        let _task = sim.spawn(0, move |node| async move {
            if has_events {
                node.grain::<Recorder>(LINES).follow().await.is_ok()
            } else {
                node.grain::<Follower>(LINES).next().await.is_ok()
            }
        });
        sim.run_until("an item is taken", |_| log.count("0") == 1);
        sim.run_for(SECOND / 2);
        // Items still share a write.
        let taken = log.all().len();
        assert!((1000..=1024).contains(&taken), "{taken}");

        sim.store(0).heal();
        sim.run_for(10 * SECOND);
        assert_eq!(log.all().len() as u64, LINES);
    }
}
