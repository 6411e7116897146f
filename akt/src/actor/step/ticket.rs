//! Tracks the durable step that is running on this thread.

use std::cell::RefCell;
use std::fmt;
use std::future::poll_fn;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use tokio::sync::oneshot;

use super::output::{Output, Release, Verdict};
use super::{OutputGate, StepNumber};
use crate::actor::call::message_context;
use crate::actor::cell::current;
use crate::actor::error::{AskError, AskFault};
use crate::actor::reply::refused;
use crate::actor::store_error::StoreErrorKind;
use crate::actor::undo::UndoFlag;

thread_local! {
    /// The ticket and the actor that entered it. It does not apply to nested turns.
    static CURRENT: RefCell<Option<(Ticket, u64)>> = const { RefCell::new(None) };
}

/// Identifies one step of a durable activation.
#[derive(Clone)]
pub struct Ticket {
    pub(crate) gate: Arc<dyn OutputGate>,
    pub(crate) step: StepNumber,
    pub(crate) undone: UndoFlag,
}

/// Completes when the outcome of a step is known.
pub(crate) type Barrier = BoxFuture<'static, Verdict>;

impl Ticket {
    pub(crate) fn current() -> Option<Self> {
        if !cfg!(feature = "persistence") || !message_context::is_gated() {
            return None;
        }
        let (ticket, actor) = CURRENT
            .try_with(|current| current.borrow().clone())
            .ok()??;
        (actor == current::uid()).then_some(ticket)
    }

    /// Returns the running step if it belongs to the same activation.
    pub(crate) fn running(&self) -> Option<Self> {
        Self::current().filter(|current| Arc::ptr_eq(&current.gate, &self.gate))
    }

    /// Returns the step before the running one, unless it has been released.
    ///
    /// A handler that waits for the recipient of a message can only wait for this step: its own
    /// cannot commit until the handler returns.
    pub(crate) fn previous() -> Option<Self> {
        let Self { gate, step, .. } = Self::current()?;
        Self {
            gate,
            step: step.previous(),
            undone: UndoFlag::default(),
        }
        .unless_released()
    }

    /// Must precede each message that leaves before the running step commits. See
    /// [`check_wait`](OutputGate::check_wait).
    pub(crate) fn check_wait() -> Result<(), AskFault> {
        Self::current().map_or(Ok(()), |ticket| ticket.gate.check_wait())
    }

    pub(crate) fn unless_released(self) -> Option<Self> {
        (!self.gate.is_released(self.step) || self.undone.is_set()).then_some(self)
    }

    /// Tells an abort, after which the actor continues, from the other failures of the step.
    pub(crate) fn undo_flag(&self) -> &UndoFlag {
        &self.undone
    }

    pub(crate) fn hold(self, output: Output) {
        self.gate.hold(self.step, &self.undone, output);
    }

    pub(crate) fn barrier(self) -> Barrier {
        let (sender, receiver) = oneshot::channel();
        self.hold(Output::Run(Box::new(move |verdict| {
            drop(sender.send(verdict))
        })));
        Box::pin(async move { receiver.await.unwrap_or(Err(AskFault::Stopped)) })
    }

    /// Holds the reply to the call that this step handled. `is_result` is `false` for a fault.
    pub(crate) fn hold_reply(self, is_result: bool, output: fn(Release) -> Output, send: Release) {
        // A reply that outlives its step may depend on changes that another step committed.
        let (is_atomic, ticket) = match self.running() {
            Some(running) => (running.step == self.step, running),
            None => (!is_result, self),
        };
        ticket.hold(output(if is_atomic {
            send
        } else {
            Box::new(|verdict: Verdict| send(verdict.map_err(uncertain)))
        }));
    }
}

/// Withdraws a store error's promise that nothing was written, for a call of which another part may
/// have been committed.
pub(crate) fn uncertain<E>(fault: AskError<E>) -> AskError<E> {
    match fault {
        // This is a verdict on the call, and not the failure of a write.
        AskError::Store(error) if error.kind() == StoreErrorKind::KeyReused => {
            AskError::Store(error)
        }
        AskError::Store(error) => AskError::Store(error.with_kind(StoreErrorKind::OutcomeUnknown)),
        fault => fault,
    }
}

impl fmt::Debug for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Ticket").field(&self.step).finish()
    }
}

/// Restores the thread's previous ticket on drop.
pub(crate) struct Gated(Option<(Ticket, u64)>);

impl Gated {
    /// Holds this thread's messages for `ticket`, or lets them pass if it is `None`.
    pub(crate) fn enter(ticket: Option<Ticket>) -> Self {
        Self(replace(ticket.map(|ticket| (ticket, current::uid()))))
    }
}

impl Drop for Gated {
    fn drop(&mut self) {
        replace(self.0.take());
    }
}

fn replace(new: Option<(Ticket, u64)>) -> Option<(Ticket, u64)> {
    message_context::set_gated(new.is_some());
    CURRENT.try_with(|current| current.replace(new)).ok()?
}

/// Polls `future` without holding its messages.
pub(crate) async fn ungated<T>(mut future: BoxFuture<'_, T>) -> T {
    poll_fn(|cx| {
        let _ungated = Gated::enter(None);
        future.as_mut().poll(cx)
    })
    .await
}

/// Delays a task that a durable step spawns until the step commits, and cancels it otherwise.
pub(crate) fn after_commit(task: BoxFuture<'static, ()>) -> BoxFuture<'static, ()> {
    let Some(barrier) = Ticket::current().map(Ticket::barrier) else {
        return task;
    };
    Box::pin(async move {
        match barrier.await {
            Ok(()) => task.await,
            Err(fault) => drop(refused(fault, || drop(task))),
        }
    })
}
