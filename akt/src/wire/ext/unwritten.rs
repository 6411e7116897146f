//! Finds the fields of a serde value that `Deserialize` reads and `Serialize` never writes.
//!
//! Only `Deserialize` names such a field, so the value is read back from serde's data model, and each struct's
//! list of names is compared with what was written. serde [hides](super::hidden) that list inside a flattened
//! field and inside an enum that is untagged or internally tagged.
//!
//! The same reader can set such a field, which shows whether the type's `PartialEq` or `Debug` covers it.

use core::any::type_name;
use core::cell::RefCell;
use core::iter::{once, repeat_n};
use core::mem::discriminant;
use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::value::{MapAccessDeserializer, MapDeserializer, SeqDeserializer};
use serde::de::{
    self, Deserialize, DeserializeOwned, DeserializeSeed, Deserializer, IntoDeserializer, Visitor,
};

use super::compare::{Fields, Value, to_value};
use super::complaints::Error;
use super::hidden::{self, Edit, Key, Site, SiteId};
use super::sample::Sample;
use crate::wire::check::without_checks;
use crate::wire::coded::{FieldType, Unwritten, UnwrittenField};

pub(super) fn unwritten_fields<T: Serialize + DeserializeOwned>(value: &T) -> Unwritten {
    // The codec reports a value that cannot be written or read.
    let Ok(value) = &to_value(value) else {
        return Unwritten::default();
    };
    let notes = RefCell::default();
    drop(read::<T>(value, &notes, None));
    let Notes {
        mut found, sites, ..
    } = notes.into_inner();

    for (id, site) in sites {
        let reread = |edit: Option<Edit<'_>>| {
            let change = edit.map(|edit| Change::Hidden(id, edit));
            to_value(&read::<T>(value, &RefCell::default(), change)?).ok()
        };
        for name in site.unwritten(type_name::<T>(), id, &reread) {
            let field = UnwrittenField {
                within: site.within,
                owner: site.owner,
                name,
                hidden_site: Some(id),
            };
            found.fields.extend(repeat_n(field, site.structs));
        }
    }
    found
}

pub(super) fn is_covered<T: Serialize + DeserializeOwned>(
    value: &T,
    field: UnwrittenField,
    same: &dyn Fn(&T, &T) -> bool,
) -> bool {
    let Ok(value) = &to_value(value) else {
        return false;
    };
    let Some(unset) = read::<T>(value, &RefCell::default(), None) else {
        return false;
    };
    let is_noticed = |change: Change<'_>| {
        let copy = read::<T>(value, &RefCell::default(), Some(change));
        copy.is_some_and(|copy| !same(&unset, &copy))
    };
    match field.hidden_site {
        None => Sample::all().any(|sample| is_noticed(Change::Supply(field, sample))),
        Some(id) => hidden::samples().iter().any(|sample| {
            let edit = Edit::Add(Key::Name(field.name), sample, 1);
            is_noticed(Change::Hidden(id, edit))
        }),
    }
}

pub(super) fn field_type<T: Serialize + DeserializeOwned>(
    value: &T,
    field: UnwrittenField,
) -> FieldType {
    if field.hidden_site.is_some() {
        return FieldType::Other;
    }
    let Ok(value) = &to_value(value) else {
        return FieldType::Other;
    };
    let notes = RefCell::default();
    let change = Change::Supply(field, Sample::WITHOUT_TEXT);
    drop(read::<T>(value, &notes, Some(change)));
    match notes.into_inner().supplied {
        Some(Layout { bytes: 0 }) => FieldType::Empty,
        _ => FieldType::Other,
    }
}

fn read<T: DeserializeOwned>(
    value: &Value,
    notes: &RefCell<Notes>,
    change: Option<Change<'_>>,
) -> Option<T> {
    let reader = Reader {
        value,
        within: "",
        is_inside_variant: false,
        notes,
        change,
    };
    without_checks(|| T::deserialize(reader)).ok()
}

/// What one reading of a value has found.
#[derive(Default)]
struct Notes {
    found: Unwritten,
    /// The structs whose lists of names are hidden.
    sites: BTreeMap<SiteId, Site>,
    /// The type of the supplied field.
    supplied: Option<Layout>,
}

struct Layout {
    bytes: usize,
}

/// How the input differs from what was written.
#[derive(Clone, Copy)]
enum Change<'a> {
    /// An unwritten field is read anyway, from this input.
    Supply(UnwrittenField, Sample),
    Hidden(SiteId, Edit<'a>),
}

#[derive(Clone, Copy)]
struct Reader<'a> {
    value: &'a Value,
    /// The name of the nearest field around the value.
    within: &'static str,
    /// The value is a variant whose name has been read.
    is_inside_variant: bool,
    notes: &'a RefCell<Notes>,
    change: Option<Change<'a>>,
}

impl<'a> Reader<'a> {
    fn of(self, value: &'a Value) -> Self {
        Self {
            value,
            is_inside_variant: false,
            ..self
        }
    }

    fn written(self, fields: &'a Fields) -> impl Iterator<Item = (Key, Self)> {
        let written = fields.named.iter().filter(|field| !field.is_skipped);
        written.map(move |field| {
            let reader = Self {
                within: field.name,
                ..self.of(&field.value)
            };
            (Key::Name(field.name), reader)
        })
    }

    fn entries(self, fields: &'a Fields) -> impl de::MapAccess<'a, Error = Error> {
        MapDeserializer::new(self.written(fields))
    }

    /// Reads a struct or a variant for a visitor that has not said what it expects.
    fn read_hidden<V: Visitor<'a>>(
        self,
        fields: &'a Fields,
        visitor: V,
    ) -> Result<V::Value, Error> {
        if !fields.variant.is_empty() && !self.is_inside_variant {
            let content = match fields.named.first() {
                Some(unnamed) if fields.owner.is_empty() => self.of(&unnamed.value),
                _ => Self {
                    is_inside_variant: true,
                    ..self
                },
            };
            let entry = (Key::Name(fields.variant), content);
            return visitor.visit_map(MapDeserializer::new(once(entry)));
        }

        let id = Site::id(self.within, fields);
        let mut notes = self.notes.borrow_mut();
        let site = notes.sites.entry(id);
        site.or_insert_with(|| Site::new(self.within, fields))
            .structs += 1;
        drop(notes);

        let added = match self.change {
            Some(Change::Hidden(site, edit)) if site == id => match edit {
                Edit::Replace(input) => return self.of(input).deserialize_any(visitor),
                Edit::Add(key, input, times) => Some(repeat_n((key, self.of(input)), times)),
            },
            _ => None,
        };
        let entries = self.written(fields).chain(added.into_iter().flatten());
        visitor.visit_map(MapDeserializer::new(entries))
    }

    /// Reads a struct, or a variant with named fields.
    fn read_fields<V: Visitor<'a>>(
        self,
        owner: &str,
        read: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.value {
            // A type that is read through another one may accept more than it contains.
            Value::Fields(written) if written.owner == owner => visitor.visit_map(FieldReader {
                entries: self.entries(written),
                written,
                unchecked: read,
                reader: self,
                sample: None,
            }),
            Value::Fields(written) => visitor.visit_map(self.entries(written)),
            _ => self.deserialize_any(visitor),
        }
    }
}

impl<'a> IntoDeserializer<'a, Error> for Reader<'a> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'a> Deserializer<'a> for Reader<'a> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        if matches!(self.value, Value::Flattened(_) | Value::Fields(_)) {
            let mut notes = self.notes.borrow_mut();
            notes.found.is_incomplete = true;
            notes.found.has_flattened |= matches!(self.value, Value::Flattened(_));
        }
        match self.value {
            Value::Nothing => visitor.visit_unit(),
            Value::Truth(value) => visitor.visit_bool(*value),
            Value::Signed(number) => match i64::try_from(*number) {
                Ok(number) => visitor.visit_i64(number),
                Err(_) => visitor.visit_i128(*number),
            },
            Value::Unsigned(number) => match u64::try_from(*number) {
                Ok(number) => visitor.visit_u64(number),
                Err(_) => visitor.visit_u128(*number),
            },
            Value::Float(number) => visitor.visit_f64(*number),
            Value::Text(text) => visitor.visit_borrowed_str(text),
            Value::Bytes(bytes) => visitor.visit_borrowed_bytes(bytes),
            Value::Some(value) => visitor.visit_some(self.of(value)),
            Value::List(items) | Value::Set(items) => {
                visitor.visit_seq(SeqDeserializer::new(items.iter().map(|it| self.of(it))))
            }
            Value::Map(items) | Value::Flattened(items) => {
                let entries = items.as_chunks::<2>().0.iter();
                let entries = entries.map(|[key, value]| (self.of(key), self.of(value)));
                visitor.visit_map(MapDeserializer::new(entries))
            }
            Value::Fields(fields) => self.read_hidden(fields, visitor),
        }
    }

    fn deserialize_option<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.value {
            Value::Nothing => visitor.visit_none(),
            Value::Some(value) => visitor.visit_some(self.of(value)),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'a>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'a>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.read_fields(name, fields, visitor)
    }

    fn deserialize_enum<V: Visitor<'a>>(
        self,
        name: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.value {
            Value::Text(variant) => visitor.visit_enum(variant.as_str().into_deserializer()),
            Value::Fields(fields) if fields.variant.is_empty() => {
                visitor.visit_enum(MapAccessDeserializer::new(self.entries(fields)))
            }
            Value::Fields(fields) => visitor.visit_enum(VariantReader {
                reader: self,
                owner: name,
                fields,
            }),
            _ => self.deserialize_any(visitor),
        }
    }

    serde::forward_to_deserialize_any! {
        <V: Visitor<'a>>
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit
        unit_struct seq tuple tuple_struct map identifier ignored_any
    }
}

struct VariantReader<'a> {
    reader: Reader<'a>,
    owner: &'static str,
    fields: &'a Fields,
}

impl<'a> VariantReader<'a> {
    /// Returns the data of a variant without field names.
    fn content(&self) -> Reader<'a> {
        let content = self.fields.named.first().map(|field| &field.value);
        self.reader.of(content.unwrap_or(&Value::Nothing))
    }
}

impl<'a> de::EnumAccess<'a> for VariantReader<'a> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'a>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        let name: de::value::StrDeserializer<'_, Error> = self.fields.variant.into_deserializer();
        Ok((seed.deserialize(name)?, self))
    }
}

impl<'a> de::VariantAccess<'a> for VariantReader<'a> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'a>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self.content())
    }

    fn tuple_variant<V: Visitor<'a>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        self.content().deserialize_any(visitor)
    }

    fn struct_variant<V: Visitor<'a>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.reader.read_fields(self.owner, fields, visitor)
    }
}

struct FieldReader<'a, M> {
    entries: M,
    written: &'a Fields,
    /// The names that the type reads, with their aliases. It is empty once they have been compared.
    unchecked: &'static [&'static str],
    reader: Reader<'a>,
    /// The input of the supplied field, between the reads of its key and its value.
    sample: Option<Sample>,
}

impl<'a, M> FieldReader<'a, M> {
    /// `K` is the enum with which a derived impl identifies a field. An alias has the variant of its field.
    ///
    /// Returns the name of the supplied field, if this struct has it.
    fn compare_names<K: Deserialize<'a>>(&mut self) -> Option<&'static str> {
        let read = core::mem::take(&mut self.unchecked);
        let written = || self.written.named.iter().map(|field| field.name);
        if read.iter().all(|name| written().any(|it| it == *name)) {
            return None;
        }

        let identify = |name: &'static str| {
            let key: Result<K, Error> = K::deserialize(name.into_deserializer());
            key.ok().map(|key| discriminant(&key))
        };
        let mut known: Vec<_> = written().map(identify).collect();
        let mut supplied_name = None;
        for &name in read {
            let identity = identify(name);
            if known.contains(&identity) {
                continue;
            }
            known.push(identity);
            let field = UnwrittenField {
                within: self.reader.within,
                owner: self.written.owner,
                name,
                hidden_site: None,
            };
            self.reader.notes.borrow_mut().found.fields.push(field);
            if let Some(Change::Supply(supplied, sample)) = self.reader.change
                && supplied == field
            {
                self.sample = Some(sample);
                supplied_name = Some(name);
            }
        }
        supplied_name
    }
}

impl<'a, M: de::MapAccess<'a, Error = Error>> de::MapAccess<'a> for FieldReader<'a, M> {
    type Error = Error;

    fn next_key<K: Deserialize<'a>>(&mut self) -> Result<Option<K>, Error> {
        match self.compare_names::<K>() {
            Some(name) => K::deserialize(name.into_deserializer()).map(Some),
            None => self.entries.next_key(),
        }
    }

    fn next_key_seed<S: DeserializeSeed<'a>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Error> {
        self.entries.next_key_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> Result<S::Value, Error> {
        match self.sample.take() {
            Some(sample) => {
                self.reader.notes.borrow_mut().supplied = Some(Layout {
                    bytes: size_of::<S::Value>(),
                });
                seed.deserialize(sample)
            }
            None => self.entries.next_value_seed(seed),
        }
    }
}
