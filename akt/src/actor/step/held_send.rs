//! A message that waits for a durable step to commit, and is then sent as its handler would have sent it.

use std::cell::RefCell;
use std::future::poll_fn;
#[cfg(feature = "cluster")]
use std::sync::Arc;
use std::task::Context;

use futures_util::FutureExt;
use tokio::task::unconstrained;

use crate::actor::ActorPath;
use crate::actor::call::deferred_send::DeferredSend;
use crate::actor::call::message_context::MessageContext;
use crate::actor::call::origin::Origin;
use crate::actor::cell::current::{self, Sender};
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::SendFault;
#[cfg(feature = "cluster")]
use crate::actor::grant::{self, Grant, Inherited};
use crate::actor::mailbox::insistence::Insistence;
use crate::base::limits::{DURABLE_SEND_EXCESS, DURABLE_SEND_TIMEOUT};
use crate::base::time;

tokio::task_local! {
    /// The recipients for which the last message has waited in vain.
    static STUCK: RefCell<Vec<Stuck>>;
}

struct Stuck {
    recipient: ActorPath,
    /// The messages that have exceeded its capacity since that wait.
    excess: usize,
}

/// Runs a task that releases outputs. A recipient that takes no messages does not delay it for each of them.
#[cfg(feature = "persistence")]
pub(crate) fn releasing_outputs<F: Future>(task: F) -> impl Future<Output = F::Output> {
    STUCK.scope(RefCell::default(), task)
}

fn take_stuck(path: &dyn Fn() -> ActorPath) -> Option<Stuck> {
    let take = |stuck: &RefCell<Vec<Stuck>>| {
        let mut stuck = stuck.borrow_mut();
        let position = stuck.iter().position(|it| it.recipient == path())?;
        Some(stuck.swap_remove(position))
    };
    STUCK.try_with(take).ok().flatten()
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
        let insistence = self.insistence();
        let sent = insistence.apply(|| self.circumstances.enter(|| self.send.0.try_send()))?;
        Some(sent.map_err(|fault| self.dead_letter(&fault)))
    }

    /// The sender has been told that the message is accepted, so even a tell waits for capacity.
    ///
    /// The recipient may itself be waiting for the sender, so after a time the message exceeds the capacity of its
    /// mailbox. It waits without a limit for the link to another node, which other actors share.
    pub(crate) async fn send(mut self) -> Result<(), DeadLetter> {
        let stuck = take_stuck(&|| self.send.0.recipient());
        let first = self.insistence();
        let circumstances = &self.circumstances;
        let mut sending = self.send.0.send();
        let mut poll = |insistence: Insistence, cx: &mut Context<'_>| {
            insistence.apply(|| circumstances.enter(|| sending.poll_unpin(cx)))
        };
        let waiting = poll_fn(|cx| poll(first, cx));
        let in_time = match stuck {
            Some(_) => unconstrained(waiting).now_or_never(),
            None => time::within(DURABLE_SEND_TIMEOUT, waiting).await,
        };
        let has_exceeded = in_time.is_none();
        let sent = match in_time {
            Some(sent) => sent,
            None => poll_fn(|cx| poll(Insistence::Exceeds, cx)).await,
        };
        drop(sending);

        // At the limit, the next message waits again, so that the mailbox cannot grow at the sender's pace.
        let excess = stuck.map_or(0, |stuck| stuck.excess) + 1;
        if has_exceeded && excess < DURABLE_SEND_EXCESS {
            let recipient = self.send.0.recipient();
            let _ = STUCK.try_with(|stuck| stuck.borrow_mut().push(Stuck { recipient, excess }));
        }
        sent.map(drop).map_err(|fault| self.dead_letter(&fault))
    }

    /// The sender of a request learns of a refusal from the reply.
    fn insistence(&self) -> Insistence {
        if self.send.0.is_ask() {
            Insistence::None
        } else {
            Insistence::Waits
        }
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
