//! Compares akt with other frameworks:
//! `cargo bench -p akt-benches --bench peers [-- --quick] [FILTER…]`.
//!
//! Filters select workloads and frameworks by substring. Each run is a fresh process, so a crash,
//! lost message or hang affects only one result. Frameworks run in rotating order in each round,
//! and the table reports medians. All use two worker threads and the system allocator, and follow
//! the performance advice in their documentation.
//!
//! | Workload | Counts |
//! |---|---|
//! | `tell-thread`, `tell-8-threads` | Tells from external threads to one actor that sums them |
//! | `tell-task`, `tell-8-tasks` | The same, from tasks on the framework's threads |
//! | `ping-pong-1`, `-8`, `-1000` | Token hops within concurrent pairs of actors |
//! | `ring-1`, `ring-100` | Hops of 1 or 100 tokens around a ring of 1000 actors |
//! | `many` | Tells to 100,000 actors in bursts of ten; two tasks take half of the actors each |
//! | `fan-out` | Round-robin tells from one task to 10,000 actors |
//! | `ask` | Sequential asks from a task to one actor; also measures latency |
//! | `ask-actors` | The same, from a handler |
//! | `ask-64` | Sequential asks from each of 64 tasks to one actor |
//! | `skynet` | The 1,000,000 leaves of a tree whose actors spawn ten children and sum results |
//! | `spawn` | 1,000,000 idle actors spawned by two tasks, until all have started |
//! | `stop` | The same actors stopped by two tasks, until all state is dropped |
//!
//! `spawn` also measures resident memory per actor, excluding references. Sums and counts are
//! verified, and results are written to `target/akt-bench/peers.json`.
//!
//! A full run needs 7 GB of memory, because some frameworks use 6 KB per actor. `--quick` uses
//! 100,000 idle actors and leaves, 20,000 actors for `many`, shorter runs, and three rounds instead
//! of five. It runs baselines and slow cases only once.
//!
//! `runner.rs` schedules the rounds and `foreign.rs` builds programs in other languages. The other
//! files adapt each framework to the workloads in `akt_benches::suite`.

#![allow(
    missing_docs,
    unreachable_pub,
    reason = "a bench has no public interface; handlers are `pub` by their meaning"
)]
#![allow(
    clippy::print_stdout,
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a bench reports on stdout, and its figures are small"
)]

mod actix;
mod acto;
mod coerce;
mod foreign;
mod kameo;
mod kompact;
mod queue;
mod ractor;
mod raw;
mod runner;
mod xtra;

use std::time::Duration;

use akt_benches::suite::akt::{self, Akt};
use akt_benches::suite::choice::{chosen, unknown};
use akt_benches::suite::figures::Figures;
use akt_benches::suite::table::{Column, details, page, rates};
use akt_benches::suite::workloads::run;
use akt_benches::write_json;

use crate::runner::{Entrant, Plan};

/// The workloads described in the module documentation.
const WORKLOADS: [&str; 17] = [
    "tell-thread",
    "tell-task",
    "tell-8-threads",
    "tell-8-tasks",
    "ping-pong-1",
    "ping-pong-8",
    "ping-pong-1000",
    "many",
    "ask",
    "ask-actors",
    "ask-64",
    "fan-out",
    "ring-1",
    "ring-100",
    "skynet",
    "spawn",
    "stop",
];

/// The workloads in which some frameworks must do more than others. ractor awaits each spawn, GoAkt also
/// names it, and the asks of GoAkt and Pekko have a timeout. `akt-guarded` does all of that.
const GUARDED: [&str; 4] = ["ask", "ask-actors", "ask-64", "spawn"];

/// A framework linked into this binary.
struct Native {
    name: &'static str,
    /// The package whose version appears in the legend.
    package: &'static str,
    how: &'static str,
    floor: bool,
    run: fn(&str, Duration, u64) -> Option<Figures>,
}

const fn peer(
    name: &'static str,
    how: &'static str,
    run: fn(&str, Duration, u64) -> Option<Figures>,
) -> Native {
    Native {
        name,
        package: name,
        how,
        floor: false,
        run,
    }
}

const fn floor(
    name: &'static str,
    package: &'static str,
    how: &'static str,
    run: fn(&str, Duration, u64) -> Option<Figures>,
) -> Native {
    Native {
        name,
        package,
        how,
        floor: true,
        run,
    }
}

const NATIVE: [Native; 12] = [
    peer("akt", akt::HOW, run::<Akt>),
    Native {
        package: "akt",
        ..peer("akt-guarded", akt::HOW_GUARDED, run::<Akt<true>>)
    },
    peer("kameo", kameo::HOW, run::<kameo::Kameo>),
    peer("ractor", ractor::HOW, run::<ractor::Ractor>),
    peer("actix", actix::HOW, run::<actix::Actix>),
    peer("xtra", xtra::HOW, run::<xtra::Xtra>),
    peer("coerce", coerce::HOW, run::<coerce::Coerce>),
    peer("acto", acto::HOW, run::<acto::Acto>),
    peer("kompact", kompact::HOW, run::<kompact::Kompact>),
    floor("raw-tokio", "tokio", raw::HOW, run::<raw::Raw<raw::Tokio>>),
    floor("raw-flume", "flume", raw::HOW, run::<raw::Raw<raw::Flume>>),
    floor("queue", "rtrb", queue::HOW, |workload, time, _| {
        queue::run(workload, time)
    }),
];

/// The version of a package in the lock file of the workspace.
fn version(package: &str) -> Option<&'static str> {
    let lock = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/../Cargo.lock"));
    let (_, behind) = lock.split_once(&format!("name = \"{package}\"\nversion = \""))?;
    behind.split('"').next()
}

/// `--run FRAMEWORK WORKLOAD MILLISECONDS ACTORS`: one run, in this process.
fn run_one(arguments: &[String]) -> Option<Figures> {
    let [framework, workload, time, actors] = arguments else {
        return None;
    };
    let native = NATIVE.iter().find(|native| native.name == framework)?;
    let time = Duration::from_millis(time.parse().ok()?);
    (native.run)(workload, time, actors.parse().ok()?)
}

fn entrants() -> Vec<Entrant> {
    let program = std::env::current_exe().expect("this program has a path");
    let native = NATIVE.iter().map(|native| Entrant {
        name: native.name.to_owned(),
        version: version(native.package).unwrap_or_default().to_owned(),
        how: native.how.to_owned(),
        floor: native.floor,
        slow: false,
        command: vec![program.clone().into(), "--run".into(), native.name.into()],
        workloads: WORKLOADS
            .iter()
            .filter(|&&workload| native.name != "queue" || workload == "tell-thread")
            .filter(|&workload| native.name != "akt-guarded" || GUARDED.contains(workload))
            .map(|&workload| workload.to_owned())
            .collect(),
    });
    native.collect()
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let Some((_, run)) = arguments
        .split_first()
        .filter(|(first, _)| *first == "--run")
    {
        let figures = run_one(run).expect("FRAMEWORK WORKLOAD MILLISECONDS ACTORS");
        let line = serde_json::to_string(&figures).expect("figures are plain");
        println!("{line}");
        // Skip actor and runtime teardown.
        std::process::exit(0);
    }
    let quick = arguments.iter().any(|argument| argument == "--quick");
    let filters: Vec<String> = arguments
        .into_iter()
        .filter(|argument| !argument.starts_with("--"))
        .collect();
    compare(Plan::new(quick), &filters);
}

fn compare(mut plan: Plan, filters: &[String]) {
    let mut names: Vec<&str> = NATIVE.iter().map(|native| native.name).collect();
    names.extend(foreign::PROGRAMS.iter().map(|program| program.name));
    let all: Vec<&str> = names.iter().chain(&WORKLOADS).copied().collect();
    if let Some(filter) = unknown(&all, filters).first() {
        println!(
            "`{filter}` is part of no name; there are: {}",
            all.join(" ")
        );
        return;
    }
    // Exact names take precedence: `acto` is also a substring of `ask-actors`.
    let without = |others: &[&str]| -> Vec<String> {
        let rest = filters
            .iter()
            .filter(|name| !others.contains(&name.as_str()));
        rest.cloned().collect()
    };
    let workloads = chosen(&WORKLOADS, &without(&names));
    let names = chosen(&names, &without(&WORKLOADS));
    let mut entrants = entrants();
    entrants.retain(|entrant| names.contains(&entrant.name.as_str()));
    entrants.extend(foreign::entrants(&names));
    let rows = plan.run(&workloads, &entrants);
    let columns: Vec<Column> = entrants
        .iter()
        .map(|entrant| Column {
            name: entrant.name.clone(),
            floor: entrant.floor,
        })
        .collect();
    println!("\n{}", rates(&rows, &workloads, "akt", &columns));
    println!("{}", details(&rows, &workloads, &columns));
    println!("* the best, ~ disturbed by other programs, – not measured\n");
    for entrant in &entrants {
        println!("{} {}: {}", entrant.name, entrant.version, entrant.how);
    }
    match write_json("peers", &rows) {
        Ok(file) => {
            let page = page(&rows, &workloads, "akt", &columns);
            let written = std::fs::write(file.with_extension("md"), page);
            println!("\nwritten to {}", file.display());
            written.expect("there is room for a page beside it");
        }
        Err(error) => println!("\nthe figures could not be written: {error}"),
    }
    if plan.failed {
        std::process::exit(1);
    }
}
