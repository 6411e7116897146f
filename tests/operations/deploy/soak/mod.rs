//! A soak test of three processes on one SQLite store. Run it with `.ci/soak`.
//!
//! Node 0 runs throughout and is measured. The others restart in turn, alternately after SIGTERM
//! and SIGKILL. `AKT_CLUSTER_SOAK_SECONDS` sets the duration. Some tables keep entries for ten
//! minutes, so only a run of 15 minutes or more checks that memory and the store are flat.

mod node;

use std::path::Path;
use std::time::{Duration, Instant};

use akt_tests::harness::Harness;
use rusqlite::{Connection, OpenFlags};

const DEFAULT_SECONDS: u64 = 6;
const CHECKS_GROWTH_FROM: Duration = Duration::from_secs(15 * 60);
const LONGEST_RESTART_INTERVAL: Duration = Duration::from_secs(60);

/// A run is reported in this many equal periods.
const PERIODS: u32 = 6;

struct Sample {
    at: Duration,
    allocated_kib: u64,
    resident_kib: u64,
    connections: u64,
    completed_rounds: u64,
    failed_rounds: u64,
    reminders: u64,
    store_kib: u64,
    store_rows: u64,
}

struct Gauge {
    name: &'static str,
    read: fn(&Sample) -> u64,
    /// By how much the last period may exceed the third one.
    tolerance_percent: u64,
}

const fn gauge(name: &'static str, read: fn(&Sample) -> u64, tolerance_percent: u64) -> Gauge {
    Gauge {
        name,
        read,
        tolerance_percent,
    }
}

const GAUGES: [Gauge; 5] = [
    gauge("allocated KiB", |sample| sample.allocated_kib, 5),
    gauge("resident KiB", |sample| sample.resident_kib, 10),
    gauge("connections", |sample| sample.connections, 0),
    gauge("store KiB", |sample| sample.store_kib, 10),
    gauge("store rows", |sample| sample.store_rows, 10),
];

/// Waits for node 0's next report.
fn sample(harness: &mut Harness, started: Instant) -> Sample {
    harness.record_pending();
    harness.expect(0, "sample ");
    let (_, line) = harness.history.lines.last().unwrap();
    let mut fields = line.split(' ').skip(1).map(|field| field.parse().unwrap());
    let mut next = || fields.next().unwrap();
    let store = harness.folder().join("store.db");
    Sample {
        at: started.elapsed(),
        allocated_kib: next(),
        resident_kib: next(),
        connections: next(),
        completed_rounds: next(),
        failed_rounds: next(),
        reminders: next(),
        store_kib: query(
            &store,
            "SELECT page_count * page_size / 1024 FROM pragma_page_count, pragma_page_size",
        ),
        store_rows: query(
            &store,
            "SELECT (SELECT count(*) FROM akt_entities) + (SELECT count(*) FROM akt_records) + (SELECT count(*) FROM akt_events)",
        ),
    }
}

fn query(store: &Path, sql: &str) -> u64 {
    let store = Connection::open_with_flags(store, OpenFlags::SQLITE_OPEN_READ_ONLY).unwrap();
    let number: i64 = store.query_row(sql, [], |row| row.get(0)).unwrap();
    number.try_into().unwrap()
}

/// Returns the median of each period, or 0 if it has no sample.
fn medians(samples: &[Sample], duration: Duration, gauge: &Gauge) -> Vec<u64> {
    let length = duration / PERIODS;
    let median = |period: u32| {
        let period = length * period..length * (period + 1);
        let samples = samples.iter().filter(|sample| period.contains(&sample.at));
        let mut values: Vec<_> = samples.map(gauge.read).collect();
        values.sort_unstable();
        values.get(values.len() / 2).copied().unwrap_or(0)
    };
    (0..PERIODS).map(median).collect()
}

#[test]
fn memory_connections_and_store_stay_flat() {
    let mut harness = Harness::new(node::run);
    let seconds = std::env::var("AKT_CLUSTER_SOAK_SECONDS");
    let duration =
        Duration::from_secs(seconds.map_or(DEFAULT_SECONDS, |text| text.parse().unwrap()));
    let restart_interval = (duration / 2).min(LONGEST_RESTART_INTERVAL);
    (0..3).for_each(|node| harness.start(node));

    let started = Instant::now();
    let mut samples = Vec::new();
    let mut restarts = 0;
    while started.elapsed() < duration {
        if started.elapsed() >= restart_interval * (restarts + 1) {
            let node = 1 + restarts as usize % 2;
            if restarts % 4 < 2 {
                harness.terminate(node);
            } else {
                harness.kill(node);
            }
            harness.start(node);
            restarts += 1;
        }
        samples.push(sample(&mut harness, started));
    }
    // A short run on a busy machine may end before the first reminder, or in a restart.
    let deadline = Instant::now() + LONGEST_RESTART_INTERVAL;
    let last = std::iter::repeat_with(|| sample(&mut harness, started))
        .take_while(|_| Instant::now() < deadline)
        .find(|sample| sample.reminders > 0 && sample.connections == 2)
        .expect("node 0 handles reminders, and has one connection to each other node");
    println!(
        "{restarts} restarts; on node 0: {} rounds completed, {} failed, {} reminders",
        last.completed_rounds, last.failed_rounds, last.reminders
    );
    assert!(last.completed_rounds > 0);

    let mut growing = Vec::new();
    for gauge in &GAUGES {
        let medians = medians(&samples, duration, gauge);
        println!("{}: {medians:?}", gauge.name);
        if medians[5] * 100 > medians[2] * (100 + gauge.tolerance_percent) {
            growing.push(gauge.name);
        }
    }
    if duration >= CHECKS_GROWTH_FROM {
        assert!(growing.is_empty(), "growing: {growing:?}");
        // Only the rounds that meet a crash may fail.
        assert!(last.failed_rounds * 20 < last.completed_rounds);
    }
}
