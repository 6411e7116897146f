//! The structure of wire types, as far as JSON needs it.

use std::collections::{BTreeMap, BTreeSet};

use super::codecs::Codecs;
use super::serde_use::MessageSerde;
use super::{Direction, Form};
use crate::wire::SerdeCode;
use crate::wire::named::names::{OR, present};
use crate::wire::schema::{Member, Outline, WireType};
use crate::wire::schema_std::{RESULT, RESULTS};

/// The codecs whose values are addresses. Decoding one would let a request name any actor.
const ADDRESS_CODECS: [&str; 4] = ["reference", "protocol", "grain", "stream"];
/// Bounds the search through newtypes, which can contain themselves.
const NEWTYPE_DEPTH: usize = 64;

/// The structure of one type.
#[derive(Debug, Clone)]
pub(crate) enum Shape {
    Unit,
    Bool,
    Integer(Integer),
    F32,
    F64,
    Char,
    /// A string, with its JSON Schema format. The type's own reader checks the format.
    Text(Option<&'static str>),
    Uuid,
    Duration,
    Time,
    /// A byte string, or the output of a codec other than JSON.
    Bytes,
    /// A `serde_json::Value`, or the output of the JSON codec.
    Json,
    Option(Box<Self>),
    /// The elements, and the length of an array.
    List(Box<Self>, Option<usize>),
    Tuple(Vec<Self>),
    Map(Box<Self>, Box<Self>),
    /// An index into [`Shapes`].
    Message(usize),
    /// An unknown structure. Operators see it as it is encoded, and cannot write it.
    Opaque,
}

/// The range of an integer type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Integer {
    /// The magnitude of the lowest value, which is 0 for an unsigned type.
    pub(crate) below: u128,
    pub(crate) max: u128,
    pub(crate) is_nonzero: bool,
}

impl Integer {
    pub(crate) const U64: Self = Self {
        below: 0,
        max: u64::MAX as u128,
        is_nonzero: false,
    };

    /// Parses a name such as `u64` or `nonzero i8`.
    pub(crate) fn named(name: &str) -> Option<Self> {
        let plain = name.strip_prefix("nonzero ");
        let (sign, bits) = plain.unwrap_or(name).split_at_checked(1)?;
        let unused = u128::BITS.checked_sub(bits.parse().ok()?)?;
        let all = u128::MAX.checked_shr(unused)?;
        let (below, max) = match sign {
            "u" => (0, all),
            "i" => (all / 2 + 1, all / 2),
            _ => return None,
        };
        Some(Self {
            below,
            max,
            is_nonzero: plain.is_some(),
        })
    }

    /// Returns `true` if a JavaScript number cannot hold every value.
    pub(crate) fn is_wide(self) -> bool {
        self.max > u32::MAX.into()
    }
}

/// A `#[message]` type or a `Result`.
#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) name: String,
    pub(crate) docs: &'static str,
    pub(crate) version: u32,
    pub(crate) body: Body,
    /// The `from` type, which describes the earlier versions. It is set only for operators.
    pub(super) previous: Option<Shape>,
    /// `None` unless it is a `#[message]` type.
    pub(super) serde: Option<MessageSerde>,
}

#[derive(Debug)]
pub(crate) enum Body {
    Struct(Fields),
    Enum(Vec<Variant>),
}

#[derive(Debug)]
pub(crate) struct Variant {
    pub(crate) name: String,
    pub(super) names: Names,
    pub(crate) docs: &'static str,
    /// The HTTP status if this is a handler's error.
    pub(crate) status: Option<u16>,
    pub(crate) fields: Fields,
}

/// The current and former names of a field or variant, as they are encoded: `title|item`.
#[derive(Debug)]
pub(crate) struct Names(pub(super) String);

impl Names {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.split(OR)
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.iter().any(|own| own == name)
    }
}

/// The fields of a struct or variant, or the arguments of a handler.
#[derive(Debug, Default)]
pub(crate) struct Fields(pub(crate) Vec<Field>);

impl Fields {
    pub(crate) fn shapes(&self) -> impl Iterator<Item = &Shape> {
        self.0.iter().map(|field| &field.shape)
    }

    pub(crate) fn is_tuple(&self) -> bool {
        is_tuple(self.0.iter().map(|field| field.name.as_str()))
    }

    /// Returns the only field of a tuple, which stands for the whole.
    pub(crate) fn newtype(&self) -> Option<&Field> {
        self.0
            .first()
            .filter(|_| self.is_tuple() && self.0.len() == 1)
    }
}

/// The fields of a tuple struct are named by their positions.
pub(super) fn is_tuple<'a>(names: impl ExactSizeIterator<Item = &'a str>) -> bool {
    let mut names = names.enumerate();
    names.len() > 0 && names.all(|(index, name)| name.parse() == Ok(index))
}

#[derive(Debug)]
pub(crate) struct Field {
    pub(crate) name: String,
    pub(crate) names: Names,
    pub(crate) docs: &'static str,
    pub(crate) shape: Shape,
    pub(crate) has_default: bool,
    pub(crate) codecs: Codecs,
    /// For a handler's argument, whether its type can read a value in the named encoding.
    pub(crate) accepts: fn(&[u8]) -> bool,
}

impl Field {
    pub(crate) fn new(names: &str, shape: Shape) -> Self {
        Self {
            name: present(names).to_owned(),
            names: Names(names.to_owned()),
            docs: "",
            shape,
            has_default: false,
            codecs: Codecs::default(),
            accepts: |_| true,
        }
    }

    /// Returns `true` if a request may leave the field out.
    pub(crate) fn is_optional(&self) -> bool {
        self.has_default || matches!(self.shape, Shape::Option(_) | Shape::Unit)
    }
}

/// The messages that shapes refer to.
#[derive(Debug, Default)]
pub(crate) struct Shapes {
    pub(super) form: Form,
    /// The impls of generic messages by Rust name, which only code that names the arguments can find.
    pub(super) generic_code: BTreeMap<&'static str, SerdeCode>,
    messages: Vec<Message>,
    /// By Rust name.
    indices: BTreeMap<&'static str, usize>,
}

impl Shapes {
    pub(super) fn for_operators() -> Self {
        Self {
            form: Form::Operator,
            ..Self::default()
        }
    }

    /// Returns the shape of a type, or the name of a part that has no JSON form.
    pub(crate) fn add(&mut self, ty: WireType) -> Result<Shape, &'static str> {
        let outline = ty.outline();
        let is_http = self.form == Form::Http;
        if outline.is_coded {
            return match outline.codec.as_str() {
                codec if is_http && ADDRESS_CODECS.contains(&codec) => Err(ty.rust_name),
                "json" => Ok(Shape::Json),
                _ => Ok(Shape::Bytes),
            };
        }
        if outline.is_message || outline.name == "result" {
            return self.add_message(ty, &outline).map(Shape::Message);
        }
        let mut add = |part: &WireType| self.add(*part).map(Box::new);
        Ok(match (outline.name.as_str(), outline.parts.as_slice()) {
            ("" | "box" | "view", [inner]) => *add(inner)?,
            ("option", [inner]) => Shape::Option(add(inner)?),
            ("list" | "boxed list", [item]) if is_http && item.rust_name == "u8" => Shape::Bytes,
            ("list" | "boxed list" | "set" | "ordered set" | "array", [item]) => {
                let length = outline.length.and_then(|length| length.try_into().ok());
                Shape::List(add(item)?, length)
            }
            ("map" | "ordered map" | "listed map", [key, item]) => {
                Shape::Map(add(key)?, add(item)?)
            }
            // No response contains one: a value that has a cause is logged instead.
            ("cause" | "unserializable", []) if is_http => Shape::Unit,
            ("tuple", parts) => {
                let parts = parts.iter().map(|part| self.add(*part));
                Shape::Tuple(parts.collect::<Result<_, _>>()?)
            }
            (name, []) if let Some(shape) = scalar(name) => shape,
            _ if is_http => return Err(ty.rust_name),
            // They describe their items, but a codec writes them.
            ("delivery" | "stream", _) => Shape::Bytes,
            _ => Shape::Opaque,
        })
    }

    /// Adds a struct that is no wire type itself, such as the stored fields of a grain.
    pub(super) fn add_struct(&mut self, version: u32, fields: &[(&str, WireType)]) -> Shape {
        let fields = fields.iter().map(|(name, ty)| {
            let field = self.add_field(name, *ty);
            field.unwrap_or_else(|_| Field::new(name, Shape::Opaque))
        });
        let body = Body::Struct(Fields(fields.collect()));
        self.messages.push(Message {
            name: String::new(),
            docs: "",
            version,
            body,
            previous: None,
            serde: None,
        });
        Shape::Message(self.messages.len() - 1)
    }

    fn add_field(&mut self, names: &str, ty: WireType) -> Result<Field, &'static str> {
        Ok(Field {
            codecs: Codecs::of(ty),
            ..Field::new(names, self.add(ty)?)
        })
    }

    fn add_message(&mut self, ty: WireType, outline: &Outline) -> Result<usize, &'static str> {
        let name = ty.rust_name;
        if let Some(index) = self.indices.get(name) {
            return Ok(*index);
        }
        // It is listed before its fields are, because they may refer to it.
        let index = self.messages.len();
        self.indices.insert(name, index);
        self.messages.push(Message {
            name: outline.name.clone(),
            docs: docs_of(outline, "", ""),
            version: if outline.is_message {
                outline.version.unwrap_or(1)
            } else {
                RESULT
            },
            body: Body::Struct(Fields::default()),
            previous: None,
            serde: outline.is_message.then(|| MessageSerde::new(ty, outline)),
        });
        let body = if outline.is_message {
            self.body(outline)?
        } else {
            self.result(&outline.parts)?
        };
        let previous = match (self.form, outline.previous) {
            (Form::Operator, Some(previous)) => Some(self.add(previous)?),
            _ => None,
        };
        if let Some(message) = self.messages.get_mut(index) {
            message.body = body;
            message.previous = previous;
        }
        Ok(index)
    }

    fn body(&mut self, outline: &Outline) -> Result<Body, &'static str> {
        let mut fields = Fields::default();
        let mut variants: Vec<Variant> = Vec::new();
        for member in &outline.members {
            match member {
                Member::Variant(name) => variants.push(Variant {
                    name: name.clone(),
                    names: Names(names_of(outline, "", name).to_owned()),
                    docs: docs_of(outline, name, ""),
                    status: outline.statuses.get(name.as_str()).copied(),
                    fields: Fields::default(),
                }),
                Member::Field(name, ty) => {
                    let (variant, fields) = match variants.last_mut() {
                        Some(variant) => (variant.name.as_str(), &mut variant.fields),
                        None => ("", &mut fields),
                    };
                    let mut annotations = outline.annotations.iter();
                    let own = annotations.find(|own| own.variant == variant && own.field == name);
                    fields.0.push(Field {
                        docs: own.map_or("", |own| own.docs),
                        has_default: own.is_some_and(|own| own.has_default),
                        ..self.add_field(names_of(outline, variant, name), *ty)?
                    });
                }
            }
        }
        Ok(if variants.is_empty() {
            Body::Struct(fields)
        } else {
            Body::Enum(variants)
        })
    }

    fn result(&mut self, sides: &[WireType]) -> Result<Body, &'static str> {
        let variants = RESULTS.iter().zip(sides).map(|(name, ty)| {
            Ok(Variant {
                name: (*name).to_owned(),
                names: Names((*name).to_owned()),
                docs: "",
                status: None,
                fields: Fields(vec![self.add_field("0", *ty)?]),
            })
        });
        variants.collect::<Result<_, _>>().map(Body::Enum)
    }

    #[expect(clippy::indexing_slicing, reason = "only this type creates indices")]
    pub(crate) fn message(&self, index: usize) -> &Message {
        &self.messages[index]
    }

    /// Calls `visit` for the shapes at any depth of `pending`, but once for each message. If it returns
    /// `false`, the parts of that shape are left out.
    pub(crate) fn walk<'a>(
        &'a self,
        mut pending: Vec<&'a Shape>,
        visit: &mut dyn FnMut(&'a Shape) -> bool,
    ) {
        let mut seen = BTreeSet::new();
        while let Some(shape) = pending.pop() {
            let is_new = !matches!(shape, Shape::Message(index) if !seen.insert(*index));
            if !is_new || !visit(shape) {
                continue;
            }
            match shape {
                Shape::Option(inner) | Shape::List(inner, _) => pending.push(inner),
                Shape::Tuple(parts) => pending.extend(parts),
                Shape::Map(key, item) => pending.extend([&**key, &**item]),
                Shape::Message(index) => match &self.message(*index).body {
                    Body::Struct(fields) => pending.extend(fields.shapes()),
                    Body::Enum(variants) => {
                        pending.extend(variants.iter().flat_map(|variant| variant.fields.shapes()));
                    }
                },
                _ => {}
            }
        }
    }

    /// Returns the shape inside any newtypes, which has the same JSON form unless serde converts one.
    pub(crate) fn resolve<'a>(&'a self, shape: &'a Shape) -> &'a Shape {
        self.resolve_until(shape, &|_| false)
    }

    /// Like [`resolve`](Self::resolve), but stops at a type that serde converts in this direction.
    pub(crate) fn resolve_for<'a>(&'a self, shape: &'a Shape, direction: Direction) -> &'a Shape {
        self.resolve_until(shape, &|shape| self.serde_type(shape, direction).is_some())
    }

    fn resolve_until<'a>(
        &'a self,
        mut shape: &'a Shape,
        is_final: &dyn Fn(&Shape) -> bool,
    ) -> &'a Shape {
        for _ in 0..NEWTYPE_DEPTH {
            let Shape::Message(index) = shape else { break };
            if is_final(shape) {
                break;
            }
            let Body::Struct(fields) = &self.message(*index).body else {
                break;
            };
            let Some(inner) = fields.newtype() else { break };
            shape = &inner.shape;
        }
        shape
    }

    /// Returns the variants of an enum, or none for any other shape.
    pub(crate) fn variants(&self, shape: &Shape) -> &[Variant] {
        if let Shape::Message(index) = self.resolve(shape)
            && let Body::Enum(variants) = &self.message(*index).body
        {
            return variants;
        }
        &[]
    }

    /// Returns `true` if a value can be `null`. An option of it is then written as `{"Some": …}`.
    pub(crate) fn is_nullable(&self, shape: &Shape) -> bool {
        // serde has no such marker.
        Direction::BOTH.into_iter().all(|direction| {
            matches!(
                self.resolve_for(shape, direction),
                Shape::Unit | Shape::Option(_) | Shape::Json
            )
        })
    }

    /// Returns `true` if every value is written as a string.
    pub(crate) fn is_string(&self, shape: &Shape) -> bool {
        match self.resolve(shape) {
            Shape::Char
            | Shape::Text(_)
            | Shape::Uuid
            | Shape::Duration
            | Shape::Time
            | Shape::Bytes => true,
            Shape::Integer(integer) => integer.is_wide(),
            Shape::Message(index) => matches!(&self.message(*index).body, Body::Enum(variants)
                if variants.iter().all(|variant| variant.fields.0.is_empty())),
            _ => false,
        }
    }

    /// Returns `true` if a map with such keys is an object, and not an array of pairs.
    pub(crate) fn is_object_key(&self, shape: &Shape) -> bool {
        self.is_string(shape) || matches!(self.resolve(shape), Shape::Integer(_))
    }
}

fn names_of<'a>(outline: &Outline, parent: &str, name: &'a str) -> &'a str {
    let mut renamed = outline.renamed.iter();
    let own = renamed.find(|own| own.parent == parent && present(own.names) == name);
    own.map_or(name, |own| own.names)
}

pub(super) fn docs_of(outline: &Outline, variant: &str, field: &str) -> &'static str {
    let mut annotations = outline.annotations.iter();
    let own = annotations.find(|own| own.variant == variant && own.field == field);
    own.map_or("", |own| own.docs)
}

pub(super) fn scalar(name: &str) -> Option<Shape> {
    Some(match name {
        "()" | "phantom" => Shape::Unit,
        "bool" => Shape::Bool,
        "f32" => Shape::F32,
        "f64" => Shape::F64,
        "char" => Shape::Char,
        "string" | "boxed string" | "parsed string" => Shape::Text(None),
        "ipv4" => Shape::Text(Some("ipv4")),
        "ipv6" => Shape::Text(Some("ipv6")),
        "ip" => Shape::Text(Some("ip")),
        "socket" | "socket v4" | "socket v6" => Shape::Text(Some("socket-address")),
        "timestamp" => Shape::Text(Some("date-time")),
        "date" => Shape::Text(Some("date")),
        "local time" => Shape::Text(Some("time-local")),
        "local datetime" => Shape::Text(Some("date-time-local")),
        "zoned datetime" => Shape::Text(Some("date-time-zoned")),
        "decimal" => Shape::Text(Some("decimal")),
        "uuid" => Shape::Uuid,
        "duration" => Shape::Duration,
        "time" => Shape::Time,
        name => Shape::Integer(Integer::named(name)?),
    })
}
