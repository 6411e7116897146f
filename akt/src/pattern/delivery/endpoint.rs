//! The consumer-side task, which serves all sessions of one producer.
//!
//! It drives `proto::Consumer`: it receives frames, delivers messages to the actor as asks and
//! reports the outcomes.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::fmt;
use std::future::{Future, pending, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::sync::{mpsc, oneshot};

use crate::actor::{Accepts, ActorRef};
use crate::base::limits::{DELIVERY_LINK_FRAMES, DELIVERY_MEMORY};
use crate::base::time::{self, Instant};
use crate::pattern::delivery::asks::{Answer, Asks};
use crate::pattern::delivery::hub::{Hub, Key, SystemEnd};
use crate::pattern::delivery::message::Retained;
use crate::pattern::delivery::proto::{
    Consumer, Intake, Outcome, SessionId, Ticket, ToConsumer, ToProducer, fenced, gone,
};
use crate::pattern::delivery::timer::Timer;
use crate::pattern::delivery::{Delivery, DeliveryId};

/// An input to an endpoint.
pub(super) enum ToEndpoint<M> {
    /// A session of the producer begins.
    Connect {
        session: u64,
        log: u64,
        intake: Intake<Retained<M>>,
        back: mpsc::Sender<ToProducer>,
        /// Dropped unanswered if the endpoint has ended.
        taken: oneshot::Sender<()>,
    },
    Frame(ToConsumer<Retained<M>>),
}

/// The channel to an endpoint.
pub(super) type Link<M> = mpsc::Sender<ToEndpoint<M>>;

/// Connects a session to its consumer's endpoint, starting one if needed. Returns `None` if no
/// endpoint can be started.
pub(super) async fn connect<M, P>(
    hub: &Arc<Hub>,
    consumer: &ActorRef<P>,
    name: &Arc<str>,
    SessionId { session, log }: SessionId,
    intake: Intake<Retained<M>>,
) -> Option<(Link<M>, mpsc::Receiver<ToProducer>)>
where
    M: Send + Sync + 'static,
    P: Accepts<Delivery<M>, Ok = ()> + Send,
    P::Err: fmt::Display,
{
    let message = TypeId::of::<M>();
    let key: Key = (
        consumer.is_local(),
        consumer.uid(),
        Arc::clone(name),
        message,
    );
    for _ in 0..CONNECTS_MAX {
        let link: Link<M> = hub.endpoint(
            &key,
            |link: &Link<M>| !link.is_closed(),
            || Endpoint::start(hub, consumer, key.clone(), intake),
        );
        let (back, answers) = mpsc::channel(DELIVERY_LINK_FRAMES);
        let (taken, is_taken) = oneshot::channel();
        let hello = ToEndpoint::Connect {
            session,
            log,
            intake,
            back,
            taken,
        };
        // A terminating endpoint drops the request, and the next iteration starts a new one.
        if link.send(hello).await.is_ok() && is_taken.await.is_ok() {
            return Some((link, answers));
        }
    }
    None
}

/// The maximum number of connection attempts. An attempt fails only if the endpoint has just
/// terminated, so repeated failures mean that the runtime has shut down.
const CONNECTS_MAX: u32 = 16;

type Stopped = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A connected session.
struct Connected<M> {
    back: mpsc::Sender<ToProducer>,
    intake: Intake<Retained<M>>,
}

struct Endpoint<M, P: Accepts<Delivery<M>>> {
    hub: Arc<Hub>,
    key: Key,
    consumer: ActorRef<P>,
    proto: Consumer<Retained<M>>,
    inbox: mpsc::Receiver<ToEndpoint<M>>,
    /// The connected sessions.
    sessions: BTreeMap<SessionId, Connected<M>>,
    asks: Asks<Ticket, P::Err>,
    stopped: Stopped,
    system_end: SystemEnd,
    timer: Timer,
    /// The idle deadline, after which the endpoint may terminate.
    forget_at: Instant,
}

enum Input<M> {
    Inbox(Option<ToEndpoint<M>>),
    Answer(Ticket, Answer),
    Stopped,
    SystemEnded,
    Timer,
}

impl<M, P> Endpoint<M, P>
where
    M: Send + Sync + 'static,
    P: Accepts<Delivery<M>, Ok = ()> + Send,
    P::Err: fmt::Display,
{
    fn start(
        hub: &Arc<Hub>,
        consumer: &ActorRef<P>,
        key: Key,
        intake: Intake<Retained<M>>,
    ) -> Link<M> {
        let (link, inbox) = mpsc::channel(DELIVERY_LINK_FRAMES);
        let watched = consumer.clone();
        let stopped: Stopped = if consumer.is_local() {
            Box::pin(async move { drop(watched.stopped().await) })
        } else {
            Box::pin(pending())
        };
        let asks = Asks::new(Arc::clone(&key.2));
        let endpoint = Self {
            hub: Arc::clone(hub),
            key,
            consumer: consumer.clone(),
            proto: Consumer::new(hub.next_number(), intake),
            inbox,
            sessions: BTreeMap::new(),
            asks,
            stopped,
            system_end: hub.end(),
            timer: Timer::default(),
            forget_at: time::later(time::now(), DELIVERY_MEMORY),
        };
        hub.spawn(endpoint.run());
        link
    }

    async fn run(mut self) {
        loop {
            match poll_fn(|cx| self.poll_input(cx)).await {
                Input::Inbox(Some(input)) => {
                    self.forget_at = time::later(time::now(), DELIVERY_MEMORY);
                    self.take(input);
                    // Drain the inbox so that one report covers all frames.
                    while let Ok(more) = self.inbox.try_recv() {
                        self.take(more);
                    }
                }
                Input::Answer(ticket, Answer::Outcome(outcome)) => {
                    self.proto.handle_outcome(time::now(), ticket, outcome);
                }
                Input::Answer(ticket, Answer::Stopped) => {
                    let outcome = Outcome::NotHandled;
                    self.proto.handle_outcome(time::now(), ticket, outcome);
                    return self.leave(true).await;
                }
                Input::Stopped => return self.leave(true).await,
                Input::Inbox(None) | Input::SystemEnded => return self.leave(false).await,
                Input::Timer => {
                    self.prune();
                    if time::now() >= self.forget_at {
                        if self.sessions.is_empty() {
                            return self.leave(false).await;
                        }
                        // Stay alive while a session is connected.
                        self.forget_at = time::later(time::now(), DELIVERY_MEMORY);
                    }
                }
            }
            self.hand_out();
            self.report();
            if self.is_over() {
                return self.leave(false).await;
            }
        }
    }

    /// Returns `true` if the endpoint is idle and its deduplication state is no longer needed.
    ///
    /// A non-durable producer never resumes its log. However, its successor may already be
    /// connected without having sent a frame.
    fn is_over(&self) -> bool {
        let Some(SessionId { session, log }) = self.proto.producer() else {
            return false;
        };
        let mut sessions = self.sessions.iter();
        session == log
            && self.proto.is_idle()
            && !sessions.any(|(other, one)| other.session > session && !one.back.is_closed())
    }

    fn poll_input(&mut self, cx: &mut Context<'_>) -> Poll<Input<M>> {
        if let Poll::Ready((ticket, answer)) = self.asks.poll_answer(cx) {
            return Poll::Ready(Input::Answer(ticket, answer));
        }
        if let Poll::Ready(input) = self.inbox.poll_recv(cx) {
            return Poll::Ready(Input::Inbox(input));
        }
        // Poll this after the replies, so confirmations sent before the stop are counted.
        if self.stopped.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Input::Stopped);
        }
        if self.system_end.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Input::SystemEnded);
        }
        let due = self.proto.poll_timeout();
        let wanted = due.map_or(self.forget_at, |due| due.min(self.forget_at));
        self.timer.poll(cx, Some(wanted)).map(|()| Input::Timer)
    }

    fn take(&mut self, input: ToEndpoint<M>) {
        match input {
            ToEndpoint::Connect {
                session,
                log,
                intake,
                back,
                taken,
            } => {
                self.prune();
                let connected = Connected { back, intake };
                self.sessions.insert(SessionId { session, log }, connected);
                // If the producer stopped waiting, `prune` detects its closed channel.
                let _ = taken.send(());
            }
            ToEndpoint::Frame(frame) => {
                let id = SessionId {
                    session: frame.session,
                    log: frame.log,
                };
                let session = self.sessions.get(&id);
                let intake = session.map(|session| session.intake);
                self.proto.handle_frame(frame, intake);
            }
        }
    }

    /// Removes disconnected sessions.
    fn prune(&mut self) {
        self.sessions.retain(|_, session| !session.back.is_closed());
    }

    /// Delivers all ready messages to the consumer.
    fn hand_out(&mut self) {
        let now = time::now();
        while let Some(handing) = self.proto.poll_handing(now) {
            let log = self.proto.producer().map_or(0, |id| id.log);
            let producer = Arc::clone(&self.key.2);
            let seq = handing.seq;
            let id = DeliveryId { producer, log, seq };
            let delivery = Delivery::new(handing.payload, id, handing.attempt);
            self.asks.ask(handing.ticket, &self.consumer, delivery);
        }
    }

    fn report(&mut self) {
        while let Some(answer) = self.proto.poll_transmit() {
            let id = SessionId {
                session: answer.session,
                log: answer.log,
            };
            if let Some(session) = self.sessions.get(&id) {
                // A report can be dropped if the channel is full, since the next supersedes it.
                let _ = session.back.try_send(answer);
            }
        }
    }

    /// Closes the endpoint and notifies connected sessions that the consumer has terminated or that
    /// they are fenced.
    async fn leave(mut self, is_gone: bool) {
        self.report();
        let key = self.key.clone();
        self.inbox.close();
        self.hub.forget(&key, |link: &Link<M>| link.is_closed());
        // Unlike `try_recv`, this waits for a sender that reserved its place before the channel closed.
        // Its request would otherwise stay in the channel, and never be answered or dropped.
        while let Some(left) = self.inbox.recv().await {
            // Unless the consumer has terminated, leave new connections to the next endpoint.
            if is_gone {
                self.take(left);
            }
        }
        let newest = self.proto.producer();
        for (&id, connected) in &self.sessions {
            let SessionId { session, log } = id;
            let last = match newest {
                _ if is_gone => gone(session, log),
                Some(newest) if session <= newest.session && id != newest => {
                    fenced(session, log, newest.session)
                }
                _ => continue,
            };
            // This cannot hang: a producer reads from the channel until it drops the receiver.
            let _ = connected.back.send(last).await;
        }
    }
}
