//! Runs an entity's part in a transaction, between its state machine and the grain service.
//!
//! Once the handler has returned and the earlier steps are committed or queued, the grain service gets
//! the step as a [`Part`], and returns its [`Resolution`].
//!
//! No part is logged before the commit, so an entity that does not learn the outcome raises its epoch
//! and [reads its row](Part::find_outcome). It then either sees the commit, or has made it impossible
//! for every participant. An activation with memory repeats that load until the store replies.

pub(super) mod join;
mod part;
mod queue;

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::Shared;
use tokio::sync::oneshot;

#[cfg(feature = "cluster")]
pub(crate) use self::part::conflict;
pub(in crate::persistence) use self::queue::CommitQueue;
use super::Entity;
use super::driver::report_failed_write;
use super::driver::writes::WriteNotice;
use super::lock::Waits;
#[cfg(feature = "cluster")]
pub(crate) use super::proto::aborted;
use super::proto::{Key, NewPart, PartEnd, ReminderChanges, dependent_abort};
use crate::actor::call::origin::Origin;
use crate::actor::step::StepNumber;
use crate::actor::{AskFault, MessageContext, StoreError, StoreErrorKind};
use crate::base::limits::OUTAGE_REPLY_WAIT;
use crate::base::time;

/// What the grain service needs from the call that began a part.
pub(crate) struct Request {
    pub(crate) plan: Bytes,
    pub(crate) context: Option<MessageContext>,
    pub(crate) origin: Origin,
    /// The caller gets this once the part is resolved. If it is not set, the caller gets the fault
    /// of an abort, or else an empty reply.
    pub(crate) response: Arc<OnceLock<Bytes>>,
}

/// A step that waits for the outcome of its transaction.
pub(crate) struct Part {
    entity: Arc<Entity>,
    step: StepNumber,
    earlier: Option<Earlier>,
    pub(crate) request: Request,
    /// The handler's result in the named encoding.
    pub(crate) reply: Bytes,
    key: Option<Key>,
    /// The handler's changes have yet to be prepared.
    has_changes: bool,
    has_claims: bool,
    /// Set by [`prepare`](Self::prepare).
    prepared: Option<Prepared>,
    /// The entity has itself made sure that the prepared write is never committed.
    is_fenced: bool,
}

/// What becomes true of the entity if its write is committed.
struct Prepared {
    notice: WriteNotice,
    reminders: ReminderChanges,
    /// The write only holds a key or fences a message.
    is_unchanged: bool,
}

/// How a part ends.
pub(crate) enum Resolution {
    /// The transaction is committed, with the part's write if it prepared one.
    Committed,
    /// That write will never be committed.
    Aborted(AskFault),
    /// The store refused a write, or its outcome is unknown.
    Failed(StoreError),
}

/// The part whose uncommitted changes a handler has seen.
#[derive(Clone)]
struct Earlier {
    step: StepNumber,
    committed: Shared<oneshot::Receiver<()>>,
}

impl Earlier {
    /// Waits until the entity has applied the part's outcome, and fails unless that is a commit.
    async fn wait(&self) -> Result<(), StoreError> {
        self.committed.clone().await.map_err(|_| dependent_abort())
    }

    fn is_committed(&self) -> bool {
        matches!(self.committed.clone().now_or_never(), Some(Ok(())))
    }
}

/// A prepared part, as a coordinator on the same node sees it.
#[derive(Clone)]
pub(crate) struct LocalPart {
    entity: Arc<Entity>,
    step: StepNumber,
    earlier: Option<Earlier>,
    /// The size of its write, if a later part needs nothing from that but the fields and the counts.
    early_bytes: Option<usize>,
}

impl LocalPart {
    /// Returns `true` if `other` is the previous part of the same activation.
    fn follows(&self, other: &Self) -> bool {
        let earlier = self.earlier.as_ref();
        Arc::ptr_eq(&self.entity, &other.entity)
            && earlier.is_some_and(|earlier| earlier.step == other.step)
    }

    /// Like [`Earlier::wait`], but fails during an outage, in which the coordinator would keep its callers waiting.
    /// The grain raises its epoch after the outage, so the store would refuse this part's write anyway.
    async fn wait_for_earlier(&self) -> Result<(), StoreError> {
        let Some(earlier) = &self.earlier else {
            return Ok(());
        };
        loop {
            if let Some(result) = time::within(OUTAGE_REPLY_WAIT, earlier.wait()).await {
                return result;
            }
            if let Some(error) = self.entity.patience.outage() {
                return Err(error);
            }
        }
    }

    /// Lets the actor continue with its next transaction.
    fn note_queued(&self) {
        self.entity.core().note_queued(self.step, self.early_bytes);
    }
}

impl Part {
    /// With an earlier part, `waits` must have stayed locked, so that its outcome is not missed.
    pub(super) fn new(entity: &Entity, new: NewPart, waits: &mut Waits) -> Box<Self> {
        let earlier = new.earlier.map(|step| {
            let (sender, receiver) = oneshot::channel();
            waits.next_parts.push_back(sender);
            Earlier {
                step,
                committed: receiver.shared(),
            }
        });
        Box::new(Self {
            entity: entity.to_arc(),
            step: new.step,
            earlier,
            request: new.call.request,
            reply: new.reply,
            key: new.call.key,
            has_changes: new.has_changes,
            has_claims: new.has_claims,
            prepared: None,
            is_fenced: false,
        })
    }

    /// Takes the part to its end. Until then, the entity writes nothing outside its chain.
    pub(super) async fn run(mut self: Box<Self>) {
        let entity = Arc::clone(&self.entity);
        let resolution = match entity.journal.grains.get() {
            Some(grains) => grains.transact(&mut self).await,
            None => Resolution::Aborted(AskFault::Refused("the actor is not a grain".into())),
        };
        let resolution = self.after_earlier(resolution).await;
        // Only the coordinator learns why a commit was refused, and its node may not host this kind.
        if self.has_claims && !matches!(resolution, Resolution::Committed) {
            entity.request_index_builds();
        }
        let end = self.conclude(resolution).await;
        let mut core = entity.core();
        let is_committed = core.resolve_part(self.step, end);
        if let Some(next) = core.waits().next_parts.pop_front().filter(|_| is_committed) {
            let _ = next.send(());
        }
    }

    /// Returns `true` if the activation can continue after `error`, provided that its row is unchanged.
    fn outlasts(&self, error: &StoreError) -> bool {
        let has_memory = self.entity.patience.outlasts_outage();
        self.is_fenced
            || match error.kind() {
                StoreErrorKind::Superseded => true,
                StoreErrorKind::Unavailable => has_memory,
                // A coordinator that only reads has the same stored state whatever the outcome.
                StoreErrorKind::OutcomeUnknown => has_memory && self.prepared.is_none(),
                _ => false,
            }
    }

    /// Tells the node of a commit, or finds out whether the activation survives a failure.
    async fn conclude(&mut self, resolution: Resolution) -> PartEnd {
        let entity = &*self.entity;
        // The failure of an earlier part has already been reported.
        if let Some(error) = entity.core().failure() {
            return PartEnd::Failed(error.clone());
        }
        match resolution {
            Resolution::Committed => {
                debug_assert!(
                    !self.has_changes && !self.is_error(),
                    "a part with changes is prepared before its commit"
                );
                let Some(mut prepared) = self.prepared.take() else {
                    return PartEnd::Read;
                };
                if self.earlier.is_some() {
                    // A merged write raises the sequence once, which its first part has recorded.
                    let core = entity.core();
                    let is_recorded = core.is_part_written(self.step);
                    prepared.notice.row.sequence =
                        core.row().sequence().get() - u64::from(is_recorded);
                }
                prepared.notice.announce(entity);
                PartEnd::Written(prepared.reminders)
            }
            Resolution::Aborted(fault) => PartEnd::Aborted(fault),
            Resolution::Failed(error) if error.is_refused_claim() => {
                PartEnd::Aborted(AskFault::Store(error))
            }
            Resolution::Failed(error) if self.outlasts(&error) => {
                let fault = AskFault::Store(entity.named(&error));
                // The store does not say which of the grains is stale, so each finds out for itself.
                let is_current = match self.as_read().filter(|_| self.prepared.is_none()) {
                    Some(read) => self.check_reads(vec![read]).await.is_ok(),
                    None => false,
                };
                if !is_current {
                    entity.core().verify();
                }
                PartEnd::Aborted(fault)
            }
            Resolution::Failed(error) => {
                let last_step = entity.core().current();
                PartEnd::Failed(report_failed_write(entity, &error, last_step))
            }
        }
    }
}
