//! How a node writes its messages for another one that may know their protocol in another version.

use std::sync::Arc;

use crate::wire::{Encoding, MethodId};

/// How the methods of a protocol are called, and their messages written, for one receiver.
#[derive(Debug, Clone)]
pub(crate) enum MethodMap {
    /// All by the names that they have here, in one form.
    All(Encoding),
    /// The same, as rkyv's bytes, but for these.
    Except(Arc<[Way]>),
}

/// The way of one method that is not the same on both nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Way {
    pub(crate) ours: MethodId,
    /// What it is called there.
    pub(crate) theirs: MethodId,
    pub(crate) form: Encoding,
}

impl MethodMap {
    /// Both nodes know the protocol alike.
    pub(crate) const ALIKE: Self = Self::All(Encoding::Archived);

    /// What a method of ours is called there, and how its message is written.
    #[inline]
    pub(crate) fn of(&self, method: MethodId) -> (MethodId, Encoding) {
        match self {
            Self::All(form) => (method, *form),
            Self::Except(method_map) => method_map
                .iter()
                .find(|way| way.ours == method)
                .map_or((method, Encoding::Archived), |way| (way.theirs, way.form)),
        }
    }
}

/// A form as the header of a call says it. The numbers never change.
pub(crate) fn form_code(form: Encoding) -> u32 {
    match form {
        Encoding::Archived => 0,
        Encoding::Named => 1,
    }
}

/// What a later release may call otherwise cannot be read as either, which the reader of the body finds out.
pub(crate) fn form_of(code: u32) -> Encoding {
    if code == 0 {
        Encoding::Archived
    } else {
        Encoding::Named
    }
}
