//! Lets a hook return any error that converts to a boxed one, such as `anyhow::Error`.
//!
//! A blanket `HookError` impl for these would overlap the one for `Into<StartError>`.

use std::error::Error;

use crate::actor::error::StartError;

/// Wraps a hook's return value. If the inherent method applies, rustc prefers it to the one from
/// [`NotBoxed`].
#[derive(Debug)]
pub struct HookProbe<R>(pub R);

impl<E: Into<Box<dyn Error + Send + Sync>>> HookProbe<Result<(), E>> {
    /// Converts the error.
    #[allow(clippy::missing_errors_doc, reason = "it is the hook's error")]
    pub fn converted(self) -> Result<(), StartError> {
        self.0.map_err(StartError::new)
    }
}

/// The fallback of [`HookProbe`] for all other types.
pub trait NotBoxed<R> {
    /// Returns the value unchanged.
    fn converted(self) -> R;
}

impl<R> NotBoxed<R> for HookProbe<R> {
    fn converted(self) -> R {
        self.0
    }
}
