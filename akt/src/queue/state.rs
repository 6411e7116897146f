//! The state word: the mailbox tail and the actor's scheduling state in one atomic.
//!
//! ```text
//!  63       48 47                    9 8      4 3     0
//! ┌───────────┬───────────────────────┬────────┬───────┐
//! │ number of │ address of tail block │ filled │ flags │
//! │ the block │                       │        │       │
//! └───────────┴───────────────────────┴────────┴───────┘
//! ```
//!
//! Blocks are aligned to 512 bytes, which frees the low 9 bits. User addresses are below 2^48 on
//! supported targets, which frees the high 16. `filled` counts the claimed slots of the tail block.
//! The block's sequence number, modulo 2^16, is used to compute the queue length.
//!
//! | Flag | Meaning |
//! |---|---|
//! | `OPEN` | The actor is scheduled or running, so a thread owns it or will |
//! | `NOTIFIED` | A system message or wake-up is pending; without `OPEN`, it also means scheduled |
//! | `SUSPENDED` | The actor awaits a future and has no owner; messages do not schedule it |
//! | `DEAD` | The mailbox is permanently closed |
//!
//! The word is 0 when the actor is idle with an empty mailbox. A single compare-exchange both
//! enqueues to an idle actor and wins the right to schedule it, so no wake-up can be lost in
//! between.
//!
//! ```text
//!            push / nudge                 begin
//!   idle(0) ─────────────▶ scheduled ─────────────▶ running ──┬── settle ─▶ idle
//!                              ▲                              ├── suspend ▶ suspended
//!                              └──────── budget spent ────────┤
//!                                                             └── close ──▶ dead
//!   suspended ── nudge ─▶ scheduled
//! ```

use crate::base::sync::{AtomicUsize, Ordering};

#[cfg(not(target_pointer_width = "64"))]
compile_error!("akt needs a 64-bit target: a mailbox keeps a count in the high bits of an address");

pub(super) const OPEN: usize = 1;
pub(super) const NOTIFIED: usize = 2;
pub(super) const SUSPENDED: usize = 4;
pub(super) const DEAD: usize = 8;
pub(super) const FLAGS: usize = 15;

const FILLED_SHIFT: u32 = 4;
/// One more slot claimed.
pub(super) const FILLED_ONE: usize = 1 << FILLED_SHIFT;
/// The maximum number of slots per block, limited by the five-bit counter.
pub(super) const FILLED_MAX: usize = 31;
/// Blocks are aligned to this, which leaves the low bits of their address to count and flags.
pub(super) const BLOCK_ALIGN: usize = 512;
/// The width of a block address. The bits above it hold the block number.
pub(super) const ADDRESS_BITS: u32 = 48;
/// The largest number of a block; the next one is 0.
pub(super) const NUMBER_MAX: usize = usize::MAX >> ADDRESS_BITS;
/// The mask for the address bits.
const ADDRESS: usize = (1 << ADDRESS_BITS) - BLOCK_ALIGN;

/// A snapshot of the state word.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Word(pub(super) usize);

impl Word {
    pub(super) fn new(number: usize, block: usize, filled: usize, flags: usize) -> Self {
        debug_assert!(block & !ADDRESS == 0 && filled <= FILLED_MAX && flags <= FLAGS);
        debug_assert!(number <= NUMBER_MAX && (block != 0 || number == 0));
        Self((number << ADDRESS_BITS) | block | (filled << FILLED_SHIFT) | flags)
    }

    pub(super) fn block(self) -> usize {
        self.0 & ADDRESS
    }

    /// The number of the tail block; 0 if there is none.
    pub(super) fn number(self) -> usize {
        self.0 >> ADDRESS_BITS
    }

    pub(super) fn filled(self) -> usize {
        (self.0 >> FILLED_SHIFT) & FILLED_MAX
    }

    pub(super) fn has(self, flags: usize) -> bool {
        self.0 & flags != 0
    }
}

/// An actor's state word.
///
/// Only the thread that owns the actor may call [`AtomicState::begin`] and
/// [`AtomicState::suspend`]. The methods are safe because they do not access the memory that the
/// word guards.
pub(crate) struct AtomicState {
    pub(super) word: AtomicUsize,
}

impl AtomicState {
    /// An idle actor with an empty mailbox.
    pub(crate) fn new() -> Self {
        Self {
            word: AtomicUsize::new(0),
        }
    }

    /// Creates the state of an actor that its spawner owns and will schedule, so pushes only
    /// enqueue.
    pub(crate) fn new_open() -> Self {
        Self {
            word: AtomicUsize::new(OPEN),
        }
    }

    /// Flags a pending system message or wake-up. Returns `true` if the caller must schedule the
    /// actor.
    ///
    /// The caller's earlier writes are visible to the owner after [`AtomicState::begin`].
    #[must_use = "the actor never runs unless the caller schedules it when required"]
    pub(crate) fn notify(&self) -> bool {
        let before = Word(self.word.fetch_or(NOTIFIED, Ordering::AcqRel));
        !before.has(OPEN | NOTIFIED | DEAD)
    }

    /// Whether the actor is idle with an empty mailbox: a hint, except for its owner.
    pub(crate) fn is_idle(&self) -> bool {
        self.word.load(Ordering::Acquire) == 0
    }

    /// Returns a hint: `Some(true)` if the actor has a pending future, `Some(false)` if it is idle
    /// or was only woken, and `None` if it is scheduled or running.
    pub(crate) fn is_busy(&self) -> Option<bool> {
        let word = Word(self.word.load(Ordering::Acquire));
        (!word.has(OPEN)).then(|| word.has(SUSPENDED))
    }

    /// Returns `true` if the mailbox is permanently closed.
    pub(crate) fn is_dead(&self) -> bool {
        Word(self.word.load(Ordering::Acquire)).has(DEAD)
    }

    /// Begins a turn by taking ownership. Clears `NOTIFIED` and `SUSPENDED`, and returns `true` if
    /// either was set.
    #[inline]
    pub(crate) fn begin(&self) -> bool {
        let mut word = self.word.load(Ordering::Acquire);
        if !Word(word).has(NOTIFIED | SUSPENDED) {
            debug_assert!(
                Word(word).has(OPEN),
                "a turn begins on an actor that is scheduled"
            );
            return false;
        }
        loop {
            let next = (word | OPEN) & !(NOTIFIED | SUSPENDED);
            match self
                .word
                .compare_exchange_weak(word, next, Ordering::AcqRel, Ordering::Acquire)
            {
                Ok(_) => return true,
                Err(now) => word = now,
            }
        }
    }

    /// Releases ownership until the next nudge; messages do not schedule the actor meanwhile.
    /// Returns `false` if a nudge is pending, in which case the caller still owns the actor and
    /// must poll again.
    #[must_use = "false means that the caller still owns the actor"]
    pub(crate) fn suspend(&self) -> bool {
        let mut word = self.word.load(Ordering::Acquire);
        loop {
            if Word(word).has(NOTIFIED) {
                return false;
            }
            let next = (word & !OPEN) | SUSPENDED;
            match self
                .word
                .compare_exchange_weak(word, next, Ordering::AcqRel, Ordering::Acquire)
            {
                Ok(_) => return true,
                Err(now) => word = now,
            }
        }
    }
}
