//! Streams that are attached to an actor.
//!
//! A stream is an entry of the actor's [timers](super::timers) that its waker fires, and an item is a tick.
//! So it is replaced, canceled, restored after an abort and dropped with the instance as a timer is.
//!
//! The turn polls the stream itself, between two messages, and only once the previous item has reached its
//! handler. Nothing is read ahead, and no task can hold on to a socket that the next instance needs. Each poll
//! takes a signal through the mailbox, so a stream that is always ready shares the actor with its callers.
//!
//! An [item](super::stream_item) whose handler returns a retryable error is delivered again after a delay. The
//! stream is not polled meanwhile, which keeps the order.

use std::panic::resume_unwind;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker, ready};
use std::time::Duration;

use parking_lot::Mutex;

use super::stream_item::AnyItem;
use super::timers::{Key, Timer, Trigger};
use crate::actor::cell::current;
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::progress::Background;
use crate::actor::cell::services::TimerEvent;
use crate::actor::cell::turn::Turn;
use crate::actor::message::Signal;
use crate::actor::refs::any::AnyRef;
use crate::base::backoff::Backoff;
use crate::base::panic::{catch, contain};
use crate::base::time::{self, Instant};

const RETRY: Backoff =
    Backoff::exponential(Duration::from_millis(100), Duration::from_secs(30)).jitter(0.2);

/// Polls a stream for its next item.
pub(crate) type PollItem =
    Box<dyn FnMut(&mut Context<'_>) -> Poll<Option<Box<dyn AnyItem>>> + Send>;

/// How far the latest attempt to handle an item has come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Attempt {
    /// The next item can follow.
    Done,
    /// The stream waits for the handler's result.
    Running,
    /// The result was a retryable error.
    Failed,
    /// The item is retried at this time.
    Delayed(Instant),
}

/// An attached stream that has not ended.
pub(crate) struct Attachment {
    poll_item: PollItem,
    /// The latest item, while it may be retried.
    item: Option<Box<dyn AnyItem>>,
    /// The number of retries of that item.
    retries: u32,
    /// Makes a shutdown wait for the retry.
    retrying: Option<Background>,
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
            attempt: Mutex::new(Attempt::Done),
        });
        waker.wake_by_ref();
        Box::new(Self {
            poll_item,
            item: None,
            retries: 0,
            retrying: None,
            end: None,
            waker,
        })
    }

    pub(super) fn request_poll(&self) {
        self.waker.wake_by_ref();
    }

    pub(super) fn needs_retry(&self) -> bool {
        matches!(self.waker.attempt(), Attempt::Failed | Attempt::Delayed(_))
    }

    /// Follows a retryable error, and returns the time of the retry.
    fn delay_retry(&mut self) -> Instant {
        let actor = &self.waker.actor;
        let delay = RETRY.delay(self.retries, actor.base().services().random());
        let due = time::later(time::now(), delay);
        self.retries = self.retries.saturating_add(1);
        self.retrying = Some(Background::begin(actor.clone()));
        self.waker.set_attempt(Attempt::Delayed(due));
        due
    }

    /// Polls as a task of the actor would. An ask that the stream makes does not suspend the actor, so it must
    /// not count toward a deadlock.
    fn poll(&mut self) -> Poll<Option<Box<dyn AnyMessage>>> {
        #[cfg(feature = "cluster")]
        let _grant = crate::actor::grant::current().map(crate::actor::grant::Inherited::enter);
        current::outside(|| self.poll_message())
    }

    /// Returns the message for the item that is to be retried, or else for the next one.
    fn poll_message(&mut self) -> Poll<Option<Box<dyn AnyMessage>>> {
        if self.retrying.take().is_none() {
            self.item = None;
            self.retries = 0;
            let waker = Waker::from(Arc::clone(&self.waker));
            self.item = ready!((self.poll_item)(&mut Context::from_waker(&waker)));
        }
        let Some(item) = &mut self.item else {
            return Poll::Ready(None);
        };

        self.waker.set_attempt(Attempt::Done);
        match item.attempt(&self.waker) {
            Ok(message) => Poll::Ready(Some(message)),
            // Passing the item would lose it, so this fails the actor as a panic in the stream does.
            Err(reason) => resume_unwind(Box::new(reason)),
        }
    }
}

/// What a stream shares with its source, and with the replies to its items.
pub(crate) struct StreamWaker {
    actor: AnyRef,
    number: u64,
    /// Keeps a stream from having more than one signal in the mailbox.
    is_signaled: AtomicBool,
    attempt: Mutex<Attempt>,
}

impl StreamWaker {
    pub(super) fn actor(&self) -> &AnyRef {
        &self.actor
    }

    fn attempt(&self) -> Attempt {
        *self.attempt.lock()
    }

    pub(super) fn set_attempt(&self, attempt: Attempt) {
        *self.attempt.lock() = attempt;
    }

    pub(super) fn end_attempt(self: &Arc<Self>, result: Attempt) {
        self.set_attempt(result);
        self.wake_by_ref();
    }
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

        match stream.waker.attempt() {
            Attempt::Done => {}
            Attempt::Delayed(due) if due <= time::now() => {}
            Attempt::Running | Attempt::Delayed(_) => return self.keep_timer(number, key, timer),
            Attempt::Failed => {
                let due = stream.delay_retry();
                let actor = self.claim.to_any_ref();
                let event = TimerEvent::Timer { actor, number };
                timer.timer_id = Some(self.base().services().set_timer_event(due, event));
                return self.keep_timer(number, key, timer);
            }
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
        let mut ended = std::mem::replace(&mut timer.trigger, Trigger::Once(time::now()));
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
