//! Timer tests on tokio's paused clock, and multi-threaded tests on the real clock.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;

use super::{Fire, TimerId, TimerService};
use crate::base::rng::Rng;
use crate::base::time::{Instant, cpu_now, now, sleep};
use crate::dispatch::task;

type Job = Box<dyn FnOnce() + Send>;

impl Fire for Job {
    fn fire(self) {
        self();
    }
}

/// Records which timers fired, and after how many milliseconds.
#[derive(Clone)]
struct Rung {
    begin: Instant,
    log: Arc<Mutex<Vec<(u32, u128)>>>,
}

impl Rung {
    fn new() -> Self {
        Self {
            begin: now(),
            log: Arc::default(),
        }
    }

    fn job(&self, number: u32) -> Job {
        let me = self.clone();
        Box::new(move || {
            let after = now().duration_since(me.begin).as_millis();
            me.log.lock().push((number, after));
        })
    }

    fn all(&self) -> Vec<(u32, u128)> {
        self.log.lock().clone()
    }
}

fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn timers() -> TimerService<Job> {
    TimerService::new(&Handle::current())
}

#[test]
fn an_id_is_small() {
    assert_eq!(size_of::<TimerId>(), 16);
    assert_eq!(size_of::<Option<TimerId>>(), 16);
}

#[tokio::test(start_paused = true)]
async fn timers_fire_in_deadline_order() {
    let timers = timers();
    let fired = Rung::new();
    for (number, after) in [(1, 5000), (2, 3), (3, 70), (4, 3), (5, 0)] {
        timers.set(now() + ms(after), fired.job(number));
    }
    assert_eq!(timers.pending(), 5);
    sleep(ms(10_000)).await;
    let expected = [(5, 0), (2, 3), (4, 3), (3, 70), (1, 5000)];
    assert_eq!(fired.all(), expected);
    assert_eq!(timers.pending(), 0);
}

#[tokio::test(start_paused = true)]
async fn timer_never_fires_a_fraction_of_a_millisecond_early() {
    let timers = timers();
    let fired = Rung::new();
    timers.set(now() + Duration::from_micros(2_001), fired.job(1));
    sleep(ms(2)).await;
    assert_eq!(fired.all(), []);
    sleep(ms(2)).await;
    assert_eq!(fired.all(), [(1, 3)]);
}

#[tokio::test(start_paused = true)]
async fn earlier_timer_wakes_driver_and_canceled_timer_does_not_fire() {
    let timers = timers();
    let fired = Rung::new();
    let late = timers.set(now() + ms(1000), fired.job(1));
    sleep(ms(10)).await;
    timers.set(now() + ms(10), fired.job(2));
    sleep(ms(20)).await;
    assert_eq!(fired.all(), [(2, 20)]);
    assert!(timers.cancel(late).is_some());
    assert!(timers.cancel(late).is_none());
    assert!(timers.cancel(TimerId::NONE).is_none());
    sleep(ms(5000)).await;
    assert_eq!(fired.all(), [(2, 20)]);
}

#[tokio::test(start_paused = true)]
async fn panicking_timer_does_not_stop_others() {
    let timers = timers();
    let fired = Rung::new();
    timers.set(
        now() + ms(1),
        Box::new(|| std::panic::resume_unwind(Box::new(()))),
    );
    timers.set(now() + ms(1), fired.job(1));
    sleep(ms(5)).await;
    timers.set(now() + ms(1), fired.job(2));
    sleep(ms(5)).await;
    assert_eq!(fired.all(), [(1, 1), (2, 6)]);
}

#[tokio::test(start_paused = true)]
async fn timer_may_set_and_cancel_timers() {
    let timers = Arc::new(timers());
    let fired = Rung::new();
    let victim = timers.set(now() + ms(2), fired.job(1));
    let inner = Arc::clone(&timers);
    let next = fired.job(2);
    let job = move || {
        assert!(inner.cancel(victim).is_some());
        inner.set(now() + ms(3), next);
    };
    timers.set(now() + ms(1), Box::new(job));
    sleep(ms(10)).await;
    assert_eq!(fired.all(), [(2, 4)]);
}

#[tokio::test(start_paused = true)]
async fn timers_beyond_one_batch_fire_in_order() {
    let timers = timers();
    let fired = Rung::new();
    for number in 0..10_000 {
        timers.set(now() + ms(u64::from(number / 1000)), fired.job(number));
    }
    tokio::time::advance(ms(100)).await;
    sleep(ms(1)).await;
    let order: Vec<u32> = fired.all().iter().map(|(number, _)| *number).collect();
    assert_eq!(order, (0..10_000).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn closed_driver_drops_pending_and_new_timers() {
    let timers = timers();
    let fired = Rung::new();
    let held = Arc::new(());
    let holding = |held: &Arc<()>| {
        let held = Arc::clone(held);
        Box::new(move || drop(held)) as Job
    };
    timers.set(now() + ms(1), fired.job(1));
    timers.set(now() + ms(2), holding(&held));
    timers.close();
    assert_eq!(Arc::strong_count(&held), 1);
    assert_eq!(timers.set(now(), holding(&held)), TimerId::NONE);
    assert_eq!((Arc::strong_count(&held), timers.pending()), (1, 0));
    sleep(ms(10)).await;
    assert_eq!(fired.all(), []);
}

#[test]
fn runtime_shutdown_drops_timers() {
    let held = Arc::new(());
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    let timers = TimerService::<Job>::new(runtime.handle());
    // Create a reference cycle, as a timer for one of the system's actors does.
    let timers = Arc::new(timers);
    let inner = Arc::clone(&timers);
    let inside = Arc::clone(&held);
    let job = move || drop((inner, inside));
    timers.set(now() + ms(3_600_000), Box::new(job));
    drop(runtime);
    assert_eq!(
        (Arc::strong_count(&held), Arc::strong_count(&timers)),
        (1, 1)
    );
}

/// Measures the memory overhead per timer and the time to set, cancel and fire one. The times
/// depend on the machine, so they are only printed.
#[tokio::test(start_paused = true)]
async fn million_timers_are_cheap() {
    // Sanitizers slow it down most, and learn nothing from more.
    const MANY: u32 = if cfg!(akt_sanitize) {
        125_000
    } else {
        1_000_000
    };
    const HALF: usize = MANY as usize / 2;
    static RUNG: AtomicUsize = AtomicUsize::new(0);
    let timers = timers();
    let bytes = || {
        let shards = timers.shared.shards.iter();
        shards
            .map(|shard| shard.0.lock().wheel.bytes())
            .sum::<usize>()
    };
    let each = |what: &str, count: u32, took: Duration| {
        println!("{what}: {} ns each", took.as_nanos() / u128::from(count));
    };
    let seed = 7;
    let mut rng = Rng::seeded(seed);
    let start = cpu_now();
    let ids: Vec<_> = (0..MANY)
        .map(|_| {
            // The closure captures nothing, so boxing it does not allocate.
            let fire: Job = Box::new(|| {
                RUNG.fetch_add(1, Ordering::Relaxed);
            });
            timers.set(now() + ms(1 + rng.next_u64() % 3_600_000), fire)
        })
        .collect();
    each("set", MANY, start.elapsed());
    println!("{} bytes each", bytes() / MANY as usize);
    assert!(bytes() / MANY as usize <= 48, "{} bytes", bytes());
    let start = cpu_now();
    for id in ids.iter().step_by(2) {
        assert!(timers.cancel(*id).is_some(), "seed {seed}");
    }
    each("cancel", MANY / 2, start.elapsed());
    assert_eq!(timers.pending(), HALF);
    let start = cpu_now();
    tokio::time::advance(ms(3_600_001)).await;
    sleep(ms(1)).await;
    each("ring", MANY / 2, start.elapsed());
    assert_eq!(RUNG.load(Ordering::Relaxed), HALF);
    assert_eq!(timers.pending(), 0);
    assert!(
        bytes() < 100_000,
        "the memory is given back: {} bytes",
        bytes()
    );
}

#[tokio::test]
async fn driver_without_timers_does_not_wake() {
    let timers = timers();
    let fired = Rung::new();
    timers.set(now(), fired.job(1));
    let metrics = Handle::current().metrics();
    while fired.all().is_empty() {
        tokio::task::yield_now().await;
    }
    // The driver goes to sleep in the same poll that fires the last timer.
    assert_eq!(timers.shared.wake.load(Ordering::Acquire), super::NEVER);
    assert_eq!(metrics.num_alive_tasks(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_timers_fire_once_or_are_canceled() {
    const THREADS: usize = 4;
    const EACH: usize = 5_000;
    let timers = Arc::new(timers());
    let fired = Arc::new(AtomicUsize::new(0));
    let threads = (0..THREADS).map(|number| {
        let timers = Arc::clone(&timers);
        let fired = Arc::clone(&fired);
        let body = move || {
            let mut taken = 0;
            for count in 0..EACH {
                let due = now();
                let fired = Arc::clone(&fired);
                let due = due + Duration::from_micros((count as u64 * 37 + number as u64) % 5_000);
                let job = move || {
                    assert!(now() >= due, "rung early");
                    fired.fetch_add(1, Ordering::Relaxed);
                };
                let id = timers.set(due, Box::new(job));
                if count % 3 == 0 && timers.cancel(id).is_some() {
                    taken += 1;
                }
            }
            taken
        };
        task::spawn_thread("setter", body).expect("a thread")
    });
    let threads: Vec<_> = threads.collect();
    let taken: usize = threads
        .into_iter()
        .map(|thread| thread.join().expect("no panic"))
        .sum();
    let deadline = now() + Duration::from_secs(60);
    while fired.load(Ordering::Relaxed) + taken < THREADS * EACH {
        assert!(now() < deadline, "an alarm was overslept");
        tokio::task::yield_now().await;
    }
    assert_eq!(fired.load(Ordering::Relaxed) + taken, THREADS * EACH);
    assert_eq!(timers.pending(), 0);
}
