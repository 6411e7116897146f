//! Limits the rate at which the renewals of one process activate grains.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::Target;
use crate::base::limits::GRAIN_REACTIVATION_RATE;
use crate::base::time::{self, Instant};
use crate::grain::service::Service;
use crate::wire::KindId;

#[derive(PartialEq, Eq, Hash)]
struct GrainId {
    kind: KindId,
    key: Arc<[u8]>,
}

#[derive(Default)]
struct Schedule {
    /// The subscriptions to one grain share a time, because they cause one activation.
    times: HashMap<GrainId, Instant>,
    next_free: Option<Instant>,
}

impl Schedule {
    /// Returns how long a renewal must wait.
    fn reserve(&mut self, grain: GrainId, now: Instant, rate: u32) -> Duration {
        let free = self.next_free.map_or(now, |free| free.max(now));
        if free == now {
            self.times = HashMap::new();
        } else if self.times.len() == self.times.capacity() {
            self.times.retain(|_, due| *due >= now);
        }
        let due = self.times.entry(grain).or_insert_with(|| {
            self.next_free = Some(time::later(free, Duration::from_secs(1) / rate));
            free
        });
        due.saturating_duration_since(now)
    }
}

/// Waits until the subscription may be renewed.
pub(super) async fn wait(target: &Target) {
    let rate = Service::of(&target.system).map_or(GRAIN_REACTIVATION_RATE, |service| {
        service.coordinator().hosting.reactivation_rate
    });
    let grain = GrainId {
        kind: target.kind,
        key: Arc::clone(&target.key),
    };
    let schedule = target.system.extension_or(Mutex::<Schedule>::default);
    let delay = schedule.lock().reserve(grain, time::now(), rate);
    if !delay.is_zero() {
        time::sleep(delay).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn renewals_are_paced_per_grain() {
        let mut schedule = Schedule::default();
        let start = time::now();
        let mut delay = |key: u8, now: Instant| {
            let grain = GrainId {
                kind: KindId::of("Room"),
                key: vec![key].into(),
            };
            schedule.reserve(grain, now, 10).as_millis()
        };
        assert_eq!(
            [1, 2, 1, 2, 3].map(|key| delay(key, start)),
            [0, 100, 0, 100, 200]
        );
        let later = time::later(start, Duration::from_secs(1));
        assert_eq!([3, 1].map(|key| delay(key, later)), [0, 100]);
    }
}
