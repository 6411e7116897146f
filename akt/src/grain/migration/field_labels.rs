//! Tells which [migrated](crate::grain::GrainKind::migrate) field a value from another release belongs to.
//!
//! `migrate` gets only a function, so a field's name is found by the address that the function returns for a grain.
//! `migrate_as` declares the name instead. Values are matched by their names, and those that share a name or have none are
//! matched by their order. Those must [differ in their types](super::Migration::check_names), so that a start
//! notices a change of that order.

use std::ops::Range;

/// The named fields of one grain, with the memory of each. `#[grain]` lists them.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct FieldAddresses(Vec<(&'static str, Range<usize>)>);

/// Identifies a migrated field.
#[derive(Clone, Copy, Default)]
pub(in crate::grain) struct Label<'a> {
    /// The declared name, or that of the grain's field. A value behind a pointer, or in a grain without named fields, has
    /// an empty name unless it declares one.
    pub(in crate::grain) name: &'a [u8],
    /// The value is only a part of the named field.
    pub(in crate::grain) is_part: bool,
}

pub(in crate::grain) fn memory_of<T>(value: *const T) -> Range<usize> {
    value.addr()..value.addr() + size_of::<T>()
}

impl FieldAddresses {
    /// Adds a field. It takes a pointer, because a field of a packed struct cannot be borrowed.
    pub fn insert<T>(&mut self, name: &'static str, field: *const T) {
        self.0.push((name, memory_of(field)));
    }

    pub(in crate::grain) fn label(&self, value: &Range<usize>) -> Label<'static> {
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
}

impl Label<'_> {
    /// Returns `true` if the names alone show that the two labels stand for the same field.
    pub(in crate::grain) fn is_same_field(self, other: Label<'_>) -> bool {
        !self.name.is_empty() && !self.is_part && self.name == other.name
    }
}

/// Returns the position in `own` for each of `sent`, if it has one.
pub(in crate::grain) fn match_labels(sent: &[Label<'_>], own: &[Label<'_>]) -> Vec<Option<usize>> {
    let mut positions = vec![None; sent.len()];
    for (position, ours) in own.iter().enumerate() {
        let mut candidates = sent.iter().zip(&mut positions);
        let found = candidates.find(|(theirs, slot)| slot.is_none() && theirs.name == ours.name);
        if let Some((_, slot)) = found {
            *slot = Some(position);
        }
    }
    positions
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
    fn value_is_matched_by_name_and_order() {
        for (case, sent, own, expected) in [
            ("swapped", "ab", "ba", [Some(1), Some(0)]),
            ("inserted", "ab", "cab", [Some(1), Some(2)]),
            ("replaced", "ab", "cb", [None, Some(1)]),
            ("removed", "ab", "b", [None, Some(0)]),
            ("removed and added", "ab", "bc", [None, Some(0)]),
            ("parts", "ss", "asss", [Some(1), Some(2)]),
            ("part became a field", "ss", "as", [Some(1), None]),
            ("field became a part", "as", "ss", [None, Some(0)]),
            ("unnamed", "**", "***", [Some(0), Some(1)]),
            ("unnamed and swapped", "*a", "a*", [Some(1), Some(0)]),
            ("boxed", "ab", "*b", [None, Some(1)]),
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
    }
}
