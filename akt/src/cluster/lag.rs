//! Measures whether the membership task runs on time, and if not, why.

use std::fs;
use std::time::Duration;

use crate::base::is_simulated;
use crate::cluster::proto::Lag;
use crate::cluster::stops::{StopWatcher, Stops};

/// Well above the delays of a loaded host, and the 100 ms period of a CPU quota.
pub(super) const LATE: Duration = Duration::from_millis(250);

/// The time over which short stops are added up.
const WINDOW: Duration = Duration::from_secs(1);

/// The unit of CPU times in `/proc`.
const CLOCK_TICK_MILLIS: u64 = 10;

#[derive(Default)]
pub(super) struct LagMeter {
    watcher: StopWatcher,
    last_tick: Duration,
    /// The counters when a delay was last examined. A process that runs on time reads no file.
    last_sample: Sample,
    window_began: Duration,
    stopped_in_window: Duration,
    /// What the short stops of the previous window amounted to.
    window_lag: Lag,
}

/// The scheduler's counters for this process.
#[derive(Clone, Copy, Default)]
struct Sample {
    time: Duration,
    cpu_time: Duration,
    run_queue_delay: Duration,
}

impl LagMeter {
    pub(super) fn start() -> Self {
        Self {
            watcher: StopWatcher::start(),
            ..Self::default()
        }
    }

    /// Classifies a tick that was due `interval` after the previous one.
    pub(super) fn measure(&mut self, now: Duration, interval: Duration) -> Lag {
        self.classify(now, interval, self.watcher.take(), &Sample::read)
    }

    fn classify(
        &mut self,
        now: Duration,
        interval: Duration,
        stops: Stops,
        read: &dyn Fn(Duration) -> Option<Sample>,
    ) -> Lag {
        let gap = now.saturating_sub(std::mem::replace(&mut self.last_tick, now));
        let is_late = gap.saturating_sub(interval) >= LATE;
        // A process cannot cause long stops by its own load, and only an injected stall delays a
        // simulated node.
        if stops.long > gap / 2 || (is_late && is_simulated()) {
            self.window_began += gap;
            return Lag::Starved;
        }
        let mut cause = |is_stopped| match read(now) {
            Some(new) => new.cause(std::mem::replace(&mut self.last_sample, new), is_stopped),
            None => Lag::Busy,
        };
        self.stopped_in_window += stops.short;
        let window = now.saturating_sub(self.window_began);
        if window >= WINDOW {
            self.window_began = now;
            let is_stopped = std::mem::take(&mut self.stopped_in_window) >= window * 3 / 4;
            self.window_lag = if is_stopped { cause(true) } else { Lag::None };
        }
        match self.window_lag {
            Lag::None if is_late => cause(false),
            lag => lag,
        }
    }
}

impl Sample {
    /// Returns `None` except on Linux.
    fn read(time: Duration) -> Option<Self> {
        Some(Self {
            time,
            cpu_time: parse_cpu_time(&fs::read_to_string("/proc/self/stat").ok()?)?,
            run_queue_delay: run_queue_delay()?,
        })
    }

    fn cause(self, earlier: Self, is_stopped: bool) -> Lag {
        let elapsed = self.time.saturating_sub(earlier.time);
        let used = self.cpu_time.saturating_sub(earlier.cpu_time);
        // A thread in a blocking call uses no CPU time either, but it is not runnable.
        let delay = self.run_queue_delay.saturating_sub(earlier.run_queue_delay);
        // The share is below common quotas, at which a process is stopped for its own load.
        if used < elapsed / 14 && (is_stopped || delay >= elapsed / 2) {
            Lag::Starved
        } else {
            Lag::Busy
        }
    }
}

/// Returns how long this process has waited for a CPU. It adds up all threads, because the membership
/// task moves between them.
fn run_queue_delay() -> Option<Duration> {
    let threads = fs::read_dir("/proc/self/task").ok()?;
    let delays = threads.filter_map(|thread| {
        let stat = fs::read_to_string(thread.ok()?.path().join("schedstat")).ok()?;
        let nanos = stat.split_whitespace().nth(1)?.parse().ok()?;
        Some(Duration::from_nanos(nanos))
    });
    Some(delays.sum())
}

/// Adds `utime` and `stime`, which `proc_pid_stat(5)` describes.
fn parse_cpu_time(stat: &str) -> Option<Duration> {
    // The program's name can contain spaces and parentheses.
    let (_, fields) = stat.rsplit_once(')')?;
    let mut times = fields.split_whitespace().skip(11);
    let user: u64 = times.next()?.parse().ok()?;
    let system: u64 = times.next()?.parse().ok()?;
    Some(Duration::from_millis((user + system) * CLOCK_TICK_MILLIS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_follows_the_name() {
        let stat = "7 (a) b) S 1 7 7 0 -1 4194304 90 0 0 0 70 30 5 5 20 0";
        assert_eq!(parse_cpu_time(stat), Some(Duration::from_secs(1)));
    }

    #[test]
    fn own_load_is_not_starvation() {
        let millis = Duration::from_millis;
        // The milliseconds per tick: in all, in long and short stops, running, and runnable.
        for (case, times, expected) in [
            ("on time", [200, 0, 0, 200, 0], Lag::None),
            ("busy", [1000, 0, 0, 1000, 500], Lag::Busy),
            ("blocked", [1000, 0, 0, 20, 20], Lag::Busy),
            ("crowded out", [1000, 0, 0, 20, 1000], Lag::Starved),
            ("long stops", [2000, 1900, 0, 800, 0], Lag::Starved),
            ("short stops", [200, 0, 185, 10, 0], Lag::Starved),
            ("stopped half of the time", [100, 0, 50, 1, 0], Lag::None),
            ("quota of 0.02 cores", [100, 0, 93, 2, 98], Lag::Starved),
            ("quota of 0.1 cores", [100, 0, 90, 10, 90], Lag::Busy),
            ("16 threads on 1 core", [100, 0, 90, 100, 1500], Lag::Busy),
        ] {
            let [gap, long, short, running, runnable] = times.map(millis);
            let mut meter = LagMeter::default();
            let mut lag = Lag::None;
            for tick in 1..30 {
                let read = |time| {
                    Some(Sample {
                        time,
                        cpu_time: running * tick,
                        run_queue_delay: runnable * tick,
                    })
                };
                lag = meter.classify(gap * tick, millis(100), Stops { long, short }, &read);
            }
            assert_eq!(lag, expected, "{case}");
        }
    }
}
