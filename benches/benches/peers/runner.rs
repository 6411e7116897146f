//! Runs the frameworks in interleaved rounds, one process per run, and repeats noisy runs.

use std::ffi::OsString;
use std::process::Command;
use std::time::Duration;

use akt_benches::suite::child::{calm, measured};
use akt_benches::suite::figures::{Figures, summary};
use akt_benches::{Row, now};

#[derive(Debug)]
pub(crate) struct Entrant {
    pub(crate) name: String,
    pub(crate) version: String,
    /// A description of the framework's configuration.
    pub(crate) how: String,
    /// Whether this is a baseline rather than a framework.
    pub(crate) floor: bool,
    /// The program and its first arguments; workload, milliseconds and actors follow.
    pub(crate) command: Vec<OsString>,
    pub(crate) workloads: Vec<String>,
    /// Whether warmup takes seconds. If so, `--quick` runs only one round.
    pub(crate) slow: bool,
}

/// With `--quick`, runs that take longer than this are not repeated.
const LONG: Duration = Duration::from_millis(300);

/// The time budget for `--quick`. When behind schedule, a workload's remaining cases run only once,
/// to keep the total under three minutes.
const QUICK: Duration = Duration::from_secs(150);

#[derive(Debug)]
pub(crate) struct Plan {
    quick: bool,
    rounds: usize,
    /// The target duration of a run.
    time: Duration,
    /// The number of idle actors and of Skynet leaves.
    actors: u64,
    /// Actors that `many` sends to.
    many: u64,
    /// The timeout for one run.
    limit: Duration,
    /// The remaining time budget for repeating noisy runs.
    patience: Duration,
    /// The duration of the shortest attempt at the latest measurement.
    shortest: Duration,
    /// Whether a run of akt has failed.
    pub(crate) failed: bool,
}

impl Plan {
    pub(crate) fn new(quick: bool) -> Self {
        let seconds = Duration::from_secs;
        if quick {
            Self {
                quick,
                rounds: 3,
                time: Duration::from_millis(70),
                actors: 100_000,
                many: 20_000,
                limit: seconds(20),
                patience: seconds(8),
                shortest: Duration::MAX,
                failed: false,
            }
        } else {
            Self {
                quick,
                rounds: 5,
                time: Duration::from_millis(500),
                actors: 1_000_000,
                many: 100_000,
                limit: seconds(120),
                patience: seconds(600),
                shortest: Duration::MAX,
                failed: false,
            }
        }
    }

    /// Returns the median over all rounds for each supported workload and framework.
    pub(crate) fn run(&mut self, workloads: &[&str], entrants: &[Entrant]) -> Vec<Row> {
        let mut rows = Vec::new();
        let begin = now();
        let all = u32::try_from(workloads.len()).unwrap_or(u32::MAX);
        for (done, workload) in (1u32..).zip(workloads) {
            let start = now();
            let due = QUICK * done / all;
            let taking: Vec<&Entrant> = entrants
                .iter()
                .filter(|entrant| entrant.workloads.iter().any(|has| has == workload))
                .collect();
            let mut runs: Vec<Vec<Figures>> = taking.iter().map(|_| Vec::new()).collect();
            let mut long = vec![false; taking.len()];
            for round in 0..self.rounds {
                let behind = begin.elapsed() > due;
                // Rotate the order to spread thermal effects across frameworks.
                let mut turns: Vec<_> = taking.iter().zip(&mut runs).zip(&mut long).collect();
                let first = round * turns.len() / self.rounds;
                turns.rotate_left(first);
                turns.retain(|((entrant, runs), long)| {
                    let once = self.quick && (behind || entrant.slow || entrant.floor || **long);
                    !once || runs.is_empty()
                });
                for ((entrant, runs), long) in turns {
                    match self.calm(entrant, workload) {
                        Ok(run) => runs.push(run),
                        Err(why) => {
                            println!("{workload} of {}: {why}", entrant.name);
                            self.failed |= entrant.name == "akt";
                        }
                    }
                    *long = self.shortest > LONG;
                }
            }
            let summed = taking.iter().zip(&runs);
            rows.extend(summed.map(|(entrant, runs)| summary(workload, &entrant.name, runs)));
            println!("{workload:<15} {:>5.1} s", start.elapsed().as_secs_f64());
        }
        rows
    }

    /// Runs a workload once, retrying if the run is noisy.
    fn calm(&mut self, entrant: &Entrant, workload: &str) -> Result<Figures, String> {
        let mut patience = self.patience;
        let mut shortest = Duration::MAX;
        let run = calm(&mut patience, || {
            let begin = now();
            let run = self.once(entrant, workload);
            shortest = shortest.min(begin.elapsed());
            run
        });
        self.patience = patience;
        self.shortest = shortest;
        let (figures, disturbed) = run?;
        Ok(Figures {
            disturbed,
            ..figures
        })
    }

    fn once(&self, entrant: &Entrant, workload: &str) -> Result<(Figures, f64), String> {
        let actors = if workload == "many" {
            self.many
        } else {
            self.actors
        };
        let (program, first) = entrant.command.split_first().ok_or("there is no program")?;
        let mut command = Command::new(program);
        command.args(first).args([
            workload,
            &self.time.as_millis().to_string(),
            &actors.to_string(),
        ]);
        measured(&mut command, self.limit)
    }
}
