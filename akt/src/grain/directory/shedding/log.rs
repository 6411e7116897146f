//! Logs when a kind starts and stops refusing calls.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crate::base::time;
use crate::dispatch::task;
use crate::grain::directory::entry::Entry;
use crate::grain::directory::host::Host;

/// Shedding counts as ended after a period of this length without a refusal.
const QUIET_PERIOD: Duration = Duration::from_secs(10);

/// The number of calls that a kind has refused since it started shedding.
#[derive(Default)]
pub(in crate::grain) struct Refusals(Arc<AtomicUsize>);

impl Host {
    /// `entry` is `None` if the call was refused before its grain got one.
    pub(in crate::grain) fn log_refused(&self, entry: Option<&Entry>, calls: usize) {
        debug_assert!(
            calls > 0,
            "a count of zero means that the kind is not shedding"
        );
        if self.refusals.0.fetch_add(calls, Ordering::Relaxed) > 0 {
            return;
        }
        let kind = self.name.text;
        tracing::warn!(
            kind,
            grain = entry.map(|entry| tracing::field::display(entry.key.path())),
            "started to refuse calls that would wait too long; the grain or its node is overloaded"
        );

        let count = Arc::clone(&self.refusals.0);
        task::spawn_on(self.router.system().runtime(), async move {
            loop {
                let refused = count.load(Ordering::Relaxed);
                time::sleep(QUIET_PERIOD).await;
                let reset =
                    count.compare_exchange(refused, 0, Ordering::Relaxed, Ordering::Relaxed);
                if reset.is_ok() {
                    return tracing::info!(kind, refused, "stopped refusing calls");
                }
            }
        });
    }
}
