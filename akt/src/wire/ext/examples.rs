//! Makes up values of a serde type that together contain as many of its structs and variants as possible.
//!
//! A value is read from an input that chooses whatever the type leaves open: a variant, or whether an option or a
//! collection has an element. A script fixes the first choices of one attempt, and the others take their defaults.
//! Each choice that no attempt has made yet starts a new script. If a part refuses its input, the default for that
//! part advances to the next text or variant, and the attempt is repeated.

use core::any::type_name;
use core::marker::PhantomData;
use std::collections::{BTreeMap, BTreeSet};

use serde::de::value::StrDeserializer;
use serde::de::{self, DeserializeOwned, DeserializeSeed, Deserializer, Visitor};

use super::complaints::Error;
use super::sample::TEXTS;
use crate::wire::check::without_checks;

/// The name of a type with parts, and that of its variant if it is an enum.
type Owner = (&'static str, &'static str);

/// Where a default applies.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    /// The whole value, which has a default text.
    Root,
    /// A part with this position, which has a default text.
    Part(Owner, usize),
    /// An enum, which has a default variant.
    Enum(&'static str),
}

struct Choice {
    type_name: &'static str,
    chosen: usize,
    options: usize,
}

#[derive(Default)]
struct Attempt {
    script: Vec<usize>,
    choices: Vec<Choice>,
    /// The enums that are being read with their default variant.
    open_enums: Vec<&'static str>,
    /// A default has advanced, so another attempt may succeed.
    has_advanced: bool,
}

#[derive(Default)]
struct Search {
    attempt: Attempt,
    defaults: BTreeMap<Place, usize>,
}

/// No example has a part that serde reads from a buffer, or that accepts no sample.
pub(super) fn examples<T: DeserializeOwned>() -> Vec<T> {
    let mut search = Search::default();
    let mut scripts = vec![Vec::new()];
    let mut tried = BTreeSet::new();
    let mut examples = Vec::new();
    while let Some(script) = scripts.pop() {
        examples.extend(search.read::<T>(&script));

        let choices = &search.attempt.choices;
        tried.extend(choices.iter().map(|it| (it.type_name, it.chosen)));
        let mut earlier = Vec::new();
        for choice in choices {
            for option in 0..choice.options {
                if tried.insert((choice.type_name, option)) {
                    scripts.push(earlier.iter().copied().chain([option]).collect());
                }
            }
            earlier.push(choice.chosen);
        }
    }
    examples
}

impl Search {
    /// Each repetition has advanced a default, of which there are finitely many.
    fn read<T: DeserializeOwned>(&mut self, script: &[usize]) -> Option<T> {
        loop {
            self.attempt = Attempt {
                script: script.to_vec(),
                ..Attempt::default()
            };
            let value = without_checks(|| self.read_at(Place::Root, PhantomData::<T>));
            if value.is_ok() || !self.attempt.has_advanced {
                return value.ok();
            }
        }
    }

    fn read_at<'de, S: DeserializeSeed<'de>>(
        &mut self,
        place: Place,
        seed: S,
    ) -> Result<S::Value, Error> {
        let text = TEXTS.get(self.default_at(place)).copied().ok_or(Error)?;
        let value = seed.deserialize(Input { search: self, text });
        if value.is_err() {
            self.advance(place, TEXTS.len());
        }
        value
    }

    fn default_at(&self, place: Place) -> usize {
        self.defaults.get(&place).copied().unwrap_or(0)
    }

    /// Only the innermost place that has another option advances.
    fn advance(&mut self, place: Place, options: usize) {
        let next = self.default_at(place) + 1;
        if !self.attempt.has_advanced && next < options {
            self.defaults.insert(place, next);
            self.attempt.has_advanced = true;
        }
    }

    fn scripted(&self) -> Option<usize> {
        self.attempt.script.get(self.attempt.choices.len()).copied()
    }

    fn choose(&mut self, type_name: &'static str, options: usize, default: usize) -> usize {
        let chosen = self.scripted().unwrap_or(default);
        self.attempt.choices.push(Choice {
            type_name,
            chosen,
            options,
        });
        chosen
    }

    /// Returns the number of elements of an option or a collection.
    fn choose_length<T>(&mut self) -> usize {
        self.choose(type_name::<T>(), 2, 0)
    }

    fn parts(&mut self, owner: Owner, count: usize) -> Parts<'_> {
        Parts {
            search: self,
            owner,
            positions: 0..count,
        }
    }
}

/// Fails for the visitors with which serde buffers an enum, or reads a struct without listing its fields.
fn refuse_hidden<V>() -> Result<(), Error> {
    let visitor = type_name::<V>();
    if visitor.contains("ContentVisitor") || visitor.contains("__Visitor") {
        return Err(Error);
    }
    Ok(())
}

struct Input<'a> {
    search: &'a mut Search,
    text: &'static str,
}

/// Implements the methods for numbers, whose visitors accept a `u8`.
macro_rules! numbers {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.visit_u8(1)
        }
    )*};
}

impl<'de> Deserializer<'de> for Input<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        refuse_hidden::<V>()?;
        visitor.visit_str(self.text)
    }

    numbers! {
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128
        deserialize_f32 deserialize_f64
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_bool(true)
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.search.choose_length::<V::Value>() == 0 {
            visitor.visit_none()
        } else {
            visitor.visit_some(self)
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let length = self.search.choose_length::<V::Value>();
        visitor.visit_seq(Element((length > 0).then_some(self)))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        refuse_hidden::<V>()?;
        let length = self.search.choose_length::<V::Value>();
        visitor.visit_map(self.search.parts((type_name::<V::Value>(), ""), 2 * length))
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(self.search.parts((type_name::<V::Value>(), ""), length))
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
        let search = self.search;
        let name = type_name::<V::Value>();
        let is_default = search.scripted().is_none();
        // A default variant that contains its own enum would never end.
        if is_default && search.attempt.open_enums.contains(&name) {
            return Err(Error);
        }
        let default = search.default_at(Place::Enum(name));
        let chosen = search.choose(name, variants.len(), default);
        let owner = (name, *variants.get(chosen).ok_or(Error)?);
        if !is_default {
            return visitor.visit_enum(Variant { search, owner });
        }

        search.attempt.open_enums.push(name);
        let value = visitor.visit_enum(Variant { search, owner });
        search.attempt.open_enums.pop();
        if value.is_err() {
            search.advance(Place::Enum(name), variants.len());
        }
        value
    }

    serde::forward_to_deserialize_any! { char str string bytes byte_buf identifier ignored_any }
}

/// The only element of a list, until it is read.
struct Element<'a>(Option<Input<'a>>);

impl<'de> de::SeqAccess<'de> for Element<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        let input = self.0.take();
        input.map(|input| seed.deserialize(input)).transpose()
    }
}

/// The fields of a struct or tuple, or the key and the value of a map's entry.
struct Parts<'a> {
    search: &'a mut Search,
    owner: Owner,
    positions: core::ops::Range<usize>,
}

impl Parts<'_> {
    fn read<'de, S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let Some(position) = self.positions.next() else {
            return Ok(None);
        };
        let place = Place::Part(self.owner, position);
        self.search.read_at(place, seed).map(Some)
    }
}

impl<'de> de::SeqAccess<'de> for Parts<'_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        self.read(seed)
    }
}

impl<'de> de::MapAccess<'de> for Parts<'_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        self.read(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.read(seed)?.ok_or(Error)
    }
}

struct Variant<'a> {
    search: &'a mut Search,
    owner: Owner,
}

impl<'de> de::EnumAccess<'de> for Variant<'_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        let name = StrDeserializer::<Error>::new(self.owner.1);
        Ok((seed.deserialize(name)?, self))
    }
}

impl<'de> de::VariantAccess<'de> for Variant<'_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        self.search.parts(self.owner, 1).read(seed)?.ok_or(Error)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.search.parts(self.owner, length))
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.tuple_variant(fields.len(), visitor)
    }
}
