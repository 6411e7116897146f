//! Finds the structs and variants that a handler has taken from one place in a value and put in another.
//!
//! A removed value has moved if an equal one appears in the same write, as when an order goes from
//! `Pending(order)` to `Paid(order)`. Its unknown fields then go with it. If the one that appears only has
//! the same first field, it may be the removed value after a change, or another value.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::{Dropped, Node, SetFieldsLost};
use crate::wire::named::audit::Digest;
use crate::wire::named::marks::Unmarked;
use crate::wire::named::names::present;
use crate::wire::named::split_options;
use crate::wire::named::value::{Field, Record, Value};

#[derive(Default)]
pub(super) struct Moves {
    /// The values that have moved, by their digest.
    unchanged: HashMap<Digest, Move>,
    /// The nodes of the values that may or may not have moved, without those of their parts.
    ambiguous: Vec<Node>,
}

/// The digests by which a struct or variant is recognized in another place.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Likeness {
    whole: Digest,
    /// Of the names of its fields, and the value of the first.
    first_field: Digest,
}

impl Likeness {
    /// `bytes` are the encoding of `record`.
    pub(super) fn of(record: &Record<'_>, bytes: &[u8]) -> Self {
        let mut first_field = record.head.to_vec();
        for field in &record.fields {
            Field::new(field.names, &[]).write(&mut first_field);
        }
        if let Some(first) = record.fields.first() {
            first_field.extend(Unmarked::SORTED.of(first.value));
        }
        Self {
            whole: Digest::of_encoded(bytes),
            first_field: Digest::of(&first_field),
        }
    }
}

struct Move {
    /// The nodes of the equal values that were removed.
    sources: Vec<Node>,
    /// The number of equal values that have appeared.
    targets: usize,
    /// The number of values that were given the fields.
    adoptions: usize,
}

impl Moves {
    /// `before` and `after` are the whole value, without unknown fields.
    pub(super) fn find(
        mut removed: Vec<Node>,
        changed: Vec<Node>,
        before: &[u8],
        after: &[u8],
    ) -> Self {
        let mut moves = Self::default();
        if removed.is_empty() && changed.is_empty() {
            return moves;
        }
        let before = count_records(before);
        let after = count_records(after);
        // Counts the values with `digest` that are new, given that `left` of them have left their places.
        let appeared = |digest: Digest, left: usize| {
            let count = |counts: &HashMap<Digest, usize>| counts.get(&digest).map_or(0, |n| *n);
            count(&after).saturating_sub(count(&before).saturating_sub(left))
        };

        // After `mem::replace` the fields belong to the new place, but after a copy and a change to both.
        for (likeness, sources) in group(changed, &mut removed) {
            if appeared(likeness.whole, sources.len()) > 0 {
                moves.ambiguous.extend(sources);
            }
        }

        // A value that has moved takes its parts along, so outer values come first.
        while !removed.is_empty() {
            let outermost = core::mem::take(&mut removed);
            for (likeness, sources) in group(outermost, &mut removed) {
                let targets = appeared(likeness.whole, sources.len());
                if targets > 0 {
                    let found = moves.unchanged.entry(likeness.whole).or_insert(Move {
                        sources: Vec::new(),
                        targets,
                        adoptions: 0,
                    });
                    found.sources.extend(sources);
                    continue;
                }
                let may_have_changed = appeared(likeness.first_field, sources.len()) > 0;
                for source in sources {
                    if may_have_changed && let Node::Record(record) = &source {
                        moves.ambiguous.push(record.without_parts());
                    }
                    removed.extend(source.into_parts());
                }
            }
        }
        moves
    }

    pub(super) fn is_empty(&self) -> bool {
        self.unchanged.is_empty() && self.ambiguous.is_empty()
    }

    /// Returns the node of a value that had none, if the value has moved there.
    pub(super) fn adopt(&mut self, value: &[u8]) -> Option<Node> {
        let found = self.unchanged.get_mut(&Digest::of_encoded(value))?;
        found.adoptions += 1;
        found.sources.first().cloned()
    }

    /// Adds the fields of the moves whose source or target is ambiguous to `dropped`.
    pub(super) fn report(self, dropped: &mut Dropped) {
        dropped.add(self.ambiguous);
        for found in self.unchanged.into_values() {
            let sources = found.sources;
            let is_uniform = sources.iter().all(|node| Some(node) == sources.first());
            if !is_uniform || found.adoptions != found.targets {
                dropped.add(sources);
            }
        }
    }
}

/// The structs and variants with set unknown fields that have left a state or an entry. Their fields cannot
/// follow them to another one.
#[derive(Debug, Clone, Default)]
pub(crate) struct Departed {
    values: Vec<(Likeness, BTreeSet<String>)>,
    /// The digests of the values that have entered a state or an entry with unknown fields. They may have got
    /// those of a value that they replace.
    arrived: HashSet<Digest>,
}

impl Departed {
    /// `before` and `after` are the whole value from which the nodes were `removed`, without unknown fields.
    pub(super) fn between(removed: &[Node], before: &[u8], after: &[u8]) -> Self {
        let before = count_records(before);
        let mut after = count_records(after);
        after.retain(|digest, count| before.get(digest).is_none_or(|before| before < count));

        let mut departed = Self::of(removed.iter().cloned());
        // `Moves` judges those that are still in this value.
        departed
            .values
            .retain(|(likeness, _)| !after.contains_key(&likeness.first_field));
        departed.arrived = after.into_keys().collect();
        departed
    }

    pub(super) fn of(nodes: impl IntoIterator<Item = Node>) -> Self {
        let mut departed = Vec::new();
        let mut pending = Vec::from_iter(nodes);
        while let Some(node) = pending.pop() {
            if let (Node::Record(record), Some(likeness)) = (&node, node.likeness()) {
                let set = record.unknown.iter().filter(|field| field.value.is_set);
                let names: BTreeSet<_> = set.map(|it| present(&it.names).to_owned()).collect();
                if !names.is_empty() {
                    departed.push((likeness, names));
                }
            }
            pending.extend(node.into_parts());
        }
        Self {
            values: departed,
            arrived: HashSet::new(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    pub(crate) fn append(&mut self, other: Self) {
        self.values.extend(other.values);
        self.arrived.extend(other.arrived);
    }

    /// Fails if one of the `written` values contains a departed one, or one with its first field. A value that
    /// has kept its own unknown fields is not taken for one, because its fields have other names.
    pub(crate) fn check_absent_from<'a>(
        &self,
        written: impl Iterator<Item = &'a [u8]>,
    ) -> Result<(), SetFieldsLost> {
        let mut records = self.arrived.clone();
        records.extend(written.flat_map(|value| count_records(value).into_keys()));
        let mut departed = self.values.iter();
        match departed.find(|(likeness, _)| records.contains(&likeness.first_field)) {
            Some((_, names)) => Err(SetFieldsLost(names.clone())),
            None => Ok(()),
        }
    }
}

/// Groups the nodes of equal structs and variants. The parts of any other node are added to `parts`.
fn group(nodes: Vec<Node>, parts: &mut Vec<Node>) -> HashMap<Likeness, Vec<Node>> {
    let mut equal: HashMap<Likeness, Vec<Node>> = HashMap::new();
    for node in nodes {
        match node.likeness() {
            Some(likeness) => equal.entry(likeness).or_default().push(node),
            None => parts.extend(node.into_parts()),
        }
    }
    equal
}

/// Counts both digests of each struct and variant in a value, at any depth.
fn count_records(value: &[u8]) -> HashMap<Digest, usize> {
    let mut counts = HashMap::new();
    let mut pending = vec![value];
    while let Some(value) = pending.pop() {
        let (_, value) = split_options(value);
        match Value::parse(value) {
            Value::Record(record) => {
                let Likeness { whole, first_field } = Likeness::of(&record, value);
                *counts.entry(whole).or_default() += 1;
                *counts.entry(first_field).or_default() += 1;
                pending.extend(record.fields.iter().map(|field| field.value));
            }
            Value::List(values) | Value::Map(values) => pending.extend(values),
            Value::Bytes(_) | Value::Other => {}
        }
    }
    counts
}
