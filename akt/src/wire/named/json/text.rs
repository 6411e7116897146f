//! Reads JSON text one level at a time.
//!
//! A `serde_json::Value` of small objects takes about 80 times the size of its text. Here, only the
//! objects that enclose the current value take memory. In exchange, each level scans its text again,
//! except for the parts that [`Brackets`] lets it skip.

use std::borrow::Cow;
use std::fmt;
use std::sync::LazyLock;

use serde::de::IgnoredAny;
use serde_json::{Deserializer, Map, Value};

use super::brackets::Brackets;
use super::rendered::has_inexact_integer;
use super::shape::Field;

/// `false` if the application enables the `preserve_order` feature of `serde_json`.
static SORTS_FIELDS: LazyLock<bool> = LazyLock::new(|| {
    let map = Map::from_iter(["b", "a"].map(|name| (name.to_owned(), Value::Null)));
    map.keys().is_sorted()
});

/// The text of one JSON value.
#[derive(Clone, Copy)]
pub(crate) struct Json<'a>(&'a str, Option<&'a Brackets>);

impl<'a> Json<'a> {
    pub(super) const NULL: Self = Self("null", None);

    /// `text` must be valid JSON of limited depth, without duplicate fields.
    pub(crate) fn new(text: &'a str) -> Self {
        Self(text.trim_ascii(), None)
    }

    /// `brackets` must be those of this text.
    pub(super) fn with_brackets(self, brackets: &'a Brackets) -> Self {
        Self(self.0, Some(brackets))
    }

    pub(super) fn text(self) -> &'a str {
        self.0
    }

    pub(super) fn is_null(self) -> bool {
        self.0 == Self::NULL.0
    }

    /// Parses the value, but leaves an array or object empty.
    pub(crate) fn shallow(self) -> Value {
        match self.0.as_bytes().first() {
            Some(b'[') => Value::Array(Vec::new()),
            Some(b'{') => Value::Object(Map::new()),
            _ => serde_json::from_str(self.0).unwrap_or_default(),
        }
    }

    pub(crate) fn string(self) -> Option<Cow<'a, str>> {
        let text = self.between('"', '"')?;
        if text.contains('\\') {
            return serde_json::from_str::<String>(self.0).ok().map(Cow::Owned);
        }
        Some(Cow::Borrowed(text))
    }

    pub(super) fn array(self) -> Option<Items<'a>> {
        self.between('[', ']').map(|items| Items(items, self.1))
    }

    /// Orders the fields as a `Value` does, because the order reaches codecs and error messages.
    pub(crate) fn object(self) -> Option<Object<'a>> {
        let mut items = Items(self.between('{', '}')?, self.1);
        let mut entries = Vec::with_capacity(items.clone().count() / 2);
        while let Some(name) = items.next() {
            entries.push(Entry {
                name: name.string()?,
                value: items.next()?,
            });
        }
        if *SORTS_FIELDS {
            entries.sort_unstable_by(|left, right| left.name.cmp(&right.name));
        }
        Some(Object { entries })
    }

    fn between(self, open: char, close: char) -> Option<&'a str> {
        self.0.strip_prefix(open)?.strip_suffix(close)
    }
}

/// Writes the same text as a `Value` would, but rounds no integer.
impl fmt::Display for Json<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.1.is_none() {
            return self.with_brackets(&Brackets::of(self.0)).fmt(f);
        }
        if let Some(object) = self.object() {
            return write!(f, "{object}");
        }
        let Some(items) = self.array() else {
            if !self.0.starts_with('"') && has_inexact_integer(self.0.as_bytes()) {
                return f.write_str(self.0);
            }
            return write!(f, "{}", self.shallow());
        };
        f.write_str("[")?;
        for (index, item) in items.enumerate() {
            write!(f, "{}{item}", separator(index))?;
        }
        f.write_str("]")
    }
}

/// The elements of an array, or the alternating names and values of an object.
#[derive(Clone)]
pub(super) struct Items<'a>(&'a str, Option<&'a Brackets>);

impl<'a> Iterator for Items<'a> {
    type Item = Json<'a>;

    fn next(&mut self) -> Option<Json<'a>> {
        let rest: &'a str = self.0.trim_start_matches([' ', '\t', '\n', '\r', ',', ':']);
        if rest.is_empty() {
            return None;
        }
        let known = self.1.and_then(|brackets| brackets.length_at(rest));
        let length = known.or_else(|| {
            let mut values = Deserializer::from_str(rest).into_iter::<IgnoredAny>();
            values.next()?.ok()?;
            Some(values.byte_offset())
        })?;
        let (item, rest) = rest.split_at_checked(length)?;
        self.0 = rest;
        Some(Json(item, self.1))
    }
}

/// An object whose values are still text.
pub(crate) struct Object<'a> {
    pub(super) entries: Vec<Entry<'a>>,
}

pub(super) struct Entry<'a> {
    pub(super) name: Cow<'a, str>,
    pub(super) value: Json<'a>,
}

impl<'a> Object<'a> {
    /// Takes linear time.
    pub(crate) fn get(&self, name: &str) -> Option<Json<'a>> {
        let entry = self.entries.iter().find(|entry| entry.name == name)?;
        Some(entry.value)
    }

    /// Returns the values under the current and former names of a field.
    pub(crate) fn values_of(&self, field: &Field) -> impl Iterator<Item = Json<'a>> {
        field.names.iter().filter_map(|name| self.get(name))
    }

    /// Adds or replaces a field.
    pub(crate) fn with(mut self, name: &'a str, value: Json<'a>) -> Self {
        self.entries.retain(|entry| entry.name != name);
        // Otherwise, a large object would double its memory.
        self.entries.reserve_exact(1);
        let name = Cow::Borrowed(name);
        self.entries.push(Entry { name, value });
        self
    }
}

impl fmt::Display for Object<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("{")?;
        for (index, entry) in self.entries.iter().enumerate() {
            let name = Value::from(&*entry.name);
            write!(f, "{}{name}:{}", separator(index), entry.value)?;
        }
        f.write_str("}")
    }
}

fn separator(index: usize) -> &'static str {
    if index == 0 { "" } else { "," }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_reads_like_a_value() {
        for text in [
            " null\n",
            "[ [ ] , { } ,\r\n\t[[true]], \"\" ]",
            "[0,-0,1.50,1e2,-7,18446744073709551615]",
            r#"{ "b" : {"z":1,"":[2]} , "\u0061" : ",:]}\"\\", "é":"\ud83d\ude00\/" }"#,
        ] {
            let value: Value = serde_json::from_str(text).unwrap();
            assert_eq!(Json::new(text).to_string(), value.to_string());
        }
    }

    #[test]
    fn integers_beyond_64_bits_are_exact() {
        let text = "[18446744073709551616,-9223372036854775809]";
        assert_eq!(Json::new(text).to_string(), text);
    }
}
