//! What the client knows about the messages that serde converts. It passes their JSON on unchanged.

use serde_json::{Value, json};

use crate::wire::json::{Direction, JsonType, NamedType, SerdeType};
use crate::wire::stable_id;

/// The depth at which an example stops, since a message may contain itself.
const EXAMPLE_DEPTH: usize = 6;

/// Returns the message's entry in the client's table.
pub(super) fn entry(message: SerdeType) -> Value {
    json!({
        "example": example(&JsonType::Named(NamedType::Serde(message)), 0),
        // The client does not read this. It makes the API's fingerprint change with the type.
        "signature": stable_id(&message.signature()).to_string(),
    })
}

/// Returns a value that the explorer offers as a request.
fn example(ty: &JsonType, depth: usize) -> Value {
    let inner = |ty: &JsonType| example(ty, depth);
    match ty {
        JsonType::Bool => false.into(),
        JsonType::Integer(_) | JsonType::Float(_) => 1.into(),
        JsonType::Text(_) => "text".into(),
        JsonType::Constant(text) => text.as_str().into(),
        JsonType::List(item, Some(length)) => vec![inner(item); *length].into(),
        JsonType::List(_, None) => json!([]),
        JsonType::Tuple(parts) => parts.iter().map(inner).collect(),
        JsonType::Dictionary(_) => json!({}),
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
        JsonType::Named(NamedType::Serde(message)) if depth < EXAMPLE_DEPTH => {
            example(&message.describe(Direction::Input), depth + 1)
        }
        _ => Value::Null,
    }
}
