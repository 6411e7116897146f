//! Async handlers and hooks that take the actor by `&self`: while one of them waits, its future goes from thread to thread, and all of
//! these read the state.
//!
//! What rustc says of a state that cannot be shared speaks of the future, and of an `.await` that may not be there. So generated
//! code asks for the handler's slot by a [`ShareProbe`]: rustc prefers the method that the probe itself has for a state that is
//! `Sync`, and finds for all others that of [`NotShared`], which says what to write instead.

use std::future::Future;
use std::marker::PhantomData;

use crate::actor::cell::{HookSlot, Slot, Step};
use crate::actor::error::StartError;

/// Gives the slot of a handler that borrows an `A` by `&self`.
#[derive(Debug)]
pub struct ShareProbe<A>(PhantomData<fn() -> A>);

impl<A> ShareProbe<A> {
    /// The question.
    pub const NEW: Self = Self(PhantomData);
}

impl<A: Send> ShareProbe<A> {
    /// The slot as it is, for a handler that has the actor for itself.
    #[inline(always)]
    pub fn slot_mut<S>(self, slot: S) -> S {
        slot
    }
}

impl<A: Sync> ShareProbe<A> {
    /// The slot as it is.
    #[inline(always)]
    pub fn slot<S>(self, slot: S) -> S {
        slot
    }
}

/// Every type that is `Sync`; only for what rustc says of the others.
#[diagnostic::on_unimplemented(
    message = "an async handler cannot borrow `{Self}` by `&self`: threads cannot share it, since it is not `Sync`",
    label = "write `&mut self`",
    note = "an actor handles one message after the other, so `&mut self` keeps nobody waiting who would not wait anyway"
)]
pub trait SharedState {}

#[diagnostic::do_not_recommend]
impl<A: Sync> SharedState for A {}

/// What a probe of a state that is `Send` and not `Sync` gives. Generated code has the trait in scope.
pub trait NotShared<A>: Sized {
    /// A place in which nothing ever runs: there is an error.
    fn slot<S>(self, slot: S) -> Refused<S>
    where
        A: SharedState,
    {
        Refused(slot)
    }
}

impl<A: Send> NotShared<A> for ShareProbe<A> {}

/// What every other probe gives: of a state that cannot even leave its thread, that is said once, where it becomes an actor. Generated
/// code has the trait in scope.
pub trait NotMoved: Sized {
    /// A place in which nothing ever runs: there is an error.
    fn slot<S>(self, slot: S) -> Refused<S> {
        Refused(slot)
    }

    /// The same for a handler that has the actor for itself.
    fn slot_mut<S>(self, slot: S) -> Refused<S> {
        Refused(slot)
    }
}

impl<A> NotMoved for &ShareProbe<A> {}

/// Takes futures that are not `Send`, so that rustc has nothing to add.
#[derive(Debug)]
pub struct Refused<S>(S);

impl<'a> Refused<Slot<'a>> {
    /// As [`Slot::run_on_any_thread`].
    pub fn run_on_any_thread<F: Future<Output = ()>>(self, _: F) -> Step<'a> {
        self.0.done()
    }
}

impl<'a> Refused<HookSlot<'a>> {
    /// As [`HookSlot::run_on_any_thread`].
    pub fn run_on_any_thread<F>(self, _: F) -> Step<'a>
    where
        F: Future<Output = Result<(), StartError>>,
    {
        self.0.done(Ok(()))
    }
}
