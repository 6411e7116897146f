//! Lets a handler's context reach the parts of its cell that the turn uses too.
//!
//! # Soundness
//!
//! The cell must be the context's own, which [`Ctx::base_ptr`] checks. No other reference to
//! `engine` or `extras` may exist: a turn's references borrow its [`Claim`](super::Claim), so they
//! have ended when it lends out the context or polls a future. The result borrows the context, so
//! it cannot be obtained twice.
//!
//! A future must not keep the result across an `.await`, because the turn uses both fields while the
//! future is parked. Only this crate can obtain it.

use super::body_of;
use crate::actor::cell::{Engine, OwnedExtras};
use crate::actor::context::Ctx;

#[allow(unsafe_code)]
impl<A> Ctx<A> {
    /// The parts of this context's cell that belong to the actor's engine.
    pub(in crate::actor::cell) fn extras_of_cell(&mut self) -> (&mut Engine, &mut OwnedExtras) {
        // SAFETY: the context is stored in this cell.
        let body = unsafe { body_of(self.base_ptr()) };
        // SAFETY: the turn ends its engine borrows before passing out the context, and the engine
        // is disjoint from the state and context.
        let engine = unsafe { &mut (*body).engine };
        // SAFETY: as for the engine, and the two fields are disjoint.
        let extras = unsafe { &mut (*body).extras };
        (engine, extras.get_or_insert_default())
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
