//! Traits that make rustc explain common mistakes.
//!
//! A method that users expect is declared in an impl whose bound never holds. Method resolution and
//! the overlap check both skip such an impl, so it cannot hide or conflict with a real method.
//! rustc shows the custom message only if the receiver is not borrowed. Otherwise it shows just the
//! trait, whose name therefore states the fix.
//!
//! rustc rejects an unsatisfied bound without generic parameters, hence the lifetimes.

use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};

use crate::actor::{AskError, Call, Factory};

/// Required by a reference's copy of each method that is not a handler.
#[diagnostic::on_unimplemented(
    message = "this method is not a handler, so it cannot be called through `{Self}`",
    label = "add `#[handler]` to the actor's method"
)]
pub trait AddHandlerAttributeToTheMethod<'a> {}

/// Required by a reference's `ask` and `tell`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` has a method for each handler, instead of `ask` and `tell`",
    label = "call the handler by its name",
    note = "ask with `account.deposit(5).await`, and tell with `account.deposit(5).tell()`"
)]
pub trait CallTheHandlerByItsName<'a> {}

/// Implemented by each `#[handlers]` block. The error for conflicting impls cannot be customized.
pub trait MergeHandlersBlocksIntoOne {}

/// Implemented for the marker type of each part in `#[handlers(parts(…))]`.
#[diagnostic::on_unimplemented(
    message = "the actor's main `#[handlers]` block does not list this part",
    label = "its handlers and hooks would never run",
    note = "add the part's path to that block, as in `#[handlers(parts(refunds::Refunds))]`"
)]
pub trait ListedPart {}

/// Asserts that a part is listed, so that the error points at its name.
#[derive(Debug)]
pub struct RequiresListed<P: ListedPart>(PhantomData<P>);

/// Required by the spawn options that need a factory.
#[diagnostic::on_unimplemented(
    message = "an actor that is spawned from a value cannot be created again",
    label = "this option needs a factory",
    note = "replace `spawn(value)` with `spawn_with(|| value)`"
)]
pub trait HasFactory {}

#[diagnostic::do_not_recommend]
impl<A> HasFactory for Factory<A> {}

/// Required to use a call as a future.
#[diagnostic::on_unimplemented(
    message = "a call is not a future until it is sent",
    label = "add `.into_future()` to the call",
    note = "that sends it at once, from the current `MessageContext`; if you do not need the reply, use `.tell()`"
)]
pub trait UseIntoFuture {}

#[doc(hidden)]
impl<P, T, E> Future for Call<'_, P, T, E>
where
    Self: UseIntoFuture,
{
    type Output = Result<T, AskError<E>>;

    fn poll(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Self::Output> {
        unreachable!("invariant: no call implements `UseIntoFuture`")
    }
}
