//! Finds the parts of a serde value that would be lost by being written as `null`.
//!
//! JSON and CBOR write `Some(None)` like `None`, and JSON does the same with NaN and the infinities.

use core::cell::Cell;

use serde::de::value::Error;
use serde::ser::{self, Error as _, Serialize, Serializer};

use crate::wire::CodecError;

/// The floats that a format can represent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Floats {
    All,
    #[cfg(feature = "json")]
    Finite,
}

/// Counts the `Some`s that leave no trace, because their content is written as `null`. Fails on a float
/// that the format lacks.
pub(super) fn hidden_somes<T: Serialize>(value: &T, floats: Floats) -> Result<usize, CodecError> {
    let hidden = Cell::new(0);
    value.serialize(Nulls {
        floats,
        hidden: &hidden,
        enclosing: 0,
    })?;
    Ok(hidden.get())
}

/// Fails if a value with `hidden` such `Some`s is read back with another number of them. A value that
/// cannot be read at all is left to its reader, because it may only be meant for an HTTP response.
pub(super) fn check_somes<T: Serialize>(
    hidden: usize,
    read_back: Result<T, CodecError>,
) -> Result<(), CodecError> {
    match read_back {
        Ok(copy) if hidden_somes(&copy, Floats::All)? != hidden => {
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
    /// The number of `Some`s directly around the current value.
    enclosing: usize,
}

impl Nulls<'_> {
    fn enclosed_by(self, enclosing: usize) -> Self {
        Self { enclosing, ..self }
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

/// Implements the methods that begin a compound value.
macro_rules! open {
    ($($method:ident($($argument:ty),*);)*) => {$(
        fn $method(self, $(_: $argument),*) -> Result<Self, Error> {
            Ok(self.enclosed_by(0))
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
        serialize_seq(Option<usize>);
        serialize_tuple(usize);
        serialize_tuple_struct(&'static str, usize);
        serialize_tuple_variant(&'static str, u32, &'static str, usize);
        serialize_map(Option<usize>);
        serialize_struct(&'static str, usize);
        serialize_struct_variant(&'static str, u32, &'static str, usize);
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
        value.serialize(self.enclosed_by(self.enclosing + 1))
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
        value.serialize(self.enclosed_by(0))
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
