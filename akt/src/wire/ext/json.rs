//! The JSON codec for serde types, `#[message(codec = json)]`, and support for `serde_json::Value`.
//!
//! JSON has one `null` for `None` and `Some(None)`. If that is the whole value, the codec writes a tab
//! before it for each `Some`. Every other reader of the bytes sees what `serde_json` has written.

use core::any::type_name;

use rkyv::with::With;
use serde::Serialize;
use serde::de::{DeserializeOwned, Deserializer, Visitor};
use serde_json::Value;

use super::nulls::{Floats, check_somes, hidden_somes, visit_parts};
use crate::base::limits::JSON_CODEC_DEPTH;
use crate::wire::adapter::via::ViaSerde;
use crate::wire::adapter::{Adapter, ByRef, Condition, Leaf};
use crate::wire::coded::put_by;
use crate::wire::probed::{Compares, Probed, Visits};
use crate::wire::{CodecError, CodedField, Json, MessageCodec, NamedWriter};

const NULL: &[u8] = b"null";
const SOME: u8 = b'\t';

impl<T: Serialize + DeserializeOwned> MessageCodec<T> for Json {
    const NAME: &'static str = "json";

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let hidden = hidden_somes(value, Floats::Finite, JSON_CODEC_DEPTH)?;
        let start = out.len();
        serde_json::to_writer(&mut *out, value)?;

        // A `Value` has neither options nor NaN, and is too common to be read back for nothing.
        let encoded = out.get(start..).unwrap_or_default();
        if type_name::<T>() == type_name::<Value>() || !encoded.windows(4).any(|it| it == NULL) {
            return Ok(());
        }
        if encoded == NULL {
            out.truncate(start);
            out.resize(start + hidden, SOME);
            out.extend_from_slice(NULL);
        }
        let encoded = out.get(start..).unwrap_or_default();
        check_somes::<T>(hidden, <Self as MessageCodec<T>>::decode(encoded))
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        if let Some(marks @ [_, ..]) = bytes.strip_suffix(NULL)
            && marks.iter().all(|mark| *mark == SOME)
        {
            let somes = u8::try_from(marks.len())?;
            return Ok(T::deserialize(NestedNull { somes })?);
        }
        Ok(serde_json::from_slice(bytes)?)
    }

    fn check_written_fields(value: &T, encoded: &[u8]) -> Result<(), CodecError> {
        if type_name::<T>() == type_name::<Value>() {
            return Ok(());
        }
        super::compare::check_written_fields::<Self, T>(value, encoded)
    }

    fn unwritten_fields(value: &T) -> Vec<&'static str> {
        if type_name::<T>() == type_name::<Value>() {
            return Vec::new();
        }
        super::unwritten::unwritten_fields(value)
    }

    fn run_checks(value: &T, out: &mut NamedWriter<'_>) {
        out.check_visited(|| drop(visit_parts(value)));
    }

    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        super::compare::put_comparable(value, out)
    }
}

/// Reads `null` inside a number of `Some`s.
struct NestedNull {
    somes: u8,
}

impl<'de> Deserializer<'de> for NestedNull {
    type Error = serde_json::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> serde_json::Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> serde_json::Result<V::Value> {
        match self.somes.checked_sub(1) {
            Some(somes) => visitor.visit_some(Self { somes }),
            None => visitor.visit_none(),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> serde_json::Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit
        unit_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

/// Implements the items of an adapter that serializes a type like a field with this codec.
macro_rules! as_coded {
    ($type:ty, $codec:ty) => {
        type Owned = CodedField<$codec, $type>;
        type Borrowed<'a> = ByRef<'a, With<$type, Self::Owned>>;

        fn borrowed(value: &$type) -> Self::Borrowed<'_> {
            ByRef(With::cast(value))
        }

        fn from_owned(owned: Self::Owned) -> $type {
            owned.0
        }

        fn put_named(value: &$type, out: &mut NamedWriter<'_>) {
            put_by::<$codec, $type>(value, out);
        }
    };
}

impl Adapter<Value> for Leaf<true> {
    as_coded!(Value, Json);
}

impl<T, const HAS_EQ: bool, const HAS_SCHEMA: bool> Adapter<T> for ViaSerde<HAS_EQ, HAS_SCHEMA>
where
    T: Serialize + DeserializeOwned + Send + 'static,
    Condition<HAS_EQ>: Compares<T>,
    Condition<HAS_SCHEMA>: Visits<T>,
{
    as_coded!(T, Probed<Json, HAS_EQ, HAS_SCHEMA>);
}
