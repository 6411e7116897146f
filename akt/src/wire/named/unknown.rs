//! Carries the fields that a type does not know from a stored value to the one that replaces it.
//!
//! Loading builds a tree with a node for each value that contains unknown fields. Saving walks the
//! tree and the new encoding together, and puts each field back if the value that held it is still
//! there. A node whose value is gone is removed, so its fields never reappear in a later value.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::audit::{Audit, Details, Digest, Position};
use super::names::{agree, meet, present};
use super::value::{Field, Record, Value, write_count};
use super::{NamedError, NamedReader, Tag, split_options};

/// Reads a stored value. It may be called more than once.
pub(crate) type Read<'a> = &'a mut dyn FnMut(&mut NamedReader<'_>) -> Result<(), NamedError>;

/// Reads a stored value, and returns the names of the fields that it lacks, at any depth.
pub(crate) fn read_noting_missing(
    bytes: &[u8],
    read: Read<'_>,
) -> Result<BTreeSet<String>, NamedError> {
    let audit = Audit::default();
    NamedReader::read_audited(bytes, Some(&audit), read)?;
    Ok(audit.take_missing())
}

/// The unknown fields of a stored value.
#[derive(Debug, Clone)]
pub(crate) struct UnknownFields {
    root: Option<Node>,
    /// Fields that have no place, and have not been reported yet.
    dropped: Dropped,
}

/// Unknown fields that could not be put back.
#[derive(Debug, Clone, Default)]
pub(crate) struct Dropped {
    pub(crate) count: usize,
    pub(crate) names: BTreeSet<String>,
}

/// A value that contains unknown fields.
#[derive(Debug, Clone, PartialEq)]
enum Node {
    Record(RecordNode),
    Tuple(Vec<Option<Self>>),
    /// All elements of a list or set.
    List(Vec<Element>),
    /// The entries that contain unknown fields, by key.
    Map(HashMap<Digest, Entry>),
    /// The output of a codec, which cannot be edited. It is kept while the value is unchanged.
    Coded {
        digest: Digest,
        stored: Vec<u8>,
    },
}

#[derive(Debug, Clone, PartialEq)]
struct RecordNode {
    version: u32,
    variant: Option<String>,
    unknown: Vec<Named<Vec<u8>>>,
    /// The known fields that contain unknown ones.
    nested: Vec<Named<Node>>,
}

#[derive(Debug, Clone, PartialEq)]
struct Named<T> {
    names: String,
    value: T,
}

#[derive(Debug, Clone, PartialEq)]
struct Element {
    digest: Digest,
    node: Option<Node>,
}

#[derive(Debug, Clone, PartialEq)]
struct Entry {
    key: Option<Node>,
    value: Option<Node>,
}

impl UnknownFields {
    /// Reads a stored value, and returns its unknown fields if it has any.
    pub(crate) fn read(bytes: &[u8], read: Read<'_>) -> Result<Option<Box<Self>>, NamedError> {
        // Most values have none, so the first pass only counts them.
        let audit = Audit::default();
        NamedReader::read_audited(bytes, Some(&audit), read)?;
        if audit.unread() == 0 {
            return Ok(None);
        }
        let audit = Audit::detailed();
        NamedReader::read_audited(bytes, Some(&audit), read)?;
        let mut collector = Collector {
            details: audit.into_details(),
            dropped: Dropped::default(),
        };
        let root = collector.collect(bytes);
        let dropped = collector.dropped;
        Ok(Some(Box::new(Self { root, dropped })))
    }

    /// Returns `true` if the outermost value has an unknown field with one of `names`.
    pub(crate) fn contains(&self, names: &str) -> bool {
        let Some(Node::Record(record)) = &self.root else {
            return false;
        };
        record.unknown.iter().any(|field| meet(&field.names, names))
    }

    pub(crate) fn into_names(mut self) -> BTreeSet<String> {
        self.dropped.add(self.root);
        self.dropped.names
    }

    /// Appends the encoded `value` to `out`, with the unknown fields put back.
    pub(crate) fn write(&mut self, value: &[u8], out: &mut Vec<u8>) -> Dropped {
        let mut merger = Merger {
            dropped: core::mem::take(&mut self.dropped),
        };
        self.root = merger.merge(self.root.take(), value, out);
        merger.dropped
    }
}

impl Dropped {
    fn add(&mut self, node: Option<Node>) {
        match node {
            None => {}
            Some(Node::Record(record)) => {
                for field in record.unknown {
                    self.add_name(present(&field.names));
                }
                for field in record.nested {
                    self.add(Some(field.value));
                }
            }
            Some(Node::Tuple(nodes)) => nodes.into_iter().for_each(|node| self.add(node)),
            Some(Node::List(elements)) => elements.into_iter().for_each(|old| self.add(old.node)),
            Some(Node::Map(entries)) => entries.into_values().for_each(|old| self.add_entry(old)),
            Some(Node::Coded { .. }) => self.add_name("(inside a codec's value)"),
        }
    }

    fn add_entry(&mut self, entry: Entry) {
        self.add(entry.key);
        self.add(entry.value);
    }

    fn add_name(&mut self, name: &str) {
        self.count += 1;
        self.names.insert(name.to_owned());
    }
}

/// Builds the tree. It descends only into values that were read, whose depth is limited.
struct Collector {
    details: Details,
    dropped: Dropped,
}

impl Collector {
    fn collect(&mut self, bytes: &[u8]) -> Option<Node> {
        let (_, bytes) = split_options(bytes);
        let position = Position::of(bytes);
        if let Some(&digest) = self.details.coded.get(&position) {
            let stored = bytes.to_vec();
            return Some(Node::Coded { digest, stored });
        }
        let digests = self.details.collections.remove(&position);
        match (Value::parse(bytes), digests) {
            (Value::Record(record), _) => self.record(&record),
            (Value::List(values), Some(digests)) => {
                let element = |(value, digest)| Element {
                    digest,
                    node: self.collect(value),
                };
                list_node(values.into_iter().zip(digests).map(element).collect())
            }
            // Tuples are encoded as lists, but a list with unknown fields has digests.
            (Value::List(values), None) => tuple_node(
                values
                    .into_iter()
                    .map(|value| self.collect(value))
                    .collect(),
            ),
            (Value::Map(values), Some(digests)) => self.map(&values, digests),
            _ => None,
        }
    }

    fn record(&mut self, record: &Record<'_>) -> Option<Node> {
        let mut unknown = Vec::new();
        let mut nested = Vec::new();
        for field in &record.fields {
            let position = Position::of(field.value);
            if self.details.unread.contains(&position) {
                unknown.push(Named::new(field.names, field.value.to_vec()));
            } else if self.details.decoded.contains(&position)
                && let Some(node) = self.collect(field.value)
            {
                nested.push(Named::new(field.names, node));
            }
        }
        record_node(record, unknown, nested)
    }

    fn map(&mut self, values: &[&[u8]], digests: Vec<Digest>) -> Option<Node> {
        let mut entries = HashMap::new();
        for ([key, value], digest) in values.as_chunks::<2>().0.iter().zip(digests) {
            // Keys that differ only in unknown fields have become one key, with the last value.
            if let Some(replaced) = entries.remove(&digest) {
                self.dropped.add_entry(replaced);
            }
            let entry = Entry::new(self.collect(key), self.collect(value));
            entries.extend(entry.map(|entry| (digest, entry)));
        }
        (!entries.is_empty()).then_some(Node::Map(entries))
    }
}

/// Writes new values with their unknown fields. Each method returns the node for the next save.
struct Merger {
    dropped: Dropped,
}

impl Merger {
    fn merge(&mut self, node: Option<Node>, bytes: &[u8], out: &mut Vec<u8>) -> Option<Node> {
        let (options, bytes) = split_options(bytes);
        out.extend_from_slice(options);
        // A value that was set to `None` takes its fields with it.
        let Some(node) = node.filter(|_| bytes != [Tag::None as u8]) else {
            out.extend_from_slice(bytes);
            return None;
        };
        match (node, Value::parse(bytes)) {
            (Node::Record(old), Value::Record(new))
                if old.version == new.version && old.variant.is_some() == new.variant.is_some() =>
            {
                self.record(old, &new, out)
            }
            (Node::Tuple(nodes), Value::List(values)) if nodes.len() == values.len() => {
                tuple_node(self.elements(nodes, &values, out))
            }
            (Node::List(elements), Value::List(values)) => self.list(elements, &values, out),
            (Node::Map(entries), Value::Map(values)) => self.map(entries, &values, out),
            (Node::Coded { digest, stored }, Value::Bytes(new)) if digest == Digest::of(new) => {
                out.extend_from_slice(&stored);
                Some(Node::Coded { digest, stored })
            }
            // The value was migrated to another version or type, or a codec's value has changed.
            (node, _) => {
                self.dropped.add(Some(node));
                out.extend_from_slice(bytes);
                None
            }
        }
    }

    fn record(&mut self, mut old: RecordNode, new: &Record<'_>, out: &mut Vec<u8>) -> Option<Node> {
        if let (Some(before), Some(now)) = (&old.variant, new.variant)
            && !meet(before, now)
        {
            // The value was replaced by another variant.
            old.unknown.clear();
            old.nested.clear();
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
            let Some(index) = find(agree).or_else(|| find(meet)) else {
                field.write(out);
                continue;
            };
            value.clear();
            let node = old.nested.swap_remove(index).value;
            let node = self.merge(Some(node), field.value, &mut value);
            nested.extend(node.map(|node| Named::new(field.names, node)));
            Field {
                value: &value,
                ..*field
            }
            .write(out);
        }
        for Named { names, value } in &old.unknown {
            Field { names, value }.write(out);
        }
        record_node(new, old.unknown, nested)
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
        let digests: Vec<Digest> = values.iter().map(|value| Digest::of(value)).collect();
        let nodes = self.place(old, &digests);
        let nodes = self.elements(nodes, values, out);
        let elements = digests.into_iter().zip(nodes);
        list_node(
            elements
                .map(|(digest, node)| Element { digest, node })
                .collect(),
        )
    }

    /// Returns the node of each new element. Elements have no identity but their value.
    fn place(&mut self, old: Vec<Element>, new: &[Digest]) -> Vec<Option<Node>> {
        let mut placed: Vec<Option<Node>> = new.iter().map(|_| None).collect();
        let is_prefix =
            old.len() <= new.len() && old.iter().zip(new).all(|(old, new)| old.digest == *new);
        if is_prefix {
            for (slot, element) in placed.iter_mut().zip(old) {
                *slot = element.node;
            }
            return placed;
        }

        // Among few distinct values, edits in place can give the same list as a move.
        let known: HashSet<Digest> = old.iter().map(|element| element.digest).collect();
        let mut pairs = old.iter().zip(new);
        let seems_moved = pairs.any(|(old, new)| old.digest != *new && known.contains(new));
        if seems_moved && old.len() == new.len() && known.len() < old.len() {
            self.dropped.add(Some(Node::List(old)));
            return placed;
        }

        let mut groups: HashMap<Digest, Group<'_>> = HashMap::new();
        for element in old {
            groups
                .entry(element.digest)
                .or_default()
                .old
                .push(element.node);
        }
        for (slot, digest) in placed.iter_mut().zip(new) {
            groups.entry(*digest).or_default().new.push(slot);
        }
        // Without a new value, an element that is gone was removed. Otherwise it may have changed.
        let has_new_value = groups
            .values()
            .any(|group| group.new.len() > group.old.len());
        for Group { old, new } in groups.into_values() {
            let is_uniform = old.iter().all(|node| Some(node) == old.first());
            let is_unambiguous =
                new.len() == old.len() || (!has_new_value && (new.is_empty() || is_uniform));
            if is_unambiguous {
                new.into_iter()
                    .zip(old)
                    .for_each(|(slot, node)| *slot = node);
            } else {
                old.into_iter().for_each(|node| self.dropped.add(node));
            }
        }
        placed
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
            let digest = Digest::of(key);
            let Some(entry) = old.remove(&digest) else {
                out.extend_from_slice(key);
                out.extend_from_slice(value);
                continue;
            };
            let key = self.merge(entry.key, key, out);
            let value = self.merge(entry.value, value, out);
            entries.extend(Entry::new(key, value).map(|entry| (digest, entry)));
        }
        (!entries.is_empty()).then_some(Node::Map(entries))
    }
}

/// The old and the new elements of a list that have the same value.
#[derive(Default)]
struct Group<'a> {
    old: Vec<Option<Node>>,
    new: Vec<&'a mut Option<Node>>,
}

impl<T> Named<T> {
    fn new(names: &str, value: T) -> Self {
        let names = names.to_owned();
        Self { names, value }
    }
}

impl Entry {
    fn new(key: Option<Node>, value: Option<Node>) -> Option<Self> {
        (key.is_some() || value.is_some()).then_some(Self { key, value })
    }
}

fn record_node(
    record: &Record<'_>,
    unknown: Vec<Named<Vec<u8>>>,
    nested: Vec<Named<Node>>,
) -> Option<Node> {
    (!unknown.is_empty() || !nested.is_empty()).then(|| {
        Node::Record(RecordNode {
            version: record.version,
            variant: record.variant.map(str::to_owned),
            unknown,
            nested,
        })
    })
}

fn tuple_node(nodes: Vec<Option<Node>>) -> Option<Node> {
    nodes
        .iter()
        .any(Option::is_some)
        .then_some(Node::Tuple(nodes))
}

fn list_node(elements: Vec<Element>) -> Option<Node> {
    let has_node = elements.iter().any(|element| element.node.is_some());
    has_node.then_some(Node::List(elements))
}
