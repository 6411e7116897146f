//! The crate's only access to clocks.
//!
//! It uses tokio's clock, so pausing the runtime gives the whole system virtual time.

use std::future::Future;
use std::num::NonZeroI64;
use std::sync::OnceLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;

#[cfg(akt_shuttle)]
use crate::base::shuttle as tokio;

pub(crate) use ::tokio::time::Instant;
pub(crate) use tokio::time::Sleep;

/// The monotonic clock; virtual when the tokio runtime is paused.
pub(crate) fn now() -> Instant {
    #[cfg(akt_shuttle)]
    return Instant::from_std(cpu_now());
    #[cfg(not(akt_shuttle))]
    Instant::now()
}

/// Reads the real monotonic clock, for time slicing. It is virtual only under shuttle.
#[allow(
    clippy::disallowed_methods,
    reason = "this is the one place that reads the clock"
)]
pub(crate) fn cpu_now() -> std::time::Instant {
    #[cfg(akt_shuttle)]
    return tokio::time::now();
    #[cfg(not(akt_shuttle))]
    std::time::Instant::now()
}

/// Returns `true` once virtual time has run well ahead of the real clock.
#[cfg(feature = "cluster")]
pub(crate) fn is_virtual() -> bool {
    now().into_std().saturating_duration_since(cpu_now()) > Duration::from_secs(1)
}

/// Returns the time elapsed since a reading of [`cpu_now`].
pub(crate) fn cpu_since(start: std::time::Instant) -> Duration {
    cpu_now().saturating_duration_since(start)
}

/// Milliseconds since the Unix epoch; 0 if the machine's clock is before it.
pub(crate) fn unix_micros() -> u64 {
    let since = machine_wall()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}

/// Returns a monotonic time in microseconds. On Linux, unlike `Instant`, it also advances while
/// the machine is suspended.
#[cfg(feature = "cluster")]
pub(crate) fn boot_micros() -> u64 {
    #[cfg(target_os = "linux")]
    if !super::is_simulated() {
        let time = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
        return time.tv_sec.cast_unsigned() * 1_000_000 + time.tv_nsec.cast_unsigned() / 1000;
    }
    (Stamp::now().distance() / 1000).cast_unsigned() ^ (1 << 63)
}

pub(crate) fn unix_millis() -> u64 {
    unix_micros() / 1000
}

/// Returns `start + duration`, or an instant decades away on overflow.
pub(crate) fn later(start: Instant, duration: Duration) -> Instant {
    const DECADES: Duration = Duration::from_secs(30 * 365 * 24 * 3600);
    start
        .checked_add(duration)
        .unwrap_or_else(|| start + DECADES)
}

/// A compact instant: nanoseconds from the first stamp in the process, with a range of 292 years.
/// The sign bit is flipped so that the value is never zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Stamp(NonZeroI64);

impl Stamp {
    pub(crate) fn now() -> Self {
        Self::of(now())
    }

    /// The offset can be negative, since a test's clock may be behind the first stamp.
    fn of(moment: Instant) -> Self {
        static FIRST: OnceLock<Instant> = OnceLock::new();
        let first = *FIRST.get_or_init(|| moment);
        let nanos = |distance: Duration| i64::try_from(distance.as_nanos()).unwrap_or(i64::MAX);
        let distance = match moment.checked_duration_since(first) {
            Some(after) => nanos(after),
            None => -nanos(first.saturating_duration_since(moment)),
        };
        Self(NonZeroI64::new(distance ^ i64::MIN).unwrap_or(NonZeroI64::MIN))
    }

    fn distance(self) -> i64 {
        self.0.get() ^ i64::MIN
    }

    /// Returns the time from this stamp to `moment`, saturating at zero.
    pub(crate) fn until(self, moment: Instant) -> Duration {
        let distance = Self::of(moment).distance().saturating_sub(self.distance());
        Duration::from_nanos(u64::try_from(distance).unwrap_or_default())
    }
}

/// A time of day that advances with the monotonic clock, and so never jumps.
#[derive(Clone, Copy)]
pub(crate) struct Anchor {
    wall: SystemTime,
    /// When it was `wall`.
    since: Instant,
}

impl Anchor {
    pub(crate) fn new(wall: SystemTime) -> Self {
        Self { wall, since: now() }
    }

    /// Returns the time of day at a later instant.
    pub(crate) fn at(self, instant: Instant) -> SystemTime {
        let elapsed = instant.saturating_duration_since(self.since);
        self.wall.checked_add(elapsed).unwrap_or(self.wall)
    }
}

/// A wall clock that follows virtual time.
///
/// While tokio's clock matches the real one, this returns the system time, which can jump after a
/// correction or a suspend. Once tokio's clock diverges because it was paused or advanced, this
/// follows it from the last reading.
pub(crate) struct WallClock {
    anchor: Mutex<Anchor>,
    follows_machine: bool,
    /// The time on which the cluster agrees, while there are other clocks to compare.
    checked: Mutex<Option<Anchor>>,
}

impl WallClock {
    /// Consecutive readings of the same clock differ by less than this, unless the thread was
    /// preempted. Extrapolating from the anchor is accurate enough in that case.
    const APART: Duration = Duration::from_millis(1);

    /// Creates a clock that follows the system time.
    pub(crate) fn of_machine() -> Self {
        Self {
            anchor: Mutex::new(Anchor::new(machine_wall())),
            follows_machine: true,
            checked: Mutex::new(None),
        }
    }

    /// Creates a clock that starts at `start` and follows only tokio's clock.
    pub(crate) fn starting_at(start: SystemTime) -> Self {
        Self {
            anchor: Mutex::new(Anchor::new(start)),
            follows_machine: false,
            checked: Mutex::new(None),
        }
    }

    /// A smaller change of the clock between two readings is followed without a check.
    const JUMP: Duration = Duration::from_millis(100);

    /// The time of day, without the jumps of this machine's clock that the cluster has not confirmed.
    pub(crate) fn checked_now(&self) -> SystemTime {
        let own = self.now();
        self.overruling(own).unwrap_or(own)
    }

    fn overruling(&self, own: SystemTime) -> Option<SystemTime> {
        let mut checked = self.checked.lock();
        let anchor = (*checked)?;
        let at = now();
        let steady = anchor.at(at);
        if own
            .duration_since(steady)
            .unwrap_or_else(|behind| behind.duration())
            > Self::JUMP
        {
            return Some(steady);
        }
        *checked = Some(Anchor {
            wall: own,
            since: at,
        });
        None
    }

    #[cfg(all(feature = "cluster", feature = "persistence"))]
    pub(crate) fn is_overruled(&self) -> bool {
        self.overruling(self.now()).is_some()
    }

    /// Returns `false` if the program has chosen the time, as tests do.
    #[cfg(all(feature = "cluster", feature = "persistence"))]
    pub(crate) fn follows_machine(&self) -> bool {
        self.follows_machine
    }

    /// Sets the cluster's time. With `None`, this machine's clock is trusted.
    #[cfg(all(feature = "cluster", feature = "persistence"))]
    pub(crate) fn set_checked(&self, time: Option<SystemTime>) {
        *self.checked.lock() = time.map(Anchor::new);
    }

    /// The time of day.
    pub(crate) fn now(&self) -> SystemTime {
        let at = now();
        let machine = cpu_now();
        let virtual_now = at.into_std();
        let apart = virtual_now.max(machine) - virtual_now.min(machine);
        let mut anchor = self.anchor.lock();
        if self.follows_machine && apart < Self::APART {
            *anchor = Anchor {
                wall: machine_wall(),
                since: at,
            };
        }
        #[cfg(all(feature = "testkit", feature = "cluster"))]
        if let Some(machine) = crate::base::sim::machine().filter(|_| !self.follows_machine) {
            return machine.with_jumps(anchor.at(at));
        }
        anchor.at(at)
    }
}

#[allow(
    clippy::disallowed_methods,
    reason = "this is the one place that reads the clock"
)]
fn machine_wall() -> SystemTime {
    #[cfg(all(feature = "testkit", feature = "cluster"))]
    if let Some(machine) = crate::base::sim::machine() {
        return machine.wall_time();
    }
    SystemTime::now()
}

/// Completes after `duration`. Dropping it cancels it.
#[allow(
    clippy::disallowed_methods,
    reason = "this is the one place that starts timers"
)]
pub(crate) fn sleep(duration: Duration) -> Sleep {
    tokio::time::sleep(duration)
}

/// Advances the runtime's paused clock and fires the timers that become due.
#[cfg(feature = "testkit")]
pub(crate) async fn put_forward(duration: Duration) {
    tokio::time::advance(duration).await;
}

/// Runs `future` with a timeout. Drops it and returns `None` if `limit` elapses first.
pub(crate) async fn within<F: Future>(limit: Duration, future: F) -> Option<F::Output> {
    tokio::time::timeout(limit, future).await.ok()
}

/// Checks `condition` every few milliseconds until it holds. This is for short waits on state that
/// has no change notification, such as those of a handoff.
#[cfg(feature = "cluster")]
pub(crate) async fn poll_until(mut condition: impl FnMut() -> bool) {
    const INTERVAL: Duration = Duration::from_millis(5);
    while !condition() {
        sleep(INTERVAL).await;
    }
}

/// When something last showed a sign of life.
#[cfg(any(feature = "cluster", feature = "persistence"))]
#[derive(Debug, Default)]
pub(crate) struct Pulse(Mutex<Option<Instant>>);

#[cfg(any(feature = "cluster", feature = "persistence"))]
#[allow(dead_code, reason = "persistence writes it, and the cluster reads it")]
impl Pulse {
    pub(crate) fn beat(&self) {
        *self.0.lock() = Some(now());
    }

    /// Returns the time since the last beat.
    pub(crate) fn silence(&self) -> Duration {
        let last = *self.0.lock();
        last.map_or(Duration::MAX, |last| now().saturating_duration_since(last))
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, SystemTime, UNIX_EPOCH};

    use super::{Stamp, WallClock, cpu_now, machine_wall, now, sleep};

    const HOUR: Duration = Duration::from_secs(3600);

    fn apart(a: SystemTime, b: SystemTime) -> Duration {
        a.duration_since(b)
            .or_else(|_| b.duration_since(a))
            .expect("one is not before the other")
    }

    #[tokio::test(start_paused = true)]
    async fn stamp_age_is_independent_of_clock_order() {
        assert_eq!(size_of::<Option<Stamp>>(), 8);
        let begin = now();
        sleep(HOUR * 100).await;
        let late = Stamp::now();
        assert_eq!(late.until(now() + HOUR), HOUR);
        assert_eq!(late.until(begin), Duration::ZERO);
        let early = Stamp::of(begin);
        assert_eq!(early.until(now()).as_secs(), 360_000);
    }

    #[tokio::test(start_paused = true)]
    async fn wall_clock_with_fixed_start_follows_only_virtual_time() {
        let start = UNIX_EPOCH + HOUR * 400_000;
        let clock = WallClock::starting_at(start);
        assert_eq!(clock.now(), start);
        sleep(HOUR * 5).await;
        assert_eq!(clock.now(), start + HOUR * 5);
    }

    #[tokio::test(start_paused = true)]
    async fn system_wall_clock_advances_with_virtual_time() {
        let clock = WallClock::of_machine();
        let start = machine_wall();
        sleep(HOUR * 5).await;
        assert!(apart(clock.now(), start + HOUR * 5) < HOUR);
    }

    #[tokio::test]
    async fn real_time_uses_system_wall_clock() {
        let clock = WallClock::of_machine();
        // As if the machine had been suspended since, or its clock corrected.
        clock.anchor.lock().wall = UNIX_EPOCH;
        let deadline = cpu_now() + Duration::from_secs(60);
        while apart(clock.now(), machine_wall()) > HOUR {
            assert!(cpu_now() < deadline, "it does not follow the machine");
        }
    }
}
