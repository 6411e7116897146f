//! Makes a client refuse calls itself while a member refuses many of them.
//!
//! A throttled class of calls spends a credit on each call. A reply returns the credit and a tenth
//! more, and a refusal returns nothing, so the member gets about 1.1 times what it serves.
//!
//! Refusals must not slow down calls that would succeed. So each handler and length of timeout is
//! a class, and a grain that has refused a call gets a class of its own while the table has room.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use crate::base::time::{self, Instant};
use crate::wire::{KindId, MethodId};

/// A class is throttled from this many refusals in one period, until the end of the next period.
const REFUSALS: u32 = 200;
const PERIOD: Duration = Duration::from_millis(500);
const REPLY_CREDIT: f64 = 1.1;
/// These find out when the member has recovered. Their refusals keep the class throttled.
const CREDITS_PER_SECOND: f64 = 1000.0;
/// Once the table has this many classes, no grain gets its own.
const GRAIN_CLASSES: usize = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct CallClass {
    pub(super) kind: KindId,
    method: MethodId,
    /// The binary logarithm of the timeout.
    timeout: Option<u32>,
    /// The hash of the grain's key, or `None` for all grains without a class of their own.
    grain: Option<u64>,
}

impl CallClass {
    pub(super) fn new(kind: KindId, method: MethodId, timeout: Duration, grain: u64) -> Self {
        Self {
            kind,
            method,
            timeout: timeout.as_millis().checked_ilog2(),
            grain: Some(grain),
        }
    }

    fn shared(self) -> Self {
        Self {
            grain: None,
            ..self
        }
    }
}

#[derive(Default)]
pub(in crate::remote) struct Throttle {
    /// Whether the table has a class. It saves the lock while the member keeps up.
    is_used: AtomicBool,
    table: Mutex<Table>,
}

#[derive(Default)]
struct Table {
    /// The classes with a refusal in this period or the one before.
    classes: HashMap<CallClass, Usage>,
    period_start: Option<Instant>,
}

#[derive(Default)]
struct Usage {
    /// In this period.
    refusals: u32,
    /// Set while the class is throttled.
    credits: Option<Credits>,
}

struct Credits {
    balance: f64,
    refilled: Instant,
}

impl Table {
    fn advance(&mut self, now: Instant) {
        let age = now - *self.period_start.get_or_insert(now);
        if age < PERIOD {
            return;
        }
        self.period_start = Some(now);
        self.classes.retain(|_, usage| {
            let refusals = std::mem::take(&mut usage.refusals);
            usage.credits.take_if(|_| refusals < REFUSALS);
            refusals > 0 && age < 2 * PERIOD
        });
    }

    fn resolve(&self, class: CallClass) -> CallClass {
        if self.classes.contains_key(&class) {
            class
        } else {
            class.shared()
        }
    }

    fn credits(&mut self, class: CallClass) -> Option<&mut Credits> {
        let class = self.resolve(class);
        self.classes.get_mut(&class)?.credits.as_mut()
    }
}

impl Throttle {
    fn update<R>(&self, change: impl FnOnce(&mut Table, Instant) -> R) -> R {
        let mut table = self.table.lock();
        let now = time::now();
        table.advance(now);
        let result = change(&mut table, now);
        let is_used = !table.classes.is_empty();
        self.is_used.store(is_used, Ordering::Relaxed);
        result
    }

    /// Returns `false` if the call must be refused without being sent.
    pub(super) fn admit(&self, class: CallClass) -> bool {
        if !self.is_used.load(Ordering::Relaxed) {
            return true;
        }
        self.update(|table, now| {
            let Some(credits) = table.credits(class) else {
                return true;
            };
            let elapsed = now - std::mem::replace(&mut credits.refilled, now);
            credits.balance += elapsed.as_secs_f64() * CREDITS_PER_SECOND;
            let is_admitted = credits.balance >= 1.0;
            credits.balance -= f64::from(is_admitted);
            is_admitted
        })
    }

    /// Records any outcome other than a refusal.
    pub(super) fn note_reply(&self, class: CallClass) {
        if self.is_used.load(Ordering::Relaxed)
            && let Some(credits) = self.table.lock().credits(class)
        {
            credits.balance += REPLY_CREDIT;
        }
    }

    pub(super) fn note_refusal(&self, class: CallClass) {
        self.update(|table, now| {
            if table.classes.len() < GRAIN_CLASSES {
                table.classes.entry(class).or_default();
            }
            let usage = table.classes.entry(table.resolve(class)).or_default();
            usage.refusals = usage.refusals.saturating_add(1);
            if usage.refusals >= REFUSALS {
                usage.credits.get_or_insert(Credits {
                    balance: 0.0,
                    refilled: now,
                });
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn class(method: &str, seconds: u64, grain: u64) -> CallClass {
        let timeout = Duration::from_secs(seconds);
        CallClass::new(KindId(1), MethodId::of(method), timeout, grain)
    }

    /// Offers 50 calls per millisecond for a second, to a fake member that serves `capacity` of
    /// them. Returns the number that were sent.
    async fn offer(throttle: &Throttle, grains: u64, capacity: usize) -> usize {
        let mut total = 0;
        for tick in 0..1000 {
            let calls = (0..50).map(|call| class("add", 1, (tick * 50 + call) % grains));
            let sent: Vec<_> = calls.filter(|call| throttle.admit(*call)).collect();
            tokio::time::advance(Duration::from_millis(1)).await;
            total += sent.len();
            for (number, call) in sent.into_iter().enumerate() {
                if number < capacity {
                    throttle.note_reply(call);
                } else {
                    throttle.note_refusal(call);
                }
            }
        }
        total
    }

    #[tokio::test(start_paused = true)]
    async fn only_refused_calls_are_throttled_until_the_member_recovers() {
        for grains in [1, 100_000] {
            let throttle = Throttle::default();
            let sent = offer(&throttle, grains, 10).await;
            assert!((10_000..14_000).contains(&sent), "{grains}: {sent}");
            let takes_burst = |class| (0..1000).all(|_| throttle.admit(class));
            assert!(takes_burst(class("get", 1, 0)));
            assert!(takes_burst(class("add", 30, 0)));
            assert_eq!(takes_burst(class("add", 1, grains)), grains == 1);
            offer(&throttle, grains, 50).await;
            assert_eq!(offer(&throttle, grains, 50).await, 50_000);
            assert!(!throttle.is_used.load(Ordering::Relaxed));
        }
    }
}
