//! Takes the changes of an aborted transaction or a lost claim out of the stored fields.

use super::FieldCodec;
use crate::actor::step::Undone;
use crate::actor::step::saved_fields::{FieldClones, SavedFields};
use crate::actor::{StoreError, StoredState};
use crate::persistence::records::format::{self, StateCopy, rejected};
use crate::persistence::snapshot::Carried;
use crate::wire::inspect::Composite;

/// The entity before a step changed its fields.
pub(crate) struct Undo {
    /// `None` if they cannot be encoded.
    fields: Option<StateCopy>,
    /// Empty unless a codec may have left data out of `fields`.
    clones: FieldClones,
    carried: Carried,
}

impl Undo {
    pub(in crate::persistence) fn new(fields: Option<StateCopy>, carried: Carried) -> Box<Self> {
        Box::new(Self {
            fields,
            clones: FieldClones::default(),
            carried,
        })
    }

    pub(crate) fn size(&self) -> usize {
        self.fields.as_ref().map_or(0, |copy| copy.encoded.len())
    }
}

impl FieldCodec<'_> {
    pub(super) fn save(&self, fields: &dyn StoredState) -> Box<Undo> {
        let copy = format::copy_state(fields).ok();
        let has_coded_value = copy.as_ref().is_some_and(|copy| copy.has_coded_value);
        let mut undo = Undo::new(copy, self.carried.lock().clone());
        if has_coded_value {
            fields.clone_fields(&mut undo.clones);
        }
        undo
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
        let state = Composite::parse(format::payload(&saved.encoded).map_err(rejected)?);
        let state = state.ok_or_else(|| rejected("the copy of the state is malformed"))?;

        let mut saved_fields = SavedFields::new(state.fields, undo.clones, &saved.refusals);
        fields.restore_fields(&mut saved_fields).map_err(rejected)?;
        *self.carried.lock() = undo.carried;
        Ok(Undone::InPlace)
    }
}
