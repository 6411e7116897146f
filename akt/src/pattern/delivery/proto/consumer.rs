//! The consumer state machine: reassembly, ordering, deduplication, dispatch and retries.
//!
//! ```text
//!          a part           the last part              handing             Confirmed
//!  ──────▶ Parts ─────┬──────────────────▶ Ready ───────────────▶ Handed ────────────▶ Done ──▶ forgotten, when all
//!                     │  a whole message    ▲                        │                          before it are done
//!  ───────────────────┘                     └────────────────────────┤ Failed, and attempts are left
//!                                             after a wait           └─────────────▶ Done and rejected, otherwise
//! ```
//!
//! A message is dispatched once all earlier ones are in flight or done and its retry delay has
//! elapsed. Sequence numbers above `confirmed + window` are dropped, which bounds memory regardless
//! of what the producer sends.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::base::time::{Instant, later};
use crate::pattern::delivery::proto::Intake;
use crate::pattern::delivery::proto::attempts::Attempts;
use crate::pattern::delivery::proto::entries::{Entries, Entry};
use crate::pattern::delivery::proto::frame::{
    Answer, Body, Part, Rejection, Report, ToConsumer, ToProducer, What, fenced,
};

/// Identifies one session of a producer. A higher session fences all lower ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SessionId {
    pub(crate) session: u64,
    /// The log that its sequence numbers refer to. A durable producer keeps it across sessions.
    pub(crate) log: u64,
}

/// Identifies one dispatch, so that stale outcomes for the same sequence number are ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Ticket {
    seq: u64,
    handing: u64,
}

/// A message for the handler.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Handing<T> {
    pub(crate) ticket: Ticket,
    pub(crate) seq: u64,
    /// Counted from 1.
    pub(crate) attempt: u32,
    pub(crate) payload: T,
}

/// The outcome of handling a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Outcome {
    Confirmed,
    /// The handler failed, and the message may be the cause.
    Failed {
        reason: Arc<str>,
    },
    /// The handler may have run, but the message did not cause the failure.
    Interrupted,
    /// The message was not handled, so this does not count as an attempt.
    NotHandled,
}

/// The consumer of one producer, over all its sessions.
#[derive(Debug)]
pub(crate) struct Consumer<T> {
    intake: Intake<T>,
    life: u64,
    serial: u64,
    /// `None` before the first frame.
    producer: Option<SessionId>,
    base: u64,
    confirmed: u64,
    entries: Entries<T>,
    rejected: BTreeMap<u64, Rejection>,
    /// Rejections that the producer has acknowledged, one for each message that it has kept. Its
    /// next session clears them.
    acknowledged: BTreeMap<u64, Rejection>,
    /// Messages in flight to the handler, including those of earlier logs.
    in_flight: usize,
    handings: u64,
    /// Failures in a row to reach the handler.
    unreached: u32,
    report: bool,
    refusals: VecDeque<ToProducer>,
    departed: bool,
}

/// The maximum number of queued fencing replies. A stale producer that gets none retries.
const REFUSALS_MAX: usize = 16;

/// A sequence number limit that is unreachable in practice and safe from overflow.
const NUMBER_MAX: u64 = u64::MAX / 2;

impl<T: Clone> Consumer<T> {
    /// `life` must be greater than that of every earlier consumer of the same producer.
    pub(crate) fn new(life: u64, intake: Intake<T>) -> Self {
        Self {
            intake,
            life,
            serial: 0,
            producer: None,
            base: 1,
            confirmed: 0,
            entries: Entries::new(1),
            rejected: BTreeMap::new(),
            acknowledged: BTreeMap::new(),
            in_flight: 0,
            handings: 0,
            unreached: 0,
            report: false,
            refusals: VecDeque::new(),
            departed: false,
        }
    }

    // ---- getters

    /// Returns `true` if the producer has closed its session and no message is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.departed && self.in_flight == 0
    }

    /// Returns the producer's latest session.
    pub(crate) fn producer(&self) -> Option<SessionId> {
        self.producer
    }

    /// Returns the number of retained messages, including partial ones.
    #[cfg(test)]
    pub(crate) fn kept(&self) -> usize {
        self.entries.len() + self.rejected.len()
    }

    /// Returns the rejections that the producer has not acknowledged.
    #[cfg(test)]
    pub(crate) fn given_up(&self) -> impl Iterator<Item = u64> {
        self.rejected.keys().copied()
    }

    // ---- inputs

    /// Handles a frame. `intake` configures its session; without it, a new session is ignored.
    pub(crate) fn handle_frame(&mut self, frame: ToConsumer<T>, intake: Option<Intake<T>>) {
        let producer = SessionId {
            session: frame.session,
            log: frame.log,
        };
        if !self.admit(producer, frame.base, intake) {
            return;
        }
        match frame.what {
            What::Probe => self.report = true,
            What::Goodbye => {
                self.departed = true;
                // Drop undispatched messages. The next session resends them from its queue.
                self.entries
                    .retain(|entry| matches!(entry, Entry::Handed { .. } | Entry::Done));
            }
            What::Message { seq, body } => {
                self.report = true;
                self.take(seq, body);
            }
        }
    }

    /// Applies a frame's header and returns whether it belongs to the current session.
    fn admit(&mut self, producer: SessionId, base: u64, intake: Option<Intake<T>>) -> bool {
        let base = base.max(1);
        if base > NUMBER_MAX {
            return false;
        }
        if self.producer != Some(producer) {
            let SessionId { session, log } = producer;
            if let Some(current) = self.producer.filter(|current| session <= current.session) {
                if self.refusals.len() < REFUSALS_MAX {
                    self.refusals
                        .push_back(fenced(session, log, current.session));
                }
                return false;
            }
            let Some(intake) = intake else {
                return false;
            };
            self.begin(producer, base, intake);
        }
        if base > self.base {
            self.base = base;
            let unacknowledged = self.rejected.split_off(&base);
            let acknowledged = std::mem::replace(&mut self.rejected, unacknowledged);
            if self.intake.keeps_rejected {
                self.acknowledged.extend(acknowledged);
            }
            // An earlier incarnation of this consumer confirmed these messages.
            if base - 1 > self.confirmed {
                self.confirmed = base - 1;
                self.entries.forget_below(base);
                self.settle();
            }
        }
        !self.departed
    }

    /// A session of the producer begins.
    fn begin(&mut self, producer: SessionId, base: u64, intake: Intake<T>) {
        if self.producer.is_some_and(|known| known.log == producer.log) {
            // The new session may use different chunk boundaries.
            self.entries
                .retain(|entry| !matches!(entry, Entry::Parts(_)));
            // If the queue has not recorded a rejection, the new session sends the message again. It
            // would take a report without the rejection for a confirmation, and delete the message.
            self.rejected.extend(self.acknowledged.split_off(&base));
        } else {
            self.entries = Entries::new(base);
            self.rejected.clear();
            self.confirmed = base - 1;
            self.base = base;
        }
        self.acknowledged.clear();
        self.intake = intake;
        self.producer = Some(producer);
        self.departed = false;
        self.report = true;
    }

    fn take(&mut self, seq: u64, body: Body<T>) {
        if seq <= self.confirmed || seq > self.credit() {
            return;
        }
        match (self.entries.get(seq), body) {
            (None | Some(Entry::Parts(_)), Body::Whole(payload)) => {
                self.entries.put(seq, ready(payload));
            }
            (None | Some(Entry::Parts(_) | Entry::Ready { .. }), Body::Skip) => {
                self.entries.put(seq, Entry::Done);
                self.settle();
            }
            (None | Some(Entry::Parts(_)), Body::Part(part)) => self.take_part(seq, part),
            _ => {}
        }
    }

    fn take_part(&mut self, seq: u64, part: Part) {
        let Some(join) = self.intake.join else {
            return self.reject(seq, 0, "chunking is not enabled for this consumer");
        };
        if part.count == 0 || part.count > self.intake.parts {
            return self.reject(seq, 0, "message has too many chunks");
        }
        // Charge each chunk a minimum size, so that the overhead of tiny chunks cannot exhaust
        // memory.
        let most = usize::try_from(self.intake.parts).unwrap_or(usize::MAX);
        let least = self.intake.message_bytes / most;
        let next = seq == self.confirmed + 1;
        let room = self.entries.chunk_bytes();
        let more = part.bytes.len().max(least);
        if !next && room.saturating_add(more) > self.intake.buffer_bytes {
            return;
        }
        let Some((bytes, whole)) = self.entries.add_part(seq, part, least) else {
            return;
        };
        if bytes > self.intake.message_bytes {
            return self.reject(seq, 0, "message too large");
        }
        let Some(parts) = whole else { return };
        match join(&parts) {
            Ok(payload) => {
                self.entries.put(seq, ready(payload));
            }
            Err(reason) => self.reject(seq, 0, &reason),
        }
    }

    pub(crate) fn handle_outcome(&mut self, now: Instant, ticket: Ticket, outcome: Outcome) {
        self.in_flight = self.in_flight.saturating_sub(1);
        let Ticket { seq, handing } = ticket;
        let known = match self.entries.get(seq) {
            Some(Entry::Handed { handing, .. }) => Some(*handing),
            _ => None,
        };
        if known != Some(handing) {
            return;
        }
        let Some(Entry::Handed {
            payload,
            mut attempts,
            ..
        }) = self.entries.put(seq, Entry::Done)
        else {
            return;
        };
        let wait = match outcome {
            Outcome::Confirmed => {
                self.unreached = 0;
                return self.settle();
            }
            Outcome::Failed { reason } => {
                self.unreached = 0;
                attempts.charge();
                if attempts.is_exhausted(self.intake.attempts) {
                    return self.reject(seq, attempts.made, &reason);
                }
                self.intake.retry.delay(attempts.backoff_step(), 0)
            }
            Outcome::Interrupted => self.intake.retry.delay(attempts.backoff_step(), 0),
            Outcome::NotHandled => {
                let wait = self.intake.retry.delay(self.unreached, 0);
                self.unreached = self.unreached.saturating_add(1);
                attempts.cancel();
                wait
            }
        };
        if self.departed {
            return self.entries.remove(seq);
        }
        let until = Some(later(now, wait));
        self.entries.put(
            seq,
            Entry::Ready {
                payload,
                attempts,
                until,
            },
        );
    }

    // ---- outputs

    /// Returns the next message that is ready for the handler.
    pub(crate) fn poll_handing(&mut self, now: Instant) -> Option<Handing<T>> {
        if self.in_flight >= self.intake.in_flight.max(1) {
            return None;
        }
        let (seq, until) = self.entries.first_ready()?;
        if until.is_some_and(|until| now < until) {
            return None;
        }
        let Some(Entry::Ready {
            payload, attempts, ..
        }) = self.entries.get(seq)
        else {
            return None;
        };
        self.in_flight += 1;
        self.handings += 1;
        let mut attempts = *attempts;
        let attempt = attempts.begin();
        let handing = self.handings;
        let payload = payload.clone();
        let handed = Entry::Handed {
            payload: payload.clone(),
            attempts,
            handing,
        };
        self.entries.put(seq, handed);
        Some(Handing {
            ticket: Ticket { seq, handing },
            seq,
            attempt,
            payload,
        })
    }

    /// Returns the next frame for a producer. Drain this after every input.
    pub(crate) fn poll_transmit(&mut self) -> Option<ToProducer> {
        if let Some(refusal) = self.refusals.pop_front() {
            return Some(refusal);
        }
        let SessionId { session, log } = self.producer?;
        if !std::mem::take(&mut self.report) || self.departed {
            return None;
        }
        self.serial += 1;
        let what = Answer::Report(self.state());
        Some(ToProducer { session, log, what })
    }

    /// Returns when the next retry is due.
    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        if self.in_flight >= self.intake.in_flight.max(1) {
            return None;
        }
        self.entries.first_ready().and_then(|(_, until)| until)
    }

    // ---- internals

    fn state(&self) -> Report {
        Report {
            life: self.life,
            serial: self.serial,
            confirmed: self.confirmed,
            done: self.entries.done(),
            held: self.entries.held(),
            partial: self.entries.partial(),
            rejected: self.rejected.values().cloned().collect(),
            credit: self.credit(),
        }
    }

    /// Returns the highest acceptable sequence number. The second bound limits the rejections
    /// retained for a producer that never advances its base.
    fn credit(&self) -> u64 {
        let window = self.intake.window;
        let needed = self.base.saturating_sub(1);
        let bound = needed.saturating_add(window.saturating_mul(2));
        self.confirmed.saturating_add(window).min(bound)
    }

    /// Records a message as rejected.
    fn reject(&mut self, seq: u64, attempts: u32, reason: &str) {
        self.entries.put(seq, Entry::Done);
        let reason = Arc::from(reason);
        let rejection = Rejection {
            seq,
            attempts,
            reason,
        };
        self.rejected.insert(seq, rejection);
        self.settle();
    }

    /// Advances `confirmed` past the contiguous prefix of completed messages.
    fn settle(&mut self) {
        self.report = true;
        while self.entries.forget_done(self.confirmed + 1) {
            self.confirmed += 1;
        }
    }
}

fn ready<T>(payload: T) -> Entry<T> {
    Entry::Ready {
        payload,
        attempts: Attempts::default(),
        until: None,
    }
}
