//! Lets an entity run its next transaction while earlier ones wait for the store.
//!
//! Once a coordinator on this node has all votes and has [queued](super::queue) the writes, only the
//! store can abort the transaction. If the actor's next message is another transaction, the step then
//! ends uncommitted, and the next handler sees its changes. The entity's unresolved parts are its
//! *chain*. The first runs in the driver, and each later one in its own task.
//!
//! # Why no uncommitted change is observed
//!
//! 1. While the chain has parts, the actor handles only transactions, and the driver only releases the
//!    outputs of committed steps. A repeat of a key in the chain waits in the mailbox.
//! 2. A part's write is committed with or after that of the part before it, or not at all.
//! 3. A part that only reads, returns an error, stores an error or votes on another node first waits
//!    until the earlier parts are committed.
//! 4. Parts are resolved in order. If one is aborted, so is every handler that has run since, and the
//!    actor restores the fields as they were before the first of them. A step ends early only if it
//!    has left the reminders and the actor's cell unchanged, so there is nothing else to undo.
//! 5. If a part's outcome stays unknown, the activation fails, and the later steps report that too.
//!
//! A queued transaction waits only for the store and for ones that were queued before it, so these
//! waits cannot form a cycle.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::Shared;
use tokio::sync::oneshot;

use super::part::add_mark;
use super::{Phase, is_error};
use crate::actor::durable::{AdmissionGate, StepNumber};
use crate::actor::{AskFault, InboundCall, StoreError, StoreErrorKind};
use crate::base::limits::{DURABLE_PENDING_BYTES, DURABLE_PENDING_OUTPUTS};
use crate::dispatch::task;
use crate::persistence::entity::idle::StateGuard;
use crate::persistence::entity::keys::Counter;
use crate::persistence::entity::row::EventCounts;
use crate::persistence::entity::undo::Undo;
use crate::persistence::entity::{Entity, State};
use crate::persistence::format::Envelope;
use crate::persistence::store::Write;

/// Also bounds the transactions of one grain that one failure aborts.
const MAX_PARTS: usize = 64;

/// Like any conflict, this is transient and restarts no grain.
pub(super) fn dependent_abort() -> StoreError {
    let detail = "an earlier transaction of one of the grains has failed";
    StoreError::new(StoreErrorKind::Superseded, detail)
}

#[derive(Default)]
pub(super) struct Chain {
    /// Oldest first. All but the last have ended their steps.
    parts: VecDeque<Unresolved>,
    /// The last step of the last merged write that was committed.
    written_to: StepNumber,
    /// The fields have changes of an ended step that was not committed.
    is_broken: bool,
    /// The fields before that step.
    undo: Option<Box<Undo>>,
    /// The actor's next message is a transaction, so it must be woken when the last part is queued.
    has_next: bool,
}

struct Unresolved {
    step: StepNumber,
    /// The record name of its idempotency key.
    key: Option<Bytes>,
    progress: Progress,
    /// The size of its write and of its copy of the fields.
    bytes: usize,
    /// Tells the next part of the commit. Any other outcome drops it.
    committed: Option<oneshot::Sender<()>>,
    /// The latest write that was submitted for this part and the ones after it.
    merged: Option<MergedWrite>,
}

enum Progress {
    Running,
    /// The step may end.
    Queued {
        after: Counts,
    },
    /// The step has ended, and the actor has continued.
    Ended {
        before: Counts,
        undo: Option<Box<Undo>>,
    },
    /// The outcome has arrived first, so the actor waits until it is applied.
    Resolving,
}

/// The numbers from which the next step continues.
#[derive(Clone, Copy)]
pub(super) struct Counts {
    pub(super) events: EventCounts,
    pub(super) counter: Option<Counter>,
}

struct MergedWrite {
    last_step: StepNumber,
    mark: Option<Bytes>,
}

/// The part whose uncommitted changes a handler has seen.
#[derive(Clone)]
pub(super) struct Earlier {
    step: StepNumber,
    committed: Shared<oneshot::Receiver<()>>,
}

impl Earlier {
    /// Waits until the entity has applied the part's outcome, and fails unless that is a commit.
    pub(super) async fn wait(&self) -> Result<(), StoreError> {
        self.committed.clone().await.map_err(|_| dependent_abort())
    }

    pub(super) fn is_committed(&self) -> bool {
        matches!(self.committed.clone().now_or_never(), Some(Ok(())))
    }
}

/// A prepared part, as a coordinator on the same node sees it.
#[derive(Clone)]
pub(crate) struct LocalPart {
    pub(super) entity: Arc<Entity>,
    pub(super) step: StepNumber,
    pub(super) earlier: Option<Earlier>,
    pub(super) after: Counts,
    pub(super) bytes: usize,
    /// A later part needs nothing from this one's write but the fields and `after`.
    pub(super) can_end_early: bool,
}

impl LocalPart {
    /// Returns `true` if `other` is the previous part of the same activation.
    pub(super) fn follows(&self, other: &Self) -> bool {
        let earlier = self.earlier.as_ref();
        Arc::ptr_eq(&self.entity, &other.entity)
            && earlier.is_some_and(|earlier| earlier.step == other.step)
    }

    /// Lets the actor continue with its next transaction.
    pub(super) fn note_queued(&self) {
        let mut state = self.entity.state.lock();
        // A voter may have stopped waiting for the outcome.
        if let Some(part) = state.transactions.chain.parts.back_mut()
            && part.step == self.step
            && matches!(part.progress, Progress::Running)
            && self.can_end_early
        {
            part.progress = Progress::Queued { after: self.after };
            part.bytes = self.bytes;
        }
        let has_next = std::mem::take(&mut state.transactions.chain.has_next);
        drop(state);
        if has_next {
            self.entity.actor.wake();
        }
    }

    /// Makes `write`, which has the changes from the step `first` to this part, the entity's next one.
    ///
    /// It keeps its epoch, so a part that has raised the epoch since then still prevents the commit.
    pub(super) fn set_sequence(&self, first: StepNumber, write: &mut Write) {
        let mut state = self.entity.state.lock();
        let sequence = state.row.sequence();
        debug_assert!(
            state
                .transactions
                .chain
                .parts
                .iter()
                .all(|part| part.step >= first),
            "the earlier parts are resolved"
        );
        let Some(part) = state
            .transactions
            .chain
            .parts
            .front_mut()
            .filter(|part| part.step == first)
        else {
            return;
        };
        write.sequence = sequence.get();
        write.summary = self
            .after
            .counter
            .and_then(|counter| counter.summary(sequence.next()));
        add_mark(write);
        part.merged = Some(MergedWrite {
            last_step: self.step,
            mark: write.summary.clone(),
        });
    }
}

impl Chain {
    pub(super) fn has_parts(&self) -> bool {
        !self.parts.is_empty()
    }

    pub(super) fn is_idle(&self) -> bool {
        !self.has_parts() && !self.is_broken
    }

    pub(super) fn needs_undo(&self) -> bool {
        !self.has_parts() && self.is_broken
    }

    /// Returns the fields as they were before the aborted steps that had ended.
    pub(super) fn take_undo(&mut self) -> Option<Box<Undo>> {
        debug_assert!(!self.has_parts(), "the undo follows the last outcome");
        self.is_broken = false;
        self.undo.take()
    }

    pub(super) fn has_key(&self, name: &Bytes) -> bool {
        self.parts
            .iter()
            .any(|part| part.key.as_ref() == Some(name))
    }

    fn has_capacity(&self) -> bool {
        let bytes: usize = self.parts.iter().map(|part| part.bytes).sum();
        self.parts.len() < MAX_PARTS && bytes < DURABLE_PENDING_BYTES
    }

    pub(super) fn push(&mut self, step: StepNumber, key: Option<Bytes>) -> Option<Earlier> {
        debug_assert!(!self.is_broken, "no part builds on an aborted step");
        let earlier = self.parts.back_mut().map(|last| {
            debug_assert!(
                matches!(last.progress, Progress::Ended { .. }),
                "one step runs at a time"
            );
            let (sender, receiver) = oneshot::channel();
            last.committed = Some(sender);
            Earlier {
                step: last.step,
                committed: receiver.shared(),
            }
        });
        self.parts.push_back(Unresolved {
            step,
            key,
            progress: Progress::Running,
            bytes: 0,
            committed: None,
            merged: None,
        });
        earlier
    }

    /// Returns `true` if the step of the oldest part is still open, and keeps it from ending early.
    pub(super) fn begin_resolution(&mut self, step: StepNumber) -> bool {
        let Some(part) = self.parts.front_mut().filter(|part| part.step == step) else {
            unreachable!("invariant: parts are resolved in order");
        };
        let is_open = !matches!(part.progress, Progress::Ended { .. });
        if is_open {
            part.progress = Progress::Resolving;
        }
        is_open
    }

    /// Removes the oldest part, and tells the next whether it was committed.
    pub(super) fn pop(&mut self, is_committed: bool) {
        let Some(part) = self.parts.pop_front().filter(|_| is_committed) else {
            return;
        };
        debug_assert!(!self.is_broken, "no part commits after an aborted one");
        if let Some(merged) = part.merged {
            self.written_to = self.written_to.max(merged.last_step);
        }
        if let Some(committed) = part.committed {
            let _ = committed.send(());
        }
    }

    /// Returns `true` if `step` was committed in the write of an earlier part.
    pub(super) fn is_written(&self, step: StepNumber) -> bool {
        step <= self.written_to
    }

    /// Returns the mark of the oldest part's write, if the queue has replaced it.
    pub(super) fn mark(&self) -> Option<Bytes> {
        self.parts.front()?.merged.as_ref()?.mark.clone()
    }
}

impl State {
    /// Takes back the steps that have ended, because the oldest part is not committed.
    pub(super) fn break_chain(&mut self) {
        let chain = &mut self.transactions.chain;
        if std::mem::replace(&mut chain.is_broken, true) {
            return;
        }
        for part in chain.parts.iter_mut().rev() {
            if let Progress::Ended { before, undo } = &mut part.progress {
                self.events = before.events;
                self.keys.rewind_to(before.counter);
                chain.undo = Undo::merge(undo.take(), chain.undo.take());
            }
        }
    }

    /// Gives the steps after `failed` a transient fault, since its own error may not apply to them.
    pub(super) fn abort_outputs_after(&mut self, failed: StepNumber) {
        let fault = AskFault::Store(dependent_abort());
        let running = self.open.transaction().map(|_| self.steps.current());
        let steps = self
            .transactions
            .chain
            .parts
            .iter()
            .map(|part| part.step)
            .chain(running);
        for step in steps.filter(|step| *step > failed) {
            self.outputs.abort(step, &fault);
        }
    }

    /// Returns `true` if the staged step need not wait for the outcomes of the earlier parts.
    pub(in crate::persistence::entity) fn can_extend_chain(&self) -> bool {
        let joined = self.open.transaction();
        let reply = joined.and_then(|joined| joined.reply.as_ref());
        self.transactions.chain.has_parts()
            && !self.transactions.chain.is_broken
            && !self.open.changes().is_empty()
            && matches!(reply, Some(Ok(reply)) if !is_error(reply))
    }

    /// Returns `true` if the entity has other work, which an endless chain would starve, or a limit applies.
    fn must_wait_for_chain(&self) -> bool {
        !self.pipeline.pending().is_empty()
            || self.inbox.is_woken()
            || self.pipeline.is_verifying()
            || self.keys.is_looking_up()
            || self.turn.is_queued()
            || self.outputs.len() >= DURABLE_PENDING_OUTPUTS
            || !self.transactions.chain.has_capacity()
    }

    /// Ends the last part's step if its write is queued. Returns `true` if the next step can begin.
    fn end_queued_step(&mut self) -> bool {
        let Some(last) = self.transactions.chain.parts.back_mut() else {
            return false;
        };
        if let Progress::Queued { after } = last.progress {
            debug_assert!(
                self.transactions.phase == Phase::Running && last.step == self.steps.current(),
                "a part locks its actor until its step ends"
            );
            let before = Counts {
                events: std::mem::replace(&mut self.events, after.events),
                counter: self.keys.counter(),
            };
            self.keys.continue_from(after.counter);
            let undo = self.transactions.undo.take();
            last.bytes += undo.as_deref().map_or(0, Undo::size);
            last.progress = Progress::Ended { before, undo };
            self.steps.end_current();
            self.transactions.phase = Phase::None;
        }
        self.transactions.phase == Phase::None
    }
}

impl Entity {
    /// Implements [`TransactionGate::continue_with`](crate::actor::durable::TransactionGate::continue_with).
    pub(in crate::persistence::entity) fn continue_chain(&self, envelope: &InboundCall) -> bool {
        let Some(Envelope::Transaction(call)) = Envelope::decode(envelope) else {
            return false;
        };
        // Without an index, an entity can neither recognize a write nor forget an aborted key.
        if !self.journal.is_indexed() || self.must_verify_message() {
            return false;
        }
        let key = call.key.and_then(|text| self.transaction_key(text));
        let mut state = self.state.lock();
        let can_continue = state.steps.can_continue()
            && !state.transactions.chain.is_broken
            && state.pipeline.contests() == self.contests()
            && key.is_none_or(|key| !state.transactions.chain.has_key(&key.name))
            && !state.must_wait_for_chain()
            && state.end_queued_step();
        state.transactions.chain.has_next = !can_continue;
        can_continue
    }

    /// Runs the staged step's part beside the earlier ones.
    pub(in crate::persistence::entity) fn extend_chain(
        self: &Arc<Self>,
        mut state: StateGuard<'_>,
    ) {
        let Ok(part) = self.take_part(&mut state) else {
            unreachable!("invariant: only a step with a reply extends a chain");
        };
        drop(state);
        let entity = Arc::clone(self);
        let system = self.system.clone();
        let mut run = async move { entity.transact(part).await }.boxed();
        // Replies may contain references, which are resolved in the current system.
        let run = poll_fn(move |cx| system.enter(|| run.poll_unpin(cx)));
        task::spawn_on(self.system.runtime(), run);
    }
}
