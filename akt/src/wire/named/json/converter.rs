//! Converts the stored values of one type for operators.

use std::sync::Arc;

use serde_json::Value;

use super::codecs::Codecs;
use super::render::Renderer;
use super::rendered::Rendered;
use super::shape::{Shape, Shapes};
use super::text::Json;
use crate::wire::schema::WireType;

/// A type's shape in the operators' form.
pub(crate) struct Converter {
    shapes: Arc<Shapes>,
    root: Shape,
    /// The codecs that are in no field.
    codecs: Codecs,
    is_typed: bool,
}

impl Converter {
    pub(crate) fn of(ty: WireType) -> Self {
        let mut shapes = Shapes::for_operators();
        let root = shapes.add(ty).unwrap_or(Shape::Opaque);
        Self {
            shapes: Arc::new(shapes),
            root,
            codecs: Codecs::of(ty),
            is_typed: true,
        }
    }

    /// Converts a struct that has these fields.
    pub(crate) fn of_struct(version: u32, fields: &[(&str, WireType)]) -> Self {
        let mut shapes = Shapes::for_operators();
        let root = shapes.add_struct(version, fields);
        Self {
            shapes: Arc::new(shapes),
            root,
            codecs: Codecs::default(),
            is_typed: true,
        }
    }

    /// Returns a converter that renders a `Uuid` and JSON as bytes. The type still decides what is hidden.
    pub(crate) fn untyped(&self) -> Self {
        Self {
            shapes: Arc::clone(&self.shapes),
            root: self.root.clone(),
            codecs: self.codecs.clone(),
            is_typed: false,
        }
    }

    fn renderer(&self) -> Renderer<'_> {
        Renderer::new(&self.shapes).typed(self.is_typed)
    }

    /// Renders all fields. Returns `None` if the value is malformed.
    pub(crate) fn render(&self, encoded: &[u8]) -> Option<Value> {
        let rendered = self.renderer().all(&self.root, encoded);
        rendered.map(Rendered::into_value)
    }

    /// Like [`render`](Self::render), with [`HIDDEN`](super::HIDDEN) for the redacted fields, and for
    /// the byte strings that may contain one.
    pub(crate) fn render_redacted(&self, encoded: &[u8]) -> Option<Value> {
        let renderer = self.renderer().redacting(&self.codecs);
        renderer.all(&self.root, encoded).map(Rendered::into_value)
    }

    /// Encodes a value, or returns where and why it does not fit the type.
    pub(crate) fn parse(&self, value: &Value) -> Result<Vec<u8>, String> {
        let text = value.to_string();
        let encoded = self.shapes.parse(&self.root, Json::new(&text));
        encoded.map_err(|error| error.reason)
    }
}
