//! Counts instructions and allocations per operation:
//! `cargo bench --profile cost -p akt-benches --features cost --bench cost [-- --check]`.
//!
//! Unlike timings, these counts do not depend on machine load or CPU topology. Each workload runs
//! twice on a single-threaded runtime under valgrind, with different numbers of operations. Taking
//! the difference cancels out process startup and shutdown.
//!
//! The baseline is in `benches/cost.json`. `--check` fails if a cost exceeds it by more than
//! [`MARGIN`], and `--write` updates it. Other arguments select workloads by substring. Without
//! valgrind, the benchmark prints a notice and measures nothing.

#![allow(
    missing_docs,
    unreachable_pub,
    reason = "a bench has no public interface; handlers are `pub` by their meaning"
)]
#![allow(
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::cast_precision_loss,
    reason = "a bench reports on stdout and stops at the first failure"
)]

mod distributed;
mod guarantees;
mod local;

use std::collections::BTreeMap;
use std::pin::Pin;
use std::process::{Command, ExitCode};
use std::time::Duration;

use akt::prelude::*;
use akt::system::ActorSystemBuilder;
use serde::{Deserialize, Serialize};

/// The relative increase over the baseline that `--check` allows.
const MARGIN: f64 = 0.05;
/// Absolute instruction tolerance. Hash seeds and page order vary between runs.
const SLACK: f64 = 3.0;

/// Absolute allocation tolerance. The amount of timer-driven work varies between runs.
const RARE: f64 = 0.1;
/// Tolerance for allocation-free workloads, low enough to catch a mailbox that stops reusing
/// blocks.
const NEVER: f64 = 0.01;

/// The cost of one operation.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Cost {
    instructions: f64,
    allocations: f64,
}

type Work = Pin<Box<dyn Future<Output = ()> + Send>>;

struct Workload {
    name: &'static str,
    /// The number of operations in the shorter run.
    operations: u64,
    run: fn(ActorSystem, u64) -> Work,
}

macro_rules! workloads {
    ($operations:literal; $($name:literal => $work:ident),* $(,)?) => {
        &[$(Workload {
            name: $name,
            operations: $operations,
            run: |system, times| Box::pin($work(system, times)),
        }),*]
    };
}
use workloads;

fn all_workloads() -> impl Iterator<Item = &'static Workload> {
    let all = [
        local::WORKLOADS,
        distributed::WORKLOADS,
        guarantees::WORKLOADS,
    ];
    all.into_iter().flatten()
}

/// Programs run about fifty times slower under valgrind.
fn without_time_limits(builder: ActorSystemBuilder) -> ActorSystemBuilder {
    builder.slice(Duration::from_secs(60)).watchdog(None)
}

/// Runs a workload as a spawned task, because `block_on` would poll the I/O driver on each wakeup.
#[allow(
    clippy::disallowed_methods,
    reason = "a foreign task is what is measured"
)]
#[tokio::main(flavor = "current_thread")]
async fn run_workload(workload: &Workload, times: u64) {
    let builder = without_time_limits(ActorSystem::builder("cost"));
    let system = builder.start().unwrap();
    let work = (workload.run)(system.clone(), times);
    tokio::spawn(work).await.unwrap();
    system.shutdown().await;
}

/// Returns the cost of a process that does `times` operations, or `None` if valgrind is missing.
fn measure(workload: &str, times: u64) -> Option<Cost> {
    let output = Command::new("valgrind")
        .args(["--tool=callgrind", "--compress-strings=no"])
        .arg("--callgrind-out-file=/dev/stdout")
        .arg(std::env::current_exe().unwrap())
        .args(["--run", workload, &times.to_string()])
        .output()
        .ok()?;
    let log = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{workload} failed: {log}");
    Some(read_profile(&String::from_utf8_lossy(&output.stdout)))
}

/// Memcheck would count allocations too, but it scans QUIC's large receive buffers at each system call.
fn read_profile(profile: &str) -> Cost {
    let mut instructions = 0.0;
    let mut allocations = 0.0;
    let mut callee = "";
    let first_number = |text: &str| text.split(' ').next().unwrap().parse::<f64>().unwrap();
    for line in profile.lines() {
        if let Some(name) = line.strip_prefix("cfn=") {
            callee = name;
        } else if let Some(calls) = line.strip_prefix("calls=")
            && matches!(callee, "malloc" | "calloc" | "realloc" | "posix_memalign")
        {
            allocations += first_number(calls);
        } else if let Some(total) = line.strip_prefix("totals: ") {
            instructions = first_number(total);
        }
    }
    assert!(
        instructions > 0.0 && allocations > 0.0,
        "the profile has an unknown format"
    );
    Cost {
        instructions,
        allocations,
    }
}

fn cost(workload: &Workload) -> Option<Cost> {
    let few = workload.operations;
    let many = 6 * few;
    let before = measure(workload.name, few)?;
    let after = measure(workload.name, many)?;
    let each = |few_cost: f64, many_cost: f64| (many_cost - few_cost) / (many - few) as f64;
    Some(Cost {
        instructions: each(before.instructions, after.instructions),
        allocations: each(before.allocations, after.allocations),
    })
}

fn agreed_file() -> std::path::PathBuf {
    std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("cost.json")
}

fn has_grown(agreed: Cost, now: Cost) -> bool {
    let noise = if agreed.allocations < NEVER / 2.0 {
        NEVER
    } else {
        RARE
    };
    now.instructions > agreed.instructions * (1.0 + MARGIN) + SLACK
        || now.allocations > agreed.allocations * (1.0 + MARGIN) + noise
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [run, name, times] = arguments.as_slice()
        && run == "--run"
    {
        let workload = all_workloads().find(|workload| workload.name == name);
        run_workload(workload.expect("no such workload"), times.parse().unwrap());
        return ExitCode::SUCCESS;
    }
    let has = |flag: &str| arguments.iter().any(|argument| argument == flag);
    let filters: Vec<_> = arguments
        .iter()
        .filter(|argument| !argument.starts_with("--"))
        .collect();
    let text = std::fs::read(agreed_file()).unwrap_or_else(|_| b"{}".to_vec());
    let mut agreed: BTreeMap<String, Cost> = serde_json::from_slice(&text).unwrap();
    println!(
        "{:<26} {:>12} {:>12} {:>10}",
        "operation", "instructions", "agreed on", "allocated"
    );
    let mut grown = Vec::new();
    for workload in all_workloads() {
        let name = workload.name;
        if !filters.is_empty() && !filters.iter().any(|filter| name.contains(filter.as_str())) {
            continue;
        }
        let before = agreed.get(name).copied();
        let Some(now) = cost(workload) else {
            println!("valgrind is not on this machine: nothing was measured");
            return if has("--check") {
                ExitCode::FAILURE
            } else {
                ExitCode::SUCCESS
            };
        };
        let known = before.map_or_else(
            || "–".to_owned(),
            |cost| format!("{:.0}", cost.instructions),
        );
        println!(
            "{name:<26} {:>12.0} {known:>12} {:>10.2}",
            now.instructions, now.allocations
        );
        if before.is_none_or(|before| has_grown(before, now)) {
            grown.push(name);
        }
        if has("--write") {
            agreed.insert(name.to_owned(), now);
        }
    }
    if has("--write") {
        std::fs::write(
            agreed_file(),
            serde_json::to_string_pretty(&agreed).unwrap() + "\n",
        )
        .unwrap();
    } else if has("--check") && !grown.is_empty() {
        println!(
            "costs more than agreed on in benches/cost.json: {}",
            grown.join(", ")
        );
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}
