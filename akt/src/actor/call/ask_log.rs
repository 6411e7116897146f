//! Notes the calls of a handler that may have had an effect, which a retry of the handler would double.
//!
//! The futures that an actor's handlers return can overlap, and an ask does not know which of them has made it. So
//! they share a log, and each answers for all calls since it began.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use super::message_context::request_scope;
use super::request_keys::RequestScope;
use crate::actor::cell::current;
use crate::actor::error::AskError;

/// The number of a call in its log, and its method.
type Entry = (u64, &'static str);

/// The calls of an actor, for as long as one of its handlers may fail, or those of a hand-written HTTP route.
#[derive(Default)]
pub(crate) struct AskLog(Mutex<Calls>);

impl AskLog {
    #[cfg(feature = "http")]
    pub(crate) fn of_route() -> Self {
        Self(Mutex::new(Calls {
            is_of_route: true,
            ..Calls::default()
        }))
    }

    /// Returns the log of the running handler or route.
    #[inline]
    pub(crate) fn current() -> Option<Arc<Self>> {
        current::ask_log().or_else(|| match &*request_scope()? {
            RequestScope::Route { log, .. } => Some(Arc::clone(log)),
            RequestScope::Relayed(_) | RequestScope::Safe => None,
        })
    }

    /// A route's response can say that the request had no effect, so its log also has the calls that are
    /// safe to repeat.
    pub(crate) fn is_of_route(&self) -> bool {
        self.0.lock().is_of_route
    }
}

#[derive(Default)]
struct Calls {
    is_of_route: bool,
    count: u64,
    /// The asks that have no outcome yet.
    open: BTreeMap<u64, &'static str>,
    /// The last call that has ended, and has or may have taken effect.
    last_with_effect: Option<Entry>,
}

/// One handler's view of a log.
pub(crate) struct HandlerAsks {
    log: Arc<AskLog>,
    first: u64,
}

impl HandlerAsks {
    pub(crate) fn begin(log: Arc<AskLog>) -> Self {
        let first = log.0.lock().count;
        Self { log, first }
    }

    /// Returns the method of a call that has, or may have, taken effect.
    pub(crate) fn effective(&self) -> Option<&'static str> {
        let calls = self.log.0.lock();
        let open = calls.open.last_key_value().map(|(n, method)| (*n, *method));
        let (number, method) = open.max(calls.last_with_effect)?;
        (number >= self.first).then_some(method)
    }
}

/// The outcomes after which a call has had an effect, as far as its caller can tell. An unknown outcome always counts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// Its handler takes `&self`, but may be waiting for I/O of its own.
    OnlyIfUnfinished,
    UnlessRefused,
    /// Its handler has `commit_on_error`, or can await asks of its own, which a refusal does not undo.
    Always,
}

/// What has become of a call.
#[derive(Clone, Copy)]
pub(crate) enum Fate {
    Handled,
    Refused,
    NotHandled,
    Unknown,
}

impl Fate {
    pub(crate) fn of<T, E>(outcome: &Result<T, AskError<E>>) -> Self {
        match outcome {
            Ok(_) => Self::Handled,
            Err(AskError::Handler(_)) => Self::Refused,
            Err(AskError::Deadlock(_) | AskError::Refused(_)) => Self::NotHandled,
            Err(AskError::Store(error)) if !error.may_have_written() => Self::NotHandled,
            Err(error) if error.not_delivered() || error.is_handler_failure() => Self::NotHandled,
            Err(_) => Self::Unknown,
        }
    }
}

/// An ask whose outcome decides how it may be repeated.
pub(crate) enum WatchedAsk {
    Logged(LoggedAsk),
    /// It has got a key from the request of a route.
    #[cfg(feature = "http")]
    Numbered(Option<LoggedAsk>, super::request_keys::Attempt),
}

impl WatchedAsk {
    /// Adds the key that the running route has just given to this ask, if it has done so.
    #[cfg(feature = "http")]
    pub(crate) fn with_request_key(watched: Option<Self>) -> Option<Self> {
        match (watched, super::request_keys::take_attempt()) {
            (watched, None) => watched,
            (Some(Self::Logged(logged)), Some(attempt)) => {
                Some(Self::Numbered(Some(logged), attempt))
            }
            (_, Some(attempt)) => Some(Self::Numbered(None, attempt)),
        }
    }

    /// Must precede the sending.
    pub(crate) fn begin(&mut self) {
        match self {
            Self::Logged(logged) => logged.begin(),
            #[cfg(feature = "http")]
            Self::Numbered(logged, _) => logged.iter_mut().for_each(LoggedAsk::begin),
        }
    }

    pub(crate) fn end(self, fate: Fate) {
        match self {
            Self::Logged(logged) => logged.end(fate),
            #[cfg(feature = "http")]
            Self::Numbered(logged, attempt) => {
                if let Some(logged) = logged {
                    logged.end(fate);
                }
                attempt.end(fate);
            }
        }
    }
}

/// A call in a log. Its outcome is unknown if it is dropped without an [`end`](Self::end).
pub(crate) struct LoggedAsk {
    log: Arc<AskLog>,
    method: &'static str,
    effect: Effect,
    /// `None` until it is sent.
    number: Option<u64>,
    fate: Fate,
    /// The calls of the callee meanwhile, if that is a plain actor in this process.
    nested: Option<HandlerAsks>,
}

impl LoggedAsk {
    pub(crate) fn new(log: Arc<AskLog>, method: &'static str, effect: Effect) -> Self {
        Self {
            log,
            method,
            effect,
            number: None,
            fate: Fate::Unknown,
            nested: None,
        }
    }

    pub(crate) fn with_nested(mut self, nested: Option<HandlerAsks>) -> Self {
        self.nested = nested;
        self
    }

    /// Must precede the sending. Later calls do nothing.
    pub(crate) fn begin(&mut self) {
        if self.number.is_none() {
            let mut calls = self.log.0.lock();
            let number = calls.count;
            calls.count += 1;
            calls.open.insert(number, self.method);
            self.number = Some(number);
        }
    }

    pub(crate) fn end(mut self, fate: Fate) {
        self.begin();
        self.fate = fate;
    }
}

impl Drop for LoggedAsk {
    fn drop(&mut self) {
        let Some(number) = self.number else { return };
        // An actor can ask itself, so its log must be read before this one is locked.
        let nested = self.nested.as_ref().and_then(HandlerAsks::effective);
        let has_own_effect = match self.fate {
            Fate::Unknown => true,
            Fate::Handled => self.effect != Effect::OnlyIfUnfinished,
            Fate::Refused => self.effect == Effect::Always,
            Fate::NotHandled => false,
        };

        let calls = &mut *self.log.0.lock();
        calls.open.remove(&number);
        // The asks of a plain actor count even if it has only read, or has refused the call.
        if has_own_effect || nested.is_some() {
            calls.last_with_effect = calls.last_with_effect.max(Some((number, self.method)));
        }
    }
}
