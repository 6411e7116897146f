//! The state machine of one grain on this node.
//!
//! ```text
//!   Empty ──▶ Active, Fed ──▶ Ending ──▶ Removed
//!     │          ▲   ▲          │ │         ▲
//!     │          │   └──────────┘ │         │ forwarded or rejected
//!     └───────▶ Held ◀────────────┘         │
//!                └──────────────────────────┘
//! ```
//!
//! One lock per grain ensures that an activation has ended before the next one starts, and that
//! messages keep their order meanwhile. The slot is *held* while messages wait but this node may
//! not activate the grain.
//!
//! A new activation receives the backlog in batches, and the slot is *fed* until the backlog is
//! empty. Moving the whole backlog into each mailbox would take quadratic time for a grain that
//! stops after every few messages.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use parking_lot::Mutex;

use crate::base::limits::{GRAIN_HANDOFF_WAITING, GRAIN_WAITING};

/// The batch size for feeding a new activation. Two turns' worth keeps refills infrequent.
pub(in crate::grain) const PORTION: usize = 64;

/// Accepts messages until it stops.
pub(in crate::grain) trait Activation<M>: Clone {
    /// The reason a running activation rejects a message.
    type Fault;

    /// Returns `true` if this failure to activate means that messages are held, not refused.
    fn holds(fault: &Self::Fault) -> bool;

    /// Returns `true` if the message came via the previous owner, so it precedes held direct ones.
    fn is_forwarded(message: &M) -> bool;

    /// Returns `true` if the sender can be given backpressure.
    fn is_local(message: &M) -> bool;

    /// Delivers a message, or returns it.
    fn offer(&self, message: M) -> Result<(), Refusal<Self::Fault, M>>;

    /// Delivers a previously accepted message regardless of capacity. Returns it if the activation
    /// has stopped.
    fn hand_over(&self, message: M) -> Result<(), M>;
}

/// A rejected message.
#[derive(Debug)]
pub(in crate::grain) enum Refusal<F, M> {
    /// The activation is stopping or has stopped.
    Ended(M),
    /// The activation is running but cannot accept the message now.
    Fault(F, M),
}

/// The outcome of a delivery.
#[derive(Debug)]
#[must_use]
pub(in crate::grain) enum Taken<F, M> {
    /// The activation has it.
    Delivered,
    /// It is the first message of a held slot, which the caller must resolve.
    Held,
    /// The message is queued for the next activation.
    Waiting,
    /// The slot was taken out of the directory: look the grain up again.
    Removed(M),
    /// The message was rejected.
    Refused(F, M),
    /// The backlog is full.
    Full(M),
}

/// The directory entry for one grain.
#[derive(Debug)]
pub(in crate::grain) struct Slot<A, M> {
    state: Mutex<State<A, M>>,
    touched: AtomicBool,
    /// Sweeps since the slot was touched; only the sweep writes it.
    quiet: AtomicU32,
}

#[derive(Debug)]
enum State<A, M> {
    Empty,
    Held(Box<Backlog<M>>),
    Active(A),
    /// The activation is processing the backlog in batches.
    Fed(A, Box<Backlog<M>>),
    /// The activation, if known, is stopping.
    Ending(Option<A>, Box<Backlog<M>>),
    Removed,
}

/// Queued messages, delivered in the order `given_back`, `left`, `since`.
#[derive(Debug)]
struct Backlog<M> {
    /// Messages that the stopping activation accepted but did not handle.
    given_back: VecDeque<M>,
    /// Messages accepted before this activation started.
    left: VecDeque<M>,
    /// Messages received since the activation started or began stopping.
    since: VecDeque<M>,
    /// The messages were held for a handoff, so its larger limit applies.
    was_held: bool,
    /// How many more local messages are accepted, once forwarding has begun. Without this limit, a
    /// fast sender could keep the slot from ever being removed.
    allowance: Option<usize>,
}

impl<M> Default for Backlog<M> {
    fn default() -> Self {
        Self {
            given_back: VecDeque::new(),
            left: VecDeque::new(),
            since: VecDeque::new(),
            was_held: false,
            allowance: None,
        }
    }
}

impl<M> Backlog<M> {
    fn len(&self) -> usize {
        self.given_back.len() + self.left.len() + self.since.len()
    }

    fn is_full(&self, room: usize) -> bool {
        self.len()
            >= if self.was_held {
                GRAIN_HANDOFF_WAITING
            } else {
                room
            }
    }

    fn hold<A: Activation<M>>(&mut self, message: M) {
        self.was_held = true;
        self.allowance = self.allowance.map(|left| left.saturating_sub(1));
        if A::is_forwarded(&message) {
            self.left.push_back(message);
        } else {
            self.since.push_back(message);
        }
    }

    /// Merges the queues in order. A message is moved once after arrival and once per activation
    /// that received it.
    fn into_left(mut self) -> VecDeque<M> {
        if self.left.is_empty() {
            self.left = self.given_back;
        } else {
            for message in self.given_back.into_iter().rev() {
                self.left.push_front(message);
            }
        }
        self.left.append(&mut self.since);
        self.left
    }

    /// Delivers the next batch. Returns `true` if the backlog is now empty.
    fn feed<A: Activation<M>>(&mut self, activation: &A) -> bool {
        debug_assert!(
            self.given_back.is_empty(),
            "returned messages are merged first, or later ones would overtake them"
        );
        for _ in 0..PORTION {
            let Some(message) = self.left.pop_front().or_else(|| self.since.pop_front()) else {
                return true;
            };
            if let Err(message) = activation.hand_over(message) {
                // The activation has stopped and will report that shortly.
                self.left.push_front(message);
                return false;
            }
        }
        self.left.is_empty() && self.since.is_empty()
    }
}

/// What to do after an activation has ended.
#[derive(Debug)]
#[must_use]
pub(in crate::grain) enum Aftermath<F, M> {
    /// The backlog was empty, and the slot is removed.
    Removed,
    /// A new activation has received the first batch of the backlog.
    Activated,
    /// Messages wait, and the slot is held.
    Held,
    /// Reactivation failed, and the slot is removed. Contains the error and the backlog.
    Stranded(F, VecDeque<M>),
}

impl<M, A: Activation<M>> Slot<A, M> {
    /// Creates an empty slot.
    pub(in crate::grain) fn new() -> Self {
        Self {
            state: Mutex::new(State::Empty),
            touched: AtomicBool::new(true),
            quiet: AtomicU32::new(0),
        }
    }

    /// Notes that the grain is in use.
    pub(in crate::grain) fn touch(&self) {
        // Load first to avoid invalidating the cache line on other cores.
        if !self.touched.load(Ordering::Relaxed) {
            self.touched.store(true, Ordering::Relaxed);
        }
    }

    #[cfg(test)]
    fn is_holding(&self) -> bool {
        matches!(
            *self.state.lock(),
            State::Fed(..) | State::Ending(..) | State::Held(_)
        )
    }

    pub(in crate::grain) fn is_running(&self) -> bool {
        matches!(*self.state.lock(), State::Active(_) | State::Fed(..))
    }

    pub(in crate::grain) fn is_removed(&self) -> bool {
        matches!(*self.state.lock(), State::Removed)
    }

    /// Drops the activation and all waiting messages.
    pub(in crate::grain) fn clear(&self) {
        let state = std::mem::replace(&mut *self.state.lock(), State::Removed);
        drop(state);
    }

    /// Takes the oldest held message. If there is none, removes the slot and calls `removed`.
    pub(in crate::grain) fn pop_or_remove(&self, removed: impl FnOnce()) -> Option<M> {
        let mut state = self.state.lock();
        let State::Held(backlog) = &mut *state else {
            return None;
        };
        backlog.allowance.get_or_insert(GRAIN_WAITING);
        let Backlog {
            given_back,
            left,
            since,
            ..
        } = &mut **backlog;
        let message = [given_back, left, since]
            .into_iter()
            .find_map(VecDeque::pop_front);
        if message.is_none() {
            *state = State::Removed;
            removed();
        }
        message
    }

    pub(in crate::grain) fn is_backlog_empty(&self) -> bool {
        match &*self.state.lock() {
            State::Held(backlog) | State::Fed(_, backlog) | State::Ending(_, backlog) => {
                backlog.len() == 0
            }
            State::Empty | State::Active(_) | State::Removed => true,
        }
    }

    /// Returns the number of messages in a held slot, and otherwise 0.
    pub(in crate::grain) fn held(&self) -> usize {
        match &*self.state.lock() {
            State::Held(backlog) => backlog.len(),
            _ => 0,
        }
    }

    /// Passes each held message through `keep`, if `may_change` allows it under the slot's lock. If
    /// no message is left, removes the slot and calls `removed`.
    pub(in crate::grain) fn retain_held(
        &self,
        may_change: impl FnOnce() -> bool,
        mut keep: impl FnMut(M) -> Option<M>,
        removed: impl FnOnce(),
    ) {
        let mut state = self.state.lock();
        let State::Held(backlog) = &mut *state else {
            return;
        };
        if !may_change() {
            return;
        }
        for queue in [
            &mut backlog.given_back,
            &mut backlog.left,
            &mut backlog.since,
        ] {
            for _ in 0..queue.len() {
                let kept = queue.pop_front().and_then(&mut keep);
                queue.extend(kept);
            }
        }
        if backlog.len() == 0 {
            *state = State::Removed;
            removed();
        }
    }

    /// Puts back a message from [`Slot::pop_or_remove`].
    pub(in crate::grain) fn push_front(&self, message: M) {
        let mut state = self.state.lock();
        debug_assert!(
            matches!(*state, State::Held(_)),
            "only the party that took a message can activate or remove a held slot"
        );
        if let State::Held(backlog) = &mut *state {
            backlog.given_back.push_front(message);
        }
    }

    /// Records a sweep and returns the number of sweeps since the grain was last used.
    pub(in crate::grain) fn sweep(&self) -> u32 {
        let quiet = if self.touched.swap(false, Ordering::Relaxed) {
            0
        } else {
            self.quiet.load(Ordering::Relaxed).saturating_add(1)
        };
        self.quiet.store(quiet, Ordering::Relaxed);
        quiet
    }

    /// Delivers a message, calling `activate` if necessary. At most `room` messages are queued.
    ///
    /// If `activate` fails with a fault that holds messages, the message is queued. After any other
    /// failure, the slot is marked removed and the caller must delete it from the directory.
    pub(in crate::grain) fn deliver(
        &self,
        message: M,
        room: usize,
        activate: impl FnOnce() -> Result<A, A::Fault>,
    ) -> Taken<A::Fault, M> {
        self.touch();
        let mut state = self.state.lock();
        if matches!(*state, State::Empty) {
            match activate() {
                Ok(activation) => *state = State::Active(activation),
                Err(fault) if A::holds(&fault) => {
                    let mut backlog: Box<Backlog<M>> = Box::default();
                    backlog.hold::<A>(message);
                    *state = State::Held(backlog);
                    return Taken::Held;
                }
                Err(fault) => {
                    *state = State::Removed;
                    return Taken::Refused(fault, message);
                }
            }
        }
        match &mut *state {
            State::Empty | State::Removed => Taken::Removed(message),
            State::Held(backlog)
                if backlog.is_full(room)
                    || (backlog.allowance == Some(0) && A::is_local(&message)) =>
            {
                Taken::Full(message)
            }
            State::Held(backlog) => {
                backlog.hold::<A>(message);
                Taken::Waiting
            }
            State::Fed(_, backlog) | State::Ending(_, backlog) if backlog.is_full(room) => {
                Taken::Full(message)
            }
            State::Fed(_, backlog) | State::Ending(_, backlog) => {
                backlog.since.push_back(message);
                Taken::Waiting
            }
            State::Active(activation) => match activation.offer(message) {
                Ok(()) => Taken::Delivered,
                Err(Refusal::Fault(fault, message)) => Taken::Refused(fault, message),
                Err(Refusal::Ended(message)) => {
                    // The activation stopped on its own and will report that shortly.
                    Self::backlog(&mut state).since.push_back(message);
                    Taken::Waiting
                }
            },
        }
    }

    /// Calls `deliver` under the lock if an activation takes messages directly. Otherwise, or if that
    /// activation has ended, the message must go through [`Slot::deliver`].
    #[inline]
    pub(in crate::grain) fn deliver_if_active<R>(
        &self,
        deliver: impl FnOnce(&A) -> R,
    ) -> Option<R> {
        self.touch();
        match &*self.state.lock() {
            State::Active(activation) => Some(deliver(activation)),
            _ => None,
        }
    }

    /// Starts queuing messages and returns the activation, which the caller must stop. Returns
    /// `None` if there is none or it is already stopping.
    #[must_use]
    pub(in crate::grain) fn close(&self) -> Option<A> {
        let mut state = self.state.lock();
        let (State::Active(activation) | State::Fed(activation, _)) = &*state else {
            return None;
        };
        let activation = activation.clone();
        Self::backlog(&mut state);
        Some(activation)
    }

    /// Like [`Slot::close`], but also returns an activation that is already stopping, so that the
    /// caller can force it to stop.
    #[must_use]
    pub(in crate::grain) fn end(&self) -> Option<A> {
        self.close().or_else(|| match &*self.state.lock() {
            State::Ending(activation, _) => activation.clone(),
            _ => None,
        })
    }

    /// Whether fewer than `room` messages wait.
    pub(in crate::grain) fn has_capacity(&self, room: usize) -> bool {
        match &*self.state.lock() {
            State::Fed(_, backlog) | State::Ending(_, backlog) => !backlog.is_full(room),
            State::Held(backlog) => !backlog.is_full(room) && backlog.allowance != Some(0),
            State::Empty | State::Active(_) | State::Removed => true,
        }
    }

    /// Saves a message that the stopping activation did not handle for the next activation.
    pub(in crate::grain) fn inherit(&self, message: M) {
        let mut state = self.state.lock();
        debug_assert!(
            !matches!(*state, State::Empty | State::Held(_)),
            "an activation returns its messages before it reports its end"
        );
        Self::backlog(&mut state).given_back.push_back(message);
    }

    /// Takes the backlog of a failed activation, to be treated like its mailbox. Later messages are
    /// queued for the next activation.
    pub(in crate::grain) fn abandon(&self) -> VecDeque<M> {
        let mut state = self.state.lock();
        let State::Fed(_, backlog) = &mut *state else {
            return VecDeque::new();
        };
        let backlog = std::mem::take(backlog);
        Self::backlog(&mut state);
        drop(state);
        backlog.into_left()
    }

    /// Delivers the next batch. If messages remain, `mark` arranges another call after that batch.
    /// Returns `true` if the backlog dropped below its capacity, `room`.
    pub(in crate::grain) fn feed(&self, room: usize, mark: impl FnOnce(&A)) -> bool {
        self.touch();
        let mut state = self.state.lock();
        let State::Fed(activation, backlog) = &mut *state else {
            return false;
        };
        let was_full = backlog.is_full(room);
        if backlog.feed(activation) {
            *state = State::Active(activation.clone());
            return true;
        }
        debug_assert!(
            backlog.len() > 0,
            "a slot is fed only until its backlog is empty"
        );
        mark(activation);
        was_full && !backlog.is_full(room)
    }

    /// Returns the backlog, creating it if necessary.
    fn backlog(state: &mut State<A, M>) -> &mut Backlog<M> {
        if !matches!(state, State::Ending(..)) {
            *state = match std::mem::replace(state, State::Removed) {
                State::Fed(activation, backlog) => State::Ending(Some(activation), backlog),
                State::Active(activation) => State::Ending(Some(activation), Box::default()),
                State::Held(backlog) => State::Ending(None, backlog),
                State::Empty | State::Ending(..) | State::Removed => {
                    State::Ending(None, Box::default())
                }
            };
        }
        match state {
            State::Ending(_, backlog) => backlog,
            _ => {
                unreachable!("invariant: the state was set above")
            }
        }
    }

    /// The activation, if there is one that takes messages directly.
    pub(in crate::grain) fn active(&self) -> Option<A> {
        match &*self.state.lock() {
            State::Active(activation) => Some(activation.clone()),
            _ => None,
        }
    }

    /// Handles the termination of an activation, and starts a new one if there is a backlog.
    ///
    /// If more than one batch is queued, `mark` arranges a call to [`Slot::feed`] after the first.
    /// `removed` runs under the slot's lock, so a removed slot does not linger in the directory.
    pub(in crate::grain) fn ended(
        &self,
        activate: impl FnOnce() -> Result<A, A::Fault>,
        mark: impl FnOnce(&A),
        removed: impl FnOnce(),
    ) -> Aftermath<A::Fault, M> {
        let mut state = self.state.lock();
        debug_assert!(
            !matches!(*state, State::Empty),
            "a slot leaves `Empty` with its first message"
        );
        let mut backlog = match std::mem::replace(&mut *state, State::Removed) {
            State::Fed(_, backlog) | State::Ending(_, backlog) | State::Held(backlog)
                if backlog.len() > 0 =>
            {
                backlog
            }
            _ => {
                removed();
                return Aftermath::Removed;
            }
        };
        match activate() {
            Ok(activation) => {
                *backlog = Backlog {
                    was_held: backlog.was_held,
                    left: std::mem::take(&mut *backlog).into_left(),
                    ..Backlog::default()
                };
                if backlog.feed(&activation) {
                    *state = State::Active(activation);
                } else {
                    mark(&activation);
                    *state = State::Fed(activation, backlog);
                }
                Aftermath::Activated
            }
            Err(fault) if A::holds(&fault) => {
                backlog.was_held = true;
                *state = State::Held(backlog);
                Aftermath::Held
            }
            Err(fault) => {
                removed();
                Aftermath::Stranded(fault, backlog.into_left())
            }
        }
    }
}

#[cfg(test)]
mod tests;
