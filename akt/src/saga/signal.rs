//! Signals: messages for which a saga waits.

use akt_macros::message;
use bytes::Bytes;

use super::journal::{Journal, State};
use super::obstacle::{Difference, Obstacle};
use super::payload::{self, CheckInput, Payload};
use super::signal_pages::Page;
use crate::base::limits::{DURABLE_STATE_BYTES, SAGA_SIGNAL_BYTES};
use crate::system::ActorSystem;
use crate::wire::{NamedError, Schema, Wire, WireType, check_input};

/// A `#[message]` that can be sent to a saga. See [`SagaCtx::receive`](super::SagaCtx::receive).
pub trait SagaSignal: Schema {
    /// The name under which signals of this type are stored. It must differ from those of the other
    /// signals that a saga receives.
    const NAME: &'static str;
}

/// An entry of [`Saga::SIGNALS`](super::Saga::SIGNALS).
#[derive(Debug, Clone, Copy)]
pub struct SignalType {
    pub(super) name: &'static str,
    pub(super) wire_type: fn() -> WireType,
    /// Checks a value in the named encoding, and encodes it as the type does.
    pub(super) reencode: fn(&ActorSystem, &[u8]) -> Result<Payload, NamedError>,
    pub(super) check_input: CheckInput,
    pub(super) check: fn(&Buffered) -> Result<(), Obstacle>,
}

impl SignalType {
    /// Returns the entry for `T`.
    #[must_use]
    pub const fn of<T: SagaSignal>() -> Self {
        Self {
            name: T::NAME,
            wire_type: WireType::of::<T>,
            check_input: Payload::check::<T>,
            check: Buffered::check::<T>,
            reencode: |system, encoded| {
                let signal = system.enter(|| T::decode_stored(encoded))?;
                check_input(&signal, None)?;
                Ok(Payload::of(system, &signal))
            },
        }
    }
}

/// The reason that a saga did not take a signal.
#[message(part, name = "akt.saga.SignalError")]
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SignalError {
    /// The saga has ended, or is compensating.
    #[error("the saga has ended or is compensating")]
    Ended,
    /// The saga has too many signals that it has not received yet.
    #[error("the saga has too many unread signals")]
    Full,
    /// The signal was for an [existing](super::SagaRef::existing) saga, and there is none.
    #[error("no saga has this ID")]
    NotFound,
}

impl SignalError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Full)
    }
}

/// A signal that the function has not received yet, or the placeholder of a [`Page`] of them.
#[message(part, name = "akt.saga.Signal")]
#[derive(Debug, Clone)]
pub struct Buffered {
    pub(super) name: String,
    #[redact]
    pub(super) value: Bytes,
    /// An operator has accepted its unknown fields.
    #[default]
    pub(super) ignores_fields: bool,
    /// When it was sent durably, or else received. Version 0.1.2 did not record it.
    pub(super) time: Option<u64>,
}

/// What a stored signal takes besides its name and value.
const OVERHEAD: usize = 96;

/// How much of a saga's state its unread signals may take.
pub(super) const INLINE_BYTES: usize = DURABLE_STATE_BYTES / 2;

/// Returns the label of the step that waits for a signal.
pub(super) fn wait_label(name: &str) -> String {
    format!("signal `{name}`")
}

/// How many unread signals a saga accepts.
#[derive(Clone, Copy)]
pub(super) enum Capacity {
    Direct(usize),
    /// The sender cannot retry, so what does not fit in the state is moved to [pages](Page).
    Paged,
}

/// The result of [`Journal::signal_by`].
pub(super) enum Arrival {
    None,
    Taken(Buffered),
    /// A direct signal that is too late had overtaken it.
    MovedToFront,
    /// It is in this page, which must be loaded first.
    InPage(Page),
}

impl Buffered {
    pub(super) fn came_by(&self, end: Option<u64>) -> bool {
        end.is_none() || self.time <= end
    }

    pub(super) fn new(name: String, value: Bytes, time: u64) -> Self {
        Self {
            name,
            value,
            ignores_fields: false,
            time: Some(time),
        }
    }

    /// Checks that this code can receive the signal. Once it is recorded, every replay needs it,
    /// including those that compensate.
    pub(super) fn check<T: SagaSignal>(&self) -> Result<(), Obstacle> {
        let what = format!("signal `{}`", T::NAME);
        let checked = (!self.ignores_fields).then_some(Difference::SignalFields(T::NAME));
        match payload::decode::<T>(&what, &self.value, checked) {
            Err(mut obstacle) if obstacle.difference.is_none() => {
                obstacle.reason.push_str("; accepting drops the signal");
                obstacle.difference = Some(Difference::Signal(T::NAME));
                Err(obstacle)
            }
            decoded => decoded.map(drop),
        }
    }

    /// Returns the number of signals for which this stands.
    pub(super) fn count(&self) -> usize {
        Page::of(self)
            .and_then(|page| usize::try_from(page.count).ok())
            .unwrap_or(1)
    }

    /// Returns the time of the last signal for which this stands.
    pub(super) fn latest(&self) -> Option<u64> {
        Page::of(self).map(|page| page.latest).or(self.time)
    }

    pub(super) fn stored_size(&self) -> usize {
        self.size() + OVERHEAD
    }

    fn size(&self) -> usize {
        self.name.len() + self.value.len()
    }
}

impl State {
    /// Returns the journal, after creating one that waits for the start if there is none.
    pub(super) fn early_journal(&mut self, now: u64) -> Option<&mut Journal> {
        if matches!(self, Self::NotStarted) {
            *self = Self::Active(Journal {
                awaits_start: true,
                started: now,
                ..Journal::default()
            });
        }
        self.journal_mut()
    }

    /// Keeps a signal until the saga receives it, even if the saga has not started.
    pub(super) fn buffer(
        &mut self,
        signal: Buffered,
        capacity: Capacity,
        now: u64,
    ) -> Result<(), SignalError> {
        let is_open = |journal: &&mut Journal| journal.cause.is_none() && journal.ending.is_none();
        let journal = self
            .early_journal(now)
            .filter(is_open)
            .ok_or(SignalError::Ended)?;
        let count = journal.signals.len() + 1;
        let bytes = journal.signals.iter().map(Buffered::size).sum::<usize>() + signal.size();
        let inline = journal.inline_signal_bytes();
        let fits_inline = inline + signal.stored_size() <= INLINE_BYTES;
        let fits = match capacity {
            Capacity::Direct(most) => {
                let has_pages = journal
                    .signals
                    .iter()
                    .any(|signal| Page::of(signal).is_some());
                fits_inline && !has_pages && count <= most && bytes <= SAGA_SIGNAL_BYTES
            }

            // This fails only once the placeholders fill the state.
            Capacity::Paged => inline <= INLINE_BYTES,
        };
        if !fits {
            return Err(SignalError::Full);
        }
        journal.signals.push(signal);
        Ok(())
    }
}

impl Journal {
    pub(super) fn inline_signal_bytes(&self) -> usize {
        self.signals.iter().map(Buffered::stored_size).sum()
    }

    /// Looks for the first signal with this name that came by `end`.
    pub(super) fn signal_by(&mut self, name: &str, end: Option<u64>) -> Arrival {
        let first = self.signals.iter().position(|signal| signal.name == name);
        let is_in_time = |signal: &Buffered| signal.name == name && signal.came_by(end);
        let Some((first, found)) = first.zip(self.signals.iter().position(is_in_time)) else {
            return Arrival::None;
        };
        if let Some(page) = self.signals.get(found).and_then(Page::of) {
            return Arrival::InPage(page);
        }
        let signal = self.signals.remove(found);
        if found == first {
            return Arrival::Taken(signal);
        }
        self.signals.insert(first, signal);
        Arrival::MovedToFront
    }

    pub(super) fn next_signal(&mut self, name: &str) -> Option<&mut Buffered> {
        self.signals.iter_mut().find(|signal| signal.name == name)
    }

    /// Removes the oldest signal with this name.
    pub(super) fn take_signal(&mut self, name: &str) -> Option<Buffered> {
        let index = self.signals.iter().position(|signal| signal.name == name)?;
        Some(self.signals.remove(index))
    }
}
