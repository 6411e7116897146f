//! What the client knows about the messages that serde converts. It passes their JSON on unchanged.

use serde_json::{Value, json};

use super::declarations::block;
use super::names::{documented, property, quoted};
use crate::wire::json::{Direction, JsonType, NamedType, Property, Shape, Shapes};
use crate::wire::stable_id;

/// The depth at which an example stops, since a message may contain itself.
const EXAMPLE_DEPTH: usize = 6;

/// Returns the TypeScript type. `refer` returns that of another message.
pub(super) fn write(ty: &JsonType, refer: &mut dyn FnMut(NamedType) -> String) -> String {
    let mut join = |parts: &[JsonType], separator: &str| {
        Vec::from_iter(parts.iter().map(|part| write(part, refer))).join(separator)
    };
    match ty {
        JsonType::Unknown => "unknown".to_owned(),
        JsonType::Null => "null".to_owned(),
        JsonType::Bool => "boolean".to_owned(),
        JsonType::Integer(_) | JsonType::Number => "number".to_owned(),
        JsonType::Text(_) => "string".to_owned(),
        JsonType::Constant(text) => quoted(text),
        JsonType::Tuple(parts) => format!("[{}]", join(parts, ", ")),
        JsonType::AnyOf(forms) => join(forms, " | "),
        // The parts are objects and references, so none needs parentheses.
        JsonType::AllOf(parts) => join(parts, " & "),
        JsonType::Optional(some) => format!("{} | null", write(some, refer)),
        JsonType::List(item, _) if matches!(**item, JsonType::Optional(_) | JsonType::AnyOf(_)) => {
            format!("({})[]", write(item, refer))
        }
        JsonType::List(item, _) => format!("{}[]", write(item, refer)),
        JsonType::Map(item) => format!("{{ [key: string]: {} }}", write(item, refer)),
        JsonType::Object { properties, .. } if properties.is_empty() => "object".to_owned(),
        JsonType::Object { properties, .. } => {
            let member = |it: &Property| {
                let mark = if it.is_optional { "?" } else { "" };
                let ty = write(&it.ty, refer);
                documented(it.docs, &format!("{}{mark}: {ty};", property(&it.name)))
            };
            block(&Vec::from_iter(properties.iter().map(member)))
        }
        JsonType::Named(message) => refer(*message),
    }
}

/// Returns `true` for the key of an object that serde converts. The client gets it as a string.
pub(super) fn is_quoted_key(shapes: &Shapes, key: &Shape, direction: Direction) -> bool {
    shapes.is_object_key(key) && shapes.follows_serde(key, direction)
}

/// Returns the message's entry in the client's table.
pub(super) fn entry(message: NamedType) -> Value {
    json!({
        "example": example(&JsonType::Named(message), 0),
        // The client does not read this. It makes the API's fingerprint change with the type.
        "signature": stable_id(&message.signature()).to_string(),
    })
}

/// Returns a value that the explorer offers as a request.
fn example(ty: &JsonType, depth: usize) -> Value {
    let inner = |ty: &JsonType| example(ty, depth);
    match ty {
        JsonType::Bool => false.into(),
        JsonType::Integer(_) | JsonType::Number => 1.into(),
        JsonType::Text(_) => "text".into(),
        JsonType::Constant(text) => text.as_str().into(),
        JsonType::List(item, Some(length)) => vec![inner(item); *length].into(),
        JsonType::List(_, None) => json!([]),
        JsonType::Tuple(parts) => parts.iter().map(inner).collect(),
        JsonType::Map(_) => json!({}),
        JsonType::Object { properties, .. } => {
            let entries = properties.iter().map(|it| (&it.name, inner(&it.ty)));
            entries.collect()
        }
        JsonType::AnyOf(forms) => forms.first().map(inner).unwrap_or_default(),
        JsonType::AllOf(parts) => {
            let objects = parts
                .iter()
                .filter_map(|part| inner(part).as_object().cloned());
            objects.flatten().collect()
        }
        JsonType::Named(message) if depth < EXAMPLE_DEPTH => {
            example(&message.describe(Direction::Input), depth + 1)
        }
        JsonType::Unknown | JsonType::Null | JsonType::Optional(_) | JsonType::Named(_) => {
            Value::Null
        }
    }
}
