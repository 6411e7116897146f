//! An entity's part in a transaction.
//!
//! The handler runs as an ordinary step, but the step does not end: its changes stay out of the
//! entity's own writes, and its outputs stay held. The actor handles nothing else meanwhile, which
//! is the transaction's lock. Once the earlier steps are committed, the driver passes the step to
//! the grain service as a [`Part`], and applies the [`Resolution`]. Only another transaction can take
//! the lock before that, as part of a [`chain`].
//!
//! After an abort, the step ends without changes, its outputs fail, and the actor [undoes](super::undo)
//! the handler. No part is logged before the commit, so an entity that does not learn the outcome
//! raises its epoch and [reads its row](Part::find_outcome). It then either sees the commit, or has
//! made it impossible for every participant.

mod chain;
mod part;
mod queue;

use std::sync::{Arc, OnceLock};

use bytes::Bytes;

pub(crate) use self::chain::LocalPart;
use self::chain::{Chain, Earlier, dependent_abort};
#[cfg(feature = "cluster")]
pub(crate) use self::part::conflict;
pub(in crate::persistence) use self::queue::CommitQueue;
use super::changes::Changes;
use super::driver::WriteNotice;
use super::keys::{Counter, Key};
use super::reminders::ReminderChanges;
use super::row::EventCounts;
use super::undo::Undo;
use super::{Entity, State};
use crate::actor::durable::methods::Canonical;
use crate::actor::durable::output::{Output, Verdict};
use crate::actor::durable::{Access, Gate, OutputGate, StepNumber};
use crate::actor::undo::UndoFlag;
use crate::actor::{
    AskFault, Caller, InboundCall, MessageContext, ReplySink, StoreError, StoreErrorKind,
};
use crate::base::identity::Identity;
use crate::persistence::digest::Digest;
use crate::persistence::format::{TransactionCall, named_call, note, rejected};
use crate::persistence::journal::unavailable;
use crate::wire::inspect::Composite;
use crate::wire::{AlignedBuffer, EncodeError, Purpose};

/// How far the entity has come with a transaction or a claim whose handler has returned.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
enum Phase {
    #[default]
    None,
    /// The step is still in `State::open`, and waits for the writes of earlier steps.
    Staged,
    /// The step has become a [`Part`], or its claim is being written.
    Running,
    /// The fields still have the changes of the aborted step.
    Aborted,
}

/// The steps that lock the actor until they have an outcome, and what undoes them.
#[derive(Default)]
pub(super) struct Transactions {
    phase: Phase,
    chain: Chain,
    /// The fields before the current step.
    undo: Option<Box<Undo>>,
}

impl Transactions {
    pub(super) fn is_idle(&self) -> bool {
        let Self { phase, chain, undo } = self;
        *phase == Phase::None && chain.is_idle() && undo.is_none()
    }

    pub(super) fn is_staged(&self) -> bool {
        self.phase == Phase::Staged
    }

    /// Returns `true` if a step waits for its outcome or its undo.
    pub(super) fn is_unresolved(&self) -> bool {
        self.phase != Phase::None || self.has_parts()
    }

    /// Returns `true` if the actor must undo one or more steps before its next.
    pub(super) fn is_aborted(&self) -> bool {
        self.phase == Phase::Aborted || (self.phase == Phase::None && self.chain.needs_undo())
    }

    pub(super) fn has_parts(&self) -> bool {
        self.chain.has_parts()
    }

    /// Returns `true` if an unresolved part has the idempotency key with this record name.
    pub(super) fn has_key(&self, name: &Bytes) -> bool {
        self.chain.has_key(name)
    }

    /// Locks the actor for the step whose handler has returned.
    pub(super) fn stage(&mut self) {
        self.phase = Phase::Staged;
    }

    pub(super) fn submit(&mut self) {
        debug_assert!(self.is_staged(), "only a staged step is submitted");
        self.phase = Phase::Running;
    }

    /// Makes the actor undo the step that has just ended.
    pub(super) fn abort(&mut self) {
        self.phase = Phase::Aborted;
    }

    /// Lets the actor continue, once the step is committed or undone.
    pub(super) fn unlock(&mut self) {
        self.undo = None;
        self.phase = Phase::None;
    }

    pub(super) fn undo(&self) -> Option<&Undo> {
        self.undo.as_deref()
    }

    pub(super) fn save_undo(&mut self, undo: Undo) {
        self.undo = Some(Box::new(undo));
    }

    pub(super) fn take_undo(&mut self) -> Option<Box<Undo>> {
        self.undo.take()
    }

    pub(super) fn drop_undo(&mut self) {
        self.undo = None;
    }

    /// Makes [`undo`](Self::undo) cover all aborted steps.
    pub(super) fn begin_undo(&mut self) {
        debug_assert!(self.is_aborted(), "only an aborted step is undone");
        let earlier = self.chain.take_undo();
        self.undo = Undo::merge(earlier, self.undo.take());
        self.phase = Phase::Aborted;
    }
}

/// What can become of a step that is about to end.
pub(super) enum Prospect {
    /// It is not part of a transaction.
    Alone,
    MayCommit,
    /// Its handler has returned an error, or has done what a transaction does not allow.
    Aborts,
}

/// A step that cannot take part in its transaction.
pub(super) struct Refused {
    fault: AskFault,
    undone: UndoFlag,
}

/// The fault of the outputs of an aborted step.
pub(crate) fn aborted() -> AskFault {
    AskFault::Store(unavailable("the transaction was aborted"))
}

fn is_error(reply: &[u8]) -> bool {
    Composite::result(reply).variant != Some("Ok")
}

/// The transaction that the running step belongs to.
pub(super) struct Joined {
    request: Request,
    key: Option<TransactionKey>,
    /// The handler's result, or why the step cannot take part.
    reply: Option<Result<Bytes, AskFault>>,
    undone: UndoFlag,
}

struct TransactionKey {
    key: Key,
    /// A hash of the caller, unless that is internal. It takes the place of the arguments.
    owner: Option<Digest>,
}

/// Leaves out the claims, which may change between an attempt and its retry.
fn owner_of(envelope: &InboundCall) -> Option<Digest> {
    let context = envelope.context_with_caller()?;
    let caller = Some(context.caller()).filter(|caller| !caller.is_internal())?;
    let user = caller.user().map(str::to_owned);
    let datacenter = caller.datacenter().map(str::to_owned);
    let names = note(&(user, datacenter, caller.certificate_names().to_vec()));
    // A user could choose a name with another's digest. Releases before 0.1.4 keep the hash of
    // `ordered`, and do not compare it.
    let Identity(identity) = Identity::of(&[&names]);
    let canonical = Canonical {
        unordered: names,
        ordered: Some(Bytes::copy_from_slice(&identity.to_be_bytes())),
    };
    Some(Digest::new(0, &canonical))
}

/// What the grain service needs from the call that began a part.
pub(crate) struct Request {
    pub(crate) plan: Bytes,
    pub(crate) context: Option<MessageContext>,
    pub(crate) outsider: Caller,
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
    key: Option<TransactionKey>,
    changes: Changes,
    /// Set by [`prepare`](Self::prepare).
    prepared: Option<Prepared>,
    undone: UndoFlag,
    /// The entity has itself made sure that the prepared write is never committed.
    is_fenced: bool,
}

/// What becomes true of the entity if its write is committed.
struct Prepared {
    /// The write's summary, if that [identifies it](Part::mark).
    mark: Option<Bytes>,
    events: EventCounts,
    counter: Option<Counter>,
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

impl State {
    /// Ends the step of an aborted transaction as one that changed nothing.
    pub(super) fn abort_step(&mut self, fault: &AskFault, undone: &UndoFlag) {
        undone.set();
        self.outputs.abort(self.steps.current(), fault);
        self.steps.end_current();
        // This drops a key or a deferred reply that only the aborted step has added.
        self.forget_written_keys();
        self.transactions.abort();
    }

    pub(super) fn refuse_part(&mut self, refused: &Refused) {
        self.abort_step(&refused.fault, &refused.undone);
    }

    /// Makes the running step's transaction abort with `fault`, unless it has an earlier one.
    pub(super) fn abort_transaction(&mut self, fault: AskFault) {
        if let Some(joined) = self.open.transaction_mut()
            && !matches!(joined.reply, Some(Err(_)))
        {
            joined.reply = Some(Err(fault));
        }
    }
}

impl Joined {
    pub(super) fn undo_flag(&self) -> UndoFlag {
        self.undone.clone()
    }

    pub(super) fn fault(&self) -> Option<AskFault> {
        self.reply.as_ref()?.as_ref().err().cloned()
    }
}

impl Entity {
    pub(super) fn admit_transaction(
        self: &Arc<Self>,
        call: TransactionCall,
        mut envelope: InboundCall,
        decode: &mut dyn FnMut(InboundCall) -> bool,
    ) {
        let key = call.key.and_then(|text| self.transaction_key(text));
        let key = key.map(|key| TransactionKey {
            key,
            owner: owner_of(&envelope),
        });
        if let Some(TransactionKey { key, owner }) = &key
            && self.repeat(key, owner.as_ref(), &mut envelope)
        {
            return;
        }
        let step = self.step();
        let response = Arc::new(OnceLock::new());
        if let Some(caller) = envelope.sink.take() {
            let response = Arc::clone(&response);
            let respond = move |verdict| respond(caller, response.get(), verdict);
            // Every way in which the step can end releases this, also a failure of an earlier one.
            Arc::clone(self).hold(step, Output::Run(Box::new(respond)));
        }
        let request = Request {
            plan: call.plan,
            context: envelope.context(),
            outsider: envelope.outsider.clone(),
            response,
        };
        self.state.lock().open.join(Joined {
            request,
            key,
            reply: None,
            undone: UndoFlag::settable(),
        });
        let entity = Arc::clone(self);
        let sink = Box::new(HandlerSink { entity, step });
        decode(named_call(call.method, call.body, Some(sink)));
    }

    /// Fails for a step that ran during a transaction, because it has seen uncommitted changes.
    pub(super) fn prospect(&self, access: Access) -> Result<Prospect, StoreError> {
        let state = self.state.lock();
        // The envelope of a late or repeated transaction is a step too, but runs no handler.
        let interrupts_chain = !state.transactions.chain.is_idle()
            && state.steps.can_continue()
            && state.open.transaction().is_none()
            && access != Access::Read;
        if state.transactions.phase != Phase::None || interrupts_chain {
            return Err(unavailable("the grain is in a transaction"));
        }
        Ok(match state.open.transaction().map(|joined| &joined.reply) {
            None if state.open.is_discarded() => Prospect::Aborts,
            None => Prospect::Alone,
            Some(Some(Ok(reply))) if !is_error(reply) => Prospect::MayCommit,
            Some(None) => {
                drop(state);
                let reason = "a handler in a transaction must reply before it returns";
                self.state
                    .lock()
                    .abort_transaction(AskFault::Refused(reason.into()));
                Prospect::Aborts
            }
            Some(_) => Prospect::Aborts,
        })
    }

    /// Takes the staged step.
    pub(super) fn take_part(self: &Arc<Self>, state: &mut State) -> Result<Box<Part>, Refused> {
        debug_assert!(
            state.steps.settled().is_some() || state.transactions.chain.has_parts(),
            "all earlier steps are committed or queued"
        );
        let mut open = std::mem::take(&mut state.open);
        let Some(Joined {
            request,
            key,
            reply: Some(reply),
            undone,
        }) = open.take_transaction()
        else {
            unreachable!("invariant: only a step with a reply or a fault is staged");
        };
        state.transactions.submit();
        if state.transactions.chain.needs_undo() {
            let fault = AskFault::Store(dependent_abort());
            return Err(Refused { fault, undone });
        }
        let reply = match reply {
            Ok(reply) => reply,
            Err(fault) => return Err(Refused { fault, undone }),
        };
        let step = state.steps.current();
        let key_name = key.as_ref().map(|key| key.key.name.clone());
        Ok(Box::new(Part {
            entity: Arc::clone(self),
            step,
            earlier: state.transactions.chain.push(step, key_name),
            request,
            reply,
            key,
            changes: open.into_changes(),
            prepared: None,
            undone,
            is_fenced: false,
        }))
    }

    /// Takes a part to its end. Until then, the entity writes nothing outside its chain.
    pub(super) async fn transact(self: &Arc<Self>, mut part: Box<Part>) {
        let has_claims = part.has_claims();
        let resolution = match self.journal.grains.get() {
            Some(grains) => grains.transact(&mut part).await,
            None => Resolution::Aborted(AskFault::Refused("the actor is not a grain".into())),
        };
        let resolution = part.after_earlier(resolution).await;
        // Only the coordinator learns why a commit was refused, and its node may not host this kind.
        if has_claims && !matches!(resolution, Resolution::Committed) {
            self.request_index_builds();
        }
        let is_open = self
            .state
            .lock()
            .transactions
            .chain
            .begin_resolution(part.step);
        let has_failed = self.state.lock().steps.failure().is_some();
        // Without an index, the entity could not forget the transaction's key again.
        let is_conflict = |error: &StoreError| {
            error.kind() == StoreErrorKind::Superseded && self.journal.is_indexed()
        };
        match resolution {
            // The failure of an earlier part has decided this one's outputs.
            _ if has_failed => {}
            Resolution::Committed => self.commit_part(*part, is_open),
            Resolution::Aborted(fault) => return self.abort_part(&part, is_open, &fault),
            Resolution::Failed(error) if error.is_refused_claim() => {
                return self.abort_part(&part, is_open, &AskFault::Store(error));
            }
            Resolution::Failed(error) if part.is_fenced || is_conflict(&error) => {
                let fault = AskFault::Store(self.named(&error));
                // The store does not say which of the grains is stale, so each finds out for itself.
                let is_current = match part.as_read().filter(|_| part.prepared.is_none()) {
                    Some(read) => part.check_reads(vec![read]).await.is_ok(),
                    None => false,
                };
                if !is_current {
                    self.state.lock().pipeline.request_verification();
                }
                return self.abort_part(&part, is_open, &fault);
            }
            Resolution::Failed(error) => self.fail_part(part.step, error),
        }
        // Last, so that the actor never finds the entity free with the outcome still missing.
        let mut state = self.state.lock();
        if is_open {
            state.transactions.unlock();
        }
        let is_committed = state.steps.failure().is_none();
        state.transactions.chain.pop(is_committed);
        state.forget_written_keys();
        self.drive(state);
    }

    fn abort_part(self: &Arc<Self>, part: &Part, is_open: bool, fault: &AskFault) {
        let mut state = self.state.lock();
        if is_open {
            state.transactions.chain.pop(false);
            state.abort_step(fault, &part.undone);
        } else {
            state.break_chain();
            state.transactions.chain.pop(false);
            part.undone.set();
            state.outputs.abort(part.step, fault);
            state.forget_written_keys();
        }
        self.drive(state);
    }

    fn fail_part(&self, step: StepNumber, error: StoreError) {
        let mut state = self.state.lock();
        state.break_chain();
        if !error.may_have_written() {
            state.abort_outputs_after(step);
        }
        // Any later part may share the write.
        let last_step = state.steps.current();
        drop(state);
        self.written(Err(error), last_step);
    }

    fn commit_part(&self, part: Part, is_open: bool) {
        debug_assert!(
            part.changes.is_empty() && !part.is_error(),
            "a part with changes is prepared before its commit"
        );
        let mut state = self.state.lock();
        if is_open {
            state.steps.end_current();
        }
        let Some(mut prepared) = part.prepared else {
            return;
        };
        if is_open {
            state.events = prepared.events;
            state.keys.continue_from(prepared.counter);
            prepared.reminders.apply(&mut state.inbox);
        }
        // A merged write raises the sequence once, which its first part has recorded.
        let is_recorded = state.transactions.chain.is_written(part.step);
        if part.earlier.is_some() {
            prepared.notice.row.sequence = state.row.sequence().get() - u64::from(is_recorded);
        }
        drop(state);
        self.announce(prepared.notice);
        if is_recorded {
            self.state.lock().steps.commit_to(part.step);
        } else {
            self.written(Ok(()), part.step);
        }
    }
}

fn respond(caller: Box<dyn ReplySink>, response: Option<&Bytes>, verdict: Verdict) {
    match (response, verdict) {
        (None, Err(fault)) => caller.fault(fault),
        (response, _) => caller.reply(&mut |buffer| {
            buffer.align();
            buffer.extend_from_slice(response.map_or(&[], |response| response));
            Ok(())
        }),
    }
}

/// Receives the result of a handler that runs in a transaction.
struct HandlerSink {
    entity: Arc<Entity>,
    step: StepNumber,
}

impl HandlerSink {
    fn set(self, reply: Result<Bytes, AskFault>) {
        let mut state = self.entity.state.lock();
        // A reply that was deferred finds the step aborted.
        let is_running = state.steps.current() == self.step;
        if let Some(joined) = state.open.transaction_mut().filter(|_| is_running) {
            joined.reply.get_or_insert(reply);
        }
    }
}

impl ReplySink for HandlerSink {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let mut buffer = AlignedBuffer::new().with_purpose(Purpose::Storage);
        let reply = match self.entity.system.enter(|| encode(&mut buffer)) {
            Ok(()) => Ok(Bytes::copy_from_slice(buffer.as_slice())),
            Err(error) => Err(AskFault::Store(rejected(error))),
        };
        self.set(reply);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        self.set(Err(fault));
    }
}
