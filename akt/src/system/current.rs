//! Finds the system in which references are serialized and deserialized.

use std::any::Any;
use std::cell::RefCell;
use std::time::SystemTime;

use super::ActorSystem;
use super::core::Core;
use crate::actor::cell::current;

thread_local! {
    static ENTERED: RefCell<Option<ActorSystem>> = const { RefCell::new(None) };
}

struct Restore(Option<ActorSystem>);

impl Drop for Restore {
    fn drop(&mut self) {
        let _ = ENTERED.try_with(|entered| entered.replace(self.0.take()));
    }
}

impl ActorSystem {
    /// Returns the system of the actor running on this thread, or else the one that was entered.
    pub(crate) fn of_turn() -> Option<Self> {
        match current::actor() {
            Some(actor) => Self::of_services(actor.services()),
            None => ENTERED.try_with(|entered| entered.borrow().clone()).ok()?,
        }
    }

    pub(crate) fn of_services(services: &dyn Any) -> Option<Self> {
        services
            .downcast_ref::<Core>()?
            .me
            .upgrade()
            .map(Self::from_core)
    }

    /// Makes this the current system while `work` runs outside of an actor.
    pub(crate) fn enter<R>(&self, work: impl FnOnce() -> R) -> R {
        let _restore = self.make_current();
        work()
    }

    fn make_current(&self) -> Restore {
        let before = ENTERED.try_with(|entered| entered.replace(Some(self.clone())));
        Restore(before.ok().flatten())
    }

    /// Returns the wall-clock time, which follows virtual time in tests.
    pub(crate) fn wall_time(&self) -> SystemTime {
        self.core.schedules.wall.checked_now()
    }

    #[cfg(any(
        feature = "encryption",
        all(feature = "cluster", feature = "persistence")
    ))]
    pub(crate) fn wall_clock(&self) -> std::sync::Arc<crate::base::time::WallClock> {
        std::sync::Arc::clone(&self.core.schedules.wall)
    }
}
