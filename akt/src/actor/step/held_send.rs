//! A message that waits for a durable step to commit, and is then sent as its handler would have sent it.

use std::cell::RefCell;
use std::future::poll_fn;
#[cfg(feature = "cluster")]
use std::sync::Arc;

use futures_util::FutureExt;

use crate::actor::ActorPath;
use crate::actor::call::deferred_send::{DeferredSend, refuse};
use crate::actor::call::message_context::MessageContext;
use crate::actor::call::origin::Origin;
use crate::actor::cell::current::{self, Sender};
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::SendFault;
#[cfg(feature = "cluster")]
use crate::actor::grant::{self, Grant, Inherited};
use crate::base::limits::DURABLE_SEND_TIMEOUT;
use crate::base::time;

tokio::task_local! {
    /// The recipients for which the last message has waited in vain.
    static STUCK: RefCell<Vec<ActorPath>>;
}

/// Runs a task that releases outputs. A recipient that takes no messages delays it once, and not for each of them.
#[cfg(feature = "persistence")]
pub(crate) fn releasing_outputs<F: Future>(task: F) -> impl Future<Output = F::Output> {
    STUCK.scope(RefCell::default(), task)
}

fn take_stuck(path: &dyn Fn() -> ActorPath) -> bool {
    let take = |stuck: &RefCell<Vec<ActorPath>>| {
        let mut stuck = stuck.borrow_mut();
        stuck.extract_if(.., |it| *it == path()).count() > 0
    };
    STUCK.try_with(take).unwrap_or(false)
}

/// What a message takes from the thread on which its handler has sent it.
struct Circumstances {
    sender: Option<Sender>,
    /// `None` for the [service](Origin::Service)'s message without a context or a grant.
    details: Option<Box<Details>>,
}

struct Details {
    origin: Origin,
    context: Option<MessageContext>,
    #[cfg(feature = "cluster")]
    grant: Option<Arc<Grant>>,
}

impl Details {
    fn current() -> Option<Box<Self>> {
        let details = Self {
            origin: Origin::current(),
            context: MessageContext::current(),
            #[cfg(feature = "cluster")]
            grant: grant::current(),
        };
        // There is no `..`, so that a new field cannot be forgotten.
        match details {
            Self {
                origin: Origin::Service,
                context: None,
                #[cfg(feature = "cluster")]
                    grant: None,
            } => None,
            details => Some(Box::new(details)),
        }
    }
}

impl Circumstances {
    fn current() -> Self {
        Self {
            sender: current::sender(),
            details: Details::current(),
        }
    }

    fn enter<R>(&self, send: impl FnOnce() -> R) -> R {
        let _acting = self.sender.as_ref().and_then(Sender::act_unless_running);
        let Some(details) = &self.details else {
            let _origin = Origin::Service.enter();
            return send();
        };
        #[cfg(feature = "cluster")]
        let _grant = details.grant.clone().map(Inherited::enter);
        let _origin = details.origin.clone().enter();
        match details.context.clone() {
            Some(context) => context.run(send),
            None => send(),
        }
    }
}

pub(crate) struct HeldSend {
    send: DeferredSend,
    method: &'static str,
    circumstances: Circumstances,
}

impl HeldSend {
    pub(super) fn new(send: DeferredSend, method: &'static str) -> Self {
        Self {
            send,
            method,
            circumstances: Circumstances::current(),
        }
    }

    /// Sends the message, or returns `None` if only [`send`](Self::send) can.
    pub(crate) fn try_send(&mut self) -> Option<Result<(), DeadLetter>> {
        let sent = self.circumstances.enter(|| self.send.0.try_send())?;
        Some(sent.map_err(|fault| self.dead_letter(&fault)))
    }

    /// The sender has been told that the message is accepted, so even a tell waits for capacity.
    pub(crate) async fn send(mut self) -> Result<(), DeadLetter> {
        let was_stuck = take_stuck(&|| self.send.0.recipient());
        let circumstances = &self.circumstances;
        let mut sending = self.send.0.send();
        let polling = poll_fn(|cx| circumstances.enter(|| sending.poll_unpin(cx)));
        let sent = if was_stuck {
            tokio::task::unconstrained(polling).now_or_never()
        } else {
            time::within(DURABLE_SEND_TIMEOUT, polling).await
        };

        let Some(sent) = sent else {
            let fault = refuse(SendFault::MailboxFull, Box::new(sending));
            let _ = STUCK.try_with(|stuck| stuck.borrow_mut().push(self.send.0.recipient()));
            return Err(self.dead_letter(&fault));
        };
        drop(sending);
        sent.map(drop).map_err(|fault| self.dead_letter(&fault))
    }

    fn dead_letter(&self, fault: &SendFault) -> DeadLetter {
        let reason = match fault {
            SendFault::Stopped => DeadLetterReason::Stopped,
            SendFault::MailboxFull => DeadLetterReason::MailboxFull,
            _ => DeadLetterReason::Undeliverable,
        };
        let letter = || DeadLetter::new(self.send.0.recipient(), 0, self.method, reason);
        self.circumstances.enter(|| letter().sent_here())
    }
}
