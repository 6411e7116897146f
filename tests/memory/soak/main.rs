//! A randomized soak test of the local runtime.
//!
//! Up to 100,000 actors are spawned, told, asked, flooded, watched, suspended, restarted, stopped
//! and killed while they use stashes, states, timers, pipes and requests. Other actors are
//! passivated and reactivated, and a router pool is resized and loses routees. The test runs once
//! in virtual time with seeded scheduling, and once on several threads. It checks that:
//!
//! - Every ask completes, and every watch is notified once.
//! - Every accepted message is handled or becomes a dead letter.
//! - No canceled or stale timer fires, and no deferred message is handled early.
//! - Per-sender ordering holds across reactivations.
//! - Every actor state is dropped, and memory does not grow.
//! - Every kind of event occurred.
//!
//! | Variable | Meaning | Default |
//! |---|---|---|
//! | `AKT_SOAK_SECONDS` | Duration of each run | 2 |
//! | `AKT_SOAK_STEPS` | Steps per driver, instead of a duration | None |
//! | `AKT_SOAK_ACTORS` | Number of live actors | 100,000 if optimized, otherwise 5,000 |
//! | `AKT_SEED` | Random seed | Random, printed |
//!
//! Runs in virtual time are deterministic. The seed reproduces a failure during the run; a failure
//! in the final checks also needs the printed step count.
//!
//! This is a separate binary because it measures the memory of the whole process. Allocated bytes
//! reveal leaks of a few bytes per actor, and resident memory also reveals fragmentation.

#![allow(
    clippy::disallowed_methods,
    reason = "the soak lasts for a real time, and uses tasks and clocks that are not akt's"
)]
#![allow(
    clippy::panic,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::print_stdout,
    reason = "helpers and handlers that fail a test, or are there to fail, are tests as well"
)]

mod actors;
mod guests;
mod ledger;
mod weather;

use std::alloc::System;
use std::sync::{Arc, Mutex, Once, PoisonError};
use std::time::{Duration, Instant};

use akt::base::backoff::Backoff;
use akt::pattern::router::{Pool, Router};
use akt::prelude::*;
use akt::system::DeadLetterLog;
use akt_tests::support::Wait;
use cap::Cap;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;

use crate::actors::{Member, Witness};
use crate::guests::Inn;
use crate::ledger::Ledger;
use crate::weather::{Dice, End, Field, Gust, soon};

/// The number of drivers.
const GUSTS: usize = 4;
const WITNESSES: usize = 16;
/// The number of guests. `CREW` is the initial pool size.
const GUESTS: usize = 64;
const CREW: usize = 4;
/// The timeout for teardown.
const PATIENCE: Duration = Duration::from_secs(60);
/// The number of memory samples.
const SAMPLES: u32 = 60;

/// Tracks allocated bytes.
#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, usize::MAX);

/// Serializes the tests, because memory is measured for the whole process.
static ALONE: Mutex<()> = Mutex::new(());

fn number_from(variable: &str) -> Option<u64> {
    let text = std::env::var(variable).ok()?;
    let number = text.parse();
    Some(number.unwrap_or_else(|_| panic!("{variable} must be a number, not `{text}`")))
}

/// Reads the seed from the environment or generates one, and prints it.
fn seed() -> u64 {
    use std::hash::{BuildHasher, Hasher, RandomState};
    let random = || RandomState::new().build_hasher().finish();
    let seed = number_from("AKT_SEED").unwrap_or_else(random);
    println!("AKT_SEED={seed}");
    seed
}

/// Suppresses the output of intentional panics.
fn quiet_planned_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            let text = info.payload().downcast_ref::<&'static str>();
            if !text.is_some_and(|text| text.starts_with("planned")) {
                usual(info);
            }
        }));
    });
}

/// Memory of this process in bytes.
#[derive(Clone, Copy)]
pub(crate) struct Memory {
    allocated: u64,
    /// Resident memory, or 0 if unavailable.
    resident: u64,
}

impl Memory {
    pub(crate) fn now() -> Self {
        Self {
            allocated: ALLOCATOR.allocated() as u64,
            resident: resident().unwrap_or_default(),
        }
    }
}

fn resident() -> Option<u64> {
    let statm = std::fs::read_to_string("/proc/self/statm").ok()?;
    let pages: u64 = statm.split_whitespace().nth(1)?.parse().ok()?;
    Some(pages * 4096)
}

fn median(samples: &[u64]) -> u64 {
    let mut sorted = samples.to_vec();
    sorted.sort_unstable();
    sorted.get(sorted.len() / 2).copied().unwrap_or_default()
}

/// Checks that memory did not grow from the middle third of the run to the last, allowing for
/// variation in live actors and allocator overhead.
fn check_memory(samples: &[Memory]) {
    assert!(samples.len() > 2, "too few samples to say anything");
    let third = samples.len() / 3;
    let check = |what: &str, percent: u64, bytes: u64, measure: fn(&Memory) -> u64| {
        let measures: Vec<_> = samples.iter().map(measure).collect();
        let middle = median(&measures[third..2 * third]);
        let last = median(&measures[2 * third..]);
        let before = middle / 1_000_000;
        let after = last / 1_000_000;
        println!("  {what}: {before} MB, then {after} MB");
        assert!(
            last <= middle + middle * percent / 100 + bytes,
            "{what}: {middle} grew to {last}"
        );
    };
    check("allocated", 3, 4_000_000, |memory| memory.allocated);
    // Sanitizers quarantine freed memory.
    if !cfg!(akt_sanitize) {
        check("resident", 10, 16_000_000, |memory| memory.resident);
    }
}

/// Waits for a condition. In virtual time the timeout is also virtual, so machine load cannot
/// trigger it.
async fn until(what: &str, virtual_time: bool, so: impl AsyncFn() -> bool) {
    let begin = tokio::time::Instant::now();
    while !so().await {
        assert!(begin.elapsed() < PATIENCE, "still not so: {what}");
        if virtual_time {
            tokio::time::advance(Duration::from_millis(1)).await;
        }
        tokio::task::yield_now().await;
    }
}

/// Terminates all actors and waits until the system is idle.
async fn calm(gust: Gust) {
    let virtual_time = gust.virtual_time;
    let witnesses = &gust.witnesses;
    for place in gust.field.iter() {
        let member = place.lock().unwrap().take();
        member.inspect(|member| member.kill());
    }
    gust.inn.close();
    gust.crew.kill();
    let all_ended = async || gust.system.top_level_actors() == witnesses.len();
    until("all members have ended", virtual_time, all_ended).await;
    for witness in witnesses {
        let all_told = async || witness.waits_for().await == Ok(0);
        until("a witness is told of every end", virtual_time, all_told).await;
    }
}

#[derive(Clone, Copy)]
struct Plan {
    seed: u64,
    /// Whether to use virtual time and seeded scheduling.
    virtual_time: bool,
    places: u64,
    /// Steps per driver, or `None` to run for a duration.
    steps: Option<u64>,
}

impl Plan {
    /// Reads the plan from the environment.
    fn given(virtual_time: bool) -> Self {
        let optimised = !cfg!(debug_assertions) && !cfg!(akt_sanitize);
        let usual = if optimised { 100_000 } else { 5_000 };
        Self {
            seed: seed(),
            virtual_time,
            places: number_from("AKT_SOAK_ACTORS").unwrap_or(usual),
            steps: number_from("AKT_SOAK_STEPS"),
        }
    }
}

/// Spawns a pool of members that always replaces stopped routees.
async fn crew(system: &ActorSystem, ledger: &Arc<Ledger>) -> Router<Member, Pool> {
    loop {
        let ledger = Arc::clone(ledger);
        let pool = Router::pool(system)
            .size(CREW)
            .replacements(u32::MAX, Backoff::none());
        // Some members fail to start on purpose.
        if let Ok(crew) = pool.spawn_with(move || Member::new(&ledger)).await {
            return crew;
        }
    }
}

/// Runs all drivers. Returns the step count and the memory samples.
async fn blow(drivers: impl Iterator<Item = Gust>, end: End) -> (u64, Vec<Memory>) {
    let mut gusts = JoinSet::new();
    for gust in drivers {
        // Only the first driver samples memory.
        let samples = if gust.number == 0 { SAMPLES } else { 0 };
        gusts.spawn(gust.blow(end, samples));
    }
    let mut steps = 0;
    let mut samples = Vec::new();
    while let Some(done) = gusts.join_next().await {
        let (made, seen) = done.expect("no driver fails");
        steps += made;
        samples = if seen.is_empty() { samples } else { seen };
    }
    (steps, samples)
}

/// Runs the soak test and returns a summary for comparing runs.
async fn soak(plan: Plan) -> String {
    let Plan {
        virtual_time,
        places,
        ..
    } = plan;
    let begin = Instant::now();
    let seconds = number_from("AKT_SOAK_SECONDS").unwrap_or(2);
    let mut dice = Dice::new(plan.seed);
    let mut system = ActorSystem::builder("soak").dead_letter_log(DeadLetterLog::off());
    if virtual_time {
        system = system.seed(plan.seed);
    }
    let system = system.start().expect("a system");
    let ledger = Arc::<Ledger>::default();
    let letters = ledger.reads(&system);
    let mut witnesses = Vec::new();
    for _ in 0..WITNESSES {
        let witness = system.spawn(Witness::new(&ledger)).await;
        witnesses.push(witness.expect("a witness"));
    }
    let field: Field = Arc::new((0..places).map(|_| Mutex::default()).collect());
    let inn = Arc::new(Inn::new(GUESTS, GUSTS));
    let crew = crew(&system, &ledger).await;
    let mut gust = |number| Gust {
        number,
        said: 0,
        system: system.clone(),
        field: Arc::clone(&field),
        inn: Arc::clone(&inn),
        crew: crew.clone(),
        witnesses: witnesses.clone(),
        ledger: Arc::clone(&ledger),
        dice: Dice::new(dice.next()),
        virtual_time,
        asks: JoinSet::new(),
        suspended: Vec::new(),
    };
    let mut first = gust(0);
    for place in 0..field.len() {
        first.sow(place).await;
    }
    for room in 0..GUESTS {
        first.invite(room).await;
    }
    let filled = Instant::now();
    let time = Duration::from_secs(seconds);
    let end = plan.steps.map_or(End::Time(time), End::Steps);
    let (steps, samples) = blow((0..GUSTS).map(gust), end).await;
    calm(first).await;
    let all_counted = async || ledger.messages_add_up();
    until("every message is accounted for", virtual_time, all_counted).await;
    let summary = format!("{steps} steps by {GUSTS} drivers\n  {}", ledger.summary());
    let fill = filled - begin;
    let soak = filled.elapsed();
    println!("{places} places, filled in {fill:?}; {soak:?}: {summary}");
    if plan.steps.is_none() {
        check_memory(&samples);
    }
    let report = soon("the shutdown", system.shutdown()).await;
    assert_eq!((report.killed, report.stuck), (0, 0));
    drop(letters);
    ledger.check();
    summary
}

fn run(runtime: std::io::Result<Runtime>, plan: Plan) -> String {
    let _alone = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    quiet_planned_panics();
    runtime.expect("a runtime").wait(soak(plan))
}

fn run_in_virtual_time(plan: Plan) -> String {
    let mut builder = Builder::new_current_thread();
    run(builder.enable_all().start_paused(true).build(), plan)
}

#[test]
fn nothing_is_lost_or_kept_in_virtual_time() {
    run_in_virtual_time(Plan::given(true));
}

#[test]
fn nothing_is_lost_or_kept_on_several_threads() {
    let mut builder = Builder::new_multi_thread();
    let runtime = builder.worker_threads(4).enable_all().build();
    run(runtime, Plan::given(false));
}

#[test]
fn same_seed_gives_same_run() {
    let plan = |seed| Plan {
        seed,
        virtual_time: true,
        places: 200,
        // ThreadSanitizer is slow and finds nothing on a single thread.
        steps: Some(if cfg!(akt_sanitize) { 500 } else { 5_000 }),
    };
    let seed = seed();
    let first = run_in_virtual_time(plan(seed));
    assert_eq!(run_in_virtual_time(plan(seed)), first);
    assert_ne!(run_in_virtual_time(plan(seed ^ 1)), first);
}
