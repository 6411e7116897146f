//! Open-loop scheduling: operations are due at a fixed rate, even if earlier ones are incomplete.

use std::time::Duration;

/// A fixed rate, distributed round-robin over tasks.
#[derive(Debug, Clone, Copy)]
pub struct OpenLoop {
    per_second: f64,
    tasks: u64,
}

impl OpenLoop {
    /// Everything is due at the start.
    pub const AT_ONCE: Self = Self {
        per_second: f64::INFINITY,
        tasks: 1,
    };

    /// Creates a schedule with a combined rate of `per_second`.
    #[must_use]
    pub fn new(per_second: f64, tasks: u64) -> Self {
        Self { per_second, tasks }
    }

    /// Returns when a task's operation is due. It is computed from the start, so rounding errors do
    /// not accumulate.
    #[must_use]
    #[allow(clippy::cast_precision_loss, reason = "counts are far below 2^52")]
    pub fn due(&self, task: u64, number: u64) -> Duration {
        let place = number * self.tasks + task;
        Duration::from_secs_f64(place as f64 / self.per_second)
    }

    /// Returns the number of operations due per task in the given time.
    #[must_use]
    #[allow(
        clippy::cast_precision_loss,
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "counts are far below 2^52"
    )]
    pub fn each(&self, time: Duration) -> u64 {
        (self.per_second * time.as_secs_f64() / self.tasks as f64) as u64
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::OpenLoop;

    #[test]
    fn tasks_are_evenly_staggered() {
        let schedule = OpenLoop::new(1000.0, 4);
        let mut due: Vec<_> = (0..3)
            .flat_map(|number| (0..4).map(move |task| schedule.due(task, number)))
            .collect();
        due.sort_unstable();
        let expected: Vec<_> = (0..12).map(Duration::from_millis).collect();
        assert_eq!(due, expected);
    }

    #[test]
    fn immediate_requests_are_due_at_start() {
        assert_eq!(OpenLoop::AT_ONCE.due(3, 1_000_000), Duration::ZERO);
    }

    #[test]
    fn a_long_schedule_keeps_its_rate() {
        let schedule = OpenLoop::new(3e6, 4);
        let each = schedule.each(Duration::from_secs(100));
        assert_eq!(each, 75_000_000);
        assert_eq!(schedule.due(0, each), Duration::from_secs(100));
    }
}
