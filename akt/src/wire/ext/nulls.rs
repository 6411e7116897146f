//! Finds the parts of a serde value that would be lost by being written as `null`.
//!
//! JSON and CBOR write `Some(None)` like `None`, and JSON does the same with NaN and the infinities.
//!
//! The search also stops at a depth limit, so it must precede any serializer that recurses without one.

use core::cell::Cell;

use serde::de::value::Error;
use serde::ser::{self, Error as _, Serialize, Serializer};

use crate::base::limits::CBOR_CODEC_DEPTH;
use crate::wire::{CodecError, EncodeError};

/// The floats that a format can represent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Floats {
    All,
    #[cfg(feature = "json")]
    Finite,
}

/// Counts the `Some`s that leave no trace, because their content is written as `null`. Fails on a float
/// that the format lacks, and on more than `limit` levels of arrays and maps.
pub(super) fn hidden_somes<T: Serialize>(
    value: &T,
    floats: Floats,
    limit: usize,
) -> Result<usize, CodecError> {
    let hidden = Cell::new(0);
    let is_too_deep = Cell::new(false);
    let searched = value.serialize(Nulls {
        floats,
        hidden: &hidden,
        is_too_deep: &is_too_deep,
        levels_left: limit,
        enclosing: 0,
    });
    if is_too_deep.get() {
        return Err(EncodeError::TooDeep { limit }.into());
    }
    searched?;
    Ok(hidden.get())
}

/// Serializes every part of a value, up to the depth that the more generous of the two formats allows.
pub(super) fn visit_parts<T: Serialize>(value: &T) -> Result<usize, CodecError> {
    hidden_somes(value, Floats::All, CBOR_CODEC_DEPTH)
}

/// Fails if a value with `hidden` such `Some`s is read back with another number of them. A value that
/// cannot be read at all is left to its reader, because it may only be meant for an HTTP response.
pub(super) fn check_somes<T: Serialize>(
    hidden: usize,
    read_back: Result<T, CodecError>,
) -> Result<(), CodecError> {
    match read_back {
        Ok(copy) if visit_parts(&copy)? != hidden => {
            let name = core::any::type_name::<T>();
            let reason = format!(
                "serde would confuse `None` and `Some(None)` in this `{name}`; make it a \
                 `#[message]` type without a codec"
            );
            Err(reason.into())
        }
        _ => Ok(()),
    }
}

/// A serializer that writes nothing.
#[derive(Clone, Copy)]
struct Nulls<'a> {
    floats: Floats,
    hidden: &'a Cell<usize>,
    is_too_deep: &'a Cell<bool>,
    levels_left: usize,
    /// The number of `Some`s directly around the current value.
    enclosing: usize,
}

impl Nulls<'_> {
    fn inside(self, levels: usize) -> Result<Self, Error> {
        let levels_left = self.levels_left.checked_sub(levels);
        Ok(Self {
            levels_left: levels_left.ok_or_else(|| self.too_deep())?,
            enclosing: 0,
            ..self
        })
    }

    #[cold]
    fn too_deep(self) -> Error {
        self.is_too_deep.set(true);
        Error::custom("the value is nested too deeply")
    }
}

/// Implements the methods for values that are never written as `null`.
macro_rules! accept {
    ($($method:ident($($argument:ty),*);)*) => {$(
        fn $method(self, $(_: $argument),*) -> Result<(), Error> {
            Ok(())
        }
    )*};
}

/// Implements the methods that begin a compound value of so many levels.
macro_rules! open {
    ($($method:ident($($argument:ty),*) => $levels:literal;)*) => {$(
        fn $method(self, $(_: $argument),*) -> Result<Self, Error> {
            self.inside($levels)
        }
    )*};
}

impl Serializer for Nulls<'_> {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    accept! {
        serialize_bool(bool);
        serialize_i8(i8);
        serialize_i16(i16);
        serialize_i32(i32);
        serialize_i64(i64);
        serialize_i128(i128);
        serialize_u8(u8);
        serialize_u16(u16);
        serialize_u32(u32);
        serialize_u64(u64);
        serialize_u128(u128);
        serialize_char(char);
        serialize_str(&str);
        serialize_bytes(&[u8]);
        serialize_unit_variant(&'static str, u32, &'static str);
    }

    open! {
        serialize_seq(Option<usize>) => 1;
        serialize_tuple(usize) => 1;
        serialize_tuple_struct(&'static str, usize) => 1;
        serialize_tuple_variant(&'static str, u32, &'static str, usize) => 2;
        serialize_map(Option<usize>) => 1;
        serialize_struct(&'static str, usize) => 1;
        serialize_struct_variant(&'static str, u32, &'static str, usize) => 2;
    }

    fn serialize_none(self) -> Result<(), Error> {
        self.serialize_unit()
    }

    fn serialize_unit(self) -> Result<(), Error> {
        self.hidden.set(self.hidden.get() + self.enclosing);
        Ok(())
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<(), Error> {
        self.serialize_unit()
    }

    fn serialize_f32(self, value: f32) -> Result<(), Error> {
        self.serialize_f64(value.into())
    }

    fn serialize_f64(self, value: f64) -> Result<(), Error> {
        if value.is_finite() || self.floats == Floats::All {
            Ok(())
        } else {
            Err(Error::custom(format_args!("JSON cannot represent {value}")))
        }
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        // A newtype can contain itself through an option, without any array or map.
        if self.enclosing > CBOR_CODEC_DEPTH {
            return Err(self.too_deep());
        }
        let enclosing = self.enclosing + 1;
        value.serialize(Self { enclosing, ..self })
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        value: &T,
    ) -> Result<(), Error> {
        value.serialize(self.inside(1)?)
    }
}

/// Implements the traits for compound values, by visiting each element.
macro_rules! visit {
    ($($trait:ident { $($method:ident($($name:ty)?)),* })*) => {$(
        impl ser::$trait for Nulls<'_> {
            type Ok = ();
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $(_: $name,)? value: &T) -> Result<(), Error> {
                value.serialize(*self)
            })*

            fn end(self) -> Result<(), Error> {
                Ok(())
            }
        }
    )*};
}

visit! {
    SerializeSeq { serialize_element() }
    SerializeTuple { serialize_element() }
    SerializeTupleStruct { serialize_field() }
    SerializeTupleVariant { serialize_field() }
    SerializeMap { serialize_key(), serialize_value() }
    SerializeStruct { serialize_field(&'static str) }
    SerializeStructVariant { serialize_field(&'static str) }
}
