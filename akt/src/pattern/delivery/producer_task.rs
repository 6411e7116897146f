//! The producer task, which drives `proto::Producer` between the front end and the consumer's
//! endpoint.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::sync::mpsc;

use crate::base::time;
use crate::pattern::delivery::DeliveryFault;
use crate::pattern::delivery::endpoint::{Link, ToEndpoint};
use crate::pattern::delivery::front::{Accepted, Cut, Front, FrontEvent};
use crate::pattern::delivery::hub::{Hub, SystemEnd};
use crate::pattern::delivery::message::Retained;
use crate::pattern::delivery::proto::{Event, Producer as Proto, ToProducer};
use crate::pattern::delivery::timer::Timer;

/// Restores stored messages into the state machine, marking sequence gaps as settled.
pub(super) fn resume<M>(
    proto: &mut Proto<Retained<M>>,
    unconfirmed: Vec<(u64, Retained<M>)>,
    next: u64,
    cut: Option<&Cut<M>>,
) {
    for (seq, message) in unconfirmed {
        while proto.next() < seq {
            proto.offer_closed();
        }
        // Chunking can fail if the size limit has changed. The message is then sent whole.
        let parts = cut.and_then(|cut| cut(&message).ok().flatten());
        proto.offer(message, parts);
    }
    while proto.next() < next {
        proto.offer_closed();
    }
}

/// Waits for capacity on the link.
type CapacityWait = Pin<Box<dyn Future<Output = ()> + Send>>;

pub(super) struct ProducerTask<M> {
    hub: Arc<Hub>,
    front: Front<M>,
    proto: Proto<Retained<M>>,
    link: Link<M>,
    answers: mpsc::Receiver<ToProducer>,
    /// Some while the link is full.
    room: Option<CapacityWait>,
    system_end: SystemEnd,
    timer: Timer,
}

enum Input<M> {
    Answer(Option<ToProducer>),
    Front(FrontEvent<M>),
    /// The link has capacity or is closed.
    CapacityWait,
    SystemEnded,
    Timer,
}

impl<M: Send + Sync + 'static> ProducerTask<M> {
    pub(super) fn new(
        hub: Arc<Hub>,
        front: Front<M>,
        proto: Proto<Retained<M>>,
        link: Link<M>,
        answers: mpsc::Receiver<ToProducer>,
    ) -> Self {
        Self {
            system_end: hub.end(),
            hub,
            front,
            proto,
            link,
            answers,
            room: None,
            timer: Timer::default(),
        }
    }

    pub(super) async fn run(mut self) {
        let fault = loop {
            self.transmit();
            if self.front.is_done() {
                break DeliveryFault::Stopped;
            }
            let input = poll_fn(|cx| self.poll_input(cx)).await;
            if let Some(fault) = self.take(input) {
                break fault;
            }
        };
        self.proto.end();
        while let Some(frame) = self.proto.poll_transmit(time::now()) {
            // If the goodbye frame is lost, the endpoint eventually times out.
            let _ = self.link.try_send(ToEndpoint::Frame(frame));
        }
        // Close the channel so that the endpoint does not block on it.
        drop(self.answers);
        // A closing endpoint also waits for any place that this future has been given.
        drop(self.room);
        self.front.end(fault).await;
    }

    fn poll_input(&mut self, cx: &mut Context<'_>) -> Poll<Input<M>> {
        if self.system_end.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Input::SystemEnded);
        }
        if let Poll::Ready(answer) = self.answers.poll_recv(cx) {
            return Poll::Ready(Input::Answer(answer));
        }
        if let Poll::Ready(event) = self.front.poll_event(cx) {
            return Poll::Ready(Input::Front(event));
        }
        if let Some(room) = &mut self.room
            && room.as_mut().poll(cx).is_ready()
        {
            return Poll::Ready(Input::CapacityWait);
        }
        self.timer
            .poll(cx, self.proto.poll_timeout())
            .map(|()| Input::Timer)
    }

    /// Handles an input. Returns a fault if the task must terminate.
    fn take(&mut self, input: Input<M>) -> Option<DeliveryFault> {
        match input {
            Input::SystemEnded => return Some(DeliveryFault::SystemStopped),
            Input::Answer(Some(answer)) => {
                self.proto.handle_frame(time::now(), answer);
                while let Ok(more) = self.answers.try_recv() {
                    self.proto.handle_frame(time::now(), more);
                }
                return self.events();
            }
            // An endpoint closes without a final frame only on panic or system shutdown.
            Input::Answer(None) => {
                return Some(if self.hub.has_ended() {
                    DeliveryFault::SystemStopped
                } else {
                    DeliveryFault::Panicked
                });
            }
            Input::Front(FrontEvent::Accepted(accepted)) => {
                for Accepted {
                    seq,
                    message,
                    parts,
                } in accepted
                {
                    debug_assert_eq!(seq, self.proto.next(), "numbers are given in order");
                    self.proto.offer(message, parts);
                }
            }
            Input::Front(FrontEvent::Changed) => {}
            Input::Front(FrontEvent::End(fault)) => return Some(fault),
            // A closed link is detected through `answers`.
            Input::CapacityWait => self.room = None,
            Input::Timer => self.proto.handle_timeout(time::now()),
        }
        None
    }

    fn events(&mut self) -> Option<DeliveryFault> {
        while let Some(event) = self.proto.poll_event() {
            match event {
                Event::Confirmed { seq } => self.front.confirmed(seq),
                Event::Rejected {
                    seq,
                    attempts,
                    reason,
                    payload,
                } => self.front.rejected(seq, attempts, reason, payload),
                Event::Fenced { by } => return Some(DeliveryFault::Fenced { by }),
                Event::Gone => return Some(DeliveryFault::ConsumerStopped),
                Event::Behind { seen } => return Some(DeliveryFault::QueueBehind { seen }),
            }
        }
        None
    }

    /// Sends pending frames while the link has capacity.
    fn transmit(&mut self) {
        let now = time::now();
        while self.room.is_none() {
            if self.link.capacity() == 0 && !self.link.is_closed() {
                let link = self.link.clone();
                self.room = Some(Box::pin(async move { drop(link.reserve().await) }));
                return;
            }
            let Some(frame) = self.proto.poll_transmit(now) else {
                return;
            };
            // A frame dropped by a full link is retransmitted on timeout.
            let _ = self.link.try_send(ToEndpoint::Frame(frame));
        }
    }
}
