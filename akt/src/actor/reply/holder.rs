//! Who has a reply that is not answered yet. An actor that waits for the answer is told, so that it counts as one that
//! waits for the actor that it has asked only as long as that one has the reply.
//!
//! The same word says that an asker was refused: it was told that it would wait in a circle, so that its message is for nobody.

use std::cell::Cell;

use crate::actor::cell::current;
use crate::actor::reply::{Receiver, Reply};
use crate::base::sync::{AtomicU32, Ordering};

/// Who has the reply, seen from the actor that was asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Holder(u32);

/// Beside a [`Holder`] in the cell of a reply: an actor waits for the answer.
const AWAITED: u32 = 1 << 31;

/// How a reply changes hands.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Handover {
    /// It is given to the handler of its message.
    To(Holder),
    /// That handler puts it into a message to its own actor.
    Back(Holder),
    /// Somebody else has it from now on.
    Away,
}

thread_local! {
    /// What the waker that is called now is to learn, if it is not that there is an answer.
    static TOLD: Cell<Option<Handover>> = const { Cell::new(None) };
}

impl Holder {
    /// The message: it waits for its handler, or that does not see the reply.
    pub(crate) const MESSAGE: Self = Self(0);
    /// Nobody knows.
    const OTHERS: Self = Self(AWAITED - 1);

    /// Nobody waits any more: the asker was told that there can be no answer.
    const REFUSED: Self = Self(AWAITED - 2);

    /// The handler of message number `message` of `actor`. When it is through, the reply is wherever it has put it.
    fn handler(actor: u64, message: u64) -> Self {
        // Two of them are equal once in two thousand millions, and then somebody counts as waiting who does not.
        let mixed = (actor ^ message.rotate_left(32)).wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32;
        let mark = mixed % u64::from(Self::REFUSED.0 - 1) + 1;
        Self(u32::try_from(mark).unwrap_or(Self::OTHERS.0))
    }

    /// Whether `actor`, which was asked, has the reply while it is at this message, or at none.
    pub(crate) fn is(self, actor: u64, message: Option<u64>) -> bool {
        self == Self::MESSAGE
            || message.is_some_and(|message| self == Self::handler(actor, message))
    }

    /// Who has it after that.
    pub(crate) fn after(self, handover: Handover) -> Self {
        match handover {
            // What was given away may come back, but nobody knows.
            _ if self == Self::OTHERS => Self::OTHERS,
            Handover::To(handler) => handler,
            Handover::Back(handler) if self == handler => Self::MESSAGE,
            Handover::Back(_) | Handover::Away => Self::OTHERS,
        }
    }
}

impl Handover {
    /// To the handler that `actor` runs for message number `message`.
    pub(crate) fn to_handler(actor: u64, message: u64) -> Self {
        Self::To(Holder::handler(actor, message))
    }

    /// Into a message to `target`.
    pub(crate) fn into_message(target: u64) -> Self {
        let own = current::actor().filter(|actor| actor.uid() == target);
        own.map_or(Self::Away, |own| {
            Self::Back(Holder::handler(own.uid(), own.processed()))
        })
    }

    /// What the waker that is called now is to learn, if it is not that there is an answer.
    pub(crate) fn told() -> Option<Self> {
        TOLD.get()
    }

    /// Calls a waker to tell it this.
    pub(super) fn tell(self, call: impl FnOnce()) {
        struct Reset(Option<Handover>);
        impl Drop for Reset {
            fn drop(&mut self) {
                TOLD.set(self.0);
            }
        }
        let _reset = Reset(TOLD.replace(Some(self)));
        call();
    }
}

/// The word of a reply's cell that says who has the reply, and whether an actor wants to know. All changes are of this one
/// word: so of a handover and an actor that begins to wait, one sees the other.
pub(super) struct Held(AtomicU32);

impl Held {
    pub(super) fn new() -> Self {
        Self(AtomicU32::new(Holder::MESSAGE.0))
    }

    /// The reply changes hands; true if an actor is to be told.
    pub(super) fn passes(&self, handover: Handover) -> bool {
        let mut before = self.0.load(Ordering::Relaxed);
        loop {
            let awaited = before & AWAITED;
            let after = awaited | Holder(before & !AWAITED).after(handover).0;
            let (success, failure) = (Ordering::AcqRel, Ordering::Relaxed);
            match self.0.compare_exchange(before, after, success, failure) {
                Ok(_) => return awaited != 0,
                Err(now) => before = now,
            }
        }
    }

    /// An actor waits, and is told of each handover from now on. Who has the reply now.
    pub(super) fn await_handover(&self) -> Holder {
        Holder(self.0.fetch_or(AWAITED, Ordering::AcqRel) & !AWAITED)
    }
}

impl<T, E> Reply<T, E> {
    /// Whether the asker was told that the answer could never come: see
    /// [`Protocol::is_refused`](crate::actor::Protocol::is_refused).
    #[doc(hidden)]
    #[must_use]
    pub fn is_refused(&self) -> bool {
        if let Some(port) = self.port() {
            return port.is_refused();
        }
        self.cell()
            .is_some_and(|cell| cell.held.0.load(Ordering::Acquire) == Holder::REFUSED.0)
    }
}

impl<T, E> Receiver<T, E> {
    /// Who has the reply. From now on each handover is [told](Handover::told) to the waker that this was polled with last,
    /// and to those of later polls; to be called when a poll was pending.
    pub(crate) fn await_handover(&self) -> Holder {
        self.held().map_or(Holder::MESSAGE, Held::await_handover)
    }

    /// Waits no more, since there can be no answer; whoever has the message sees it by the reply.
    pub(crate) fn refuse(&mut self) {
        if let Some(held) = self.held() {
            held.0.store(Holder::REFUSED.0, Ordering::Release);
        }
        self.close();
    }
}

#[cfg(all(test, not(akt_loom)))]
mod tests {
    use super::{Handover, Holder};

    #[test]
    fn a_reply_is_with_the_asked_until_its_handler_is_through_or_gives_it_away() {
        let given = Holder::MESSAGE.after(Handover::to_handler(7, 3));
        assert!(Holder::MESSAGE.is(7, None) && Holder::MESSAGE.is(7, Some(4)));
        assert!(given.is(7, Some(3)));
        assert!(!given.is(7, Some(4)) && !given.is(7, None) && !given.is(8, Some(3)));
        let stashed = given.after(Handover::Back(Holder::handler(7, 3)));
        assert_eq!(stashed, Holder::MESSAGE);
        for away in [Handover::Away, Handover::Back(Holder::handler(8, 3))] {
            let away = given.after(away);
            assert!(!away.is(7, Some(3)));
            assert_eq!(
                away.after(Handover::to_handler(8, 1)),
                away,
                "it stays away"
            );
        }
    }
}
