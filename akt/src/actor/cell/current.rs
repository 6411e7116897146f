//! Thread-local tracking of the current actor, reply and sender.

use std::cell::{Cell, RefCell};

use crate::actor::path::ActorPath;
use crate::actor::refs::any::AnyRef;

pub(crate) use super::raw::current::{
    Poller, actor, answering, ask_log, is_abandoned, is_grain, is_inside, outside, poller, uid,
};

thread_local! {
    /// The number of dead letters suppressed on this thread, or `None` if suppression is off.
    static UNWRITTEN: Cell<Option<u32>> = const { Cell::new(None) };
    static SENDER: RefCell<Option<Sender>> = const { RefCell::new(None) };
}

/// Restores the previous dead-letter suppression state on drop.
struct Unwritten(Option<u32>);

impl Drop for Unwritten {
    fn drop(&mut self) {
        UNWRITTEN.set(self.0);
    }
}

/// Runs `send` with mailbox-overflow dead letters suppressed, and also returns their count. Used to
/// deliver events, which may be dead letters themselves.
pub(crate) fn without_letters<R>(send: impl FnOnce() -> R) -> (R, u32) {
    let _before = Unwritten(UNWRITTEN.replace(Some(0)));
    let sent = send();
    (sent, UNWRITTEN.get().unwrap_or_default())
}

/// Returns `true`, and counts the dead letter, if dead letters are suppressed.
pub(crate) fn is_unwritten() -> bool {
    let count = UNWRITTEN.get();
    UNWRITTEN.set(count.map(|count| count.saturating_add(1)));
    count.is_some()
}

/// An actor as the sender of a message.
#[derive(Debug, Clone)]
pub(crate) struct Sender(AnyRef);

/// Attributes messages sent on this thread to an actor until dropped.
pub(crate) struct Acting(Option<Sender>);

impl Sender {
    pub(crate) fn path(&self) -> ActorPath {
        self.0.path()
    }

    /// Like [`act`](Self::act), but does nothing if messages are already attributed to the actor.
    pub(crate) fn act_unless_running(&self) -> Option<Acting> {
        (sender_uid() != self.0.uid()).then(|| self.clone().act())
    }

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

/// Reads [`SENDER`] if it still exists. Thread-locals are destroyed in any order, and a user's
/// destructor may send messages.
fn written<R>(look: impl FnOnce(&Sender) -> R) -> Option<R> {
    let looked = SENDER.try_with(|sender| sender.borrow().as_ref().map(look));
    looked.ok().flatten()
}

/// Returns the actor to which messages sent on this thread are attributed.
pub(crate) fn sender() -> Option<Sender> {
    written(Clone::clone).or_else(|| actor().map(Sender))
}

/// Returns the incarnation of [`sender`], or 0 if there is none.
pub(crate) fn sender_uid() -> u64 {
    written(|sender| sender.0.uid()).unwrap_or_else(uid)
}

/// 64 random bits of the system whose actor runs on this thread.
pub(crate) fn random() -> Option<u64> {
    actor().map(|actor| actor.base().services().random())
}
