//! Measures whether the membership task runs on time, and if not, why.

use std::fs;
use std::path::Path;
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
    /// The counters at the last late tick. Ticks that are on time read no file.
    last_sample: Sample,
}

/// The scheduler's counters for this process.
#[derive(Clone, Copy, Default)]
struct Sample {
    time: Duration,
    cpu_time: Duration,
    run_queue_delay: Duration,
    throttled_periods: u64,
}

impl LagMeter {
    /// Classifies a tick that was due `interval` after the previous one.
    pub(super) fn measure(&mut self, now: Duration, interval: Duration) -> Lag {
        let gap = now.saturating_sub(std::mem::replace(&mut self.last_tick, now));
        if gap.saturating_sub(interval) < LATE {
            return Lag::None;
        }
        // Only an injected stall delays a simulated node.
        if is_simulated() {
            return Lag::Starved;
        }
        let Some(sample) = Sample::read(now) else {
            return Lag::Busy;
        };
        sample.cause(std::mem::replace(&mut self.last_sample, sample))
    }
}

impl Sample {
    /// Returns `None` except on Linux.
    fn read(time: Duration) -> Option<Self> {
        let cgroups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        Some(Self {
            time,
            cpu_time: parse_cpu_time(&fs::read_to_string("/proc/self/stat").ok()?)?,
            run_queue_delay: run_queue_delay()?,
            throttled_periods: throttled_periods(&cgroups, |path| fs::read_to_string(path).ok()),
        })
    }

    fn cause(self, earlier: Self) -> Lag {
        let elapsed = self.time.saturating_sub(earlier.time);
        let used = self.cpu_time.saturating_sub(earlier.cpu_time);
        // A thread in a blocking call uses no CPU time either, but it is not runnable.
        let delay = self.run_queue_delay.saturating_sub(earlier.run_queue_delay);
        // A process that has used up its quota also waits in the run queue, but for its own load.
        let is_throttled = self.throttled_periods > earlier.throttled_periods;
        // The share is below common quotas, because a container cannot see its parent's.
        if used < elapsed / 20 && delay >= elapsed / 2 && !is_throttled {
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

/// Returns how often the listed cgroups and their ancestors have used up a CPU quota.
fn throttled_periods(cgroups: &str, read: impl Fn(&Path) -> Option<String>) -> u64 {
    let counts = cgroups.lines().filter_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(":/")?;
        let mount = match controllers {
            "" => "/sys/fs/cgroup",
            _ if controllers.split(',').any(|name| name == "cpu") => "/sys/fs/cgroup/cpu",
            _ => return None,
        };
        // The last ancestor is the mount point, where a container finds its own cgroup.
        let counts = Path::new(path).ancestors().filter_map(|cgroup| {
            let stat = read(&Path::new(mount).join(cgroup).join("cpu.stat"))?;
            let count = stat
                .lines()
                .find_map(|line| line.strip_prefix("nr_throttled "))?;
            count.parse::<u64>().ok()
        });
        Some(counts.sum::<u64>())
    });
    counts.sum()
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
    fn own_load_is_not_starvation() {
        let second = Duration::from_secs(1);
        let stat = "7 (a) b) S 1 7 7 0 -1 4194304 90 0 0 0 70 30 5 5 20 0";
        assert_eq!(parse_cpu_time(stat), Some(second));
        let mut meter = LagMeter::default();
        assert_eq!(meter.measure(second / 5, second / 10), Lag::None);
        let cause = |cpu_time, run_queue_delay, throttled_periods| {
            let sample = Sample {
                time: second,
                cpu_time,
                run_queue_delay,
                throttled_periods,
            };
            sample.cause(Sample::default())
        };
        assert_eq!(cause(second / 50, second, 0), Lag::Starved);
        assert_eq!(cause(second / 50, second / 50, 0), Lag::Busy, "blocked");
        assert_eq!(cause(second / 50, second, 10), Lag::Busy, "throttled");
        assert_eq!(cause(second / 10, second, 0), Lag::Busy, "hidden quota");
    }

    #[test]
    fn throttling_is_found_in_both_cgroup_versions() {
        for (cgroups, file) in [
            ("0::/", "/sys/fs/cgroup/cpu.stat"),
            ("0::/a/b", "/sys/fs/cgroup/a/cpu.stat"),
            (
                "3:cpuset:/\n2:cpu,cpuacct:/a",
                "/sys/fs/cgroup/cpu/cpu.stat",
            ),
        ] {
            let stat = "nr_periods 9\nnr_throttled 7\n";
            let read = |path: &Path| (path == Path::new(file)).then(|| stat.to_owned());
            assert_eq!(throttled_periods(cgroups, read), 7);
        }
    }
}
