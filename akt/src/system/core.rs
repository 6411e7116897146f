//! State shared by all handles of a system. Cells access it through the `Services` trait.

use std::any::Any;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::actor::cell::Observation;
use crate::actor::cell::progress::TickMode;
use crate::actor::cell::services::{
    AnyActivationSlot, HomeServices, RootFailurePolicy, Services, Tally, TimerEvent,
};
use crate::actor::meter::{Measure, Meter};
use crate::actor::{ActorPath, AnyRef, DeadLetter, Declared, Lifecycle, StopKind};
use crate::base::panic::contain;
use crate::base::rng::Rng;
use crate::base::thread_safe::thread_safe;
use crate::base::time::{Instant, WallClock};
use crate::dispatch::task::{self, TaskHandle};
use crate::dispatch::{Dispatcher, Fairness, Home, Owner, TimerId, TimerService};
use crate::supervision::Supervision;
use crate::system::bounds::Bounds;
use crate::system::builder::Settings;
use crate::system::dead_letters::DeadLetterSink;
use crate::system::dispatchers::{self, Dispatchers};
use crate::system::events::{EventStream, Publisher};
use crate::system::extensions::Extensions;
use crate::system::inspect::Tallies;
use crate::system::metering::Metering;
use crate::system::names::Names;
use crate::system::roots::RootActors;
use crate::system::scheduler::Schedules;
use crate::system::shutdown::{self, Shutdown};
use crate::system::warnings::Reported;
use crate::system::wire_names::WireNames;

/// The shared state of a system.
pub(super) struct Core {
    pub(super) name: String,
    /// The tokio runtime that the system was started on.
    pub(super) runtime: task::Handle,
    pub(super) dispatcher: Dispatcher,
    pub(super) timers: TimerService<TimerEvent>,
    pub(super) schedules: Schedules,
    pub(super) roots: RootActors,
    pub(super) tallies: Tallies,
    /// As configured, so `inspects` means message spans.
    observation: Observation,
    pub(super) metering: Metering,
    /// Notified when the last top-level actor terminates.
    pub(super) empty: Notify,
    pub(super) names: Names,
    wire_names: WireNames,
    pub(super) dead_letter_sink: DeadLetterSink,
    pub(super) extensions: Extensions,
    pub(super) reported: Reported,
    /// See [`ActorSystem::grain_slot`](super::ActorSystem::grain_slot).
    #[cfg(feature = "cluster")]
    pub(super) grain_slot: std::sync::OnceLock<Box<dyn Any + Send + Sync>>,
    pub(super) events: EventStream,
    lifecycle: Publisher<Lifecycle>,
    pub(super) shutdown: Shutdown,
    pub(super) shutdown_timeout: Duration,
    supervision: Supervision,
    top_failure: RootFailurePolicy,
    pub(super) dispatchers: Dispatchers,
    pub(super) fairness: Fairness,
    pub(super) bounds: Bounds,
    /// The default `Home` for actors. Weak, because a `Home` holds a strong reference to its
    /// system.
    home: Mutex<Weak<Home>>,
    always_serialize: bool,
    rng: Mutex<Rng>,
    pub(super) me: Weak<Self>,
}

thread_safe! {
    Core {
        name, runtime, dispatcher, timers, schedules, roots, tallies, observation, metering, empty,
        names, wire_names, dead_letter_sink, extensions, reported,
        #[cfg(feature = "cluster")] grain_slot, events, lifecycle, shutdown, shutdown_timeout,
        supervision, top_failure, dispatchers, fairness, bounds, home, always_serialize, rng, me,
    }
}

impl Core {
    pub(super) fn start(
        name: String,
        runtime: task::Handle,
        workers: usize,
        settings: Settings,
    ) -> Arc<Self> {
        let events = EventStream::new(runtime.clone());
        Arc::new_cyclic(|me: &Weak<Self>| Self {
            name,
            timers: TimerService::new(&runtime),
            schedules: Schedules::new(wall(settings.wall_start), settings.bounds.schedules),
            dispatcher: match settings.order() {
                Some(order) if workers == 1 => {
                    Dispatcher::start_seeded(order, Weak::<Self>::clone(me))
                }
                _ => {
                    let slice = settings.fairness.slice;
                    Dispatcher::start(workers, slice, Weak::<Self>::clone(me))
                }
            },
            roots: RootActors::default(),
            tallies: Tallies::new(),
            observation: settings.observation,
            metering: Metering::default(),
            empty: Notify::new(),
            names: Names::default(),
            wire_names: WireNames::default(),
            dead_letter_sink: DeadLetterSink::new(
                settings.dead_letter_log,
                &events,
                runtime.clone(),
            ),
            runtime,
            extensions: Extensions::default(),
            reported: Reported::default(),
            #[cfg(feature = "cluster")]
            grain_slot: std::sync::OnceLock::new(),
            lifecycle: events.publisher(),
            events,
            shutdown: Shutdown::new(settings.phases),
            shutdown_timeout: settings.shutdown_timeout,
            supervision: settings.supervision,
            top_failure: settings.top_failure,
            dispatchers: Dispatchers::default(),
            fairness: settings.fairness,
            bounds: settings.bounds,
            home: Mutex::new(Weak::new()),
            always_serialize: settings.always_serialize,
            rng: Mutex::new(settings.seed.map_or_else(Rng::fresh, Rng::seeded)),
            me: Weak::clone(me),
        })
    }

    /// Returns the default `Home` for actors.
    pub(super) fn home(self: &Arc<Self>) -> Arc<Home> {
        let mut known = self.home.lock();
        known.upgrade().unwrap_or_else(|| {
            let services: Arc<dyn Services> = Arc::<Self>::clone(self);
            let dispatcher = self.dispatcher.handle().clone();
            let home = HomeServices::home(dispatcher, self.fairness, None, services);
            *known = Arc::downgrade(&home);
            home
        })
    }
}

impl Drop for Core {
    fn drop(&mut self) {
        self.events.close();
    }
}

/// Creates the wall clock of a system.
fn wall(start: Option<SystemTime>) -> WallClock {
    start.map_or_else(WallClock::of_machine, WallClock::starting_at)
}

impl Owner for Core {
    fn abandon(&self) {
        self.schedules.close();
        self.roots.close();
        let actors = self.roots.all();
        if !actors.is_empty() {
            tracing::debug!(
                actors = actors.len(),
                "tokio runtime shut down before the actor system; killing actors"
            );
        }
        for actor in actors {
            actor.stop_on_this_node(StopKind::Kill);
        }
        // Shutdown hooks and activation slots may hold the system; break those reference cycles.
        self.shutdown.abandon();
        // The runtime is gone, so do not wait for the slots to settle.
        for activation_slot in self.names.forget_residents() {
            contain(|| drop(activation_slot));
        }
    }

    fn is_deserted(&self) -> bool {
        self.roots.count() == 0
    }

    fn blocked(&self, address: usize, worker: usize, since: Duration) {
        if let Some(meter) = self.metering.meter() {
            meter.count(Measure::WORKER_BLOCKED, "", 1);
        }
        self.handler_blocks(address, worker, since);
    }
}

impl Services for Core {
    fn dead_letter(&self, letter: DeadLetter) {
        if let Some(meter) = self.metering.meter() {
            meter.count(Measure::DEAD_LETTER, letter.reason.label(), 1);
        }
        self.dead_letter_sink.post(letter);
    }

    fn note_dropped(&self, count: u64, path: &dyn Fn() -> ActorPath) {
        self.shutdown.dropped.add(count, &|| path().to_string());
    }

    fn note_refused(&self, path: &dyn Fn() -> ActorPath) {
        self.shutdown.dropped.add_refused(&|| path().to_string());
    }

    fn tally(&self, uid: u64, what: Tally) {
        self.tallies.add(uid, what);
    }

    fn observation(&self) -> Observation {
        self.observation
    }

    fn instruments(&self) -> (Option<&Meter>, bool) {
        (self.metering.meter(), self.observation.inspects)
    }

    fn add_home(&self, home: &Arc<Home>) {
        self.metering.add_home(home);
    }

    #[cfg(any(feature = "remote", feature = "persistence"))]
    fn enter(&self, work: &mut dyn FnMut()) {
        match super::ActorSystem::of_services(self) {
            Some(system) => system.enter(work),
            None => work(),
        }
    }

    fn always_serializes(&self) -> bool {
        self.always_serialize
    }

    fn is_first_warning(&self, mistake: &'static str, subject: &str) -> bool {
        self.reported.is_first(mistake, subject)
    }

    fn observes_lifecycle(&self) -> bool {
        self.lifecycle.is_observed()
    }

    fn lifecycle(&self, event: Lifecycle) {
        self.lifecycle.publish(event);
    }

    fn declare(&self, newcomer: Declared) -> Result<(), &'static str> {
        self.wire_names.declare(newcomer)
    }

    fn reserve(&self, path: &ActorPath, uid: u64) -> bool {
        self.names.reserve(path, uid)
    }

    fn publish(&self, path: &ActorPath, actor: AnyRef) {
        self.names.publish(path, actor);
    }

    fn register_slot(
        &self,
        path: &ActorPath,
        uid: u64,
        activation_slot: Arc<dyn AnyActivationSlot>,
        active: Option<AnyRef>,
    ) {
        self.names.register_slot(path, uid, activation_slot, active);
    }

    fn set_activation(&self, path: &ActorPath, uid: u64, active: Option<AnyRef>) {
        self.names.set_activation(path, uid, active);
    }

    fn release(&self, path: &ActorPath, uid: u64) {
        self.names.release(path, uid);
    }

    fn adopt(&self, actor: AnyRef) -> bool {
        self.roots.adopt(actor)
    }

    fn orphan(&self, place: u32) {
        if self.roots.orphan(place) {
            self.empty.notify_waiters();
        }
    }

    fn set_timer_event(&self, due: Instant, alarm: TimerEvent) -> TimerId {
        self.timers.set(due, alarm)
    }

    fn cancel_timer_event(&self, id: TimerId) -> bool {
        let Some(alarm) = self.timers.cancel(id) else {
            return false;
        };
        // The timer may own user values whose `Drop` panics.
        contain(|| drop(alarm));
        true
    }

    fn dispatcher(&self, name: &str) -> Option<Arc<Home>> {
        let services: Arc<dyn Services> = self.me.upgrade()?;
        self.dispatchers.home(name, services)
    }

    fn pin(&self, around: Arc<Home>) -> io::Result<Arc<Home>> {
        let me = self.me.upgrade().ok_or(io::ErrorKind::NotFound)?;
        let owner = Weak::<Self>::clone(&self.me);
        dispatchers::pinned(around, &self.runtime, owner, me)
    }

    fn supervision(&self) -> &Supervision {
        &self.supervision
    }

    fn random(&self) -> u64 {
        self.rng.lock().next_u64()
    }

    fn top_failure(&self) -> RootFailurePolicy {
        self.top_failure
    }

    fn tick_mode(&self) -> TickMode {
        self.shutdown.tick_mode()
    }

    fn spawn_task(&self, task: Pin<Box<dyn Future<Output = ()> + Send>>) -> TaskHandle {
        TaskHandle::new(&task::spawn_on(&self.runtime, task))
    }

    fn request_shutdown(&self) {
        if let Some(core) = self.me.upgrade() {
            shutdown::begin(&core);
        }
    }

    fn as_any(&self) -> &(dyn Any + Send + Sync) {
        self
    }
}

#[cfg(test)]
mod tests {
    use crate::actor::cell::services::Services;
    use crate::actor::{ActorPath, Lifecycle};
    use crate::system::{ActorSystem, Subscribe};

    #[tokio::test]
    async fn lifecycle_events_reach_subscribers() {
        let system = ActorSystem::new("test").unwrap();
        let started = Lifecycle::Started {
            path: ActorPath::new("/user/it"),
            uid: 7,
        };
        system.core.lifecycle(started.clone());
        assert!(!system.core.observes_lifecycle());
        let events = system.events().subscribe(Subscribe::lossless(4));
        assert!(system.core.observes_lifecycle());
        system.core.lifecycle(started.clone());
        assert_eq!(events.recv().await, Ok(started));
        assert_eq!(events.waiting(), 0, "what came before was for nobody");
        drop(events);
        assert!(!system.core.observes_lifecycle());
        system.shutdown().await;
    }
}
