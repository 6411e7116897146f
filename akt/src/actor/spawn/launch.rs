//! Creates an actor from its spawn settings and registers it.
//!
//! Only [`launch`] is generic. Optimized builds inline the other steps into it, so that the actor
//! type's constants remove the work that it does not need. That works only for structs whose
//! destructor cannot run during unwinding, so each step takes its argument apart first.
//!
//! # Soundness
//!
//! A cell is created with three reference counts. The actor keeps one, and this module transfers
//! one to the returned reference and one to the parent or system. The parent may stop the actor
//! immediately, so it can terminate on another thread during the spawn; the returned reference
//! keeps the cell alive. If the parent or system rejects the actor, no other thread has seen it,
//! and it is terminated here.
//!
//! The spawner owns the claim on a cell that was created open, and passes it to the first turn. A
//! cell created idle has no claim until its first message or signal.

use std::any::Any;
use std::mem::ManuallyDrop;
use std::ptr::NonNull;
use std::sync::{Arc, Weak};

use super::naming::reserve;
use super::options::{Given, Options, Placed};
use super::{Begun, Factory, Source, Started};
use crate::actor::cell::services::{
    AnyActivationSlot, AnyFactory, HomeServices, Owner, Services, Tally,
};
use crate::actor::cell::{self, Base, CellInit, CellVTable, Idle};
use crate::actor::context::Ctx;
use crate::actor::error::SpawnError;
use crate::actor::event::Lifecycle;
use crate::actor::mailbox::kind::MailboxKind;
use crate::actor::mailbox::policy::MailboxPolicy;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Activations;
use crate::actor::reply::Reply;
use crate::actor::traits::Actor;
use crate::base::id::next_uid;
use crate::dispatch::{Home, Runnable};
use crate::supervision::Failure;

/// The parent of a new actor.
pub(super) enum Parent<'a> {
    Top(Arc<Home>),
    Actor(&'a mut Ctx),
}

/// The settings of a spawn.
pub(super) struct Settings<'a> {
    pub(super) parent: Parent<'a>,
    pub(super) mailbox: MailboxKind,
    pub(super) options: Option<Box<Options>>,
    pub(super) given: Option<Box<Given>>,
    /// Whether the caller waits for the start hook.
    pub(super) waits: bool,
}

/// The work that is left once the cell exists.
struct Registration<'a> {
    /// Borrowed from the cell's `Home`.
    services: NonNull<dyn Services>,
    parent: Option<&'a Ctx>,
    owner: Option<Arc<dyn Owner>>,
    #[cfg(feature = "cluster")]
    grant: Option<Arc<crate::actor::grant::Grant>>,
    slot: Option<Arc<dyn Activations>>,
    reactivation: Option<Weak<dyn AnyActivationSlot>>,
    /// Whether lifecycle events have subscribers.
    is_told: bool,
    /// Whether the cell is created open.
    begins: bool,
    started: Started,
}

#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
pub(super) fn launch<A: Actor>(
    source: impl Source<A>,
    settings: Settings<'_>,
) -> Result<Begun<A>, SpawnError> {
    let vtable = CellVTable::of::<A>();
    let Settings {
        parent,
        mailbox,
        options,
        given,
        waits,
    } = settings;
    let home = home(&parent, options.as_deref(), vtable)?;
    // The factory is user code and may panic, so it runs before the name is reserved.
    let (actor, factory) = match source.first() {
        Ok((actor, None)) => (actor, None),
        Ok((actor, Some(factory))) => (actor, Some(Box::new(Factory(factory)) as AnyFactory)),
        Err(payload) => return Err(factory_panicked(payload)),
    };
    let settings = Settings {
        parent,
        mailbox,
        options,
        given,
        waits,
    };
    let (init, registration) = settings.prepare(vtable, home, factory)?;
    // `create` could only unwind if an allocation failed, which aborts.
    let registration = ManuallyDrop::new(registration);
    let head = cell::create(actor, init);
    let registration = ManuallyDrop::into_inner(registration);
    // SAFETY: `create` gave us one count, which the reference takes over.
    let actor_ref = unsafe { ActorRef::from_head(head) };
    // SAFETY: the cell is new, and the reference keeps it alive.
    let started = unsafe { registration.register(head.cast(), vtable) }?;
    Ok((actor_ref, started))
}

#[cold]
fn factory_panicked(payload: Box<dyn Any + Send>) -> SpawnError {
    let failure: Failure = Failure::from_panic(payload);
    SpawnError::Ended(failure.to_string())
}

/// Checks that the actor can be spawned, and returns its `Home` unless that is the system's.
#[cfg_attr(not(debug_assertions), inline(always))]
fn home(
    parent: &Parent<'_>,
    options: Option<&Options>,
    vtable: &CellVTable,
) -> Result<Option<Arc<Home>>, SpawnError> {
    let required = (vtable.requires)();
    let missing = match options {
        Some(options) => options.dependencies.missing(&required),
        None => required.first().copied(),
    };
    if let Some(missing) = missing {
        return Err(SpawnError::Missing(missing.name()));
    }
    let around = match parent {
        Parent::Top(home) => home,
        Parent::Actor(ctx) => {
            ctx.check_open()?;
            around(ctx)
        }
    };
    match options.map(|options| &options.placed) {
        None | Some(Placed::Around) => Ok(None),
        Some(Placed::On(name)) => match HomeServices::of(around).dispatcher(name) {
            None => Err(SpawnError::NoSuchDispatcher(name.to_string())),
            home => Ok(home),
        },
        Some(Placed::Pinned) => match HomeServices::of(around).pin(Arc::clone(around)) {
            Ok(home) => Ok(Some(home)),
            Err(error) => Err(SpawnError::Thread(error.to_string())),
        },
    }
}

impl<'a> Settings<'a> {
    /// Reserves the name and assembles the parts of the cell.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn prepare(
        self,
        vtable: &CellVTable,
        placed: Option<Arc<Home>>,
        factory: Option<AnyFactory>,
    ) -> Result<(CellInit, Registration<'a>), SpawnError> {
        let options = self.options;
        let given = self.given;
        let (home, parent) = match self.parent {
            Parent::Top(home) => (placed.unwrap_or(home), None),
            Parent::Actor(ctx) => (
                placed.unwrap_or_else(|| Arc::clone(around(ctx))),
                Some(&*ctx),
            ),
        };
        let uid = next_uid();
        let (services, mut observation) = HomeServices::observing(&home);
        let is_told = services.observes_lifecycle();
        let Given {
            name,
            path,
            identity,
            handoff,
            passivation,
            evictable,
            owner,
            #[cfg(feature = "cluster")]
            grant,
            slot,
            reactivation,
            metrics,
            request: _,
        } = given.map_or_else(Given::default, |given| *given);
        let named = match name {
            Some(name) if path.is_none() => {
                Some(reserve(vtable, services, parent.map(Ctx::base), name, uid)?)
            }
            _ => path,
        };
        observation.metrics = metrics.unwrap_or(observation.metrics);
        let (spawner, started) = (vtable.has_startup && self.waits).then(Reply::pair).unzip();
        let round_trip = vtable.round_trip.filter(|_| services.always_serializes());
        let bound = MailboxPolicy::new(self.mailbox, round_trip);
        let idle = Idle::new(passivation.unwrap_or(vtable.passivation), evictable);
        #[cfg(feature = "cluster")]
        let grant = grant.or_else(|| parent?.base().grant().cloned());
        let services = NonNull::from(services);
        let init = CellInit {
            factory,
            options,
            spawner,
            bound,
            home,
            parent: parent.map(Ctx::to_any_ref),
            named,
            identity,
            handoff,
            idle,
            observation,
            is_told,
            uid,
        };
        let registration = Registration {
            services,
            parent,
            owner,
            #[cfg(feature = "cluster")]
            grant,
            slot,
            reactivation,
            is_told,
            begins: init.begins(vtable),
            started,
        };
        Ok((init, registration))
    }
}

impl Registration<'_> {
    /// Registers the actor with its parent or the system, and schedules its first turn.
    ///
    /// # Safety
    /// `cell` comes from `create` and has not been shared. The caller keeps one count until this
    /// returns, and gives up the parent's.
    #[cfg_attr(not(debug_assertions), inline(always))]
    #[allow(unsafe_code)]
    unsafe fn register(
        self,
        cell: NonNull<Base>,
        vtable: &CellVTable,
    ) -> Result<Started, SpawnError> {
        let Self {
            services,
            parent,
            owner,
            #[cfg(feature = "cluster")]
            grant,
            slot,
            reactivation,
            is_told,
            begins,
            started,
        } = self;
        // SAFETY: guaranteed by the caller.
        let base = unsafe { cell.as_ref() };
        // SAFETY: the cell keeps its `Home` alive.
        let services = unsafe { services.as_ref() };
        if let Some(owner) = owner {
            base.set_owner(owner);
        }
        if let Some(slot) = reactivation {
            base.set_activation_slot(slot);
        }
        #[cfg(feature = "cluster")]
        if let Some(grant) = grant {
            base.set_grant(grant);
        }
        // SAFETY: guaranteed by the caller.
        let kept = unsafe { AnyRef::from_base(cell) };
        if !take_in(services, parent, (base, is_told), kept) {
            // SAFETY: the cell is new, and the caller holds the only reference to it.
            unsafe { cell::abort(cell) };
            return Err(SpawnError::Stopping);
        }
        // SAFETY: the caller's count keeps the cell alive.
        let new_reference = || unsafe { AnyRef::borrow(cell) };
        if let Some(slot) = slot {
            *slot.current().lock() = Some(new_reference());
        }
        if !vtable.has_startup {
            if let Some(path) = base.named() {
                services.publish(path, new_reference());
            }
            if is_told {
                base.event(|path, uid| Lifecycle::Started { path, uid });
            }
        }
        #[cfg(feature = "cluster")]
        if base
            .owner()
            .is_some_and(|owner| owner.subscribers().is_some())
        {
            let subscribed = cell::HostedMessage::Subscribed;
            new_reference().send_system(cell::SystemMessage::Hosted(subscribed));
        }
        if begins {
            // SAFETY: the cell was created open, so this is its one claim.
            let claim = unsafe { Runnable::claim(cell.cast()) };
            // SAFETY: the caller's count keeps the cell alive.
            unsafe { claim.schedule_newborn() };
        }
        Ok(started)
    }
}

/// Registers a new actor with its parent or the system. Returns `false` if the system is stopping.
#[inline]
fn take_in(
    services: &dyn Services,
    above: Option<&Ctx>,
    (child, is_told): (&Base, bool),
    actor: AnyRef,
) -> bool {
    let Some(parent) = above.map(Ctx::base) else {
        return services.adopt(actor);
    };
    services.tally(child.uid, Tally::ChildSpawned);
    parent.add_child(actor);
    if is_told {
        child.event(|path, uid| Lifecycle::ChildSpawned {
            path,
            uid,
            parent: parent.path(),
        });
    }
    true
}

/// Returns the default `Home` for children, which do not share a pinned parent's thread.
pub(super) fn around(parent: &Ctx) -> &Arc<Home> {
    let home = parent.base().home();
    home.pinned.as_ref().map_or(home, |pinned| &pinned.around)
}
