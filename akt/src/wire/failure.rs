//! The variants of an error that have the status 500 or 503.
//!
//! Other errors are a handler's reply. These say that the handler could not do its work, so the runtime
//! turns them into an `AskError` of its own, which a caller can classify without knowing the error's type.

use core::error::Error;

use super::adapter::cause::messages_of;
use crate::base::text::Sanitized;

/// Bounds the text, which is logged and sent to the caller.
const TEXT_BYTES: usize = 1024;

/// Describes an error whose variant has the status 500 or 503.
#[derive(Debug)]
pub struct Failure {
    pub(crate) is_retryable: bool,
    pub(crate) text: String,
}

impl Failure {
    /// Takes the text from `error` and its sources, or else from the name of the variant.
    #[must_use]
    pub fn new(is_retryable: bool, variant: &str, error: Option<&dyn Error>) -> Self {
        let chain = core::fmt::from_fn(|f| match error {
            Some(error) => f.write_str(&messages_of(error).join(": ")),
            None => f.write_str(variant),
        });
        let mut text = Sanitized(&chain).to_string();
        text.truncate(text.floor_char_boundary(TEXT_BYTES));
        Self { is_retryable, text }
    }
}

/// Detects whether `T` implements `Error`. If the inherent method applies, rustc prefers it to the one
/// from [`NotAnError`].
#[derive(Debug)]
pub struct ErrorProbe<'a, T>(pub &'a T);

impl<'a, T: Error> ErrorProbe<'a, T> {
    /// Returns the value.
    #[must_use]
    #[allow(clippy::unnecessary_wraps, reason = "the fallback has the same form")]
    pub fn error(self) -> Option<&'a dyn Error> {
        Some(self.0)
    }
}

/// The fallback of [`ErrorProbe`] for all other types.
pub trait NotAnError: Sized {
    /// Returns `None`.
    fn error(self) -> Option<&'static dyn Error> {
        None
    }
}

impl<T> NotAnError for ErrorProbe<'_, T> {}
