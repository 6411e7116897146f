//! The system's side of metrics collection: its meter, and access to the state of its subsystems.

use std::sync::{Arc, OnceLock, Weak};

use parking_lot::Mutex;

use crate::actor::cell::services::HomeServices;
use crate::actor::meter::{Measure, Meter};
use crate::base::time::{self, Instant};
use crate::dispatch::Home;
use crate::system::ActorSystem;
use crate::system::core::Core;

#[derive(Default)]
pub(super) struct Metering {
    meter: OnceLock<Meter>,
    /// Each home has its own copy of the switch, so that a spawn needs no further lookup.
    homes: Mutex<Vec<Weak<Home>>>,
}

impl Metering {
    #[inline]
    pub(super) fn meter(&self) -> Option<&Meter> {
        cfg!(feature = "metrics").then(|| self.meter.get())?
    }

    pub(super) fn add_home(&self, home: &Arc<Home>) {
        let mut homes = self.homes.lock();
        homes.retain(|home| home.strong_count() > 0);
        homes.push(Arc::downgrade(home));
        if self.meter().is_some() {
            HomeServices::inspect_messages(home);
        }
    }
}

/// Reads the statistics of a subsystem, if it is still running.
struct Exposed<T>(Box<dyn Fn() -> Option<T> + Send + Sync>);

/// A handle that does not keep its system alive.
#[allow(dead_code, reason = "only used by OpenTelemetry")]
pub(crate) struct WeakSystem(Weak<Core>);

#[allow(dead_code, reason = "only used by OpenTelemetry")]
impl WeakSystem {
    pub(crate) fn new(system: &ActorSystem) -> Self {
        Self(Arc::downgrade(&system.core))
    }

    pub(crate) fn upgrade(&self) -> Option<ActorSystem> {
        self.0.upgrade().map(ActorSystem::from_core)
    }
}

#[allow(dead_code, reason = "most subsystems are optional")]
impl ActorSystem {
    /// Returns the meter, if metrics are on.
    #[inline]
    pub(crate) fn meter(&self) -> Option<&Meter> {
        self.core.metering.meter()
    }

    /// Turns metrics on for the actors that are spawned from now on.
    pub(crate) fn start_meter(&self) {
        let metering = &self.core.metering;
        metering.meter.get_or_init(Meter::new);
        let homes = metering.homes.lock().clone();
        for home in homes.iter().filter_map(Weak::upgrade) {
            HomeServices::inspect_messages(&home);
        }
    }

    /// Adds to a counter, if metrics are on.
    #[inline]
    pub(crate) fn count(&self, measure: Measure, label: &'static str, count: usize) {
        if let Some(meter) = self.meter() {
            meter.count(measure, label, count as u64);
        }
    }

    /// Records the time since `start` in a histogram, if metrics are on.
    pub(crate) fn time(&self, measure: Measure, label: &'static str, start: Instant) {
        if let Some(meter) = self.meter() {
            meter.time(measure, label, time::now().saturating_duration_since(start));
        }
    }

    /// Lets metrics read a `T` from `source`, without keeping it alive. `read` must be fast.
    pub(crate) fn expose<S, T>(&self, source: &Arc<S>, read: fn(&S) -> T)
    where
        S: Send + Sync + 'static,
        T: 'static,
    {
        if cfg!(feature = "metrics") {
            let source = Arc::downgrade(source);
            let read = move || source.upgrade().map(|source| read(&source));
            self.insert_extension(Arc::new(Exposed(Box::new(read))));
        }
    }

    /// Reads the `T` that a subsystem [exposes](Self::expose).
    pub(crate) fn exposed<T: 'static>(&self) -> Option<T> {
        (self.extension::<Exposed<T>>()?.0)()
    }

    pub(crate) fn schedule_count(&self) -> usize {
        self.core.schedules.len()
    }

    /// Calls `visit` for each actor, depth first. It locks one page of actors at a time, and not
    /// while `visit` runs.
    #[cfg(feature = "metrics")]
    pub(crate) fn for_each_actor(&self, visit: &mut dyn FnMut(&crate::actor::AnyRef)) {
        const PAGE: usize = 1024;
        let mut cursor = super::roots::Cursor::default();
        // Actors, each with the incarnation from which its children are still to be visited.
        let mut stack = Vec::new();
        loop {
            let page = match stack.pop() {
                Some((parent, from)) => {
                    let page = crate::actor::AnyRef::base(&parent).children_from(from, PAGE);
                    if let Some(last) = page.get(PAGE - 1) {
                        stack.push((parent, last.uid() + 1));
                    }
                    page
                }
                None => match self.core.roots.page(&mut cursor) {
                    page if page.is_empty() => return,
                    page => page,
                },
            };
            for actor in page {
                visit(&actor);
                if actor.child_count() > 0 {
                    stack.push((actor, 0));
                }
            }
        }
    }
}
