//! Helpers that generated code calls for messages with a context.
//!
//! Most messages have no context, so these are not inlined where that would enlarge the common
//! path.

use crate::actor::call::message_context::MessageContext;
use crate::actor::cell::{Slot, Step};
use crate::actor::context::Ctx;
use crate::actor::message::Accepts;
use crate::actor::traits::Actor;

/// A message and its context.
type Carried<P> = (P, Box<MessageContext>);

/// Dispatches a message and ignores its context. The cell detaches contexts first, so only direct
/// callers of `dispatch` reach this.
#[inline(never)]
pub fn dispatch_carried<'a, A: Actor>(
    actor: &'a mut A,
    (message, context): Carried<A::Protocol>,
    ctx: &'a mut Ctx<A>,
    slot: Slot<'a>,
) -> Step<'a> {
    drop(context);
    actor.dispatch(message, ctx, slot)
}

/// Applies [`Accepts::unwrap`] to the inner message.
///
/// # Errors
/// Returns the value with its context if it is a different message.
pub fn unwrap_carried<P: Accepts<M>, M>((message, context): Carried<P>) -> Result<M, P> {
    message.unwrap().map_err(|other| other.carry(context))
}
