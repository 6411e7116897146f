//! Describes what the bytes of a key mean: the names of its fields, and the variants of its enums.
//!
//! Two keys can have the same layout and still identify different grains, as when two `u64` fields
//! change places. The schema check records the shape, and compares it with the next release's.

use std::collections::{BTreeMap, BTreeSet};

use super::KeyReader;

/// Starts a label that is not a name: the layout of a value in a variant, or nothing for the variant itself.
const LAYOUT: char = '=';

/// A variant's path, which is empty outside of enums, a position among its values, and a label for that
/// position. This is part of the stored format.
pub(crate) type KeyLabel = (String, u64, String);

/// Collects the labels of a key type. Structs and tuples are flattened, so a wrapper moves nothing.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct KeyShape {
    variant: String,
    position: u64,
    pub(crate) labels: Vec<KeyLabel>,
}

impl KeyShape {
    /// Names the value that follows, with the name of its field or of its type.
    pub fn name(&mut self, name: &str) {
        self.labels
            .push((self.variant.clone(), self.position, name.to_owned()));
    }

    /// Adds a value that has no fields of its own.
    pub(crate) fn value(&mut self, decodes: fn(&mut KeyReader<'_>) -> bool) {
        // Outside of enums, the key's layout covers the types.
        if !self.variant.is_empty() {
            self.name(&format!("{LAYOUT}{}", KeyReader::layout_of(decodes)));
        }
        self.position += 1;
    }

    /// Adds a variant of the enum at the current position.
    pub fn variant(&mut self, name: &str, describe_fields: fn(&mut Self)) {
        let mut inner = Self {
            variant: format!("{}{}:{name}/", self.variant, self.position),
            ..Self::default()
        };
        inner.name(&LAYOUT.to_string());
        describe_fields(&mut inner);
        self.labels.append(&mut inner.labels);
    }

    /// Ends an enum, which takes one position.
    pub fn end_variants(&mut self) {
        self.position += 1;
    }
}

/// Describes a change after which a stored key would mean another grain, or none.
///
/// A field or a type can be renamed in its place, and a variant can be added or removed.
pub(crate) fn key_conflict(old: &[KeyLabel], new: &[KeyLabel]) -> Option<String> {
    let new_positions = positions(new);
    for (label @ (_, name), before) in positions(old) {
        if new_positions
            .get(&label)
            .is_some_and(|now| now.is_disjoint(&before))
        {
            return Some(format!("`{name}` has moved within the key"));
        }
    }

    let before = variants(old);
    let now = variants(new);
    let lost = before.difference(&now).next()?;
    let gained = now.difference(&before).next()?;
    Some(format!(
        "the key has the variant `{gained}` in place of `{lost}`"
    ))
}

/// Returns the positions of each name, by variant and name.
fn positions(labels: &[KeyLabel]) -> BTreeMap<(&str, &str), BTreeSet<u64>> {
    let mut found = BTreeMap::<_, BTreeSet<_>>::new();
    for (variant, position, label) in labels {
        if !label.starts_with(LAYOUT) {
            let name = (variant.as_str(), label.as_str());
            found.entry(name).or_default().insert(*position);
        }
    }
    found
}

/// Returns each variant with the layouts of its values, as in `Gold(u64)`.
fn variants(labels: &[KeyLabel]) -> BTreeSet<String> {
    let mut layouts = BTreeMap::<&str, Vec<&str>>::new();
    for (variant, _, label) in labels {
        if let Some(layout) = label.strip_prefix(LAYOUT) {
            let values = layouts.entry(variant).or_default();
            if !layout.is_empty() {
                values.push(layout);
            }
        }
    }
    let describe = |(path, values): (&str, Vec<&str>)| {
        let name = path.split_once(':').map_or(path, |(_, name)| name);
        format!("{}({})", name.trim_end_matches('/'), values.join(", "))
    };
    layouts.into_iter().map(describe).collect()
}
