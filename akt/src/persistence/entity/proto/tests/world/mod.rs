//! Two real cores, each with a fake actor and driver, on a fake store.
//!
//! A handler that changes the grain emits its number as an event, and puts a record of that name. The
//! grain's state is the list of these numbers since the last deletion. Every handler has one output.

mod fingerprint;
mod reminder;
mod rules;
mod store;

use std::collections::VecDeque;
use std::sync::{Arc, mpsc};

use bytes::Bytes;

use self::reminder::{NOW, Reminder};
use self::store::Store;
use crate::actor::call::kind::DueToken;
use crate::actor::step::methods::Handler;
use crate::actor::step::output::Output;
use crate::actor::step::{Access, Status, StepNumber};
use crate::actor::{AskFault, StoreError, StoreErrorKind};
use crate::persistence::DurableOptions;
use crate::persistence::entity::fields::undo::Undo;
use crate::persistence::entity::proto::*;
use crate::persistence::entity::transaction::Request;
use crate::persistence::entity::transaction::join::PartCall;
use crate::persistence::records::format::StateCopy;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::store::{Activation, EntityId, IndexChange, Record, Snapshot, Write};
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
    /// Deletes the state and the events.
    Delete,
    /// A wakeup for the reminder. If a scenario has this call or one of the next three, the grain
    /// begins with a [reminder that is due](Reminder::INITIAL).
    Tick,
    /// Replaces the reminder with one that is due, and fires once.
    Remind,
    /// Sets the repeating reminder again, which must keep its due time.
    Repeat,
    Cancel,
}

impl Call {
    /// The handlers that can be undone also cancel the reminder, if the scenario has one.
    fn cancels_reminder(self) -> bool {
        matches!(
            self,
            Self::Cancel | Self::Discard | Self::Claim | Self::Transaction
        )
    }
}

/// What can go wrong, besides a second activation, a refused claim and an aborted transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Faults {
    None,
    /// One acknowledgment is lost, before or after its commit, and one activation crashes.
    Store,
    /// The lease of one activation expires while a handler runs.
    Lease,
}

/// An event of the activation with this index.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Action(usize, Event);

#[derive(Debug, Clone, Copy, PartialEq)]
enum Event {
    Load,
    /// The actor takes a message. It begins its handler, undoes an earlier one, or finds that it must wait.
    Take(Message),
    Return,
    /// The handler returns after the lease has expired.
    Expire,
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

/// The mailbox can have these in either order.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Message {
    Call,
    /// The placeholder of a durable send or of a reminder.
    Due,
}

/// A write that has no acknowledgment.
#[derive(Hash)]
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
    /// The lease expired while its handler ran, so its caller has been refused.
    is_refused: bool,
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

#[derive(Default, Hash)]
struct Node {
    core: Core,
    actor: Actor,
    /// The events that the fields reflect, including the deleted ones.
    history: Vec<u8>,
    /// The placeholders in the mailbox.
    due: VecDeque<DueToken>,
    has_driver: bool,
    /// Oldest first. Only a chain has more than one.
    flights: VecDeque<Flight>,
    abandoned: Option<Write>,
}

pub(super) struct World {
    calls: Vec<Call>,
    faults: Faults,
    has_reminder: bool,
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
    /// An acknowledgment or a lease has been lost.
    has_lost: bool,
}

/// A call's handler has the call's index as its number. That of the durable send has this one on the
/// first activation, and the next on the second.
const SEND: u8 = 100;

/// The handler of a tick has this number, plus twice that of its setter, plus the activation's index.
const TICK: u8 = 200;

fn error(kind: StoreErrorKind) -> StoreError {
    StoreError::new(kind, "planned")
}

/// A part ends early only if it leaves the reminders as they are.
fn note_queued(core: &mut Core, step: StepNumber, write: &Write) {
    core.note_queued(step, ReminderChanges::of(write).is_empty().then_some(0));
}

impl World {
    pub(super) fn new(calls: &[Call], faults: Faults) -> Self {
        let reminder_calls = [Call::Tick, Call::Remind, Call::Repeat, Call::Cancel];
        let (reports, reported) = mpsc::channel();
        let mut world = Self {
            calls: calls.to_vec(),
            faults,
            has_reminder: calls.iter().any(|call| reminder_calls.contains(call)),
            begun: 0,
            id: EntityId::new("List", Vec::new()),
            key: Key::new(Arc::new(Handler::absent(MethodId(1))), "key".into()),
            send: RecordKind::Send.name(&[b"send"]),
            store: Store::default(),
            nodes: Default::default(),
            sent: Vec::new(),
            reports,
            reported,
            has_lost: false,
        };
        if calls.contains(&Call::Due) {
            let send = world.record(world.send.clone(), Record::IMMEDIATE);
            world.store.put(send);
        }
        if world.has_reminder {
            // An earlier activation has set it, and so has written the row.
            world.store.put(Reminder::INITIAL.record(&world.id));
            world.store.epoch = 1;
            world.store.sequence = 1;
        }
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
            let has_call = usize::from(self.begun) < self.calls.len();
            let is_ready = node.actor == Actor::Ready;
            allow(Event::Load, node.actor == Actor::Unloaded);
            allow(Event::Take(Message::Call), is_ready && has_call);
            allow(Event::Take(Message::Due), is_ready && !node.due.is_empty());
            if let Actor::Handling(call) = node.actor {
                let may_expire = self.faults == Faults::Lease && !self.has_lost;
                allow(Event::Return, true);
                allow(Event::Expire, may_expire && call != Call::Panic);
            }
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
            if self.faults == Faults::Store && flight.write.epoch > 0 {
                allow(Event::LoseAcknowledgment, !self.has_lost);
                // At any other time, a crash is the same as never running again.
                allow(Event::Crash, !has_crashed);
            }
        }
        actions
    }

    pub(super) fn apply(&mut self, Action(index, event): Action) {
        let node = &mut self.nodes[index];
        match event {
            Event::Load => self.load(index),
            Event::Take(message) => self.take(index, message),
            Event::Return => self.end_handler(index, None),
            Event::Expire => {
                let own = self.sent.iter_mut().rfind(|sent| sent.by == index);
                own.unwrap().is_refused = true;
                self.has_lost = true;
                self.end_handler(index, Some(AskFault::NoReply));
            }
            Event::Poll => self.poll(index),
            Event::Store => {
                let flight = &mut node.flights[0];
                if flight.write.epoch > 0 {
                    flight.is_committed = Some(self.store.commit(&flight.write));
                } else if node.core.take_epoch(&self.store.raise()) {
                    flight.write.epoch = self.store.epoch;
                    note_queued(&mut node.core, flight.step, &flight.write);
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
        let keys = Keys::after(Sequence::new(row.sequence));
        let node = &mut self.nodes[index];
        node.core
            .loaded(&row, None, EventNumber::default(), keys, 1);
        node.history.clone_from(&self.store.events);
        node.actor = Actor::Ready;
    }

    fn take(&mut self, index: usize, message: Message) {
        let node = &mut self.nodes[index];
        let is_transaction =
            message == Message::Call && self.calls[usize::from(self.begun)] == Call::Transaction;
        match node.core.poll_ready(0) {
            Status::Ready if message == Message::Due => self.begin_due(index),
            Status::Ready => self.begin_call(index),
            Status::InTransaction if is_transaction && node.core.poll_chain(None, 0) => {
                self.begin_call(index);
            }
            Status::InTransaction | Status::Busy | Status::Queued => node.actor = Actor::Waiting,
            Status::Aborted => {
                // The history only grows, so the size of a copy identifies it.
                node.history
                    .truncate(node.core.begin_undo().unwrap().size());
                node.core.finish_undo();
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
                    let call =
                        stored.map(|it| Handled::stored(KeyRecord::decode(&it.data).unwrap()));
                    core.end_lookup(
                        lookup.keys,
                        vec![call.map_or(Known::Absent, Known::Handled)],
                    );
                }
                let cx = Context {
                    id: &self.id,
                    expires_keys: false,
                    now: 0,
                };
                if core.admit_key(&self.key).unwrap().is_some() {
                    return Call::Read;
                }
                core.add_key(&cx, self.key.clone(), None, Some("reply".into()));
            }
            Call::Due | Call::Tick => {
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
                    origin: crate::actor::call::origin::Origin::Service,
                    response: Arc::default(),
                };
                core.join(Box::new(PartCall { request, key: None }));
                let reply = crate::persistence::records::format::encode(&Ok::<u8, u8>(0)).unwrap();
                core.reply_in_transaction(core.current(), Ok(reply.slice(1..)));
            }
            _ => {}
        }
        call
    }

    fn begin_call(&mut self, index: usize) {
        let number = self.begun;
        self.begun += 1;
        let call = self.open(index, self.calls[usize::from(number)]);
        self.begin_handler(index, call, number);
    }

    fn begin_due(&mut self, index: usize) {
        let node = &mut self.nodes[index];
        // The placeholder of a canceled reminder has no record.
        let Some(record) = node.core.admit_due(node.due.pop_front().unwrap()) else {
            return;
        };
        let mut number = SEND;
        if record.name == Reminder::NAME {
            number = TICK + 2 * Reminder::of(&record).setter;
            let mut call = StoredCall::decode(&record.data).unwrap();
            if let Some(next) = next_tick(&record, &mut call, NOW).unwrap() {
                node.core.stage(Ok(next), Changes::put);
            }
        }
        self.begin_handler(index, Call::Write, number + u8::from(index > 0));
    }

    fn begin_handler(&mut self, index: usize, call: Call, number: u8) {
        let record = self.record(vec![number].into(), None);
        let node = &mut self.nodes[index];
        node.actor = Actor::Handling(call);
        if call != Call::Read {
            let beginning = node.core.begin_step(Access::Write, call == Call::Claim);
            let copy = StateCopy {
                encoded: node.history.clone().into(),
                has_coded_value: false,
                refusals: String::new(),
            };
            let undo = beginning
                .needs_undo
                .then(|| Undo::new(Some(copy), Default::default()));
            node.core.set_baseline(Baseline {
                undo,
                ..Baseline::default()
            });
            node.history.push(number);
            node.core
                .stage(Ok(vec![number].into()), Changes::push_event);
            node.core.stage(Ok(record), Changes::put);
        }
        let mut set = |reminder: Reminder| {
            let record = Ok(reminder.record(&self.id));
            node.core.set_reminder(record, reminder.repeats, NOW);
        };
        match call {
            Call::Remind => set(Reminder::once(number)),
            Call::Repeat => set(Reminder::repeating(number)),
            Call::Delete => node.core.delete_state(),
            _ if self.has_reminder && call.cancels_reminder() => {
                node.core
                    .cancel_reminder(Bytes::from_static(Reminder::NAME));
            }
            _ => {}
        }
        let position = self.sent.len();
        let reports = self.reports.clone();
        node.core.hold_in_step(Output::Run(Box::new(move |_| {
            reports.send(position).unwrap()
        })));
        self.sent.push(Sent {
            call: number,
            by: index,
            seen: node.history.clone(),
            is_refused: false,
            fate: None,
        });
    }

    fn record(&self, name: Bytes, due: Option<u64>) -> Record {
        Record {
            entity: self.id.clone(),
            name,
            data: "call".into(),
            due,
        }
    }

    /// Returns how many events of `history` have been deleted.
    fn deleted_events(calls: &[Call], history: &[u8]) -> usize {
        let is_deletion = |number: &u8| calls.get(usize::from(*number)) == Some(&Call::Delete);
        history.iter().rposition(is_deletion).map_or(0, |at| at + 1)
    }

    fn end_handler(&mut self, index: usize, lost_lease: Option<AskFault>) {
        let node = &mut self.nodes[index];
        let Actor::Handling(call) = std::mem::replace(&mut node.actor, Actor::Ready) else {
            unreachable!("only a running handler returns");
        };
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
        if draft.is_none() {
            node.core.force_write();
        }
        let mut encoded = Encoded::default();
        if let Some(draft) = draft.filter(|_| call != Call::Read) {
            let deleted = Self::deleted_events(&self.calls, &node.history);
            let mut state = Some(Bytes::copy_from_slice(&node.history[deleted..]));
            let mut event = draft.counts.last.plus(draft.events.len());
            if let Some(emitted) = draft.deleted_after {
                state = None;
                event = draft.counts.last.plus(emitted);
                encoded.changes.delete_events_to(event);
            }
            let event = event.get();
            encoded
                .changes
                .set_snapshot(Some(Snapshot { state, event }));
            encoded.undo = draft.baseline.undo;
        }
        if call == Call::Claim {
            encoded
                .changes
                .change_index("name", IndexChange::Claim("value".into()));
        }
        if let Some(part) = node.core.end_step(encoded, lost_lease) {
            self.vote(index, part.step);
        }
    }

    fn vote(&mut self, index: usize, step: StepNumber) {
        let node = &mut self.nodes[index];
        let mut write = *node.core.prepare_part(&self.id, true).write;
        node.core.mark_part(step, &mut write, self.begun.into());
        if write.epoch > 0 {
            note_queued(&mut node.core, step, &write);
        }
        node.flights.push_back(Flight {
            write,
            step,
            kind: Call::Transaction,
            is_committed: None,
        });
    }

    fn poll(&mut self, index: usize) {
        let node = &mut self.nodes[index];
        let mut submit = |mut submission: Submission, kind| {
            let stored = self.store.records.get(Reminder::NAME).cloned();
            submission.keep_ticks(stored.as_slice());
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
                let page = self.store.due_by(NOW);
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
                match core.find_outcome(&self.store.raise(), self.store.summary.as_ref(), 1) {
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
}
