//! Writes a new value with the unknown fields of the one that it replaces.

use std::collections::{BTreeSet, HashMap};

use super::coded::{Grafted, graft};
use super::elements::place;
use super::moves::{Likeness, Moves};
use super::{Dropped, Element, Entry, Named, Node, RecordNode, list_node, record_node, tuple_node};
use crate::wire::named::audit::{CodedValue, Digest, Outline};
use crate::wire::named::names::{agree, meet};
use crate::wire::named::value::{Field, Record, Value, write_count};
use crate::wire::named::{Tag, split_options};

/// Walks the tree and the new encoding together. Each method returns the node for the next save.
#[derive(Default)]
pub(super) struct Merger {
    pub(super) dropped: Dropped,
    /// The nodes of the values that are no longer where they were.
    pub(super) removed: Vec<Node>,
    /// The nodes of the values that have changed, and so may have been moved out and replaced.
    pub(super) changed: Vec<Node>,
    pub(super) moves: Moves,
}

impl Merger {
    pub(super) fn merge(
        &mut self,
        mut node: Option<Node>,
        bytes: &[u8],
        out: &mut Vec<u8>,
    ) -> Option<Node> {
        let (options, bytes) = split_options(bytes);
        out.extend_from_slice(options);
        if node.is_none() && self.moves.is_empty() {
            out.extend_from_slice(bytes);
            return None;
        }

        let value = Value::parse(bytes);
        let is_replaced =
            |node: &mut Node| bytes == [Tag::None as u8] || node.is_other_variant(&value);
        self.removed.extend(node.take_if(is_replaced));
        let Some(node) = node.or_else(|| self.find_moved(&value, bytes)) else {
            out.extend_from_slice(bytes);
            return None;
        };

        match (node, value) {
            (Node::Record(old), Value::Record(new))
                if old.version == new.version && old.variant.is_some() == new.variant.is_some() =>
            {
                self.record(old, &new, Likeness::of(&new, bytes), out)
            }
            (Node::Tuple(nodes), Value::List(values)) if nodes.len() == values.len() => {
                tuple_node(self.elements(nodes, &values, out))
            }
            (Node::List(elements), Value::List(values)) => self.list(elements, &values, out),
            (Node::Map(entries), Value::Map(values)) => self.map(entries, &values, out),
            (Node::Coded(value, dropped), Value::Bytes(new)) => {
                let node = self.coded(*value, dropped, new);
                let kept = match &node {
                    Some(Node::Coded(value, _)) => &value.stored,
                    _ => new,
                };
                out.push(Tag::Bytes as u8);
                write_count(kept.len(), out);
                out.extend_from_slice(kept);
                node
            }
            // The value was migrated to another version or type.
            (node, _) => {
                self.dropped.give_up(node);
                out.extend_from_slice(bytes);
                None
            }
        }
    }

    fn coded(
        &mut self,
        mut value: CodedValue,
        dropped: BTreeSet<String>,
        new: &[u8],
    ) -> Option<Node> {
        if value.known != new || !dropped.is_empty() {
            match graft(&value, &dropped, new) {
                Grafted::Kept(stored) => value.stored = stored,
                Grafted::Unclear(names) => {
                    for name in names {
                        self.dropped.add_name(&name, true);
                    }
                    return None;
                }
                Grafted::Opaque if value.known == new => {}
                Grafted::Opaque => {
                    self.dropped.add([Node::Coded(Box::new(value), dropped)]);
                    return None;
                }
            }
            value.known = new.to_vec();
        }
        Some(Node::Coded(Box::new(value), dropped))
    }

    /// Returns the node of a value that has moved here, or an empty one with which to search its parts.
    fn find_moved(&mut self, value: &Value<'_>, bytes: &[u8]) -> Option<Node> {
        match value {
            _ if self.moves.is_empty() => None,
            Value::Record(record) => {
                let empty = || Node::Record(RecordNode::empty(record));
                Some(self.moves.adopt(bytes).unwrap_or_else(empty))
            }
            Value::List(_) => Some(Node::List(Vec::new())),
            Value::Map(_) => Some(Node::Map(HashMap::new())),
            Value::Bytes(_) | Value::Other => None,
        }
    }

    fn record(
        &mut self,
        mut old: RecordNode,
        new: &Record<'_>,
        likeness: Likeness,
        out: &mut Vec<u8>,
    ) -> Option<Node> {
        if old.likeness != Some(likeness) && old.unknown.iter().any(|field| field.value.is_set) {
            self.changed.push(old.without_parts());
        }
        // A field under a former name of a known one is stale, and a rollback would read it.
        let is_known = |names: &str| new.fields.iter().any(|field| meet(field.names, names));
        old.unknown.retain(|field| !is_known(&field.names));

        out.extend_from_slice(new.head);
        write_count(new.fields.len() + old.unknown.len(), out);
        let mut nested = Vec::new();
        let mut value = Vec::new();
        for field in &new.fields {
            let find = |same: fn(&str, &str) -> bool| {
                let mut nested = old.nested.iter();
                nested.position(|old| same(&old.names, field.names))
            };
            let index = find(agree).or_else(|| find(meet));
            let node = index.map(|index| old.nested.swap_remove(index).value);
            value.clear();
            let node = self.merge(node, field.value, &mut value);
            nested.extend(node.map(|node| Named::new(field.names, node)));
            Field {
                value: &value,
                ..*field
            }
            .write(out);
        }
        for Named { names, value } in &old.unknown {
            Field {
                is_set: value.is_set,
                ..Field::new(names, &value.bytes)
            }
            .write(out);
        }
        record_node(new, Some(likeness), old.unknown, nested)
    }

    fn elements(
        &mut self,
        nodes: Vec<Option<Node>>,
        values: &[&[u8]],
        out: &mut Vec<u8>,
    ) -> Vec<Option<Node>> {
        out.push(Tag::List as u8);
        write_count(values.len(), out);
        let pairs = nodes.into_iter().zip(values);
        pairs
            .map(|(node, value)| self.merge(node, value, out))
            .collect()
    }

    fn list(&mut self, old: Vec<Element>, values: &[&[u8]], out: &mut Vec<u8>) -> Option<Node> {
        let outlines: Vec<Outline> = values.iter().map(|value| Outline::of(value)).collect();
        let placement = place(old, &outlines);
        self.removed.extend(placement.removed);
        self.dropped.add(placement.ambiguous);

        let nodes = self.elements(placement.placed, values, out);
        let elements = outlines.into_iter().zip(nodes);
        list_node(
            elements
                .map(|(outline, node)| Element { outline, node })
                .collect(),
        )
    }

    fn map(
        &mut self,
        mut old: HashMap<Digest, Entry>,
        values: &[&[u8]],
        out: &mut Vec<u8>,
    ) -> Option<Node> {
        out.push(Tag::Map as u8);
        write_count(values.len() / 2, out);
        let mut entries = HashMap::new();
        for [key, value] in values.as_chunks::<2>().0 {
            let digest = Digest::of_encoded(key);
            let entry = old.remove(&digest).unwrap_or_default();
            let key = self.merge(entry.key, key, out);
            let value = self.merge(entry.value, value, out);
            entries.extend(Entry::new(key, value).map(|entry| (digest, entry)));
        }
        self.removed.extend(Node::Map(old).into_parts());
        (!entries.is_empty()).then_some(Node::Map(entries))
    }
}
