//! Serialization and grain key errors.

use core::{any::Any, error::Error, fmt};
use std::sync::Arc;

use rkyv::rancor::{Source, Trace};

use super::NamedError;

/// An error from serializing a value. Nothing was sent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodeError {
    /// The encoded message is larger than the sender allows.
    #[error(
        "message too large ({bytes} bytes, limit {limit}); split it or raise the limit on every node"
    )]
    TooLarge {
        /// Exact size of the message in bytes.
        bytes: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The value is nested more deeply than a receiver accepts, as can happen with recursive types.
    #[error("message nested too deeply (limit {limit} levels); flatten or split it")]
    TooDeep {
        /// The limit in levels.
        limit: usize,
    },
    /// The elements of the value's lists, maps and boxes take more memory than a receiver allows.
    #[error(
        "message too large in memory ({bytes} bytes, limit {limit}); split it, or box its large optional elements"
    )]
    TooLargeInMemory {
        /// The memory of the elements in bytes.
        bytes: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The value's serializer, such as a custom codec, returned an error.
    #[error("failed to serialize message: {0}; check the value and any custom serializer")]
    Failed(Arc<str>),
    /// A check has refused a field. Only the writer that runs the checks reports this.
    #[doc(hidden)]
    #[error(transparent)]
    Located(NamedError),
}

impl EncodeError {
    /// Converts a codec's error, and keeps the type of a refusal for depth.
    #[cold]
    pub(super) fn of_codec(error: &super::CodecError) -> Self {
        match error.downcast_ref() {
            Some(&Self::TooDeep { limit }) => Self::TooDeep { limit },
            _ => Self::Failed(error.to_string().into()),
        }
    }
}

/// An error from deserializing a value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// The input exceeds the maximum message size.
    #[error(
        "message too large ({bytes} bytes, limit {limit}); split it or raise the limit on the receiving node"
    )]
    TooLarge {
        /// Size of the message in bytes.
        bytes: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The input is not a valid value of the type.
    #[error(
        "failed to deserialize {type_name}: {reason}; check that both nodes were built from the same message types"
    )]
    Invalid {
        /// The type that was expected.
        type_name: &'static str,
        /// The validation error.
        reason: Arc<str>,
    },
    /// The sender uses an incompatible version of the type.
    #[error(
        "incompatible version of {type_name}: {reason}; \
         see the `#[message]` docs for the schema evolution rules"
    )]
    Version {
        /// The type that was expected.
        type_name: &'static str,
        /// A description of the mismatch.
        reason: NamedError,
    },
}

/// An error from encoding or decoding a grain key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// The input is truncated.
    #[error("grain key is truncated; check that all nodes use the same key type")]
    Short,
    /// The input has this many trailing bytes after the key.
    #[error("grain key has {0} trailing bytes; check that all nodes use the same key type")]
    Trailing(usize),
    /// The input has the right length but is not a valid value of the named type.
    #[error("grain key contains an invalid {0}; check that all nodes use the same key type")]
    Invalid(&'static str),
    /// The key exceeds the size limit.
    #[error("grain key too long ({bytes} bytes, limit {limit}); use a shorter key, such as a hash")]
    TooLong {
        /// Size of the key in bytes.
        bytes: usize,
        /// The limit in bytes.
        limit: usize,
    },
}

/// The error type that akt uses with rkyv's traits. Its message lists the innermost cause last.
#[derive(Debug, thiserror::Error)]
#[error("{}", .0.text)]
pub struct WireFailure(Box<FailureDetail>);

#[derive(Debug)]
struct FailureDetail {
    text: String,
    /// Set if the cause is [`EncodeError::TooDeep`].
    depth_limit: Option<usize>,
}

impl WireFailure {
    /// Converts the failure of a serializer.
    pub(super) fn into_encode_error(self) -> EncodeError {
        match self.0.depth_limit {
            Some(limit) => EncodeError::TooDeep { limit },
            None => EncodeError::Failed(self.0.text.into()),
        }
    }
}

/// The length at which a [`WireFailure`] stops adding context. Malicious input could otherwise add
/// an entry for every nesting level.
const FAILURE_TEXT_BYTES: usize = 256;

impl Trace for WireFailure {
    fn trace<R: fmt::Debug + fmt::Display + Send + Sync + 'static>(mut self, trace: R) -> Self {
        if self.0.text.len() <= FAILURE_TEXT_BYTES {
            self.0.text = format!("{trace}: {}", self.0.text);
        }
        self
    }
}

impl Source for WireFailure {
    fn new<T: Error + Send + Sync + 'static>(source: T) -> Self {
        let depth_limit = match (&source as &dyn Any).downcast_ref() {
            Some(&EncodeError::TooDeep { limit }) => Some(limit),
            _ => None,
        };
        let text = source.to_string();
        Self(Box::new(FailureDetail { text, depth_limit }))
    }
}
