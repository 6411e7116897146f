//! Ties an edge of the wait-for graph to a pending reply.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use crate::actor::cell::current::{self, Poller};
use crate::actor::cell::deadlock::{self, Callee, Cycle, Edge};
use crate::actor::error::AskError;
use crate::actor::refs::any::AnyRef;
use crate::actor::reply::{Handover, Holder, Receiver};
use crate::base::sync::Mutex;
use crate::dispatch;

/// The waker of a reply that an actor waits for.
///
/// It removes the edge on the thread that sends the reply, so the callee can ask the caller right
/// after replying.
pub(crate) struct Waiter(Mutex<State>);

struct State {
    waker: Waker,
    edge: Option<Edge>,
    is_answered: bool,
    /// A cycle through this ask that was closed by a wait that cannot fail.
    cycle: Option<Cycle>,
}

impl Waiter {
    pub(crate) fn new(waker: &Waker) -> Arc<Self> {
        Arc::new(Self(Mutex::new(State {
            waker: waker.clone(),
            edge: None,
            is_answered: false,
            cycle: None,
        })))
    }

    /// Returns a waker that removes the edge and then wakes `waker`.
    pub(crate) fn wrap(self: &Arc<Self>, waker: &Waker) -> Waker {
        self.0.lock().waker.clone_from(waker);
        Waker::from(Arc::clone(self))
    }

    /// Adds the edge unless the reply has arrived. `holder` runs under the lock, so that no
    /// handover is missed.
    pub(crate) fn wait_for(
        self: &Arc<Self>,
        callee: Callee,
        reentrant: bool,
        holder: impl FnOnce() -> Holder,
    ) -> Result<(), Cycle> {
        let mut state = self.0.lock();
        if !state.is_answered {
            state.edge = deadlock::wait_for(callee, reentrant, holder(), Arc::downgrade(self))?;
        }
        Ok(())
    }

    pub(crate) fn take_cycle(&self) -> Option<Cycle> {
        self.0.lock().cycle.take()
    }

    /// Makes the ask fail with `cycle`. Returns `false` if it is no longer waiting.
    pub(super) fn fail(&self, cycle: Cycle) -> bool {
        let mut state = self.0.lock();
        let Some(edge) = state.edge.take() else {
            return false;
        };
        state.cycle = Some(cycle);
        let waker = state.waker.clone();
        drop(state);
        drop(edge);
        waker.wake();
        true
    }
}

impl Wake for Waiter {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        let mut state = self.0.lock();
        if let Some(handover) = Handover::told() {
            if let Some(edge) = &state.edge {
                edge.passes(handover);
            }
            return;
        }
        state.is_answered = true;
        let edge = state.edge.take();
        let waker = state.waker.clone();
        drop(state);
        drop(edge);
        waker.wake();
    }
}

/// Records that the current actor waits for another one to start or terminate.
///
/// Such a wait cannot fail, so if it closes a cycle, an ask in that cycle fails instead.
#[derive(Default)]
pub(crate) struct LifecycleWait(Option<Arc<Waiter>>);

impl LifecycleWait {
    pub(crate) fn poll<T, E>(
        &mut self,
        receiver: &mut Receiver<T, E>,
        target: &dyn Fn() -> Option<AnyRef>,
        cx: &mut Context<'_>,
    ) -> Poll<Result<T, AskError<E>>> {
        // The threads of a loom model share thread-locals, so the current actor is unknown there.
        let caller = if cfg!(akt_loom) {
            None
        } else {
            current::actor()
        };
        let Some(caller) = caller else {
            self.0 = None;
            return Pin::new(receiver).poll(cx);
        };
        let is_first = self.0.is_none();
        let waiter = self.0.get_or_insert_with(|| Waiter::new(cx.waker()));
        let polled = Pin::new(receiver).poll(&mut Context::from_waker(&waiter.wrap(cx.waker())));
        if is_first
            && polled.is_pending()
            && let Some(target) = target()
        {
            if current::poller(cx.waker()) == Poller::Other {
                // The handler may block on this future. Its caller may have postponed its own edge
                // until this turn ends, and a cycle through it would then never be found.
                dispatch::leave_next();
            }
            let mut state = waiter.0.lock();
            if !state.is_answered {
                state.edge = Some(deadlock::wait_for_lifecycle(caller.clone(), target.clone()));
                drop(state);
                deadlock::break_cycles(&caller, &target, &|| !waiter.0.lock().is_answered);
            }
        }
        polled
    }
}
