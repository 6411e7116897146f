//! A message that is sent later: when its recipient has capacity, or when a durable step commits.

use std::fmt;

use futures_util::future::BoxFuture;

use crate::actor::cell::deadlock::Callee;
use crate::actor::error::{SendFault, Unsent};
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::reply::refused;
use crate::actor::traits::Protocol;

/// A message that has not been sent yet, with its target. See [`Protocol::defer`].
pub struct DeferredSend {
    pub(crate) sending: BoxFuture<'static, Result<Option<Callee>, SendFault>>,
    pub(in crate::actor) path: Box<dyn Fn() -> crate::actor::ActorPath + Send>,
}

impl DeferredSend {
    /// Pairs `message` with `target` without sending it.
    pub fn new<P: Protocol + Send>(target: &ActorRef<P>, message: P) -> Self {
        let named = target.clone();
        let target = target.clone();
        let sending = Box::pin(async move {
            match target.send_waiting(message, false).await {
                Ok(()) => Ok(match target.activations() {
                    Some(slot) => Some(Callee::Slot(slot)),
                    None => target.local_recipient().map(Callee::Actor),
                }),
                Err(Unsent { fault, message }) => {
                    refuse(&fault, Box::new(message));
                    Err(fault)
                }
            }
        });
        Self {
            sending,
            path: Box::new(move || named.path()),
        }
    }
}

pub(in crate::actor) fn refuse(fault: &SendFault, message: Box<dyn Send>) {
    refused(fault.clone().into(), || drop(message));
}

impl fmt::Debug for DeferredSend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DeferredSend")
    }
}
