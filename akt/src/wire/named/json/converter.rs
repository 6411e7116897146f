//! Converts the stored values of one type for operators.

use serde_json::Value;

use super::render::Renderer;
use super::rendered::Rendered;
use super::shape::{Shape, Shapes};
use super::text::Json;
use crate::wire::schema::WireType;

/// A type's shape in the operators' form.
pub(crate) struct Converter {
    shapes: Shapes,
    root: Shape,
}

impl Converter {
    /// Renders by the encoding alone, in which a `Uuid` and JSON are bytes. It parses nothing.
    pub(crate) fn untyped() -> Self {
        Self {
            shapes: Shapes::for_operators(),
            root: Shape::Opaque,
        }
    }

    pub(crate) fn of(ty: WireType) -> Self {
        let mut shapes = Shapes::for_operators();
        let root = shapes.add(ty).unwrap_or(Shape::Opaque);
        Self { shapes, root }
    }

    /// Converts a struct that has these fields.
    pub(crate) fn of_struct(version: u32, fields: &[(&str, WireType)]) -> Self {
        let mut shapes = Shapes::for_operators();
        let root = shapes.add_struct(version, fields);
        Self { shapes, root }
    }

    /// Renders all fields. Returns `None` if the value is malformed.
    pub(crate) fn render(&self, encoded: &[u8]) -> Option<Value> {
        let rendered = self.shapes.render(&self.root, encoded);
        rendered.map(Rendered::into_value)
    }

    /// Like [`render`](Self::render), with [`HIDDEN`](super::HIDDEN) for the redacted fields.
    pub(crate) fn render_redacted(&self, encoded: &[u8]) -> Option<Value> {
        let renderer = Renderer::new(&self.shapes).redacting();
        renderer.all(&self.root, encoded).map(Rendered::into_value)
    }

    /// Encodes a value, or returns where and why it does not fit the type.
    pub(crate) fn parse(&self, value: &Value) -> Result<Vec<u8>, String> {
        let text = value.to_string();
        let encoded = self.shapes.parse(&self.root, Json::new(&text));
        encoded.map_err(|error| error.reason)
    }
}
