//! The cost of an operation as a feature grows: `cargo bench -p akt-benches --features durable,streams --bench sizes [-- FILTER…]`.
//!
//! Each workload runs at a usual size and at ten times that, in interleaved rounds. The table has the median time per
//! operation at both sizes, and their ratio, which should be at most 2. Filters select workloads by substring.
//!
//! The workloads of the `akt` command need its path in `CLI_PROGRAM`. `benches/all sizes` builds the command and sets that.

#![allow(
    missing_docs,
    unreachable_pub,
    reason = "a bench has no public interface; handlers are `pub` by their meaning"
)]
#![allow(
    clippy::cast_possible_truncation,
    clippy::disallowed_methods,
    clippy::indexing_slicing,
    clippy::print_stdout,
    clippy::unwrap_used,
    reason = "a bench reads the machine's clock, prints, and stops at the first failure; its sizes are small"
)]

mod durable;
mod interfaces;
mod local;

use std::time::Duration;

const ROUNDS: usize = 5;

struct Workload {
    name: &'static str,
    usual_size: u32,
    /// Takes a size, and returns the time per operation without that of the setup.
    run: fn(u32) -> Duration,
}

impl Workload {
    const fn new(name: &'static str, usual_size: u32, run: fn(u32) -> Duration) -> Self {
        Self {
            name,
            usual_size,
            run,
        }
    }
}

/// Returns the median microseconds per operation at the usual size, and at ten times that.
fn measure(usual_size: u32, mut run: impl FnMut(u32) -> Duration) -> [f64; 2] {
    let mut usual = Vec::new();
    let mut large = Vec::new();
    for _ in 0..ROUNDS {
        usual.push(run(usual_size));
        large.push(run(10 * usual_size));
    }
    [usual, large].map(|mut times| {
        times.sort_unstable();
        times[ROUNDS / 2].as_secs_f64() * 1e6
    })
}

/// Measures a workload, and prints its row of the table.
fn report(name: &str, usual_size: u32, run: impl FnMut(u32) -> Duration) {
    let [usual, large] = measure(usual_size, run);
    let ratio = large / usual;
    println!("{name:28} {usual_size:7} {usual:12.3} {large:12.3} {ratio:7.2}");
}

fn is_selected(name: &str) -> bool {
    // Cargo adds `--bench`.
    let arguments = std::env::args().skip(1);
    let filters: Vec<_> = arguments.filter(|it| !it.starts_with('-')).collect();
    filters.is_empty() || filters.iter().any(|filter| name.contains(filter.as_str()))
}

fn main() {
    println!(
        "{:28} {:>7} {:>12} {:>12} {:>7}",
        "workload", "size", "µs at 1 ×", "µs at 10 ×", "ratio"
    );
    for workload in [local::WORKLOADS, durable::WORKLOADS].into_iter().flatten() {
        if is_selected(workload.name) {
            report(workload.name, workload.usual_size, workload.run);
        }
    }
    interfaces::run();
}
