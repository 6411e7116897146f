//! Replies and messages that wait for a durable step to commit.

use std::any::TypeId;
use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use super::error_watch::watch;
use super::held_send::HeldSend;
use super::ticket::{Ticket, uncertain};
#[cfg(feature = "cluster")]
use crate::actor::ActorPath;
#[cfg(feature = "cluster")]
use crate::actor::cell::current;
use crate::actor::cell::services::Owner;
use crate::actor::error::{AskError, AskFault, SendFault, Unsent};
use crate::actor::macro_support::clone_probe::SplitProbe;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::reply::{Handover, Reply, ReplyPort};
use crate::actor::store_error::{StoreError, StoreErrorKind};
use crate::actor::traits::Protocol;
use crate::base::limits::DURABLE_OUTPUTS_MAX;

/// `Ok` if a step was committed, and otherwise the error for its callers.
pub(crate) type Verdict = Result<(), AskFault>;

pub(crate) type Release = Box<dyn FnOnce(Verdict) + Send>;

pub(crate) enum Output {
    Run(Release),
    /// Like `Run`, but it may get an error before its step has an outcome.
    Reply(Release),
    /// It is dropped if the step does not commit.
    Send(HeldSend),
}

impl Ticket {
    /// Sends `message` when the step commits.
    #[cold]
    pub(crate) fn hold_message<P: Protocol>(
        self,
        target: &ActorRef<P>,
        message: P,
    ) -> Result<(), Unsent<P>> {
        if !self.gate.step().can_send {
            let fault = too_many();
            return Err(Unsent { fault, message });
        }
        let method = message.method();
        let send = message.defer(target).map_err(|message| Unsent {
            fault: not_deferrable(),
            message,
        })?;
        if target.keeps_order() {
            self.gate.note(super::Fact::Told(target.uid()));
        }
        #[cfg(feature = "cluster")]
        if let Some(uid) = deleted_grain_at(&|| target.path()) {
            self.gate.note(super::Fact::Told(uid));
        }
        self.hold(Output::Send(HeldSend::new(send, method)));
        Ok(())
    }
}

/// Returns the running actor's identity, if it is a grain that must stay deleted and has this path. A grain has two
/// paths: that of its activation, and that of its key.
#[cfg(feature = "cluster")]
fn deleted_grain_at(path: &dyn Fn() -> ActorPath) -> Option<u64> {
    let actor = current::actor()?;
    let owner = actor.base().owner()?;
    let stays_deleted = owner.stays_deleted().load(Ordering::Relaxed);
    (stays_deleted && [actor.path(), owner.path()].contains(&path())).then(|| actor.uid())
}

fn too_many() -> SendFault {
    let detail = format!("a durable handler can send at most {DURABLE_OUTPUTS_MAX} messages");
    SendFault::Store(StoreError::new(StoreErrorKind::Rejected, detail))
}

fn not_deferrable() -> SendFault {
    let detail = "implement `Protocol::defer` to receive messages from durable actors";
    SendFault::Store(StoreError::new(StoreErrorKind::Config, detail))
}

/// Counts one of a grain's [unsent replies](Owner::open_replies) until it is dropped.
pub(crate) struct OpenReply(Arc<dyn Owner>);

impl OpenReply {
    pub(crate) fn new(owner: &Arc<dyn Owner>) -> Self {
        owner.open_replies().fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(owner))
    }
}

impl Drop for OpenReply {
    fn drop(&mut self) {
        self.0.open_replies().fetch_sub(1, Ordering::Relaxed);
    }
}

/// Tells a reply whether the step of its call has lost a unique value. A deferred reply can outlive
/// the undo, and be sent by a step that commits.
///
/// The default belongs to a step that cannot claim a value.
#[derive(Clone, Default)]
pub(crate) struct ClaimOutcome(Option<Arc<OnceLock<AskFault>>>);

impl ClaimOutcome {
    pub(crate) fn undecided() -> Self {
        Self(Some(Arc::default()))
    }

    pub(crate) fn fail(&self, fault: AskFault) {
        if let Some(lost) = &self.0 {
            lost.get_or_init(|| fault);
        }
    }

    /// Fails if the claim was lost. The result is final once the step has a verdict.
    pub(crate) fn check(&self) -> Verdict {
        let fault = self.0.as_deref().and_then(OnceLock::get);
        fault.cloned().map_or(Ok(()), Err)
    }
}

/// What a reply keeps while it waits for its step.
pub(crate) struct HeldReply {
    pub(crate) claim: ClaimOutcome,
    /// `None` if the actor is not a grain.
    pub(crate) open: Option<OpenReply>,
}

struct GatedReply<T, E> {
    reply: Reply<T, E>,
    ticket: Ticket,
    claim: ClaimOutcome,
    _open: Option<OpenReply>,
}

impl<T: Send + 'static, E: Send + 'static> ReplyPort<T, E> for GatedReply<T, E> {
    fn complete(self: Box<Self>, outcome: Result<T, AskError<E>>) {
        let Self {
            reply,
            ticket,
            claim,
            ..
        } = *self;
        // The caller now waits for the store, so it cannot be part of a deadlock.
        reply.passes(Handover::Away);
        let is_item = reply.preview(&outcome);
        let is_result = matches!(outcome, Ok(_) | Err(AskError::Handler(_)));
        let send = move |verdict: Verdict| {
            let verdict = claim.check().and(verdict);
            reply.complete(
                verdict
                    .map_err(AskFault::widen)
                    .and(outcome.map_err(uncertain)),
            )
        };
        // An outage fails the replies that callers wait for. Those of a stream's items stay, and so hold it up.
        let hold = if is_item { Output::Run } else { Output::Reply };
        ticket.hold_reply(is_result, hold, Box::new(send));
    }

    fn is_abandoned(&self) -> bool {
        self.reply.is_abandoned()
    }

    fn is_refused(&self) -> bool {
        self.reply.is_refused()
    }

    fn passes(&self, handover: Handover) {
        self.reply.passes(handover);
    }
}

impl<T: Send + 'static, E: Send + 'static> SplitProbe<'_, T, E> {
    /// Makes the reply wait for the step of `ticket`.
    pub fn gate(&mut self, ticket: &Ticket) {
        self.hold(ticket);
        if TypeId::of::<E>() != TypeId::of::<Infallible>() {
            watch(self.0, ticket, |_| false);
        }
    }

    /// Like [`gate`](Self::gate), but an error in the reply never discards the step.
    pub fn hold(&mut self, ticket: &Ticket) {
        if self.0.is_some()
            && let Some(held) = ticket.gate.open_reply()
        {
            *self.0 = Reply::to_port(Box::new(GatedReply {
                reply: std::mem::replace(self.0, Reply::none()),
                ticket: ticket.clone(),
                claim: held.claim,
                _open: held.open,
            }));
        }
    }
}
