//! The per-worker task, which sends assigned jobs as asks and reports their outcomes to the pool.

use std::convert::Infallible;
use std::fmt;
use std::future::{Future, pending, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::sync::{mpsc, oneshot};

use crate::actor::{Accepts, ActorRef};
use crate::actor::{Protocol, StopReason};
use crate::base::limits::DELIVERY_WINDOW_MAX;
use crate::dispatch::task;
use crate::pattern::delivery::asks::{Answer, Asks};
use crate::pattern::delivery::message::Retained;
use crate::pattern::delivery::proto::{Assignment, Outcome, WorkerId};
use crate::pattern::delivery::{Delivery, DeliveryId};

/// A report from a worker task to the pool.
pub(super) enum FromWorker {
    Outcome {
        worker: WorkerId,
        seq: u64,
        outcome: Outcome,
    },
    /// The worker has stopped: it takes no more jobs. Outcomes of those that it had may still come.
    Stopped(WorkerId),
    /// The worker's node was lost, or is back.
    Reachable(WorkerId, bool),
}

/// The job channel to a worker. The pool never exceeds the worker's current demand.
pub(super) type Jobs<M> = mpsc::Sender<Assignment<Retained<M>>>;

/// Completes when a worker task exits for any reason.
pub(super) type Ended = oneshot::Receiver<Infallible>;

/// A closure that spawns a worker task for a pool.
pub(super) type Hire<M> =
    Box<dyn FnOnce(WorkerId, mpsc::Sender<FromWorker>, Arc<str>, u64) -> (Jobs<M>, Ended) + Send>;

/// Returns a closure that spawns the worker task for `actor`.
pub(super) fn hire<M, P>(actor: &ActorRef<P>) -> Hire<M>
where
    M: Send + Sync + 'static,
    P: Accepts<Delivery<M>, Ok = ()> + Send,
    P::Err: fmt::Display,
{
    let actor = actor.clone();
    Box::new(move |id, pool, name, log| {
        let (to_worker, jobs) = mpsc::channel(DELIVERY_WINDOW_MAX);
        let (alive, ended) = oneshot::channel();
        let stopped = Box::pin(watch(actor.clone(), true));
        let worker = Worker {
            id,
            actor,
            jobs,
            dismissed: false,
            asks: Asks::new(Arc::clone(&name)),
            stopped,
            is_stopped: false,
            pool,
            name,
            log,
            _alive: alive,
        };
        task::spawn(worker.run());
        (to_worker, ended)
    })
}

/// Returns whether the actor is reachable once that changes, or `None` once it has stopped.
async fn watch<P: Protocol + Send>(actor: ActorRef<P>, is_reachable: bool) -> Option<bool> {
    if !is_reachable {
        return actor.reconnected()?.await.then_some(true);
    }
    if !actor.is_local() && !actor.is_remote_actor() {
        return pending().await;
    }
    match actor.stopped().await.reason {
        StopReason::NodeLost => Some(false),
        StopReason::WatchRefused => pending().await,
        _ => None,
    }
}

struct Worker<M, P: Accepts<Delivery<M>>> {
    id: WorkerId,
    actor: ActorRef<P>,
    jobs: mpsc::Receiver<Assignment<Retained<M>>>,
    /// The pool sends no more jobs.
    dismissed: bool,
    asks: Asks<u64, P::Err>,
    stopped: Pin<Box<dyn Future<Output = Option<bool>> + Send>>,
    is_stopped: bool,
    pool: mpsc::Sender<FromWorker>,
    name: Arc<str>,
    log: u64,
    /// Dropped last, so all reports are queued before the pool sees the exit.
    _alive: oneshot::Sender<Infallible>,
}

enum Input<M> {
    Job(Option<Assignment<Retained<M>>>),
    Answer(u64, Answer),
    Reachable(bool),
    Stopped,
}

impl<M, P> Worker<M, P>
where
    M: Send + Sync + 'static,
    P: Accepts<Delivery<M>, Ok = ()> + Send,
    P::Err: fmt::Display,
{
    async fn run(mut self) {
        while !(self.dismissed && self.asks.is_empty()) {
            let say = match poll_fn(|cx| self.poll_input(cx)).await {
                Input::Job(None) => {
                    self.dismissed = true;
                    continue;
                }
                Input::Job(Some(job)) => {
                    let Assignment {
                        seq,
                        attempt,
                        payload,
                        ..
                    } = job;
                    let producer = Arc::clone(&self.name);
                    let log = self.log;
                    let id = DeliveryId { producer, log, seq };
                    let delivery = Delivery::new(payload, id, attempt);
                    self.asks.ask(seq, &self.actor, delivery);
                    continue;
                }
                Input::Reachable(is_reachable) => {
                    self.asks.is_gone = !is_reachable;
                    self.stopped = Box::pin(watch(self.actor.clone(), is_reachable));
                    FromWorker::Reachable(self.id, is_reachable)
                }
                Input::Stopped => {
                    self.is_stopped = true;
                    self.asks.is_gone = true;
                    FromWorker::Stopped(self.id)
                }
                Input::Answer(seq, answer) => {
                    let outcome = match answer {
                        Answer::Outcome(outcome) => outcome,
                        Answer::Stopped if self.is_stopped || self.asks.is_gone => {
                            Outcome::NotHandled
                        }
                        Answer::Stopped => {
                            // Report the stop first, so that the job goes to another worker.
                            self.is_stopped = true;
                            let _ = self.pool.send(FromWorker::Stopped(self.id)).await;
                            Outcome::NotHandled
                        }
                    };
                    let worker = self.id;
                    FromWorker::Outcome {
                        worker,
                        seq,
                        outcome,
                    }
                }
            };
            if self.pool.send(say).await.is_err() {
                return;
            }
        }
    }

    fn poll_input(&mut self, cx: &mut Context<'_>) -> Poll<Input<M>> {
        if let Poll::Ready((seq, answer)) = self.asks.poll_answer(cx) {
            return Poll::Ready(Input::Answer(seq, answer));
        }
        if !self.dismissed
            && let Poll::Ready(job) = self.jobs.poll_recv(cx)
        {
            return Poll::Ready(Input::Job(job));
        }
        if !self.is_stopped
            && let Poll::Ready(change) = self.stopped.as_mut().poll(cx)
        {
            return Poll::Ready(change.map_or(Input::Stopped, Input::Reachable));
        }
        Poll::Pending
    }
}
