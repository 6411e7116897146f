//! Priority, fair, drop-oldest and custom mailboxes, which use a lock instead of the lock-free
//! queue.
//!
//! Termination and timer signals are queued with the messages, because an actor's termination must
//! not overtake what it sent. Signals use no capacity and are never dropped.

use std::any::Any;
use std::collections::BTreeMap;

use slab::Slab;

use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::services::Services;
use crate::actor::mailbox::custom::{Arguments, MessageInfo};
use crate::actor::mailbox::insistence::exceeds_capacity;
use crate::actor::mailbox::kind::{MailboxKind, Overflow};
use crate::actor::mailbox::order::{CustomOrder, Placed};
use crate::actor::mailbox::preview::{Preview, preview};
use crate::actor::message::Signal;
use crate::base::numbered::give_memory_back;
use crate::base::sync::Mutex;
use crate::base::sync::wide::{AtomicUsize, Ordering};
use crate::queue::{Fair, Marked, Priority, Returned};

/// A mailbox with a lock.
pub(crate) struct LockedMailbox {
    inner: Mutex<Inner>,
    /// How many messages wait, readable without the lock.
    length: AtomicUsize,
    is_custom: bool,
    drops_oldest: bool,
}

struct Inner {
    messages: Slab<Box<dyn AnyMessage>>,
    order: Order,
    /// How many of the messages may be handled while an exclusive request is in flight.
    passing: usize,
    /// The capacity: per sender in a fair mailbox, otherwise in total.
    capacity: usize,
    /// Deferred message counts by sender. These messages still use capacity.
    held: BTreeMap<u64, usize>,
    /// Whether new messages are rejected.
    sealed: bool,
    /// Whether it can be drained: what comes later is refused.
    closed: bool,
}

/// Orders messages by slot index.
enum Order {
    /// The oldest first; it is also the one that is thrown away.
    DropOldest {
        /// Signals are the marked entries.
        queue: Marked<usize>,
        /// How many of them are signals.
        signals: usize,
    },
    Priority(Priority<usize>),
    Fair(Fair<usize>),
    Custom(CustomOrder),
}

/// The result of enqueuing a message.
pub(crate) enum Offered {
    In,
    /// The mailbox was full and dropped this message.
    InsteadOf(Box<dyn AnyMessage>),
    Full,
    Closed,
}

impl LockedMailbox {
    /// The mailbox of this kind, if it is one with a lock.
    pub(crate) fn new(kind: MailboxKind) -> Option<Self> {
        let (order, capacity) = match kind {
            MailboxKind::Unbounded => return None,
            MailboxKind::Bounded { overflow, capacity } => match overflow {
                Overflow::Backpressure | Overflow::Reject | Overflow::DropNewest => return None,
                Overflow::DropOldest => {
                    let queue = Marked::new();
                    let signals = 0;
                    (Order::DropOldest { queue, signals }, Some(capacity))
                }
            },
            MailboxKind::Priority { capacity, stable } => {
                (Order::Priority(Priority::new(stable)), capacity)
            }
            MailboxKind::Fair { capacity } => (Order::Fair(Fair::new()), capacity),
            MailboxKind::Custom(factory) => (Order::Custom(CustomOrder::new(factory)), None),
        };
        let drops_oldest = matches!(order, Order::DropOldest { .. });
        let inner = Inner {
            messages: Slab::new(),
            order,
            passing: 0,
            capacity: capacity.map_or(usize::MAX, |capacity| capacity.max(1)),
            held: BTreeMap::new(),
            sealed: false,
            closed: false,
        };
        Some(Self {
            inner: Mutex::new(inner),
            length: AtomicUsize::new(0),
            is_custom: matches!(kind, MailboxKind::Custom(_)),
            drops_oldest,
        })
    }

    pub(crate) fn drops_oldest(&self) -> bool {
        self.drops_oldest
    }

    /// How many messages wait, with signals.
    pub(crate) fn len(&self) -> usize {
        self.length.load(Ordering::Acquire)
    }

    /// Enqueues a message if there is capacity. With no `sender`, it was accepted by a previous
    /// activation: it ignores the capacity and precedes its sender's other messages. A rejected
    /// message stays in `message`.
    pub(crate) fn offer(
        &self,
        message: &mut dyn AnyMessage,
        sender: Option<u64>,
        services: &dyn Services,
    ) -> Offered {
        // Declared before the guard, so that the copy is decoded and dropped without the lock.
        let preview = if self.is_custom {
            preview(message, services)
        } else {
            Preview::Unneeded
        };
        let mut inner = self.inner.lock();
        if inner.sealed {
            return Offered::Closed;
        }
        let capacity = match sender {
            Some(_) if !exceeds_capacity() => inner.capacity,
            _ => usize::MAX,
        };
        let passes = usize::from(passes(message));
        let mut thrown = None;
        let state = &mut *inner;
        let messages = &mut state.messages;
        let held = &state.held;
        match &mut state.order {
            Order::DropOldest { queue, signals } => {
                let held = held_by_all(held);
                if queue.len() - *signals + held >= capacity {
                    thrown = take_oldest(queue).and_then(|oldest| messages.try_remove(oldest));
                    if thrown.is_none() && held > 0 {
                        // Deferred messages use all the capacity.
                        return Offered::InsteadOf(message.boxed());
                    }
                }
                queue.push_back((messages.insert(message.boxed()), false));
            }
            Order::Priority(queue) => {
                if queue.len() + held_by_all(held) >= capacity {
                    return Offered::Full;
                }
                queue.push(message.options().priority, messages.insert(message.boxed()));
            }
            Order::Fair(queue) => match sender {
                None => queue.push_first(messages.insert(message.boxed())),
                Some(sender)
                    if queue.len_of(sender) + held.get(&sender).copied().unwrap_or_default()
                        >= capacity =>
                {
                    return Offered::Full;
                }
                Some(sender) => queue.push(sender, messages.insert(message.boxed())),
            },
            Order::Custom(order) => {
                let backlog = messages.len() + held_by_all(held);
                let slot = messages.vacant_key();
                let dropped = match place(order, slot, message, &preview, sender, backlog) {
                    Placed::Rejected => return Offered::Full,
                    Placed::Accepted => None,
                    Placed::Dropped(dropped) => Some(dropped),
                };
                messages.insert(message.boxed());
                thrown = dropped.and_then(|dropped| messages.try_remove(dropped));
            }
        }
        state.passing += passes;
        match &thrown {
            None => _ = self.length.fetch_add(1, Ordering::Release),
            Some(thrown) => state.passing -= usize::from(self::passes(&**thrown)),
        }
        drop(inner);
        thrown.map_or(Offered::In, Offered::InsteadOf)
    }

    pub(crate) fn is_custom(&self) -> bool {
        self.is_custom
    }

    /// Enqueues a signal, unless the actor has terminated. `me` is the actor's own ID.
    pub(crate) fn signal(&self, message: &mut dyn AnyMessage, me: u64) -> bool {
        let mut inner = self.inner.lock();
        let (Some(signal), false) = (message.signal(), inner.closed) else {
            return false;
        };
        let (sender, priority) = place_of(signal, me);
        let is_timer = matches!(signal, Signal::Timer(_));
        let Inner {
            messages,
            order,
            passing,
            ..
        } = &mut *inner;
        *passing += usize::from(passes(message));
        let message = messages.insert(message.boxed());
        match order {
            Order::DropOldest { queue, signals } => {
                queue.push_back((message, true));
                *signals += 1;
            }
            Order::Priority(queue) => queue.push_mark(priority, message),
            Order::Fair(queue) => queue.push_mark(sender, message),
            Order::Custom(order) if is_timer => order.push_timer(message),
            Order::Custom(order) => order.push_behind(message),
        }
        self.length.fetch_add(1, Ordering::Release);
        true
    }

    /// Dequeues the next message. With `keep`, also returns its sender, whose capacity stays in use
    /// until [released](Self::release_permit).
    pub(crate) fn pop(&self, keep: bool) -> Option<(Box<dyn AnyMessage>, Option<u64>)> {
        let mut inner = self.inner.lock();
        let (sender, place) = match &mut inner.order {
            Order::DropOldest { queue, signals } => {
                let (place, is_signal) = queue.pop_front()?;
                *signals -= usize::from(is_signal);
                (0, place)
            }
            Order::Priority(queue) => (0, queue.pop()?),
            Order::Fair(queue) => queue.pop()?,
            Order::Custom(order) => (0, order.pop()?),
        };
        let next = inner.messages.try_remove(place)?;
        inner.passing -= usize::from(passes(&*next));
        give_memory_back(&mut inner.messages);
        self.length.fetch_sub(1, Ordering::Release);
        let permit = (keep && next.signal().is_none()).then_some(sender);
        if let Some(sender) = permit {
            *inner.held.entry(sender).or_default() += 1;
        }
        Some((next, permit))
    }

    /// Returns `true` if `test` holds for every queued message. It runs under the lock.
    #[cfg(feature = "cluster")]
    pub(crate) fn all(&self, test: fn(&mut dyn AnyMessage) -> bool) -> bool {
        let mut inner = self.inner.lock();
        inner
            .messages
            .iter_mut()
            .all(|(_, message)| test(&mut **message))
    }

    /// Returns `true` if a queued message may be handled during an exclusive request. This avoids
    /// dequeuing messages only to requeue them.
    pub(crate) fn has_passing(&self) -> bool {
        self.inner.lock().passing > 0
    }

    /// Requeues messages that actor `me` deferred, given in dequeue order with the sender whose
    /// capacity each uses. They precede newer messages and follow those of higher priority. A
    /// sealed mailbox also accepts them.
    pub(crate) fn take_back(&self, taken: Vec<(Box<dyn AnyMessage>, u64)>, me: u64) {
        let count = taken.len();
        let mut inner = self.inner.lock();
        let mut returned = Vec::with_capacity(count);
        for (message, permit) in taken {
            let mark = message.signal().map(|signal| place_of(signal, me));
            if mark.is_none() {
                inner.release_permit(permit);
            }
            let (sender, priority) = mark.unwrap_or_else(|| (permit, message.options().priority));
            inner.passing += usize::from(passes(&*message));
            returned.push(Returned {
                value: inner.messages.insert(message),
                is_mark: mark.is_some(),
                priority,
                sender,
            });
        }
        match &mut inner.order {
            Order::DropOldest { queue, signals } => {
                for back in returned.into_iter().rev() {
                    *signals += usize::from(back.is_mark);
                    queue.push_front((back.value, back.is_mark));
                }
            }
            Order::Priority(queue) => queue.take_back(returned),
            Order::Fair(queue) => queue.take_back(returned),
            Order::Custom(order) => {
                for back in returned.into_iter().rev() {
                    order.take_back(back.value);
                }
            }
        }
        self.length.fetch_add(count, Ordering::Release);
    }

    /// Releases the capacity of a deferred message from `sender`.
    pub(crate) fn release_permit(&self, sender: u64) {
        self.inner.lock().release_permit(sender);
    }

    /// Refuses messages from now on; signals are taken until it is closed.
    pub(crate) fn seal(&self) {
        self.inner.lock().sealed = true;
    }

    /// Refuses everything from now on.
    pub(crate) fn close(&self) {
        let mut inner = self.inner.lock();
        inner.sealed = true;
        inner.closed = true;
    }
}

/// Removes the oldest message. Signals are rare and never dropped.
fn take_oldest(queue: &mut Marked<usize>) -> Option<usize> {
    let oldest = queue.iter().position(|(_, is_signal)| !is_signal)?;
    queue.remove(oldest).map(|(slot, _)| slot)
}

impl Inner {
    fn release_permit(&mut self, sender: u64) {
        if let Some(held) = self.held.get_mut(&sender) {
            *held -= 1;
            if *held == 0 {
                self.held.remove(&sender);
            }
        }
    }
}

impl Arguments for &dyn AnyMessage {
    fn get(&self, name: &str) -> Option<&dyn Any> {
        self.argument(name)
    }
}

/// Offers the message for `slot` to a custom mailbox. See [`LockedMailbox::offer`] for `sender`.
fn place(
    order: &mut CustomOrder,
    slot: usize,
    message: &dyn AnyMessage,
    preview: &Preview,
    sender: Option<u64>,
    backlog: usize,
) -> Placed {
    let readable: &dyn AnyMessage = match preview {
        Preview::Unneeded => message,
        Preview::Copy(copy) => &***copy,
        Preview::Unavailable => {
            order.push_behind(slot);
            return Placed::Accepted;
        }
    };
    let info = MessageInfo {
        method: readable.method(),
        arguments: &readable,
        priority: readable.options().priority,
        sender: sender.filter(|sender| *sender != 0),
        backlog,
    };
    match order.push(slot, &info) {
        // Its sender has already been told that it was accepted.
        Placed::Rejected if sender.is_none() => {
            order.push_behind(slot);
            Placed::Accepted
        }
        placed => placed,
    }
}

/// Returns `true` if a message may be handled or rejected during an exclusive request. Remote calls
/// and messages with a context must be unwrapped to find out.
fn passes(message: &dyn AnyMessage) -> bool {
    match message.signal() {
        Some(Signal::Terminated(_)) => false,
        Some(Signal::Timer(_) | Signal::Stream(_)) => true,
        None => {
            let options = message.options();
            options.reentrant || options.states != u64::MAX || message.is_special()
        }
    }
}

/// Returns the sender and priority that order a signal. An actor's termination follows everything
/// it sent.
fn place_of(signal: &Signal, me: u64) -> (u64, u8) {
    match signal {
        Signal::Terminated(terminated) => (terminated.uid, 0),
        Signal::Timer(_) => (me, u8::MAX),
        // A stream can always be ready, so a higher priority would starve messages.
        Signal::Stream(_) => (me, 0),
    }
}

/// Returns the total number of deferred messages. Mailboxes that ignore senders use a single key.
fn held_by_all(held: &BTreeMap<u64, usize>) -> usize {
    held.values().sum()
}
