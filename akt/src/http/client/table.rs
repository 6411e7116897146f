//! Writes the `Schema` of `runtime.ts`, which tells the client how to convert values and when to retry.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::routes::{ClientKind, Mode, Route};
use super::serde_types;
use crate::http::Api;
use crate::http::operation::{Input, KeyUse};
use crate::wire::json::{Body, Direction, Fields, MapForm, SerdeType, Shape, Shapes, Variant};
use crate::wire::stable_id;

pub(super) fn schema(api: &Api, kinds: &[ClientKind<'_>]) -> Value {
    let fingerprint = fingerprint(api, kinds);
    let mut table = Table::new(api);
    let kinds: Vec<_> = kinds.iter().map(|kind| table.kind(kind)).collect();
    json!({
        "title": api.title,
        "fingerprint": fingerprint.to_string(),
        "hasWebSocket": api.has_websocket,
        "hasQueryKeys": api.has_query_keys,
        "messages": table.messages,
        "kinds": kinds,
    })
}

/// Leaves out doc comments and settings, because a change to them does not outdate a client.
pub(super) fn fingerprint(api: &Api, kinds: &[ClientKind<'_>]) -> u64 {
    let mut table = Table::new(api);
    let mut parts = Vec::new();
    for kind in kinds {
        parts.push(json!([kind.name, table.shape(kind.key)]));
        for route in &kind.routes {
            let route = table.route(route);
            let typed = ["method", "mode", "versions", "input", "output", "error"];
            parts.extend(typed.iter().filter_map(|name| route.get(name).cloned()));
        }
    }
    parts.append(&mut table.messages);
    stable_id(&Value::from(parts).to_string())
}

/// Returns whether an attempt that may have run can be repeated.
fn repeat(mode: Mode<'_>) -> &'static str {
    match mode {
        // A read gets no key, because storing its reply would make it a write.
        Mode::Call(operation) if operation.verbs.has_get() => "always",
        Mode::Call(operation) => match operation.keys {
            KeyUse::Stored => "with-key",
            KeyUse::Ignored => "always",
            KeyUse::Refused => "never",
        },
        Mode::Stream(operation) if !operation.output.is_resumable() => "never",
        Mode::Stream(_) | Mode::View(_) | Mode::Broadcast(_) => "always",
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct MessageForm {
    /// The index in the API's shapes.
    index: usize,
    /// `None` if both directions have the same entry.
    direction: Option<Direction>,
}

struct Table<'a> {
    api: &'a Api,
    /// The direction of the shapes that are being written.
    direction: Direction,
    /// Maps each message to its position in `messages`.
    positions: BTreeMap<MessageForm, usize>,
    messages: Vec<Value>,
}

impl<'a> Table<'a> {
    fn new(api: &'a Api) -> Self {
        Self {
            api,
            direction: Direction::Input,
            positions: BTreeMap::new(),
            messages: Vec::new(),
        }
    }

    fn kind(&mut self, kind: &ClientKind<'_>) -> Value {
        let routes: Vec<_> = kind.routes.iter().map(|route| self.route(route)).collect();
        json!({ "name": kind.name, "property": kind.property, "key": self.shape(kind.key), "hasCompoundKey": kind.has_compound_key, "routes": routes })
    }

    fn route(&mut self, route: &Route<'_>) -> Value {
        let mode = match route.mode {
            Mode::Call(_) => "call",
            Mode::View(_) => "view",
            Mode::Stream(_) => "stream",
            Mode::Broadcast(_) => "broadcast",
        };
        let mut verb = "GET";
        let mut timeout = self.api.timeout;
        let mut input = self.fields(&Fields::default());
        let mut error = None;
        let output = match route.mode {
            Mode::Broadcast(item) => item,
            Mode::Call(operation) | Mode::View(operation) | Mode::Stream(operation) => {
                if operation.verbs.has_post() {
                    verb = "POST";
                }
                timeout = operation.timeout.unwrap_or(timeout);
                self.direction = Direction::Input;
                input = match &operation.input {
                    Input::Arguments(arguments) => self.fields(arguments),
                    #[cfg(feature = "saga")]
                    Input::Value(shape) => self.shape(shape),
                };
                self.direction = Direction::Output;
                error = operation.error.as_ref().map(|error| self.shape(error));
                operation.output.shape()
            }
        };
        self.direction = Direction::Output;
        json!({
            "method": route.method,
            "property": route.property,
            "docs": route.docs,
            "mode": mode,
            "verb": verb,
            "repeat": repeat(route.mode),
            "timeout": u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX),
            "versions": route.versions.map(ToString::to_string),
            "input": input,
            "output": self.shape(output),
            "error": error,
        })
    }

    fn shape(&mut self, shape: &Shape) -> Value {
        let api = self.api;
        match shape {
            Shape::Unit => json!("unit"),
            Shape::Bool => json!("boolean"),
            Shape::Integer(integer) if integer.is_wide() => json!("bigint"),
            Shape::Integer(_) | Shape::F32 | Shape::F64 => json!("number"),
            Shape::Char => json!("char"),
            Shape::Text(format) => json!(format.unwrap_or("string")),
            Shape::Uuid => json!("uuid"),
            Shape::Duration => json!("duration"),
            Shape::Time => json!("date-time"),
            Shape::Bytes => json!("bytes"),
            Shape::Json | Shape::Opaque => json!("json"),
            Shape::Option(inner) if api.shapes.is_nullable(inner) => {
                json!({ "option": { "variants": [{ "name": "Some", "shape": self.shape(inner) }] } })
            }
            Shape::Option(inner) => json!({ "option": self.shape(inner) }),
            Shape::List(item, length) => json!({ "list": self.shape(item), "length": length }),
            Shape::Tuple(parts) => self.tuple(parts.iter()),
            Shape::Map(key, item) => {
                let form = api.shapes.map_form(key, self.direction);
                let key = if form == MapForm::SerdeKeys {
                    json!("string")
                } else {
                    self.shape(key)
                };
                json!({ "key": key, "value": self.shape(item), "isObject": form != MapForm::Pairs })
            }
            Shape::Message(index) => Value::from(self.message(*index)),
        }
    }

    fn tuple<'s>(&mut self, parts: impl Iterator<Item = &'s Shape>) -> Value {
        let parts: Vec<_> = parts.map(|part| self.shape(part)).collect();
        json!({ "tuple": parts })
    }

    fn fields(&mut self, fields: &Fields) -> Value {
        if let Some(only) = fields.newtype() {
            return self.shape(&only.shape);
        }
        if fields.is_tuple() {
            return self.tuple(fields.0.iter().map(|field| &field.shape));
        }
        let members = fields.0.iter().map(|field| {
            let shape = self.shape(&field.shape);
            json!({ "name": field.name, "shape": shape })
        });
        json!({ "fields": members.collect::<Vec<_>>() })
    }

    fn variant(&mut self, variant: &Variant) -> Value {
        if variant.fields.0.is_empty() {
            return json!({ "name": variant.name });
        }
        json!({ "name": variant.name, "shape": self.fields(&variant.fields) })
    }

    fn message(&mut self, index: usize) -> usize {
        let shapes = &self.api.shapes;
        let shape = Shape::Message(index);
        let form = MessageForm {
            index,
            direction: has_one_serde_impl(shapes, &shape).then_some(self.direction),
        };
        if let Some(position) = self.positions.get(&form) {
            return *position;
        }
        // The position is taken first, because the message may contain itself.
        let position = self.messages.len();
        self.positions.insert(form, position);
        self.messages.push(Value::Null);
        let body = match &shapes.message(index).body {
            _ if let Some(ty) = shapes.serde_type(&shape, self.direction) => {
                serde_types::entry(SerdeType(ty))
            }
            Body::Struct(fields) => self.fields(fields),
            Body::Enum(variants) => {
                let members = variants.iter().map(|variant| self.variant(variant));
                json!({ "variants": members.collect::<Vec<_>>() })
            }
        };
        if let Some(slot) = self.messages.get_mut(position) {
            *slot = body;
        }
        position
    }
}

/// Returns `true` if serde converts a message at any depth in only one direction.
fn has_one_serde_impl(shapes: &Shapes, root: &Shape) -> bool {
    let mut found = false;
    shapes.walk(vec![root], &mut |shape| {
        let [reads, writes] = Direction::BOTH.map(|it| shapes.serde_type(shape, it).is_some());
        found |= reads != writes;
        true
    });
    found
}
