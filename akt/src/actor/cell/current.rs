//! Which actor runs on this thread, for whom, and by whom is sent what it sends.
//!
//! # Soundness
//!
//! `ACTOR` points to the cell whose turn runs on this thread. It is set for the length of a turn, in which the cell is
//! alive, and reset when the turn ends, also by unwinding.
//!
//! `ASKED` points to a reply that is borrowed for as long as it is set: for the length of one call, also by unwinding.

use std::cell::{Cell, RefCell};
use std::ptr::{self, NonNull};
use std::task::Waker;

use crate::actor::call::message_context::is_set;
use crate::actor::cell::{Base, is_waker_of};
use crate::actor::path::ActorPath;
use crate::actor::refs::any::AnyRef;
use crate::actor::reply::Reply;

thread_local! {
    /// The reply of the message whose handler is polled on this thread.
    static ASKED: Cell<Option<Asked>> = const { Cell::new(None) };
    static ACTOR: Cell<*const Base> = const { Cell::new(ptr::null()) };
    /// On whose behalf something is sent on this thread that is not of the actor itself.
    static UNWRITTEN: Cell<Option<u32>> = const { Cell::new(None) };
    static SENDER: RefCell<Option<Sender>> = const { RefCell::new(None) };
}

/// Counts, in its scope, the letters that were not made on this thread.
struct Unwritten(Option<u32>);

impl Drop for Unwritten {
    fn drop(&mut self) {
        UNWRITTEN.set(self.0);
    }
}

/// Sends something of which no dead letter is made when the mailbox has no room and drops it, or drops another one for
/// it: events that are sent to an actor, which may be dead letters themselves. With how many were not made.
pub(crate) fn without_letters<R>(send: impl FnOnce() -> R) -> (R, u32) {
    let _before = Unwritten(UNWRITTEN.replace(Some(0)));
    let sent = send();
    (sent, UNWRITTEN.get().unwrap_or_default())
}

/// Whether a dead letter is not to be made; it is counted if so.
pub(crate) fn is_unwritten() -> bool {
    let count = UNWRITTEN.get();
    UNWRITTEN.set(count.map(|count| count.saturating_add(1)));
    count.is_some()
}

/// An actor as the sender of a message.
#[derive(Debug, Clone)]
pub(crate) struct Sender {
    uid: u64,
    pub(crate) path: ActorPath,
}

/// What is sent on this thread is sent by that actor, until this is dropped.
pub(crate) struct Acting(Option<Sender>);

impl Sender {
    pub(crate) fn act(self) -> Acting {
        Acting(
            SENDER
                .try_with(|sender| sender.replace(Some(self)))
                .ok()
                .flatten(),
        )
    }
}

impl Drop for Acting {
    fn drop(&mut self) {
        let _ = SENDER.try_with(|sender| sender.replace(self.0.take()));
    }
}

/// Looks at [`SENDER`]. A thread that ends drops its variables in any order, and those of users may send something.
fn written<R>(look: impl FnOnce(&Sender) -> R) -> Option<R> {
    let looked = SENDER.try_with(|sender| sender.borrow().as_ref().map(look));
    looked.ok().flatten()
}

/// The actor by which is sent what is sent on this thread.
pub(crate) fn sender() -> Option<Sender> {
    written(Clone::clone).or_else(|| {
        let (uid, path) = actor().map(|actor| (actor.uid(), actor.path()))?;
        Some(Sender { uid, path })
    })
}

/// The incarnation of [`sender`]; 0 if it is none.
pub(crate) fn sender_uid() -> u64 {
    written(|sender| sender.uid).unwrap_or_else(uid)
}

/// The turn of an actor on this thread. When it ends, the actor is the one before: a handler may block on a runtime of
/// its own, on which other actors have their turns.
pub(crate) struct Entered(*const Base);

impl Entered {
    /// Begins the turn of an actor, which is alive for as long as this is.
    pub(crate) fn new(actor: NonNull<Base>) -> Self {
        Self(ACTOR.replace(actor.as_ptr()))
    }
}

impl Drop for Entered {
    fn drop(&mut self) {
        ACTOR.set(self.0);
    }
}

/// A reply of any type, and the actor whose handler will answer by it.
#[derive(Clone, Copy)]
struct Asked {
    actor: *const Base,
    reply: *const (),
    is_abandoned: unsafe fn(*const ()) -> bool,
}

/// Runs a part of a handler, which may [ask](is_abandoned) meanwhile whether somebody waits for `reply`.
pub(crate) fn answering<T, E, R>(reply: &Reply<T, E>, run: impl FnOnce() -> R) -> R {
    struct Reset(Option<Asked>);
    impl Drop for Reset {
        fn drop(&mut self) {
            ASKED.set(self.0);
        }
    }
    /// # Safety
    /// It points to a `Reply<T, E>`.
    #[allow(unsafe_code)]
    unsafe fn look<T, E>(reply: *const ()) -> bool {
        // SAFETY: as the caller promises.
        let reply = unsafe { &*reply.cast::<Reply<T, E>>() };
        reply.is_some() && reply.is_abandoned()
    }
    let asked = Asked {
        actor: ACTOR.get(),
        reply: ptr::from_ref(reply).cast(),
        is_abandoned: look::<T, E>,
    };
    let _reset = Reset(ASKED.replace(Some(asked)));
    run()
}

/// Whether somebody has asked for what a handler of `actor` does on this thread now, and waits no more.
#[allow(unsafe_code)]
pub(crate) fn is_abandoned(actor: NonNull<Base>) -> bool {
    ASKED.get().is_some_and(|asked| {
        // SAFETY: see the head of this file.
        ptr::eq(asked.actor, actor.as_ptr()) && unsafe { (asked.is_abandoned)(asked.reply) }
    })
}

/// Whether what runs on this thread is an actor, or has a context.
#[inline]
pub(crate) fn is_inside() -> bool {
    !ACTOR.get().is_null() || is_set()
}

/// Who polls a future on this thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Poller {
    /// Nobody who is an actor.
    Outsider,
    /// The actor that runs here.
    Actor,
    /// Something in between, such as a runtime inside of a handler.
    Other,
}

/// Who polls with this waker.
pub(crate) fn poller(waker: &Waker) -> Poller {
    let actor = ACTOR.get();
    if actor.is_null() {
        Poller::Outsider
    } else if is_waker_of(waker, actor) {
        Poller::Actor
    } else {
        Poller::Other
    }
}

/// The incarnation of the actor that runs on this thread; 0 outside of actors.
#[allow(unsafe_code)]
pub(crate) fn uid() -> u64 {
    NonNull::new(ACTOR.get().cast_mut())
        // SAFETY: see the head of this file.
        .map_or(0, |base| unsafe { base.as_ref() }.uid)
}

/// 64 random bits of the system whose actor runs on this thread.
pub(crate) fn random() -> Option<u64> {
    actor().map(|actor| actor.base().services().random())
}

/// The actor that runs on this thread.
pub(crate) fn actor() -> Option<AnyRef> {
    NonNull::new(ACTOR.get().cast_mut()).map(AnyRef::borrow)
}
