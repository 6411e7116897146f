//! Fan-out strategies: broadcast, scatter-gather and tail-chopping.
//!
//! All copies of an ask share one caller, which receives the first successful reply or else the
//! last failure; see [`Reply::split`](crate::actor::Reply::split). The router adds a deadline, at
//! which the ask times out regardless of the routees.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use std::vec;

use futures_util::future::maybe_done;
use smallvec::SmallVec;
use tokio::sync::OwnedSemaphorePermit;

use crate::actor::call::origin::Origin;
use crate::actor::reply::{Uncopied, Whole, observer, unhandled_since};
use crate::actor::{AskFault, MessageContext, NotRouted, Protocol, SendFault, Unsent};
use crate::base::backoff::Backoff;
use crate::base::limits::ROUTER_POLL_INTERVAL;
use crate::base::panic::contain;
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::pattern::router::table::{Routee, Table};
use crate::pattern::router::target::{Reasons, Refused, Target};

/// Drops an undelivered copy, recording `fault` as its result.
fn give_up<P>(fault: SendFault, message: P) {
    unhandled_since(fault.into(), || drop(message));
}

/// Polling intervals for an ask whose cancellation is not signaled.
const LOOKS: Backoff = Backoff::exponential(Duration::from_millis(1), ROUTER_POLL_INTERVAL);

/// A permit for one pending ask.
pub(super) type AskPermit = OwnedSemaphorePermit;

/// The routees that rejected a copy, with their faults.
type Missing<'a, P> = SmallVec<(&'a Arc<Routee<P>>, SendFault), 1>;

fn refused<P>(fault: SendFault, message: P) -> Refused<P> {
    let unsent = Unsent { fault, message };
    Refused { unsent, full: None }
}

impl<P: Protocol + Send> Target<P> {
    /// Sends a copy to each routee. Returns the message if none accepts it.
    pub(super) fn broadcast(&self, table: &Table<P>, mut message: P) -> Result<(), Refused<P>> {
        let Some((last, others)) = table.routees.split_last() else {
            return Err(Reasons::new().refuse(message));
        };
        // Copy even for one routee, so that `NotCloneable` does not depend on the routee count.
        let mut spare = message.duplicate();
        if spare.is_none() {
            return Err(refused(NotRouted::NotCloneable.into(), message));
        }
        let method = message.method();
        let mut taken = false;
        let mut missing = Missing::new();
        for routee in others {
            let Some(copy) = spare.take().or_else(|| message.duplicate()) else {
                break;
            };
            match routee.offer(copy) {
                Ok(()) => taken = true,
                Err(unsent) => {
                    missing.push((routee, unsent.fault));
                    spare = Some(unsent.message);
                }
            }
        }
        // Fail the spare copy now, so that its failure is not the last one, which the caller sees.
        give_up(SendFault::Stopped, spare);
        if let Err(Unsent { fault, message }) = last.offer(message) {
            missing.push((last, fault.clone()));
            if !taken {
                let mut reasons = Reasons::new();
                for (routee, fault) in missing {
                    reasons.add(routee, fault);
                }
                return Err(reasons.refuse(message));
            }
            give_up(fault, message);
        }
        for (routee, fault) in missing {
            self.core.missed(routee, method, &fault);
        }
        Ok(())
    }

    /// Like [`broadcast`](Self::broadcast), but an ask times out at `deadline`.
    pub(super) fn scatter(
        &self,
        table: &Table<P>,
        mut message: P,
        deadline: Instant,
        permit: Option<AskPermit>,
    ) -> Result<(), Refused<P>> {
        match observer(&mut message) {
            Err(Uncopied) => Err(refused(NotRouted::NotCloneable.into(), message)),
            Ok(None) => self.broadcast(table, message),
            Ok(Some(whole)) => {
                let Some(permit) = permit.or_else(|| self.permit()) else {
                    return Err(refused(SendFault::MailboxFull, message));
                };
                self.broadcast(table, message)?;
                self.end_at(deadline, whole, permit);
                Ok(())
            }
        }
    }

    fn permit(&self) -> Option<AskPermit> {
        Arc::clone(&self.core.held).try_acquire_owned().ok()
    }

    /// Waits for a permit until `deadline`. The caller must hold on to it, or another waiter would
    /// take it before the retry.
    pub(super) async fn permit_by(&self, deadline: Instant) -> Option<AskPermit> {
        let permit = Arc::clone(&self.core.held).acquire_owned();
        time::within(until(deadline), permit).await?.ok()
    }

    /// Spawns a task that times the ask out at `deadline`. The permit is released when the caller
    /// stops waiting or the task is aborted.
    fn end_at(
        &self,
        deadline: Instant,
        whole: Arc<dyn Whole>,
        permit: AskPermit,
    ) -> task::AbortHandle {
        let end = async move {
            if !over_by(deadline, &*whole).await {
                whole.end(AskFault::Timeout);
            }
            drop(permit);
        };
        task::spawn_on(self.core.system.runtime(), end).abort_handle()
    }

    /// Runs `send`, which waits for capacity. For an ask, `deadline` covers both that wait and the
    /// reply.
    pub(super) async fn wait_until<F>(
        &self,
        deadline: Instant,
        mut message: P,
        send: impl FnOnce(P) -> F,
    ) -> Result<(), Unsent<P>>
    where
        F: Future<Output = Result<(), Unsent<P>>>,
    {
        let Ok(Some(whole)) = observer(&mut message) else {
            return send(message).await;
        };
        let Some(permit) = self.permit_by(deadline).await else {
            whole.end(AskFault::Timeout);
            return late(message);
        };
        let end = self.end_at(deadline, Arc::clone(&whole), permit);
        let mut sending = pin!(send(message));
        match time::within(until(deadline), sending.as_mut()).await {
            Some(sent) => {
                if sent.is_err() {
                    // The message will be rerouted with a new permit.
                    end.abort();
                }
                sent
            }
            None => {
                // Report the timeout before dropping `sending`, which would report another error.
                whole.end(AskFault::Timeout);
                Ok(())
            }
        }
    }

    /// Sends the message to one routee and schedules copies for the others.
    pub(super) fn chop(
        &self,
        table: &Table<P>,
        mut message: P,
        interval: Duration,
        deadline: Instant,
        permit: Option<AskPermit>,
    ) -> Result<(), Refused<P>> {
        let whole = match observer(&mut message) {
            Err(Uncopied) => return Err(refused(NotRouted::NotCloneable.into(), message)),
            Ok(None) => return self.one(table, message),
            Ok(Some(whole)) => whole,
        };
        let Some(permit) = permit.or_else(|| self.permit()) else {
            return Err(refused(SendFault::MailboxFull, message));
        };
        let mut order = table.routees.clone();
        if !order.is_empty() {
            let first = self.core.turns.in_turn(order.len());
            order.rotate_left(first);
        }
        let mut tail = Tail {
            left: order.into_iter(),
            message: Some(message),
            whole,
            context: MessageContext::current(),
        };
        let mut reasons = Reasons::new();
        if !tail.attempt(&mut reasons) {
            return match tail.message {
                Some(message) => Err(reasons.refuse(message)),
                None => unreachable!("invariant: an unsent message is retained"),
            };
        }
        let chopping = async move {
            tail.run(interval, deadline).await;
            drop(permit);
        };
        let chopping = Origin::current().around(Box::pin(chopping));
        task::spawn_on(self.core.system.runtime(), chopping);
        Ok(())
    }

    /// Broadcasts a message, waiting for capacity at each routee. Used when all are full, and for a committed tell.
    pub(super) async fn wait_for_all(&self, mut message: P) -> Result<(), Unsent<P>> {
        let routees = self.core.tables.load().routees.clone();
        let Some((last, others)) = routees.split_last() else {
            return Err(Reasons::new().refuse(message).unsent);
        };
        let method = message.method();
        let mut sending = Vec::with_capacity(routees.len());
        for routee in others {
            if let Some(copy) = message.duplicate() {
                sending.push(send(routee, copy));
            }
        }
        sending.push(send(last, message));
        let mut taken = false;
        let mut refused = Vec::new();
        for (routee, sent) in join_polling_all(sending).await {
            match sent {
                Ok(()) => taken = true,
                Err(unsent) => refused.push((routee, unsent)),
            }
        }
        if !taken && let Some((_, unsent)) = refused.pop() {
            return Err(unsent);
        }
        for (routee, Unsent { fault, message }) in refused {
            self.core.missed(routee, method, &fault);
            give_up(fault, message);
        }
        Ok(())
    }
}

/// Unlike `join_all`, also polls the sends that were not woken, because a committed tell can stop waiting without that.
async fn join_polling_all<F: Future>(sends: Vec<F>) -> Vec<F::Output> {
    let pinned = sends.into_iter().map(|send| Box::pin(maybe_done(send)));
    let mut sends: Vec<_> = pinned.collect();
    poll_fn(|cx| {
        let mut all = Poll::Ready(());
        for send in &mut sends {
            if send.as_mut().poll(cx).is_pending() {
                all = Poll::Pending;
            }
        }
        all
    })
    .await;
    let outputs = sends.iter_mut().map(|send| send.as_mut().take_output());
    outputs.flatten().collect()
}

async fn send<P: Protocol + Send>(
    routee: &Arc<Routee<P>>,
    message: P,
) -> (&Arc<Routee<P>>, Result<(), Unsent<P>>) {
    (routee, routee.offer_waiting(message).await)
}

/// A tail-chopping ask and its untried routees.
struct Tail<P> {
    left: vec::IntoIter<Arc<Routee<P>>>,
    /// The original message, which keeps the ask open until it is sent to the last routee.
    message: Option<P>,
    /// Used to fail the ask at the deadline.
    whole: Arc<dyn Whole>,
    context: Option<MessageContext>,
}

impl<P: Protocol + Send> Tail<P> {
    /// Sends to the next routee that accepts the message. Returns `false` if none does.
    fn attempt(&mut self, reasons: &mut Reasons<P>) -> bool {
        let mut spare = None;
        while let Some(routee) = self.left.next() {
            let is_last = self.left.len() == 0;
            let copy = if is_last {
                // Fail the spare copy now, so that its failure is not the last one.
                give_up(SendFault::Stopped, spare.take());
                self.message.take()
            } else {
                let message = self.message.as_mut();
                spare.take().or_else(|| message?.duplicate())
            };
            let Some(copy) = copy else { return false };
            let offered = match self.context.clone() {
                Some(context) => context.enter(|| routee.offer(copy)),
                None => routee.offer(copy),
            };
            let Err(Unsent { fault, message }) = offered else {
                return true;
            };
            reasons.add(&routee, fault);
            let back = if is_last {
                &mut self.message
            } else {
                &mut spare
            };
            *back = Some(message);
        }
        false
    }

    /// Tries successive routees until the caller stops waiting or the deadline expires.
    async fn run(mut self, interval: Duration, deadline: Instant) {
        while self.left.len() > 0 {
            // Measure from the last attempt, so that a stall does not cause a burst.
            let next = time::later(time::now(), interval).min(deadline);
            if over_by(next, &*self.whole).await {
                return;
            }
            if time::now() >= deadline {
                break;
            }
            self.attempt(&mut Reasons::new());
        }
        if self.left.len() == 0
            && let Some(message) = self.message.take()
        {
            give_up(SendFault::Stopped, message);
        }
        if !over_by(deadline, &*self.whole).await {
            self.whole.end(AskFault::Timeout);
        }
    }
}

/// Returns `true` once the caller is no longer waiting, or `false` if `moment` comes first.
async fn over_by(moment: Instant, whole: &dyn Whole) -> bool {
    let mut looks = LOOKS.delays_from(0);
    loop {
        let fired = whole.cancel_signal().fired();
        tokio::pin!(fired);
        // Register before checking, to avoid a lost wakeup.
        fired.as_mut().enable();
        if whole.is_over() {
            return true;
        }
        let left = until(moment);
        if left.is_zero() {
            return false;
        }
        // Poll if cancellation would not be signaled. Start with short intervals, since most
        // callers await the reply immediately.
        let wait = if whole.listen() {
            looks = LOOKS.delays_from(0);
            left
        } else {
            left.min(looks.advance())
        };
        time::within(wait, fired).await;
    }
}

/// Returns the time remaining until `moment`.
fn until(moment: Instant) -> Duration {
    moment.saturating_duration_since(time::now())
}

/// Fails an ask that timed out before it was sent.
pub(super) fn late<P>(message: P) -> Result<(), Unsent<P>> {
    unhandled_since(AskFault::Timeout, || contain(|| drop(message)));
    Ok(())
}
