//! The front end shared by producers and work pools. It accepts messages while the window has
//! capacity, persists them and reports outcomes to senders.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::task::{Context, Poll};

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot, watch};

use crate::actor::cell::progress::Progress;
use crate::base::panic::{Contained, contain};
use crate::base::text::Sanitized;
use crate::pattern::delivery::group_commit::Ledger;
use crate::pattern::delivery::hub::Hub;
use crate::pattern::delivery::message::Retained;
use crate::pattern::delivery::queue::Kept;
use crate::pattern::delivery::{Batch, DeliveryFault, DeliveryId, Rejected, Rejection, SendError};
use crate::system::{Backlog, Dropped};
use crate::wire::EncodeError;

/// A message submitted by a sender.
pub(super) struct Incoming<M> {
    pub(super) message: Contained<M>,
    pub(super) accepted: oneshot::Sender<Result<u64, SendError<M>>>,
    pub(super) confirmed: oneshot::Sender<Result<(), DeliveryFault>>,
}

/// Receives the rejected messages. With a channel in its place, a handle would be `Send` only if `M`
/// is `Sync`.
type ListReply<M> = Box<dyn FnOnce(Vec<Contained<Rejected<M>>>) + Send>;

/// A control request from a handle.
pub(super) enum Control<M> {
    /// Replies with [`Front::rejections`] once all messages accepted so far are confirmed or
    /// rejected.
    Flush(oneshot::Sender<u64>),
    /// Replies with the rejected messages that the durable queue keeps.
    ListRejected(ListReply<M>),
    /// Accepts a rejected message as a new one.
    Resend {
        id: DeliveryId,
        accepted: oneshot::Sender<Result<u64, SendError<M>>>,
        confirmed: oneshot::Sender<Result<(), DeliveryFault>>,
    },
    /// Deletes a rejected message.
    Discard(DeliveryId, oneshot::Sender<Result<(), DeliveryFault>>),
    /// Stops immediately and replies with the number of unconfirmed messages.
    Stop(oneshot::Sender<usize>),
}

/// State shared with handles.
#[derive(Debug)]
pub(super) struct Shared {
    pub(super) name: Arc<str>,
    pub(super) epoch: u64,
    pub(super) unconfirmed: AtomicUsize,
    /// How many of the [`Front::rejections`] a flush on any handle has reported.
    pub(super) reported: AtomicU64,
    /// The number of messages that were confirmed or rejected.
    pub(super) finished: AtomicU64,
    pub(super) has_ended: AtomicBool,
}

impl Backlog for Shared {
    fn progress(&self) -> Progress {
        if self.has_ended.load(Ordering::Relaxed) {
            return Progress::default();
        }
        Progress {
            unfinished: self.unconfirmed.load(Ordering::Acquire) as u64,
            finished: self.finished.load(Ordering::Relaxed),
        }
    }
}

/// The chunks of a serialized message, or `None` if it is sent whole.
pub(super) type Parts = Result<Option<Vec<Bytes>>, EncodeError>;

/// Splits a message into chunks.
pub(super) type Cut<M> = Box<dyn Fn(&M) -> Parts + Send>;

/// The `on_rejected` hook.
pub(super) type Hook<M> = Contained<Box<dyn FnMut(Rejected<M>) + Send>>;

/// A message that is accepted, for the state machine.
pub(super) struct Accepted<M> {
    pub(super) seq: u64,
    pub(super) message: Retained<M>,
    pub(super) parts: Option<Vec<Bytes>>,
}

/// An event from the front end.
pub(super) enum FrontEvent<M> {
    /// Messages for the state machine, in order.
    Accepted(Vec<Accepted<M>>),
    /// Nothing for the state machine.
    Changed,
    /// The delivery has to end.
    End(DeliveryFault),
}

/// A message being stored. This reference outlives the batch's, whose drop is not panic-guarded.
struct Pending<M> {
    seq: u64,
    message: Retained<M>,
    accepted: oneshot::Sender<Result<u64, SendError<M>>>,
    confirmed: oneshot::Sender<Result<(), DeliveryFault>>,
    parts: Option<Vec<Bytes>>,
}

/// Constructor arguments for `Front`.
pub(super) struct FrontParts<M> {
    pub(super) incoming: mpsc::Receiver<Incoming<M>>,
    pub(super) control: mpsc::Receiver<Control<M>>,
    pub(super) ledger: Option<Ledger<M>>,
    pub(super) window: usize,
    pub(super) log: u64,
    pub(super) next: u64,
    /// Sequence numbers of stored, unconfirmed messages.
    pub(super) open: Vec<u64>,
    pub(super) kept: Kept<M>,
    pub(super) cut: Option<Cut<M>>,
    pub(super) hook: Option<Hook<M>>,
    pub(super) shared: Arc<Shared>,
    pub(super) ended: watch::Sender<Option<DeliveryFault>>,
}

/// The front end of one delivery.
pub(super) struct Front<M> {
    parts: FrontParts<M>,
    /// No handle is left.
    deserted: bool,
    storing: BTreeMap<u64, Pending<M>>,
    /// Accepted, unconfirmed messages and the channels to their receipts.
    open: BTreeMap<u64, Option<oneshot::Sender<Result<(), DeliveryFault>>>>,
    /// The number of messages that this instance has rejected and no hook has taken.
    rejections: u64,
    flushes: Vec<(u64, oneshot::Sender<u64>)>,
    stops: Vec<oneshot::Sender<usize>>,
    dropped: Arc<Dropped>,
}

impl<M: Send + Sync + 'static> Front<M> {
    pub(super) fn new(hub: &Hub, parts: FrontParts<M>) -> Self {
        // A durable queue loses nothing, so a consumer that is down must not delay the shutdown.
        if parts.ledger.is_none() {
            hub.drain_on_shutdown(&parts.shared);
        }
        if !parts.kept.is_empty() {
            tracing::warn!(
                producer = %parts.shared.name, count = parts.kept.len(),
                "durable queue holds rejected messages; send them again or discard them"
            );
        }
        let open = parts.open.iter().map(|&seq| (seq, None)).collect();
        let front = Self {
            parts,
            deserted: false,
            storing: BTreeMap::new(),
            open,
            rejections: 0,
            flushes: Vec::new(),
            stops: Vec::new(),
            dropped: Arc::clone(&hub.dropped),
        };
        front.count();
        front
    }

    /// Returns `true` if all handles are dropped and no messages or writes are pending.
    pub(super) fn is_done(&self) -> bool {
        self.deserted
            && self.open.is_empty()
            && self.storing.is_empty()
            && self.parts.ledger.as_ref().is_none_or(Ledger::is_idle)
    }

    /// Polls for the next event.
    pub(super) fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<FrontEvent<M>> {
        if let Poll::Ready(Some(control)) = self.parts.control.poll_recv(cx) {
            return Poll::Ready(self.handle_control(control));
        }
        let mut taken = Vec::new();
        let mut changed = false;
        while self.open.len() + self.storing.len() < self.parts.window && !self.deserted {
            match self.parts.incoming.poll_recv(cx) {
                Poll::Ready(Some(incoming)) => taken.extend(self.take(incoming)),
                Poll::Ready(None) => self.deserted = true,
                Poll::Pending => break,
            }
            changed = true;
        }
        if changed {
            return Poll::Ready(FrontEvent::Accepted(taken));
        }
        // Poll the queue last, so a write includes everything received during the previous one.
        match &mut self.parts.ledger {
            Some(ledger) => ledger.poll_written(cx).map(|(batch, result)| match result {
                Ok(()) => self.stored(batch.stored),
                Err(error) => {
                    let fault = error.fault();
                    self.not_stored(batch, &fault);
                    FrontEvent::End(fault)
                }
            }),
            None => Poll::Pending,
        }
    }

    fn handle_control(&mut self, control: Control<M>) -> FrontEvent<M> {
        match control {
            Control::Stop(answer) => {
                self.stops.push(answer);
                return FrontEvent::End(DeliveryFault::Stopped);
            }
            Control::Flush(answer) => {
                self.flushes.push((self.parts.next, answer));
                self.answer_flushes();
            }
            Control::ListRejected(answer) => {
                let kept = self.parts.kept.values();
                let listed = kept.map(|(rejection, message)| self.describe(rejection, message));
                answer(listed.collect());
            }
            Control::Resend {
                id,
                accepted,
                confirmed,
            } => match self.remove_kept(&id) {
                // The deletion and the new copy are in the same atomic write. The message is already
                // in memory, so it does not wait for the window.
                Ok(message) => {
                    // Chunking can fail if the size limit has changed. The message is then sent whole.
                    let cut = self.parts.cut.as_ref();
                    let parts = cut.and_then(|cut| cut(&message).ok().flatten());
                    let seq = self.next_seq();
                    let ready = self.enqueue(Pending {
                        seq,
                        message,
                        accepted,
                        confirmed,
                        parts,
                    });
                    debug_assert!(ready.is_none(), "only a durable queue keeps messages");
                }
                Err(fault) => {
                    let _ = accepted.send(Err(SendError::new(fault, None)));
                }
            },
            Control::Discard(id, answer) => {
                let _ = answer.send(self.remove_kept(&id).map(drop));
            }
        }
        FrontEvent::Changed
    }

    /// Takes a rejected message, and schedules its deletion from the durable queue.
    fn remove_kept(&mut self, id: &DeliveryId) -> Result<Retained<M>, DeliveryFault> {
        if id.log == self.parts.log
            && let Some((_, message)) = self.parts.kept.remove(&id.seq)
        {
            self.delete(id.seq);
            return Ok(message);
        }
        Err(DeliveryFault::NoSuchMessage)
    }

    fn describe(&self, rejection: &Rejection, message: &Arc<M>) -> Contained<Rejected<M>> {
        Contained::new(Rejected {
            message: Arc::clone(message),
            id: DeliveryId {
                producer: Arc::clone(&self.parts.shared.name),
                log: self.parts.log,
                seq: rejection.seq,
            },
            attempts: rejection.attempts,
            reason: Arc::clone(&rejection.reason),
        })
    }

    /// Enqueues a sender's message, or returns it if it cannot be serialized.
    fn take(&mut self, incoming: Incoming<M>) -> Option<Accepted<M>> {
        let Incoming {
            message,
            accepted,
            confirmed,
        } = incoming;
        let parts = match self.encode(&message) {
            Ok(parts) => parts,
            Err(error) => {
                let refused = SendError::new(DeliveryFault::Encode(error), Some(message));
                let _ = accepted.send(Err(refused));
                return None;
            }
        };
        let seq = self.next_seq();
        let pending = Pending {
            seq,
            message: Contained::new(Arc::new(message.into_inner())),
            accepted,
            confirmed,
            parts,
        };
        self.enqueue(pending)
    }

    fn next_seq(&mut self) -> u64 {
        let seq = self.parts.next;
        self.parts.next += 1;
        seq
    }

    /// Accepts a message immediately or, with a durable queue, schedules it to be stored first.
    fn enqueue(&mut self, pending: Pending<M>) -> Option<Accepted<M>> {
        let seq = pending.seq;
        let result = match &mut self.parts.ledger {
            Some(ledger) => {
                ledger.store(seq, Arc::clone(&pending.message));
                self.storing.insert(seq, pending);
                None
            }
            None => Some(self.accept(pending)),
        };
        self.count();
        result
    }

    /// Checks that a message is storable and chunks it if needed. Errors affect only this message.
    fn encode(&self, message: &M) -> Parts {
        if let Some(ledger) = &self.parts.ledger {
            ledger.check(message)?;
        }
        let cut = self.parts.cut.as_ref();
        cut.map_or(Ok(None), |cut| cut(message))
    }

    fn accept(&mut self, pending: Pending<M>) -> Accepted<M> {
        let Pending {
            seq,
            message,
            accepted,
            confirmed,
            parts,
        } = pending;
        self.open.insert(seq, Some(confirmed));
        // Update the count before notifying the sender, so that it sees its own message.
        self.count();
        // The sender may have stopped waiting.
        let _ = accepted.send(Ok(seq));
        Accepted {
            seq,
            message,
            parts,
        }
    }

    fn stored(&mut self, stored: Vec<(u64, Arc<M>)>) -> FrontEvent<M> {
        let mut accepted = Vec::with_capacity(stored.len());
        for (seq, _message) in stored {
            if let Some(pending) = self.storing.remove(&seq) {
                accepted.push(self.accept(pending));
            }
        }
        FrontEvent::Accepted(accepted)
    }

    fn not_stored(&mut self, batch: Batch<M>, fault: &DeliveryFault) {
        let stored = batch.stored.iter();
        let left: Vec<_> = stored
            .filter_map(|(seq, _)| self.storing.remove(seq))
            .collect();
        drop(batch);
        for pending in left {
            let refused = SendError::new(fault.clone(), None);
            let _ = pending.accepted.send(Err(refused));
        }
    }

    /// Marks a message as confirmed.
    pub(super) fn confirmed(&mut self, seq: u64) {
        self.delete(seq);
        self.close(seq, Ok(()));
    }

    /// Marks a message as rejected. It is deleted from the durable queue only after the hook has
    /// taken it.
    pub(super) fn rejected(
        &mut self,
        seq: u64,
        attempts: u32,
        reason: Arc<str>,
        message: Retained<M>,
    ) {
        let rejection = Rejection::new(seq, attempts, Arc::clone(&reason));
        let rejected = self.describe(&rejection, &message);
        // Without a durable queue, the hook gets the last reference, so that it can unwrap the message.
        let message = self.parts.ledger.is_some().then_some(message);
        if self.offer_to_hook(rejected) {
            self.delete(seq);
        } else {
            tracing::warn!(
                producer = %self.parts.shared.name, seq, attempts, reason = %Sanitized(&reason),
                is_kept = self.parts.ledger.is_some(), "message rejected"
            );
            self.rejections += 1;
            if let Some(ledger) = &mut self.parts.ledger
                && let Some(message) = message
            {
                ledger.reject(rejection.clone());
                self.parts.kept.insert(seq, (rejection, message));
            }
        }
        self.close(seq, Err(DeliveryFault::Rejected { attempts, reason }));
    }

    /// Runs the `on_rejected` hook. Returns `false` if there is none, or if it panicked.
    fn offer_to_hook(&mut self, rejected: Contained<Rejected<M>>) -> bool {
        let seq = rejected.id.seq;
        let Some(hook) = &mut self.parts.hook else {
            return false;
        };
        let is_taken = contain(|| hook(rejected.into_inner()));
        if !is_taken {
            let name = &self.parts.shared.name;
            tracing::error!(producer = %name, seq, "`on_rejected` hook panicked");
        }
        is_taken
    }

    fn delete(&mut self, seq: u64) {
        if let Some(ledger) = &mut self.parts.ledger {
            ledger.confirm(seq);
        }
    }

    fn close(&mut self, seq: u64, outcome: Result<(), DeliveryFault>) {
        let waiting = self.open.remove(&seq).flatten();
        self.parts.shared.finished.fetch_add(1, Ordering::Relaxed);
        // Update the count before notifying the sender, as in `accept`.
        self.count();
        if let Some(waiting) = waiting {
            let _ = waiting.send(outcome);
        }
        self.answer_flushes();
    }

    fn answer_flushes(&mut self) {
        if self.flushes.is_empty() {
            return;
        }
        let storing = self.storing.first_key_value().map(|(&seq, _)| seq);
        let open = self.open.first_key_value().map(|(&seq, _)| seq);
        let first = storing.into_iter().chain(open).min();
        let first = first.unwrap_or(self.parts.next);
        let all = std::mem::take(&mut self.flushes);
        for (until, answer) in all {
            if first >= until {
                let _ = answer.send(self.rejections);
            } else if !answer.is_closed() {
                self.flushes.push((until, answer));
            }
        }
    }

    fn count(&self) {
        let count = self.open.len() + self.storing.len();
        let shared = &self.parts.shared;
        shared.unconfirmed.store(count, Ordering::Release);
    }

    /// Flushes pending writes and reports `fault` to all waiters.
    pub(super) async fn end(mut self, fault: DeliveryFault) {
        let fenced = matches!(
            fault,
            DeliveryFault::Fenced { .. } | DeliveryFault::Queue(_)
        );
        let is_durable = self.parts.ledger.is_some();
        if let Some(mut ledger) = self.parts.ledger.take().filter(|_| !fenced) {
            while !ledger.is_idle() {
                ledger.hurry();
                let (batch, result) = std::future::poll_fn(|cx| ledger.poll_written(cx)).await;
                match result {
                    Ok(()) => drop(self.stored(batch.stored)),
                    Err(_) => break,
                }
            }
        }
        let count = self.open.len();
        // `stop` returns the count, but nothing makes a sender wait for its receipts.
        if count > 0 && !is_durable && self.stops.is_empty() {
            let name = || format!("producer {}", self.parts.shared.name);
            self.dropped.add(count as u64, &name);
            tracing::warn!(
                producer = ?self.parts.shared.name,
                count,
                %fault,
                "delivery ended with unconfirmed messages, which may be lost; `flush` it first, or \
                 give it a durable queue"
            );
        }
        self.parts
            .shared
            .unconfirmed
            .store(count, Ordering::Relaxed);
        let _ = self.parts.ended.send(Some(fault.clone()));
        for pending in std::mem::take(&mut self.storing).into_values() {
            let refused = SendError::new(fault.clone(), None);
            let _ = pending.accepted.send(Err(refused));
        }
        for waiting in std::mem::take(&mut self.open).into_values().flatten() {
            let _ = waiting.send(Err(fault.clone()));
        }
        self.parts.incoming.close();
        while let Some(incoming) = self.parts.incoming.recv().await {
            let refused = SendError::new(fault.clone(), Some(incoming.message));
            let _ = incoming.accepted.send(Err(refused));
        }
        for answer in std::mem::take(&mut self.stops) {
            let _ = answer.send(count);
        }
        self.parts.control.close();
        while let Some(control) = self.parts.control.recv().await {
            if let Control::Stop(answer) = control {
                let _ = answer.send(count);
            }
        }
    }
}

/// Reports a fault to handles if the task panics or is dropped by its runtime.
impl<M> Drop for Front<M> {
    fn drop(&mut self) {
        self.parts.shared.has_ended.store(true, Ordering::Relaxed);
        self.parts.ended.send_if_modified(|ended| {
            let unheard = ended.is_none();
            if unheard {
                *ended = Some(if std::thread::panicking() {
                    DeliveryFault::Panicked
                } else {
                    DeliveryFault::SystemStopped
                });
            }
            unheard
        });
    }
}
