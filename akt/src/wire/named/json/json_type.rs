//! Describes the JSON of a type over HTTP, whether akt or serde converts it. OpenAPI and TypeScript are
//! both written from this description.
//!
//! No conversion uses the description, so a mistake in it cannot change a value.

use super::Direction;
use super::serde_type::SerdeType;
use super::shape::{Integer, Shapes};

/// Bounds the search through newtypes, which can contain themselves.
const NEWTYPE_DEPTH: usize = 64;

/// A set of JSON values.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum JsonType {
    Unknown,
    Null,
    Bool,
    /// An integer that is written as a number.
    Integer(Integer),
    /// An integer that is written as a string. A request may also write a small one as a number.
    QuotedInteger(Integer),
    Float(Float),
    /// A string, with its JSON Schema format.
    Text(Option<&'static str>),
    Char,
    /// A string such as `1.5s`.
    Duration,
    /// An RFC 3339 string from the year 1970 on.
    Time,
    /// A Base64 string.
    Bytes,
    Constant(String),
    /// A value or `null`.
    Optional(Box<Self>),
    /// `{"Some": …}` or `null`, for content that can be `null` itself.
    MarkedOptional {
        some: Box<Self>,
        /// Whether a request may leave out the marker, which makes every value valid.
        is_marker_optional: bool,
    },
    /// The elements, and the length of an array.
    List(Box<Self>, Option<usize>),
    Tuple(Vec<Self>),
    /// An object with any keys, and its values.
    Dictionary(Box<Self>),
    /// A map whose keys have a type of their own.
    Map {
        key: Box<Self>,
        item: Box<Self>,
        form: MapForm,
    },
    Object {
        properties: Vec<Property>,
        others: OtherProperties,
    },
    /// An enum that akt converts. A variant is its name, or an object with its name as the only key.
    Variants {
        owner: String,
        variants: Vec<VariantType>,
    },
    AnyOf(Vec<Self>),
    AllOf(Vec<Self>),
    Named(NamedType),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Float {
    /// In a response, akt writes one that is not finite as a string.
    Single,
    Double,
    /// In a response, serde writes one that is not finite as `null`.
    Serde,
}

/// How the entries of a map are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MapForm {
    /// An array of pairs.
    Pairs,
    /// An object, for keys that are strings anyway.
    StringKeys,
    /// An object, with the digits of each key.
    IntegerKeys(Integer),
    /// An object, with the text that serde writes for each key.
    SerdeKeys,
}

/// Whether an object may have properties that its description does not list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OtherProperties {
    Allowed,
    Refused,
    /// A request has none, but a response may have those that a later version adds.
    OfLaterVersions,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Property {
    pub(crate) name: String,
    pub(crate) docs: &'static str,
    pub(crate) ty: JsonType,
    pub(crate) is_optional: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct VariantType {
    pub(crate) name: String,
    pub(crate) docs: &'static str,
    /// `None` for a variant without fields.
    pub(crate) content: Option<JsonType>,
}

/// A message, which is [defined](Shapes::define) separately because it may contain itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NamedType {
    /// The index in [`Shapes`] of a message that akt converts.
    Shape(usize),
    Serde(SerdeType),
}

/// What a [`NamedType`] stands for in one direction.
pub(crate) struct Definition {
    /// The last part of the message's wire name.
    pub(crate) name: String,
    pub(crate) docs: &'static str,
    pub(crate) ty: JsonType,
}

impl JsonType {
    /// Returns the text of a constant.
    pub(crate) fn constant(&self) -> Option<&str> {
        match self {
            Self::Constant(text) => Some(text),
            _ => None,
        }
    }

    fn for_each_named(&self, visit: &mut dyn FnMut(NamedType)) {
        let parts: Vec<&Self> = match self {
            Self::Named(named) => return visit(*named),
            Self::Optional(inner)
            | Self::MarkedOptional { some: inner, .. }
            | Self::List(inner, _)
            | Self::Dictionary(inner) => vec![inner],
            Self::Map { key, item, .. } => vec![key, item],
            Self::Tuple(parts) | Self::AnyOf(parts) | Self::AllOf(parts) => parts.iter().collect(),
            Self::Object { properties, .. } => properties.iter().map(|it| &it.ty).collect(),
            Self::Variants { variants, .. } => variants.iter().flat_map(|it| &it.content).collect(),
            _ => return,
        };
        for part in parts {
            part.for_each_named(visit);
        }
    }
}

pub(super) fn short_name(wire_name: &str) -> String {
    wire_name.rsplit('.').next().unwrap_or_default().to_owned()
}

impl Shapes {
    pub(crate) fn define(&self, named: NamedType, direction: Direction) -> Definition {
        match named {
            NamedType::Shape(index) => self.define_message(index, direction),
            NamedType::Serde(message) => message.define(direction),
        }
    }

    /// Returns `true` if a request and a response describe the message differently, at any depth.
    pub(crate) fn differs_by_direction(&self, named: NamedType) -> bool {
        let mut seen = vec![named];
        let mut pending = vec![named];
        while let Some(named) = pending.pop() {
            let output = self.define(named, Direction::Output).ty;
            if self.define(named, Direction::Input).ty != output {
                return true;
            }
            output.for_each_named(&mut |inner| {
                if !seen.contains(&inner) {
                    seen.push(inner);
                    pending.push(inner);
                }
            });
        }
        false
    }

    /// Returns `true` if a request writes every value as a string, a number or a boolean.
    pub(crate) fn is_scalar_input(&self, mut ty: JsonType) -> bool {
        for _ in 0..NEWTYPE_DEPTH {
            let JsonType::Named(named) = ty else { break };
            ty = self.define(named, Direction::Input).ty;
        }
        match ty {
            JsonType::Bool
            | JsonType::Integer(_)
            | JsonType::QuotedInteger(_)
            | JsonType::Float(_)
            | JsonType::Text(_)
            | JsonType::Char
            | JsonType::Duration
            | JsonType::Time
            | JsonType::Bytes => true,
            JsonType::Variants { variants, .. } => variants.iter().all(|it| it.content.is_none()),
            JsonType::AnyOf(forms) => forms.iter().all(|form| form.constant().is_some()),
            _ => false,
        }
    }
}
