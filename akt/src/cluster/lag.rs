//! Measures whether the membership task runs on time, and if not, why.

use std::time::Duration;

use crate::base::is_simulated;
use crate::cluster::proto::Lag;

/// Well above the delays of a loaded host, and the 100 ms period of a CPU quota.
const LATE: Duration = Duration::from_millis(250);

/// The unit of CPU times in `/proc`.
const CLOCK_TICK_MILLIS: u64 = 10;

#[derive(Default)]
pub(super) struct LagMeter {
    last_tick: Duration,
    /// The process's CPU time at the last late tick. Ticks that are on time read no file.
    cpu_time: Duration,
    cpu_read_at: Duration,
}

impl LagMeter {
    /// Classifies a tick that was due `interval` after the previous one.
    pub(super) fn measure(&mut self, now: Duration, interval: Duration) -> Lag {
        let gap = now.saturating_sub(std::mem::replace(&mut self.last_tick, now));
        if gap.saturating_sub(interval) < LATE {
            return Lag::None;
        }
        cpu_time().map_or(Lag::Busy, |cpu_time| self.cause(now, cpu_time))
    }

    fn cause(&mut self, now: Duration, cpu_time: Duration) -> Lag {
        let used = cpu_time.saturating_sub(std::mem::replace(&mut self.cpu_time, cpu_time));
        let elapsed = now.saturating_sub(std::mem::replace(&mut self.cpu_read_at, now));
        if used < elapsed / 5 {
            Lag::Starved
        } else {
            Lag::Busy
        }
    }
}

/// Returns the CPU time of this process, on Linux. A simulated node uses none.
fn cpu_time() -> Option<Duration> {
    if is_simulated() {
        return Some(Duration::ZERO);
    }
    parse_cpu_time(&std::fs::read_to_string("/proc/self/stat").ok()?)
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
    fn cpu_time_tells_busy_from_starved() {
        let second = Duration::from_secs(1);
        let stat = "7 (a) b) S 1 7 7 0 -1 4194304 90 0 0 0 70 30 5 5 20 0";
        assert_eq!(parse_cpu_time(stat), Some(second));
        let mut meter = LagMeter::default();
        assert_eq!(meter.measure(second / 5, second / 10), Lag::None);
        assert_eq!(meter.cause(2 * second, second), Lag::Busy);
        assert_eq!(meter.cause(3 * second, second + second / 20), Lag::Starved);
    }
}
