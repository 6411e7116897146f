//! Applies serde's `try_from` and `from` to input that serde has not read: a grain's key, and a value
//! from a `Client`, which may have been built with a more permissive type.
//!
//! Such input already has the target type. Generated code converts it back to the source type, and
//! then forward again.

use core::fmt::Display;

use crate::wire::{
    AlignedBuffer, CodedOrder, EncodeError, GrainKey, NamedWriter, Purpose, ReadBack, Schema, Wire,
};

/// Converts a value to the source type of its `try_from`, and back.
type RoundTrip<T> = fn(&T) -> Result<T, String>;

/// A type that converts to the source type of its `try_from`.
#[diagnostic::on_unimplemented(
    message = "akt cannot apply the `try_from` of `{Self}` to a grain's key or a `Client`'s value",
    label = "`{Self}` does not convert back to `{Source}`",
    note = "implement `From<{Self}>` for `{Source}`; a message can instead state its rule with `#[message(check = …)]`"
)]
pub trait ConvertsBack<Source> {
    /// Converts to the source type.
    fn convert_back(self) -> Source;
}

#[diagnostic::do_not_recommend]
impl<T: Into<Source>, Source> ConvertsBack<Source> for T {
    fn convert_back(self) -> Source {
        self.into()
    }
}

/// Converts as serde's `try_from` and `from` do.
///
/// # Errors
///
/// Returns the text of the conversion's error.
pub fn convert<T: TryFrom<Source, Error: Display>, Source>(source: Source) -> Result<T, String> {
    T::try_from(source).map_err(|error| error.to_string())
}

/// Copies a message, which need not be `Clone`.
///
/// # Errors
///
/// Fails if the message cannot be encoded.
pub fn copy_message<T: Schema>(value: &T) -> Result<T, String> {
    let mut encoded = AlignedBuffer::new();
    encoded.read_back = ReadBack::Unchecked;
    let written = value.encode_named(None, &mut encoded);
    written.map_err(|error| error.to_string())?;
    T::decode_stored(encoded.as_slice()).map_err(|error| error.to_string())
}

/// Returns the value's normal form, if that is another value.
///
/// A conversion that changes its own result again, such as one that hashes or scales, has no normal form.
fn normal_form<T>(
    value: &T,
    round_trip: RoundTrip<T>,
    is_same: fn(&T, &T) -> bool,
) -> Result<Option<T>, String> {
    let converted = round_trip(value)?;
    let is_normalized = !is_same(value, &converted)
        && round_trip(&converted).is_ok_and(|again| is_same(&converted, &again));
    Ok(is_normalized.then_some(converted))
}

/// Replaces a key with its normal form.
///
/// # Errors
///
/// Returns the error of the conversion.
pub fn normalize_key<K: GrainKey>(
    key: &mut K,
    round_trip: Option<RoundTrip<K>>,
) -> Result<(), String> {
    if let Some(round_trip) = round_trip
        && let Some(normal) = normal_form(key, round_trip, K::eq)?
    {
        *key = normal;
    }
    Ok(())
}

fn have_same_encoding<T: Schema>(one: &T, other: &T) -> bool {
    let comparable = |value: &T| {
        let mut out = AlignedBuffer::new().with_purpose(Purpose::Comparison(CodedOrder::Ignored));
        value.encode_named(None, &mut out).map(|()| out)
    };
    match (comparable(one), comparable(other)) {
        (Ok(one), Ok(other)) => one.as_slice() == other.as_slice(),
        _ => false,
    }
}

impl NamedWriter<'_> {
    /// Refuses a value that its conversion refuses or would normalize, if the value is being checked.
    #[doc(hidden)]
    pub fn check_conversion<T: Schema>(&mut self, value: &T, round_trip: RoundTrip<T>) {
        if self.purpose() != Purpose::Check || self.has_failed() {
            return;
        }
        let reason = match normal_form(value, round_trip, have_same_encoding) {
            Ok(None) => return,
            Ok(Some(_)) => NOT_NORMAL.to_owned(),
            Err(reason) => reason,
        };
        self.fail(EncodeError::Failed(reason.into()));
    }
}

/// The refusal of input that its type would have normalized.
pub(crate) const NOT_NORMAL: &str =
    "the value is not in its type's normal form; build the caller with the current type";
