//! Decides when the pipes of moving grains are interrupted.

use std::sync::Arc;
use std::time::Duration;

use super::coordinator::Hosting;
use crate::base::time::{self, Instant};
use crate::grain::directory::entry::Entry;

const INTERVAL: Duration = Duration::from_millis(50);

struct Moving {
    entry: Arc<Entry>,
    /// Set once its activation has been told to stop.
    interrupt_at: Option<Instant>,
}

/// Lets each grain's pipes run until they keep calls waiting, or the drain is about to time out.
pub(super) fn limit(entries: &[Arc<Entry>], hosting: &Hosting) -> impl Future<Output = ()> + use<> {
    let grace = hosting.pipe_grace;
    // The rest of the time is for the callbacks.
    let longest = hosting.drain_timeout / 10 * 9;
    let moving = entries.iter().map(|entry| Moving {
        entry: Arc::clone(entry),
        interrupt_at: None,
    });
    let mut moving: Vec<_> = moving.collect();
    async move {
        while !moving.is_empty() {
            // A large rebalance must not spend its time here.
            let batches = u32::try_from(moving.len() / 50_000).unwrap_or(0);
            time::sleep(INTERVAL * (1 + batches)).await;
            let now = time::now();
            moving.retain_mut(
                |Moving {
                     entry,
                     interrupt_at,
                 }| {
                    if !entry.is_moving() {
                        return !entry.is_removed();
                    }
                    let Some(activation) = entry.activation() else {
                        return false;
                    };
                    let due = interrupt_at.get_or_insert(time::later(now, longest));
                    if entry.keeps_calls_waiting() {
                        *due = time::later(now, grace).min(*due);
                    }
                    if *due <= now {
                        activation.interrupt_pipes();
                    }
                    *due > now
                },
            );
        }
    }
}
