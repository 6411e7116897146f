//! An actor's identity and published status, which any thread with a reference may read.

use super::Base;
use super::services::{HomeServices, Services};
use crate::actor::event::Lifecycle;
use crate::actor::message::{StopReason, Terminated};
use crate::actor::path::ActorPath;
use crate::base::id::{BASE36_MAX, push_base36};
use crate::base::sync::Ordering;

impl Base {
    /// Returns the actor's path, computing it if it is not stored.
    pub(crate) fn path(&self) -> ActorPath {
        if let Some(path) = self.named() {
            return path.clone();
        }
        // Iterate, because recursing through a deep tree could overflow the stack.
        let mut nameless = vec![self.uid];
        let mut above = &self.parent;
        let named = loop {
            let Some(parent) = above else {
                break ActorPath::USER;
            };
            if let Some(path) = parent.base().named() {
                break path.as_str();
            }
            nameless.push(parent.base().uid);
            above = &parent.base().parent;
        };
        let mut path = String::with_capacity(named.len() + nameless.len() * (BASE36_MAX + 2));
        path.push_str(named);
        for uid in nameless.iter().rev() {
            path.push_str("/$");
            push_base36(&mut path, *uid);
        }
        ActorPath::new(path)
    }

    /// The system of the actor.
    pub(crate) fn services(&self) -> &dyn Services {
        HomeServices::of(self.home())
    }

    /// How many messages the actor has taken.
    #[inline]
    pub(crate) fn processed(&self) -> u64 {
        self.processed.load(Ordering::Relaxed)
    }

    /// Whether the actor is suspended.
    pub(crate) fn is_suspended(&self) -> bool {
        self.suspended.load(Ordering::Acquire)
    }

    /// Builds the termination notice for watchers.
    pub(crate) fn terminated(&self) -> Terminated {
        let reason = StopReason::from_code(self.reason.load(Ordering::Relaxed));
        Terminated::new(self.path(), self.uid, reason, self.ended_by())
    }

    /// Publishes a lifecycle event, building it only if there are subscribers.
    pub(crate) fn event(&self, make: impl FnOnce(ActorPath, u64) -> Lifecycle) {
        let services = self.services();
        if services.observes_lifecycle() {
            services.lifecycle(make(self.path(), self.uid));
        }
    }

    /// Remembers where the system keeps this top-level actor.
    pub(crate) fn set_place(&self, place: u32) {
        self.place.store(place, Ordering::Relaxed);
    }

    pub(super) fn place(&self) -> u32 {
        self.place.load(Ordering::Relaxed)
    }
}
