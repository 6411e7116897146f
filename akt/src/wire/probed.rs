//! Uses the traits that a type happens to have, where akt writes it with foreign code.
//!
//! A macro cannot see a type's impls, so it passes the results of [probes](super::ForeignProbe) as
//! constants.

use core::marker::PhantomData;

use crate::wire::adapter::Condition;
use crate::wire::coded::{changed, unwritten};
use crate::wire::contents::secret_fields;
use crate::wire::{CodecError, MessageCodec, NamedWriter, Schema};

/// Compares a value with what was read back, if the condition says that `T` has `PartialEq`.
pub trait Compares<T> {
    /// Returns `true` if `read_back` gives a value that is known to differ.
    fn differs(value: &T, read_back: impl Fn() -> Option<T>) -> bool;
}

impl<T> Compares<T> for Condition<false> {
    fn differs(_: &T, _: impl Fn() -> Option<T>) -> bool {
        false
    }
}

impl<T: PartialEq> Compares<T> for Condition<true> {
    #[allow(clippy::eq_op, reason = "a value with a NaN equals nothing")]
    fn differs(value: &T, read_back: impl Fn() -> Option<T>) -> bool {
        // A type that makes up a part whenever it is read, such as a new ID, equals nothing either.
        let is_repeatable = |copy: &T| read_back().is_some_and(|second| second == *copy);
        read_back().is_some_and(|copy| copy != *value && value == value && is_repeatable(&copy))
    }
}

/// Visits the messages in a value, if the condition says that `T` is a wire type.
pub trait Visits<T> {
    /// Writes the value to `out`, whose purpose is a visit.
    fn visit(value: &T, out: &mut NamedWriter<'_>);
}

impl<T> Visits<T> for Condition<false> {
    fn visit(_: &T, _: &mut NamedWriter<'_>) {}
}

impl<T: Schema> Visits<T> for Condition<true> {
    fn visit(value: &T, out: &mut NamedWriter<'_>) {
        value.put(out);
    }
}

/// The codec `C`, which also refuses to change a value, and visits the messages in it.
#[derive(Debug)]
pub struct Probed<C, const HAS_EQ: bool, const HAS_SCHEMA: bool>(PhantomData<C>);

impl<T, C: MessageCodec<T>, const HAS_EQ: bool, const HAS_SCHEMA: bool> MessageCodec<T>
    for Probed<C, HAS_EQ, HAS_SCHEMA>
where
    Condition<HAS_EQ>: Compares<T>,
    Condition<HAS_SCHEMA>: Visits<T>,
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
        let read_back = || C::decode(encoded).ok();
        if !HAS_EQ {
            C::check_written_fields(value, encoded)?;
        }
        // `PartialEq` may compare only an ID, so it does not vouch for the secrets.
        let secrets_of = |value: &T| secret_fields(|out| Self::visit(value, out));
        let secrets = secrets_of(value);
        let loses_secret =
            !secrets.is_empty() && read_back().is_some_and(|copy| secrets_of(&copy) != secrets);
        if loses_secret || Condition::<HAS_EQ>::differs(value, read_back) {
            return Err(changed::<T>(C::NAME));
        }

        // Each secret is among these fields. Nothing shows whether a further one is set.
        if !HAS_EQ && let Some(field) = C::unwritten_fields(value).get(secrets.len()) {
            return Err(unwritten::<T>(C::NAME, field));
        }
        Ok(())
    }

    fn check_written_fields(value: &T, encoded: &[u8]) -> Result<(), CodecError> {
        C::check_written_fields(value, encoded)
    }

    fn visit(value: &T, out: &mut NamedWriter<'_>) {
        <Condition<HAS_SCHEMA> as Visits<T>>::visit(value, out);
    }

    fn run_checks(value: &T, out: &mut NamedWriter<'_>) {
        C::run_checks(value, out);
    }

    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        C::put_comparable(value, out)
    }
}
