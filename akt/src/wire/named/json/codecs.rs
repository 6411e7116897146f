//! Decides whether the stored output of a codec may be shown.
//!
//! Its bytes have no marks, so they are shown only if the current type reads all of them, and writes no
//! hidden field for them.

use crate::base::exposure::Exposure;
use crate::wire::WireType;
use crate::wire::redaction::{Examine, hidden_field_in_codec};

/// The codecs in one field, apart from those in the fields of its messages.
#[derive(Debug, Default, Clone)]
pub(crate) enum Codecs {
    #[default]
    None,
    /// A coded type, also inside options, lists and boxes.
    One {
        /// Its description has a hidden field.
        has_hidden_field: bool,
        examine: Option<Examine>,
    },
    /// Those of each element of a tuple, or of the key and the value of a map.
    Parts(Vec<Self>),
}

impl Codecs {
    pub(super) fn of(ty: WireType) -> Self {
        let outline = ty.outline();
        if outline.is_coded {
            return Self::One {
                has_hidden_field: hidden_field_in_codec(&outline).is_some(),
                examine: outline.secrets.examine,
            };
        }
        match outline.parts.as_slice() {
            _ if outline.is_message => Self::None,
            [] => Self::None,
            [inner] if outline.name != "tuple" => Self::of(*inner),
            parts => Self::Parts(parts.iter().copied().map(Self::of).collect()),
        }
    }

    /// Returns `None` if the type has no such part.
    pub(super) fn part(&self, index: usize) -> Option<&Self> {
        match self {
            Self::Parts(parts) => parts.get(index),
            Self::None | Self::One { .. } => None,
        }
    }

    /// Returns `true` unless `bytes` are known to have no hidden field. This runs the user's codec, so an
    /// enclosing `exposure_of` learns what it finds.
    pub(super) fn may_be_secret(&self, bytes: &[u8]) -> bool {
        match self {
            Self::None => false,
            Self::One {
                has_hidden_field,
                examine,
            } => {
                // An address has no examiner.
                let is_clear = examine.is_none_or(|examine| examine(bytes) == Some(Exposure::None));
                *has_hidden_field || !is_clear
            }
            Self::Parts(parts) => parts.iter().any(|part| part.may_be_secret(bytes)),
        }
    }
}
