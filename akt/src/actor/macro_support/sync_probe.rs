//! Diagnostics for async handlers and hooks that take `&self`.
//!
//! Their futures move between threads, so the state must be `Sync`. rustc's own error blames the
//! future and an `.await` that may not exist. Generated code therefore gets the slot through a
//! [`ShareProbe`]. A `Sync` state resolves to the inherent method, and others resolve to
//! [`NotShared`], whose error suggests the fix.

use std::future::Future;
use std::marker::PhantomData;

use crate::actor::cell::{HookSlot, Slot, Step};
use crate::actor::error::StartError;

/// Gives the slot of a handler that borrows an `A` by `&self`.
#[derive(Debug)]
pub struct ShareProbe<A>(PhantomData<fn() -> A>);

impl<A> ShareProbe<A> {
    /// The probe value.
    pub const NEW: Self = Self(PhantomData);
}

impl<A: Send> ShareProbe<A> {
    /// Returns the slot unchanged, for a `&mut self` handler.
    #[inline(always)]
    pub fn slot_mut<S>(self, slot: S) -> S {
        slot
    }
}

impl<A: Sync> ShareProbe<A> {
    /// Returns the slot unchanged.
    #[inline(always)]
    pub fn slot<S>(self, slot: S) -> S {
        slot
    }
}

/// A `Sync` bound with a custom diagnostic.
#[diagnostic::on_unimplemented(
    message = "an async handler cannot take `&self` because `{Self}` is not `Sync`",
    label = "write `&mut self`",
    note = "an actor handles one message at a time, so `&mut self` does not reduce concurrency"
)]
pub trait SharedState {}

#[diagnostic::do_not_recommend]
impl<A: Sync> SharedState for A {}

/// The fallback for a state that is `Send` but not `Sync`. Generated code imports it.
pub trait NotShared<A>: Sized {
    /// Returns a placeholder slot for code that fails to compile.
    fn slot<S>(self, slot: S) -> Refused<S>
    where
        A: SharedState,
    {
        Refused(slot)
    }
}

impl<A: Send> NotShared<A> for ShareProbe<A> {}

/// The fallback for a state that is not `Send`, which the actor's declaration already reports.
/// Generated code imports it.
pub trait NotMoved: Sized {
    /// Returns a placeholder slot for code that fails to compile.
    fn slot<S>(self, slot: S) -> Refused<S> {
        Refused(slot)
    }

    /// Returns a placeholder slot for a `&mut self` handler.
    fn slot_mut<S>(self, slot: S) -> Refused<S> {
        Refused(slot)
    }
}

impl<A> NotMoved for &ShareProbe<A> {}

/// Accepts non-`Send` futures to suppress follow-up errors.
#[derive(Debug)]
pub struct Refused<S>(S);

impl<'a, N: crate::actor::HandlerName> Refused<Slot<'a, N>> {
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
