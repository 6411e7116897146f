//! Measures noise: the CPU share that other processes used during a run.

use std::time::Duration;

/// Above this share a run counts as disturbed.
pub const DISTURBED: f64 = 0.08;

/// Clock ticks per second in `/proc`, fixed by the Linux ABI on common architectures.
const TICKS: f64 = 100.0;

/// A snapshot of CPU time in ticks, for the machine and for this process's exited children.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Busy {
    machine: u64,
    children: u64,
}

impl Busy {
    /// Takes a snapshot, or returns `None` if `/proc` is unavailable.
    #[must_use]
    pub fn now() -> Option<Self> {
        let machine = std::fs::read_to_string("/proc/stat").ok()?;
        let own = std::fs::read_to_string("/proc/self/stat").ok()?;
        Some(Self {
            machine: machine_ticks(&machine)?,
            children: children_ticks(&own)?,
        })
    }

    /// Returns the share of `cores` that other processes used between two snapshots.
    #[must_use]
    #[allow(
        clippy::cast_precision_loss,
        reason = "ticks of a run are far below 2^52"
    )]
    pub fn others(self, later: Self, passed: Duration, cores: usize) -> f64 {
        let machine = later.machine.saturating_sub(self.machine);
        let children = later.children.saturating_sub(self.children);
        let others = machine.saturating_sub(children) as f64 / TICKS;
        others / (passed.as_secs_f64() * cores as f64).max(f64::MIN_POSITIVE)
    }
}

/// Returns the machine's non-idle time, including steal time.
fn machine_ticks(stat: &str) -> Option<u64> {
    let line = stat.lines().find_map(|line| line.strip_prefix("cpu "))?;
    let mut ticks = line.split_whitespace().map(str::parse::<u64>);
    let mut next = || ticks.next()?.ok();
    let user = next()?;
    let nice = next()?;
    let system = next()?;
    let _idle = next()?;
    let _waiting = next()?;
    let hard = next()?;
    let soft = next()?;
    let stolen = next()?;
    Some(user + nice + system + hard + soft + stolen)
}

/// Returns this process's CPU time, or `None` if `/proc` is unavailable.
#[must_use]
#[allow(
    clippy::cast_precision_loss,
    reason = "ticks of a run are far below 2^52"
)]
pub fn own_time() -> Option<Duration> {
    let own = std::fs::read_to_string("/proc/self/stat").ok()?;
    Some(Duration::from_secs_f64(own_ticks(&own)? as f64 / TICKS))
}

/// The time of the process itself: fields 14 and 15.
fn own_ticks(stat: &str) -> Option<u64> {
    two_fields(stat, 11)
}

/// The time of the children that were waited for: fields 16 and 17.
fn children_ticks(stat: &str) -> Option<u64> {
    two_fields(stat, 13)
}

/// Sums two adjacent fields. The offset counts from the parenthesized command name, which may
/// contain any character.
fn two_fields(stat: &str, behind: usize) -> Option<u64> {
    let (_, fields) = stat.rsplit_once(')')?;
    let mut fields = fields.split_whitespace().skip(behind);
    let mut next = || fields.next()?.parse::<u64>().ok();
    Some(next()? + next()?)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{Busy, children_ticks, machine_ticks, own_ticks};

    #[test]
    fn the_machine_is_busy_when_it_is_not_idle() {
        let stat = "cpu  10 20 30 4000 500 6 7 8 0 0\ncpu0 1 1 1 1 1 1 1 1 0 0\n";
        assert_eq!(machine_ticks(stat), Some(10 + 20 + 30 + 6 + 7 + 8));
        assert_eq!(machine_ticks("intr 5"), None);
    }

    #[test]
    fn child_processes_are_found_with_any_name() {
        let stat = "42 (a ) b) S 1 2 3 4 5 6 7 8 9 10 11 12 130 140 20 0 1";
        assert_eq!(children_ticks(stat), Some(270));
        assert_eq!(own_ticks(stat), Some(11 + 12));
    }

    #[test]
    fn other_load_is_machine_load_minus_own() {
        let before = Busy {
            machine: 1000,
            children: 50,
        };
        let after = Busy {
            machine: 1200,
            children: 230,
        };
        // 200 ticks busy, 180 of them ours: 0.2 s of the 2 s that two cores had.
        let share = before.others(after, Duration::from_secs(1), 2);
        assert!((share - 0.1).abs() < 1e-9, "{share}");
        assert!(before.others(before, Duration::ZERO, 2).abs() < 1e-9);
    }

    #[test]
    fn load_is_reported_if_proc_exists() {
        assert_eq!(
            Busy::now().is_some(),
            std::path::Path::new("/proc/stat").exists()
        );
    }
}
