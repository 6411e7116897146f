//! Hashes of a call's arguments, which tell whether a later call has the same ones.
//!
//! The arguments themselves are not stored, because they may be large or secret.

use std::collections::BTreeSet;

use bytes::Bytes;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::actor::step::methods::Canonical;
use crate::wire::inspect::{Composite, composite, elements, scalar};

/// The number of scalars that a [`Digest`] keeps.
const SCALARS: usize = 8;

/// The number of shapes that a [`Digest`] keeps.
const SHAPES: usize = 16;

type ShortHash = [u8; 4];

fn short(hash: u64) -> ShortHash {
    let [a, b, c, d, ..] = hash.to_le_bytes();
    [a, b, c, d]
}

/// Hashes of a call's arguments.
#[derive(Clone)]
pub(crate) struct Digest {
    /// Of the handler's types.
    schema: u32,
    /// Of all arguments. It can only be compared under the same schema.
    whole: u64,
    /// These can be compared under any schema.
    scalars: Vec<Scalar>,
    /// `None` if no argument uses a codec.
    coded: Option<Coded>,
}

/// The hashes of the path to a field and of its value.
#[derive(Clone, Copy)]
struct Scalar {
    path: ShortHash,
    value: ShortHash,
}

/// What the schema does not say about values with a codec.
#[derive(Clone)]
struct Coded {
    /// Like [`Digest::whole`], but also of the order inside those values.
    ordered: u64,
    shapes: BTreeSet<Shape>,
}

/// The hashes of the path to a struct and of its field names.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Shape {
    path: ShortHash,
    fields: BTreeSet<ShortHash>,
}

/// Returns the hash of the path to a struct's fields. A field may mean something else in another
/// version or variant of its type.
fn path_into(path: u64, composite: &Composite<'_>) -> u64 {
    let variant = composite.variant.unwrap_or_default().as_bytes();
    xxh3_64_with_seed(variant, path ^ u64::from(composite.version))
}

impl Digest {
    pub(crate) fn new(schema: u32, canonical: &Canonical) -> Self {
        let coded = canonical.ordered.as_deref().map(|ordered| {
            let mut coded = Coded {
                ordered: xxh3_64(ordered),
                shapes: BTreeSet::new(),
            };
            coded.add_shapes(0, &canonical.unordered);
            coded
        });
        let mut digest = Self {
            schema,
            whole: xxh3_64(&canonical.unordered),
            scalars: Vec::new(),
            coded,
        };
        digest.add_scalars(0, &canonical.unordered);
        digest
    }

    fn add_scalars(&mut self, path: u64, value: &[u8]) {
        if self.scalars.len() == SCALARS {
            return;
        }
        if let Some(text) = scalar(value) {
            return self.scalars.push(Scalar {
                path: short(path),
                value: short(xxh3_64_with_seed(text.as_bytes(), path)),
            });
        }
        let Some(composite) = composite(value) else {
            return;
        };
        let path = path_into(path, &composite);
        for field in &composite.fields {
            self.add_scalars(xxh3_64_with_seed(field.names.as_bytes(), path), field.value);
        }
    }

    /// Returns `true` if the arguments are known to have different values.
    ///
    /// `has_stable_order` is slow, and is called only if nothing but the order differs.
    pub(crate) fn differs(&self, other: &Self, has_stable_order: impl FnOnce() -> bool) -> bool {
        let coded = self.coded.as_ref().zip(other.coded.as_ref());
        let has_evolved = coded.is_some_and(|(one, other)| one.has_evolved(other));
        if self.schema == other.schema && !has_evolved {
            let is_reordered = coded.is_some_and(|(one, other)| one.ordered != other.ordered);
            return self.whole != other.whole || (is_reordered && has_stable_order());
        }
        let conflicts = |one: &Scalar| {
            let mut others = other.scalars.iter();
            others.any(|other| other.path == one.path && other.value != one.value)
        };
        self.scalars.iter().any(conflicts)
    }

    /// Encodes the schema, the whole hash and the scalars.
    pub(crate) fn to_bytes(&self) -> Bytes {
        let head = size_of_val(&self.schema) + size_of_val(&self.whole);
        let mut bytes = Vec::with_capacity(head + size_of_val(self.scalars.as_slice()));
        bytes.extend(self.schema.to_be_bytes());
        bytes.extend(self.whole.to_be_bytes());
        for scalar in &self.scalars {
            bytes.extend(scalar.path);
            bytes.extend(scalar.value);
        }
        bytes.into()
    }

    /// Encodes the rest, which most calls do not have: the ordered hash, and each shape's path,
    /// number of fields in one byte, and fields.
    pub(crate) fn coded_to_bytes(&self) -> Option<Bytes> {
        let coded = self.coded.as_ref()?;
        let mut bytes = coded.ordered.to_be_bytes().to_vec();
        for shape in &coded.shapes {
            bytes.extend(shape.path);
            bytes.push(u8::try_from(shape.fields.len()).ok()?);
            bytes.extend(shape.fields.iter().flatten());
        }
        Some(bytes.into())
    }

    pub(crate) fn from_bytes(mut bytes: &[u8], coded: Option<&[u8]>) -> Option<Self> {
        let input = &mut bytes;
        let schema = u32::from_be_bytes(take(input)?);
        let whole = u64::from_be_bytes(take(input)?);
        let mut scalars = Vec::new();
        while let Some(path) = take(input) {
            let value = take(input)?;
            scalars.push(Scalar { path, value });
        }
        Some(Self {
            schema,
            whole,
            scalars,
            coded: coded.and_then(Coded::from_bytes),
        })
    }
}

impl Coded {
    fn from_bytes(mut bytes: &[u8]) -> Option<Self> {
        let input = &mut bytes;
        let ordered = u64::from_be_bytes(take(input)?);
        let mut shapes = BTreeSet::new();
        while let Some(path) = take(input) {
            let [count] = take(input)?;
            let fields = (0..count).map(|_| take(input)).collect::<Option<_>>()?;
            shapes.insert(Shape { path, fields });
        }
        Some(Self { ordered, shapes })
    }

    fn add_shapes(&mut self, path: u64, value: &[u8]) {
        let Some(composite) = composite(value) else {
            return elements(value).for_each(|element| self.add_shapes(path, element));
        };
        let path = path_into(path, &composite);
        let names = composite.fields.iter().map(|field| field.names.as_bytes());
        let names = names.take(u8::MAX.into());
        if self.shapes.len() < SHAPES {
            self.shapes.insert(Shape {
                path: short(path),
                fields: names.map(|name| short(xxh3_64(name))).collect(),
            });
        }
        for field in &composite.fields {
            self.add_shapes(xxh3_64_with_seed(field.names.as_bytes(), path), field.value);
        }
    }

    /// Returns `true` if a struct has gained or lost fields between the two calls. One with other
    /// fields altogether is another variant of an untagged enum, and so another value.
    fn has_evolved(&self, other: &Self) -> bool {
        self.shapes.difference(&other.shapes).any(|one| {
            let mut others = other.shapes.difference(&self.shapes);
            others.any(|other| {
                let is_nested =
                    one.fields.is_subset(&other.fields) || one.fields.is_superset(&other.fields);
                other.path == one.path && is_nested
            })
        })
    }
}

fn take<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    let (bytes, rest) = input.split_first_chunk()?;
    *input = rest;
    Some(*bytes)
}
