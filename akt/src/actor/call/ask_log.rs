//! Notes the calls of a handler that may have had an effect, which a retry of the handler would double.
//!
//! The futures that an actor's handlers return can overlap, and an ask does not know which of them has made it. So
//! they share a log, and each answers for all calls since it began.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::actor::error::AskError;

/// The number of a call in its log, and its method.
type Entry = (u64, &'static str);

/// The calls of an actor, for as long as one of its handlers may fail.
#[derive(Default)]
pub(crate) struct AskLog(Mutex<Calls>);

#[derive(Default)]
struct Calls {
    count: u64,
    /// The asks that have no outcome yet.
    open: BTreeMap<u64, &'static str>,
    last_unknown: Option<Entry>,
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

    /// Returns the method of an ask whose outcome is unknown.
    pub(crate) fn unknown(&self) -> Option<&'static str> {
        let calls = self.log.0.lock();
        let open = calls.open.last_key_value().map(|(n, method)| (*n, *method));
        self.own(open.max(calls.last_unknown))
    }

    /// Returns the method of a call that has, or may have, taken effect.
    pub(crate) fn effective(&self) -> Option<&'static str> {
        let last = self.log.0.lock().last_with_effect;
        self.own(last).or_else(|| self.unknown())
    }

    fn own(&self, entry: Option<Entry>) -> Option<&'static str> {
        let (_, method) = entry.filter(|(number, _)| *number >= self.first)?;
        Some(method)
    }
}

/// What a handler can do, as far as its caller can tell.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// It takes `&self`, but may be waiting for I/O of its own if its outcome is unknown.
    OnlyIfUnfinished,
    Always,
}

/// What has become of a call.
#[derive(Clone, Copy)]
pub(crate) enum Fate {
    Handled,
    NotHandled,
    Unknown,
}

impl Fate {
    pub(crate) fn of<T, E>(outcome: &Result<T, AskError<E>>) -> Self {
        match outcome {
            Ok(_) => Self::Handled,
            Err(AskError::Handler(_) | AskError::Deadlock(_) | AskError::Refused(_)) => {
                Self::NotHandled
            }
            Err(AskError::Store(error)) if !error.may_have_written() => Self::NotHandled,
            Err(error) if error.not_delivered() || error.is_handler_failure() => Self::NotHandled,
            Err(_) => Self::Unknown,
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
}

impl LoggedAsk {
    pub(crate) fn new(log: Arc<AskLog>, method: &'static str, effect: Effect) -> Self {
        Self {
            log,
            method,
            effect,
            number: None,
            fate: Fate::Unknown,
        }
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
        let calls = &mut *self.log.0.lock();
        calls.open.remove(&number);
        let last = match (self.fate, self.effect) {
            (Fate::Unknown, _) => &mut calls.last_unknown,
            (Fate::Handled, Effect::Always) => &mut calls.last_with_effect,
            (Fate::Handled, Effect::OnlyIfUnfinished) | (Fate::NotHandled, _) => return,
        };
        *last = (*last).max(Some((number, self.method)));
    }
}
