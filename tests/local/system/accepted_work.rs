//! When a shutdown considers the work done. The simulation's `graceful_stop` has each kind of work.

use std::time::Duration;

use akt::actor::Passivation;
use akt::prelude::*;
use akt_tests::limits::SHUTDOWN_TIMEOUT;
use akt_tests::support::{Log, Wait, Warnings, in_virtual_time, one_thread, pass};
use futures_util::stream::{self, BoxStream, StreamExt};
use tokio::time::sleep;

const STEP: Duration = Duration::from_millis(20);
const SECOND: Duration = Duration::from_secs(1);

type Script = Box<dyn FnOnce(&mut Ctx<Worker>) + Send>;

#[actor]
struct Worker {
    log: Log,
    /// The callers who wait for a flush.
    batch: Vec<Reply<()>>,
    /// Is told when this worker stops.
    heir: Option<WorkerRef>,
}

#[handlers]
impl Worker {
    #[on(stop)]
    async fn stop(&mut self) {
        if let Some(heir) = &self.heir {
            heir.stopped().await;
            heir.work(Duration::ZERO).tell().unwrap_err();
        }
    }

    #[handler]
    pub fn run(&mut self, script: Script, ctx: &mut Ctx<Self>) {
        script(ctx);
    }

    #[handler]
    pub async fn work(&self, duration: Duration) {
        sleep(duration).await;
        self.log.add("done");
    }

    /// Goes back and forth between this worker and `other`.
    #[handler]
    pub async fn pass_back(&self, steps: u64, other: WorkerRef, ctx: &mut Ctx<Self>) {
        sleep(STEP).await;
        match steps.checked_sub(1) {
            Some(left) => drop(other.pass_back(left, ctx.this()).tell()),
            None => self.log.add("done"),
        }
    }

    #[handler]
    pub fn pipe_steps(&mut self, steps: u64, ctx: &mut Ctx<Self>) {
        ctx.pipe(sleep(STEP))
            .then(move |me: &mut Self, ctx, _| match steps.checked_sub(1) {
                Some(left) => me.pipe_steps(left, ctx),
                None => me.log.add("done"),
            });
    }

    #[handler]
    pub fn spin(&self, ctx: &mut Ctx<Self>) {
        drop(ctx.this().spin().tell());
    }

    #[handler]
    pub async fn parse(&self, writer: WorkerRef, batcher: WorkerRef) {
        sleep(STEP).await;
        writer.write(batcher).tell().unwrap();
    }

    #[handler]
    pub async fn write(&self, batcher: WorkerRef) {
        self.log.add("writing");
        if batcher.insert().await.is_ok() {
            self.log.add("done");
        }
    }

    #[handler]
    pub fn insert(&mut self, reply: Reply<()>, ctx: &mut Ctx<Self>) {
        self.batch.push(reply);
        if ctx.has_timer("once") {
            ctx.timer("once").after(3 * STEP, |me| me.flush());
        }
    }

    #[handler]
    pub fn flush(&mut self, ctx: &mut Ctx<Self>) {
        self.batch.drain(..).for_each(|reply| reply.ok(()));
        if ctx.timers() == 0 && self.log.count("one-shot") > 0 {
            ctx.timer("once").after(100 * SECOND, |me| me.flush());
        }
    }

    #[handler]
    pub fn tell_other(&self, other: WorkerRef) {
        other.work(SECOND).tell().unwrap();
    }

    #[handler]
    pub fn pipe_slowly(&self, ctx: &mut Ctx<Self>) {
        ctx.pipe(sleep(SECOND)).then(|_, _, _| ());
    }

    #[handler]
    pub fn read(&self, lines: BoxStream<'static, ()>, ctx: &mut Ctx<Self>) {
        ctx.attach_stream("lines", lines, |me, ()| me.work(STEP));
    }
}

impl Worker {
    fn new(log: &Log) -> Self {
        Self {
            log: log.clone(),
            batch: Vec::new(),
            heir: None,
        }
    }
}

async fn worker(system: &ActorSystem, log: &Log) -> WorkerRef {
    system.spawn(Worker::new(log)).await.unwrap()
}

async fn run(worker: &WorkerRef, script: impl FnOnce(&mut Ctx<Worker>) + Send + 'static) {
    worker.run(Box::new(script)).await.unwrap();
}

async fn assert_finishes(system: &ActorSystem, log: &Log, jobs: usize) {
    let report = system.shutdown().await;
    assert_eq!(
        (log.count("done"), report.is_clean()),
        (jobs, true),
        "{report}"
    );
}

#[test]
fn work_of_many_steps_is_finished() {
    for steps in [3, 200] {
        in_virtual_time(|system| async move {
            let log = Log::default();
            let first = worker(&system, &log).await;
            let second = worker(&system, &log).await;
            first.pass_back(steps, second).tell().unwrap();
            assert_finishes(&system, &log, 1).await;
        });
        in_virtual_time(|system| async move {
            let log = Log::default();
            worker(&system, &log)
                .await
                .pipe_steps(steps)
                .tell()
                .unwrap();
            assert_finishes(&system, &log, 1).await;
        });
    }
}

#[derive(Clone, Copy)]
enum Flush {
    OneShot,
    Timer,
    Schedule,
}

async fn batcher(system: &ActorSystem, flush: Flush) -> WorkerRef {
    let log = Log::default();
    let batcher = worker(system, &log).await;
    match flush {
        Flush::OneShot => {
            log.add("one-shot");
            batcher.flush().await.unwrap();
        }
        Flush::Timer => {
            run(&batcher, |ctx| {
                ctx.timer("t").every(3 * STEP, |me| me.flush())
            })
            .await
        }
        Flush::Schedule => {
            let ticks = system
                .scheduler()
                .every(3 * STEP, &batcher, |it| it.flush());
            ticks.start().unwrap();
        }
    }
    batcher
}

#[test]
fn timers_keep_running_for_work_that_waits_for_them() {
    for flush in [Flush::OneShot, Flush::Timer, Flush::Schedule] {
        in_virtual_time(|system| async move {
            let log = Log::default();
            let batcher = batcher(&system, flush).await;
            let parser = worker(&system, &log).await;
            let writer = worker(&system, &log).await;
            for _ in 0..10 {
                parser
                    .parse(writer.clone(), batcher.clone())
                    .tell()
                    .unwrap();
            }
            assert_finishes(&system, &log, 10).await;
        });
    }
}

#[test]
fn tick_can_wait_for_another_tick() {
    for flush in [Flush::OneShot, Flush::Timer, Flush::Schedule] {
        in_virtual_time(|system| async move {
            let log = Log::default();
            let batcher = batcher(&system, flush).await;
            let write = |ctx: &mut Ctx<Worker>| {
                ctx.timer("t")
                    .every(STEP, move |me| me.write(batcher.clone()));
            };
            run(&worker(&system, &log).await, write).await;
            let other = worker(&system, &Log::default()).await;
            other.work(SECOND + STEP / 2).tell().unwrap();

            let report = system.shutdown().await;
            assert!(report.is_clean() && report.took < 2 * SECOND, "{report}");
            assert!(log.count("done") > 10);
            assert_eq!(log.count("done"), log.count("writing"));
        });
    }
}

/// Each tick causes a second of work, so some of that is always in progress.
#[test]
fn work_that_ticks_cause_does_not_hold_up_the_shutdown() {
    const PERIOD: Duration = Duration::from_secs(2);
    let timers: [fn(&mut Ctx<Worker>, WorkerRef); 5] = [
        |ctx, _| ctx.timer("t").every(PERIOD, |me| me.work(SECOND)),
        |ctx, _| ctx.timer("t").every(PERIOD, |me| me.pipe_slowly()),
        |ctx, other| {
            ctx.timer("t")
                .every(PERIOD, move |me| me.tell_other(other.clone()))
        },
        |ctx, other| {
            ctx.timer("t")
                .run_every(PERIOD, move |_, _| other.work(SECOND).tell().unwrap())
        },
        |ctx, other| {
            let scheduler = ctx.system().scheduler();
            let ticks =
                scheduler.every(PERIOD, &ctx.this(), move |me| me.tell_other(other.clone()));
            ticks.start().unwrap();
        },
    ];
    for (case, timer) in timers.into_iter().enumerate() {
        in_virtual_time(|system| async move {
            let log = Log::default();
            for _ in 0..20 {
                let other = worker(&system, &log).await;
                run(&worker(&system, &log).await, move |ctx| timer(ctx, other)).await;
                sleep(PERIOD / 20).await;
            }
            sleep(PERIOD).await;
            let report = system.shutdown().await;
            assert!(
                report.is_clean() && report.took < 3 * SECOND,
                "{case}: {report}"
            );
        });
    }
}

#[test]
fn closed_channel_is_emptied_and_a_quiet_stream_is_not_awaited() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let (sender, mut receiver) = tokio::sync::mpsc::channel(100);
        let lines = stream::poll_fn(move |cx| receiver.poll_recv(cx));
        for lines in [lines.boxed(), stream::pending().boxed()] {
            worker(&system, &log).await.read(lines).await.unwrap();
        }
        (0..100).for_each(|_| sender.try_send(()).unwrap());
        drop(sender);
        assert_finishes(&system, &log, 100).await;
        assert!(system.shutdown().await.took < 3 * SECOND);
    });
}

#[test]
fn actor_that_never_ends_is_named() {
    let endless: [fn(&WorkerRef); 2] = [
        |it| it.pass_back(u64::MAX, it.clone()).tell().unwrap(),
        |it| it.read(stream::repeat(()).boxed()).tell().unwrap(),
    ];
    for begin in endless {
        in_virtual_time(|system| async move {
            let log = Log::default();
            let endless = system.spawn(Worker::new(&log)).name("endless");
            begin(&endless.await.unwrap());
            let tick = |ctx: &mut Ctx<Worker>| ctx.timer("t").every(STEP, |me| me.work(2 * STEP));
            run(&worker(&system, &log).await, tick).await;

            let warnings = Warnings::capture();
            let report = system.shutdown().await;
            assert_eq!(report.took.as_secs(), SHUTDOWN_TIMEOUT.as_secs());
            let named: Vec<_> = report.unfinished.iter().map(ToString::to_string).collect();
            assert_eq!(named, ["/user/endless"]);
            assert!(!report.is_clean());
            assert!(warnings.take().contains("/user/endless"));
        });
    }
}

/// A paused clock would not advance.
#[test]
fn loop_without_a_pause_ends_at_the_timeout() {
    one_thread().wait(async {
        let system = ActorSystem::builder("test").shutdown_timeout(5 * STEP);
        let system = system.start().unwrap();
        let spinner = worker(&system, &Log::default()).await;
        spinner.spin().await.unwrap();
        assert_eq!(system.shutdown().await.unfinished, [spinner.path()]);
    });
}

#[test]
fn only_a_tell_that_is_refused_during_the_stop_counts_as_dropped() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let mut testator = Worker::new(&log);
        testator.heir = Some(worker(&system, &log).await);
        system.spawn(testator).await.unwrap();

        let gone = worker(&system, &log).await;
        gone.stop();
        gone.stopped().await;
        let sender = worker(&system, &log).await;
        sender.pass_back(1, gone).tell().unwrap();
        assert_eq!(system.shutdown().await.dropped, 1);
    });
}

#[test]
fn message_for_a_passivated_actor_is_finished() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let shared = log.clone();
        let spawn = system.spawn_with(move || Worker::new(&shared)).name("it");
        let spawn = spawn.passivate(Passivation::Idle(SECOND)).reactivate();
        let sleeper = spawn.await.unwrap();
        pass(2 * SECOND).await;
        let sender = worker(&system, &log).await;
        sender.pass_back(1, sleeper).tell().unwrap();
        assert_finishes(&system, &log, 1).await;
    });
}
