//! Decides whether the stored output of a codec may be shown.
//!
//! Its bytes have no marks, so they are shown only if the current type reads all of them, and writes no
//! hidden field for them.

use crate::base::exposure::Exposure;
use crate::wire::WireType;
use crate::wire::redaction::{Examine, hidden_field_in_codec};

/// The codecs in one field, apart from those in the fields of its messages.
#[derive(Debug, Default, Clone)]
pub(crate) struct Codecs {
    /// The description of one of them has a hidden field.
    has_hidden_field: bool,
    examiners: Vec<Examine>,
}

impl Codecs {
    pub(super) fn of(ty: WireType) -> Self {
        let mut codecs = Self::default();
        let mut pending = vec![ty];
        while let Some(ty) = pending.pop() {
            let outline = ty.outline();
            if outline.is_coded {
                codecs.has_hidden_field |= hidden_field_in_codec(&outline).is_some();
                codecs.examiners.extend(outline.secrets.examine);
            } else if !outline.is_message {
                pending.extend(&outline.parts);
            }
        }
        codecs
    }

    /// Returns `true` unless `bytes` are known to have no hidden field. This runs the user's codecs, so an
    /// enclosing `exposure_of` learns what they find.
    pub(super) fn may_be_secret(&self, bytes: &[u8]) -> bool {
        let found = self.examiners.iter().filter_map(|examine| examine(bytes));
        let is_clear = match found.max() {
            Some(exposure) => exposure == Exposure::None,
            // An address has no examiner.
            None => self.examiners.is_empty(),
        };
        self.has_hidden_field || !is_clear
    }
}
