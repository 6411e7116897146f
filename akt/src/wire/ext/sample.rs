//! Makes up different values of any type that serde can read without an unusual syntax.

use core::iter::{once, repeat_n};

use serde::de::value::{MapAccessDeserializer, MapDeserializer, SeqDeserializer};
use serde::de::{Deserializer, IntoDeserializer, Visitor};

use super::complaints::Error;

/// Texts in the syntaxes that types commonly parse.
pub(super) const TEXTS: [&str; 17] = [
    "1",
    "2",
    "a",
    "a@example.com",
    "https://example.com/",
    "192.0.2.1",
    "192.0.2.1:1",
    "00000000-0000-4000-8000-000000000001",
    "01ARZ3NDEKTSV4RRFFQ69G5FAV",
    "1.0.0",
    "1s",
    "PT1S",
    "12:00:00",
    "2030-01-31",
    "2030-01-31T12:00:00",
    "2030-01-31T12:00:00Z",
    "2030-01-31T12:00:00+00:00[UTC]",
];

/// Ends the recursion of an enum whose variant contains the enum.
const MAX_DEPTH: u8 = 8;

/// The input from which one value is read.
#[derive(Clone, Copy)]
pub(super) struct Sample {
    /// Selects the second of two numbers, the last variant, and a collection with an element.
    is_second: bool,
    text: Option<&'static str>,
    depth: u8,
}

impl Sample {
    /// Only a type that needs no text can read this.
    pub(super) const WITHOUT_TEXT: Self = Self {
        is_second: true,
        text: None,
        depth: 0,
    };

    pub(super) fn all() -> impl Iterator<Item = Self> {
        TEXTS.into_iter().enumerate().map(|(index, text)| Self {
            is_second: index > 0,
            text: Some(text),
            depth: 0,
        })
    }

    /// Returns the input of a field.
    fn inside(self) -> Result<Self, Error> {
        if self.depth == MAX_DEPTH {
            return Err(Error);
        }
        let depth = self.depth + 1;
        Ok(Self { depth, ..self })
    }

    /// Returns the elements of a collection. Only a second sample has one, whose own collections are empty.
    fn elements(self) -> Result<impl Iterator<Item = Self>, Error> {
        let element = Self {
            is_second: false,
            ..self.inside()?
        };
        Ok(repeat_n(element, self.is_second.into()))
    }
}

impl IntoDeserializer<'_, Error> for Sample {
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
        visitor.visit_str(self.text.ok_or(Error)?)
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
