//! Run queue entries: type-erased actor pointers without a reference count.
//!
//! # Soundness
//!
//! A [`Runnable`] is a *claim*: its holder owns the actor. At most one exists per actor, because
//! the state word tells only one thread to schedule it. A live actor keeps itself allocated, and
//! only its owner can terminate it, during a turn. The pointer is therefore valid as long as the
//! claim exists.

use std::any::Any;
use std::ptr::NonNull;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::pool::{Dispatcher, Handle};
use super::{inline, worker};
use crate::base::limits::{SLICE, THROUGHPUT};
use crate::base::panic::{catch, discard};
use crate::base::time::cpu_now;

/// The outcome of a turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum After {
    /// The actor is idle, suspended or dead: the claim is used up.
    Released,
    /// The budget is spent: the claim goes to the back of the queue.
    Again,
    /// The mailbox is empty after many messages, and more are likely to come: as `Again`, but there
    /// is no hurry.
    Lull,
    /// The next message is handled on a thread that may block.
    Blocking,
}

/// On what kind of thread a turn runs, and how long it may be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pace {
    /// On a worker, up to the budget of messages.
    Budget,
    /// On a worker, up to the given number of messages.
    Messages(u32),
    /// On a worker whose last turns were long: also up to a budget of time.
    Timed,
    /// On a thread that may block.
    Blocking,
}

impl Pace {
    /// How many messages a turn may handle, and until when.
    #[cold]
    pub(crate) fn limits(self, fairness: Fairness) -> (u32, Option<Instant>) {
        match self {
            Self::Budget => (fairness.throughput, None),
            Self::Timed => (fairness.throughput, Some(cpu_now() + fairness.slice)),
            Self::Messages(messages) => (messages, None),
            // Check for a stop request after each handler, since it may block for a long time.
            Self::Blocking => (1, None),
        }
    }
}

/// The outcome of a turn, with the claim if the actor must run again.
pub(crate) enum Rest {
    /// See [`After::Released`].
    Released,
    /// The actor wants another turn.
    Again(Runnable),
    /// The actor wants another turn, better later than now.
    Lull(Runnable),
    /// The actor wants a turn on a thread that may block.
    Blocking(Runnable),
}

impl Rest {
    /// The claim, if there is one left.
    pub(crate) fn claim(self) -> Option<Runnable> {
        match self {
            Self::Released => None,
            Self::Again(claim) | Self::Lull(claim) | Self::Blocking(claim) => Some(claim),
        }
    }
}

/// How to run an actor whose type the dispatcher does not know.
pub(crate) struct RunVTable {
    /// Runs one turn.
    ///
    /// # Safety
    ///
    /// The caller must hold the claim, which is consumed if the result is [`After::Released`].
    pub(crate) run: unsafe fn(NonNull<TaskHead>, Pace) -> After,
}

/// An actor's dispatcher and system. All actors of a dispatcher share one, so each needs only one
/// pointer for both.
pub(crate) struct Home {
    pub(crate) dispatcher: Handle,
    pub(crate) fairness: Fairness,
    /// Set if a single actor has a dedicated thread.
    pub(crate) pinned: Option<Pinned>,
    /// Data of the actor layer, opaque to the dispatcher.
    pub(crate) home_services: Box<dyn Any + Send + Sync>,
}

/// Limits on how long actors and workers run before yielding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fairness {
    /// Messages that an actor may handle in one turn.
    pub(crate) throughput: u32,
    /// How long a worker runs actors before it gives its thread back to tokio.
    pub(crate) slice: Duration,
}

impl Fairness {
    pub(crate) const DEFAULT: Self = Self {
        throughput: THROUGHPUT,
        slice: SLICE,
    };
}

/// A pinned actor's dedicated thread, and the `Home` that its children use.
pub(crate) struct Pinned {
    pub(crate) thread: Dispatcher,
    pub(crate) around: Arc<Home>,
}

/// The header of every actor cell, with the fields that the dispatcher needs.
#[repr(C)]
pub(crate) struct TaskHead {
    /// A raw pointer, because it is also used to reach a larger vtable that starts with this one.
    pub(crate) vtable: NonNull<RunVTable>,
    pub(crate) home: Arc<Home>,
}

/// Logs a panic that escaped a turn. User code cannot cause this.
#[cold]
pub(super) fn turn_lost(payload: Box<dyn Any + Send>) {
    tracing::error!(
        "internal panic during an actor's turn; this actor will hang, other actors keep running"
    );
    discard(payload);
}

/// A claim on one actor.
pub(crate) struct Runnable(NonNull<TaskHead>);

// SAFETY: the claim is exclusive, and actors are Send: ownership may pass from thread to thread.
#[allow(unsafe_code)]
unsafe impl Send for Runnable {}

#[allow(unsafe_code)]
impl Runnable {
    /// Creates the claim on the actor at `head`.
    ///
    /// # Safety
    ///
    /// The actor must be new, or its state word must have told the caller to schedule it. `head`
    /// must point to a live actor with a matching vtable.
    pub(crate) unsafe fn claim(head: NonNull<TaskHead>) -> Self {
        Self(head)
    }

    /// Passes the claim to the actor's dispatcher.
    ///
    /// # Safety
    ///
    /// The caller must hold a reference count on the actor until this returns. Once the claim is
    /// queued, another thread could otherwise free the actor and its dispatcher.
    pub(crate) unsafe fn schedule(self) {
        // SAFETY: as the caller promises.
        let dispatcher = &unsafe { self.0.as_ref() }.home.dispatcher;
        if let Err(runnable) = worker::schedule_here(Arc::as_ptr(&dispatcher.0), self) {
            runnable.schedule_outside_worker(dispatcher);
        }
    }

    /// Not inlined, so that scheduling on a worker saves no registers.
    #[inline(never)]
    fn schedule_outside_worker(self, dispatcher: &Handle) {
        let queued = inline::take_in(dispatcher, self)
            .or_else(|runnable| dispatcher.0.wake_with(runnable))
            .or_else(|runnable| inline::lay(dispatcher, runnable));
        if let Err(runnable) = queued {
            dispatcher.0.inject(runnable);
        }
    }

    /// [`Runnable::schedule`] for an actor that has never run.
    ///
    /// # Safety
    ///
    /// The requirements are those of `schedule`.
    pub(crate) unsafe fn schedule_newborn(self) {
        // SAFETY: as in `schedule`.
        let dispatcher = &unsafe { self.0.as_ref() }.home.dispatcher;
        let here = worker::schedule_newborn_here(Arc::as_ptr(&dispatcher.0), self);
        if let Err(runnable) = here {
            // SAFETY: as the caller promises.
            unsafe { runnable.schedule() };
        }
    }

    /// Runs one turn. Gives the claim back if the actor wants another.
    pub(crate) fn run(self, pace: Pace) -> Rest {
        // SAFETY: the claim keeps the actor alive until its turn ends.
        let vtable = unsafe { self.0.as_ref() }.vtable;
        // SAFETY: the table of an actor is a constant.
        let run = unsafe { vtable.as_ref() }.run;
        // SAFETY: we hold the claim and give it to the actor.
        match unsafe { run(self.0, pace) } {
            After::Released => Rest::Released,
            After::Again => Rest::Again(self),
            After::Lull => Rest::Lull(self),
            After::Blocking => Rest::Blocking(self),
        }
    }

    /// Like [`Runnable::run`], for callers with no outer panic handler. A turn catches all panics
    /// in user code. If it unwinds anyway, the claim and its actor are lost and an error is logged.
    pub(super) fn run_guarded(self, pace: Pace) -> Rest {
        catch(|| self.run(pace)).unwrap_or_else(|payload| {
            turn_lost(payload);
            Rest::Released
        })
    }

    /// Returns the actor's address, for comparison only.
    pub(super) fn address(&self) -> usize {
        self.0.as_ptr().addr()
    }

    /// Like `into_raw`, for a transfer that may fail. After a transfer, `self` must not be used.
    pub(super) fn as_ptr(&self) -> *mut TaskHead {
        self.0.as_ptr()
    }

    pub(super) fn into_raw(self) -> *mut TaskHead {
        self.0.as_ptr()
    }

    /// # Safety
    /// `raw` came from `into_raw`, whose claim is taken over; null gives `None`.
    pub(super) unsafe fn from_raw(raw: *mut TaskHead) -> Option<Self> {
        NonNull::new(raw).map(Self)
    }
}

/// Creates a fake claim with the address `number * 64`. It must never be run.
#[cfg(test)]
#[allow(unsafe_code)]
pub(super) fn claim(number: usize) -> Runnable {
    let head = std::ptr::without_provenance_mut(number * 64);
    // SAFETY: the pointer is never dereferenced.
    unsafe { Runnable::from_raw(head) }.expect("a number that is not 0")
}

/// An actor and an owner for tests of the dispatcher.
#[cfg(all(test, not(akt_loom)))]
pub(super) mod dummy {
    use std::ptr::NonNull;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::time::Duration;

    use super::{After, Fairness, Home, Pace, RunVTable, Runnable, TaskHead};
    use crate::dispatch::pool::{Handle, Owner, Shared};

    /// Counts calls to `abandon`.
    #[derive(Default)]
    pub(in crate::dispatch) struct Witness {
        pub(in crate::dispatch) abandoned: AtomicU32,
    }

    impl Owner for Witness {
        fn abandon(&self) {
            self.abandoned.fetch_add(1, Ordering::Relaxed);
        }

        fn is_deserted(&self) -> bool {
            true
        }

        fn blocked(&self, _: usize, _: usize, _: Duration) {}
    }

    /// Counts its turns; each but the first one unwinds.
    #[repr(C)]
    struct Cell {
        head: TaskHead,
        turns: AtomicU32,
    }

    #[allow(unsafe_code)]
    fn turn(head: NonNull<TaskHead>, _pace: Pace) -> After {
        // SAFETY: it is the head of such a cell.
        let cell = unsafe { head.cast::<Cell>().as_ref() };
        let before = cell.turns.fetch_add(1, Ordering::Relaxed);
        assert_eq!(before, 0, "planned: a turn that unwinds");
        After::Released
    }

    /// An actor without a state word. The test must hold at most one claim at a time.
    pub(in crate::dispatch) struct Dummy(Box<Cell>);

    impl Dummy {
        pub(in crate::dispatch) fn new(shared: &Arc<Shared>) -> Self {
            static TABLE: RunVTable = RunVTable { run: turn };
            let home = Home {
                dispatcher: Handle(Arc::clone(shared)),
                fairness: Fairness::DEFAULT,
                pinned: None,
                home_services: Box::new(()),
            };
            Self(Box::new(Cell {
                head: TaskHead {
                    vtable: NonNull::from(&TABLE),
                    home: Arc::new(home),
                },
                turns: AtomicU32::new(0),
            }))
        }

        pub(in crate::dispatch) fn turns(&self) -> u32 {
            self.0.turns.load(Ordering::Relaxed)
        }

        #[allow(unsafe_code)]
        pub(in crate::dispatch) fn claim(&self) -> Runnable {
            // SAFETY: the cell lives for as long as the test, which has one claim at a time.
            unsafe { Runnable::claim(NonNull::from(self.0.as_ref()).cast()) }
        }
    }
}
