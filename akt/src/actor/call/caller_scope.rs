//! Keeps a call with the caller for whom it was made, and reports calls that miss their scope.
//!
//! A call that loses its caller counts as internal, which most authorization checks allow.

use std::any::type_name;
use std::cell::Cell;
use std::num::NonZeroU32;

use futures_util::future::BoxFuture;
use xxhash_rust::const_xxh3::xxh3_64;

use crate::actor::{Caller, MessageContext};

thread_local! {
    static CURRENT: Cell<Option<CallerTag>> = const { Cell::new(None) };
}

/// A hash of a caller's user, small enough for each ask to keep. A collision only loses a log line.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct CallerTag(NonZeroU32);

impl CallerTag {
    /// Returns the tag of the innermost scope that names a caller. A scope without one does not hide
    /// it, because that is how a route deliberately acts as the service.
    #[inline]
    pub(super) fn current() -> Option<Self> {
        CURRENT.get()
    }
}

/// A guard that restores the thread's previous tag on drop.
pub(super) struct CallerScope(Option<CallerTag>);

impl CallerScope {
    #[allow(
        clippy::cast_possible_truncation,
        reason = "any bits of a hash will do"
    )]
    pub(super) fn enter(caller: &Caller) -> Option<Self> {
        if caller.is_internal() {
            return None;
        }
        let hash = xxh3_64(caller.user().unwrap_or_default().as_bytes());
        Some(Self(
            CURRENT.replace(Some(CallerTag(NonZeroU32::MIN | hash as u32))),
        ))
    }
}

impl Drop for CallerScope {
    fn drop(&mut self) {
        CURRENT.set(self.0);
    }
}

impl Caller {
    /// Runs a call or any other future for this caller, and keeps the current trace and baggage.
    ///
    /// A spawned task does not inherit its spawner's caller, so its calls are [internal](Self::is_internal)
    /// unless it has a scope of its own. See [`MessageContext::scope`] for the details.
    ///
    /// ```
    /// # fn example(caller: akt::actor::Caller) {
    /// tokio::spawn(caller.scope(async {
    ///     // Asks and tells in this block come from `caller`.
    /// }));
    /// # }
    /// ```
    pub fn scope<F: IntoFuture>(self, future: F) -> impl Future<Output = F::Output> {
        let context = MessageContext::current().map(MessageContext::handed_on);
        context.unwrap_or_default().with_caller(self).scope(future)
    }
}

/// Returns the current context if it names a caller.
pub(super) fn context_with_caller() -> Option<MessageContext> {
    CallerTag::current()?;
    MessageContext::current().filter(|context| !context.caller().is_internal())
}

/// Makes a future that sends a call do so for the current caller, wherever it is polled.
pub(crate) fn keep_caller<'a, T: 'a>(sending: BoxFuture<'a, T>) -> BoxFuture<'a, T> {
    match context_with_caller() {
        Some(context) => Box::pin(context.scope(sending)),
        None => sending,
    }
}

pub(super) fn report_ask_sent_outside() {
    if context_with_caller().is_some() {
        tracing::error!(
            "an ask was sent before its scope began, so it does not come from the scope's caller; \
             pass the call itself to `scope`, or make it inside `scope(async {{ … }})`"
        );
    }
}

/// Reports a closure of [`MessageContext::enter`] that returns a call without sending it.
pub(super) fn report_if_unsent<R>() {
    // `enter` accepts any type, so no trait can tell. A name that is not recognized only loses a log line.
    let name = type_name::<R>().split('<').next().unwrap_or_default();
    if name.starts_with("akt::") && (name.ends_with("Call") || name.ends_with("::Transaction")) {
        tracing::error!(
            "`enter` returned a call that is not sent yet, so it does not come from the context's \
             caller; use `scope(call)` instead"
        );
    }
}
