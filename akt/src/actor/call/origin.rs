//! Who makes a call, and how it has entered the cluster.
//!
//! A call is the service's only if akt knows that it is. [`Origin::current`] decides that when the call is sent:
//!
//! 1. The caller that the thread's [`MessageContext`] names, as a route's or a scope's does.
//! 2. The origin that akt has [entered](Origin::enter) around code that it runs for someone, such as a pipe.
//! 3. The service, if an actor is running.
//! 4. Otherwise the origin is unknown.
//!
//! A serialized call always has an origin. A local message has room for one only in its context, which costs two
//! allocations. So it gets one only if a scope names a caller, or if its type
//! [checks the caller](crate::actor::Protocol::CHECKS_CALLER). A message that arrives without one is unknown.

use std::cell::RefCell;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;

use super::caller::{Caller, Credentials};
use super::message_context::{MessageContext, named_origin};
use crate::actor::cell::current;

/// Who makes a call, and how it has entered the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Origin {
    Service,
    /// Code of this process that akt does not run, such as `main` or a spawned task.
    Unknown,
    /// The application's code has named the caller.
    Named(Arc<Credentials>),
    /// A generated HTTP route. A host refuses the call if its own handler is private.
    Route(Arc<Credentials>),
    /// A client or another datacenter. The policy and the checks of the arguments' types apply.
    Peer(Arc<Credentials>),
}

thread_local! {
    static ENTERED: RefCell<Option<Entered>> = const { RefCell::new(None) };
}

struct Entered {
    origin: Origin,
    /// The actor that was running, or 0. Another actor that runs inline must not get the origin.
    actor: u64,
}

/// A guard that restores the thread's previous origin on drop.
pub(crate) struct OriginScope(Option<Entered>);

impl Drop for OriginScope {
    fn drop(&mut self) {
        let _ = ENTERED.try_with(|entered| entered.replace(self.0.take()));
    }
}

/// Returns `true` if this thread runs a task of the application's own, and not code that akt runs for someone.
pub(super) fn is_in_own_task() -> bool {
    let is_own = |entered: &RefCell<Option<Entered>>| {
        let entered = entered.borrow();
        entered
            .as_ref()
            .is_none_or(|it| it.origin == Origin::Unknown)
    };
    current::uid() == 0 && ENTERED.try_with(is_own).unwrap_or(false)
}

impl Origin {
    /// Returns the origin of a call that this thread sends now.
    pub(crate) fn current() -> Self {
        if let Some(named) = named_origin() {
            return named;
        }
        let actor = current::uid();
        // The thread-local may already be destroyed during thread exit.
        let entered = ENTERED.try_with(|entered| match &*entered.borrow() {
            Some(entered) if entered.actor == actor => Some(entered.origin.clone()),
            _ => None,
        });
        match entered.ok().flatten() {
            Some(origin) => origin,
            None if actor != 0 => Self::Service,
            None => Self::Unknown,
        }
    }

    /// Makes this the origin of the thread's calls, unless their context names a caller. Unlike a context, it
    /// adds no cost to a call whose type does not check the caller.
    pub(crate) fn enter(self) -> OriginScope {
        let entered = Entered {
            origin: self,
            actor: current::uid(),
        };
        let before = ENTERED.try_with(|slot| slot.replace(Some(entered)));
        OriginScope(before.ok().flatten())
    }

    /// Like [`enter`](Self::enter), for each poll of `future`.
    pub(crate) fn around<F: Future + Unpin>(
        self,
        mut future: F,
    ) -> impl Future<Output = F::Output> + Unpin {
        poll_fn(move |cx| {
            let _origin = self.clone().enter();
            Pin::new(&mut future).poll(cx)
        })
    }

    /// Puts the origin in a message's context. It creates one only if the recipient can tell the difference.
    pub(crate) fn attach(
        self,
        context: Option<MessageContext>,
        checks_caller: bool,
    ) -> Option<MessageContext> {
        match context {
            Some(context) => Some(context.with_origin(self)),
            None if checks_caller || self.credentials().is_some() => {
                Some(MessageContext::of_origin(self))
            }
            None => None,
        }
    }

    pub(crate) fn caller(&self) -> Caller {
        match self {
            Self::Service => Caller::INTERNAL,
            Self::Unknown => Caller::UNKNOWN,
            Self::Named(known) | Self::Route(known) | Self::Peer(known) => {
                Caller::known(Arc::clone(known))
            }
        }
    }

    pub(crate) fn credentials(&self) -> Option<&Credentials> {
        match self {
            Self::Service | Self::Unknown => None,
            Self::Named(known) | Self::Route(known) | Self::Peer(known) => Some(known),
        }
    }

    pub(crate) fn is_peer(&self) -> bool {
        matches!(self, Self::Peer(_))
    }

    /// Marks the call of a generated HTTP route.
    #[cfg(feature = "http")]
    pub(crate) fn for_route(self) -> Self {
        match self {
            Self::Named(known) => Self::Route(known),
            other => other,
        }
    }
}
