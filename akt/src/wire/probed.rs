//! Uses the traits that a type happens to have, where akt writes it with foreign code.
//!
//! A macro cannot see a type's impls, so it passes the results of [probes](super::ForeignProbe) as
//! constants.

use core::fmt::Debug;
use core::marker::PhantomData;

use crate::wire::adapter::Condition;
use crate::wire::coded::{changed, incomparable, unwritten};
use crate::wire::contents::secret_fields;
use crate::wire::document::Structure;
use crate::wire::{CodecError, MessageCodec, NamedWriter, Schema};

/// The type has neither `PartialEq` nor `Debug`.
pub const BY_NOTHING: u8 = 0;
/// The type has only `Debug`.
pub const BY_DEBUG: u8 = 1;
/// The type has `PartialEq`.
pub const BY_EQ: u8 = 2;

/// The trait with which a type is compared, as a type.
#[derive(Debug)]
pub struct ComparedBy<const BY: u8>;

/// Compares a value with what was read back.
pub trait Compares<T> {
    /// Returns `true` if `read_back` gives a value that is known to differ.
    fn differs(value: &T, read_back: impl Fn() -> Option<T>) -> bool;
}

impl<T> Compares<T> for ComparedBy<BY_NOTHING> {
    fn differs(_: &T, _: impl Fn() -> Option<T>) -> bool {
        false
    }
}

impl<T: Debug> Compares<T> for ComparedBy<BY_DEBUG> {
    fn differs(value: &T, read_back: impl Fn() -> Option<T>) -> bool {
        // Two copies of a hash table show their entries in different orders.
        let shown = |value: &T| {
            let mut lines: Vec<_> = format!("{value:#?}").lines().map(str::to_owned).collect();
            lines.sort_unstable();
            lines
        };
        let Some(copy) = read_back() else {
            return false;
        };
        // The first copy is still alive, so the second differs from it if `Debug` shows an address.
        let first = shown(&copy);
        first != shown(value) && read_back().is_some_and(|second| shown(&second) == first)
    }
}

impl<T: PartialEq> Compares<T> for ComparedBy<BY_EQ> {
    #[allow(clippy::eq_op, reason = "a value with a NaN equals nothing")]
    fn differs(value: &T, read_back: impl Fn() -> Option<T>) -> bool {
        // A type that makes up a part whenever it is read, such as a new ID, equals nothing either.
        let is_repeatable = |copy: &T| read_back().is_some_and(|second| second == *copy);
        read_back().is_some_and(|copy| copy != *value && value == value && is_repeatable(&copy))
    }
}

/// A comparison that can show whether `Display` has written the whole of a `T`.
#[diagnostic::on_unimplemented(
    message = "akt cannot tell whether the text of a `{T}` is read back as the same value",
    label = "needs `PartialEq` or `Debug`",
    note = "`via(… = text)` refuses a value that `Display` rounds or shortens; derive `PartialEq` for `{T}`"
)]
pub trait ComparesText<T>: Compares<T> {}

impl<T: Debug> ComparesText<T> for ComparedBy<BY_DEBUG> {}

impl<T: PartialEq> ComparesText<T> for ComparedBy<BY_EQ> {}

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
pub struct Probed<C, const BY: u8, const HAS_SCHEMA: bool>(PhantomData<C>);

impl<T, C: MessageCodec<T>, const BY: u8, const HAS_SCHEMA: bool> MessageCodec<T>
    for Probed<C, BY, HAS_SCHEMA>
where
    ComparedBy<BY>: Compares<T>,
    Condition<HAS_SCHEMA>: Visits<T>,
{
    const NAME: &'static str = C::NAME;
    const IS_ADDRESS: bool = C::IS_ADDRESS;
    const STRUCTURE: Option<Structure> = C::STRUCTURE;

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
        // `PartialEq` may compare only an ID, so it does not vouch for the secrets.
        let secrets_of = |value: &T| secret_fields(|out| Self::visit(value, out));
        let secrets = secrets_of(value);
        if !secrets.is_empty() && read_back().is_some_and(|copy| secrets_of(&copy) != secrets) {
            return Err(changed::<T>(C::NAME));
        }

        if BY != BY_EQ {
            C::check_written_fields(value, encoded)?;
            // Each secret is among these fields. Nothing shows whether a further one is set.
            let found = C::unwritten_fields(value);
            if let Some(field) = found.names.get(secrets.len()) {
                return Err(unwritten::<T>(C::NAME, field));
            }
            // `Debug` also shows the caches that serde skips, so it is asked only if serde cannot tell.
            if !found.is_incomplete {
                return Ok(());
            }
            if BY == BY_NOTHING && !HAS_SCHEMA {
                return Err(incomparable::<T>(C::NAME));
            }
        }
        if ComparedBy::<BY>::differs(value, read_back) {
            return Err(changed::<T>(C::NAME));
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
