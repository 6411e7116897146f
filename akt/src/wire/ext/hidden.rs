//! Finds the unwritten fields of a struct that serde reads from a buffer, as inside an untagged or internally
//! tagged enum.
//!
//! Such a struct never passes its list of names to the reader. But a derived impl also accepts a field's index
//! as its key, and names a field that is set twice. A struct that has or is a flattened field accepts no index.
//!
//! This reads the whole value many times, so the result is cached for each type and site.

use core::hash::{Hash, Hasher};
use std::collections::BTreeMap;
use std::hash::DefaultHasher;

use parking_lot::RwLock;
use serde::de::{Deserializer, IntoDeserializer, Visitor};

use super::compare::{Fields, Value};
use super::complaints::{Complaints, Error};
use super::sample::TEXTS;

/// Bounds the cache of one type, because a hand-written `Serialize` can write data that looks like a tag.
const MAX_SITES: usize = 1024;

/// Ends the search if a hand-written `Deserialize` reports a duplicate for every index.
const MAX_FIELDS: u64 = 1024;

/// Ends the search in a type that accepts no index, or that never shows where its fields end.
const MAX_NAMELESS: u8 = 8;

/// Stands for the name of a field that accepts no sample. serde names only a field that it has read.
const UNNAMED: &str = "<unnamed field>";

/// Identifies the structs in a value that serde writes in the same way and at the same place.
pub(super) type SiteId = u64;

/// The unwritten fields at each site of a type.
type Sites = BTreeMap<SiteId, Vec<&'static str>>;

/// Reads the value with an edit at the site, and returns what serde writes for the result.
pub(super) type Reread<'a> = &'a dyn Fn(Option<Edit<'_>>) -> Option<Value>;

/// A change of the input at one site.
#[derive(Clone, Copy)]
pub(super) enum Edit<'a> {
    /// Appends an entry so many times.
    Add(Key, &'a Value, usize),
    Replace(&'a Value),
}

#[derive(Clone, Copy)]
pub(super) enum Key {
    Name(&'static str),
    Index(u64),
}

/// The structs with one [`SiteId`].
pub(super) struct Site {
    /// The name of the nearest field around the structs.
    pub(super) within: &'static str,
    pub(super) owner: &'static str,
    pub(super) structs: usize,
    is_variant: bool,
    tag: Option<String>,
    written: Vec<&'static str>,
}

fn tag_of(fields: &Fields) -> Option<&str> {
    fields.named.iter().find_map(|field| match &field.value {
        Value::Text(tag) if field.is_tag => Some(tag.as_str()),
        _ => None,
    })
}

impl Site {
    pub(super) fn id(within: &str, fields: &Fields) -> SiteId {
        let mut hasher = DefaultHasher::new();
        (within, fields.owner, fields.variant, tag_of(fields)).hash(&mut hasher);
        for field in &fields.named {
            field.name.hash(&mut hasher);
        }
        hasher.finish()
    }

    pub(super) fn new(within: &'static str, fields: &Fields) -> Self {
        Self {
            within,
            owner: fields.owner,
            structs: 0,
            is_variant: !fields.variant.is_empty(),
            tag: tag_of(fields).map(str::to_owned),
            written: fields.named.iter().map(|field| field.name).collect(),
        }
    }

    /// Returns the names of the fields that are read at this site, but never written.
    pub(super) fn unwritten(
        &self,
        type_name: &'static str,
        id: SiteId,
        reread: Reread<'_>,
    ) -> Vec<&'static str> {
        static KNOWN: RwLock<BTreeMap<&str, Sites>> = RwLock::new(BTreeMap::new());

        if let Some(sites) = KNOWN.read().get(type_name) {
            match sites.get(&id) {
                Some(names) => return names.clone(),
                None if sites.len() >= MAX_SITES => return Vec::new(),
                None => {}
            }
        }
        // Another value of the type may be readable, so this result is not cached.
        let Some(unedited) = reread(None) else {
            return Vec::new();
        };

        let inputs = samples();
        let is_accepted = |name, input, times| {
            let copy = reread(Some(Edit::Add(Key::Name(name), input, times)));
            copy.is_some_and(|copy| copy.is_same(&unedited))
        };
        // A name may belong to another variant of an untagged enum, in which case it can be repeated.
        let is_field = |name| {
            let mut inputs = inputs.iter();
            inputs.any(|input| is_accepted(name, input, 1) && !is_accepted(name, input, 2))
        };
        let (mut names, unnamed) = self.names_by_index(&inputs, reread);
        names.sort_unstable();
        names.dedup();
        // A field that `skip_serializing_if` has left out may accept no sample either. The tag has no index.
        let unreported = self.written.iter().filter(|name| !names.contains(*name));
        let has_unnamed =
            unnamed > 0 && unnamed + usize::from(self.tag.is_some()) > unreported.count();
        names.retain(|name| !self.written.contains(name) && is_field(*name));
        if has_unnamed {
            names.push(UNNAMED);
        }
        if !names.is_empty() && !self.is_read_by_owner(reread) {
            names.clear();
        }

        let mut known = KNOWN.write();
        let sites = known.entry(type_name).or_default();
        sites.insert(id, names.clone());
        names
    }

    /// Returns the names that serde reports for the indexes, and the number of fields that accept none of the inputs.
    /// A type that accepts no index also refuses every input, so such fields count only if the last index is found.
    fn names_by_index(&self, inputs: &[Value], reread: Reread<'_>) -> (Vec<&'static str>, usize) {
        let mut names = Vec::new();
        let mut nameless = 0;
        let mut refusing = 0;
        let mut unnamed = 0;
        for index in 0..MAX_FIELDS {
            let known = names.len();
            let mut is_refusing = true;
            for input in inputs {
                let mut is_read = false;
                let complaints = Complaints::during(|| {
                    is_read = reread(Some(Edit::Add(Key::Index(index), input, 2))).is_some();
                });
                let duplicates = &complaints.duplicates;
                let is_ignored = is_read && duplicates.is_empty() && complaints.expected.is_empty();
                if is_ignored {
                    return (names, refusing);
                }
                // The search continues, because this may be the end of another variant of an untagged enum.
                if is_read || complaints.is_past_end {
                    is_refusing = false;
                    unnamed = refusing;
                }
                names.extend_from_slice(duplicates);
                if duplicates.iter().any(|name| self.written.contains(name)) {
                    break;
                }
            }
            if names.len() == known {
                nameless += 1;
                refusing += usize::from(is_refusing);
            }
            if nameless == MAX_NAMELESS {
                break;
            }
        }
        (names, unnamed)
    }

    /// A type that is read through another one may accept more than it contains. serde names the type that it
    /// reads when it refuses a boolean, or a list that has only the tag. It never names an externally tagged
    /// enum, so that is taken to read itself, which at worst refuses a value.
    fn is_read_by_owner(&self, reread: Reread<'_>) -> bool {
        if self.is_variant {
            return true;
        }
        let tag = Value::List(self.tag.iter().cloned().map(Value::Text).collect());
        let complaints = Complaints::during(|| {
            for input in [&Value::Truth(true), &tag] {
                reread(Some(Edit::Replace(input)));
            }
        });
        // This struct has only a tag and a content. A unit variant reads the content without writing it.
        let envelope = format!("adjacently tagged enum {}", self.owner);
        if complaints.expected.contains(&envelope) {
            return false;
        }
        let expected = complaints.expected.iter();
        let mut words = expected.flat_map(|text| text.split([' ', ':']));
        words.any(|word| word == self.owner)
    }
}

/// The variant of an enum with this index, if it has no data.
fn unit_variant(index: u128) -> Value {
    Value::Map(vec![Value::Unsigned(index), Value::Nothing])
}

/// A buffered input is read before the field's type is known, so it must already have the right kind.
fn one_input_per_kind() -> Vec<Value> {
    vec![
        Value::Text("1".into()),
        Value::Unsigned(1),
        Value::Truth(true),
        Value::Nothing,
        Value::List(Vec::new()),
        Value::Map(Vec::new()),
        unit_variant(0),
    ]
}

/// Returns inputs from which most types read a value other than their default.
pub(super) fn samples() -> Vec<Value> {
    let text = |text: &str| Value::Text(text.into());
    let mut samples = one_input_per_kind();
    samples.extend([
        Value::Unsigned(2),
        Value::Truth(false),
        Value::List(vec![text("1")]),
        Value::List(vec![Value::Unsigned(1)]),
        unit_variant(1),
    ]);
    samples.extend(TEXTS.map(text));

    // A pair is read as a `Duration`, or as another struct of two numbers.
    let pair = || Value::List(vec![Value::Unsigned(1), Value::Unsigned(1)]);
    samples.push(pair());
    // An enum's only other variant may have data.
    for index in [0, 1] {
        let mut contents = one_input_per_kind();
        contents.extend([
            Value::List(vec![text("1")]),
            Value::List(vec![Value::Unsigned(1)]),
            pair(),
        ]);
        for content in contents {
            samples.push(Value::Map(vec![Value::Unsigned(index), content]));
        }
    }
    samples
}

impl IntoDeserializer<'_, Error> for Key {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for Key {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Self::Name(name) => visitor.visit_borrowed_str(name),
            Self::Index(index) => visitor.visit_u64(index),
        }
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}
