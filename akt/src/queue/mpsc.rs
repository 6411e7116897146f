//! The mailbox queue: unbounded, multi-producer and single-consumer.
//!
//! # How it works
//!
//! Messages are stored in a linked list of blocks. The [`AtomicState`] word holds the tail block
//! and its number of claimed slots. A producer claims a slot with a compare-exchange on the word,
//! writes its value and sets the slot's flag. If the tail is full or absent, the producer installs
//! a new block, writes to slot 0 and links the predecessor. The consumer follows the list and
//! accesses the word only to end a turn, so during a backlog it shares only the messages' cache
//! lines with producers.
//!
//! # Length
//!
//! Blocks are numbered sequentially, and the state word holds the tail's number. The consumer
//! publishes its block number and slot index in a separate word. The length is the difference,
//! which is exact unless a push or pop is in progress. After the queue has been empty, numbering
//! continues from the consumer's position. Numbers wrap at 2^16; `laps.rs` accounts for longer
//! queues.
//!
//! # Soundness
//!
//! - A slot is claimed exactly once per use of its block: claiming slot *i* changes the word from
//!   `(block, i)` to `(block, i + 1)`. The block may be freed and become this queue's tail again
//!   between a producer's load and its compare-exchange. This is not an ABA hazard, because an
//!   equal word has the same meaning and the producer has not accessed the block yet.
//! - Each sender's messages stay in order: the word orders its claims, and the consumer reads slots
//!   in claim order.
//! - The consumer frees a block after consuming all slots and seeing `next` (the linking producer's
//!   last access), or in [`MpscQueue::settle`]. There the compare-exchange proves that all claimed
//!   slots are consumed, and prevents further claims in the block.
//! - A producer that installs the first block of an empty queue may have read a stale position and
//!   misnumber the block. This affects only the length, and only until the consumer reaches the
//!   block and adopts its number.
//! - Only the actor's owner accesses `head` and writes `position`. Ownership moves between threads
//!   through the state word (Release to give it up, Acquire to take it) or through a run queue.

use std::ptr::{self, NonNull, with_exposed_provenance_mut};

use super::laps;
use crate::base::sync::{AtomicPtr, Gauge, Ordering, UnsafeCell, spin};
use crate::queue::block::{Block, Slot};
use crate::queue::laps::LAP;
use crate::queue::place::Place;
use crate::queue::state::{AtomicState, DEAD, FILLED_ONE, FLAGS, NOTIFIED, NUMBER_MAX, OPEN, Word};

/// A dequeued message that is still in its slot. Dropping this leaks the message.
///
/// The message is copied only once, from the slot to the handler. A second copy would stall on the
/// stores of the first, which costs more than the rest of the dequeue.
#[must_use]
pub(crate) struct Popped<T>(NonNull<Place<T>>);

#[allow(unsafe_code)]
impl<T> Popped<T> {
    /// The message.
    ///
    /// # Safety
    ///
    /// The caller has owned the actor since this was popped, and has not popped, settled or closed
    /// since.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) unsafe fn peek(&self) -> &T {
        // SAFETY: the block is not freed before the owner's next pop, settle or close.
        let place = unsafe { self.0.as_ref() };
        // SAFETY: a popped slot holds a value until `take` consumes `self`.
        unsafe { place.peek() }
    }

    /// Moves the message out.
    ///
    /// # Safety
    /// As for [`Popped::peek`].
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) unsafe fn take(self) -> T {
        // SAFETY: as in `peek`.
        let place = unsafe { self.0.as_ref() };
        // SAFETY: as in `peek`; `self` is used up.
        unsafe { place.take() }
    }
}

/// The outcome of a successful push.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Push {
    /// The actor was idle, and the caller must schedule it.
    First,
    /// The message was queued, and the caller need not schedule the actor.
    Queued,
    /// Like `Queued`, but the backlog suggests that the actor may be stalled. Returned
    /// periodically.
    Crowded,
}

/// A backlog is reported once per this many blocks.
const CROWD: usize = 4;

/// The outcome of a push that needed a new block.
enum Pushed<T> {
    In(Push),
    /// The queue is closed.
    Closed(T),
    /// Another producer installed a block first.
    Again(T, Word),
}

/// What [`MpscQueue::settle`] did.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Settle {
    /// The actor is idle; the caller no longer owns it.
    Idle,
    /// A system message or wake-up is pending; the caller still owns the actor.
    Nudged,
    /// There are messages, or one is about to appear; the caller still owns the actor.
    Busy,
}

/// A position in the queue that separates earlier messages from later ones.
#[derive(Clone, Copy)]
pub(crate) struct Mark {
    block: usize,
    filled: usize,
}

/// The consumer's block number and count of consumed slots. While the consumer has no block, this
/// is the end of its previous one.
#[derive(Clone, Copy)]
struct Position(usize);

impl Position {
    const INDEX_BITS: u32 = 8;

    fn new(number: usize, index: usize) -> Self {
        Self((number << Self::INDEX_BITS) | index)
    }

    fn number(self) -> usize {
        self.0 >> Self::INDEX_BITS
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn index(self) -> usize {
        self.0 & ((1 << Self::INDEX_BITS) - 1)
    }
}

/// An actor's mailbox queue. All calls must pass the same `AtomicState`.
pub(crate) struct MpscQueue<T> {
    /// Passes the first block of a previously empty queue from a producer to the consumer.
    first: AtomicPtr<Block<T>>,
    /// The consumer's block, if it has one.
    head: UnsafeCell<*mut Block<T>>,
    /// The consumer's [`Position`].
    position: Gauge,
}

// SAFETY: values move from producers to the consumer, so `T: Send` is enough; `head` is guarded by
// ownership.
#[allow(unsafe_code)]
unsafe impl<T: Send> Send for MpscQueue<T> {}
// SAFETY: as above.
#[allow(unsafe_code)]
unsafe impl<T: Send> Sync for MpscQueue<T> {}

#[allow(unsafe_code)]
impl<T> MpscQueue<T> {
    pub(crate) fn new() -> Self {
        Self {
            first: AtomicPtr::new(ptr::null_mut()),
            head: UnsafeCell::new(ptr::null_mut()),
            position: Gauge::new(Position::new(0, Block::<T>::CAPACITY).0),
        }
    }

    /// The consumer's block. Loom checks here that one owner's access happens after the other's.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn head(&self) -> *mut *mut Block<T> {
        self.head.with_mut(|head| head)
    }

    /// Returns the consumer's position. On other threads it is only a hint.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn position(&self) -> Position {
        Position(self.position.get())
    }

    /// Returns the number of queued messages, including claimed but unpublished slots. Exact unless
    /// a push or pop is in progress.
    pub(crate) fn len(&self, gate: &AtomicState) -> usize {
        let word = Word(gate.word.load(Ordering::Acquire));
        if word.block() == 0 {
            return 0;
        }
        let position = self.position();
        let apparent = word.number().wrapping_sub(position.number()) & NUMBER_MAX;
        let blocks = laps::distance(self.address(), apparent);
        (blocks * Block::<T>::CAPACITY + word.filled()).saturating_sub(position.index())
    }

    fn address(&self) -> usize {
        ptr::from_ref(self).addr()
    }

    /// Returns `true` if every slot claimed in `word` has been consumed.
    ///
    /// # Safety
    ///
    /// The caller must own the actor.
    unsafe fn is_through(&self, word: Word) -> bool {
        // SAFETY: the owner alone touches the head.
        let head = unsafe { *self.head() };
        word.block() == head.expose_provenance()
            && (head.is_null() || word.filled() == self.position().index())
    }

    /// Appends a message, or returns it if the queue is closed.
    ///
    /// The two common cases, an idle actor and a free slot in the tail block, have loop-free fast
    /// paths.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn push(&self, gate: &AtomicState, value: T) -> Result<Push, T> {
        let word = Word(gate.word.load(Ordering::Relaxed));
        if word.0 == 0 {
            return self.push_first(gate, value);
        }
        if word.has(DEAD) || word.block() == 0 || word.filled() == Block::<T>::CAPACITY {
            return self.push_anyway(gate, value);
        }
        // SAFETY: `word` has a block with a free slot.
        match unsafe { Self::claim(gate, word) } {
            Ok(slot) => {
                // SAFETY: just claimed.
                unsafe { slot.write(value) };
                Ok(Push::Queued)
            }
            Err(_) => self.push_anyway(gate, value),
        }
    }

    /// Claims the next slot of the tail block.
    ///
    /// # Safety
    ///
    /// `word` must have a block with a free slot and must not be dead. The caller must write the
    /// slot exactly once.
    #[cfg_attr(not(debug_assertions), inline(always))]
    unsafe fn claim<'a>(gate: &AtomicState, word: Word) -> Result<&'a Slot<T>, Word>
    where
        T: 'a,
    {
        let next = word.0 + FILLED_ONE;
        gate.word
            .compare_exchange_weak(word.0, next, Ordering::AcqRel, Ordering::Relaxed)
            .map_err(Word)?;
        // SAFETY: the claim keeps the block alive until the slot is consumed; the index is in
        // range.
        Ok(unsafe { Block::slot(block_of::<T>(word), word.filled()) })
    }

    /// The fast path of [`MpscQueue::push`] for an actor that appears idle.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn push_first(&self, gate: &AtomicState, value: T) -> Result<Push, T> {
        let fresh = Block::<T>::alloc();
        let number = (self.position().number() + 1) & NUMBER_MAX;
        // SAFETY: the block has not been published.
        unsafe { fresh.as_ref() }.number.set(number);
        let next = Word::new(number, fresh.as_ptr().expose_provenance(), 1, OPEN).0;
        let claimed = gate
            .word
            .compare_exchange(0, next, Ordering::AcqRel, Ordering::Relaxed);
        if claimed.is_err() {
            // SAFETY: as above.
            unsafe { Block::free(fresh) };
            return self.push_anyway(gate, value);
        }
        // SAFETY: our claim keeps the block alive; slot 0 exists in every block.
        let slot = unsafe { Block::slot(fresh, 0) };
        // SAFETY: the compare-exchange claimed slot 0 for us.
        unsafe { slot.write(value) };
        // This is not read until the caller schedules the actor, which publishes it and the block.
        self.first.store(fresh.as_ptr(), Ordering::Relaxed);
        Ok(Push::First)
    }

    /// The general path of [`MpscQueue::push`].
    #[inline(never)]
    fn push_anyway(&self, gate: &AtomicState, mut value: T) -> Result<Push, T> {
        let mut word = Word(gate.word.load(Ordering::Relaxed));
        loop {
            if word.has(DEAD) {
                return Err(value);
            }
            if word.block() == 0 || word.filled() == Block::<T>::CAPACITY {
                match self.push_block(gate, value, word) {
                    Pushed::In(push) => return Ok(push),
                    Pushed::Closed(value) => return Err(value),
                    Pushed::Again(back, now) => {
                        value = back;
                        word = now;
                    }
                }
                continue;
            }
            // SAFETY: `word` has a block with a free slot.
            match unsafe { Self::claim(gate, word) } {
                Ok(slot) => {
                    // SAFETY: just claimed.
                    unsafe { slot.write(value) };
                    return Ok(Push::Queued);
                }
                Err(now) => word = now,
            }
        }
    }

    /// The path of [`MpscQueue::push`] that installs a new tail block.
    fn push_block(&self, gate: &AtomicState, value: T, mut word: Word) -> Pushed<T> {
        let fresh = Block::<T>::alloc();
        if word.block() != 0 {
            // There is a backlog, so the block probably comes from the consumer's thread.
            // SAFETY: the block has not been published.
            unsafe { Block::claim_lines(fresh) };
        }
        let address = fresh.as_ptr().expose_provenance();
        let number = loop {
            let full = word.filled() == Block::<T>::CAPACITY;
            if word.has(DEAD) || (word.block() != 0 && !full) {
                // SAFETY: the block has not been published.
                unsafe { Block::free(fresh) };
                return if word.has(DEAD) {
                    Pushed::Closed(value)
                } else {
                    Pushed::Again(value, word)
                };
            }
            let flags = if word.0 == 0 { OPEN } else { word.0 & FLAGS };
            let last = if word.block() == 0 {
                self.position().number()
            } else {
                word.number()
            };
            let number = (last + 1) & NUMBER_MAX;
            // SAFETY: the block has not been published.
            unsafe { fresh.as_ref() }.number.set(number);
            let next = Word::new(number, address, 1, flags).0;
            match gate
                .word
                .compare_exchange_weak(word.0, next, Ordering::AcqRel, Ordering::Relaxed)
            {
                Ok(_) => break number,
                Err(now) => word = Word(now),
            }
        };
        // SAFETY: our claim keeps the block alive; slot 0 exists in every block.
        let slot = unsafe { Block::slot(fresh, 0) };
        // SAFETY: the compare-exchange claimed slot 0 for us.
        unsafe { slot.write(value) };
        if word.block() == 0 {
            self.first.store(fresh.as_ptr(), Ordering::Release);
        } else {
            if number.is_multiple_of(LAP) {
                laps::begin(self.address());
            }
            // SAFETY: the consumer does not free the predecessor before it has seen this link.
            unsafe { block_of::<T>(word).as_ref() }
                .next
                .store(fresh.as_ptr(), Ordering::Release);
        }
        Pushed::In(if word.0 == 0 {
            Push::First
        } else if word.block() != 0 && word.number().is_multiple_of(CROWD) {
            Push::Crowded
        } else {
            Push::Queued
        })
    }

    /// Dequeues the oldest message. Returns `None` if the queue is empty or the next slot is
    /// claimed but unpublished.
    ///
    /// # Safety
    ///
    /// The caller must own the actor.
    #[inline]
    pub(crate) unsafe fn pop(&self) -> Option<Popped<T>> {
        // SAFETY: the owner alone touches the head.
        let head = unsafe { &mut *self.head() };
        loop {
            let Some(block) = NonNull::new(*head) else {
                let first = NonNull::new(self.first.load(Ordering::Acquire))?;
                self.first.store(ptr::null_mut(), Ordering::Relaxed);
                // SAFETY: a producer put it there, and this owner alone frees it.
                self.move_to(unsafe { first.as_ref() });
                *head = first.as_ptr();
                continue;
            };
            let position = self.position();
            if position.index() < Block::<T>::CAPACITY {
                // SAFETY: the head block is alive, and the index is below the capacity.
                let slot = unsafe { Block::slot(block, position.index()) };
                // SAFETY: we are the consumer, and slots from `index` on are not consumed.
                let place = unsafe { slot.take() }?;
                self.position.set(position.0 + 1);
                return Some(Popped(place));
            }
            // SAFETY: the head block is alive until we free it.
            let next = unsafe { block.as_ref() }.next.load(Ordering::Acquire);
            if next.is_null() {
                return None;
            }
            // SAFETY: every slot is consumed and the linking producer is done, so no access
            // follows.
            unsafe { Block::free(block) };
            // SAFETY: it was linked, and this owner alone frees it.
            let ahead = unsafe { &*next };
            if !ahead.next.load(Ordering::Relaxed).is_null() {
                // Producers have moved past this block, so prefetching does not contend with them.
                // SAFETY: as above.
                unsafe { Block::fetch_lines(NonNull::from(ahead)) };
            }
            if ahead.number.get().is_multiple_of(LAP) {
                laps::end(self.address());
            }
            self.move_to(ahead);
            *head = next;
        }
    }

    /// Moves the consumer to the first slot of `block`.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn move_to(&self, block: &Block<T>) {
        self.position.set(Position::new(block.number.get(), 0).0);
    }

    /// [`MpscQueue::pop`] by value.
    ///
    /// # Safety
    /// The caller owns the actor.
    pub(crate) unsafe fn pop_value(&self) -> Option<T> {
        // SAFETY: as the caller promises.
        let popped = unsafe { self.pop() }?;
        // SAFETY: just popped.
        Some(unsafe { popped.take() })
    }

    /// Ends a turn, making the actor idle if nothing is pending. Frees the last block, so an idle
    /// actor holds none.
    ///
    /// # Safety
    ///
    /// The caller must own the actor, and loses ownership if the result is [`Settle::Idle`].
    pub(crate) unsafe fn settle(&self, gate: &AtomicState) -> Settle {
        // SAFETY: the owner alone touches the head. The reference ends before the ownership does.
        let head = unsafe { &mut *self.head() };
        let block = *head;
        let position = self.position();
        let expected = if block.is_null() {
            Word::new(0, 0, 0, OPEN)
        } else {
            let address = block.expose_provenance();
            Word::new(position.number(), address, position.index(), OPEN)
        };
        // Clear the head before the state becomes idle: the next owner may start immediately.
        *head = ptr::null_mut();
        self.leave_block(position);
        match gate
            .word
            .compare_exchange(expected.0, 0, Ordering::AcqRel, Ordering::Acquire)
        {
            Ok(_) => {
                if let Some(block) = NonNull::new(block) {
                    // SAFETY: all claimed slots are consumed, and the state word no longer points
                    // to this block.
                    unsafe { Block::free(block) };
                }
                Settle::Idle
            }
            Err(now) => {
                *head = block;
                self.position.set(position.0);
                if Word(now).has(NOTIFIED) {
                    Settle::Nudged
                } else {
                    Settle::Busy
                }
            }
        }
    }

    /// Returns `true` if no message is queued or being pushed.
    ///
    /// # Safety
    ///
    /// The caller must own the actor.
    pub(crate) unsafe fn is_empty(&self, gate: &AtomicState) -> bool {
        let word = Word(gate.word.load(Ordering::Acquire));
        // A block that was not taken yet holds a message.
        // SAFETY: as the caller promises.
        unsafe { self.is_through(word) }
    }

    /// The consumer has no block any more.
    fn leave_block(&self, position: Position) {
        let end = Position::new(position.number(), Block::<T>::CAPACITY);
        self.position.set(end.0);
    }

    /// Returns the current end of the queue.
    pub(crate) fn end(&self, gate: &AtomicState) -> Mark {
        let word = Word(gate.word.load(Ordering::Acquire));
        Mark {
            block: word.block(),
            filled: word.filled(),
        }
    }

    /// Returns `true` if all messages before `mark` have been dequeued.
    ///
    /// Call this before every [`MpscQueue::pop`] from taking the mark until it first returns
    /// `true`, and do not settle meanwhile. Later results are unreliable, because the head moves on
    /// and blocks are reused.
    ///
    /// # Safety
    ///
    /// The caller must own the actor.
    pub(crate) unsafe fn is_past(&self, mark: Mark) -> bool {
        // SAFETY: the owner alone touches the head.
        let head = unsafe { *self.head() };
        mark.block == 0 || (head.addr() == mark.block && self.position().index() >= mark.filled)
    }

    /// Closes the queue permanently and passes the remaining messages to `leftover`, oldest first.
    /// Waits for claimed slots to be published. Later pushes fail.
    ///
    /// If `leftover` panics, the remaining messages are dropped with the queue.
    ///
    /// # Safety
    ///
    /// The caller must own the actor, and retains ownership.
    pub(crate) unsafe fn close(&self, gate: &AtomicState, mut leftover: impl FnMut(T)) {
        let last = Word(gate.word.swap(DEAD, Ordering::AcqRel));
        let mut step = 0;
        loop {
            // SAFETY: the caller owns the actor.
            match unsafe { self.pop_value() } {
                Some(value) => leftover(value),
                None => {
                    // SAFETY: as above.
                    if unsafe { self.is_through(last) } {
                        // SAFETY: the owner alone touches the head.
                        let head = unsafe { &mut *self.head() };
                        if let Some(block) = NonNull::new(*head) {
                            *head = ptr::null_mut();
                            self.leave_block(self.position());
                            // SAFETY: every claimed slot is consumed, and DEAD forbids further
                            // claims.
                            unsafe { Block::free(block) };
                        }
                        return;
                    }
                    spin(&mut step);
                }
            }
        }
    }
}

impl<T> Drop for MpscQueue<T> {
    #[allow(unsafe_code)]
    fn drop(&mut self) {
        // All producers are done, so the remaining messages are readable without waiting.
        // SAFETY: `&mut self` implies ownership.
        while let Some(value) = unsafe { self.pop_value() } {
            drop(value);
        }
        // SAFETY: as above.
        if let Some(block) = NonNull::new(unsafe { *self.head() }) {
            // SAFETY: every published slot is consumed, and nobody else can reach the block.
            unsafe { Block::free(block) };
        }
    }
}

fn block_of<T>(word: Word) -> NonNull<Block<T>> {
    let Some(block) = NonNull::new(with_exposed_provenance_mut(word.block())) else {
        unreachable!("invariant: the caller saw a block in the word")
    };
    block
}
