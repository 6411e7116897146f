//! Schemas for standard library types. Their names are part of every fingerprint and must never
//! change.
//!
//! Lists of zero-sized elements are rejected at compile time. Such elements take no bytes, so a
//! peer could claim any length.

use core::{
    hash::BuildHasher,
    marker::PhantomData,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6},
    num::{
        NonZeroI8, NonZeroI16, NonZeroI32, NonZeroI64, NonZeroI128, NonZeroU8, NonZeroU16,
        NonZeroU32, NonZeroU64, NonZeroU128,
    },
    ops::{Range, RangeInclusive},
    time::Duration,
};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};

use crate::wire::named::ArgumentWriter;
use crate::wire::{
    Failure, HashKey, NamedError, NamedReader, NamedWriter, OrdKey, Schema, SchemaWriter, part_of,
};

/// Implements `Schema` for scalar types from a name, a writer and a reader.
macro_rules! values {
    ($($type:ty => $name:literal, |$value:ident, $out:ident| $put:expr, |$input:ident| $take:expr;)*) => {$(
        impl Schema for $type {
            const IS_FLAT: bool = true;

            fn describe(schema: &mut SchemaWriter) {
                schema.primitive($name);
            }

            fn put(&self, $out: &mut NamedWriter<'_>) {
                let $value = self;
                $put;
            }

            fn take($input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
                $take
            }
        }
    )*};
}

values! {
    () => "()", |_value, out| match out.take_arguments() {
        Some(_) => out.structure(ARGUMENTS, |_| ()),
        None => out.nothing(),
    }, |input| match input.take_arguments() {
        // Arguments that this version does not know.
        Some(_) => input.structure(ARGUMENTS).map(drop),
        None => input.nothing(),
    };
    bool => "bool", |value, out| out.truth(*value), |input| input.truth();
    char => "char", |value, out| out.character(*value), |input| input.character();
    f32 => "f32", |value, out| out.float((*value).into()), |input| {
        let wide = input.float()?;
        #[allow(clippy::cast_possible_truncation, reason = "looked at below")]
        let number = wide as Self;
        if f64::from(number).to_bits() == wide.to_bits() || wide.is_nan() {
            Ok(number)
        } else {
            Err(NamedError::beyond::<Self>(wide))
        }
    };
    f64 => "f64", |value, out| out.float(*value), |input| input.float();
    String => "string", |value, out| out.text(value), |input| input.text().map(str::to_owned);
    Box<str> => "boxed string", |value, out| out.text(value), |input| input.text().map(Self::from);
    Duration => "duration", |value, out| out.duration(*value), |input| input.duration();
}

macro_rules! integers {
    ($($type:ident $nonzero:ident => $name:literal $nonzero_name:literal $write:ident $wide:ident;)*) => {$(
        values! {
            $type => $name, |value, out| out.$write($wide::from(*value)), |input| input.whole();
            $nonzero => $nonzero_name, |value, out| out.$write($wide::from(value.get())), |input| {
                let number: $type = input.whole()?;
                Self::new(number).ok_or_else(|| NamedError::beyond::<Self>(number))
            };
        }
    )*};
}

integers! {
    u16 NonZeroU16 => "u16" "nonzero u16" unsigned u128;
    u32 NonZeroU32 => "u32" "nonzero u32" unsigned u128;
    u64 NonZeroU64 => "u64" "nonzero u64" unsigned u128;
    u128 NonZeroU128 => "u128" "nonzero u128" unsigned u128;
    i8 NonZeroI8 => "i8" "nonzero i8" signed i128;
    i16 NonZeroI16 => "i16" "nonzero i16" signed i128;
    i32 NonZeroI32 => "i32" "nonzero i32" signed i128;
    i64 NonZeroI64 => "i64" "nonzero i64" signed i128;
    i128 NonZeroI128 => "i128" "nonzero i128" signed i128;
}

values! {
    NonZeroU8 => "nonzero u8", |value, out| out.unsigned(value.get().into()), |input| {
        let number: u8 = input.whole()?;
        Self::new(number).ok_or_else(|| NamedError::beyond::<Self>(number))
    };
}

impl Schema for u8 {
    fn describe(schema: &mut SchemaWriter) {
        schema.primitive("u8");
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.unsigned((*self).into());
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        input.whole()
    }

    fn put_all(items: &[Self], out: &mut NamedWriter<'_>) {
        out.bytes(items);
    }

    fn take_all(input: &mut NamedReader<'_>) -> Result<Vec<Self>, NamedError> {
        input.bytes()
    }
}

/// The named encoding stores addresses in their `Display` form.
macro_rules! addresses {
    ($($type:ty => $name:literal,)*) => {
        values! {$(
            $type => $name, |value, out| out.text(&value.to_string()), |input| {
                let text = input.text()?;
                text.parse().map_err(|_| NamedError::beyond::<Self>("the string"))
            };
        )*}
    };
}

addresses! {
    Ipv4Addr => "ipv4",
    Ipv6Addr => "ipv6",
    IpAddr => "ip",
    SocketAddrV4 => "socket v4",
    SocketAddrV6 => "socket v6",
    SocketAddr => "socket",
}

/// Carries no data, so `T` need not be serializable and the sender may omit the field.
impl<T: Send + Sync + 'static + ?Sized> Schema for PhantomData<T> {
    fn describe(schema: &mut SchemaWriter) {
        schema.primitive("phantom");
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.nothing();
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        input.nothing().map(|()| Self)
    }

    fn missing() -> Option<Self> {
        Some(Self)
    }
}

impl<T: Schema> Schema for Box<T> {
    const IS_RESULT: bool = T::IS_RESULT;
    const MAY_FAIL: bool = T::MAY_FAIL;

    fn failure(value: &Self) -> Option<Failure> {
        T::failure(value)
    }

    fn holds_error(value: &Self) -> bool {
        T::holds_error(value)
    }

    fn describe(schema: &mut SchemaWriter) {
        schema.generic("box");
        schema.visit::<T>();
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.claim::<T>(1);
        (**self).put(out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        input.claim::<T>(1)?;
        T::take(input).map(Self::new)
    }
}

/// A field that the sender omits is read as `None`.
impl<T: Schema> Schema for Option<T> {
    const IS_FLAT: bool = T::IS_FLAT;

    fn describe(schema: &mut SchemaWriter) {
        schema.generic("option");
        schema.visit::<T>();
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        match self {
            Some(value) => out.some(value),
            None => out.none(),
        }
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        input.option()
    }

    fn missing() -> Option<Self> {
        Some(None)
    }
}

/// The version reserved for `Result`, to distinguish it from a user enum with an `Ok` variant.
pub(super) const RESULT: u32 = 0;
pub(super) const RESULTS: [&str; 2] = ["Ok", "Err"];

/// The version of a list of arguments.
const ARGUMENTS: u32 = 1;

/// A bare value is read as `Ok`, so an infallible handler can become fallible in a later version.
impl<T: Schema, E: Schema> Schema for Result<T, E> {
    const IS_RESULT: bool = true;
    const IS_FLAT: bool = T::IS_FLAT && E::IS_FLAT;

    fn holds_error(value: &Self) -> bool {
        value.is_err()
    }

    fn describe(schema: &mut SchemaWriter) {
        schema.generic("result");
        schema.visit::<T>();
        schema.visit::<E>();
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        match self {
            Ok(value) => out.variant(RESULT, "Ok", |parts| parts.part("0", value, part_of())),
            Err(error) => out.variant(RESULT, "Err", |parts| parts.part("0", error, part_of())),
        }
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        match input.peek_result() {
            Some("Ok") => input
                .variant(RESULT, &RESULTS)?
                .1
                .part("0", None, part_of())
                .map(Ok),
            Some("Err") => input
                .variant(RESULT, &RESULTS)?
                .1
                .part("0", None, part_of())
                .map(Err),
            _ => T::take(input).map(Ok),
        }
    }
}

macro_rules! maps {
    ($($type:ident => $name:literal, $key:ident $(, $hasher:ident)?;)*) => {$(
        impl<K: $key, V: Schema $(, $hasher: BuildHasher + Default + Send + 'static)?> Schema
            for $type<K, V $(, $hasher)?>
        {
            fn describe(schema: &mut SchemaWriter) {
                schema.generic($name);
                schema.visit::<K>();
                schema.visit::<V>();
                schema.end();
            }

            fn put(&self, out: &mut NamedWriter<'_>) {
                out.map(self.iter());
            }

            fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
                Ok(input.map()?.into_iter().collect())
            }
        }
    )*};
}

maps! {
    HashMap => "map", HashKey, S;
    BTreeMap => "ordered map", OrdKey;
}

macro_rules! sets {
    ($($type:ident => $name:literal, $key:ident $(, $hasher:ident)?;)*) => {$(
        impl<T: $key $(, $hasher: BuildHasher + Default + Send + 'static)?> Schema
            for $type<T $(, $hasher)?>
        {
            fn describe(schema: &mut SchemaWriter) {
                schema.generic($name);
                schema.visit::<T>();
                schema.end();
            }

            fn put(&self, out: &mut NamedWriter<'_>) {
                out.set(self.iter());
            }

            fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
                Ok(T::take_all(input)?.into_iter().collect())
            }
        }
    )*};
}

sets! {
    HashSet => "set", HashKey, S;
    BTreeSet => "ordered set", OrdKey;
}

/// The version of a range, which is written as a struct with the fields that serde gives it.
pub(super) const RANGE: u32 = 1;

macro_rules! ranges {
    ($($type:ident, |$range:ident| $bounds:expr, |$start:ident, $end:ident| $new:expr;)*) => {$(
        impl<T: Schema> Schema for $type<T> {
            fn describe(schema: &mut SchemaWriter) {
                schema.structure(stringify!($type), |fields| {
                    fields.field("start", part_of::<T>());
                    fields.field("end", part_of::<T>());
                });
            }

            fn put(&self, out: &mut NamedWriter<'_>) {
                let $range = self;
                let (start, end) = $bounds;
                out.structure(RANGE, |parts| {
                    parts.part("start", start, part_of());
                    parts.part("end", end, part_of());
                });
            }

            fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
                let mut parts = input.structure(RANGE)?;
                let $start = parts.part("start", None, part_of())?;
                let $end = parts.part("end", None, part_of())?;
                Ok($new)
            }
        }
    )*};
}

ranges! {
    Range, |range| (&range.start, &range.end), |start, end| start..end;
    RangeInclusive, |range| (range.start(), range.end()), |start, end| start..=end;
}

/// Rejects zero-sized list elements; see the module docs.
///
/// Only `take` may assert this. A list that a codec writes is described and visited too, but only the codec reads it.
pub(super) const fn assert_sized<T>() {
    assert!(
        size_of::<T>() > 0,
        "a list of zero-sized elements cannot be serialized; send its length as a u64"
    );
}

impl<T: Schema> Schema for Vec<T> {
    const IS_FLAT: bool = T::IS_FLAT;

    fn describe(schema: &mut SchemaWriter) {
        schema.generic("list");
        schema.visit::<T>();
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        T::put_all(self, out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        const { assert_sized::<T>() };
        T::take_all(input)
    }
}

impl<T: Schema> Schema for Box<[T]> {
    fn describe(schema: &mut SchemaWriter) {
        schema.generic("boxed list");
        schema.visit::<T>();
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        T::put_all(self, out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        const { assert_sized::<T>() };
        T::take_all(input).map(Vec::into_boxed_slice)
    }
}

impl<T: Schema> Schema for VecDeque<T> {
    fn describe(schema: &mut SchemaWriter) {
        schema.generic("list");
        schema.visit::<T>();
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.list(self.iter());
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        const { assert_sized::<T>() };
        T::take_all(input).map(Into::into)
    }
}

impl<T: Schema, const N: usize> Schema for [T; N] {
    fn describe(schema: &mut SchemaWriter) {
        schema.generic("array");
        schema.visit::<T>();
        schema.length(N as u64);
        schema.end();
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        T::put_all(self, out);
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        let items = T::take_all(input)?;
        let count = items.len();
        items
            .try_into()
            .map_err(|_| NamedError::beyond::<Self>(format_args!("a list of {count}")))
    }
}

macro_rules! tuples {
    ($($($part:ident)+;)*) => {$(
        impl<$($part: Schema),+> Schema for ($($part,)+) {
            const LENDS: bool = $($part::LENDS ||)+ false;
            const IS_FLAT: bool = $($part::IS_FLAT &&)+ true;

            fn describe(schema: &mut SchemaWriter) {
                schema.generic("tuple");
                $(schema.visit::<$part>();)+
                schema.end();
            }

            #[allow(non_snake_case, reason = "a part is named like its type")]
            fn put(&self, out: &mut NamedWriter<'_>) {
                let ($($part,)+) = self;
                out.open_envelope();
                let Some(arguments) = out.take_arguments() else {
                    out.open_list([$(stringify!($part)),+].len());
                    $(out.value($part);)+
                    return;
                };
                out.structure(ARGUMENTS, |parts| {
                    let mut writer = ArgumentWriter::new(parts, arguments);
                    $(writer.write($part);)+
                    writer.finish();
                });
            }

            fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
                let Some(arguments) = input.take_arguments() else {
                    let found = input.open_list()?;
                    let wanted = [$(stringify!($part)),+].len();
                    if found != wanted {
                        return Err(NamedError::beyond::<Self>(format_args!("a list of {found}")));
                    }
                    return Ok(($(input.value::<$part>()?,)+));
                };
                let mut names = arguments.names.iter();
                let mut parts = input.structure(ARGUMENTS)?;
                Ok(($(parts.argument::<$part>(names.next().copied().unwrap_or_default(), arguments)?,)+))
            }
        }
    )*};
}

tuples! {
    A;
    A B;
    A B C;
    A B C D;
    A B C D E;
    A B C D E F;
    A B C D E F G;
    A B C D E F G H;
    A B C D E F G H I;
    A B C D E F G H I J;
    A B C D E F G H I J K;
    A B C D E F G H I J K L;
}
