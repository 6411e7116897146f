//! Storage for the actor's state: an `Option` whose discriminant is stored separately.
//!
//! For most states, `Option` would add a word, which would grow many cells by 64 bytes. The engine
//! has a spare byte for the flag.
//!
//! # Soundness
//!
//! [`Present`] records whether the slot is initialized. Both are in the same body, are accessed
//! only by the actor's owner, and are updated together by [`State::put`] and [`State::take`]. These
//! and [`State::get`] are unsafe because the caller must pass the flag of the same cell. The last
//! turn takes the state out before the cell is freed, so it does not leak.

use std::mem::MaybeUninit;

/// Whether a cell has its state.
pub(super) struct Present(bool);

/// A possibly uninitialized slot for the state.
pub(super) struct State<A>(MaybeUninit<A>);

#[allow(unsafe_code)]
impl<A> State<A> {
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn new(actor: A) -> (Self, Present) {
        (Self(MaybeUninit::new(actor)), Present(true))
    }

    /// The state, if there is one.
    ///
    /// # Safety
    /// `present` is the flag of this place.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) unsafe fn get(&mut self, present: &Present) -> Option<&mut A> {
        // SAFETY: the flag says that there is a state.
        present.0.then(|| unsafe { self.0.assume_init_mut() })
    }

    /// Puts a state into the empty place.
    ///
    /// # Safety
    /// As for [`State::get`].
    pub(super) unsafe fn put(&mut self, present: &mut Present, actor: A) {
        debug_assert!(!present.0, "the old state was taken out before");
        self.0.write(actor);
        present.0 = true;
    }

    /// Takes the state out, if there is one.
    ///
    /// # Safety
    /// As for [`State::get`].
    pub(super) unsafe fn take(&mut self, present: &mut Present) -> Option<A> {
        // SAFETY: the flag says that there is a state, and from now on that there is none.
        std::mem::take(&mut present.0).then(|| unsafe { self.0.assume_init_read() })
    }
}
