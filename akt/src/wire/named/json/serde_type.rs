//! Describes the JSON that a type's derived serde impls read and write.
//!
//! Whatever depends on the user's code, such as a hand-written impl or `with`, is [`JsonType::Unknown`].

use std::cmp::Ordering;

use super::Direction;
use super::json_type::{
    Definition, Float, JsonType, NamedType, OtherProperties, Property, short_name,
};
use super::serde_names::{field_name, variant_name};
use super::serde_use::is_derived;
use super::shape::{Integer, Shape, docs_of, is_tuple, scalar};
use crate::wire::WireType;
use crate::wire::schema::{Member, Outline};

impl Property {
    fn required(name: &str, ty: JsonType) -> Self {
        Self {
            name: name.to_owned(),
            docs: "",
            ty,
            is_optional: false,
        }
    }
}

/// A message that serde converts. Two are equal if they have the same Rust name.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SerdeType(pub(crate) WireType);

impl Ord for SerdeType {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.rust_name.cmp(other.0.rust_name)
    }
}

impl PartialOrd for SerdeType {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for SerdeType {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for SerdeType {}

impl SerdeType {
    pub(super) fn define(self, direction: Direction) -> Definition {
        let outline = self.0.outline();
        Definition {
            name: short_name(&outline.name),
            docs: docs_of(&outline, "", ""),
            ty: self.describe(direction),
        }
    }

    pub(crate) fn describe(self, direction: Direction) -> JsonType {
        self.describe_within(direction, &[])
    }

    fn describe_within(self, direction: Direction, enclosing: &[Self]) -> JsonType {
        let describer = Describer {
            outline: &self.0.outline(),
            direction,
            enclosing: &[enclosing, &[self]].concat(),
        };
        describer.message()
    }

    /// Returns a text that changes with the type's structure or its serde attributes, at any depth.
    pub(crate) fn signature(self) -> String {
        let messages = self.0.messages();
        let options = messages.iter().flat_map(|outline| &outline.serde.options);
        let options = options.flat_map(|it| [it.variant, it.field, it.key, it.value]);
        format!("{} {:?}", self.0.fingerprint(), Vec::from_iter(options))
    }
}

impl JsonType {
    /// Describes a field's type as serde's impls for the standard library write it.
    fn of(ty: WireType) -> Self {
        let outline = ty.outline();
        if outline.is_coded {
            return Self::Unknown;
        }
        if outline.is_message {
            return Self::Named(NamedType::Serde(SerdeType(ty)));
        }
        let boxed = |part: &WireType| Box::new(Self::of(*part));
        match (outline.name.as_str(), outline.parts.as_slice()) {
            ("" | "box" | "view", [inner]) => Self::of(*inner),
            ("option", [inner]) => Self::Optional(boxed(inner)),
            ("list" | "boxed list" | "set" | "ordered set" | "array", [item]) => {
                let length = outline.length.and_then(|length| length.try_into().ok());
                Self::List(boxed(item), length)
            }
            ("map" | "ordered map" | "listed map", [_, item]) => Self::Dictionary(boxed(item)),
            ("tuple", parts) => Self::Tuple(parts.iter().copied().map(Self::of).collect()),
            ("result", [ok, err]) => Self::AnyOf(vec![
                Self::open(vec![Property::required("Ok", Self::of(*ok))]),
                Self::open(vec![Property::required("Err", Self::of(*err))]),
            ]),
            (name, []) if let Some(shape) = scalar(name) => Self::of_scalar(&shape),
            _ => Self::Unknown,
        }
    }

    fn of_scalar(shape: &Shape) -> Self {
        let two_integers = |names: [&str; 2]| {
            let property = |name| Property::required(name, Self::Integer(Integer::U64));
            Self::open(names.map(property).into())
        };
        match shape {
            Shape::Unit => Self::Null,
            Shape::Bool => Self::Bool,
            Shape::Integer(integer) => Self::Integer(*integer),
            Shape::F32 | Shape::F64 => Self::Float(Float::Serde),
            Shape::Char => Self::Text(None),
            // A feature of rust_decimal selects one of these.
            Shape::Text(Some("decimal")) => {
                Self::AnyOf(vec![Self::Text(None), Self::Float(Float::Serde)])
            }
            Shape::Text(format) => Self::Text(*format),
            Shape::Uuid => Self::Text(Some("uuid")),
            Shape::Duration => two_integers(["secs", "nanos"]),
            Shape::Time => two_integers(["secs_since_epoch", "nanos_since_epoch"]),
            _ => Self::Unknown,
        }
    }

    fn open(properties: Vec<Property>) -> Self {
        Self::Object {
            properties,
            others: OtherProperties::Allowed,
        }
    }
}

/// A struct, or one variant of an enum.
struct Record<'a> {
    /// Empty for a struct.
    variant: &'a str,
    fields: Vec<RecordField<'a>>,
}

#[derive(Clone, Copy)]
struct RecordField<'a> {
    name: &'a str,
    ty: WireType,
}

/// How serde writes the fields of a record.
enum Content {
    Unit,
    Newtype(JsonType),
    Tuple(JsonType),
    Struct {
        properties: Vec<Property>,
        flattened: Vec<JsonType>,
    },
}

struct Describer<'a> {
    outline: &'a Outline,
    direction: Direction,
    /// The messages whose description needs this one, and this one. It ends the recursion of `merged`.
    enclosing: &'a [SerdeType],
}

impl Describer<'_> {
    /// Returns an option's value for this direction. The empty names select the container.
    fn option(&self, variant: &str, field: &str, key: &str) -> Option<&'static str> {
        let side = self.direction.choose(".deserialize", ".serialize");
        let mut options = self.outline.serde.options.iter();
        let found = options.find(|option| {
            let rest = option.key.strip_prefix(key);
            option.variant == variant
                && option.field == field
                && rest.is_some_and(|rest| rest.is_empty() || rest == side)
        });
        found.map(|option| option.value)
    }

    fn has(&self, variant: &str, field: &str, key: &str) -> bool {
        self.option(variant, field, key).is_some()
    }

    fn is_skipped(&self, variant: &str, field: &str) -> bool {
        let key = (self.direction).choose("skip_deserializing", "skip_serializing");
        self.has(variant, field, "skip") || self.has(variant, field, key)
    }

    fn has_own_code(&self, variant: &str, field: &str) -> bool {
        let key = self.direction.choose("deserialize_with", "serialize_with");
        self.has(variant, field, "with") || self.has(variant, field, key)
    }

    fn may_be_absent(&self, variant: &str, field: &str) -> bool {
        match self.direction {
            Direction::Input => self.has(variant, field, "default") || self.has("", "", "default"),
            Direction::Output => self.has(variant, field, "skip_serializing_if"),
        }
    }

    fn message(&self) -> JsonType {
        let serde = &self.outline.serde;
        // serde writes these two as akt does. No `#[message]` has described them.
        let is_range = serde.code.rust_name.is_empty()
            && matches!(&*self.outline.name, "Range" | "RangeInclusive");
        if !(is_range || is_derived(&serde.options, self.direction)) || self.has("", "", "remote") {
            return JsonType::Unknown;
        }
        let (has_proxy, proxy) = match self.direction {
            Direction::Input => {
                let has_proxy = self.has("", "", "from") || self.has("", "", "try_from");
                (has_proxy, serde.read_as)
            }
            Direction::Output => (self.has("", "", "into"), serde.written_as),
        };
        if has_proxy {
            return proxy.map_or(JsonType::Unknown, JsonType::of);
        }

        let (own, variants) = self.records();
        if variants.is_empty() {
            return self.structure(&own);
        }
        let variants = variants.iter();
        let variants = variants.filter(|record| !self.is_skipped(record.variant, ""));
        let forms: Vec<_> = variants.map(|record| self.variant(record)).collect();
        if forms.is_empty() {
            return JsonType::Unknown;
        }
        JsonType::AnyOf(forms)
    }

    /// Returns the fields of a struct, and the variants of an enum.
    fn records(&self) -> (Record<'_>, Vec<Record<'_>>) {
        let empty = |variant| Record {
            variant,
            fields: Vec::new(),
        };
        let mut own = empty("");
        let mut variants = Vec::new();
        for member in &self.outline.members {
            match member {
                Member::Variant(name) => variants.push(empty(name)),
                Member::Field(name, ty) => {
                    let record = variants.last_mut().unwrap_or(&mut own);
                    record.fields.push(RecordField { name, ty: *ty });
                }
            }
        }
        (own, variants)
    }

    fn structure(&self, record: &Record<'_>) -> JsonType {
        if self.has("", "", "transparent") {
            let fields = record.fields.iter();
            let fields = fields.filter(|field| !self.is_skipped("", field.name));
            let mut types = fields.map(|field| self.field_type("", *field));
            // The other fields are skipped, or are `PhantomData`.
            let content = types.find(|ty| *ty != JsonType::Null);
            return content.unwrap_or(JsonType::Null);
        }
        let tag = self.option("", "", "tag").map(|name| Property {
            is_optional: self.direction == Direction::Input,
            ..Property::required(name, JsonType::Text(None))
        });
        let content = self.content(record, self.option("", "", "rename_all"));
        self.untagged(content, tag)
    }

    fn variant(&self, record: &Record<'_>) -> JsonType {
        let variant = record.variant;
        let name = match self.option(variant, "", "rename") {
            Some(name) => name.to_owned(),
            None => variant_name(
                variant,
                self.option("", "", "rename_all").unwrap_or_default(),
            ),
        };
        let rule = self.option(variant, "", "rename_all");
        let content = if self.has_own_code(variant, "") {
            Content::Newtype(JsonType::Unknown)
        } else {
            self.content(record, rule.or(self.option("", "", "rename_all_fields")))
        };
        if self.has("", "", "untagged") || self.has(variant, "", "untagged") {
            return self.untagged(content, None);
        }

        let docs = docs_of(self.outline, variant, "");
        let documented = |name: &str, ty| Property {
            docs,
            ..Property::required(name, ty)
        };
        let Some(tag) = self.option("", "", "tag") else {
            return match content {
                Content::Unit => JsonType::Constant(name),
                content => JsonType::open(vec![documented(&name, self.untagged(content, None))]),
            };
        };
        let tag = documented(tag, JsonType::Constant(name));
        match (self.option("", "", "content"), content) {
            (_, Content::Unit) => JsonType::open(vec![tag]),
            (Some(key), content) => {
                let content = Property::required(key, self.untagged(content, None));
                JsonType::open(vec![tag, content])
            }
            (None, Content::Newtype(inner)) => {
                JsonType::AllOf(vec![JsonType::open(vec![tag]), self.merged(inner)])
            }
            (None, content) => self.untagged(content, Some(tag)),
        }
    }

    /// Describes the content by itself. An object also gets the `tag`.
    fn untagged(&self, content: Content, tag: Option<Property>) -> JsonType {
        match content {
            Content::Unit => JsonType::Null,
            Content::Newtype(ty) | Content::Tuple(ty) => ty,
            Content::Struct {
                properties,
                mut flattened,
            } => {
                let properties = tag.into_iter().chain(properties).collect();
                if flattened.is_empty() {
                    let is_strict = self.has("", "", "deny_unknown_fields");
                    let others = if is_strict && self.direction == Direction::Input {
                        OtherProperties::Refused
                    } else {
                        OtherProperties::Allowed
                    };
                    return JsonType::Object { properties, others };
                }
                flattened.insert(0, JsonType::open(properties));
                JsonType::AllOf(flattened)
            }
        }
    }

    fn content(&self, record: &Record<'_>, rule: Option<&str>) -> Content {
        let Record { variant, fields } = record;
        // The macro says how a record without fields is written, unless it is a unit.
        let empty_style = self.option(variant, "", "akt.empty");
        if fields.is_empty() && empty_style.is_none() {
            return Content::Unit;
        }
        if is_tuple(fields.iter().map(|field| field.name)) || empty_style == Some("()") {
            return self.tuple(record);
        }

        let mut properties = Vec::new();
        let mut flattened = Vec::new();
        for field in fields {
            if self.is_skipped(variant, field.name) {
                continue;
            }
            let ty = self.field_type(variant, *field);
            let may_be_absent = self.may_be_absent(variant, field.name);
            if self.has(variant, field.name, "flatten") {
                let is_always_there = !may_be_absent || self.direction == Direction::Input;
                flattened.push(self.merged(if is_always_there {
                    ty
                } else {
                    JsonType::Unknown
                }));
                continue;
            }
            let is_implied =
                self.direction == Direction::Input && matches!(ty, JsonType::Optional(_));
            properties.push(Property {
                name: match self.option(variant, field.name, "rename") {
                    Some(name) => name.to_owned(),
                    None => field_name(field.name, rule.unwrap_or_default()),
                },
                docs: docs_of(self.outline, variant, field.name),
                ty,
                is_optional: may_be_absent || is_implied,
            });
        }
        Content::Struct {
            properties,
            flattened,
        }
    }

    fn tuple(&self, record: &Record<'_>) -> Content {
        let Record { variant, fields } = record;
        if let [only] = fields.as_slice() {
            return match self.is_skipped(variant, only.name) {
                // serde skips the only field of a variant, but not that of a struct.
                true if !variant.is_empty() => Content::Unit,
                _ => Content::Newtype(self.field_type(variant, *only)),
            };
        }
        let mut kept = fields.clone();
        kept.retain(|field| !self.is_skipped(variant, field.name));
        if kept.iter().any(|it| self.may_be_absent(variant, it.name)) {
            return Content::Tuple(JsonType::List(Box::new(JsonType::Unknown), None));
        }
        let types = kept.iter().map(|field| self.field_type(variant, *field));
        Content::Tuple(JsonType::Tuple(types.collect()))
    }

    fn field_type(&self, variant: &str, field: RecordField<'_>) -> JsonType {
        if self.has_own_code(variant, field.name) {
            return JsonType::Unknown;
        }
        JsonType::of(field.ty)
    }

    /// Describes a value whose properties serde moves into the enclosing object. Only an object that
    /// allows other properties stays as it is there.
    fn merged(&self, ty: JsonType) -> JsonType {
        if self.is_open_object(&ty, self.enclosing) {
            return ty;
        }
        JsonType::Dictionary(Box::new(JsonType::Unknown))
    }

    fn is_open_object(&self, ty: &JsonType, enclosing: &[SerdeType]) -> bool {
        match ty {
            JsonType::Object { others, .. } => *others == OtherProperties::Allowed,
            JsonType::Dictionary(item) => **item == JsonType::Unknown,
            JsonType::AnyOf(parts) | JsonType::AllOf(parts) => {
                parts.iter().all(|ty| self.is_open_object(ty, enclosing))
            }
            JsonType::Named(NamedType::Serde(named)) if !enclosing.contains(named) => {
                let described = named.describe_within(self.direction, enclosing);
                self.is_open_object(&described, &[enclosing, &[*named]].concat())
            }
            _ => false,
        }
    }
}
