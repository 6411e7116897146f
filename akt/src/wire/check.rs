//! Runs the checks that types declare with `#[message(check = …)]`.
//!
//! Decoding never runs them, because a stored value must stay readable after its type's check has become
//! stricter. Instead, the code that receives a value from outside calls [`check_input`]. That finds
//! the checked parts at any depth by writing the value into a buffer that keeps no bytes.

use core::fmt::Display;

use crate::wire::fingerprint::has_check;
use crate::wire::{AlignedBuffer, Arguments, EncodeError, NamedError, NamedWriter, Purpose, Wire};

/// Fails with the first refusal, in the form ``"`order`: `discount`: the check's message"``.
///
/// If `value` is a handler's argument tuple, `arguments` supplies the names.
pub(crate) fn check_input<T: Wire>(
    value: &T,
    arguments: Option<&'static Arguments>,
) -> Result<(), NamedError> {
    if !has_check::<T>() {
        return Ok(());
    }
    run_checks(&|discarded| value.encode_named(arguments, discarded))
}

fn run_checks(
    write: &dyn Fn(&mut AlignedBuffer) -> Result<(), EncodeError>,
) -> Result<(), NamedError> {
    let mut discarded = AlignedBuffer::with_limit(0).with_purpose(Purpose::Check);
    match write(&mut discarded) {
        // The writer reports a refusal before the size, which always exceeds the limit.
        Ok(()) | Err(EncodeError::TooLarge { .. }) => Ok(()),
        Err(EncodeError::Failed(reason)) => Err(NamedError::new(reason)),
        Err(other) => Err(NamedError::new(other)),
    }
}

impl NamedWriter<'_> {
    /// Runs a type's check, if the value is being checked. A type calls this after it has written its
    /// fields, so its check can rely on theirs.
    #[doc(hidden)]
    pub fn check<T, E: Display>(&mut self, value: &T, check: impl FnOnce(&T) -> Result<(), E>) {
        if self.purpose() == Purpose::Check
            && !self.has_failed()
            && let Err(reason) = check(value)
        {
            self.fail(EncodeError::Failed(reason.to_string().into()));
        }
    }
}
