//! Runs many seeds, and explains those that fail.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, Once};

use akt_tests::support::Warnings;

use crate::coverage::Coverage;
use crate::plan::{Feature, Plan};
use crate::simulated::Run;
use crate::user::violation;
use crate::world::Facts;

const DEFAULT_RUNS: u64 = 8;

/// A test of this many seeds must reach every goal.
const LONG_RUN: u64 = 2000;

thread_local! {
    static PANICS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

struct Report {
    facts: Facts,
    /// The nodes' warnings and errors.
    log: String,
}

/// Supervision would otherwise hide a failed assertion, in akt or in a grain.
fn record_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            if info.payload_as_str() != Some("planned") {
                PANICS.with_borrow_mut(|panics| panics.push(info.to_string()));
                usual(info);
            }
        }));
    });
}

fn simulate(plan: &Plan) -> Report {
    let warnings = Warnings::capture();
    let mut run = Run::new(plan);
    let world = run.world.clone();
    let _ = catch_unwind(AssertUnwindSafe(move || run.execute()));
    for panic in PANICS.take() {
        world.report(violation("nothing panics", panic));
    }
    let log = warnings.take();
    let facts = std::mem::take(&mut *world.facts());
    Report { facts, log }
}

/// Prints the history of the smallest plan that breaks the same rule.
fn explain(mut plan: Plan, mut report: Report) {
    let rule = report.facts.violations[0].rule;
    if number("AKT_SHRINK") != Some(0) {
        plan = plan.shrink(|smaller| {
            let candidate = simulate(smaller);
            let fails = candidate
                .facts
                .violations
                .iter()
                .any(|one| one.rule == rule);
            if fails {
                report = candidate;
            }
            fails
        });
    }
    println!("AKT_SEED={} fails with {:?}:", plan.seed, plan.features);
    println!("{}\n{}", report.facts.history.join("\n"), report.log);
}

fn number(variable: &str) -> Option<u64> {
    Some(std::env::var(variable).ok()?.parse().unwrap())
}

#[test]
fn simulated_runs_keep_every_rule() {
    akt_tests::support::quiet_planned_panics();
    record_panics();
    let runs = number("AKT_RUNS").unwrap_or(DEFAULT_RUNS);
    let first = number("AKT_FIRST_SEED").unwrap_or(0);
    let seeds = Mutex::new(number("AKT_SEED").map_or(first..first + runs, |seed| seed..seed + 1));
    let next_seed = || seeds.lock().unwrap().next();
    let coverage = Mutex::new(Coverage::new());
    let first_failure = Mutex::new(None);
    let work = || {
        while let Some(seed) = next_seed() {
            let mut plan = Plan::random(seed);
            if number("AKT_TEST_CATALOG") == Some(0) {
                plan = plan.without(Feature::Catalog);
            }
            let report = simulate(&plan);
            coverage.lock().unwrap().add(&report.facts, &report.log);
            let faults: Vec<_> = plan.faults.iter().map(|fault| fault.kind).collect();
            let mut rules = BTreeSet::new();
            for violation in report
                .facts
                .violations
                .iter()
                .filter(|one| rules.insert(one.rule))
            {
                println!(
                    "AKT_SEED={seed} {faults:?} breaks \"{}\": {}",
                    violation.rule, violation.detail
                );
            }
            if !rules.is_empty() {
                first_failure.lock().unwrap().get_or_insert((plan, report));
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().unwrap().get() {
            scope.spawn(work);
        }
    });
    if let Some((plan, report)) = first_failure.into_inner().unwrap() {
        explain(plan, report);
        panic!("the marketplace broke a rule");
    }
    let coverage = coverage.into_inner().unwrap();
    coverage.print();
    if runs >= LONG_RUN {
        assert_eq!(coverage.missed(), [], "these were never reached");
    }
}
