//! The registry of named actors.

use std::mem;
use std::sync::{Arc, Weak};

use arc_swap::ArcSwap;
use dashmap::{DashMap, Entry};

use crate::actor::cell::services::AnyActivationSlot;
use crate::actor::{ActorPath, AnyRef};
use crate::base::panic::contain;

/// A registry entry. Kept to two words, because there may be one per actor.
enum Name {
    /// Reserved by this incarnation, but not yet visible to lookups.
    Starting(u64),
    Actor(AnyRef),
    SlotEntry(Box<SlotEntry>),
}

/// The entry of an actor that can be reactivated.
struct SlotEntry {
    /// The incarnation that reserved the name.
    uid: u64,
    /// Reaches the actor across passivations.
    activation_slot: Arc<dyn AnyActivationSlot>,
    /// Its activation, if there is one.
    active: Option<AnyRef>,
}

impl Name {
    fn uid(&self) -> u64 {
        match self {
            Self::Starting(uid) => *uid,
            Self::Actor(actor) => actor.uid(),
            Self::SlotEntry(resident) => resident.uid,
        }
    }

    /// Returns the actor visible to lookups. An actor is hidden once its mailbox closes, but holds
    /// its name until its state is dropped.
    fn alive(&self) -> Option<&AnyRef> {
        let actor = match self {
            Self::Starting(_) => None,
            Self::Actor(actor) => Some(actor),
            Self::SlotEntry(resident) => resident.active.as_ref(),
        };
        actor.filter(|actor| !actor.is_stopped())
    }
}

/// Observes actors as they become visible in the registry.
pub(crate) trait NameObserver: Send + Sync + 'static {
    /// May be called twice for the same actor. Must be fast and must not reenter the registry.
    fn published(&self, actor: &AnyRef);
}

type Onlookers = Vec<Weak<dyn NameObserver>>;

fn show(actor: &AnyRef, onlookers: &Onlookers) {
    for observer in onlookers.iter().filter_map(Weak::upgrade) {
        observer.published(actor);
    }
}

/// All names that are taken.
#[derive(Default)]
pub(super) struct Names {
    all: DashMap<ActorPath, Name>,
    /// The observers. Copy-on-write, so readers never wait.
    onlookers: ArcSwap<Onlookers>,
}

impl Names {
    /// Reserves a name for the starting actor `uid`. Returns `false` if it is taken.
    pub(super) fn reserve(&self, path: &ActorPath, uid: u64) -> bool {
        match self.all.entry(path.clone()) {
            Entry::Occupied(_) => false,
            Entry::Vacant(place) => {
                place.insert(Name::Starting(uid));
                true
            }
        }
    }

    /// Makes an actor visible under the name that it reserved.
    pub(super) fn publish(&self, path: &ActorPath, actor: AnyRef) {
        let onlookers = self.onlookers.load();
        show(&actor, &onlookers);
        let mut unseen = None;
        // The actor may have terminated and released its name, which another actor may now hold.
        if let Some(mut name) = self.all.get_mut(path)
            && name.uid() == actor.uid()
        {
            // Reload under the lock: any observer added after this finds the actor in the map.
            let now = self.onlookers.load();
            if !Arc::ptr_eq(&onlookers, &now) {
                unseen = Some((actor.clone(), now));
            }
            *name = Name::Actor(actor);
        }
        if let Some((actor, onlookers)) = unseen {
            show(&actor, &onlookers);
        }
    }

    /// Notifies `observer` of every current and future named actor, until the observer is dropped.
    #[allow(dead_code, reason = "only used by remoting")]
    pub(super) fn observe(&self, observer: &Arc<impl NameObserver>) {
        let new: Weak<dyn NameObserver> = Arc::downgrade(observer) as _;
        self.onlookers.rcu(|known| -> Onlookers {
            let alive = known.iter().filter(|known| known.strong_count() > 0);
            alive.chain([&new]).cloned().collect()
        });
        for actor in self.actors() {
            observer.published(&actor);
        }
    }

    /// Registers an activation slot under the name that `uid` reserved.
    pub(super) fn register_slot(
        &self,
        path: &ActorPath,
        uid: u64,
        activation_slot: Arc<dyn AnyActivationSlot>,
        active: Option<AnyRef>,
    ) {
        let Some(mut name) = self.all.get_mut(path) else {
            return;
        };
        if name.uid() == uid {
            let resident = SlotEntry {
                uid,
                activation_slot,
                active,
            };
            *name = Name::SlotEntry(Box::new(resident));
        }
    }

    /// Updates the current activation of a reactivatable actor.
    pub(super) fn set_activation(&self, path: &ActorPath, uid: u64, active: Option<AnyRef>) {
        let before = match self.all.get_mut(path).as_deref_mut() {
            Some(Name::SlotEntry(resident)) if resident.uid == uid => {
                mem::replace(&mut resident.active, active)
            }
            Some(_) | None => active,
        };
        // Drop outside the map's lock: this may be the last reference.
        drop(before);
    }

    /// Frees the name of the actor `uid`.
    pub(super) fn release(&self, path: &ActorPath, uid: u64) {
        let released = self.all.remove_if(path, |_, name| name.uid() == uid);
        // Drop outside the map's lock: this may be the last reference.
        drop(released);
    }

    /// The actor that is visible under that path.
    pub(super) fn find(&self, path: &str) -> Option<AnyRef> {
        self.all.get(&ActorPath::new(path))?.alive().cloned()
    }

    /// Returns the activation slot at `path`, if the actor can be reactivated.
    pub(super) fn activation_slot(&self, path: &str) -> Option<Arc<dyn AnyActivationSlot>> {
        match self.all.get(&ActorPath::new(path))?.value() {
            Name::SlotEntry(resident) => Some(Arc::clone(&resident.activation_slot)),
            Name::Starting(_) | Name::Actor(_) => None,
        }
    }

    /// Removes all activation slots, preventing further activations. Returns the slots with a
    /// pending activation, which may still have dead letters to report.
    pub(super) fn forget_residents(&self) -> Vec<Arc<dyn AnyActivationSlot>> {
        let mut forgotten = Vec::new();
        self.all.retain(|_, name| {
            let is_resident = matches!(name, Name::SlotEntry(_));
            if is_resident {
                forgotten.push(mem::replace(name, Name::Starting(0)));
            }
            !is_resident
        });
        // Drop outside the map's lock: the entries own user values.
        let mut unsettled = Vec::new();
        for name in forgotten {
            if let Name::SlotEntry(resident) = name {
                if !resident.activation_slot.leave() {
                    unsettled.push(Arc::clone(&resident.activation_slot));
                }
                contain(|| drop(resident));
            }
        }
        unsettled
    }

    /// All actors that are visible under a name.
    pub(super) fn actors(&self) -> Vec<AnyRef> {
        let entries = self.all.iter();
        entries.filter_map(|entry| entry.alive().cloned()).collect()
    }
}
