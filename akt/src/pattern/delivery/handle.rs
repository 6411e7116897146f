//! Handle operations shared by producers and work pools: send, confirm, flush and stop.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use tokio::sync::{mpsc, oneshot, watch};

use crate::actor::step::ticket::Ticket;
use crate::base::panic::Contained;
use crate::pattern::delivery::front::{Control, Incoming, Shared};
use crate::pattern::delivery::{DeliveryFault, DeliveryId, Rejected, SendError};

/// The sending side of a delivery.
pub(super) struct Sender<M> {
    incoming: mpsc::Sender<Incoming<M>>,
    control: mpsc::Sender<Control<M>>,
    shared: Arc<Shared>,
    ended: watch::Receiver<Option<DeliveryFault>>,
    /// The number of rejections that need no report on this handle. Each handle has its own count,
    /// so that one task's flush does not hide a rejection from another task.
    reported: AtomicU64,
}

impl<M> Clone for Sender<M> {
    fn clone(&self) -> Self {
        Self {
            incoming: self.incoming.clone(),
            control: self.control.clone(),
            shared: Arc::clone(&self.shared),
            ended: self.ended.clone(),
            reported: AtomicU64::new(self.shared.reported.load(Ordering::Relaxed)),
        }
    }
}

/// The number of messages that can queue outside the window. Their senders are still waiting.
const WAITING: usize = 16;
/// The capacity of the control channel.
const CONTROLS: usize = 16;

/// The task's ends of the handle channels.
pub(super) struct Ends<M> {
    pub(super) incoming: mpsc::Receiver<Incoming<M>>,
    pub(super) control: mpsc::Receiver<Control<M>>,
    pub(super) shared: Arc<Shared>,
    pub(super) ended: watch::Sender<Option<DeliveryFault>>,
}

/// Creates a handle and the task's ends of its channels.
pub(super) fn pair<M>(name: &Arc<str>, epoch: u64) -> (Sender<M>, Ends<M>) {
    let (to_incoming, incoming) = mpsc::channel(WAITING);
    let (to_control, control) = mpsc::channel(CONTROLS);
    let (ended, has_ended) = watch::channel(None);
    let shared = Arc::new(Shared {
        name: Arc::clone(name),
        epoch,
        unconfirmed: AtomicUsize::new(0),
        reported: AtomicU64::new(0),
        finished: AtomicU64::new(0),
        has_ended: AtomicBool::new(false),
    });
    let sender = Sender {
        incoming: to_incoming,
        control: to_control,
        shared: Arc::clone(&shared),
        ended: has_ended,
        reported: AtomicU64::new(0),
    };
    let ends = Ends {
        incoming,
        control,
        shared,
        ended,
    };
    (sender, ends)
}

impl<M: Send + Sync + 'static> Sender<M> {
    pub(super) fn name(&self) -> &str {
        &self.shared.name
    }

    pub(super) fn epoch(&self) -> u64 {
        self.shared.epoch
    }

    pub(super) fn unconfirmed(&self) -> usize {
        self.shared.unconfirmed.load(Ordering::Relaxed)
    }

    pub(super) async fn send(&self, message: M) -> Result<Receipt, SendError<M>> {
        let message = Contained::new(message);
        if Ticket::check_wait().is_err() {
            return Err(SendError::new(DeliveryFault::Uncommitted, Some(message)));
        }
        if let Some(previous) = Ticket::previous()
            && previous.barrier().await.is_err()
        {
            return Err(SendError::new(DeliveryFault::Uncommitted, Some(message)));
        }
        let Ok(place) = self.incoming.reserve().await else {
            return Err(SendError::new(self.fault(), Some(message)));
        };
        let (accepted, is_accepted) = oneshot::channel();
        let (confirmed, is_confirmed) = oneshot::channel();
        place.send(Incoming {
            message,
            accepted,
            confirmed,
        });
        match is_accepted.await {
            Ok(Ok(seq)) => Ok(Receipt {
                seq,
                confirmed: is_confirmed,
                ended: self.ended.clone(),
            }),
            Ok(Err(error)) => Err(error),
            Err(_) => Err(SendError::new(self.fault(), None)),
        }
    }

    /// Sends a control request and waits for its reply.
    async fn request<T>(
        &self,
        control: impl FnOnce(oneshot::Sender<T>) -> Control<M>,
    ) -> Result<T, DeliveryFault> {
        let (answer, answered) = oneshot::channel();
        let sent = self.control.send(control(answer)).await.is_ok();
        if sent && let Ok(reply) = answered.await {
            return Ok(reply);
        }
        Err(self.ended().await)
    }

    pub(super) async fn flush(&self) -> Result<(), DeliveryFault> {
        // Read this first, so that concurrent flushes all report a rejection.
        let reported = self.reported.load(Ordering::Relaxed);
        let rejections = self.request(Control::Flush).await?;
        self.reported.fetch_max(rejections, Ordering::Relaxed);
        self.shared
            .reported
            .fetch_max(rejections, Ordering::Relaxed);
        match rejections.saturating_sub(reported) {
            0 => Ok(()),
            rejected => Err(DeliveryFault::Incomplete { rejected }),
        }
    }

    pub(super) async fn rejected(&self) -> Result<Vec<Rejected<M>>, DeliveryFault> {
        let list = |answer: oneshot::Sender<Vec<Contained<Rejected<M>>>>| {
            Control::ListRejected(Box::new(move |listed| drop(answer.send(listed))))
        };
        let listed = self.request(list).await?;
        Ok(listed.into_iter().map(Contained::into_inner).collect())
    }

    pub(super) async fn resend_rejected(&self, id: &DeliveryId) -> Result<Receipt, DeliveryFault> {
        let (confirmed, is_confirmed) = oneshot::channel();
        let resend = |accepted| Control::Resend {
            id: id.clone(),
            accepted,
            confirmed,
        };
        let accepted = self.request(resend).await?;
        Ok(Receipt {
            seq: accepted.map_err(|error| error.fault().clone())?,
            confirmed: is_confirmed,
            ended: self.ended.clone(),
        })
    }

    pub(super) async fn discard_rejected(&self, id: &DeliveryId) -> Result<(), DeliveryFault> {
        self.request(|answer| Control::Discard(id.clone(), answer))
            .await?
    }

    pub(super) async fn stop(&self) -> usize {
        let (answer, answered) = oneshot::channel();
        if self.control.send(Control::Stop(answer)).await.is_ok()
            && let Ok(left) = answered.await
        {
            return left;
        }
        self.unconfirmed()
    }

    pub(super) async fn ended(&self) -> DeliveryFault {
        let mut ended = self.ended.clone();
        let fault = match ended.wait_for(Option::is_some).await {
            Ok(fault) => fault.clone(),
            Err(_) => None,
        };
        fault.unwrap_or(DeliveryFault::Panicked)
    }

    /// Returns the reason for termination. Valid only after the task has terminated.
    fn fault(&self) -> DeliveryFault {
        fault(&self.ended)
    }
}

fn fault(ended: &watch::Receiver<Option<DeliveryFault>>) -> DeliveryFault {
    ended.borrow().clone().unwrap_or(DeliveryFault::Panicked)
}

impl<M> fmt::Debug for Sender<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sender")
            .field("name", &self.shared.name)
            .field("epoch", &self.shared.epoch)
            .field("unconfirmed", &self.shared.unconfirmed)
            .finish_non_exhaustive()
    }
}

/// A receipt for an accepted message. Dropping it does not affect delivery.
#[derive(Debug)]
pub struct Receipt {
    seq: u64,
    confirmed: oneshot::Receiver<Result<(), DeliveryFault>>,
    ended: watch::Receiver<Option<DeliveryFault>>,
}

impl Receipt {
    /// Returns the sequence number in the message's
    /// [`DeliveryId`](crate::pattern::delivery::DeliveryId).
    #[must_use]
    pub fn seq(&self) -> u64 {
        self.seq
    }

    /// Waits until a handler has confirmed the message.
    ///
    /// # Errors
    ///
    /// Returns [`DeliveryFault::Rejected`] if the message exhausted its attempts. Other faults mean
    /// that the delivery terminated first; a later instance may still deliver the message from the
    /// durable queue.
    ///
    /// # Cancellation
    ///
    /// Dropping the future does not affect delivery.
    pub async fn confirmed(self) -> Result<(), DeliveryFault> {
        match self.confirmed.await {
            Ok(outcome) => outcome,
            Err(_) => Err(fault(&self.ended)),
        }
    }
}
