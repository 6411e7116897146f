//! The error that ends a stream.

use std::any::Any;
use std::error::Error as StdError;
use std::sync::Arc;

use crate::actor::StreamError;
use crate::base::limits::{REMOTE_STREAM_CLAIM, STREAM_SIZE_MAX};
use crate::base::panic::discard;

/// Any error that a stage can fail with.
pub type BoxError = Box<dyn StdError + Send + Sync>;

/// The error that ends a stream. Cheap to clone.
///
/// Stages emit earlier elements first, including a partial batch. `fold` and `sliding` discard their
/// unfinished result. In merges, zips and `flat_map_merge`, the error can overtake earlier elements, which are
/// discarded. A panic also discards what the fused stages after it hold, up to the next queue, named stage,
/// concurrent stage, `recover` or restart.
// One word, so that a small element and its `Result` pass between stages in registers.
#[derive(Debug, Clone, thiserror::Error)]
#[error(transparent)]
pub struct Error(Arc<ErrorKind>);

/// The reason a stream failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A stage returned an error. Use [`Error::downcast_ref`] to inspect it.
    #[error(transparent)]
    Failed(BoxError),
    /// A stage panicked with this message.
    #[error("a stream stage panicked: {0}")]
    Panicked(String),
    /// The stream was aborted, or its tokio runtime shut down.
    #[error("the stream was aborted")]
    Aborted,
    /// The actor system shut down before the stream was complete.
    #[error("the actor system shut down before the stream was complete")]
    Shutdown,
    /// Another output of a fan-out was stopped, which ended the source that this stream shares with it.
    #[error(
        "another stream stopped the shared source; stop this stream too, or abort the other instead"
    )]
    Stopped,
    /// The named argument of an operator is zero or too large.
    #[error("{0} must be between 1 and {STREAM_SIZE_MAX}")]
    InvalidSize(&'static str),
    /// The period of a tick or throttle is zero.
    #[error("the period of a tick or throttle must be greater than zero")]
    ZeroPeriod,
    /// A buffer of this capacity was full, and its strategy is to fail.
    #[error("stream buffer overflow (capacity {0}); increase it or use backpressure")]
    BufferOverflow(usize),
    /// There are more distinct keys than this limit allows.
    #[error("too many substreams (limit {0}); raise the limit or end idle substreams")]
    TooManySubstreams(usize),
    /// A partition function returned this index, which is out of range.
    #[error("partition has no output {0}; return an index below the number of outputs")]
    NoSuchOutput(usize),
    /// A sequence number is missing or repeated.
    #[error("expected sequence number {expected}, found {found}")]
    OutOfSequence {
        /// The next number in the sequence.
        expected: u64,
        /// The lowest number among the inputs.
        found: u64,
    },
    /// The sink's receiver was dropped or disconnected before the end of the stream.
    #[error("the sink's receiver was dropped or disconnected before the stream ended")]
    SinkClosed,
    /// A sink reference was not used in time.
    #[error("sink reference expired unused after {REMOTE_STREAM_CLAIM:?}; request a new one")]
    Unclaimed,
    /// The other end of a stream reference failed, or its node was lost.
    #[error(transparent)]
    Streaming(StreamError),
}

impl From<ErrorKind> for Error {
    fn from(kind: ErrorKind) -> Self {
        Self(Arc::new(kind))
    }
}

impl Error {
    /// Wraps an error as [`ErrorKind::Failed`]. An `Error` or an `ErrorKind` is not wrapped, and a
    /// [`StreamError`] becomes [`ErrorKind::Streaming`].
    pub fn new(error: impl Into<BoxError>) -> Self {
        Self::from_boxed(error.into())
    }

    fn from_boxed(error: BoxError) -> Self {
        if let Some(error) = error.downcast_ref::<Self>() {
            error.clone()
        } else if let Some(error) = error.downcast_ref::<StreamError>() {
            ErrorKind::Streaming(error.clone()).into()
        } else {
            error
                .downcast()
                .map_or_else(ErrorKind::Failed, |kind| *kind)
                .into()
        }
    }

    /// Returns the reason for the failure.
    #[must_use]
    pub fn kind(&self) -> &ErrorKind {
        &self.0
    }

    /// Returns the error that a stage failed with, if it is an `E`.
    #[must_use]
    pub fn downcast_ref<E: StdError + 'static>(&self) -> Option<&E> {
        match self.kind() {
            ErrorKind::Failed(error) => error.downcast_ref(),
            _ => None,
        }
    }

    /// Returns `true` if running the stream again may succeed: a buffer overflowed, a sink reference
    /// expired, or a [`StreamError`] is transient.
    ///
    /// Returns `false` for a stage's own error. Use [`downcast_ref`](Self::downcast_ref) to inspect it.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self.kind() {
            ErrorKind::BufferOverflow(_) | ErrorKind::Unclaimed => true,
            ErrorKind::Streaming(error) => error.is_transient(),
            ErrorKind::Failed(_)
            | ErrorKind::Panicked(_)
            | ErrorKind::Aborted
            | ErrorKind::Shutdown
            | ErrorKind::Stopped
            | ErrorKind::InvalidSize(_)
            | ErrorKind::ZeroPeriod
            | ErrorKind::TooManySubstreams(_)
            | ErrorKind::NoSuchOutput(_)
            | ErrorKind::OutOfSequence { .. }
            | ErrorKind::SinkClosed => false,
        }
    }

    pub(super) fn from_panic(payload: Box<dyn Any + Send>) -> Self {
        let literal = payload.downcast_ref::<&str>().copied();
        let text = literal.or_else(|| payload.downcast_ref::<String>().map(String::as_str));
        let kind = ErrorKind::Panicked(text.unwrap_or("non-string panic payload").into());
        discard(payload);
        kind.into()
    }
}

/// Validates a size, count or concurrency limit.
pub(super) fn check_size(name: &'static str, size: usize) -> Result<usize, Error> {
    match size {
        1..=STREAM_SIZE_MAX => Ok(size),
        _ => Err(ErrorKind::InvalidSize(name).into()),
    }
}

#[cfg(test)]
mod tests {
    use super::{Error, ErrorKind, StreamError};

    #[test]
    fn overflow_and_lost_references_are_transient() {
        assert!(Error::from(ErrorKind::BufferOverflow(1)).is_transient());
        assert!(Error::from(ErrorKind::Unclaimed).is_transient());
        assert!(Error::new(StreamError::Unfinished).is_transient());
        assert!(!Error::new(StreamError::Transfer("too large".into())).is_transient());
        assert!(!Error::from(ErrorKind::Shutdown).is_transient());
        assert!(!Error::new("a stage failed").is_transient());
    }
}
