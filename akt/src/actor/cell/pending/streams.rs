//! Streams that are attached to an actor.
//!
//! A stream is an entry of the actor's [timers](super::timers) that its waker fires, and an item is a tick.
//! So it is replaced, canceled, restored after an abort and dropped with the instance as a timer is.
//!
//! The turn polls the stream itself, between two messages, and only once the previous item has reached its
//! handler. Nothing is read ahead, and no task can hold on to a socket that the next instance needs. Each poll
//! takes a signal through the mailbox, so a stream that is always ready shares the actor with its callers.

use std::panic::resume_unwind;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use super::timers::{Key, Timer, Trigger};
use crate::actor::cell::current;
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::turn::Turn;
use crate::actor::message::Signal;
use crate::actor::refs::any::AnyRef;
use crate::base::panic::{catch, contain};

/// Polls a stream, and builds the message for its item.
pub(crate) type PollItem =
    Box<dyn FnMut(&mut Context<'_>) -> Poll<Option<Box<dyn AnyMessage>>> + Send>;

/// An attached stream that has not ended.
pub(crate) struct Attachment {
    poll_item: PollItem,
    /// The message that follows the last item.
    pub(crate) end: Option<Box<dyn AnyMessage>>,
    waker: Arc<StreamWaker>,
}

impl Attachment {
    /// Also requests the first poll. `number` is the ID of the stream's timer.
    pub(crate) fn new(actor: AnyRef, number: u64, poll_item: PollItem) -> Box<Self> {
        let waker = Arc::new(StreamWaker {
            actor,
            number,
            is_signaled: AtomicBool::new(false),
        });
        waker.wake_by_ref();
        Box::new(Self {
            poll_item,
            end: None,
            waker,
        })
    }

    pub(super) fn request_poll(&self) {
        self.waker.wake_by_ref();
    }

    /// Polls as a task of the actor would. An ask that the stream makes does not suspend the actor, so it must
    /// not count toward a deadlock.
    fn poll(&mut self) -> Poll<Option<Box<dyn AnyMessage>>> {
        let waker = Waker::from(Arc::clone(&self.waker));
        #[cfg(feature = "cluster")]
        let _grant = crate::actor::grant::current().map(crate::actor::grant::Inherited::enter);
        current::outside(|| (self.poll_item)(&mut Context::from_waker(&waker)))
    }
}

struct StreamWaker {
    actor: AnyRef,
    number: u64,
    /// Keeps a stream from having more than one signal in the mailbox.
    is_signaled: AtomicBool,
}

impl Wake for StreamWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.is_signaled.swap(true, Ordering::AcqRel) {
            self.actor.signal(Signal::Stream(self.number));
        }
    }
}

impl Turn<'_> {
    /// Handles the signal of a stream, whose timer the caller has taken out of the table.
    pub(super) fn poll_stream(&mut self, number: u64, key: Key<'static>, mut timer: Timer) {
        let Trigger::Stream(stream) = &mut timer.trigger else {
            return self.keep_timer(number, key, timer);
        };
        // This is a swap, so that the poll sees what preceded a wake that sent no signal.
        stream.waker.is_signaled.swap(false, Ordering::AcqRel);
        // An endless stream would keep a drain or a move from completing.
        let is_leaving = self.lifecycle().stop().is_some() || self.is_waiting_to_move();
        if timer.waiting > 0 || is_leaving {
            return self.keep_timer(number, key, timer);
        }

        match catch(|| stream.poll()) {
            Ok(Poll::Pending) => self.keep_timer(number, key, timer),
            Ok(Poll::Ready(Some(message))) => {
                timer.waiting = 1;
                self.keep_timer(number, key, timer);
                self.queue_tick(message, number);
            }
            Ok(Poll::Ready(None)) => self.end_stream(number, key, timer),
            // The panic fails the actor. If that resumes, it learns that the stream has ended.
            Err(payload) => {
                self.end_stream(number, key, timer);
                resume_unwind(payload);
            }
        }
    }

    /// Drops the stream. Its last message is that of a one-shot timer, so it can still be canceled.
    fn end_stream(&mut self, number: u64, key: Key<'static>, mut timer: Timer) {
        let mut ended =
            std::mem::replace(&mut timer.trigger, Trigger::Once(crate::base::time::now()));
        let message = match &mut ended {
            Trigger::Stream(stream) => stream.end.take(),
            _ => None,
        };
        // User destructors may panic.
        contain(|| drop(ended));

        timer.waiting = 1;
        self.keep_timer(number, key, timer);
        match message {
            Some(message) => self.queue_tick(message, number),
            None => self.tick_ends(number),
        }
    }
}
