//! A message that is sent later: when its recipient has capacity, or when a durable step commits.

use std::fmt;

use futures_util::future::BoxFuture;

use crate::actor::ActorPath;
use crate::actor::cell::deadlock::Callee;
use crate::actor::error::{SendFault, Unsent};
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::reply::refused;
use crate::actor::traits::Protocol;

/// A message that has not been sent yet, with its target. See [`Protocol::defer`].
pub struct DeferredSend(pub(crate) Box<dyn PendingSend>);

impl DeferredSend {
    /// Pairs `message` with `target` without sending it.
    pub fn new<P: Protocol + Send>(target: &ActorRef<P>, message: P) -> Self {
        Self(Box::new(Pending {
            target: target.clone(),
            message: Some(message),
        }))
    }
}

impl fmt::Debug for DeferredSend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DeferredSend")
    }
}

/// The contents of a [`DeferredSend`], without the type of the message. A message that fails is refused.
pub(crate) trait PendingSend: Send {
    /// Sends the message, or keeps it and returns `None` if it may have to wait for capacity.
    fn try_send(&mut self) -> Option<Result<(), SendFault>>;

    /// Waits for capacity, and sends the message.
    fn send(&mut self) -> BoxFuture<'_, Result<Option<Callee>, SendFault>>;

    fn recipient(&self) -> ActorPath;

    fn is_ask(&self) -> bool;
}

struct Pending<P> {
    target: ActorRef<P>,
    /// `None` once it is sent or refused.
    message: Option<P>,
}

impl<P: Protocol + Send> Pending<P> {
    fn take_message(&mut self) -> P {
        match self.message.take() {
            Some(message) => message,
            None => unreachable!("invariant: a deferred message is sent once"),
        }
    }
}

impl<P: Protocol + Send> PendingSend for Pending<P> {
    fn try_send(&mut self) -> Option<Result<(), SendFault>> {
        // A tell would count a full mailbox as a loss, and a router would skip it.
        if self.target.has_local_bound() || !self.target.keeps_order() {
            return None;
        }
        let message = self.take_message();
        match self.target.deliver(message) {
            Ok(()) => Some(Ok(())),
            Err(unsent) if unsent.fault.is_full() => {
                self.message = Some(unsent.message);
                None
            }
            Err(Unsent { fault, message }) => Some(Err(refuse(fault, Box::new(message)))),
        }
    }

    fn send(&mut self) -> BoxFuture<'_, Result<Option<Callee>, SendFault>> {
        let message = self.take_message();
        let target = &self.target;
        Box::pin(async move {
            match target.send_waiting(message, false).await {
                Ok(()) => Ok(match target.activations() {
                    Some(slot) => Some(Callee::Slot(slot)),
                    None => target.local_recipient().map(Callee::Actor),
                }),
                Err(Unsent { fault, message }) => Err(refuse(fault, Box::new(message))),
            }
        })
    }

    fn recipient(&self) -> ActorPath {
        self.target.path()
    }

    fn is_ask(&self) -> bool {
        self.message.as_ref().is_some_and(P::is_ask)
    }
}

/// Drops `message`, whose reply then reports `fault`.
fn refuse(fault: SendFault, message: Box<dyn Send + '_>) -> SendFault {
    refused(fault.clone().into(), || drop(message));
    fault
}
