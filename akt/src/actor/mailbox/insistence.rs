//! Gets a message into a full mailbox, if its sender has already been told that the message is accepted.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

/// What a `send` does about a full mailbox. Each level includes the earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Insistence {
    /// It follows the mailbox's policy.
    None,
    /// It also waits for a built-in mailbox that would return the message.
    Waits,
    /// It enters the mailbox, on any node, because the recipient may be waiting for the sender.
    Exceeds,
}

thread_local! {
    /// References of any kind, some of them the user's, stand between a sender and the mailbox that it waits for.
    static CURRENT: Cell<Insistence> = const { Cell::new(Insistence::None) };
}

impl Insistence {
    fn current() -> Self {
        CURRENT.get()
    }

    /// Applies to the send that `poll` polls.
    pub(crate) fn apply<R>(self, poll: impl FnOnce() -> R) -> R {
        struct Restore(Insistence);

        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0);
            }
        }

        let _restore = Restore(CURRENT.replace(self));
        poll()
    }
}

/// Returns `true` if the message that is being sent must not be dropped for lack of capacity.
pub(crate) fn is_insistent() -> bool {
    Insistence::current() >= Insistence::Waits
}

/// Returns `true` if the message that is being sent must not wait for its recipient.
pub(crate) fn exceeds_capacity() -> bool {
    Insistence::current() == Insistence::Exceeds
}

/// Waits for `capacity`, but returns early if the send begins to [exceed](exceeds_capacity) it.
pub(crate) async fn unless_exceeding(capacity: impl Future<Output = ()>) {
    let was_exceeding = exceeds_capacity();
    let mut capacity = pin!(capacity);
    poll_fn(|cx| {
        if exceeds_capacity() && !was_exceeding {
            return Poll::Ready(());
        }
        capacity.as_mut().poll(cx)
    })
    .await;
}
