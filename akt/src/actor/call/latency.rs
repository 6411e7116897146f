//! Which methods answer quickly.
//!
//! An asker may run the actor that it asks: see [`dispatch::lend`](crate::dispatch::lend). That is good for both when the
//! answer comes at once, and bad when the handler computes for long, since the asker may have more to do meanwhile: another
//! ask, a limit of its own. So each thread remembers of the methods that it asks how long their answers take. One that has
//! been quick several times in a row is taken for quick; then it is looked at now and then whether it still is.

use std::cell::Cell;
use std::time::{Duration, Instant};

use crate::base::time::{cpu_now, cpu_since};
use crate::dispatch;

/// Where a thread remembers methods: in the row that their number says, of which the oldest makes room.
const ROWS: usize = 64;
const IN_ROW: usize = 2;
/// Quick answers in a row after which a method is taken for quick.
const ENOUGH: i8 = if cfg!(akt_shuttle) { 1 } else { 8 };
/// Asks that are not measured after a slow one.
const PAUSE: i8 = 32;
/// What is quick: a little longer than it takes to wake a thread, so that others' handlers are quick also where the asker has
/// to be woken.
const QUICK: Duration = Duration::from_micros(50);
/// Of so many quick answers one is measured at least, and of half as many on average.
const SELDOM: u32 = 32;

/// A method, as a number that others hardly have: where the function lies that finds its reply. Two that the compiler has made
/// one of pass for one method, and are quick only while both are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::actor) struct Method(usize);

/// What is remembered of a method.
#[derive(Clone, Copy)]
struct LatencyEstimate {
    method: usize,
    /// Quick answers in a row; below zero, asks that are not to be measured.
    quick: i8,
}

/// What is to be expected of an ask.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::actor) enum Expect {
    /// A quick answer.
    Quick,
    /// Nobody knows: to be [measured](Method::took).
    Unknown,
    /// A slow answer, most likely.
    Slow,
}

type Row = [Cell<LatencyEstimate>; IN_ROW];

thread_local! {
    static ESTIMATES: [Row; ROWS] = const { [const { [const { Cell::new(NONE) }; IN_ROW] }; ROWS] };
    /// Quick answers until the next one is measured.
    static UNTIL: Cell<u32> = const { Cell::new(0) };
    static LOOKS: Cell<Looks> = const { Cell::new(Looks { every: 1, last: None, dice: 0 }) };
}

const NONE: LatencyEstimate = LatencyEstimate {
    method: 0,
    quick: 0,
};

impl Method {
    /// The one whose function lies there.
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

    /// What is to be expected of one more ask.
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

    /// An answer was there after such a time.
    pub(in crate::actor) fn took(self, time: Duration) {
        self.with(|estimate| {
            estimate.quick = if time > QUICK {
                -PAUSE
            } else {
                (estimate.quick.max(0) + 1).min(ENOUGH)
            };
        });
    }

    /// Runs what answers quickly, and looks now and then whether it did.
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

/// How often a thread looks at the clock for what it runs as an asker.
#[derive(Clone, Copy)]
struct Looks {
    every: u32,
    last: Option<Instant>,
    dice: u32,
}

impl Looks {
    /// How many answers are not measured after that one. Those of an asker that computes for long between its asks are
    /// all measured, since they are how the thread notices [that others wait for it](dispatch::has_to_yield).
    fn next(&mut self, now: Instant) -> u32 {
        let last = self.last.replace(now);
        let is_dense =
            last.is_some_and(|last| now.saturating_duration_since(last) < dispatch::slice() / 4);
        self.every = if is_dense {
            (2 * self.every).min(SELDOM)
        } else {
            1
        };
        // By chance, since askers that ask in turns would have a count meet the same method each time. The generator of
        // Numerical Recipes (2nd edition, chapter 7.1), whose upper bits are the good ones.
        self.dice = self
            .dice
            .wrapping_mul(1_664_525)
            .wrapping_add(1_013_904_223);
        (self.dice >> 16) % self.every
    }
}

/// When an ask was sent that is measured.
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
