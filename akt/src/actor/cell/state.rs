//! The state of an actor in its cell: an option whose flag lies elsewhere.
//!
//! An `Option` of most states has a word of its own to say whether there is one. The engine has a byte to spare for that, and
//! the word would make cells of many actors 64 bytes larger.
//!
//! # Soundness
//!
//! [`Present`] says whether the place holds a state. The two lie in one body, are reached by the owner of the actor only, and are
//! written together by [`State::put`] and [`State::take`]; these and [`State::get`] are unsafe, since they trust the caller to
//! bring the flag of the same cell. A cell is freed after its last turn, which takes the state out: no state is left behind.

use std::mem::MaybeUninit;

/// Whether a cell has its state.
pub(super) struct Present(bool);

/// The place of the state.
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
