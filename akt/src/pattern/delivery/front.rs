//! The front end shared by producers and work pools. It accepts messages while the window has
//! capacity, persists them and reports outcomes to senders.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot, watch};

use crate::base::panic::{Contained, contain};
use crate::base::text::Sanitized;
use crate::pattern::delivery::group_commit::Ledger;
use crate::pattern::delivery::message::Retained;
use crate::pattern::delivery::{Batch, DeliveryFault, DeliveryId, Rejected, SendError};
use crate::wire::EncodeError;

/// A message submitted by a sender.
pub(super) struct Incoming<M> {
    pub(super) message: Contained<M>,
    pub(super) accepted: oneshot::Sender<Result<u64, SendError<M>>>,
    pub(super) confirmed: oneshot::Sender<Result<(), DeliveryFault>>,
}

/// A control request from a handle.
pub(super) enum Control {
    /// Replies once all messages accepted so far are confirmed or rejected.
    Flush(oneshot::Sender<()>),
    /// Stops immediately and replies with the number of unconfirmed messages.
    Stop(oneshot::Sender<usize>),
}

/// State shared with handles.
#[derive(Debug)]
pub(super) struct Shared {
    pub(super) name: Arc<str>,
    pub(super) epoch: u64,
    pub(super) unconfirmed: AtomicUsize,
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
    pub(super) control: mpsc::Receiver<Control>,
    pub(super) ledger: Option<Ledger<M>>,
    pub(super) window: usize,
    pub(super) log: u64,
    pub(super) next: u64,
    /// Sequence numbers of stored, unconfirmed messages.
    pub(super) open: Vec<u64>,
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
    flushes: Vec<(u64, oneshot::Sender<()>)>,
    stops: Vec<oneshot::Sender<usize>>,
}

impl<M: Send + Sync + 'static> Front<M> {
    pub(super) fn new(parts: FrontParts<M>) -> Self {
        let open = parts.open.iter().map(|&seq| (seq, None)).collect();
        let front = Self {
            parts,
            deserted: false,
            storing: BTreeMap::new(),
            open,
            flushes: Vec::new(),
            stops: Vec::new(),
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
        match self.parts.control.poll_recv(cx) {
            Poll::Ready(Some(Control::Stop(answer))) => {
                self.stops.push(answer);
                return Poll::Ready(FrontEvent::End(DeliveryFault::Stopped));
            }
            Poll::Ready(Some(Control::Flush(answer))) => {
                self.flushes.push((self.parts.next, answer));
                self.answer_flushes();
                return Poll::Ready(FrontEvent::Changed);
            }
            Poll::Ready(None) | Poll::Pending => {}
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

    /// Accepts a message immediately or, with a durable queue, schedules it to be stored first.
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
        let seq = self.parts.next;
        self.parts.next += 1;
        let pending = Pending {
            seq,
            message: Contained::new(Arc::new(message.into_inner())),
            accepted,
            confirmed,
            parts,
        };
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
        self.close(seq, Ok(()));
    }

    /// Marks a message as rejected. The hook runs before the message is removed from the queue.
    pub(super) fn rejected(
        &mut self,
        seq: u64,
        attempts: u32,
        reason: Arc<str>,
        message: Retained<M>,
    ) {
        let name = &self.parts.shared.name;
        let fault = DeliveryFault::Rejected {
            attempts,
            reason: Arc::clone(&reason),
        };
        if let Some(hook) = &mut self.parts.hook {
            let producer = Arc::clone(name);
            let log = self.parts.log;
            let rejected = move || Rejected {
                message: message.into_inner(),
                id: DeliveryId { producer, log, seq },
                attempts,
                reason,
            };
            if !contain(|| hook(rejected())) {
                tracing::error!(producer = %name, seq, "`on_rejected` hook panicked");
            }
        } else {
            tracing::warn!(producer = %name, seq, attempts, reason = %Sanitized(&reason), "message rejected");
        }
        self.close(seq, Err(fault));
    }

    fn close(&mut self, seq: u64, outcome: Result<(), DeliveryFault>) {
        let waiting = self.open.remove(&seq).flatten();
        if let Some(ledger) = &mut self.parts.ledger {
            ledger.confirm(seq);
        }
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
                let _ = answer.send(());
            } else if !answer.is_closed() {
                self.flushes.push((until, answer));
            }
        }
    }

    fn count(&self) {
        let count = self.open.len() + self.storing.len();
        let shared = &self.parts.shared;
        shared.unconfirmed.store(count, Ordering::Relaxed);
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
