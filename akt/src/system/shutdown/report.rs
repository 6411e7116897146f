//! The shutdown report and its table format.

use std::fmt;
use std::time::Duration;

use crate::actor::ActorPath;
use crate::system::shutdown::phase::Phase;

/// The result of a shutdown. `Display` formats it as a multi-line table.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct ShutdownReport {
    /// The phases in the order in which they ran.
    pub phases: Vec<PhaseReport>,
    /// The number of top-level actors killed because they did not stop in time.
    pub killed: usize,
    /// The number of top-level actors still running after being killed, because a handler never
    /// yields.
    pub stuck: usize,
    /// The top-level and named actors that did not stop in time, sorted by path. At most 32 are
    /// listed.
    pub not_stopped: Vec<ActorPath>,
    /// The actors and grains that were still busy when the time for accepted work ran out, such as one
    /// that keeps sending to itself, sorted by path. At most 32 are listed.
    pub unfinished: Vec<ActorPath>,
    /// The amount of accepted work that was not finished: tells, stashed messages, items taken from
    /// attached streams, pipes, deferred replies, copies of publishes, and messages of a producer that has
    /// no durable queue. A tell that is refused while the actors stop counts too, and so does a one-shot
    /// timer that a handler has set and that cannot move with its grain. A warning names the owners of that work.
    ///
    /// Queued asks are not counted, because their callers get an error.
    pub dropped: u64,
    /// The elapsed time of the shutdown.
    pub took: Duration,
    /// Whether all phases ran to completion. `false` if, for example, the tokio runtime shut down
    /// first.
    pub is_complete: bool,
}

impl ShutdownReport {
    /// Returns `true` if all phases completed, every hook succeeded, every actor stopped in time, and
    /// all accepted work was finished in time.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        let mut hooks = self.phases.iter().flat_map(|phase| &phase.hooks);
        self.is_complete
            && self.killed == 0
            && self.dropped == 0
            && self.unfinished.is_empty()
            && hooks.all(|hook| hook.outcome == HookOutcome::Done)
    }

    /// Returns the report for `phase`, if there is one.
    #[must_use]
    pub fn phase(&self, phase: &Phase) -> Option<&PhaseReport> {
        self.phases.iter().find(|report| report.phase == *phase)
    }
}

/// The result of one shutdown phase.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PhaseReport {
    /// The phase.
    pub phase: Phase,
    /// The phase's hooks, in planned execution order.
    pub hooks: Vec<HookReport>,
    /// The elapsed time of the phase.
    pub took: Duration,
}

/// The result of one shutdown hook.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct HookReport {
    /// The hook's name.
    pub name: String,
    /// The hook's outcome.
    pub outcome: HookOutcome,
    /// The number of attempts started.
    pub attempts: u32,
    /// The elapsed time, including retries and backoff.
    pub took: Duration,
}

/// The outcome of a shutdown hook.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum HookOutcome {
    /// The hook succeeded.
    Done,
    /// The last attempt failed with this error message.
    Failed(String),
    /// The last attempt panicked with this message.
    Panicked(String),
    /// The hook was canceled because it or its phase timed out.
    TimedOut,
    /// The hook was canceled by a forced shutdown.
    Abandoned,
    /// The hook never started: an earlier hook failed, its phase timed out, or shutdown was forced.
    NotRun,
}

impl fmt::Display for HookOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done => f.write_str("done"),
            Self::Failed(text) => write!(f, "failed: {text}"),
            Self::Panicked(text) => write!(f, "panicked: {text}"),
            Self::TimedOut => f.write_str("timed out"),
            Self::Abandoned => f.write_str("abandoned"),
            Self::NotRun => f.write_str("not run"),
        }
    }
}

/// Formats a duration as fixed-width seconds with millisecond precision.
struct Seconds(Duration);

impl fmt::Display for Seconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>9.3} s", self.0.as_secs_f64())
    }
}

impl fmt::Display for ShutdownReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.phases.iter().flat_map(|phase| {
            let hooks = phase.hooks.iter().map(|hook| hook.name.chars().count() + 2);
            hooks.chain([phase.phase.name().chars().count()])
        });
        let width = names.max().unwrap_or_default().max("total".len());
        for phase in &self.phases {
            writeln!(f, "{:width$} {}", phase.phase, Seconds(phase.took))?;
            for hook in &phase.hooks {
                let name = format!("  {}", hook.name);
                write!(f, "{name:width$} {}  {}", Seconds(hook.took), hook.outcome)?;
                if hook.attempts > 1 {
                    write!(f, " ({} attempts)", hook.attempts)?;
                }
                writeln!(f)?;
            }
        }
        write!(
            f,
            "{:width$} {}  {} killed, {} stuck",
            "total",
            Seconds(self.took),
            self.killed,
            self.stuck
        )?;
        if self.dropped > 0 {
            write!(f, "\naccepted work dropped: {}", self.dropped)?;
        }
        for path in &self.unfinished {
            write!(f, "\nnot finished in time: {path}")?;
        }
        for path in &self.not_stopped {
            write!(f, "\nnot stopped in time: {path}")?;
        }
        if !self.is_complete {
            f.write_str("\nshutdown incomplete: see the log")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{HookOutcome, HookReport, PhaseReport, ShutdownReport};
    use crate::actor::ActorPath;
    use crate::system::shutdown::phase::Phase;

    #[test]
    fn report_displays_as_table() {
        let hook = |name: &str, outcome, attempts| HookReport {
            name: name.to_owned(),
            outcome,
            attempts,
            took: Duration::from_millis(1500),
        };
        let phase = |phase, hooks| PhaseReport {
            phase,
            hooks,
            took: Duration::from_secs(3),
        };
        let mut report = ShutdownReport {
            phases: vec![
                phase(Phase::LEAVE, vec![hook("cluster", HookOutcome::Done, 1)]),
                phase(Phase::ACTORS, Vec::new()),
            ],
            took: Duration::from_secs(6),
            is_complete: true,
            ..ShutdownReport::default()
        };
        assert!(report.is_clean());
        report.phases[0]
            .hooks
            .push(hook("proxy", HookOutcome::Failed("refused".to_owned()), 3));
        report.killed = 1;
        report.not_stopped = vec![ActorPath::new("/user/slow")];
        assert!(!report.is_clean());
        let table = "\
leave         3.000 s
  cluster     1.500 s  done
  proxy       1.500 s  failed: refused (3 attempts)
actors        3.000 s
total         6.000 s  1 killed, 0 stuck
not stopped in time: /user/slow";
        assert_eq!(report.to_string(), table);
        assert!(!ShutdownReport::default().is_clean(), "nothing was done");
        report.is_complete = false;
        let table = format!("{table}\nshutdown incomplete: see the log");
        assert_eq!(report.to_string(), table);
    }
}
