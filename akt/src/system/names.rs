//! The names of one system: who has which, and what a lookup finds.

use std::mem;
use std::sync::{Arc, Weak};

use arc_swap::ArcSwap;
use dashmap::{DashMap, Entry};

use crate::actor::cell::services::AnyActivationSlot;
use crate::actor::{ActorPath, AnyRef};
use crate::base::panic::contain;

/// Who has a name. There may be as many as actors, so this is two words.
enum Name {
    /// The incarnation that reserved it, and is not visible yet.
    Starting(u64),
    Actor(AnyRef),
    SlotEntry(Box<SlotEntry>),
}

/// An actor that comes back.
struct SlotEntry {
    /// The incarnation that reserved the name.
    uid: u64,
    /// What finds the actor.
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

    /// The actor whom a lookup finds. One whose mailbox is closed is not found any more, though it keeps its name until its
    /// state is dropped.
    fn alive(&self) -> Option<&AnyRef> {
        let actor = match self {
            Self::Starting(_) => None,
            Self::Actor(actor) => Some(actor),
            Self::SlotEntry(resident) => resident.active.as_ref(),
        };
        actor.filter(|actor| !actor.is_stopped())
    }
}

/// Sees every actor that is or becomes visible under a name.
pub(crate) trait NameObserver: Send + Sync + 'static {
    /// It may be told of one twice. Must be quick and must not call back.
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
    /// Those who see what becomes visible. One list is put in the place of another, so that nobody waits.
    onlookers: ArcSwap<Onlookers>,
}

impl Names {
    /// Takes a name for the actor `uid`, which is about to start. False if it is taken.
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
        // An actor that has ended meanwhile has released its name, which another may have taken since.
        if let Some(mut name) = self.all.get_mut(path)
            && name.uid() == actor.uid()
        {
            // Looked at under the lock: an onlooker that comes later than this finds the actor here.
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

    /// Lets `observer` see every actor that is or becomes visible, as long as it lives.
    #[allow(dead_code, reason = "only remoting tells others what there is")]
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

    /// Keeps what finds an actor that comes back, under the name that `uid` reserved.
    pub(super) fn reside(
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

    /// Notes the activation of an actor that comes back.
    pub(super) fn lodge(&self, path: &ActorPath, uid: u64, active: Option<AnyRef>) {
        let before = match self.all.get_mut(path).as_deref_mut() {
            Some(Name::SlotEntry(resident)) if resident.uid == uid => {
                mem::replace(&mut resident.active, active)
            }
            Some(_) | None => active,
        };
        // Outside the map: it may be the last reference.
        drop(before);
    }

    /// Frees the name of the actor `uid`.
    pub(super) fn release(&self, path: &ActorPath, uid: u64) {
        let released = self.all.remove_if(path, |_, name| name.uid() == uid);
        // Outside the map: it may be the last reference.
        drop(released);
    }

    /// The actor that is visible under that path.
    pub(super) fn find(&self, path: &str) -> Option<AnyRef> {
        self.all.get(&ActorPath::new(path))?.alive().cloned()
    }

    /// What finds the actor of that path, if it is one that comes back.
    pub(super) fn activation_slot(&self, path: &str) -> Option<Arc<dyn AnyActivationSlot>> {
        match self.all.get(&ActorPath::new(path))?.value() {
            Name::SlotEntry(resident) => Some(Arc::clone(&resident.activation_slot)),
            Name::Starting(_) | Name::Actor(_) => None,
        }
    }

    /// Forgets the actors that come back: there will be no activation any more. Gives out those that may have something to tell of
    /// still, since one was about to be made.
    pub(super) fn forget_residents(&self) -> Vec<Arc<dyn AnyActivationSlot>> {
        let mut forgotten = Vec::new();
        self.all.retain(|_, name| {
            let is_resident = matches!(name, Name::SlotEntry(_));
            if is_resident {
                forgotten.push(mem::replace(name, Name::Starting(0)));
            }
            !is_resident
        });
        // Outside the map: they hold values of users.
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
