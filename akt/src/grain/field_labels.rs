//! Tells which [migrated](super::GrainKind::migrate) field a value from another release belongs to.
//!
//! `migrate` gets only a function, so a field's name is found by the address that the function returns for a grain.
//! Values are matched by that name, and those that share a name or have none are matched by their order. A value whose
//! name the receiver lacks is matched by its position, which allows a rename. Values that are matched by their order must
//! [differ in their types](super::migration::Migration::check_names), so that a start notices a change of that order.

use std::ops::Range;

/// The named fields of one grain, with the memory of each. `#[grain]` lists them.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct FieldAddresses(Vec<(&'static str, Range<usize>)>);

/// Identifies a migrated field.
#[derive(Clone, Copy, Default)]
pub(super) struct Label<'a> {
    /// The name of the grain's field. It is empty for a value behind a pointer, or in a grain without named fields.
    pub(super) name: &'a [u8],
    /// The value is only a part of the named field.
    pub(super) is_part: bool,
}

pub(super) fn memory_of<T>(value: *const T) -> Range<usize> {
    value.addr()..value.addr() + size_of::<T>()
}

impl FieldAddresses {
    /// Adds a field. It takes a pointer, because a field of a packed struct cannot be borrowed.
    pub fn insert<T>(&mut self, name: &'static str, field: *const T) {
        self.0.push((name, memory_of(field)));
    }

    pub(super) fn label(&self, value: &Range<usize>) -> Label<'static> {
        // A value without a size may have the address of any other field.
        if value.is_empty() {
            return Label::default();
        }
        let mut fields = self.0.iter();
        match fields.find(|(_, field)| field.start <= value.start && value.end <= field.end) {
            Some(&(name, ref field)) => Label {
                name: name.as_bytes(),
                is_part: field != value,
            },
            None => Label::default(),
        }
    }

    /// Returns `true` if the call that selected `sent` now selects another field, and not the same one under a new name.
    pub(super) fn is_other_field(&self, sent: Label<'_>, own: Label<'_>) -> bool {
        let still_exists = self.0.iter().any(|(name, _)| name.as_bytes() == sent.name);
        // A part may have become a field of the grain.
        let may_have_moved = sent.is_part && !own.is_part;
        still_exists && !own.name.is_empty() && own.name != sent.name && !may_have_moved
    }
}

impl Label<'_> {
    /// Returns `true` if the names alone show that the two labels stand for the same field.
    pub(super) fn is_same_field(self, other: Label<'_>) -> bool {
        !self.name.is_empty() && !self.is_part && self.name == other.name
    }
}

/// Returns the position in `own` for each of `sent`, if it has one.
pub(super) fn match_labels(sent: &[Label<'_>], own: &[Label<'_>]) -> Vec<Option<usize>> {
    let mut positions = Vec::new();
    for (position, theirs) in sent.iter().enumerate() {
        let is_replaced = own.get(position).is_some_and(|ours| {
            count(sent, theirs.name) > count(own, theirs.name)
                && count(own, ours.name) > count(sent, ours.name)
        });
        positions.push(is_replaced.then_some(position));
    }

    for (position, ours) in own.iter().enumerate() {
        if positions.contains(&Some(position)) {
            continue;
        }
        let mut candidates = sent.iter().zip(&mut positions);
        let found = candidates.find(|(theirs, slot)| slot.is_none() && theirs.name == ours.name);
        if let Some((_, slot)) = found {
            *slot = Some(position);
        }
    }
    positions
}

fn count(labels: &[Label<'_>], name: &[u8]) -> usize {
    labels.iter().filter(|label| label.name == name).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is a field's name, and `*` stands for a field without one.
    fn labels(names: &str) -> Vec<Label<'_>> {
        let names = names.as_bytes().chunks(1);
        names
            .map(|name| Label {
                name: name.strip_prefix(b"*").unwrap_or(name),
                is_part: false,
            })
            .collect()
    }

    #[test]
    fn value_is_matched_by_name_order_or_position() {
        for (case, sent, own, expected) in [
            ("swapped", "ab", "ba", [Some(1), Some(0)]),
            ("inserted", "ab", "cab", [Some(1), Some(2)]),
            ("renamed", "ab", "cb", [Some(0), Some(1)]),
            ("removed", "ab", "b", [None, Some(0)]),
            ("removed and added", "ab", "bc", [None, Some(0)]),
            ("parts", "ss", "asss", [Some(1), Some(2)]),
            ("part became a field", "ss", "as", [Some(0), Some(1)]),
            ("field became a part", "as", "ss", [Some(0), Some(1)]),
            ("unnamed", "**", "***", [Some(0), Some(1)]),
            ("unnamed and swapped", "*a", "a*", [Some(1), Some(0)]),
            ("boxed", "ab", "*b", [Some(0), Some(1)]),
        ] {
            let positions = match_labels(&labels(sent), &labels(own));
            assert_eq!(positions, expected, "{case}");
        }
    }

    #[test]
    fn address_tells_a_field_from_a_part_and_from_other_memory() {
        let grain = ((), 0_u64, (0_u64, 0_u64), Box::new(0_u64));
        let mut fields = FieldAddresses::default();
        fields.insert("empty", &raw const grain.0);
        fields.insert("count", &raw const grain.1);
        fields.insert("pair", &raw const grain.2);
        fields.insert("boxed", &raw const grain.3);

        let count = fields.label(&memory_of(&raw const grain.1));
        let part = fields.label(&memory_of(&raw const grain.2.1));
        let boxed = fields.label(&memory_of(&raw const *grain.3));
        assert!(count.name == b"count" && !count.is_part);
        assert!(part.name == b"pair" && part.is_part);
        assert!(boxed.name.is_empty());

        assert!(fields.is_other_field(count, part));
        assert!(!fields.is_other_field(part, count));
        assert!(!fields.is_other_field(count, boxed));
        assert!(!fields.is_other_field(boxed, count));
    }
}
