//! The type-erased operations of a durable actor.

use std::any::Any;

use crate::actor::cell::message::{AnyMessage, downcast};
use crate::actor::cell::vtable::{actor, wrong_actor};
use crate::actor::step::methods::MethodTable;
use crate::actor::step::ticket::Ticket;
use crate::actor::step::undo_check::UndoCheck;
use crate::actor::step::{Open, StoredState};
use crate::actor::{Actor, HandlerOptions, InboundCall, Protocol, WireProtocol};

/// The operations that only durable actors need.
pub(in crate::actor::cell) struct DurableVTable {
    pub(super) open: Open,
    pub(super) has_abort_hook: bool,
    #[cfg(feature = "cluster")]
    pub(in crate::actor::cell::hosted) has_transient_fields: bool,
    pub(super) undo_check: Option<UndoCheck>,
    pub(super) methods: MethodTable,
    pub(super) stored: fn(&mut dyn Any) -> &mut dyn StoredState,
    /// Makes the reply wait for the step, if one is given. Returns whether the handler takes `&self`.
    pub(super) admit: fn(&mut dyn AnyMessage, Option<&Ticket>) -> bool,
    /// Returns whether the handler can return an error with the status 500 or 503.
    pub(super) may_fail: fn(&mut dyn AnyMessage) -> bool,
    pub(super) options: fn(InboundCall) -> Option<HandlerOptions>,
    /// Returns the name of the handler, unless it is safe to repeat.
    pub(super) changing_method: fn(&mut dyn AnyMessage) -> Option<&'static str>,
    /// Like `changing_method`, for a plain call that it decodes and drops.
    pub(super) changing_call: fn(InboundCall) -> Option<&'static str>,
}

impl DurableVTable {
    pub(in crate::actor::cell) const fn of<A: Actor>() -> Option<Self> {
        let Some(durability) = A::DURABILITY else {
            return None;
        };
        assert!(
            A::HAS_ABORT || !durability.has_unique_index || durability.caches.is_empty(),
            "a write that loses a unique value is undone, which does not restore `#[transient]` fields; mark them \
             `#[transient(keep)]`, or repair them in an `#[on(abort)]` hook; see akt::docs::errors#akt0105"
        );
        Some(Self {
            undo_check: UndoCheck::of::<A>(),
            open: durability.open,
            has_abort_hook: A::HAS_ABORT,
            #[cfg(feature = "cluster")]
            has_transient_fields: durability.has_transient_fields,
            methods: MethodTable::of::<A::Protocol>(),
            stored: stored::<A>,
            admit: admit::<A::Protocol>,
            may_fail: may_fail::<A::Protocol>,
            options: |call| Some(A::Protocol::decode(call).ok()?.manner()),
            changing_method: |message| changing(downcast::<A::Protocol>(message).as_ref()?),
            changing_call: |call| changing(&A::Protocol::decode(call).ok()?),
        })
    }
}

fn stored<A: Actor>(state: &mut dyn Any) -> &mut dyn StoredState {
    match A::DURABILITY {
        Some(durability) => (durability.state)(actor(state)),
        None => wrong_actor(),
    }
}

fn admit<P: Protocol>(message: &mut dyn AnyMessage, ticket: Option<&Ticket>) -> bool {
    downcast::<P>(message).as_mut().is_some_and(|message| {
        ticket.inspect(|ticket| message.gate_reply(ticket));
        message.is_read_only()
    })
}

fn changing<P: Protocol>(message: &P) -> Option<&'static str> {
    let is_repeatable = message.is_special() || message.only_reads() || message.is_idempotent();
    (!is_repeatable).then(|| message.method())
}

fn may_fail<P: Protocol>(message: &mut dyn AnyMessage) -> bool {
    let message = downcast::<P>(message).as_mut();
    message.is_some_and(|message| {
        message
            .failing_reply()
            .is_some_and(|reply| reply.may_fail(|| true))
    })
}
