//! Runs the checks that types declare with `#[message(check = …)]`.
//!
//! Decoding never runs them, because a stored value must stay readable after its type's check has become
//! stricter. Instead, the code that receives a value from outside calls [`check_input`]. That finds
//! the checked parts at any depth by writing the value into a buffer that keeps no bytes.
//!
//! Other code, such as an extractor of axum, reads outside values with a derived `Deserialize` impl. So that impl
//! runs the check, except inside [`without_checks`], with which akt decodes.

use core::cell::{Cell, RefCell};
use core::fmt::Display;
use core::marker::PhantomData;

use crate::wire::fingerprint::has_check;
use crate::wire::{
    AlignedBuffer, Arguments, EncodeError, NamedError, NamedWriter, Purpose, Schema, Wire,
};

/// Fails with the first refusal, which has the check's message and the path to its field.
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
        Err(EncodeError::Located(refusal)) => Err(refusal),
        Err(other) => Err(NamedError::new(other)),
    }
}

/// Runs the checks in a value, whose refusal goes to the writer.
type CheckParts<T> = fn(&T, &mut NamedWriter<'_>);

/// Runs the checks in a key.
type CheckKey<T> = fn(&T) -> Result<(), String>;

/// Reads a key as serde would.
type ReadKey<T> = fn(&T) -> Result<T, String>;

/// Finds the checks of a type that need not be a wire type. If an inherent constant applies, rustc prefers
/// it to the one from [`NotChecked`].
#[derive(Debug)]
pub struct CheckProbe<T>(PhantomData<fn() -> T>);

impl<T: Schema> CheckProbe<T> {
    /// For a field of a type with a codec.
    pub const PARTS: Option<CheckParts<T>> = Some(T::put);
    /// For a grain's key.
    pub const KEY: Option<CheckKey<T>> =
        Some(|key| check_input(key, None).map_err(|refusal| refusal.to_string()));
}

#[cfg(feature = "json")]
impl<T: serde::Serialize + serde::de::DeserializeOwned> CheckProbe<T> {
    /// For a grain's key, whose `Deserialize` impl may validate or normalize.
    pub const READ_KEY: Option<ReadKey<T>> = Some(|key| {
        let json = serde_json::to_vec(key).map_err(|error| error.to_string())?;
        without_checks(|| serde_json::from_slice(&json)).map_err(|error| error.to_string())
    });
}

/// The fallback of [`CheckProbe`] for all other types.
pub trait NotChecked<T> {
    /// The type is no wire type.
    const PARTS: Option<CheckParts<T>> = None;
    /// The type is no wire type.
    const KEY: Option<CheckKey<T>> = None;
    /// The type lacks serde's impls.
    const READ_KEY: Option<ReadKey<T>> = None;
}

impl<T> NotChecked<T> for CheckProbe<T> {}

thread_local! {
    /// The outcome so far, while a serde value is searched for messages with checks. The `Serialize` impls
    /// of the types in between have no other way to pass it on.
    static SEARCH: RefCell<Option<Result<(), EncodeError>>> = const { RefCell::new(None) };

    /// Set while akt decodes a value with foreign code, which cannot pass that on to a `Deserialize` impl.
    static IS_DECODING: Cell<bool> = const { Cell::new(false) };
}

/// Runs code that may call a `Deserialize` impl, for a value that is stored or that akt checks itself.
pub(super) fn without_checks<R>(decode: impl FnOnce() -> R) -> R {
    /// Also restores the flag after a panic, which would leave the checks off for this thread.
    struct Restore(bool);

    impl Drop for Restore {
        fn drop(&mut self) {
            IS_DECODING.set(self.0);
        }
    }

    let _outer = Restore(IS_DECODING.replace(true));
    decode()
}

/// Runs a message's check at the end of its `Deserialize` impl, unless akt is decoding.
///
/// # Errors
///
/// Returns the check's error.
pub fn check_deserialized<T, E>(value: T, check: impl FnOnce(&T) -> Result<(), E>) -> Result<T, E> {
    if !IS_DECODING.get() {
        check(&value)?;
    }
    Ok(value)
}

/// Runs `work` with this state of the search, and returns the state that it leaves.
fn with_search(
    state: Option<Result<(), EncodeError>>,
    work: impl FnOnce(),
) -> Option<Result<(), EncodeError>> {
    /// Also restores the outer state after a panic, which would leave the checks on for stored values.
    struct Restore(Option<Result<(), EncodeError>>);

    impl Drop for Restore {
        fn drop(&mut self) {
            SEARCH.set(self.0.take());
        }
    }

    let _outer = Restore(SEARCH.replace(state));
    work();
    SEARCH.take()
}

/// Runs a message's own checks, if its `Serialize` impl was called by a search for them.
pub fn check_serialized(checks: impl FnOnce(&mut NamedWriter<'_>)) {
    // Any code can serialize a message, including a destructor of an ending thread.
    if SEARCH.try_with(|search| matches!(*search.borrow(), Some(Ok(())))) != Ok(true) {
        return;
    }
    let mut discarded = AlignedBuffer::with_limit(0).with_purpose(Purpose::Check);
    let mut out = NamedWriter::new(&mut discarded, None);
    // A check may serialize its value, which must not run the check again.
    with_search(None, || checks(&mut out));
    SEARCH.set(Some(out.finish()));
}

impl NamedWriter<'_> {
    /// Runs the checks of the messages that `serialize` visits.
    #[cfg(any(feature = "cbor", feature = "json"))]
    pub(super) fn check_visited(&mut self, serialize: impl FnOnce()) {
        if let Some(Err(refusal)) = with_search(Some(Ok(())), serialize) {
            self.fail(refusal);
        }
    }

    /// Visits a field of a type with a codec, if the value is being checked or inspected.
    #[doc(hidden)]
    pub fn check_field<T>(&mut self, name: &str, field: &T, check: Option<CheckParts<T>>) {
        if self.purpose().is_visit()
            && !self.has_failed()
            && let Some(check) = check
        {
            self.inside_codec(|out| check(field, out));
            self.locate_refusal(name);
        }
    }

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
