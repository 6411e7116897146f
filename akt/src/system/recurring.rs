//! Limits the log lines about a problem that can recur with each call.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;

use crate::base::time::{self, Instant};
use crate::system::ActorSystem;

const PERIOD: Duration = Duration::from_mins(1);

/// The lines in a period about one kind of failure, for a kind of grain and for one grain. So one grain
/// cannot hide the failures of the others.
#[cfg(any(feature = "cluster", feature = "persistence"))]
const FAILURES_PER_KIND: u32 = 50;
const FAILURES_PER_GRAIN: u32 = 10;

#[derive(Default)]
struct Periods(Mutex<BTreeMap<Recurring, Period>>);

/// Something that can go wrong again and again. Its subject is a name from the program, such as a kind.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Recurring {
    pub(crate) topic: &'static str,
    pub(crate) subject: &'static str,
    pub(crate) lines_per_minute: u32,
}

struct Period {
    began: Instant,
    lines: u32,
    /// How many of those each grain has had.
    by_grain: BTreeMap<String, u32>,
    omitted: u64,
}

/// The permission to log one line.
pub(crate) struct Line {
    /// How many lines about the problem were omitted since the last one, if any.
    pub(crate) omitted: Option<u64>,
}

impl ActorSystem {
    /// Returns `None` if the log already has enough recent lines about `problem`.
    #[cfg(feature = "remote")]
    pub(crate) fn line_for(&self, problem: Recurring) -> Option<Line> {
        self.count_line(problem, None)
    }

    /// Like `line_for`, for a failure that can repeat with each message of `grain`.
    #[cfg(any(feature = "cluster", feature = "persistence"))]
    pub(crate) fn line_for_failure(
        &self,
        topic: &'static str,
        kind: &'static str,
        grain: &str,
    ) -> Option<Line> {
        let problem = Recurring {
            topic,
            subject: kind,
            lines_per_minute: FAILURES_PER_KIND,
        };
        self.count_line(problem, Some(grain))
    }

    fn count_line(&self, problem: Recurring, grain: Option<&str>) -> Option<Line> {
        let now = time::now();
        let periods = self.extension_or(Periods::default);
        let mut periods = periods.0.lock();
        let period = periods.entry(problem).or_insert(Period {
            began: now,
            lines: 0,
            by_grain: BTreeMap::new(),
            omitted: 0,
        });
        if now >= period.began + PERIOD {
            period.began = now;
            period.lines = 0;
            period.by_grain.clear();
        }

        let own_lines = grain.and_then(|grain| period.by_grain.get(grain));
        if period.lines >= problem.lines_per_minute || own_lines >= Some(&FAILURES_PER_GRAIN) {
            period.omitted += 1;
            return None;
        }
        period.lines += 1;
        if let Some(grain) = grain {
            *period.by_grain.entry(grain.to_owned()).or_default() += 1;
        }
        let omitted = std::mem::take(&mut period.omitted);
        Some(Line {
            omitted: (omitted > 0).then_some(omitted),
        })
    }
}
