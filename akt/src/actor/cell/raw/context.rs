//! Lets a handler's context reach the parts of its cell that the turn uses too.
//!
//! # Soundness
//!
//! The cell must be the context's own, which [`Ctx::base_ptr`] checks. No other reference to
//! `engine`, `extras` or the session may exist: a turn's references borrow its [`Claim`](super::Claim), so they
//! have ended when it lends out the context or polls a future. The result borrows the context, so
//! it cannot be obtained twice.
//!
//! A future must not keep the result across an `.await`, because the turn uses these fields while the
//! future is parked. The result is a [`Lent`], which is not `Send`, so such a future does not compile.

use std::marker::PhantomData;
use std::ops::{Deref, DerefMut};

use super::body_of;
use super::session::session_of;
use crate::actor::cell::hosted::steps::Session;
use crate::actor::cell::{Engine, OwnedExtras};
use crate::actor::context::Ctx;

/// A borrow of a part of the cell that a future cannot keep across an `.await`.
pub(crate) struct Lent<'a, T> {
    part: &'a mut T,
    not_send: PhantomData<*const ()>,
}

impl<'a, T> Lent<'a, T> {
    fn new(part: &'a mut T) -> Self {
        Self {
            part,
            not_send: PhantomData,
        }
    }

    /// Narrows the borrow to a field.
    pub(in crate::actor::cell) fn map<U>(self, field: fn(&mut T) -> &mut U) -> Lent<'a, U> {
        Lent::new(field(self.part))
    }
}

impl<T> Deref for Lent<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.part
    }
}

impl<T> DerefMut for Lent<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        self.part
    }
}

#[allow(unsafe_code)]
impl<A> Ctx<A> {
    /// The parts of this context's cell that belong to the actor's engine.
    pub(in crate::actor::cell) fn extras_of_cell(
        &mut self,
    ) -> (Lent<'_, Engine>, Lent<'_, OwnedExtras>) {
        // SAFETY: the context is stored in this cell.
        let body = unsafe { body_of(self.base_ptr()) };
        // SAFETY: the turn ends its engine borrows before passing out the context, and the engine
        // is disjoint from the state and context.
        let engine = unsafe { &mut (*body).engine };
        // SAFETY: as for the engine, and the two fields are disjoint.
        let extras = unsafe { &mut (*body).extras };
        (Lent::new(engine), Lent::new(extras.get_or_insert_default()))
    }

    /// Returns `None` if the actor is not durable.
    pub(in crate::actor::cell) fn session_of_cell(&mut self) -> Option<Lent<'_, Option<Session>>> {
        // SAFETY: as in `extras_of_cell`.
        let mut place = unsafe { session_of(self.base_ptr()) }?;
        // SAFETY: as for the engine there.
        Some(Lent::new(unsafe { place.as_mut() }))
    }

    /// Returns a copy of the context that the current message came with.
    pub(crate) fn message_context(&self) -> Option<crate::actor::MessageContext> {
        // SAFETY: as in `extras_of_cell`.
        let body = unsafe { body_of(self.base_ptr()) };
        // SAFETY: as in `extras_of_cell`. The borrow ends here.
        let extras = unsafe { &(*body).extras };
        extras.as_ref()?.context.clone()
    }

    /// Returns the index of the behavior state.
    pub(crate) fn state_index(&self) -> u8 {
        // SAFETY: as in `extras_of_cell`.
        let body = unsafe { body_of(self.base_ptr()) };
        // SAFETY: it is written only through `&mut Ctx` or by a turn while the context is not
        // borrowed, and `&self` excludes both.
        unsafe { (*body).engine.state }
    }
}
