//! Notices the hidden fields that foreign code writes out.
//!
//! No description reveals a message inside a type without `#[message]`, or behind a type parameter. So the
//! generated `Serialize` and `Debug` impls of a message report its hidden fields whenever they run.

use std::cell::Cell;

/// How much of a hidden field some code has written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Exposure {
    None,
    /// One of serde's options has decided what to write, which may be the value, a mask or nothing.
    Converted,
    Plain,
}

thread_local! {
    /// The impls of the types around a message have no other way to pass it on.
    static EXPOSURE: Cell<Exposure> = const { Cell::new(Exposure::None) };
}

/// Runs `write`, and returns the greatest exposure in it. That also counts for an enclosing call.
pub(crate) fn exposure_of<R>(write: impl FnOnce() -> R) -> (R, Exposure) {
    let enclosing = EXPOSURE.with(|current| current.replace(Exposure::None));
    let result = write();
    let exposure = EXPOSURE.with(Cell::get);
    note(enclosing);
    (result, exposure)
}

pub(super) fn note(exposure: Exposure) {
    EXPOSURE.with(|current| current.set(current.get().max(exposure)));
}

/// Notes that serde writes a message with a `#[redact]` field. `options` are those of serde's options that
/// replace the field's value or leave it out.
pub fn note_redacted(options: &[&str]) {
    note(if options.is_empty() {
        Exposure::Plain
    } else {
        Exposure::Converted
    });
}
