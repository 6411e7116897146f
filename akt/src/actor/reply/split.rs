//! Splits a reply among several recipients of one message.
//!
//! All parts share one group however often they are split, so the cost per part is constant. The
//! first success reaches the caller immediately. If every part fails, the caller gets the last
//! failure.
//!
//! The code that copies messages knows neither the reply type nor whether the message is an ask. It
//! communicates with this module through thread-locals set around the generated copy or drop code.

use std::cell::{Cell, RefCell};
use std::mem;
use std::panic::resume_unwind;
use std::sync::Arc;

use crate::actor::error::{AskError, AskFault};
use crate::actor::reply::{CancelSignal, Handover, Outcome, Reply, ReplyPort, Target, refused};
use crate::actor::traits::Protocol;
use crate::base::panic::{catch, contain};
use crate::base::sync::{LocalKey, Mutex};

/// An observer's type-erased view of an ask. It retains nothing of the message.
pub(crate) trait Whole: Send + Sync {
    /// Returns `true` if the ask has completed or been abandoned.
    fn is_over(&self) -> bool;

    /// Returns the signal that fires on completion and, after [`listen`](Self::listen), on
    /// abandonment.
    fn cancel_signal(&self) -> &CancelSignal;

    /// Arms the signal to fire on abandonment. Returns `false` if the caller is remote or has not
    /// polled yet. The signal may fire spuriously, and must then be rearmed.
    fn listen(&self) -> bool;

    /// Fails the ask with `why` unless it has completed. Panics in destructors are caught.
    fn end(&self, why: AskFault);
}

thread_local! {
    /// Whether new parts count as potential repliers. An observer's part does not.
    static COUNTS: Cell<bool> = const { Cell::new(true) };
    /// The ask whose reply was split for an observer.
    static WHOLE: RefCell<Option<Arc<dyn Whole>>> = const { RefCell::new(None) };
}

/// Overrides a thread-local until dropped.
struct During(&'static LocalKey<Cell<bool>>, bool);

impl During {
    fn set(key: &'static LocalKey<Cell<bool>>, value: bool) -> Self {
        Self(key, key.replace(value))
    }
}

impl Drop for During {
    fn drop(&mut self) {
        self.0.set(self.1);
    }
}

/// Returns a view of the message's ask, or `None` for a tell. Fails if the message cannot be
/// copied.
///
/// The reply is reachable only through the generated copy code, so this makes a copy and drops it.
pub(crate) fn observer<P: Protocol>(message: &mut P) -> Result<Option<Arc<dyn Whole>>, Uncopied> {
    // An exiting thread may have destroyed the thread-local, in which case there is no observer.
    let take_whole = || WHOLE.try_with(RefCell::take).ok().flatten();
    take_whole();
    let copy = {
        let _during = During::set(&COUNTS, false);
        message.duplicate()
    };
    let whole = take_whole();
    let copy = copy.ok_or(Uncopied)?;
    refused(AskFault::NoReply, || drop(copy));
    Ok(whole)
}

/// A message cannot be copied.
pub(crate) struct Uncopied;

impl<T: Send + 'static, E: Send + 'static> Reply<T, E> {
    /// Creates another reply to the same caller.
    ///
    /// The first `Ok` from any part completes the ask, and later results are dropped. If every part
    /// fails or is dropped, the caller gets the last failure. Splitting an empty reply returns
    /// another empty one.
    ///
    /// ```
    /// use akt::actor::Reply;
    ///
    /// let mut first = Reply::<u64>::none();
    /// let second = first.split();
    /// assert!(!second.is_some(), "nobody asked");
    /// ```
    #[must_use = "a reply that is dropped counts as a failure"]
    pub fn split(&mut self) -> Self {
        if COUNTS.get() {
            // Parts are not tracked, so the holder is unknown from here on.
            self.passes(Handover::Away);
        }
        let whole = match mem::replace(self, Self::none()).into_target() {
            Target::Nobody => return Self::none(),
            Target::Cell(cell) => Self::to_cell(cell),
            Target::Port(port) => {
                let other = port.share();
                let whole = Self::to_port(port);
                if let Some(other) = other {
                    *self = whole;
                    return Self::to_port(other);
                }
                whole
            }
        };
        let counts = COUNTS.get();
        let group = Arc::new(Group {
            parts: Mutex::new(Parts {
                caller: Some(whole),
                open: 1 + usize::from(counts),
                failure: None,
            }),
            cancel_signal: Arc::default(),
        });
        group.show(counts);
        *self = Self::to_port(Box::new(Part(Arc::clone(&group), true)));
        Self::to_port(Box::new(Part(group, counts)))
    }
}

struct Group<T, E> {
    parts: Mutex<Parts<T, E>>,
    cancel_signal: Arc<CancelSignal>,
}

impl<T: Send + 'static, E: Send + 'static> Group<T, E> {
    /// Publishes the group if the new part is an observer's.
    fn show(self: &Arc<Self>, counts: bool) {
        if !counts {
            let _ = WHOLE.try_with(|whole| whole.replace(Some(Arc::<Self>::clone(self))));
        }
    }
}

impl<T: Send + 'static, E: Send + 'static> Whole for Group<T, E> {
    fn is_over(&self) -> bool {
        let parts = self.parts.lock();
        parts.caller.as_ref().is_none_or(Reply::is_abandoned)
    }

    fn cancel_signal(&self) -> &CancelSignal {
        &self.cancel_signal
    }

    fn listen(&self) -> bool {
        let parts = self.parts.lock();
        let caller = parts.caller.as_ref();
        self.cancel_signal.hangs() || caller.is_some_and(|caller| caller.hang(&self.cancel_signal))
    }

    fn end(&self, why: AskFault) {
        let mut parts = self.parts.lock();
        let caller = parts.caller.take();
        let kept = parts.failure.take();
        drop(parts);
        self.cancel_signal.fire();
        if let Some(caller) = caller {
            contain(|| caller.complete(Err(why.widen())));
        }
        contain(|| drop(kept));
    }
}

struct Parts<T, E> {
    /// `None` once the ask has completed.
    caller: Option<Reply<T, E>>,
    /// The number of outstanding parts.
    open: usize,
    /// The last failure.
    failure: Option<AskError<E>>,
}

/// One part of a split reply, and whether it counts as a potential replier.
struct Part<T, E>(Arc<Group<T, E>>, bool);

impl<T: Send + 'static, E: Send + 'static> ReplyPort<T, E> for Part<T, E> {
    fn complete(self: Box<Self>, outcome: Outcome<T, E>) {
        let mut parts = self.0.parts.lock();
        parts.open -= usize::from(self.1);
        let is_last = self.1 && parts.open == 0;
        let (caller, told, kept) = match outcome {
            Ok(value) => (parts.caller.take(), Ok(value), parts.failure.take()),
            // A copy that was not delivered says nothing about the copies that were.
            Err(failure)
                if failure.not_delivered()
                    && parts
                        .failure
                        .as_ref()
                        .is_some_and(|kept| !kept.not_delivered()) =>
            {
                let Some(kept) = parts.failure.take_if(|_| is_last) else {
                    return;
                };
                (parts.caller.take(), Err(kept), None)
            }
            Err(failure) if is_last => (parts.caller.take(), Err(failure), parts.failure.take()),
            Err(failure) => {
                let dropped = if self.1 {
                    parts.failure.replace(failure)
                } else {
                    Some(failure)
                };
                drop(parts);
                drop(dropped);
                return;
            }
        };
        // Unlock before running wakers and user destructors. Reply first, because a destructor may
        // panic.
        drop(parts);
        let answered = catch(|| match caller {
            Some(caller) => {
                self.0.cancel_signal.fire();
                caller.relay(told);
            }
            None => drop(told),
        });
        if let Err(payload) = answered {
            // A double panic would abort the process.
            contain(|| drop(kept));
            resume_unwind(payload);
        }
        drop(kept);
    }

    fn is_abandoned(&self) -> bool {
        self.0.is_over()
    }

    fn is_refused(&self) -> bool {
        let parts = self.0.parts.lock();
        parts.caller.as_ref().is_some_and(Reply::is_refused)
    }

    fn share(&self) -> Option<Box<dyn ReplyPort<T, E>>> {
        let counts = COUNTS.get();
        self.0.parts.lock().open += usize::from(counts);
        self.0.show(counts);
        Some(Box::new(Self(Arc::clone(&self.0), counts)))
    }
}

#[cfg(all(test, not(akt_loom)))]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::{Context, Poll, Waker};

    use super::{COUNTS, During, WHOLE, Whole};
    use crate::actor::error::{AskError, AskFault};
    use crate::actor::reply::{Receiver, Reply, ReplyPort};

    fn poll<T, E>(receiver: &mut Receiver<T, E>) -> Option<Result<T, AskError<E>>> {
        let pinned = std::pin::Pin::new(receiver);
        match pinned.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(outcome) => Some(outcome),
            Poll::Pending => None,
        }
    }

    /// The parts of one reply, split in every way: the first again and again, and parts of parts.
    fn split<T: Send + 'static, E: Send + 'static>(
        mut whole: Reply<T, E>,
        count: usize,
    ) -> Vec<Reply<T, E>> {
        let mut parts = Vec::new();
        while parts.len() + 1 < count {
            let mut part = whole.split();
            if parts.len() % 2 == 0 && parts.len() + 2 < count {
                parts.push(part.split());
            }
            parts.push(part);
        }
        parts.push(whole);
        assert_eq!(parts.len(), count);
        parts
    }

    #[test]
    fn the_first_ok_wins_at_once() {
        for winner in 0..5 {
            let (reply, mut receiver) = Reply::<usize, usize>::pair();
            let mut parts = split(reply, 5);
            let part = parts.swap_remove(winner);
            let mut parts = parts.into_iter();
            parts.next().unwrap().send(Err(7));
            assert_eq!(poll(&mut receiver), None, "a failure is kept back");
            part.send(Ok(winner));
            assert_eq!(poll(&mut receiver), Some(Ok(winner)));
            parts.next().unwrap().send(Ok(100));
            parts.next().unwrap().send(Err(100));
            drop(parts);
        }
    }

    #[test]
    fn part_sees_earlier_reply_or_dropped_caller() {
        let (reply, receiver) = Reply::<u8>::pair();
        let mut parts = split(reply, 3).into_iter();
        let first = parts.next().unwrap();
        assert!(!first.is_abandoned());
        parts.next().unwrap().send(Ok(1));
        assert!(first.is_abandoned());
        drop(receiver);
        let (reply, receiver) = Reply::<u8>::pair();
        let parts = split(reply, 3);
        assert!(!parts.iter().any(Reply::is_abandoned));
        drop(receiver);
        assert!(parts.iter().all(Reply::is_abandoned));
    }

    #[test]
    fn undelivered_copy_does_not_hide_a_handled_one() {
        let (reply, mut receiver) = Reply::<u8, &str>::pair();
        for (part, error) in split(reply, 3).into_iter().zip([
            AskError::Handler("ran"),
            AskError::Stopped,
            AskError::MailboxFull,
        ]) {
            part.complete(Err(error));
        }
        assert_eq!(poll(&mut receiver), Some(Err(AskError::Handler("ran"))));
    }

    #[test]
    fn last_failure_is_reported_when_all_fail() {
        let (reply, mut receiver) = Reply::<u8, &str>::pair();
        let mut parts = split(reply, 4).into_iter();
        parts.next().unwrap().send(Err("first"));
        drop(parts.next());
        parts.next().unwrap().send(Err("third"));
        assert_eq!(poll(&mut receiver), None);
        let mut last = parts.next().unwrap();
        let more = last.split();
        drop(last);
        assert_eq!(
            poll(&mut receiver),
            None,
            "a part that was split further counts"
        );
        more.send(Err("last"));
        assert_eq!(poll(&mut receiver), Some(Err(AskError::Handler("last"))));

        let (reply, mut receiver) = Reply::<u8, &str>::pair();
        let mut parts = split(reply, 2).into_iter();
        parts.next().unwrap().send(Err("first"));
        drop(parts);
        assert_eq!(
            poll(&mut receiver),
            Some(Err(AskError::NoReply)),
            "the last failure"
        );
    }

    /// Returns an observer's view of a reply.
    fn look<T: Send + 'static, E: Send + 'static>(
        reply: &mut Reply<T, E>,
    ) -> Option<Arc<dyn Whole>> {
        let _during = During::set(&COUNTS, false);
        drop(reply.split());
        WHOLE.take()
    }

    #[test]
    fn observer_is_not_awaited_but_can_complete_the_reply() {
        let (mut reply, mut receiver) = Reply::<u8, &str>::pair();
        let whole = look(&mut reply).expect("somebody asked");
        assert!(!whole.is_over());
        let other = reply.split();
        assert!(WHOLE.take().is_none(), "a part that counts shows nothing");
        reply.send(Err("first"));
        assert_eq!(poll(&mut receiver), None);
        other.send(Err("last"));
        let told = Some(Err(AskError::Handler("last")));
        assert_eq!(poll(&mut receiver), told, "all who count have failed");
        assert!(whole.is_over());

        let (mut reply, mut receiver) = Reply::<u8, &str>::pair();
        let other = reply.split();
        let whole = look(&mut reply).expect("somebody asked");
        assert_eq!(poll(&mut receiver), None, "one that looks on says nothing");
        whole.end(AskFault::Timeout);
        assert_eq!(poll(&mut receiver), Some(Err(AskError::Timeout)));
        other.send(Ok(1));
        let again = look(&mut reply).expect("somebody asked");
        assert!(again.is_over(), "it has its answer");
    }

    #[test]
    fn observer_sees_whether_caller_waits() {
        assert!(look(&mut Reply::<u8, ()>::none()).is_none());
        let (mut asked, receiver) = Reply::<u8, ()>::pair();
        let whole = look(&mut asked).expect("somebody asked");
        assert!(!whole.is_over());
        drop(receiver);
        assert!(whole.is_over(), "the ask was given up");
    }

    #[test]
    fn reply_triggers_cancel_signal() {
        let (mut reply, _receiver) = Reply::<u8, ()>::pair();
        let other = reply.split();
        let whole = look(&mut reply).expect("somebody asked");
        let mut fired = std::pin::pin!(whole.cancel_signal().fired());
        let mut cx = Context::from_waker(Waker::noop());
        assert!(fired.as_mut().poll(&mut cx).is_pending());
        reply.send(Err(()));
        assert!(fired.as_mut().poll(&mut cx).is_pending());
        other.send(Ok(1));
        assert!(fired.as_mut().poll(&mut cx).is_ready());
    }

    #[test]
    fn dropped_ask_triggers_installed_cancel_signal() {
        let (mut reply, mut receiver) = Reply::<u8, ()>::pair();
        let whole = look(&mut reply).expect("somebody asked");
        assert!(!whole.listen(), "nobody has looked for the answer yet");
        let mut cx = Context::from_waker(Waker::noop());
        for _ in 0..3 {
            assert_eq!(poll(&mut receiver), None);
            let mut fired = std::pin::pin!(whole.cancel_signal().fired());
            fired.as_mut().enable();
            assert!(whole.listen() && whole.listen());
            assert!(fired.as_mut().poll(&mut cx).is_pending());
            // Polling again replaces the caller's waker.
            assert_eq!(poll(&mut receiver), None);
            assert!(fired.as_mut().poll(&mut cx).is_ready());
            assert!(!whole.is_over());
        }
        let mut fired = std::pin::pin!(whole.cancel_signal().fired());
        fired.as_mut().enable();
        assert!(whole.listen());
        drop(receiver);
        assert!(fired.as_mut().poll(&mut cx).is_ready() && whole.is_over());
        assert!(!whole.listen(), "nobody is left to listen to");
    }

    #[test]
    fn caller_is_woken_through_cancel_signal() {
        struct Woken(AtomicUsize);
        impl std::task::Wake for Woken {
            fn wake(self: Arc<Self>) {
                self.0.fetch_add(1, Ordering::Relaxed);
            }
        }
        let woken = Arc::new(Woken(AtomicUsize::new(0)));
        let waker = Waker::from(Arc::clone(&woken));
        let (mut reply, mut receiver) = Reply::<u8, ()>::pair();
        let whole = look(&mut reply).expect("somebody asked");
        let pinned = std::pin::Pin::new(&mut receiver);
        assert!(pinned.poll(&mut Context::from_waker(&waker)).is_pending());
        assert!(whole.listen());
        reply.send(Ok(1));
        assert_eq!(woken.0.load(Ordering::Relaxed), 1);
        assert_eq!(poll(&mut receiver), Some(Ok(1)));
    }

    #[test]
    fn split_tell_expects_no_reply() {
        let mut reply = Reply::<u8, ()>::none();
        let other = reply.split();
        assert!(!reply.is_some() && !other.is_some());
        other.send(Ok(1));
        reply.send(Err(()));
    }

    #[test]
    fn split_port_gets_one_reply() {
        struct Port(Arc<AtomicUsize>);
        impl ReplyPort<usize, ()> for Port {
            fn complete(self: Box<Self>, outcome: Result<usize, AskError<()>>) {
                self.0
                    .fetch_add(outcome.unwrap_or(1_000), Ordering::Relaxed);
            }
        }
        let sum = Arc::new(AtomicUsize::new(0));
        // Enough parts to overflow the stack if they were chained.
        let parts = split(Reply::to_port(Box::new(Port(Arc::clone(&sum)))), 100_000);
        for part in parts {
            assert_eq!(sum.load(Ordering::Relaxed), 0);
            drop(part);
        }
        assert_eq!(sum.load(Ordering::Relaxed), 1_000);
    }

    #[test]
    fn panicking_drop_does_not_block_caller() {
        #[derive(Debug)]
        struct Bomb(bool);
        impl Drop for Bomb {
            fn drop(&mut self) {
                assert!(!self.0, "planned");
            }
        }
        let (reply, mut receiver) = Reply::<u8, Bomb>::pair();
        let mut parts = split(reply, 3).into_iter();
        parts.next().unwrap().send(Err(Bomb(true)));
        let second = parts.next().unwrap();
        let third = parts.next().unwrap();
        let caught = catch_unwind(AssertUnwindSafe(|| second.send(Ok(5))));
        assert!(caught.is_err(), "the failure that was kept back is dropped");
        assert!(
            matches!(poll(&mut receiver), Some(Ok(5))),
            "after the answer was sent"
        );
        let caught = catch_unwind(AssertUnwindSafe(|| third.send(Err(Bomb(true)))));
        assert!(caught.is_err(), "what comes too late is dropped");
        assert_eq!(poll(&mut receiver).map(|_| ()), None);
    }

    #[test]
    fn panics_in_both_port_and_failure_do_not_abort() {
        struct Bomb;
        impl Drop for Bomb {
            fn drop(&mut self) {
                panic!("planned: failure");
            }
        }
        struct Port;
        impl ReplyPort<u8, Bomb> for Port {
            fn complete(self: Box<Self>, outcome: Result<u8, AskError<Bomb>>) {
                assert!(matches!(outcome, Ok(3)));
                panic!("planned: port");
            }
        }
        let mut parts = split(Reply::to_port(Box::new(Port)), 2).into_iter();
        parts.next().unwrap().send(Err(Bomb));
        let last = parts.next().unwrap();
        let caught = catch_unwind(AssertUnwindSafe(|| last.send(Ok(3))));
        assert_eq!(caught.unwrap_err().downcast_ref(), Some(&"planned: port"));
    }

    #[test]
    fn panic_in_one_part_does_not_fail_the_others() {
        let (reply, mut receiver) = Reply::<u8, ()>::pair();
        let mut parts = split(reply, 2).into_iter();
        let first = parts.next().unwrap();
        let second = parts.next().unwrap();
        let caught = catch_unwind(AssertUnwindSafe(move || {
            let _first = first;
            panic!("planned");
        }));
        assert!(caught.is_err());
        assert_eq!(poll(&mut receiver), None);
        second.send(Ok(2));
        assert_eq!(poll(&mut receiver), Some(Ok(2)));
    }

    #[test]
    fn racing_threads_reply_once() {
        let rounds = if cfg!(akt_sanitize) { 200 } else { 2_000 };
        let threads = 4;
        let (outcomes, told) = flume::bounded(64);
        struct Port(flume::Sender<Result<usize, AskError<usize>>>);
        impl ReplyPort<usize, usize> for Port {
            fn complete(self: Box<Self>, outcome: Result<usize, AskError<usize>>) {
                self.0.send(outcome).expect("the test listens");
            }
        }
        let (inboxes, workers): (Vec<_>, Vec<_>) = (0..threads)
            .map(|thread| {
                let (inbox, parts) = flume::bounded::<(Reply<usize, usize>, bool)>(64);
                let work = move || {
                    for (mut part, fails) in parts {
                        let other = part.split();
                        drop(other);
                        part.send(if fails { Err(thread) } else { Ok(thread) });
                    }
                };
                let worker = crate::dispatch::task::spawn_thread("part", work);
                (inbox, worker.expect("a thread starts"))
            })
            .unzip();
        for round in 0..rounds {
            let whole = Reply::to_port(Box::new(Port(outcomes.clone())));
            // Every third round all fail; otherwise one does not.
            let lucky = (round % 3 != 0).then_some(round % threads);
            for (thread, part) in split(whole, threads).into_iter().enumerate() {
                let fails = lucky != Some(thread);
                inboxes[thread].send((part, fails)).expect("it works");
            }
            match (told.recv().expect("an outcome"), lucky) {
                (Ok(thread), Some(lucky)) => assert_eq!(thread, lucky),
                (Err(AskError::Handler(thread)), None) => assert!(thread < threads),
                (outcome, lucky) => panic!("{outcome:?} where {lucky:?} answers"),
            }
        }
        drop(inboxes);
        for worker in workers {
            worker.join().expect("no panic");
        }
        assert!(told.is_empty(), "one answer for each");
    }
}
