//! Finds the elements of a list or set again after a handler has changed it.
//!
//! An element is recognized by its whole value, wherever it is. One that has changed is recognized by its
//! position and its first field together. Anything else could give an element the fields of another.

use std::collections::{HashMap, HashSet};

use super::{Element, Node};
use crate::wire::named::audit::{Digest, Outline};

/// What has become of the old elements.
pub(super) struct Placement {
    /// The node of each new element.
    pub(super) placed: Vec<Option<Node>>,
    /// The nodes of the elements that were removed.
    pub(super) removed: Vec<Node>,
    /// The nodes of the elements that may have been removed or changed, or have an equal twin.
    pub(super) ambiguous: Vec<Node>,
}

/// The old and the new elements of a list that have the same value.
#[derive(Default)]
struct Group<'a> {
    old: Vec<Option<Node>>,
    new: Vec<&'a mut Option<Node>>,
}

pub(super) fn place(mut old: Vec<Element>, new: &[Outline]) -> Placement {
    let mut result = Placement {
        placed: vec![None; new.len()],
        removed: Vec::new(),
        ambiguous: Vec::new(),
    };
    follow_changes(&mut old, new);
    if is_prefix(&old, new) {
        for (slot, element) in result.placed.iter_mut().zip(old) {
            *slot = element.node;
        }
        return result;
    }

    // Among few distinct values, edits in place can give the same list as a move.
    let known: HashSet<Digest> = old.iter().map(|element| element.outline.whole).collect();
    let has_twins = known.len() < old.len();
    let mut pairs = old.iter().zip(new);
    let seems_moved =
        pairs.any(|(old, new)| old.outline.whole != new.whole && known.contains(&new.whole));
    if seems_moved && has_twins && old.len() == new.len() {
        result.ambiguous.extend(nodes(old));
        return result;
    }
    if !has_twins {
        result.removed.extend(nodes(take_evicted(&mut old, new)));
    }

    let mut groups: HashMap<Digest, Group<'_>> = HashMap::new();
    for Element { outline, node } in old {
        groups.entry(outline.whole).or_default().old.push(node);
    }
    for (slot, outline) in result.placed.iter_mut().zip(new) {
        groups.entry(outline.whole).or_default().new.push(slot);
    }
    // Without a new value, an element that is gone was removed. Otherwise it may have changed.
    let has_new_value = groups
        .values()
        .any(|group| group.new.len() > group.old.len());
    for Group { old, new } in groups.into_values() {
        let is_uniform = old.iter().all(|node| Some(node) == old.first());
        let is_unambiguous =
            new.len() == old.len() || (!has_new_value && (new.is_empty() || is_uniform));
        let mut old = old.into_iter();
        if is_unambiguous {
            for slot in new {
                *slot = old.next().flatten();
            }
            result.removed.extend(old.flatten());
        } else {
            result.ambiguous.extend(old.flatten());
        }
    }
    result
}

fn nodes(elements: Vec<Element>) -> impl Iterator<Item = Node> {
    elements.into_iter().filter_map(|element| element.node)
}

fn is_prefix(old: &[Element], new: &[Outline]) -> bool {
    let mut pairs = old.iter().zip(new);
    old.len() <= new.len() && pairs.all(|(old, new)| old.outline.whole == new.whole)
}

/// Gives each element that was changed in place its new outline, so that it counts as unchanged.
fn follow_changes(old: &mut [Element], new: &[Outline]) {
    let before = count_fields(old.iter().map(|element| &element.outline));
    let after = count_fields(new.iter());
    let is_unique = |first: &Digest| before.get(first) == Some(&1) && after.get(first) == Some(&1);
    for (old, new) in old.iter_mut().zip(new) {
        let first = new.fields.first();
        if old.outline.fields.first() == first && first.is_some_and(is_unique) {
            old.outline.clone_from(new);
        }
    }
}

/// Counts the elements that have each value of each field.
fn count_fields<'a>(outlines: impl Iterator<Item = &'a Outline>) -> HashMap<Digest, usize> {
    let mut counts = HashMap::new();
    for field in outlines.flat_map(|outline| &outline.fields) {
        *counts.entry(*field).or_default() += 1;
    }
    counts
}

/// Takes the elements that have left one end of a bounded queue, while others have entered at the other.
/// It takes none if one of them resembles a new element, since it may have been changed and put back.
fn take_evicted(old: &mut Vec<Element>, new: &[Outline]) -> Vec<Element> {
    let from_front = || {
        let first = new.first()?.whole;
        let count = old.iter().position(|old| old.outline.whole == first)?;
        let kept = old.get(count..).filter(|kept| is_prefix(kept, new))?;
        Some((0..count, new.get(kept.len()..)?))
    };
    let from_back = || {
        let first = old.first()?.outline.whole;
        let (added, kept) = new.split_at(new.iter().position(|new| new.whole == first)?);
        is_prefix(old.get(..kept.len())?, kept).then_some((kept.len()..old.len(), added))
    };
    let Some((evicted, added)) = from_front().or_else(from_back) else {
        return Vec::new();
    };

    let before = count_fields(old.iter().map(|element| &element.outline));
    let added = count_fields(added.iter());
    // A value that every element has says nothing about one of them.
    let resembles =
        |field: &Digest| added.contains_key(field) && before.get(field) != Some(&old.len());
    let is_gone = |element: &Element| {
        let fields = &element.outline.fields;
        !fields.is_empty() && !fields.iter().any(resembles)
    };
    let candidates = old.get(evicted.clone()).unwrap_or_default();
    if !candidates.iter().all(is_gone) {
        return Vec::new();
    }
    old.drain(evicted).collect()
}
