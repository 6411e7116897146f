//! Counts the calls in which a handler returns `Err` or panics, and reports the `Err` of a tell.
//!
//! Generated code names the method, so that an actor need not store which one it is running.

use crate::actor::cell::current;
use crate::actor::refs::any::AnyRef;
use crate::actor::reply::Reply;

/// Lives as long as a handler's call. The double reference keeps an async handler's future small.
#[derive(Debug)]
pub struct ErrorCounter(pub &'static &'static str);

impl ErrorCounter {
    /// Ends a call that has no result to check.
    #[inline]
    pub fn disarm(self) {
        std::mem::forget(self);
    }

    /// Ends a call by sending its result, and counts it if that is an error.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn reply<T, E>(self, reply: Reply<T, E>, result: Result<T, E>) {
        if result.is_err() {
            note_error(self.0, reply.is_tell());
        }
        self.disarm();
        reply.send(result);
    }

    /// Continues the call in a future that runs outside the actor's turns, unless there is
    /// nothing to count or report.
    pub(crate) fn detach(self, actor: &AnyRef, is_tell: bool) -> Option<DetachedCounter> {
        let method = *self.0;
        self.disarm();
        let (meter, _) = actor.base().services().instruments();
        (meter.is_some() || is_tell).then(|| DetachedCounter {
            actor: actor.clone(),
            method,
            is_tell,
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
fn note_error(method: &'static str, is_tell: bool) {
    count(method);
    if is_tell && let Some(actor) = current::actor() {
        actor.base().report_lost_error(method);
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
    is_tell: bool,
}

impl DetachedCounter {
    pub(crate) fn note_error(&self) {
        self.actor.base().count_handler_error(self.method);
        if self.is_tell {
            self.actor.base().report_lost_error(self.method);
        }
    }
}

impl Drop for DetachedCounter {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.actor.base().count_handler_error(self.method);
        }
    }
}
