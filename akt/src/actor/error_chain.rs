//! Errors that keep their sources, through an ask and between nodes.

use std::any::Any;
use std::error::Error;
use std::io;

use crate::actor::error::AskError;

type BoxError = Box<dyn Error + Send + Sync>;

/// Returns the source of a handler's error. That need not implement `Error`, so only the types whose
/// job is to carry causes are recognized.
pub(super) fn source_of(error: &dyn Any) -> Option<&(dyn Error + 'static)> {
    if let Some(error) = error.downcast_ref::<anyhow::Error>() {
        error.source()
    } else if let Some(error) = error.downcast_ref::<BoxError>() {
        error.source()
    } else if let Some(error) = error.downcast_ref::<io::Error>() {
        error.source()
    } else if let Some(error) = error.downcast_ref::<AskError<anyhow::Error>>() {
        error.source()
    } else {
        error.downcast_ref::<AskError<BoxError>>()?.source()
    }
}

impl<E: Into<BoxError>> AskError<E> {
    /// Converts this to an error that has the [sources](Error::source) of the handler's error.
    ///
    /// Write `call.await.map_err(AskError::chained)?` to pass them on to `anyhow` or a boxed error. A plain `?`
    /// does that too, if the handler's error is itself one of those.
    #[must_use]
    pub fn chained(self) -> ChainedError {
        ChainedError(self.into_handler().map_or_else(BoxError::from, E::into))
    }
}

/// A handler's error or an [`AskFault`](crate::actor::AskFault), with its message and sources.
/// Created by [`AskError::chained`].
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct ChainedError(BoxError);

impl ChainedError {
    /// Returns the error, which can be downcast.
    #[must_use]
    pub fn into_inner(self) -> Box<dyn Error + Send + Sync> {
        self.0
    }
}

/// The messages of an error and its sources, as a handler error that can be sent between nodes.
///
/// `?` converts any [`Error`] to it, and [`new`](Self::new) converts an `anyhow::Error` or a
/// string. It keeps the first 64 messages, and displays them separated by colons.
/// [`AskError::chained`] turns them back into sources.
///
/// An HTTP client receives these messages. To keep them from it, return an `anyhow::Error` or a boxed
/// error instead.
///
/// ```
/// use akt::actor::ErrorChain;
///
/// fn parse(text: &str) -> Result<u8, ErrorChain> {
///     Ok(text.parse()?)
/// }
///
/// assert_eq!(parse("x").unwrap_err().to_string(), "invalid digit found in string");
/// ```
#[cfg(feature = "macros")]
#[crate::message(name = "akt.ErrorChain", part)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ErrorChain {
    messages: Vec<String>,
}

#[cfg(feature = "macros")]
mod serializable {
    use std::fmt;

    use super::{BoxError, Error, ErrorChain};
    use crate::wire::{Link, messages_of};

    impl ErrorChain {
        /// Records the messages of `error` and its sources.
        pub fn new(error: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
            Self::of(&*error.into())
        }

        fn of(error: &dyn Error) -> Self {
            let messages = messages_of(error);
            Self { messages }
        }

        /// Returns the messages, from the error to its root cause.
        #[must_use]
        pub fn messages(&self) -> &[String] {
            &self.messages
        }
    }

    // `ErrorChain` does not implement `Error`, which would conflict with this conversion.
    impl<E: Error> From<E> for ErrorChain {
        fn from(error: E) -> Self {
            Self::of(&error)
        }
    }

    impl fmt::Display for ErrorChain {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str(&self.messages.join(": "))
        }
    }

    impl From<ErrorChain> for BoxError {
        fn from(chain: ErrorChain) -> Self {
            Link::chain(chain.messages).into()
        }
    }
}
