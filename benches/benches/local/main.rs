//! Single-process benchmarks: `cargo bench -p akt-benches --bench local [-- --quick] [FILTER…]`.
//!
//! Filters select workloads by substring. Each run is a fresh process with two workers and the
//! system allocator, and verifies its result. Workloads are interleaved in rounds, and runs
//! disturbed by other processes are repeated. The table and `target/akt-bench/local.json` report
//! medians; `~` marks results that remained noisy.
//!
//! | File | Workloads |
//! |---|---|
//! | `common.rs` | Shared with `peers`: tells, asks, rings, spawn and stop |
//! | `payloads.rs` | Tells of 0 B to 64 KiB, and batches |
//! | `mailboxes.rs` | Tells through each kind of mailbox |
//! | `inside.rs` | Stashing and sleeping handlers |
//! | `timers.rs` | Schedules and actor timers |
//! | `routers.rs` | Each routing strategy |
//! | `fairness.rs` | Latency of unrelated work during a flood |
//! | `scaling.rs` | Speedup from a second worker |
//! | `savina.rs`, `savina_shared.rs` | Savina microbenchmarks |
//! | `latency.rs` | Open-loop asks at 10%, 50% and 90% of saturation |
//! | `memory.rs` | Memory per actor, message and timer, and during and after a flood |
//! | `scale.rs` | A million actors under load for a minute, or 10 s with `--quick` |
//!
//! The last three are slow, so `--quick` runs them only when named, as in `-- --quick latency`.

#![allow(
    missing_docs,
    unreachable_pub,
    reason = "a bench has no public interface; handlers are `pub` by their meaning"
)]
#![allow(
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::indexing_slicing,
    reason = "a bench reports on stdout and stops at the first failure; its figures are small"
)]

mod common;
mod fairness;
mod inside;
mod latency;
mod mailboxes;
mod memory;
mod payloads;
mod routers;
mod savina;
mod savina_shared;
mod scale;
mod scaling;
mod timers;
mod workload;

use std::process::Command;
use std::time::Duration;

use akt_benches::suite::child::{calm, measured};
use akt_benches::suite::choice::{chosen, unknown};
use akt_benches::suite::figures::{Figures, summary};
use akt_benches::suite::sheet::sheet;
use akt_benches::{Row, now, write_json};

use crate::workload::{Bench, Results, Workload};

fn workloads() -> Vec<Workload> {
    [
        common::workloads(),
        scaling::workloads(),
        payloads::workloads(),
        mailboxes::workloads(),
        inside::workloads(),
        timers::workloads(),
        routers::workloads(),
        fairness::workloads(),
        savina::workloads(),
        savina_shared::workloads(),
        latency::workloads(),
        memory::workloads(),
        scale::workloads(),
    ]
    .concat()
}

struct Plan {
    quick: bool,
    rounds: usize,
    /// The remaining time budget for repeating noisy runs.
    patience: Duration,
}

impl Plan {
    fn new(quick: bool) -> Self {
        Self {
            quick,
            rounds: if quick { 3 } else { 5 },
            patience: Duration::from_secs(if quick { 15 } else { 600 }),
        }
    }

    /// Runs a workload once, retrying if the run is noisy.
    fn run(&mut self, workload: &Workload) -> Result<Results, String> {
        let program = std::env::current_exe().map_err(|error| error.to_string())?;
        let mut once = || {
            let mut command = Command::new(&program);
            command.args(["--run", workload.name]);
            command.args(self.quick.then_some("--quick"));
            measured::<Results>(&mut command, Duration::from_secs(180))
        };
        let (mut results, disturbed) = calm(&mut self.patience, &mut once)?;
        for (_, figures) in &mut results {
            figures.disturbed = disturbed;
        }
        Ok(results)
    }

    /// Runs all workloads in interleaved rounds and summarizes the results.
    fn rows(&mut self, workloads: &[Workload]) -> Vec<Row> {
        let mut found: Vec<Vec<(String, Vec<Figures>)>> = vec![Vec::new(); workloads.len()];
        for round in 0..self.rounds {
            let start = now();
            for (workload, found) in workloads.iter().zip(&mut found) {
                if round >= workload.rounds_max {
                    continue;
                }
                match self.run(workload) {
                    Ok(results) => results.into_iter().for_each(|result| add(found, result)),
                    Err(why) => println!("{}: {why}", workload.name),
                }
            }
            let took = start.elapsed().as_secs_f64();
            println!("round {} of {}: {took:.1} s", round + 1, self.rounds);
        }
        let found = found.iter().flatten();
        found
            .map(|(name, runs)| summary(name, "akt", runs))
            .collect()
    }
}

fn add(found: &mut Vec<(String, Vec<Figures>)>, (name, figures): (String, Figures)) {
    match found.iter_mut().find(|(known, _)| *known == name) {
        Some((_, runs)) => runs.push(figures),
        None => found.push((name, vec![figures])),
    }
}

fn main() {
    let mut arguments: Vec<String> = std::env::args().skip(1).collect();
    let quick = arguments.iter().any(|argument| argument == "--quick");
    let single = arguments.iter().any(|argument| argument == "--run");
    arguments.retain(|argument| !argument.starts_with("--"));
    let all = workloads();
    if single {
        let wanted = all.iter().find(|workload| arguments == [workload.name]);
        let results = (wanted.expect("a workload").run)(&Bench::new(quick));
        println!("{}", serde_json::to_string(&results).unwrap());
        // Skip actor and runtime teardown.
        std::process::exit(0);
    }
    let names: Vec<&str> = all.iter().map(|workload| workload.name).collect();
    if let Some(filter) = unknown(&names, &arguments).first() {
        println!(
            "`{filter}` is part of no name; there are:\n{}",
            names.join("\n")
        );
        return;
    }
    let names = chosen(&names, &arguments);
    let wanted: Vec<Workload> = all
        .into_iter()
        .filter(|workload| names.contains(&workload.name))
        .filter(|workload| !(quick && workload.long && arguments.is_empty()))
        .collect();
    let rows = Plan::new(quick).rows(&wanted);
    println!("\n{}", sheet(&rows));
    match write_json("local", &rows) {
        Ok(file) => println!("written to {}", file.display()),
        Err(error) => println!("the figures could not be written: {error}"),
    }
}
