//! The JSON codec for serde types, `#[message(codec = json)]`, and support for `serde_json::Value`.

use rkyv::with::With;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::finite::FiniteFloats;
use crate::wire::adapter::via::ViaSerde;
use crate::wire::adapter::{Adapter, ByRef, Leaf};
use crate::wire::coded::put_by;
use crate::wire::{CodecError, CodedField, Json, MessageCodec, NamedWriter};

impl<T: Serialize + DeserializeOwned> MessageCodec<T> for Json {
    const NAME: &'static str = "json";

    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
        Ok(serde_json::to_writer(out, value)?)
    }

    fn decode(bytes: &[u8]) -> Result<T, CodecError> {
        Ok(serde_json::from_slice(bytes)?)
    }

    fn check_encoded(value: &T, encoded: &[u8]) -> Result<(), CodecError> {
        // NaN and the infinities are written as `null`, which an `Option` would read as `None`.
        if encoded.windows(4).any(|bytes| bytes == b"null") {
            value.serialize(FiniteFloats)?;
        }
        <Self as MessageCodec<T>>::decode(encoded).map(drop)
    }

    fn put_comparable(value: &T, out: &mut NamedWriter<'_>) -> Result<(), CodecError> {
        super::compare::put_comparable(value, out)
    }
}

/// Implements an adapter that serializes a type like a field with `#[message(codec = json)]`.
macro_rules! as_json {
    ($([$($generics:tt)*] $type:ty => $adapter:ty;)*) => {$(
        impl<$($generics)*> Adapter<$type> for $adapter {
            type Owned = CodedField<Json, $type>;
            type Borrowed<'a> = ByRef<'a, With<$type, Self::Owned>>;

            fn borrowed(value: &$type) -> Self::Borrowed<'_> {
                ByRef(With::cast(value))
            }

            fn from_owned(owned: Self::Owned) -> $type {
                owned.0
            }

            fn put_named(value: &$type, out: &mut NamedWriter<'_>) {
                put_by::<Json, $type>(value, out);
            }
        }
    )*};
}

as_json! {
    [] Value => Leaf<true>;
    [T: Serialize + DeserializeOwned + Send + 'static] T => ViaSerde;
}
