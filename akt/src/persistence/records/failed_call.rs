//! The record of a reminder or durable send whose handler returned an error.

use std::fmt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;

use super::format;
use crate::persistence::StoreError;
use crate::wire::inspect::{Composite, Field};
use crate::wire::{Arguments, Wire};

/// The note with the encoded call, if an operator may repeat it.
const CALL: &str = "akt.call";

static FIELDS: Arguments = Arguments::new(&[
    "grain",
    "method",
    "arguments",
    "reminder",
    "time",
    "text",
    "error",
]);

/// A reminder or durable send whose handler returned `Err`.
/// A call that was undone because its unique value is taken is reported in the same way, with only an
/// [error text](Self::error_text).
///
/// `Grains::failed_calls` lists them, and `Ctx::failed_call` returns the one that a sender is being
/// told about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailedCall {
    pub(in crate::persistence) grain: String,
    pub(in crate::persistence) method: String,
    pub(in crate::persistence) arguments: String,
    pub(in crate::persistence) reminder: Option<String>,
    pub(in crate::persistence) time: u64,
    pub(in crate::persistence) text: String,
    /// In the named encoding.
    pub(in crate::persistence) error: Option<Bytes>,
}

impl FailedCall {
    /// Returns the path of the grain that handled the call.
    #[must_use]
    pub fn grain(&self) -> &str {
        &self.grain
    }

    /// Returns the name of the handler.
    #[must_use]
    pub fn method(&self) -> &str {
        &self.method
    }

    /// Returns the arguments as text, cut off after 1 KiB. Those that are marked `#[redact]` or lack
    /// `Debug` appear as `…`.
    #[must_use]
    pub fn arguments(&self) -> &str {
        &self.arguments
    }

    /// Returns the name of the reminder, or `None` for a durable send.
    #[must_use]
    pub fn reminder(&self) -> Option<&str> {
        self.reminder.as_deref()
    }

    /// Returns when the handler failed, by its node's clock.
    #[must_use]
    pub fn time(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(self.time)
    }

    /// Returns the error as text, cut off after 1 KiB.
    #[must_use]
    pub fn error_text(&self) -> &str {
        &self.text
    }

    /// Returns the error, or `None` if it is not an `E` or was larger than 16 KiB.
    #[must_use]
    pub fn error<E: Wire>(&self) -> Option<E> {
        E::decode_named(self.error.as_ref()?, None).ok()
    }

    /// Stands for a record that cannot be decoded.
    #[cfg(feature = "cluster")]
    pub(in crate::persistence) fn damaged(grain: &str, reason: &str) -> Self {
        Self {
            grain: grain.to_owned(),
            method: String::new(),
            arguments: String::new(),
            reminder: None,
            time: 0,
            text: format!("the record of this call is damaged: {reason}"),
            error: None,
        }
    }

    pub(in crate::persistence) fn encode(self) -> Result<Bytes, StoreError> {
        let fields = (
            self.grain,
            self.method,
            self.arguments,
            self.reminder,
            self.time,
            self.text,
            self.error,
        );
        format::encode_record(&fields, Some(&FIELDS))
    }

    /// Adds the call to an encoded failure.
    pub(in crate::persistence) fn with_call(encoded: &Bytes, call: &Bytes) -> Bytes {
        let value = &format::note(call);
        format::rewrite(encoded, |failure, out| match Composite::parse(failure) {
            Some(failure) => out.extend(failure.with_notes(&[Field::new(CALL, value)])),
            None => out.extend(failure),
        })
    }

    #[cfg(feature = "cluster")]
    pub(in crate::persistence) fn call_of(stored: &[u8]) -> Option<Bytes> {
        format::read_note(&Composite::parse(format::payload(stored).ok()?)?, CALL)
    }

    pub(in crate::persistence) fn decode(stored: &[u8]) -> Result<Self, String> {
        let (grain, method, arguments, reminder, time, text, error) =
            format::decode_fields(stored, &FIELDS)?;
        Ok(Self {
            grain,
            method,
            arguments,
            reminder,
            time,
            text,
            error,
        })
    }
}

impl fmt::Display for FailedCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            grain,
            method,
            arguments,
            text,
            ..
        } = self;
        write!(f, "{grain}.{method}({arguments}) failed: {text}")
    }
}
