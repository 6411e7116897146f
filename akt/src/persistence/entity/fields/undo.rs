//! Takes the changes of an aborted transaction or a lost claim out of the stored fields.

use bytes::Bytes;

use super::FieldCodec;
use crate::actor::step::Undone;
use crate::actor::{StoreError, StoredState};
use crate::persistence::entity::proto::ChangedBy;
use crate::persistence::records::format::{self, StateCopy, rejected};
use crate::persistence::snapshot::Carried;

/// The entity before a step changed its fields.
pub(crate) struct Undo {
    /// `None` if they cannot be encoded.
    fields: Option<StateCopy>,
    carried: Carried,
    cause: ChangedBy,
    pub(crate) discard: Discard,
}

/// What a handler's `Err` has discarded, besides any changes to the fields.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Discard {
    /// The step is undone by a transaction or a lost claim, if at all.
    None,
    OnlyFields,
    /// Events, records, messages or the deletion of the state.
    Effects,
}

/// Compares the fields with a copy. This encodes them, which runs user code.
pub(crate) fn is_unchanged(fields: &dyn StoredState, saved: &Bytes) -> bool {
    format::copy_state(fields).is_ok_and(|copy| copy.encoded == *saved)
}

impl Undo {
    pub(in crate::persistence) fn new(
        fields: Option<StateCopy>,
        carried: Carried,
        cause: ChangedBy,
    ) -> Box<Self> {
        Box::new(Self {
            fields,
            carried,
            cause,
            discard: Discard::None,
        })
    }

    /// Returns what undoes two successive steps.
    pub(crate) fn merge(earlier: Option<Box<Self>>, later: Option<Box<Self>>) -> Option<Box<Self>> {
        let Some(mut earlier) = earlier else {
            return later;
        };
        if let Some(later) = later {
            earlier.cause = earlier.cause.max(later.cause);
            earlier.discard = Discard::None;
        }
        Some(earlier)
    }

    /// Returns the copy of the fields, if a failed handler can have changed nothing but them.
    pub(crate) fn fields_if_nothing_else_changed(&self) -> Option<Bytes> {
        let copy = self.fields.as_ref()?;
        (self.discard == Discard::OnlyFields).then(|| copy.encoded.clone())
    }

    pub(crate) fn size(&self) -> usize {
        self.fields.as_ref().map_or(0, |copy| copy.encoded.len())
    }
}

impl FieldCodec<'_> {
    pub(super) fn save(&self, fields: &dyn StoredState, cause: ChangedBy) -> Box<Undo> {
        let copy = format::copy_state(fields).ok();
        Undo::new(copy, self.carried.lock().clone(), cause)
    }

    /// Returns how the actor is replaced, if restoring the stored fields may leave changes of the step in it.
    pub(crate) fn needs_new_instance(&self, undo: &Undo) -> Option<Undone> {
        let options = self.env.options;
        let has_coded_value = undo.fields.as_ref().is_some_and(|it| it.has_coded_value);
        let has_changed_transient =
            options.has_transient_fields && undo.cause == ChangedBy::MutableCode;
        (has_coded_value || has_changed_transient).then_some(Undone::NeedsRebuild)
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
        format::load_state(fields, &saved.encoded).map_err(rejected)?;
        *self.carried.lock() = undo.carried;
        Ok(Undone::InPlace)
    }
}
