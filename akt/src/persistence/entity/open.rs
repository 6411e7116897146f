//! The step that is running.

use bytes::Bytes;

use super::changes::Changes;
use super::indexes::IndexedValues;
use super::keys::Counter;
use super::stash::ReplyUse;
use super::transaction::Joined;
use crate::actor::StoreError;
use crate::actor::durable::output::ClaimOutcome;
use crate::actor::undo::UndoFlag;
use crate::base::limits::DURABLE_PENDING_BYTES;
use crate::persistence::store::Record;

/// The effects of the running step.
#[derive(Default)]
pub(super) struct Open {
    pub(super) changes: Changes,
    /// If the step deletes the state, the number of events that it had emitted by then.
    pub(super) deleted_after: Option<usize>,
    pub(super) is_start_hook: bool,
    /// The start hooks run again after an abort, only for the transient fields.
    pub(super) is_rebuild: bool,
    /// No other step may run until this one is written.
    pub(super) blocks_next: bool,
    pub(super) error: Option<StoreError>,
    /// `error` is that of a read, so the handler cannot continue.
    pub(super) has_failed_read: bool,
    pub(super) before: Option<Bytes>,
    /// The indexed values before the step.
    pub(super) indexed: IndexedValues,
    /// Set if the step may claim a unique value outside of a transaction.
    pub(super) claim: Option<UndoFlag>,
    /// Set if a reply depends on that claim.
    pub(super) claim_outcome: Option<ClaimOutcome>,
    /// The due record that the step handles.
    pub(super) record: Option<Box<Record>>,
    /// Why no handler took that record.
    pub(super) refusal: Option<String>,
    pub(super) reply: ReplyUse,
    /// The entity's counter, if the step adds an idempotency key.
    pub(super) counter: Option<Counter>,
    pub(super) transaction: Option<Box<Joined>>,
}

impl Open {
    pub(super) fn is_empty(&self) -> bool {
        matches!(
                    self,
                    Self {
                        changes,
                        deleted_after: None,
                        is_start_hook: false,
        is_rebuild: false,
                        blocks_next: false,
                        error: None,
                        has_failed_read: false,
                        before: None,
                        indexed,
                        claim: None,
                        claim_outcome: None,
                        record: None,
                        refusal: None,
                        reply: ReplyUse::Held,
                        counter: None,
                        transaction: None,
                    } if changes.is_empty() && indexed.is_empty()
                )
    }

    pub(super) fn can_be_undone(&self) -> bool {
        self.transaction.is_some() || self.claim.is_some()
    }

    /// Returns the value of a change, unless it or an earlier one fails the step.
    pub(super) fn accept<T>(&mut self, change: Result<T, StoreError>) -> Option<T> {
        match change {
            _ if self.error.is_some() => {}
            Ok(_) if self.changes.bytes > DURABLE_PENDING_BYTES => {
                let detail = format!(
                    "one handler's events and messages exceed {DURABLE_PENDING_BYTES} bytes"
                );
                self.error = Some(StoreError::too_large(detail));
            }
            Ok(value) => return Some(value),
            Err(error) => self.error = Some(error),
        }
        None
    }
}
