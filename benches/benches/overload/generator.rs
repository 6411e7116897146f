//! Offers load to the node, and prints the results.
//!
//! Rates are shares of the capacity, and CPU use is in cores. Where `sent` is below `load`, the
//! generator ran out of CPU time or connections, and the row describes that lower load.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use akt_benches::percentile;
use tokio::task::JoinSet;

use crate::caller::{Caller, Outcome};
use crate::node::{NodeProcess, REMINDERS, Request, WARM_KEYS};
use crate::process::{cpu_seconds, peak_megabytes};

const CALLERS: usize = 256;
const MANY_KEYS: u64 = 5_000_000;
/// Calls that are further behind schedule are skipped, so that no queue forms in the generator.
const MAX_LAG: Duration = Duration::from_millis(20);

#[derive(Clone, Copy)]
pub struct Plan {
    pub phase: Duration,
    /// The load of each phase, as a multiple of the capacity.
    pub loads: &'static [f64],
}

/// The results of the calls that were sent in one phase.
#[derive(Default)]
struct Results {
    load: f64,
    /// Of the successful calls, in milliseconds.
    latencies: Vec<f64>,
    refused: usize,
    failed: usize,
    /// When the last unsuccessful call was sent, from the start of the phase.
    last_error: Duration,
    node_cpu_seconds: f64,
    generator_cpu_seconds: f64,
    peak_megabytes: u64,
}

impl Results {
    fn record(&mut self, outcome: Outcome, sent: Duration, latency: Duration) {
        match outcome {
            Outcome::Served => return self.latencies.push(latency.as_secs_f64() * 1e3),
            Outcome::Unsent => return,
            Outcome::Refused => self.refused += 1,
            Outcome::Failed => self.failed += 1,
        }
        self.last_error = self.last_error.max(sent);
    }
}

struct Generator {
    caller: Arc<Caller>,
    node_pid: u32,
    phase: Duration,
    /// In calls per second.
    capacity: f64,
    phases: Vec<Arc<Mutex<Results>>>,
}

impl Generator {
    /// Measures the successful calls per second of callers that each make one call at a time.
    async fn measure_capacity(&mut self, label: &str) {
        let period = self.phase / 2;
        let cpu_before = cpu_seconds(self.node_pid);
        let began = Instant::now();
        let mut callers = JoinSet::new();
        for _ in 0..CALLERS {
            let caller = Arc::clone(&self.caller);
            callers.spawn(async move {
                let mut calls = 0.0_f64;
                while began.elapsed() < period {
                    calls += f64::from(caller.call().await == Outcome::Served);
                }
                calls
            });
        }
        let calls: f64 = callers.join_all().await.iter().sum();
        self.capacity = calls / began.elapsed().as_secs_f64();
        let micros = (cpu_seconds(self.node_pid) - cpu_before) * 1e6 / calls;
        println!(
            "{label}: {:.0} calls/s, {micros:.1} µs of the node's CPU each",
            self.capacity
        );
    }

    /// Sends calls on schedule for one phase, and returns without waiting for them.
    async fn offer(&mut self, load: f64) {
        let results = Arc::new(Mutex::new(Results::default()));
        let rate = load * self.capacity;
        let calls_in = move |period: Duration| (period.as_secs_f64() * rate).ceil() as u64;
        let node_before = cpu_seconds(self.node_pid);
        let generator_before = cpu_seconds(std::process::id());
        let began = Instant::now();
        let mut scheduled = 0;
        while began.elapsed() < self.phase {
            let sent = began.elapsed();
            let due = calls_in(sent);
            for _ in 0..calls_in(MAX_LAG).min(due - scheduled) {
                let results = Arc::clone(&results);
                let caller = Arc::clone(&self.caller);
                tokio::spawn(async move {
                    let outcome = caller.call().await;
                    let latency = began.elapsed().saturating_sub(sent);
                    results.lock().unwrap().record(outcome, sent, latency);
                });
            }
            scheduled = due;
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        self.phases.push(Arc::clone(&results));
        let mut results = results.lock().unwrap();
        results.load = load;
        results.node_cpu_seconds = cpu_seconds(self.node_pid) - node_before;
        results.generator_cpu_seconds = cpu_seconds(std::process::id()) - generator_before;
        results.peak_megabytes = peak_megabytes(self.node_pid);
    }

    /// Waits for the remaining calls, and prints a row for each phase.
    async fn report(&self) {
        println!(
            "load  sent  goodput  refused  failed  p99 ms  last error s  node CPU  generator CPU  peak MB"
        );
        let seconds = self.phase.as_secs_f64();
        for results in &self.phases {
            while Arc::strong_count(results) > 1 {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            let results = results.lock().unwrap();
            let share = |calls: usize| calls as f64 / seconds / self.capacity;
            println!(
                "{:4.1} {:5.2} {:8.2} {:8.2} {:7.2} {:7.0} {:13.1} {:9.2} {:14.2} {:8}",
                results.load,
                share(results.latencies.len() + results.refused + results.failed),
                share(results.latencies.len()),
                share(results.refused),
                share(results.failed),
                percentile(&results.latencies, 99),
                results.last_error.as_secs_f64(),
                results.node_cpu_seconds / seconds,
                results.generator_cpu_seconds / seconds,
                results.peak_megabytes,
            );
        }
    }
}

/// Makes many reminders fall due together, while calls arrive at half the capacity.
async fn reminders(generator: &mut Generator, mut node: NodeProcess) -> NodeProcess {
    let delay = Duration::from_secs_f64(2.5 * REMINDERS as f64 / generator.capacity);
    let waiting = tokio::task::spawn_blocking(move || {
        node.ask(&Request::Remind(delay));
        node
    });
    // The node would close idle connections.
    while !waiting.is_finished() {
        let caller = Arc::clone(&generator.caller);
        tokio::spawn(async move { caller.call().await });
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    let mut node = waiting.await.unwrap();
    while node.ask(&Request::Status) < REMINDERS {
        generator.offer(0.5).await;
    }
    node
}

async fn generate(
    mut node: NodeProcess,
    scenario: &'static str,
    transport: &'static str,
    plan: Plan,
) {
    if scenario == "warm" {
        node.ask(&Request::Write(WARM_KEYS));
    }
    let caller = Caller::connect(&node, scenario, transport).await;
    let mut generator = Generator {
        caller: Arc::new(caller),
        node_pid: node.pid(),
        phase: plan.phase,
        capacity: 0.0,
        phases: Vec::new(),
    };
    generator.measure_capacity("warm-up").await;
    generator.measure_capacity("capacity").await;
    if scenario == "reminders" {
        node = reminders(&mut generator, node).await;
    } else {
        for load in plan.loads {
            generator.offer(*load).await;
        }
    }
    generator.report().await;
    generator.measure_capacity("capacity afterward").await;
    drop(node);
}

#[tokio::main(flavor = "current_thread")]
pub async fn run(
    mut node: NodeProcess,
    scenario: &'static str,
    transport: &'static str,
    plan: Plan,
) {
    if scenario == "keys" {
        let began = Instant::now();
        node.ask(&Request::Write(MANY_KEYS));
        let seconds = began.elapsed().as_secs_f64();
        let peak = peak_megabytes(node.pid());
        println!("{MANY_KEYS} keys in {seconds:.0} s, peak {peak} MB");
    } else {
        // As a task, the schedule waits behind the calls that it has started.
        let task = tokio::spawn(Box::pin(generate(node, scenario, transport, plan)));
        task.await.unwrap();
    }
}
