//! An entity's part in a transaction.
//!
//! The handler runs as an ordinary step, but the step does not end: its changes stay out of the
//! entity's own writes, and its outputs stay held. The actor handles nothing else meanwhile, which
//! is the transaction's lock. Once the earlier steps are committed, the driver passes the step to
//! the grain service as a [`Part`], and applies the [`Resolution`].
//!
//! No part is logged before the commit. An entity that does not learn the outcome gives up its
//! activation, and the next one raises the epoch before it reads. So it either sees the commit, or
//! has made it impossible for every participant. That would drop the step's held messages, so an
//! entity that has any first tries to [find out](Part::find_outcome) in the same way.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use super::changes::Changes;
use super::driver::{PendingWrite, WriteNotice};
use super::keys::{Counter, Key};
use super::row::EventCounts;
use super::{Entity, State};
use crate::actor::admission::Operation;
use crate::actor::durable::methods::Canonical;
use crate::actor::durable::output::{Output, Verdict};
use crate::actor::durable::{Gate, StepNumber};
use crate::actor::{
    AskFault, Caller, InboundCall, MessageContext, ReplySink, StoreError, StoreErrorKind,
};
use crate::base::rng::Rng;
use crate::persistence::digest::Digest;
use crate::persistence::format::{TransactionCall, named_call, note, rejected};
use crate::persistence::journal::unavailable;
use crate::persistence::store::{Write, WriteOutcome};
use crate::wire::inspect::Composite;
use crate::wire::{AlignedBuffer, EncodeError, Purpose};

/// A summary of version 0, which says nothing about the entity's keys.
const EMPTY_SUMMARY: &[u8] = &[0];

/// How far the entity has come with a transaction whose handler has returned.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    #[default]
    None,
    /// The step is still in `State::open`, and waits for the writes of earlier steps.
    Staged,
    /// The driver has taken the step.
    Running,
}

/// The transaction that the running step belongs to.
pub(super) struct Joined {
    request: Request,
    key: Option<TransactionKey>,
    /// The handler's result, or why the step cannot take part.
    reply: Option<Result<Bytes, AskFault>>,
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
    let canonical = Canonical {
        unordered: note(&(user, datacenter, caller.certificate_names().to_vec())),
        ordered: None,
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
    pub(crate) request: Request,
    /// The handler's result in the named encoding.
    pub(crate) reply: Bytes,
    key: Option<TransactionKey>,
    changes: Changes,
    /// Set by [`prepare`](Self::prepare).
    prepared: Option<Prepared>,
}

/// What becomes true of the entity if its write is committed.
struct Prepared {
    /// The write's summary, if that [identifies it](Part::mark).
    mark: Option<Bytes>,
    events: EventCounts,
    counter: Option<Counter>,
    notice: WriteNotice,
}

/// How a part ends.
pub(crate) enum Resolution {
    /// The write that [`Part::prepare`] returned is committed.
    Committed,
    /// That write will never be committed.
    Aborted(AskFault),
    /// The store refused a write, or its outcome is unknown.
    Failed(StoreError),
}

impl Part {
    /// Returns `true` if the handler returned `Err`.
    pub(crate) fn is_error(&self) -> bool {
        Composite::result(&self.reply).variant != Some("Ok")
    }

    pub(crate) fn has_key(&self) -> bool {
        self.key.is_some()
    }

    pub(crate) async fn store_id(&self) -> Result<u64, StoreError> {
        Ok(self.entity.journal.connect().await?.store.id())
    }

    /// Returns the step's write. With an idempotency key, it also stores `response` under that.
    ///
    /// A step that changed nothing has a write too, because only the check of its epoch and
    /// sequence shows that the state which it read is current.
    pub(crate) async fn prepare(&mut self, response: Option<&Bytes>) -> Result<Write, StoreError> {
        let entity = &self.entity;
        if let Some(TransactionKey { key, owner }) = self.key.take() {
            entity.add_key(key, owner, response.cloned());
        }
        let mut changes = std::mem::take(&mut self.changes);
        let events = entity.state.lock().events.after(&changes);
        let counter;
        let mut pending: PendingWrite = {
            let mut state = entity.state.lock();
            let with_key = std::mem::take(&mut state.open);
            changes.append(with_key.changes);
            counter = with_key.counter.or(state.keys.counter);
            entity.pending_write(&mut state, changes, events.last, counter)
        };
        entity.complete(&mut pending).await?;
        self.prepared = Some(Prepared {
            mark: self.mark(&mut pending.write),
            events,
            counter,
            notice: entity.notice(&pending.write),
        });
        Ok(*pending.write)
    }

    /// Commits the writes of all parts, or none of them.
    pub(crate) async fn commit(&self, writes: Vec<Write>) -> Result<(), StoreError> {
        let entity = &self.entity;
        let transactions = &entity.journal.connect().await?.transactions;
        let bytes = writes.iter().map(size).sum();
        let permit = entity.journal.admission.force(None);
        match transactions
            .submit(entity.id.clone(), writes, bytes)
            .await?
        {
            WriteOutcome::Committed => {
                permit.succeed(Operation::Write);
                Ok(())
            }
            WriteOutcome::Conflict => Err(StoreError::new(
                StoreErrorKind::Superseded,
                "a grain of the transaction has been loaded again or repaired",
            )),
            WriteOutcome::NoKey => Err(super::driver::no_key()),
        }
    }

    /// Returns `true` if the step holds anything besides the response to the call that began it.
    fn holds_messages(&self) -> bool {
        let step = self.entity.step();
        self.entity.state.lock().outputs.count_of(step) > 1
    }

    /// Appends a random ID to the summary of a write that may have to be recognized later, and returns
    /// the summary. The epoch and sequence cannot identify a write, because a repair changes them in
    /// the same way.
    fn mark(&self, write: &mut Write) -> Option<Bytes> {
        if !(self.entity.journal.is_indexed() && self.holds_messages()) {
            return None;
        }
        let id = Rng::fresh().next_u64().to_be_bytes();
        let summary = write.summary.as_deref().unwrap_or(EMPTY_SUMMARY);
        write.summary = Some([summary, &id].concat().into());
        write.summary.clone()
    }

    /// Returns `Ok` if the prepared write was committed although `error` leaves that open.
    pub(crate) async fn find_outcome(&self, error: StoreError) -> Result<(), StoreError> {
        let entity = &self.entity;
        let prepared = self.prepared.as_ref();
        let mark = prepared.and_then(|prepared| prepared.mark.as_ref());
        // A former owner must not fence the new one.
        let is_owner = entity.is_exclusive() != Some(false)
            && !entity.actor.is_stopped()
            && !entity.actor.base().is_superseded();
        if error.kind() != StoreErrorKind::OutcomeUnknown || mark.is_none() || !is_owner {
            return Err(error);
        }
        // This raises the epoch, so the write can no longer be applied afterwards.
        let load = async {
            let loads = &entity.journal.connect().await?.loads;
            loads.submit(entity.id.clone(), entity.id.clone(), 0).await
        };
        let Ok(Some(loaded)) = load.await else {
            return Err(error);
        };
        let row = loaded.activation;
        let mut state = entity.state.lock();
        if state.row.writes_until(&row) == Some(0) {
            return Err(error.unwritten());
        }
        // The activation continues, so nothing else may have been written or loaded since.
        let is_latest = state.row.writes_until(&row) == Some(1) && state.row.precedes(&row);
        if !is_latest || loaded.summary.as_ref() != mark {
            return Err(error);
        }
        state.row.adopt_epoch(&row);
        Ok(())
    }

    /// Discards the handler's changes, and writes only the idempotency key, if there is one.
    ///
    /// This shows that the state which the handler saw is current. And once an error is stored, a
    /// delayed attempt with the same key cannot commit after the caller was told of the abort.
    pub(crate) async fn write_abort(&mut self, response: Option<&Bytes>) -> Result<(), StoreError> {
        self.changes = Changes::default();
        let write = self.prepare(response).await?;
        let counter = self.prepared.take().and_then(|prepared| prepared.counter);
        let entity = &self.entity;
        let bytes = size(&write);
        let written = entity.write_as_owner(Box::new(write), bytes).await;
        written.map_err(StoreError::unwritten)?;
        let ended = {
            let mut state = entity.state.lock();
            state.keys.counter = counter;
            state.steps.last_ended()
        };
        entity.written(Ok(()), ended);
        Ok(())
    }
}

fn size(write: &Write) -> usize {
    let state = write.snapshot.iter().flat_map(|snapshot| &snapshot.state);
    let records = write.put.iter().map(|record| &record.data);
    let values = state.chain(&write.events).chain(records);
    values.map(Bytes::len).sum()
}

impl State {
    /// Makes the running step's transaction abort with `fault`, unless it has an earlier one.
    pub(super) fn abort_transaction(&mut self, fault: AskFault) {
        if let Some(joined) = &mut self.open.transaction
            && !matches!(joined.reply, Some(Err(_)))
        {
            joined.reply = Some(Err(fault));
        }
    }
}

impl Joined {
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
        self.state.lock().open.transaction = Some(Box::new(Joined {
            request,
            key,
            reply: None,
        }));
        let entity = Arc::clone(self);
        let sink = Box::new(HandlerSink { entity, step });
        decode(named_call(call.method, call.body, Some(sink)));
    }

    /// Returns why the step that is about to end cannot take part in its transaction.
    ///
    /// Fails for a step that ran during a transaction, because it has seen uncommitted changes. The
    /// cell runs none, so this only guards the invariant.
    pub(super) fn transaction_obstacle(&self) -> Result<Option<AskFault>, StoreError> {
        let state = self.state.lock();
        if state.phase != Phase::None {
            return Err(unavailable("the grain is in a transaction"));
        }
        let reason = "a handler in a transaction must reply before it returns";
        Ok(match &state.open.transaction {
            Some(joined) if joined.reply.is_none() => Some(AskFault::Refused(reason.into())),
            Some(joined) => joined.fault(),
            None => None,
        })
    }

    /// Takes the staged step. All earlier steps must be committed.
    pub(super) fn take_part(self: &Arc<Self>, state: &mut State) -> Box<Part> {
        let open = std::mem::take(&mut state.open);
        let Some(Joined {
            request,
            key,
            reply: Some(Ok(reply)),
        }) = open.transaction.map(|joined| *joined)
        else {
            unreachable!("invariant: only a step with a reply is staged");
        };
        state.phase = Phase::Running;
        Box::new(Part {
            entity: Arc::clone(self),
            request,
            reply,
            key,
            changes: open.changes,
            prepared: None,
        })
    }

    /// Runs in the driver, so the entity writes nothing else until the part is resolved.
    pub(super) async fn transact(&self, mut part: Box<Part>) {
        let resolution = match self.journal.grains.get() {
            Some(grains) => grains.transact(&mut part).await,
            None => Resolution::Aborted(AskFault::Refused("the actor is not a grain".into())),
        };
        let step = self.step();
        match (resolution, part.prepared) {
            (Resolution::Committed, Some(prepared)) => {
                let mut state = self.state.lock();
                state.steps.end_current();
                state.events = prepared.events;
                state.keys.counter = prepared.counter;
                drop(state);
                self.announce(prepared.notice);
                self.written(Ok(()), step);
            }
            (Resolution::Committed, None) => {
                unreachable!("invariant: a part is prepared before it is committed")
            }
            // The state has the handler's changes, so the actor reloads it.
            (Resolution::Aborted(fault), _) => {
                self.state.lock().steps.roll_back(fault);
            }
            (Resolution::Failed(error), _) => self.written(Err(error), step),
        }
        // Last, so that the actor never finds the entity free with the outcome still missing.
        self.state.lock().phase = Phase::None;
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
        // A reply that was deferred finds the step rolled back.
        let is_running = state.steps.current() == self.step;
        if let Some(joined) = state.open.transaction.as_mut().filter(|_| is_running) {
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
