//! Writes a serde value for comparison, in the named encoding.
//!
//! JSON and CBOR write a struct as a map, and a set as a list. Serde's data model keeps them apart.

use core::any::type_name;
use core::fmt::Display;

use serde::ser::{self, Serialize, Serializer};

use crate::wire::coded::{MadeUp, WrittenField, changed};
use crate::wire::contents::comparable;
use crate::wire::{CodecError, CodedOrder, MessageCodec, NamedWriter, Purpose};

pub(super) fn put_comparable<T: Serialize>(
    value: &T,
    out: &mut NamedWriter<'_>,
) -> Result<(), CodecError> {
    let value = to_value(value)?;
    out.inside_codec(|out| value.put(out));
    Ok(())
}

pub(super) fn to_value<T: Serialize>(value: &T) -> Result<Value, CodecError> {
    // This refuses a value that is too deep, on which the conversion would overflow the stack.
    super::nulls::visit_parts(value)?;
    Ok(value.serialize(ToValue)?)
}

pub(super) fn written_fields<T: Serialize>(value: &T) -> Vec<WrittenField> {
    let mut found = Vec::new();
    if let Ok(value) = to_value(value) {
        value.list_fields(&mut found);
    }
    found
}

/// Fails if what is read from `encoded` is written differently than `value`, as with `skip_deserializing`.
/// A value that cannot be read at all is left to its reader.
pub(super) fn check_written_fields<C: MessageCodec<T>, T: Serialize>(
    value: &T,
    encoded: &[u8],
    made_up: MadeUp,
) -> Result<(), CodecError> {
    let Ok(copy) = C::decode(encoded) else {
        return Ok(());
    };
    let mut again = Vec::with_capacity(encoded.len());
    if C::encode(&copy, &mut again).is_ok() && again == encoded {
        return Ok(());
    }

    // The bytes also differ if a hash table has another order.
    let original = to_value(value)?;
    let first = to_value(&copy)?;
    if original.is_same(&first) {
        return Ok(());
    }
    let is_changed = match made_up {
        // A part that `Serialize` itself makes up, such as the current time, is no part of the value.
        MadeUp::Refused if original.is_same(&to_value(value)?) => true,
        _ => original.differs_from(&first, &to_value(&C::decode(encoded)?)?),
    };
    if is_changed {
        return Err(changed::<T>(C::NAME));
    }
    Ok(())
}

/// A value in serde's data model.
pub(super) enum Value {
    Nothing,
    Truth(bool),
    Signed(i128),
    Unsigned(u128),
    Float(f64),
    Text(String),
    Bytes(Vec<u8>),
    Some(Box<Self>),
    List(Vec<Self>),
    Set(Vec<Self>),
    /// Each element is a key or a value, in turn.
    Map(Vec<Self>),
    /// A map that does not state its length, which is how serde writes a struct with a `flatten` field.
    Flattened(Vec<Self>),
    Fields(Fields),
}

/// A struct, or a variant with data.
pub(super) struct Fields {
    /// The name of the type, if the fields have names. It is no part of a comparison.
    pub(super) owner: &'static str,
    /// Empty for a struct.
    pub(super) variant: &'static str,
    pub(super) named: Vec<Field>,
}

pub(super) struct Field {
    pub(super) name: &'static str,
    pub(super) value: Value,
    /// `skip_serializing_if` has left the value out.
    pub(super) is_skipped: bool,
    /// It is the tag that serde adds to the fields of an internally tagged type.
    pub(super) is_tag: bool,
}

impl Value {
    pub(super) fn is_same(&self, other: &Self) -> bool {
        let bytes = |value: &Self| comparable(|out| out.inside_codec(|out| value.put(out)));
        bytes(self) == bytes(other)
    }

    /// Returns `true` if the value differs from two copies in a part on which the copies agree.
    fn differs_from(&self, first: &Self, second: &Self) -> bool {
        if first.is_same(second) {
            return !self.is_same(first);
        }
        let [own, first, second] = [self, first, second].map(Self::parts);
        if own.len() != first.len() || own.len() != second.len() {
            return false;
        }
        let mut parts = own.into_iter().zip(first).zip(second);
        parts.any(|((own, first), second)| own.differs_from(first, second))
    }

    /// Returns the parts that have the same position in each copy.
    fn parts(&self) -> Vec<&Self> {
        match self {
            Self::Some(value) => vec![&**value],
            Self::List(items) => items.iter().collect(),
            Self::Fields(fields) => fields.named.iter().map(|field| &field.value).collect(),
            _ => Vec::new(),
        }
    }

    /// Adds the fields inside the value to `found`, and returns `true` if the value has a `flatten` part.
    fn list_fields(&self, found: &mut Vec<WrittenField>) -> bool {
        let mut has_flattened = matches!(self, Self::Flattened(_));
        match self {
            Self::Some(value) => has_flattened = value.list_fields(found),
            Self::List(items) | Self::Set(items) => {
                for item in items {
                    has_flattened |= item.list_fields(found);
                }
            }
            Self::Map(items) | Self::Flattened(items) => {
                for [key, value] in items.as_chunks::<2>().0 {
                    let name = match key {
                        Self::Text(text) => text.clone(),
                        Self::Signed(number) => number.to_string(),
                        Self::Unsigned(number) => number.to_string(),
                        _ => String::new(),
                    };
                    has_flattened |= value.list_as_field(name, found);
                }
            }
            Self::Fields(fields) => {
                for field in fields.named.iter().filter(|field| !field.is_skipped) {
                    has_flattened |= field.value.list_as_field(field.name.to_owned(), found);
                }
            }
            _ => {}
        }
        has_flattened
    }

    /// Like `list_fields`, but also adds the value itself.
    fn list_as_field(&self, name: String, found: &mut Vec<WrittenField>) -> bool {
        let has_flattened = self.list_fields(found);
        let text = match self {
            Self::Text(text) => Some(text.clone()),
            _ => None,
        };
        found.push(WrittenField {
            name,
            text,
            has_flattened,
        });
        has_flattened
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        match self {
            Self::Nothing => out.none(),
            Self::Truth(value) => out.truth(*value),
            Self::Signed(number) => match u128::try_from(*number) {
                Ok(number) => out.unsigned(number),
                Err(_) => out.signed(*number),
            },
            Self::Unsigned(number) => out.unsigned(*number),
            Self::Float(number) => out.float(*number),
            Self::Text(text) => out.text(text),
            Self::Bytes(bytes) => out.bytes(bytes),
            Self::Some(value) => out.some_as(|out| value.put(out)),
            Self::List(items) if out.purpose() == Purpose::Comparison(CodedOrder::Kept) => {
                out.open_list(items.len());
                items.iter().for_each(|item| item.put(out));
            }
            Self::List(items) | Self::Set(items) => {
                out.open_list(items.len());
                out.unordered(items.iter(), Self::put);
            }
            Self::Map(items) | Self::Flattened(items) => {
                out.open_map(items.len() / 2);
                out.unordered(items.chunks(2), |entry, out| {
                    entry.iter().for_each(|item| item.put(out));
                });
            }
            Self::Fields(fields) => out.variant(0, fields.variant, |parts| {
                for field in &fields.named {
                    parts.write(field.name, |out| field.value.put(out));
                }
            }),
        }
    }

    /// Returns a variant whose data has no field names.
    fn variant(variant: &'static str, value: Self) -> Self {
        let named = vec![Field {
            name: "0",
            value,
            is_skipped: false,
            is_tag: false,
        }];
        Self::Fields(Fields {
            owner: "",
            variant,
            named,
        })
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Error(String);

impl ser::Error for Error {
    fn custom<T: Display>(message: T) -> Self {
        Self(message.to_string())
    }
}

/// Collects the elements of a list, tuple or map.
struct Items {
    variant: Option<&'static str>,
    values: Vec<Value>,
    has_length: bool,
}

impl Items {
    fn new(variant: Option<&'static str>) -> Self {
        Self {
            variant,
            values: Vec::new(),
            has_length: true,
        }
    }

    fn into_list(self) -> Value {
        let list = Value::List(self.values);
        match self.variant {
            Some(variant) => Value::variant(variant, list),
            None => list,
        }
    }

    fn into_map(self) -> Value {
        if self.has_length {
            Value::Map(self.values)
        } else {
            Value::Flattened(self.values)
        }
    }
}

struct ToValue;

/// Implements the methods for values that contain no others.
macro_rules! leaves {
    ($($method:ident($argument:ty) => $variant:ident;)*) => {$(
        fn $method(self, value: $argument) -> Result<Value, Error> {
            Ok(Value::$variant(value.into()))
        }
    )*};
}

impl Serializer for ToValue {
    type Ok = Value;
    type Error = Error;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Items;
    type SerializeMap = Items;
    type SerializeStruct = Fields;
    type SerializeStructVariant = Fields;

    leaves! {
        serialize_bool(bool) => Truth;
        serialize_i8(i8) => Signed;
        serialize_i16(i16) => Signed;
        serialize_i32(i32) => Signed;
        serialize_i64(i64) => Signed;
        serialize_i128(i128) => Signed;
        serialize_u8(u8) => Unsigned;
        serialize_u16(u16) => Unsigned;
        serialize_u32(u32) => Unsigned;
        serialize_u64(u64) => Unsigned;
        serialize_u128(u128) => Unsigned;
        serialize_f32(f32) => Float;
        serialize_f64(f64) => Float;
        serialize_char(char) => Text;
        serialize_str(&str) => Text;
        serialize_bytes(&[u8]) => Bytes;
    }

    fn serialize_none(self) -> Result<Value, Error> {
        Ok(Value::Nothing)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<Value, Error> {
        Ok(Value::Some(Box::new(value.serialize(self)?)))
    }

    fn serialize_unit(self) -> Result<Value, Error> {
        Ok(Value::Nothing)
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<Value, Error> {
        Ok(Value::Nothing)
    }

    fn serialize_unit_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
    ) -> Result<Value, Error> {
        self.serialize_str(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<Value, Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<Value, Error> {
        Ok(Value::variant(variant, value.serialize(self)?))
    }

    /// Collections pass themselves to this method, so the type's name identifies a hash set. Any
    /// other set is taken for a list here, and is found by its unstable order instead.
    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, items: I) -> Result<Value, Error> {
        let outer = type_name::<I>().split('<').next().unwrap_or_default();
        let values = items.into_iter().map(|item| item.serialize(Self));
        let values = values.collect::<Result<_, _>>()?;
        Ok(if outer.ends_with("::HashSet") {
            Value::Set(values)
        } else {
            Value::List(values)
        })
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Items, Error> {
        Ok(Items::new(None))
    }

    fn serialize_tuple(self, _: usize) -> Result<Items, Error> {
        Ok(Items::new(None))
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Items, Error> {
        Ok(Items::new(None))
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Items, Error> {
        Ok(Items::new(Some(variant)))
    }

    fn serialize_map(self, length: Option<usize>) -> Result<Items, Error> {
        Ok(Items {
            has_length: length.is_some(),
            ..Items::new(None)
        })
    }

    fn serialize_struct(self, name: &'static str, length: usize) -> Result<Fields, Error> {
        self.serialize_struct_variant(name, 0, "", length)
    }

    fn serialize_struct_variant(
        self,
        owner: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Fields, Error> {
        let named = Vec::new();
        Ok(Fields {
            owner,
            variant,
            named,
        })
    }
}

/// Implements the traits for values whose elements have no names.
macro_rules! items {
    ($($trait:ident { $($method:ident),* } => $finish:ident;)*) => {$(
        impl ser::$trait for Items {
            type Ok = Value;
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
                self.values.push(value.serialize(ToValue)?);
                Ok(())
            })*

            fn end(self) -> Result<Value, Error> {
                Ok(self.$finish())
            }
        }
    )*};
}

items! {
    SerializeSeq { serialize_element } => into_list;
    SerializeTuple { serialize_element } => into_list;
    SerializeTupleStruct { serialize_field } => into_list;
    SerializeTupleVariant { serialize_field } => into_list;
    SerializeMap { serialize_key, serialize_value } => into_map;
}

/// Implements the traits for values whose elements have names.
macro_rules! fields {
    ($($trait:ident),*) => {$(
        impl ser::$trait for Fields {
            type Ok = Value;
            type Error = Error;

            fn serialize_field<T: Serialize + ?Sized>(
                &mut self,
                name: &'static str,
                value: &T,
            ) -> Result<(), Error> {
                let value = value.serialize(ToValue)?;
                // No field of a struct has the unsized type `str`.
                let is_tag = self.named.is_empty() && type_name::<T>() == type_name::<str>();
                self.named.push(Field { name, value, is_skipped: false, is_tag });
                Ok(())
            }

            // The field is still part of the type. Leaving it out would look like another release.
            fn skip_field(&mut self, name: &'static str) -> Result<(), Error> {
                let value = Value::Nothing;
                self.named.push(Field { name, value, is_skipped: true, is_tag: false });
                Ok(())
            }

            fn end(mut self) -> Result<Value, Error> {
                self.named.sort_by_key(|field| field.name);
                Ok(Value::Fields(self))
            }
        }
    )*};
}

fields!(SerializeStruct, SerializeStructVariant);
