//! Two real cores, each with a fake actor and driver, on a fake store.
//!
//! The grain's state is the list of the calls that have changed it. A handler that changes it appends
//! its number, emits that as an event, and puts a record. Every handler has one output.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem::discriminant;
use std::sync::{Arc, mpsc};

use bytes::Bytes;

use crate::actor::durable::methods::Handler;
use crate::actor::durable::output::{Output, Verdict};
use crate::actor::durable::{Access, Status, StepNumber, Undone};
use crate::actor::{AskFault, Caller, StoreError, StoreErrorKind};
use crate::persistence::DurableOptions;
use crate::persistence::entity::fields::undo::Undo;
use crate::persistence::entity::proto::*;
use crate::persistence::entity::transaction::Request;
use crate::persistence::entity::transaction::join::PartCall;
use crate::persistence::format::StateCopy;
use crate::persistence::key_record::KeyRecord;
use crate::persistence::record_kind::RecordKind;
use crate::persistence::store::{
    Activation, DuePage, EntityId, IndexChange, Record, Snapshot, Write,
};
use crate::wire::MethodId;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Call {
    Write,
    Read,
    /// All keyed calls and claims have the same key, so the later ones are retries.
    Keyed,
    Claim,
    Discard,
    Panic,
    /// A wakeup for the one durable send that the store begins with.
    Due,
    Transaction,
}

/// An event of the activation with this index.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Action(usize, Event);

#[derive(Debug, Clone, Copy, PartialEq)]
enum Event {
    Load,
    /// The actor begins or ends a handler, undoes one, or finds that it must wait.
    Run,
    Poll,
    /// The store creates the row, or judges the oldest write.
    Store,
    Acknowledge,
    /// The store refuses a claim, or another grain aborts a transaction.
    Refuse,
    LoseAcknowledgment,
    /// The store gets the write whose sender has given up on it.
    Arrive,
    Crash,
}

#[derive(Default, Hash)]
struct Store {
    epoch: u64,
    sequence: u64,
    state: Vec<u8>,
    events: Vec<u8>,
    last_event: u64,
    summary: Option<Bytes>,
    records: BTreeMap<Bytes, Bytes>,
}

impl Store {
    fn raise(&mut self) -> Activation {
        self.epoch += 1;
        Activation {
            epoch: self.epoch,
            sequence: self.sequence,
            last_event: self.last_event,
            ..Activation::default()
        }
    }

    fn commit(&mut self, write: &Write) -> bool {
        let has_calls = write.require.iter().all(|it| self.records.contains_key(it));
        if write.epoch != self.epoch || write.sequence != self.sequence || !has_calls {
            return false;
        }
        self.sequence += 1;
        if let Some(snapshot) = &write.snapshot {
            self.state = snapshot.state.as_ref().unwrap().to_vec();
        }
        self.events.extend(write.events.iter().flatten());
        self.last_event = write.last_event;
        self.summary.clone_from(&write.summary);
        for name in &write.delete {
            self.records.remove(name);
        }
        for record in &write.put {
            self.records
                .insert(record.name.clone(), record.data.clone());
        }
        true
    }
}

/// A write that has no acknowledgment.
struct Flight {
    write: Write,
    step: StepNumber,
    /// `Write`, `Claim` or `Transaction`.
    kind: Call,
    is_committed: Option<bool>,
}

/// A reply or a tell, which reveals the state that its handler saw.
#[derive(Hash)]
struct Sent {
    call: u8,
    by: usize,
    seen: Vec<u8>,
    fate: Option<Fate>,
}

#[derive(Clone, Copy, PartialEq, Hash)]
enum Fate {
    Released,
    NotWritten,
    Unknown,
}

#[derive(Clone, Copy, Default, PartialEq, Hash)]
enum Actor {
    #[default]
    Unloaded,
    Ready,
    Handling(Call),
    Waiting,
    Stopped,
    Crashed,
}

#[derive(Default)]
struct Node {
    core: Core,
    actor: Actor,
    fields: Vec<u8>,
    /// The envelopes in the mailbox.
    due: VecDeque<DueToken>,
    has_driver: bool,
    /// Oldest first. Only a chain has more than one.
    flights: VecDeque<Flight>,
    abandoned: Option<Write>,
}

pub(super) struct World<'a> {
    calls: &'a [Call],
    begun: u8,
    id: EntityId,
    key: Key,
    send: Bytes,
    store: Store,
    nodes: [Node; 2],
    sent: Vec<Sent>,
    /// The index in `sent` of each output that is run.
    reports: mpsc::Sender<usize>,
    reported: mpsc::Receiver<usize>,
    has_lost: bool,
}

/// The number of the durable send's handler on the first activation. The second has the next.
const SEND: u8 = 100;

fn error(kind: StoreErrorKind) -> StoreError {
    StoreError::new(kind, "planned")
}

impl<'a> World<'a> {
    pub(super) fn new(calls: &'a [Call]) -> Self {
        let send = RecordKind::Send.name(&[b"send"]);
        let mut store = Store::default();
        store.records.insert(send.clone(), "call".into());
        let (reports, reported) = mpsc::channel();
        let mut world = Self {
            calls,
            begun: 0,
            id: EntityId::new("List", Vec::new()),
            key: Key::new(Arc::new(Handler::absent(MethodId(1))), "key".into()),
            send,
            store,
            nodes: Default::default(),
            sent: Vec::new(),
            reports,
            reported,
            has_lost: false,
        };
        world.load(0);
        world
    }

    pub(super) fn enabled(&self) -> Vec<Action> {
        let has_crashed = self.nodes.iter().any(|node| node.actor == Actor::Crashed);
        let mut actions = Vec::new();
        for (index, node) in self.nodes.iter().enumerate() {
            let mut allow = |event, is_enabled: bool| {
                actions.extend(is_enabled.then_some(Action(index, event)))
            };
            let has_message = usize::from(self.begun) < self.calls.len() || !node.due.is_empty();
            let is_handling = matches!(node.actor, Actor::Handling(_));
            allow(Event::Load, node.actor == Actor::Unloaded);
            allow(
                Event::Run,
                is_handling || (node.actor == Actor::Ready && has_message),
            );
            allow(Event::Arrive, node.abandoned.is_some());
            let Some(flight) = node.flights.front() else {
                allow(Event::Poll, node.has_driver);
                continue;
            };
            let is_judged = flight.is_committed.is_some();
            // A part may run in a task of its own, beside the driver.
            allow(
                Event::Poll,
                node.has_driver && flight.kind == Call::Transaction,
            );
            allow(Event::Store, !is_judged);
            allow(Event::Acknowledge, is_judged);
            allow(Event::Refuse, !is_judged && flight.kind != Call::Write);
            allow(
                Event::LoseAcknowledgment,
                !self.has_lost && flight.write.epoch > 0,
            );
            // At any other time, a crash is the same as never running again.
            allow(Event::Crash, !has_crashed && flight.write.epoch > 0);
        }
        actions
    }

    pub(super) fn apply(&mut self, Action(index, event): Action) {
        let node = &mut self.nodes[index];
        match event {
            Event::Load => self.load(index),
            Event::Run => self.run(index),
            Event::Poll => self.poll(index),
            Event::Store => {
                let flight = &mut node.flights[0];
                if flight.write.epoch > 0 {
                    flight.is_committed = Some(self.store.commit(&flight.write));
                } else if node.core.take_epoch(&self.store.raise()) {
                    flight.write.epoch = self.store.epoch;
                    node.core.note_queued(flight.step, Some(0));
                } else {
                    flight.is_committed = Some(false);
                }
            }
            Event::Arrive => drop(self.store.commit(&node.abandoned.take().unwrap())),
            Event::Crash => {
                let flight = node
                    .flights
                    .pop_front()
                    .filter(|it| it.is_committed.is_none());
                let abandoned = flight.map(|flight| flight.write);
                *node = Node {
                    actor: Actor::Crashed,
                    abandoned,
                    ..Node::default()
                };
            }
            Event::Acknowledge | Event::Refuse | Event::LoseAcknowledgment => {
                self.land(index, event)
            }
        }
        let node = &mut self.nodes[index];
        let effects = node.core.take_effects();
        node.has_driver |= effects.start_driver;
        if effects.wake_actor && node.actor == Actor::Waiting {
            node.actor = Actor::Ready;
        }
        if effects.report_flushed
            && let Some(mut idle) = IdleCore::of(&mut node.core)
        {
            node.core = Core::default();
            idle.expand(&mut node.core);
        }
    }

    fn load(&mut self, index: usize) {
        let has_row = self.store.epoch > 0;
        let row = if has_row {
            self.store.raise()
        } else {
            Activation::default()
        };
        let keys = Keys::summarized(self.store.summary.clone(), Sequence::new(row.sequence));
        let node = &mut self.nodes[index];
        node.core
            .loaded(&row, None, EventNumber::default(), keys, 1);
        node.fields.clone_from(&self.store.state);
        node.actor = Actor::Ready;
    }

    fn run(&mut self, index: usize) {
        let node = &mut self.nodes[index];
        if let Actor::Handling(call) = node.actor {
            return self.end_handler(index, call);
        }
        let is_transaction =
            node.due.is_empty() && self.calls[usize::from(self.begun)] == Call::Transaction;
        match node.core.poll_ready(0) {
            Status::Ready => self.begin_handler(index),
            Status::InTransaction if is_transaction && node.core.poll_chain(None, 0) => {
                self.begin_handler(index)
            }
            Status::InTransaction | Status::Busy | Status::Queued => node.actor = Actor::Waiting,
            Status::Aborted => {
                // The state only grows, so the size of a copy identifies it.
                node.fields.truncate(node.core.begin_undo().unwrap().size());
                node.core.finish_undo(Undone::InPlace);
            }
            Status::RolledBack | Status::Failed(_) => node.actor = Actor::Stopped,
        }
    }

    /// Opens a call, and returns what its step does.
    fn open(&mut self, index: usize, call: Call) -> Call {
        let core = &mut self.nodes[index].core;
        match call {
            Call::Keyed | Call::Claim => {
                if !core.pin_key(self.key.clone()) {
                    let lookup = core.begin_lookup();
                    let stored = self.store.records.get(&self.key.name);
                    if lookup.needs_count {
                        core.keys_counted(stored.is_some().into());
                    }
                    let call = stored.map(|data| Handled::stored(KeyRecord::decode(data).unwrap()));
                    core.end_lookup(
                        lookup.keys,
                        vec![call.map_or(Known::Absent, Known::Handled)],
                    );
                }
                let cx = Context {
                    id: &self.id,
                    options: &DurableOptions::DEFAULT,
                    is_indexed: true,
                    expires_keys: false,
                    now: 0,
                };
                if core.admit_key(&cx, &self.key).unwrap().is_some() {
                    return Call::Read;
                }
                core.add_key(&cx, self.key.clone(), None, Some("reply".into()));
            }
            Call::Due => {
                core.request_read();
                return Call::Read;
            }
            Call::Discard => {
                core.allow_discard();
                core.note_handler_error();
            }
            Call::Transaction => {
                let request = Request {
                    plan: Bytes::new(),
                    context: None,
                    outsider: Caller::INTERNAL,
                    is_from_client: false,
                    response: Arc::default(),
                };
                core.join(Box::new(PartCall { request, key: None }));
                let reply = crate::persistence::format::encode(&Ok::<u8, u8>(0)).unwrap();
                core.reply_in_transaction(core.current(), Ok(reply.slice(1..)));
            }
            Call::Write | Call::Read | Call::Panic => {}
        }
        call
    }

    fn begin_handler(&mut self, index: usize) {
        let mut number = SEND + u8::from(index > 0);
        let call = if let Some(due) = self.nodes[index].due.pop_front() {
            self.nodes[index].core.admit_due(due).unwrap();
            Call::Write
        } else {
            number = self.begun;
            self.begun += 1;
            self.open(index, self.calls[usize::from(number)])
        };
        let record = self.record(vec![number].into());
        let node = &mut self.nodes[index];
        node.actor = Actor::Handling(call);
        if call != Call::Read {
            let beginning = node.core.begin_step(Access::Write, call == Call::Claim);
            let copy = StateCopy {
                encoded: node.fields.clone().into(),
                has_coded_value: false,
            };
            let undo = beginning
                .needs_undo
                .map(|cause| Undo::new(Some(copy), Default::default(), cause));
            node.core.set_baseline(Baseline {
                undo,
                ..Baseline::default()
            });
            node.fields.push(number);
            node.core
                .stage(Ok(vec![number].into()), Changes::push_event);
            node.core.stage(Ok(record), Changes::put);
        }
        let position = self.sent.len();
        let reports = self.reports.clone();
        node.core.hold_in_step(Output::Run(Box::new(move |_| {
            reports.send(position).unwrap()
        })));
        self.sent.push(Sent {
            call: number,
            by: index,
            seen: node.fields.clone(),
            fate: None,
        });
    }

    fn record(&self, name: Bytes) -> Record {
        Record {
            entity: self.id.clone(),
            name,
            data: "call".into(),
            due: Record::IMMEDIATE,
        }
    }

    fn end_handler(&mut self, index: usize, call: Call) {
        let node = &mut self.nodes[index];
        node.actor = Actor::Ready;
        if call == Call::Panic {
            return node.core.roll_back(Some(AskFault::Panicked), None);
        }
        let access = if call == Call::Read {
            Access::Read
        } else {
            Access::Write
        };
        let draft = node
            .core
            .close_step(access, &DurableOptions::DEFAULT)
            .unwrap();
        assert_eq!(draft.is_none(), call == Call::Discard);
        let mut encoded = Encoded::default();
        if let Some(draft) = draft.filter(|_| call != Call::Read) {
            let state = Some(node.fields.clone().into());
            encoded
                .changes
                .set_snapshot(Some(Snapshot { state, event: 0 }));
            encoded.undo = draft.baseline.undo;
        }
        if call == Call::Claim {
            encoded
                .changes
                .change_index("name", IndexChange::Claim("value".into()));
        }
        if let Some(part) = node.core.end_step(encoded, None) {
            self.vote(index, part.step);
        }
    }

    fn vote(&mut self, index: usize, step: StepNumber) {
        let node = &mut self.nodes[index];
        let mut write = *node.core.prepare_part(&self.id, true).write;
        node.core.mark_part(step, &mut write, self.begun.into());
        if write.epoch > 0 {
            node.core.note_queued(step, Some(0));
        }
        node.flights.push_back(Flight {
            write,
            step,
            kind: Call::Transaction,
            is_committed: None,
        });
    }

    fn poll(&mut self, index: usize) {
        let send = self.record(self.send.clone());
        let node = &mut self.nodes[index];
        let mut submit = |submission: Submission, kind| {
            let step = submission.last_step;
            node.flights.push_back(Flight {
                write: *submission.write,
                step,
                kind,
                is_committed: None,
            });
        };
        match node.core.poll(&self.id) {
            None => node.has_driver = false,
            Some(Job::Write(submission)) => submit(submission, Call::Write),
            Some(Job::Claim(submission)) => submit(submission, Call::Claim),
            Some(Job::Transact(part)) => self.vote(index, part.step),
            Some(Job::ReadDue) => {
                let mut page = DuePage::default();
                page.records
                    .extend(self.store.records.get(&self.send).map(|_| send));
                node.due.extend(node.core.queue_due(Some(page), 8, false));
            }
            Some(Job::CheckAbsent) if self.store.epoch == 0 => {}
            Some(Job::CheckAbsent) => {
                self.store.raise();
                node.core
                    .written(StepNumber::NONE, Err(error(StoreErrorKind::Superseded)));
            }
            Some(Job::Release(Decided { output, verdict })) => {
                if let Output::Run(report) = output {
                    report(Ok(()));
                }
                self.sent[self.reported.try_recv().unwrap()].fate = Some(match verdict {
                    Ok(()) => Fate::Released,
                    Err(AskFault::Store(error)) if error.may_have_written() => Fate::Unknown,
                    Err(_) => Fate::NotWritten,
                });
            }
        }
    }

    /// Tells an activation the result of its oldest write.
    fn land(&mut self, index: usize, event: Event) {
        let node = &mut self.nodes[index];
        let flight = node.flights.pop_front().unwrap();
        let is_lost = event == Event::LoseAcknowledgment;
        let result = match flight.is_committed {
            _ if is_lost => Err(error(StoreErrorKind::OutcomeUnknown)),
            Some(true) => Ok(()),
            Some(false) => Err(error(StoreErrorKind::Superseded)),
            None => Err(error(StoreErrorKind::Rejected)),
        };
        self.has_lost |= is_lost;
        let committed = PartEnd::Written(ReminderChanges::of(&flight.write));
        if is_lost && flight.is_committed.is_none() {
            node.abandoned = Some(flight.write);
        }
        let core = &mut node.core;
        let end = match result {
            Err(error) if flight.kind == Call::Claim && event == Event::Refuse => {
                return core.refuse_claim(error, Changes::default());
            }
            result if flight.kind != Call::Transaction => return core.written(flight.step, result),
            Ok(()) => committed,
            Err(error) if is_lost => {
                match core.find_outcome(&self.store.raise(), self.store.summary.as_ref()) {
                    Found::Committed => committed,
                    Found::Fenced => PartEnd::Aborted(aborted()),
                    Found::Superseded => PartEnd::Failed(error.unwritten()),
                    Found::Unknown => PartEnd::Failed(error),
                }
            }
            Err(_) => PartEnd::Aborted(aborted()),
        };
        if matches!(end, PartEnd::Aborted(_)) && event != Event::Refuse {
            core.verify();
        }
        if !core.resolve_part(flight.step, end) {
            for later in node.flights.drain(..) {
                core.resolve_part(later.step, PartEnd::Aborted(aborted()));
            }
        } else if let Some(next) = node.flights.front_mut() {
            let mark = u64::from(next.write.events[0][0]) + 1;
            core.sequence_parts(next.step, next.step, &mut next.write, mark);
        }
    }

    pub(super) fn has_replied_to_all(&self) -> bool {
        usize::from(self.begun) == self.calls.len() && self.sent.iter().all(|it| it.fate.is_some())
    }

    pub(super) fn violation(&self) -> Option<&'static str> {
        let Store {
            state,
            events,
            records,
            last_event,
            ..
        } = &self.store;
        let count = |kinds: &[Call]| {
            let calls = events
                .iter()
                .filter_map(|it| self.calls.get(usize::from(*it)));
            calls.filter(|call| kinds.contains(call)).count()
        };
        // The store only appends events, so each later load sees all that it has ever had.
        if state != events || *last_event != events.len() as u64 {
            return Some("the history has forked");
        }
        if count(&[Call::Discard, Call::Panic]) > 0 {
            return Some("a failed handler is committed");
        }
        if count(&[Call::Keyed, Call::Claim]) != usize::from(records.contains_key(&self.key.name)) {
            return Some("a keyed call is not committed once, with its key");
        }
        if events.iter().filter(|it| **it >= SEND).count()
            != usize::from(!records.contains_key(&self.send))
        {
            return Some("a durable send does not take effect exactly once");
        }
        for sent in &self.sent {
            let commits = events.iter().filter(|it| **it == sent.call).count();
            let is_keyed = matches!(
                self.calls.get(usize::from(sent.call)),
                Some(Call::Keyed | Call::Claim)
            );
            let is_stored = events.starts_with(&sent.seen)
                && (!is_keyed || records.contains_key(&self.key.name));
            let node = &self.nodes[sent.by];
            let is_still = !node.has_driver && node.flights.is_empty();
            return Some(match sent.fate {
                _ if commits != usize::from(records.contains_key(&[sent.call][..])) => {
                    "a step is not committed once, as a whole"
                }
                Some(Fate::Released) if !is_stored => "an output precedes its commit",
                Some(Fate::NotWritten) if commits > 0 => {
                    "a call that failed for certain is committed"
                }
                None if is_still && !matches!(node.actor, Actor::Handling(_) | Actor::Crashed) => {
                    "an output is never released"
                }
                _ if is_still && node.actor == Actor::Waiting => "the actor is never woken",
                _ => continue,
            });
        }
        None
    }

    /// Two worlds with the same fingerprint count as one state.
    pub(super) fn fingerprint(&self) -> u64 {
        let hasher = &mut DefaultHasher::new();
        (self.begun, self.has_lost, &self.store, &self.sent).hash(hasher);
        for node in &self.nodes {
            (
                node.actor,
                &node.fields,
                node.due.len(),
                node.has_driver,
                node.flights.len(),
            )
                .hash(hasher);
            for flight in &node.flights {
                (flight.step, flight.kind, flight.is_committed).hash(hasher);
            }
            let core = &node.core;
            let next = core.next_write(&self.id, core.pipeline.pending.clone());
            let flights = node.flights.iter().map(|flight| &flight.write);
            for write in flights.chain(&node.abandoned).chain([&*next.write]) {
                (
                    write.epoch,
                    write.sequence,
                    write.last_event,
                    &write.summary,
                )
                    .hash(hasher);
                (&write.events, write.put.len(), &write.delete).hash(hasher);
            }
            let pipeline = &core.pipeline;
            (
                pipeline.pending.bytes(),
                pipeline.is_awaited,
                pipeline.is_verifying(),
                pipeline.has_written,
            )
                .hash(hasher);
            (
                discriminant(&core.phase),
                core.current(),
                core.chain.is_idle(),
            )
                .hash(hasher);
            (core.undo.as_deref().map(Undo::size), core.inbox.is_woken).hash(hasher);
            core.keys.get(&self.key).map(discriminant).hash(hasher);
            core.failure()
                .map(StoreError::may_have_written)
                .hash(hasher);
            let mut step = StepNumber::NONE;
            while step < core.current() {
                step = step.next();
                core.steps
                    .verdict(step)
                    .as_ref()
                    .map(Verdict::is_ok)
                    .hash(hasher);
            }
        }
        hasher.finish()
    }
}
