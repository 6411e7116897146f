//! What the start hooks set up outside the cell, such as schedules and event subscriptions.
//!
//! Those are made without a context. So while a start hook is polled, its [`Setup`] is in a thread-local,
//! where they register through [`own`]. Otherwise it is in the actor's [`Work`](super::Work), with the timers,
//! streams and pipes.
//!
//! When the instance is replaced, what it owned is *retired*. The next start hooks [take over](take_retired)
//! what they set up again, so that no tick or event is lost or repeated in between. The rest ends once the hooks
//! have completed, and everything ends with the actor.

use std::any::Any;
use std::cell::RefCell;
use std::panic::resume_unwind;

use super::turn::Turn;
use super::{Activity, current};
use crate::base::panic::{catch, contain};
use crate::dispatch::task::TaskHandle;

/// A handle to something that runs until it is ended.
pub(crate) trait Owned: Any + Send {
    /// Ends it. This can be called again.
    fn end(&mut self);

    /// Precedes the start hooks of the next instance.
    fn retire(&mut self) {
        self.end();
    }

    fn is_live(&self) -> bool;
}

/// The task of a deferred reply, or one that forwards the changes of a replicated key.
impl Owned for TaskHandle {
    fn end(&mut self) {
        self.abort();
    }

    fn is_live(&self) -> bool {
        !self.is_over()
    }
}

/// What the start hooks of one actor have set up.
#[derive(Default)]
pub(super) struct Setup {
    current: Vec<Box<dyn Owned>>,
    /// What earlier instances owned. It is empty once the start hooks have completed.
    retired: Vec<Box<dyn Owned>>,
}

/// A start hook that is being polled.
struct Starting {
    actor: u64,
    setup: Setup,
}

thread_local! {
    static STARTING: RefCell<Option<Starting>> = const { RefCell::new(None) };
}

/// Calls `access` if a start hook is running. That is not so in the nested turn of an actor that it asks.
fn with_setup<R>(access: impl FnOnce(&mut Setup) -> R) -> Option<R> {
    let result = STARTING.try_with(|starting| match &mut *starting.borrow_mut() {
        Some(starting) if starting.actor == current::uid() => Some(access(&mut starting.setup)),
        _ => None,
    });
    result.ok().flatten()
}

/// Returns `true` if a start hook is running.
pub(crate) fn is_starting() -> bool {
    with_setup(|_| ()).is_some()
}

/// Returns `true` if a start hook of the actor `uid` is running.
#[cfg(feature = "cluster")]
pub(crate) fn is_actor_starting(uid: u64) -> bool {
    current::uid() == uid && is_starting()
}

/// If a start hook is running, gives its instance the result of `owned`, which must run no user code.
pub(crate) fn own<T: Owned>(owned: impl FnOnce() -> T) {
    with_setup(|setup| setup.current.push(Box::new(owned())));
}

/// If a start hook is running, takes the oldest thing of an earlier instance that `is_replaced` selects. The
/// caller must end it.
pub(crate) fn take_retired<T: Owned>(is_replaced: impl Fn(&T) -> bool) -> Option<Box<T>> {
    let retired: Box<dyn Any> = with_setup(|setup| {
        let index = setup.retired.iter().position(|retired| {
            let retired: &dyn Any = &**retired;
            retired.downcast_ref().is_some_and(&is_replaced)
        })?;
        Some(setup.retired.remove(index))
    })??;
    retired.downcast().ok()
}

impl Turn<'_> {
    fn take_setup(&mut self) -> Option<Box<Setup>> {
        self.work_if_any()?.setup.take()
    }

    fn keep_setup(&mut self, setup: Setup) {
        if !setup.current.is_empty() || !setup.retired.is_empty() {
            self.extras().work.get_or_insert_default().setup = Some(Box::new(setup));
        }
    }

    /// Polls the current hook or handler. If it is a start hook, the instance owns what it sets up.
    #[inline]
    pub(super) fn with_setup<R>(&mut self, poll: impl FnOnce(&mut Self) -> R) -> R {
        if self.is_in_start_hook() {
            return self.poll_start_hook(poll);
        }
        poll(self)
    }

    #[inline]
    pub(super) fn is_in_start_hook(&mut self) -> bool {
        matches!(
            self.engine().activity,
            Activity::StartHook | Activity::StartedHook
        )
    }

    #[inline(never)]
    pub(super) fn poll_start_hook<R>(&mut self, poll: impl FnOnce(&mut Self) -> R) -> R {
        let starting = Starting {
            actor: self.base().uid,
            setup: self.take_setup().map(|setup| *setup).unwrap_or_default(),
        };
        let outer = STARTING.replace(Some(starting));
        // A hook that panics still owns what it has set up.
        let polled = catch(|| poll(self));
        if let Some(starting) = STARTING.replace(outer) {
            self.keep_setup(starting.setup);
        }
        polled.unwrap_or_else(|payload| resume_unwind(payload))
    }

    /// Precedes the replacement of the instance, for a restart or after an abort.
    pub(super) fn retire_setup(&mut self) {
        let Some(mut setup) = self.take_setup() else {
            return;
        };
        for owned in &mut setup.current {
            contain(|| owned.retire());
        }
        setup.retired.append(&mut setup.current);
        self.keep_setup(*setup);
    }

    /// Follows the last start hook, and ends what it has not taken over.
    pub(super) fn complete_setup(&mut self) {
        let Some(mut setup) = self.take_setup() else {
            return;
        };
        self.end_owned(std::mem::take(&mut setup.retired));
        self.keep_setup(*setup);
    }

    /// Ends everything, because the actor terminates.
    pub(super) fn end_setup(&mut self) {
        if let Some(mut setup) = self.take_setup() {
            setup.current.append(&mut setup.retired);
            self.end_owned(setup.current);
        }
    }

    /// Returns `true` if the actor's end would end something that its start hooks have set up.
    pub(super) fn has_live_setup(&mut self) -> bool {
        self.work_if_any()
            .and_then(|work| work.setup.as_ref())
            .is_some_and(|setup| setup.current.iter().any(|owned| owned.is_live()))
    }

    fn end_owned(&self, all: Vec<Box<dyn Owned>>) {
        let count = all.iter().filter(|owned| owned.is_live()).count();
        for mut owned in all {
            // Ending a schedule or a subscription drops a user's closure.
            contain(move || owned.end());
        }
        if count > 0 {
            contain(|| {
                tracing::debug!(
                    actor.path = ?self.base().log_path(),
                    count,
                    "what a start hook had set up has ended with its instance"
                );
            });
        }
    }
}
