//! Tracks the holder of an unsent reply, so that a wait-for edge counts only while the callee holds
//! it.
//!
//! The same atomic records that the ask failed with a deadlock error and its message must be
//! dropped.

use std::cell::Cell;

use crate::actor::cell::current;
use crate::actor::reply::{Receiver, Reply};
use crate::base::sync::{AtomicU32, Ordering};

/// The holder of a reply, relative to the callee.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Holder(u32);

/// A flag stored with the [`Holder`], set when an actor awaits the reply.
const AWAITED: u32 = 1 << 31;

/// A transfer of a reply to a new holder.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Handover {
    /// It is given to the handler of its message.
    To(Holder),
    /// That handler puts it into a message to its own actor.
    Back(Holder),
    /// It leaves the callee.
    Away,
    /// A handler puts it into a message to another actor.
    Forwarded,
    /// The holder is unchanged, but the callee is on another node. See `deadlock::remote`.
    #[cfg(feature = "remote")]
    Remote,
}

thread_local! {
    /// The handover that the current wake reports, or `None` for an ordinary wake.
    static TOLD: Cell<Option<Handover>> = const { Cell::new(None) };
}

impl Holder {
    /// The reply is in a queued message, or its handler has no access to it.
    pub(crate) const MESSAGE: Self = Self(0);
    /// The holder is unknown.
    const OTHERS: Self = Self(AWAITED - 1);

    /// The ask failed with a deadlock error.
    const REFUSED: Self = Self(AWAITED - 2);
    /// A handler has forwarded the ask, and the holder is unknown.
    const FORWARDED: Self = Self(AWAITED - 3);

    /// Identifies the handler of `actor`'s message number `message`, for as long as it runs.
    fn handler(actor: u64, message: u64) -> Self {
        // Hashes collide about once in two billion, which makes a stale edge count as live.
        let mixed = (actor ^ message.rotate_left(32)).wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32;
        let mark = mixed % u64::from(Self::FORWARDED.0 - 1) + 1;
        Self(u32::try_from(mark).unwrap_or(Self::OTHERS.0))
    }

    /// Returns `true` if the callee `actor` holds the reply while handling `message` (`None` if
    /// idle).
    pub(crate) fn is(self, actor: u64, message: Option<u64>) -> bool {
        self == Self::MESSAGE
            || message.is_some_and(|message| self == Self::handler(actor, message))
    }

    /// Returns the holder after `handover`.
    pub(crate) fn after(self, handover: Handover) -> Self {
        match handover {
            Handover::Forwarded => Self::FORWARDED,
            #[cfg(feature = "remote")]
            Handover::Remote => self,
            // A reply that has left the callee is no longer tracked, even if it returns.
            _ if self == Self::OTHERS || self == Self::FORWARDED => self,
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
        own.map_or(Self::Forwarded, |own| {
            Self::Back(Holder::handler(own.uid(), own.processed()))
        })
    }

    /// The handover that the current wake reports, or `None` for an ordinary wake.
    pub(crate) fn told() -> Option<Self> {
        TOLD.get()
    }

    /// Runs `call`, which wakes a waker, with this handover visible to it.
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

/// The reply's holder and the `AWAITED` flag. They share one atomic, so when a handover races with
/// an actor starting to wait, one sees the other.
pub(super) struct Held(AtomicU32);

impl Held {
    pub(super) fn is_forwarded(&self) -> bool {
        self.0.load(Ordering::Relaxed) & !AWAITED == Holder::FORWARDED.0
    }

    pub(super) fn new() -> Self {
        Self(AtomicU32::new(Holder::MESSAGE.0))
    }

    /// Records a handover. Returns `true` if a waiting actor must be notified.
    pub(super) fn passes(&self, handover: Handover) -> bool {
        let mut before = self.0.load(Ordering::Relaxed);
        loop {
            let awaited = before & AWAITED;
            let after = awaited | Holder(before & !AWAITED).after(handover).0;
            let success = Ordering::AcqRel;
            let failure = Ordering::Relaxed;
            match self.0.compare_exchange(before, after, success, failure) {
                Ok(_) => return awaited != 0,
                Err(now) => before = now,
            }
        }
    }

    /// Subscribes to handovers and returns the current holder.
    pub(super) fn await_handover(&self) -> Holder {
        Holder(self.0.fetch_or(AWAITED, Ordering::AcqRel) & !AWAITED)
    }
}

impl<T, E> Reply<T, E> {
    /// Returns `true` if the ask failed with a deadlock error. See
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
    /// Returns the current holder. Later handovers are [reported](Handover::told) to the most
    /// recent waker. Call this only after a poll returned `Pending`.
    pub(crate) fn await_handover(&self) -> Holder {
        self.held().map_or(Holder::MESSAGE, Held::await_handover)
    }

    /// Closes the receiver after a deadlock, and marks the reply so that the callee drops the
    /// message.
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
    fn callee_holds_reply_until_handler_returns_or_forwards_it() {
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
