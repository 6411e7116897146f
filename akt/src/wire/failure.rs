//! The errors that say that a handler could not do its work: variants with the status 500 or 503, and causes.
//!
//! Other errors are a handler's reply. The runtime turns these into an `AskError` of its own, which a caller can
//! classify without knowing the error's type.

use core::cell::RefCell;
use core::error::Error;

use super::adapter::cause::messages_of;
use super::{AlignedBuffer, Purpose, Wire};
use crate::base::text::Sanitized;

/// Bounds the text, which is logged and sent to the caller.
const TEXT_BYTES: usize = 1024;

/// Describes such an error.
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
        Self::with_text(is_retryable, &chain)
    }

    fn with_text(is_retryable: bool, text: &dyn core::fmt::Display) -> Self {
        let mut text = Sanitized(&text).to_string();
        text.truncate(text.floor_char_boundary(TEXT_BYTES));
        Self { is_retryable, text }
    }
}

/// What [`failure_inside`] has found so far.
#[derive(Default)]
struct Search {
    failure: Option<Failure>,
    /// The last cause has displayed a transient `AskError`.
    is_transient: bool,
}

thread_local! {
    /// An `anyhow::Error` cannot be downcast to an `AskError<E>` of an unknown `E`, but it does display it.
    static SEARCH: RefCell<Option<Search>> = const { RefCell::new(None) };
}

fn update(change: impl FnOnce(&mut Search)) {
    let _ = SEARCH.try_with(|search| search.borrow_mut().as_mut().map(change));
}

/// Returns the failure at any depth of `error`. The outermost variant with a status decides, and else the
/// first cause.
pub(crate) fn failure_inside<E: Wire>(error: &E) -> Option<Failure> {
    let enclosing = SEARCH.replace(Some(Search::default()));
    let mut encoded = AlignedBuffer::new().with_purpose(Purpose::Inspection);
    // A failure may have a field that cannot be serialized, and the reply's own encoding reports any other error.
    drop(error.encode_named(None, &mut encoded));
    let failure = SEARCH.replace(enclosing)?.failure?;
    // The text is logged, and the cause may be in a field that logs must hide.
    #[cfg(any(feature = "cluster", feature = "persistence"))]
    if super::inspect::has_redacted_field(encoded.as_slice()) {
        let shown = super::inspect::describe(encoded.as_slice(), encoded.value_type);
        return Some(Failure::with_text(failure.is_retryable, &shown));
    }
    Some(failure)
}

pub(crate) fn note_transient_error() {
    update(|search| search.is_transient = true);
}

pub(super) fn note_cause(messages: &[String]) {
    update(|search| {
        let is_retryable = core::mem::take(&mut search.is_transient);
        if search.failure.is_none() {
            search.failure = Some(Failure::with_text(is_retryable, &messages.join(": ")));
        }
    });
}

/// Follows the fields of a variant with a status. `None` stands for a refusal.
pub(super) fn note_variant(mut failure: Option<Failure>) {
    update(|search| {
        // An outage stays one, also in a variant that collects all other errors.
        if let (Some(outer), Some(inner)) = (&mut failure, &search.failure) {
            outer.is_retryable |= inner.is_retryable;
        }
        search.failure = failure;
    });
}

/// The error of a handler that never refuses a call, so that a durable send to it cannot fail for good.
#[diagnostic::on_unimplemented(
    message = "the handler can refuse this durable send with a `{Self}`",
    label = "nothing would handle the refusal",
    note = "use `send_durable_or` to get a call back, or `send_durable_ignoring_refusal` if a refusal needs no action"
)]
pub trait NeverRefuses {}

impl NeverRefuses for core::convert::Infallible {}
impl NeverRefuses for std::io::Error {}
impl NeverRefuses for Box<dyn Error + Send + Sync> {}
#[cfg(feature = "cluster")]
impl NeverRefuses for anyhow::Error {}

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
