//! JSON Schemas for the messages that serde converts.

use serde_json::{Value, json};

use super::Object;
use super::schema::{Schemas, described, integer_number};
use crate::wire::WireType;
use crate::wire::json::{Direction, JsonType, NamedType};

/// Bounds the search through newtypes, which can contain themselves.
const NEWTYPE_DEPTH: usize = 16;

pub(super) fn of(schemas: &mut Schemas<'_>, ty: &JsonType, direction: Direction) -> Value {
    let mut inner = |ty: &JsonType| of(schemas, ty, direction);
    match ty {
        JsonType::Unknown => json!({}),
        JsonType::Null => json!({ "type": "null" }),
        JsonType::Bool => json!({ "type": "boolean" }),
        JsonType::Integer(integer) if !integer.is_wide() => integer_number(*integer),
        JsonType::Integer(integer) if integer.below == 0 => {
            json!({ "type": "integer", "minimum": u8::from(integer.is_nonzero) })
        }
        JsonType::Integer(_) => json!({ "type": "integer" }),
        JsonType::Number if direction == Direction::Output => json!({ "type": ["number", "null"] }),
        JsonType::Number => json!({ "type": "number" }),
        JsonType::Text(None) => json!({ "type": "string" }),
        JsonType::Text(Some(format)) => json!({ "type": "string", "format": format }),
        JsonType::Constant(text) => json!({ "type": "string", "enum": [text] }),
        JsonType::Optional(some) => json!({ "anyOf": [inner(some), { "type": "null" }] }),
        JsonType::List(item, None) => json!({ "type": "array", "items": inner(item) }),
        JsonType::List(item, Some(length)) => {
            json!({ "type": "array", "items": inner(item), "minItems": length, "maxItems": length })
        }
        JsonType::Tuple(parts) if parts.is_empty() => json!({ "type": "array", "maxItems": 0 }),
        JsonType::Tuple(parts) => {
            let items = Vec::from_iter(parts.iter().map(inner));
            json!({ "type": "array", "prefixItems": items, "minItems": parts.len(), "maxItems": parts.len() })
        }
        JsonType::Map(item) => json!({ "type": "object", "additionalProperties": inner(item) }),
        JsonType::Object {
            properties,
            is_closed,
        } => {
            let required = properties.iter().filter(|property| !property.is_optional);
            let required = Vec::from_iter(required.map(|property| &property.name));
            let properties = properties.iter();
            let properties: Object = properties
                .map(|it| (it.name.clone(), described(inner(&it.ty), it.docs)))
                .collect();
            json!({ "type": "object", "properties": properties, "required": required, "additionalProperties": !is_closed })
        }
        JsonType::AnyOf(forms) => match Option::<Vec<_>>::from_iter(forms.iter().map(constant)) {
            Some(names) => json!({ "type": "string", "enum": names }),
            None => json!({ "anyOf": Vec::from_iter(forms.iter().map(inner)) }),
        },
        JsonType::AllOf(parts) => json!({ "allOf": Vec::from_iter(parts.iter().map(inner)) }),
        JsonType::Named(message) => schemas.serde_reference(*message, direction),
    }
}

fn constant(ty: &JsonType) -> Option<&str> {
    match ty {
        JsonType::Constant(text) => Some(text),
        _ => None,
    }
}

/// Returns `true` if a request writes the message as a string, a number or a boolean.
pub(super) fn is_scalar(message: WireType) -> bool {
    let mut ty = JsonType::Named(NamedType(message));
    for _ in 0..NEWTYPE_DEPTH {
        let JsonType::Named(named) = ty else { break };
        ty = named.describe(Direction::Input);
    }
    match ty {
        JsonType::Bool | JsonType::Integer(_) | JsonType::Number | JsonType::Text(_) => true,
        JsonType::AnyOf(forms) => forms.iter().all(|form| constant(form).is_some()),
        _ => false,
    }
}
