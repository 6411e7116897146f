//! Counts the calls in which a handler returns `Err` or panics.
//!
//! Generated code names the method, so that an actor need not store which one it is running.

use crate::actor::cell::current;
use crate::actor::refs::any::AnyRef;

/// Lives as long as a handler's call. The double reference keeps an async handler's future small.
#[derive(Debug)]
pub struct ErrorCounter(pub &'static &'static str);

impl ErrorCounter {
    /// Ends a call that has no result to check.
    #[inline]
    pub fn disarm(self) {
        std::mem::forget(self);
    }

    /// Ends a call, and counts it if `result` is an error.
    ///
    /// # Errors
    /// Returns `result` unchanged.
    #[inline]
    pub fn check<T, E>(self, result: Result<T, E>) -> Result<T, E> {
        if result.is_err() {
            count(self.0);
        }
        self.disarm();
        result
    }

    /// Continues the call in a future that runs outside the actor's turns, if metrics are on.
    pub(crate) fn detach(self, actor: &AnyRef) -> Option<DetachedCounter> {
        let method = *self.0;
        self.disarm();
        let (meter, _) = actor.base().services().instruments();
        meter.map(|_| DetachedCounter {
            actor: actor.clone(),
            method,
        })
    }
}

impl Drop for ErrorCounter {
    #[inline]
    fn drop(&mut self) {
        count_if_panicking(self.0);
    }
}

/// A handler that is canceled is dropped too, but it has not failed.
#[cold]
fn count_if_panicking(method: &'static str) {
    if std::thread::panicking() {
        count(method);
    }
}

#[cold]
fn count(method: &'static str) {
    if cfg!(feature = "metrics")
        && let Some(actor) = current::actor()
    {
        actor.base().count_handler_error(method);
    }
}

/// The [`ErrorCounter`] of a future that a handler has returned.
pub(crate) struct DetachedCounter {
    actor: AnyRef,
    method: &'static str,
}

impl DetachedCounter {
    pub(crate) fn count(&self) {
        self.actor.base().count_handler_error(self.method);
    }
}

impl Drop for DetachedCounter {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.count();
        }
    }
}
