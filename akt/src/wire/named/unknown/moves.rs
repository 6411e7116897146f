//! Finds the structs and variants that a handler has taken from one place in a value and put in another.
//!
//! A removed value has moved if an equal one appears in the same write, as when an order goes from
//! `Pending(order)` to `Paid(order)`. Its unknown fields then go with it.

use std::collections::HashMap;

use super::{Dropped, Node};
use crate::wire::named::audit::Digest;
use crate::wire::named::split_options;
use crate::wire::named::value::Value;

/// The values that have moved, by their digest.
#[derive(Default)]
pub(super) struct Moves(HashMap<Digest, Move>);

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
    pub(super) fn find(mut removed: Vec<Node>, before: &[u8], after: &[u8]) -> Self {
        let mut moves = Self::default();
        if removed.is_empty() {
            return moves;
        }
        let (before, after) = (count_records(before), count_records(after));

        // A value that has moved takes its parts along, so outer values come first.
        while !removed.is_empty() {
            let mut equal: HashMap<Digest, Vec<Node>> = HashMap::new();
            for node in core::mem::take(&mut removed) {
                match node.digest() {
                    Some(digest) => equal.entry(digest).or_default().push(node),
                    None => removed.extend(node.into_parts()),
                }
            }
            for (digest, sources) in equal {
                let count = |counts: &HashMap<Digest, usize>| counts.get(&digest).map_or(0, |n| *n);
                let remaining = count(&before).saturating_sub(sources.len());
                let targets = count(&after).saturating_sub(remaining);
                if targets == 0 {
                    removed.extend(sources.into_iter().flat_map(Node::into_parts));
                    continue;
                }
                let found = moves.0.entry(digest).or_insert(Move {
                    sources: Vec::new(),
                    targets,
                    adoptions: 0,
                });
                found.sources.extend(sources);
            }
        }
        moves
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the node of a value that had none, if the value has moved there.
    pub(super) fn adopt(&mut self, value: &[u8]) -> Option<Node> {
        let found = self.0.get_mut(&Digest::of_encoded(value))?;
        found.adoptions += 1;
        found.sources.first().cloned()
    }

    /// Adds the fields of the moves whose source or target is ambiguous to `dropped`.
    pub(super) fn report(self, dropped: &mut Dropped) {
        for found in self.0.into_values() {
            let sources = found.sources;
            let is_uniform = sources.iter().all(|node| Some(node) == sources.first());
            if !is_uniform || found.adoptions != found.targets {
                dropped.add(sources);
            }
        }
    }
}

/// Counts the equal structs and variants of a value, at any depth.
fn count_records(value: &[u8]) -> HashMap<Digest, usize> {
    let mut counts = HashMap::new();
    let mut pending = vec![value];
    while let Some(value) = pending.pop() {
        let (_, value) = split_options(value);
        match Value::parse(value) {
            Value::Record(record) => {
                *counts.entry(Digest::of_encoded(value)).or_default() += 1;
                pending.extend(record.fields.iter().map(|field| field.value));
            }
            Value::List(values) | Value::Map(values) => pending.extend(values),
            Value::Bytes(_) | Value::Other => {}
        }
    }
    counts
}
