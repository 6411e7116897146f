//! Makes up two different values of any type that serde can read without a particular syntax.

use core::iter::{once, repeat_n};

use serde::de::value::{Error, MapAccessDeserializer, MapDeserializer, SeqDeserializer};
use serde::de::{Deserializer, Error as _, IntoDeserializer, Visitor};

/// Ends the recursion of an enum whose variant contains the enum.
const MAX_DEPTH: u8 = 8;

/// The input from which one of the two values is read.
#[derive(Clone, Copy)]
pub(super) struct Sample {
    is_second: bool,
    depth: u8,
}

impl Sample {
    pub(super) const BOTH: [Self; 2] = [Self::new(false), Self::new(true)];

    const fn new(is_second: bool) -> Self {
        Self {
            is_second,
            depth: 0,
        }
    }

    /// Returns the input of a field.
    fn inside(self) -> Result<Self, Error> {
        if self.depth == MAX_DEPTH {
            return Err(Error::custom("the type is recursive"));
        }
        let depth = self.depth + 1;
        Ok(Self { depth, ..self })
    }

    /// Returns the elements of a collection. Only the second value has one, whose own collections are empty.
    fn elements(self) -> Result<impl Iterator<Item = Self>, Error> {
        let element = Self {
            is_second: false,
            ..self.inside()?
        };
        Ok(repeat_n(element, self.is_second.into()))
    }
}

impl IntoDeserializer<'_> for Sample {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

/// Implements the methods for numbers, whose visitors accept a `u8`.
macro_rules! numbers {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.visit_u8(1 + u8::from(self.is_second))
        }
    )*};
}

impl<'de> Deserializer<'de> for Sample {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_str(if self.is_second { "2" } else { "1" })
    }

    numbers! {
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128
        deserialize_f32 deserialize_f64
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_bool(self.is_second)
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.depth == 0 {
            return Err(Error::custom("the type has only one value"));
        }
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.elements()?.next() {
            Some(element) => visitor.visit_some(element),
            None => visitor.visit_none(),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(SeqDeserializer::new(self.elements()?))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(MapDeserializer::new(self.elements()?.map(|it| (it, it))))
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self.inside()?)
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(SeqDeserializer::new(repeat_n(self.inside()?, length)))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    /// The names include aliases, which a map would repeat. A visitor leaves the excess of a list unread.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let variant = if self.is_second {
            variants.last()
        } else {
            variants.first()
        };
        let entry = (variant.copied().unwrap_or_default(), self.inside()?);
        visitor.visit_enum(MapAccessDeserializer::new(MapDeserializer::new(once(
            entry,
        ))))
    }

    serde::forward_to_deserialize_any! { char str string bytes byte_buf identifier }
}
