//! The [`Metrics`] handle.

use std::fmt;
use std::sync::Arc;

use crate::system::ActorSystem;
use crate::telemetry::census::Census;
use crate::telemetry::prometheus::Text;
use crate::telemetry::scrape::Scrape;
use crate::telemetry::{Family, catalog};

/// The metrics of an actor system and of the subsystems that run on it. Cheap to clone.
///
/// Reading them sends no messages and pauses no actor.
///
/// Counters are striped by thread. A handler is timed for its first 64 calls in each stripe, and after each call of
/// 20 µs or more. Of the rest, one in 16 is timed and weighted, or one in 256 above 100,000 calls per second on a
/// thread. Handlers that panic or are killed are not timed, and callbacks are not counted. Time in the mailbox is
/// not measured, since every message would need a timestamp. Gauges from the store lag by one scrape. So do those of
/// actors and mailboxes above 20,000 actors, whose scan then uses at most 5% of a core.
///
/// # Examples
///
/// ```
/// use akt::prelude::*;
/// use akt::telemetry::Metrics;
///
/// # tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
/// let system = ActorSystem::new("shop").unwrap();
/// let metrics = Metrics::of(&system);
/// assert!(metrics.prometheus().contains("akt_actors_spawned_total 0"));
/// # });
/// ```
#[derive(Clone)]
pub struct Metrics {
    pub(super) system: ActorSystem,
    census: Arc<Census>,
}

impl Metrics {
    /// Returns the system's metrics. The first call starts collecting them, which cannot be undone.
    ///
    /// It also wakes every existing actor once, so call it early.
    #[must_use]
    pub fn of(system: &ActorSystem) -> Self {
        let census = system.extension_or(Census::default);
        census.start(system);
        let system = system.clone();
        Self { system, census }
    }

    /// Returns the current values, in the order of the [`catalog()`]. A family can have no samples,
    /// for example if its subsystem is not running.
    #[must_use]
    pub fn collect(&self) -> Vec<Family> {
        let scrape = Scrape::new(&self.system, self.census.read(&self.system));
        catalog().map(|metric| metric.read(&scrape)).collect()
    }

    /// Returns the current values in the Prometheus text format. Serve them with the content type
    /// `text/plain; version=0.0.4`.
    #[must_use]
    pub fn prometheus(&self) -> String {
        Text(&self.collect()).to_string()
    }
}

impl fmt::Debug for Metrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Metrics").field(&self.system.name()).finish()
    }
}
