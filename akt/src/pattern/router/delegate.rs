//! Lets a pool's supervisor stand for the pool in lookups and on other nodes.

use std::any::{Any, TypeId};
use std::mem::take;
use std::sync::{Arc, Weak};

use crate::actor::call::message_context::Scope;
use crate::actor::cell::CellVTable;
use crate::actor::protocol::facet::by_messages;
use crate::actor::refs::target::Delegate;
use crate::actor::remoting::codec::decode_into;
use crate::actor::reply::refused;
use crate::actor::{
    Actor, ActorRef, AnyRef, DeadLetter, DeadLetterReason, InboundCall, Insistence, Protocol,
    RefTarget, SendFault, StopKind, Unsent,
};
use crate::base::panic::contain;
use crate::pattern::router::supervisor::Work;
use crate::pattern::router::target::{Core, Refused, Target};

/// The reference is weak, because the router owns its supervisor.
pub(super) struct PoolDelegate<A: Actor>(Weak<Core<A::Protocol>>);

impl<A: Actor> PoolDelegate<A> {
    pub(super) fn install(core: &Arc<Core<A::Protocol>>, supervisor: &ActorRef<Work>) {
        if let Some(supervisor) = supervisor.local() {
            let supervisor = core.supervisor.get_or_init(|| supervisor);
            supervisor
                .base()
                .set_delegate(Arc::new(Self(Arc::downgrade(core))));
        }
    }

    fn target(&self) -> Option<Target<A::Protocol>> {
        let core = self.0.upgrade()?;
        Some(Target { core, hash: None })
    }

    /// The pool cannot wait for a routee, so a committed tell exceeds a full mailbox at once.
    fn fan_out_committed(target: &Target<A::Protocol>, mut call: InboundCall, supervisor: &AnyRef) {
        let charges = call.extras.as_mut().map(|extras| take(&mut extras.charges));
        Insistence::Exceeds.apply(|| Self::fan_out(target, call, supervisor));

        // The call counts toward its sender's backlog until all routees have taken it, which limits the excess.
        if let Some(charges) = charges.filter(|charges| !charges.is_empty()) {
            let charges = Arc::new(charges);
            let table = target.core.tables.load();
            for routee in table.routees.iter().filter_map(|it| it.actor.local()) {
                let charges = Arc::clone(&charges);
                drop(routee.hand_over_inbound(InboundCall::marker(move || drop(charges))));
            }
        }
    }

    fn fan_out(target: &Target<A::Protocol>, call: InboundCall, supervisor: &AnyRef) {
        // The routees' call hooks must see the original caller.
        let _scope = Scope::enter(call.context_with_origin(true));
        let mut message = None::<A::Protocol>;
        decode_into(&mut message, call, supervisor.base());
        if let Some(Err(Unsent { fault, message })) = message.map(|it| target.deliver(it)) {
            let reason = DeadLetterReason::Refused;
            let letter =
                DeadLetter::new(target.path(), target.identity(), message.method(), reason);
            if !refused(fault.into(), || drop(message)) {
                target.core.system.note_dead_letter(letter);
            }
        }
    }
}

impl<A: Actor> Delegate for PoolDelegate<A> {
    fn interface(&self) -> &'static CellVTable {
        CellVTable::of::<A>()
    }

    fn facet(&self, messages: TypeId) -> Option<Box<dyn Any + Send>> {
        by_messages(&ActorRef::from_target(Arc::new(self.target()?)), messages)
    }

    fn deliver(
        &self,
        supervisor: &AnyRef,
        call: InboundCall,
    ) -> Result<(), (SendFault, InboundCall)> {
        let open = self.target().filter(|it| !it.core.tables.load().closed);
        let Some((target, mailbox)) = open.zip(supervisor.downcast::<Work>()) else {
            return Err((SendFault::Stopped, call));
        };
        if target.core.tables.routing().copies() {
            // Only a decoded message can be copied, and a connection's reader must not decode.
            let supervisor = supervisor.clone();
            let _ = mailbox.deliver_or_note(Work::Do(Box::new(move |_| {
                contain(|| {
                    if call.is_committed {
                        Self::fan_out_committed(&target, call, &supervisor);
                    } else {
                        Self::fan_out(&target, call, &supervisor);
                    }
                });
            })));
            return Ok(());
        }
        let (message, keyed) = target.by_key(A::Protocol::from_inbound(Box::new(call)));
        let target = keyed.unwrap_or(target);
        let Err(Refused { unsent, full }) = target.one(&target.core.tables.load(), message) else {
            return Ok(());
        };
        // If the protocol cannot return a rejected call, dropping it fails the ask.
        let Ok(call) = unsent.message.into_inbound() else {
            return Ok(());
        };
        match full.and_then(|routee| routee.actor.local()) {
            // Its mailbox decides whether the sender is paused.
            Some(routee) => routee.deliver_inbound(*call),
            None => Err((unsent.fault, *call)),
        }
    }

    fn stop(&self, how: StopKind) {
        let Some(core) = self.0.upgrade() else {
            return;
        };
        let mailbox = core.supervisor.get().and_then(AnyRef::downcast::<Work>);
        match mailbox.filter(|_| how == StopKind::Drain && core.tables.routing().copies()) {
            // The sender's earlier calls may still be in this mailbox.
            Some(mailbox) => {
                let _ = mailbox.deliver_or_note(Work::Do(Box::new(move |_| core.end(how))));
            }
            None => core.end(how),
        }
    }
}
