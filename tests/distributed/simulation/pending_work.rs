//! A grain's pipes, streams and transactions do not keep its callers waiting.

use std::time::Duration;

use akt::actor::{StreamSender, Streaming};
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use akt_tests::support::Warnings;

use crate::simulation::{SECOND, seed};

#[grain(key = u64, name = "Worker", durable, idle = "2s")]
#[derive(Default)]
struct Worker {
    ticks: u32,
    /// How each pipe has ended.
    results: Vec<String>,
    #[transient(keep)]
    listener: Option<StreamSender<u32>>,
}

#[handlers]
impl Worker {
    /// Reports progress to a private handler, and starts again if it is interrupted.
    #[handler]
    pub fn work(&mut self, ticks: u32, period: Duration, ctx: &mut Ctx<Self>) {
        let me = ctx.this();
        let work = async move {
            for _ in 0..ticks {
                tokio::time::sleep(period).await;
                me.tick().tell().unwrap();
            }
        };
        ctx.pipe(work).then(move |worker: &mut Self, ctx, result| {
            worker.results.push(format!("{result:?}"));
            if result.is_err() {
                worker.work(ticks, period, ctx);
            }
        });
    }

    #[handler]
    fn tick(&mut self) {
        self.ticks += 1;
    }

    #[handler]
    pub fn listen(&mut self) -> Streaming<u32> {
        let (sender, stream) = Streaming::channel(1);
        self.listener = Some(sender);
        stream
    }

    #[handler]
    pub fn pause(&mut self, ctx: &mut Ctx<Self>) {
        ctx.pause_passivation();
    }

    #[handler]
    pub async fn wait(&mut self, duration: Duration) {
        tokio::time::sleep(duration).await;
        self.ticks += 1;
    }

    #[handler]
    pub fn touch(&mut self) {}

    #[handler]
    pub fn report(&self) -> (u32, Vec<String>) {
        (self.ticks, self.results.clone())
    }
}

fn cluster(nodes: usize, drain_timeout: Duration) -> Simulation {
    let mut sim = Simulation::new(seed(), nodes, move |_, node| {
        node.grain::<Worker>()
            .grains(move |grains| grains.drain_timeout(drain_timeout))
    });
    sim.start_all();
    sim.run_for(3 * SECOND);
    sim
}

fn key_on(sim: &Simulation, node: usize, from: u64) -> u64 {
    let owner = |key| {
        sim.node(0)
            .unwrap()
            .grains()
            .explain::<Worker>(&key)
            .unwrap()
            .owner
    };
    (from..)
        .find(|key| owner(*key).unwrap().addr == sim.addr(node))
        .unwrap()
}

/// Calls a grain for ten seconds, and returns the longest wait.
async fn longest_wait(worker: WorkerRef) -> Duration {
    let mut ticks = tokio::time::interval(SECOND / 10);
    let mut longest = Duration::ZERO;
    for _ in 0..100 {
        let began = ticks.tick().await;
        worker.report().await.unwrap();
        longest = longest.max(began.elapsed());
    }
    longest
}

#[test]
fn pipe_stream_or_pause_keeps_a_grain_active_and_responsive() {
    let mut sim = cluster(1, 5 * SECOND);
    let stream = sim.run_on(0, |node| async move {
        node.grain::<Worker>(0).work(1, 20 * SECOND).await.unwrap();
        node.grain::<Worker>(1).pause().await.unwrap();
        node.grain::<Worker>(2).touch().await.unwrap();
        node.grain::<Worker>(3).listen().await.unwrap()
    });
    sim.run_for(10 * SECOND);
    assert_eq!(sim.node(0).unwrap().grains().count(), 3);
    let longest = sim.run_on(0, |node| longest_wait(node.grain::<Worker>(0)));
    assert!(longest < SECOND / 10, "{longest:?}");
    drop(stream);
    sim.run_for(6 * SECOND);
    assert_eq!(sim.node(0).unwrap().grains().count(), 1);
}

#[test]
fn move_interrupts_a_pipe_that_keeps_callers_waiting() {
    let mut sim = cluster(3, 5 * SECOND);
    let key = key_on(&sim, 2, 0);
    sim.run_on(0, move |node| {
        node.grain::<Worker>(key)
            .work(1500, SECOND / 50)
            .into_future()
    })
    .unwrap();
    let calling = sim.spawn(0, move |node| longest_wait(node.grain::<Worker>(key)));
    let warnings = Warnings::capture();
    sim.shutdown(2);
    let longest = sim.join(calling).unwrap();
    assert!(longest < SECOND, "{longest:?}");
    assert_eq!(warnings.take(), "");
    let report = sim.run_on(0, move |node| {
        node.grain::<Worker>(key).report().into_future()
    });
    let (ticks, results) = report.unwrap();
    assert!(
        ticks >= 20,
        "only {ticks} ticks were handled during the grace period"
    );
    assert_eq!(results, ["Err(Interrupted)"; 2]);
}

#[test]
fn move_lets_a_pipe_finish_within_the_drain_timeout_if_nobody_waits() {
    for (drain_timeout, expected) in [(5 * SECOND, "Err(Interrupted)"), (10 * SECOND, "Ok(())")] {
        let mut sim = cluster(3, drain_timeout);
        let key = key_on(&sim, 2, 0);
        sim.run_on(0, move |node| {
            node.grain::<Worker>(key).work(7, SECOND).into_future()
        })
        .unwrap();
        sim.shutdown(2);
        let report = sim.run_on(0, move |node| {
            node.grain::<Worker>(key).report().into_future()
        });
        let (ticks, results) = report.unwrap();
        assert_eq!(results[0], expected);
        assert_eq!(ticks == 7, expected == "Ok(())");
    }
}

#[test]
fn busy_grain_moves_as_soon_as_it_has_handled_its_messages() {
    let mut sim = cluster(2, 20 * SECOND);
    let key = key_on(&sim, 1, 0);
    sim.run_on(1, move |node| async move {
        let worker = node.grain::<Worker>(key);
        worker.touch().await.unwrap();
        for _ in 0..2 {
            worker.wait(SECOND).tell().unwrap();
        }
    });
    let began = sim.elapsed();
    sim.shutdown(1);
    let took = sim.elapsed() - began;
    assert!(took < 10 * SECOND, "{took:?}");
    let report = sim.run_on(0, move |node| {
        node.grain::<Worker>(key).report().into_future()
    });
    assert_eq!(report.unwrap().0, 2);
}

#[test]
fn grain_serves_again_if_its_next_owner_crashes_during_the_move() {
    const GRAINS: u64 = 40;
    // The crash is detected well within the drain timeout.
    let mut sim = cluster(3, 60 * SECOND);
    sim.shutdown(2);
    sim.run_on(0, |node| async move {
        for key in 0..GRAINS {
            let worker = node.grain::<Worker>(key);
            worker.work(1, 3600 * SECOND).await.unwrap();
        }
    });
    sim.start(2);
    sim.run_until("the node has joined", |sim| sim.node(2).is_some());
    sim.run_for(3 * SECOND);
    let key = key_on(&sim, 2, 0);
    assert!(key < GRAINS);
    sim.crash(2);
    sim.run_for(20 * SECOND);
    let report = sim.run_on(0, move |node| {
        let worker = node.grain::<Worker>(key);
        worker.report().timeout(2 * SECOND).into_future()
    });
    assert_eq!(report.unwrap().1, ["Err(Interrupted)"; 2]);
}

#[test]
fn crash_of_another_node_holds_up_a_grain_in_its_transactions_for_a_second() {
    // The surviving grain coordinates in the first run, and votes in the second.
    for (survivor_from, victim_from) in [(0, 100), (100, 0)] {
        let mut sim = cluster(3, 5 * SECOND);
        sim.store(2)
            .inject(akt::persistence::Fault::Slow(SECOND / 50));
        let survivor = key_on(&sim, 1, survivor_from);
        let victim = key_on(&sim, 2, victim_from);
        for _ in 0..4 {
            sim.spawn(0, move |node| async move {
                let [a, b] = [survivor, victim].map(|key| node.grain::<Worker>(key));
                let mut ticks = tokio::time::interval(SECOND / 10);
                loop {
                    ticks.tick().await;
                    let _ = node.transaction((a.touch(), b.touch())).await;
                }
            });
        }
        sim.run_for(2 * SECOND);
        let calling = sim.spawn(0, move |node| longest_wait(node.grain::<Worker>(survivor)));
        sim.crash(2);
        let longest = sim.join(calling).unwrap();
        assert!(longest < SECOND * 6 / 5, "{longest:?}");
    }
}
