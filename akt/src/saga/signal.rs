//! Signals: messages for which a saga waits.

use akt_macros::message;
use bytes::Bytes;

use super::journal::{Journal, State};
use super::obstacle::{Difference, Obstacle};
use super::payload::{self, Payload};
use crate::base::limits::SAGA_SIGNAL_BYTES;
use crate::system::ActorSystem;
use crate::wire::{NamedError, Schema, Wire, WireType};

/// A `#[message]` that can be sent to a saga. See [`SagaCtx::receive`](super::SagaCtx::receive).
pub trait SagaSignal: Schema {
    /// The name under which signals of this type are stored. It must differ from those of the other
    /// signals that a saga receives.
    const NAME: &'static str;
}

/// An entry of [`Saga::SIGNALS`](super::Saga::SIGNALS).
#[derive(Debug, Clone, Copy)]
#[cfg_attr(not(feature = "admin"), allow(dead_code))]
pub struct SignalType {
    pub(super) name: &'static str,
    pub(super) wire_type: fn() -> WireType,
    /// Checks a value in the named encoding, and encodes it as the type does.
    pub(super) reencode: fn(&ActorSystem, &[u8]) -> Result<Payload, NamedError>,
}

impl SignalType {
    /// Returns the entry for `T`.
    #[must_use]
    pub const fn of<T: SagaSignal>() -> Self {
        Self {
            name: T::NAME,
            wire_type: WireType::of::<T>,
            reencode: |system, encoded| {
                let signal = system.enter(|| T::decode_stored(encoded))?;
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
}

/// A signal that the function has not received yet.
#[message(part, name = "akt.saga.Signal")]
#[derive(Debug, Clone)]
pub struct Buffered {
    pub(super) name: String,
    #[redact]
    pub(super) value: Bytes,
    /// An operator has accepted its unknown fields.
    #[default]
    pub(super) ignores_fields: bool,
}

impl Buffered {
    pub(super) fn new(name: String, value: Bytes) -> Self {
        Self {
            name,
            value,
            ignores_fields: false,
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

    fn size(&self) -> usize {
        self.name.len() + self.value.len()
    }
}

impl State {
    pub(super) fn buffer(
        &mut self,
        signal: Buffered,
        capacity: usize,
        now: u64,
    ) -> Result<(), SignalError> {
        if matches!(self, Self::NotStarted) {
            *self = Self::Active(Journal {
                awaits_start: true,
                started: now,
                ..Journal::default()
            });
        }
        let is_open = |journal: &&mut Journal| journal.cause.is_none() && journal.ending.is_none();
        let journal = self.journal_mut().filter(is_open);
        let journal = journal.ok_or(SignalError::Ended)?;
        let bytes: usize = journal.signals.iter().map(Buffered::size).sum();
        if journal.signals.len() >= capacity || bytes + signal.size() > SAGA_SIGNAL_BYTES {
            return Err(SignalError::Full);
        }
        journal.signals.push(signal);
        journal.is_extended = true;
        Ok(())
    }
}

impl Journal {
    pub(super) fn next_signal(&mut self, name: &str) -> Option<&mut Buffered> {
        self.signals.iter_mut().find(|signal| signal.name == name)
    }

    /// Removes the oldest signal with this name.
    pub(super) fn take_signal(&mut self, name: &str) -> Option<Buffered> {
        let index = self.signals.iter().position(|signal| signal.name == name)?;
        Some(self.signals.remove(index))
    }
}
