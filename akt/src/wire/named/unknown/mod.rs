//! Carries the fields that a type does not know from a stored value to the one that replaces it.
//!
//! Loading builds a tree with a node for each value that contains unknown fields. Saving walks the
//! tree and the new encoding together, and puts each field back if the value that held it is still
//! there. A node whose value is gone is removed, so its fields never reappear in a later value. If it is
//! not clear what has become of a value with a [set](super::marks) field, the save is refused.

mod coded;
mod elements;
mod merger;
mod moves;

use std::collections::{BTreeSet, HashMap};

pub(super) use self::coded::has_ignored_part;
use self::merger::Merger;
pub(crate) use self::moves::Departed;
use self::moves::{Likeness, Moves};
use super::audit::{Audit, CodedValue, Details, Digest, Outline, Position};
use super::names::{meet, present};
use super::value::{Record, Value};
use super::{NamedError, NamedReader, split_options};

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
    /// The latest value without its unknown fields. It is empty until that is known.
    known: Vec<u8>,
}

/// A save would lose fields that another release has set.
#[derive(Debug, thiserror::Error)]
#[error(
    "the change may lose the fields {0:?}, which this release does not know; make it with a release \
     that has them, or list them in `drop_fields` if they were removed"
)]
pub(crate) struct SetFieldsLost(BTreeSet<String>);

/// Unknown fields that could not be put back.
#[derive(Debug, Clone, Default)]
pub(crate) struct Dropped {
    pub(crate) count: usize,
    pub(crate) names: BTreeSet<String>,
    /// The names of those that must not be lost.
    set: BTreeSet<String>,
    /// The values that were removed together with set fields.
    pub(crate) departed: Departed,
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
    /// The output of a codec, and the names in `drop_fields`.
    Coded(Box<CodedValue>, BTreeSet<String>),
}

#[derive(Debug, Clone, PartialEq)]
struct RecordNode {
    version: u32,
    variant: Option<String>,
    /// Describes the known fields. It is `None` until the first merge.
    likeness: Option<Likeness>,
    unknown: Vec<Named<UnknownValue>>,
    /// The known fields that contain unknown ones.
    nested: Vec<Named<Node>>,
}

#[derive(Debug, Clone, PartialEq)]
struct Named<T> {
    names: String,
    value: T,
}

#[derive(Debug, Clone, PartialEq)]
struct UnknownValue {
    bytes: Vec<u8>,
    is_set: bool,
}

#[derive(Debug, Clone, PartialEq)]
struct Element {
    outline: Outline,
    node: Option<Node>,
}

#[derive(Debug, Clone, Default, PartialEq)]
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
        Ok(Some(Box::new(Self {
            root,
            dropped: collector.dropped,
            known: Vec::new(),
        })))
    }

    /// Takes the value that was read, as the current code encodes it. Without it, the first
    /// [`write`](Self::write) cannot tell that a part of the value has moved.
    pub(crate) fn locate(&mut self, value: &[u8]) {
        (self.root, self.dropped) = self.merge(value, &mut Vec::new());
        self.known = value.to_vec();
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

    /// Describes the whole value as removed. It must have been [located](Self::locate).
    pub(crate) fn into_departed(self) -> Departed {
        Departed::of(self.root)
    }

    /// Returns the names of the fields that the writer has set.
    pub(crate) fn set_names(&self) -> BTreeSet<String> {
        let mut all = self.dropped.clone();
        all.add(self.root.clone());
        all.set
    }

    /// Appends the encoded `value` to `out`, with the unknown fields put back. Returns those that were
    /// dropped. After an error, the fields are unchanged, and `out` must be discarded.
    pub(crate) fn write(
        &mut self,
        value: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<Dropped, SetFieldsLost> {
        let (root, dropped) = self.merge(value, out);
        if !dropped.set.is_empty() {
            return Err(SetFieldsLost(dropped.set));
        }
        *self = Self {
            root,
            dropped: Dropped::default(),
            known: value.to_vec(),
        };
        Ok(dropped)
    }

    /// A value can move to an earlier place, so a second pass puts its fields there.
    fn merge(&self, value: &[u8], out: &mut Vec<u8>) -> (Option<Node>, Dropped) {
        let start = out.len();
        let mut pass = |moves: Moves| {
            out.truncate(start);
            let mut merger = Merger {
                dropped: self.dropped.clone(),
                moves,
                ..Merger::default()
            };
            let root = merger.merge(self.root.clone(), value, out);
            (root, merger)
        };
        let (root, mut first) = pass(Moves::default());
        let departed = Departed::between(&first.removed, &self.known, value);
        let moves = Moves::find(first.removed, first.changed, &self.known, value);
        if moves.is_empty() {
            first.dropped.departed = departed;
            return (root, first.dropped);
        }
        let (root, mut second) = pass(moves);
        second.dropped.departed = departed;
        second.moves.report(&mut second.dropped);
        (root, second.dropped)
    }
}

impl Node {
    fn likeness(&self) -> Option<Likeness> {
        match self {
            Self::Record(record) => record.likeness,
            _ => None,
        }
    }

    fn is_other_variant(&self, value: &Value<'_>) -> bool {
        let (Self::Record(old), Value::Record(new)) = (self, value) else {
            return false;
        };
        let names = old.variant.as_deref().zip(new.variant);
        old.version == new.version && names.is_some_and(|(old, new)| !meet(old, new))
    }

    /// Returns the nodes of the values directly inside this one.
    fn into_parts(self) -> Vec<Self> {
        match self {
            Self::Record(record) => record.nested.into_iter().map(|it| it.value).collect(),
            Self::Tuple(nodes) => nodes.into_iter().flatten().collect(),
            Self::List(elements) => elements.into_iter().filter_map(|it| it.node).collect(),
            Self::Map(entries) => entries.into_values().flat_map(Entry::into_nodes).collect(),
            Self::Coded(..) => Vec::new(),
        }
    }
}

impl Dropped {
    fn add(&mut self, nodes: impl IntoIterator<Item = Node>) {
        let mut pending = Vec::from_iter(nodes);
        while let Some(node) = pending.pop() {
            match &node {
                Node::Record(record) => {
                    for field in &record.unknown {
                        self.add_name(present(&field.names), field.value.is_set);
                    }
                }
                // A codec does not say which of its fields are set.
                Node::Coded(..) => self.add_name("(inside a codec's value)", false),
                Node::Tuple(_) | Node::List(_) | Node::Map(_) => {}
            }
            pending.extend(node.into_parts());
        }
    }

    /// Adds fields that the program loses on purpose, because it converts their value to a later version.
    fn give_up(&mut self, node: Node) {
        let set = core::mem::take(&mut self.set);
        self.add([node]);
        self.set = set;
    }

    fn add_name(&mut self, name: &str, is_set: bool) {
        self.count += 1;
        self.names.insert(name.to_owned());
        if is_set {
            self.set.insert(name.to_owned());
        }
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
        if let Some(value) = self.details.coded.remove(&position) {
            let dropped = self.details.dropped_names.clone();
            return Some(Node::Coded(Box::new(value), dropped));
        }
        let outlines = self.details.collections.remove(&position);
        match (Value::parse(bytes), outlines) {
            (Value::Record(record), _) => self.record(&record),
            (Value::List(values), Some(outlines)) => {
                let element = |(value, outline)| Element {
                    outline,
                    node: self.collect(value),
                };
                list_node(values.into_iter().zip(outlines).map(element).collect())
            }
            // Tuples are encoded as lists, but a list with unknown fields has outlines.
            (Value::List(values), None) => tuple_node(
                values
                    .into_iter()
                    .map(|value| self.collect(value))
                    .collect(),
            ),
            (Value::Map(values), Some(keys)) => self.map(&values, keys),
            _ => None,
        }
    }

    fn record(&mut self, record: &Record<'_>) -> Option<Node> {
        let mut unknown = Vec::new();
        let mut nested = Vec::new();
        for field in &record.fields {
            let position = Position::of(field.value);
            if self.details.unread.contains(&position) {
                // `drop_fields` also applies to a value that an earlier version of the type has read.
                let value = UnknownValue {
                    bytes: field.value.to_vec(),
                    is_set: field.is_set && !self.details.dropped.contains(&position),
                };
                unknown.push(Named::new(field.names, value));
            } else if self.details.decoded.contains(&position)
                && let Some(node) = self.collect(field.value)
            {
                nested.push(Named::new(field.names, node));
            }
        }
        record_node(record, None, unknown, nested)
    }

    fn map(&mut self, values: &[&[u8]], keys: Vec<Outline>) -> Option<Node> {
        let mut entries = HashMap::new();
        for ([key, value], outline) in values.as_chunks::<2>().0.iter().zip(keys) {
            let digest = outline.whole;
            // Keys that differ only in unknown fields have become one key, with the last value.
            if let Some(replaced) = entries.remove(&digest) {
                self.dropped.add(Entry::into_nodes(replaced));
            }
            let entry = Entry::new(self.collect(key), self.collect(value));
            entries.extend(entry.map(|entry| (digest, entry)));
        }
        (!entries.is_empty()).then_some(Node::Map(entries))
    }
}

impl RecordNode {
    /// Returns a node with only the value's own unknown fields.
    fn without_parts(&self) -> Node {
        Node::Record(Self {
            variant: self.variant.clone(),
            unknown: self.unknown.clone(),
            nested: Vec::new(),
            ..*self
        })
    }

    fn empty(record: &Record<'_>) -> Self {
        Self {
            version: record.version,
            variant: record.variant.map(str::to_owned),
            likeness: None,
            unknown: Vec::new(),
            nested: Vec::new(),
        }
    }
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

    fn into_nodes(self) -> impl Iterator<Item = Node> {
        self.key.into_iter().chain(self.value)
    }
}

fn record_node(
    record: &Record<'_>,
    likeness: Option<Likeness>,
    unknown: Vec<Named<UnknownValue>>,
    nested: Vec<Named<Node>>,
) -> Option<Node> {
    (!unknown.is_empty() || !nested.is_empty()).then(|| {
        Node::Record(RecordNode {
            likeness,
            unknown,
            nested,
            ..RecordNode::empty(record)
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
