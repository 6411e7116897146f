//! Uses the traits that a type happens to have, where akt writes it with foreign code.
//!
//! A macro cannot see a type's impls, so it passes the results of [probes](super::ForeignProbe) as
//! constants.

use core::marker::PhantomData;

use crate::wire::adapter::Condition;
use crate::wire::{CodecError, MessageCodec, NamedWriter, Schema};

/// Compares a value with what was read back, if the condition says that `T` has `PartialEq`.
pub trait Compares<T> {
    /// Returns `true` if `read_back` gives a value that is known to differ.
    fn differs(value: &T, read_back: impl FnOnce() -> Option<T>) -> bool;
}

impl<T> Compares<T> for Condition<false> {
    fn differs(_: &T, _: impl FnOnce() -> Option<T>) -> bool {
        false
    }
}

impl<T: PartialEq> Compares<T> for Condition<true> {
    #[allow(clippy::eq_op, reason = "a value with a NaN equals nothing")]
    fn differs(value: &T, read_back: impl FnOnce() -> Option<T>) -> bool {
        read_back().is_some_and(|copy| copy != *value && value == value)
    }
}

/// Runs the checks in a value, if the condition says that `T` is a wire type.
pub trait RunsChecks<T> {
    /// Reports a refusal to `out`, whose purpose is a check.
    fn run_checks(value: &T, out: &mut NamedWriter<'_>);
}

impl<T> RunsChecks<T> for Condition<false> {
    fn run_checks(_: &T, _: &mut NamedWriter<'_>) {}
}

impl<T: Schema> RunsChecks<T> for Condition<true> {
    fn run_checks(value: &T, out: &mut NamedWriter<'_>) {
        value.put(out);
    }
}

/// The codec `C`, which also refuses to change a value, and runs the checks in it.
#[derive(Debug)]
pub struct Probed<C, const HAS_EQ: bool, const HAS_SCHEMA: bool>(PhantomData<C>);

impl<T, C: MessageCodec<T>, const HAS_EQ: bool, const HAS_SCHEMA: bool> MessageCodec<T>
    for Probed<C, HAS_EQ, HAS_SCHEMA>
where
    Condition<HAS_EQ>: Compares<T>,
    Condition<HAS_SCHEMA>: RunsChecks<T>,
{
    const NAME: &'static str = C::NAME;
    const IS_ADDRESS: bool = C::IS_ADDRESS;

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        C::encode(value, out)
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        C::decode(bytes)
    }

    fn note_stored_address(encoded: &[u8]) {
        C::note_stored_address(encoded);
    }

    fn check_encoded(value: &T, encoded: &[u8]) -> Result<(), CodecError> {
        C::check_encoded(value, encoded)
    }

    fn check_unchanged(value: &T, encoded: &[u8]) -> Result<(), CodecError> {
        if Condition::<HAS_EQ>::differs(value, || C::decode(encoded).ok()) {
            let name = core::any::type_name::<T>();
            let reason = format!(
                "the {} codec would change this `{name}`, for example by skipping a field; convert \
                 it to a `#[message]` type",
                C::NAME
            );
            return Err(reason.into());
        }
        Ok(())
    }

    fn run_checks(value: &T, out: &mut NamedWriter<'_>) {
        <Condition<HAS_SCHEMA> as RunsChecks<T>>::run_checks(value, out);
        C::run_checks(value, out);
    }

    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        C::put_comparable(value, out)
    }
}
