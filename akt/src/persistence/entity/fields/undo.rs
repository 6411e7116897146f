//! Takes the changes of an aborted transaction or a lost claim out of the stored fields.

use super::FieldCodec;
use crate::actor::step::Undone;
use crate::actor::{StoreError, StoredState};
use crate::persistence::records::format::{self, StateCopy, rejected};
use crate::persistence::snapshot::Carried;

/// The entity before a step changed its fields.
pub(crate) struct Undo {
    /// `None` if they cannot be encoded.
    fields: Option<StateCopy>,
    carried: Carried,
}

impl Undo {
    pub(in crate::persistence) fn new(fields: Option<StateCopy>, carried: Carried) -> Box<Self> {
        Box::new(Self { fields, carried })
    }

    pub(crate) fn size(&self) -> usize {
        self.fields.as_ref().map_or(0, |copy| copy.encoded.len())
    }
}

impl FieldCodec<'_> {
    pub(super) fn save(&self, fields: &dyn StoredState) -> Box<Undo> {
        Undo::new(format::copy_state(fields).ok(), self.carried.lock().clone())
    }

    pub(crate) fn restore(
        &self,
        fields: &mut dyn StoredState,
        undo: Option<Box<Undo>>,
    ) -> Result<Undone, StoreError> {
        let Some(undo) = undo else {
            return Ok(Undone::Unchanged);
        };
        let saved = undo
            .fields
            .ok_or_else(|| rejected("the state cannot be encoded"))?;
        // Most errors come before any change, and must not cost the fields their skipped data. A codec
        // can have such data at any depth.
        let keeps_skipped_data = !self.env.options.has_collections
            && format::copy_state(fields).is_ok_and(|copy| copy.encoded == saved.encoded);
        if !keeps_skipped_data {
            format::load_state(fields, &saved.encoded).map_err(rejected)?;
        }
        *self.carried.lock() = undo.carried;
        if saved.has_skipped_data && !keeps_skipped_data {
            return Ok(Undone::WithoutSkippedData);
        }
        Ok(Undone::InPlace)
    }
}
