//! Per-method latency estimates, which decide whether an ask runs inline.
//!
//! A caller can run the actor it asks; see [`dispatch::lend`](crate::dispatch::lend). That helps
//! with fast handlers, but a slow one delays the caller's other asks and timeouts. Each thread
//! therefore tracks the latency of the methods it calls. A method counts as fast after several
//! consecutive fast replies and is sampled from then on.

use std::cell::Cell;
use std::time::{Duration, Instant};

use crate::base::time::{cpu_now, cpu_since};
use crate::dispatch;

/// Rows in the per-thread set-associative cache. Each row evicts its oldest entry.
const ROWS: usize = 64;
const IN_ROW: usize = 2;
/// Consecutive fast replies after which a method counts as fast.
const ENOUGH: i8 = if cfg!(akt_shuttle) { 1 } else { 8 };
/// Asks that are not measured after a slow one.
const PAUSE: i8 = 32;
/// The threshold for a fast reply. It is slightly above a thread's wake-up time, so that a handler
/// can qualify even when the caller has to be woken.
const QUICK: Duration = Duration::from_micros(50);
/// The maximum sampling interval for fast replies. The average is half of it.
const SELDOM: u32 = 32;

/// Identifies a method by the address of its reply accessor. If the compiler merges two accessors,
/// the methods count as fast only while both are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::actor) struct Method(usize);

/// What is remembered of a method.
#[derive(Clone, Copy)]
struct LatencyEstimate {
    method: usize,
    /// Consecutive fast replies or, if negative, the number of asks to skip.
    quick: i8,
}

/// The expected latency of an ask.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::actor) enum Expect {
    /// Probably fast.
    Quick,
    /// Needs to be [measured](Method::took).
    Unknown,
    /// Probably slow.
    Slow,
}

type Row = [Cell<LatencyEstimate>; IN_ROW];

thread_local! {
    static ESTIMATES: [Row; ROWS] = const { [const { [const { Cell::new(NONE) }; IN_ROW] }; ROWS] };
    /// Fast replies until the next sample.
    static UNTIL: Cell<u32> = const { Cell::new(0) };
    static LOOKS: Cell<Looks> = const { Cell::new(Looks { every: 1, last: None, dice: 0 }) };
}

const NONE: LatencyEstimate = LatencyEstimate {
    method: 0,
    quick: 0,
};

impl Method {
    /// Identifies the method whose reply accessor is at `address`.
    pub(in crate::actor) fn at(address: usize) -> Self {
        Self(address)
    }

    #[allow(clippy::indexing_slicing, reason = "a remainder is below its divisor")]
    fn with<R>(self, change: impl FnOnce(&mut LatencyEstimate) -> R) -> R {
        ESTIMATES.with(|habits| {
            // Functions are aligned to 16.
            let [newer, older] = &habits[(self.0 >> 4) % ROWS];
            let place = if newer.get().method == self.0 {
                newer
            } else if older.get().method == self.0 {
                older
            } else {
                older.set(newer.get());
                newer.set(LatencyEstimate {
                    method: self.0,
                    quick: 0,
                });
                newer
            };
            let mut estimate = place.get();
            let result = change(&mut estimate);
            place.set(estimate);
            result
        })
    }

    /// The expected latency of an ask.
    pub(in crate::actor) fn expect(self) -> Expect {
        self.with(|estimate| match estimate.quick {
            ENOUGH => Expect::Quick,
            0.. => Expect::Unknown,
            _ => {
                estimate.quick += 1;
                Expect::Slow
            }
        })
    }

    /// Records a latency sample.
    pub(in crate::actor) fn took(self, time: Duration) {
        self.with(|estimate| {
            estimate.quick = if time > QUICK {
                -PAUSE
            } else {
                (estimate.quick.max(0) + 1).min(ENOUGH)
            };
        });
    }

    /// Runs a fast handler and occasionally samples its latency.
    pub(in crate::actor) fn answering(self, run: impl FnOnce()) {
        let until = UNTIL.get();
        if until > 0 {
            UNTIL.set(until - 1);
            return run();
        }
        let start = cpu_now();
        dispatch::note(start);
        run();
        self.took(cpu_since(start));
        let mut looks = LOOKS.get();
        UNTIL.set(looks.next(start));
        LOOKS.set(looks);
    }
}

/// A thread's sampling rate for inline asks.
#[derive(Clone, Copy)]
struct Looks {
    every: u32,
    last: Option<Instant>,
    dice: u32,
}

impl Looks {
    /// Returns how many replies to skip before the next sample. If the caller computes for long
    /// between asks, all are sampled, because that is how the thread notices [that it has to
    /// yield](dispatch::has_to_yield).
    fn next(&mut self, now: Instant) -> u32 {
        let last = self.last.replace(now);
        let is_dense =
            last.is_some_and(|last| now.saturating_duration_since(last) < dispatch::slice() / 4);
        self.every = if is_dense {
            (2 * self.every).min(SELDOM)
        } else {
            1
        };
        // Randomized, because a fixed interval could always hit the same one of several alternating
        // methods. This is the generator from Numerical Recipes (2nd edition, chapter 7.1), whose
        // upper bits are the most random.
        self.dice = self
            .dice
            .wrapping_mul(1_664_525)
            .wrapping_add(1_013_904_223);
        (self.dice >> 16) % self.every
    }
}

/// The start of a measured ask.
pub(in crate::actor) struct Measured {
    pub(in crate::actor) method: Method,
    since: Instant,
}

impl Measured {
    pub(in crate::actor) fn begin(method: Method) -> Self {
        Self {
            method,
            since: cpu_now(),
        }
    }

    pub(in crate::actor) fn end(&self) {
        self.method.took(cpu_since(self.since));
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{ENOUGH, Expect, Method, PAUSE, QUICK, ROWS, cpu_now};

    #[test]
    fn a_method_is_quick_after_enough_quick_answers_and_until_a_slow_one() {
        let method = Method::at(16);
        for _ in 0..ENOUGH {
            assert_eq!(method.expect(), Expect::Unknown);
            method.took(QUICK);
        }
        assert_eq!(method.expect(), Expect::Quick);
        method.took(QUICK + Duration::from_nanos(1));
        for _ in 0..PAUSE {
            assert_eq!(method.expect(), Expect::Slow);
        }
        assert_eq!(method.expect(), Expect::Unknown, "it may have become quick");
    }

    #[test]
    fn methods_in_the_same_row_do_not_pass_for_each_other_nor_drive_each_other_out() {
        let (quick, other) = (Method::at(16), Method::at(16 + 16 * ROWS));
        for _ in 0..ENOUGH {
            assert_eq!(quick.expect(), Expect::Unknown);
            quick.took(QUICK);
            assert_eq!(other.expect(), Expect::Unknown);
            other.took(QUICK);
        }
        assert_eq!(quick.expect(), Expect::Quick);
        assert_eq!(other.expect(), Expect::Quick);
        let third = Method::at(16 + 32 * ROWS);
        assert_eq!(third.expect(), Expect::Unknown);
        assert_eq!(quick.expect(), Expect::Unknown, "the oldest made room");
    }

    #[test]
    fn of_methods_that_take_turns_each_is_looked_at() {
        let methods = [Method::at(16), Method::at(32)];
        for method in methods {
            for _ in 0..ENOUGH {
                method.took(QUICK);
            }
        }
        for _ in 0..1_000 {
            for method in methods {
                if method.expect() == Expect::Quick {
                    let slow = cpu_now() + 2 * QUICK;
                    method.answering(|| while cpu_now() < slow {});
                }
            }
        }
        for method in methods {
            assert_ne!(method.expect(), Expect::Quick);
        }
    }
}
