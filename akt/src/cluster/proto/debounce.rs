//! A flag that changes only after its cause has lasted.

use std::time::Duration;

use crate::base::backoff::Backoff;

/// A flag that keeps being set takes up to this many times longer to clear.
const HOLD_FACTOR_MAX: u32 = 16;

/// How long a flag must stay clear before its earlier changes are forgotten.
const FORGET_AFTER: Duration = Duration::from_mins(5);

#[derive(Debug, Default)]
pub(super) struct Debounced {
    is_set: bool,
    /// How long the input has differed from the flag.
    differs_for: Duration,
    clear_for: Duration,
    /// How often the flag was cleared recently.
    changes: u32,
}

impl Debounced {
    pub(super) fn get(&self) -> bool {
        self.is_set
    }

    pub(super) fn set(&mut self) {
        self.is_set = true;
        self.differs_for = Duration::ZERO;
        self.clear_for = Duration::ZERO;
    }

    /// Records that the cause was or was not present for `elapsed`. The time to clear doubles each
    /// time that the flag is set again, so an intermittent fault ends up being treated as constant.
    pub(super) fn update(
        &mut self,
        input: bool,
        elapsed: Duration,
        set_after: Duration,
        clear_after: Duration,
    ) {
        if input == self.is_set {
            self.differs_for = Duration::ZERO;
        } else {
            self.differs_for += elapsed;
        }
        if self.is_set {
            let hold =
                Backoff::exponential(clear_after, clear_after.saturating_mul(HOLD_FACTOR_MAX));
            if self.differs_for >= hold.delay(self.changes, 0) {
                self.is_set = false;
                self.differs_for = Duration::ZERO;
                self.changes = self.changes.saturating_add(1);
            }
        } else if self.differs_for >= set_after {
            self.set();
        } else {
            self.clear_for += elapsed;
            if self.clear_for >= FORGET_AFTER {
                self.changes = 0;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn intermittent_cause_stops_toggling_the_flag() {
        let second = Duration::from_secs(1);
        let mut flag = Debounced::default();
        let mut changes = 0;
        for time in 0..600 {
            let before = flag.get();
            flag.update(time % 20 < 10, second, 4 * second, 3 * second);
            changes += u32::from(flag.get() != before);
        }
        assert_eq!(changes, 5);
        (0..12).for_each(|_| flag.update(false, second, 4 * second, 3 * second));
        assert!(!flag.get());
    }
}
