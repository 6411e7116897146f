//! Per-peer method IDs and encodings, for peers that may run a different protocol version.

use std::sync::Arc;

use crate::wire::{Encoding, MethodId};

/// The method IDs and encodings to use for one receiver.
#[derive(Debug, Clone)]
pub(crate) enum MethodMap {
    /// All methods use their local IDs and the same encoding.
    All(Encoding),
    /// Methods use their local IDs and rkyv, except for those listed.
    Except(Arc<[Mapping]>),
}

/// The mapping for a method that differs between the nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Mapping {
    pub(crate) ours: MethodId,
    /// The peer's ID for the method.
    pub(crate) theirs: MethodId,
    pub(crate) form: Encoding,
}

impl MethodMap {
    /// Both nodes have the same version of the protocol.
    pub(crate) const ALIKE: Self = Self::All(Encoding::Archived);

    /// Returns the peer's ID and the encoding for a local method.
    #[inline]
    pub(crate) fn of(&self, method: MethodId) -> (MethodId, Encoding) {
        match self {
            Self::All(form) => (method, *form),
            Self::Except(method_map) => method_map
                .iter()
                .find(|mapping| mapping.ours == method)
                .map_or((method, Encoding::Archived), |mapping| {
                    (mapping.theirs, mapping.form)
                }),
        }
    }
}

/// Returns the stable header code for an encoding.
pub(crate) fn form_code(form: Encoding) -> u32 {
    match form {
        Encoding::Archived => 0,
        Encoding::Named => 1,
    }
}

/// Decodes a header code. An unknown encoding fails later, when the body is deserialized.
pub(crate) fn form_of(code: u32) -> Encoding {
    if code == 0 {
        Encoding::Archived
    } else {
        Encoding::Named
    }
}
