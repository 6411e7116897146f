//! Describes the JSON that akt's own conversion reads and writes for a shape.

use super::Direction;
use super::json_type::{
    Definition, Float, JsonType, MapForm, NamedType, OtherProperties, Property, VariantType,
    short_name,
};
use super::serde_type::SerdeType;
use super::shape::{Body, Field, Fields, Shape, Shapes, Variant};

impl Shapes {
    pub(crate) fn describe(&self, shape: &Shape, direction: Direction) -> JsonType {
        let boxed = |part: &Shape| Box::new(self.describe(part, direction));
        match shape {
            Shape::Unit => JsonType::Null,
            Shape::Bool => JsonType::Bool,
            Shape::Integer(integer) if integer.is_wide() => JsonType::QuotedInteger(*integer),
            Shape::Integer(integer) => JsonType::Integer(*integer),
            Shape::F32 => JsonType::Float(Float::Single),
            Shape::F64 => JsonType::Float(Float::Double),
            Shape::Char => JsonType::Char,
            Shape::Text(format) => JsonType::Text(*format),
            Shape::Uuid => JsonType::Text(Some("uuid")),
            Shape::Duration => JsonType::Duration,
            Shape::Time => JsonType::Time,
            Shape::Bytes => JsonType::Bytes,
            Shape::Json | Shape::Opaque => JsonType::Unknown,
            Shape::Option(inner) if self.is_nullable(inner) => JsonType::MarkedOptional {
                some: boxed(inner),
                is_marker_optional: matches!(self.resolve(inner), Shape::Json),
            },
            Shape::Option(inner) => JsonType::Optional(boxed(inner)),
            Shape::List(item, length) => JsonType::List(boxed(item), *length),
            Shape::Tuple(parts) => self.describe_tuple(parts.iter(), direction),
            Shape::Map(key, item) => JsonType::Map {
                key: boxed(key),
                item: boxed(item),
                form: self.map_form(key, direction),
            },
            Shape::Message(index) => JsonType::Named(match self.serde_type(shape, direction) {
                Some(ty) => NamedType::Serde(SerdeType(ty)),
                None => NamedType::Shape(*index),
            }),
        }
    }

    /// Describes the fields of a struct or variant, or the arguments of a handler.
    pub(crate) fn describe_fields(&self, fields: &Fields, direction: Direction) -> JsonType {
        if let Some(only) = fields.newtype() {
            return self.describe(&only.shape, direction);
        }
        if fields.is_tuple() {
            return self.describe_tuple(fields.shapes(), direction);
        }
        let property = |field: &Field| Property {
            name: field.name.clone(),
            docs: field.docs,
            ty: self.describe(&field.shape, direction),
            is_optional: direction == Direction::Input && field.is_optional(),
        };
        JsonType::Object {
            properties: fields.0.iter().map(property).collect(),
            others: OtherProperties::OfLaterVersions,
        }
    }

    /// Returns how a map with such keys is written.
    pub(crate) fn map_form(&self, key: &Shape, direction: Direction) -> MapForm {
        match self.resolve(key) {
            _ if !self.is_object_key(key) => MapForm::Pairs,
            _ if self.follows_serde(key, direction) => MapForm::SerdeKeys,
            Shape::Integer(integer) => MapForm::IntegerKeys(*integer),
            _ => MapForm::StringKeys,
        }
    }

    pub(super) fn define_message(&self, index: usize, direction: Direction) -> Definition {
        let message = self.message(index);
        let name = short_name(&message.name);
        let variant = |variant: &Variant| VariantType {
            name: variant.name.clone(),
            docs: variant.docs,
            content: (!variant.fields.0.is_empty())
                .then(|| self.describe_fields(&variant.fields, direction)),
        };
        let ty = match &message.body {
            // akt converts the message only in the other direction.
            _ if let Some(ty) = self.serde_type(&Shape::Message(index), direction) => {
                JsonType::Named(NamedType::Serde(SerdeType(ty)))
            }
            Body::Struct(fields) => self.describe_fields(fields, direction),
            Body::Enum(variants) => JsonType::Variants {
                owner: name.clone(),
                variants: variants.iter().map(variant).collect(),
            },
        };
        Definition {
            name,
            docs: message.docs,
            ty,
        }
    }

    fn describe_tuple<'a>(
        &self,
        parts: impl Iterator<Item = &'a Shape>,
        direction: Direction,
    ) -> JsonType {
        JsonType::Tuple(parts.map(|part| self.describe(part, direction)).collect())
    }
}
