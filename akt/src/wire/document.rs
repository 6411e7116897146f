//! The output of a codec as a tree, so that a stored value keeps the fields that the codec's type ignores.

/// How the output of a codec is divided into fields.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
#[cfg_attr(not(feature = "persistence"), allow(dead_code))]
pub struct Structure {
    /// Returns `None` if the bytes are not in the format.
    pub(super) parse: fn(&[u8]) -> Option<Document>,
    pub(super) write: fn(&Document, &mut Vec<u8>),
}

/// A value in a self-describing format.
#[derive(Debug, Clone, PartialEq)]
#[allow(dead_code, reason = "each format has a feature of its own")]
pub(super) enum Document {
    /// The encoding of a value that contains no others.
    Leaf(Vec<u8>),
    List(Vec<Self>),
    /// A struct or a map, in its stored order.
    Fields(Vec<Member>),
}

#[derive(Debug, Clone, PartialEq)]
#[allow(dead_code, reason = "each format has a feature of its own")]
pub(super) struct Member {
    /// The name for errors and for `drop_fields`.
    pub(super) name: String,
    /// The name as the format encodes it.
    pub(super) key: Vec<u8>,
    pub(super) value: Document,
}
