//! JSON Schemas for shapes. They state the ranges that the server checks.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{Object, serde_schema};
use crate::wire::json::{
    Body, Direction, Field, Fields, Integer, NamedType, SAFE_INTEGER, Shape, Shapes, Variant,
};

const PROBLEM: &str = "Problem";
/// The lowest number that rounds to an infinite `f32`.
const F32_OVERFLOW: f64 = 3.402_823_567_797_336_6e38;

/// Collects the named schemas of a document.
///
/// A message has a schema for each direction. A request may omit a field or write a 64-bit integer as
/// a number, and a response may have fields that a later version adds.
pub(super) struct Schemas<'a> {
    shapes: &'a Shapes,
    names: BTreeMap<(usize, Direction), String>,
    /// The schemas of the messages that serde converts, by Rust name.
    serde_names: BTreeMap<(&'static str, Direction), String>,
    components: Object,
}

impl<'a> Schemas<'a> {
    pub(super) fn new(shapes: &'a Shapes) -> Self {
        let problem = json!({
            "description": "An error, as in RFC 9457.",
            "type": "object",
            "required": ["type", "title", "status"],
            "properties": {
                "type": { "type": "string", "description": "The kind of problem, such as `urn:akt:invalid-input`." },
                "title": { "type": "string" },
                "status": { "type": "integer" },
                "detail": { "type": "string" },
                "field": { "type": "string", "description": "The invalid input, such as `order.items[0].count`." },
            },
        });
        Self {
            shapes,
            names: BTreeMap::new(),
            serde_names: BTreeMap::new(),
            components: Object::from_iter([(PROBLEM.to_owned(), problem)]),
        }
    }

    pub(super) fn finish(self) -> Object {
        self.components
    }

    pub(super) fn of(&mut self, shape: &Shape, direction: Direction) -> Value {
        match shape {
            Shape::Option(inner) => {
                let mut some = self.of(inner, direction);
                if self.shapes.is_nullable(inner) {
                    some = tagged("Some", some);
                }
                if direction == Direction::Input
                    && matches!(self.shapes.resolve(inner), Shape::Json)
                {
                    // The marker is optional here, so any value is valid.
                    return json!({});
                }
                json!({ "anyOf": [some, { "type": "null" }] })
            }
            Shape::List(item, None) => {
                json!({ "type": "array", "items": self.of(item, direction) })
            }
            Shape::List(item, Some(length)) => {
                let items = self.of(item, direction);
                json!({ "type": "array", "items": items, "minItems": length, "maxItems": length })
            }
            Shape::Tuple(parts) => self.tuple(parts.iter(), direction),
            Shape::Map(key, item) if self.shapes.is_object_key(key) => {
                let names = match self.shapes.resolve(key) {
                    _ if self.shapes.follows_serde(key, direction) => json!({ "type": "string" }),
                    Shape::Integer(integer) => integer_text(*integer),
                    _ => self.of(key, direction),
                };
                json!({ "type": "object", "propertyNames": names, "additionalProperties": self.of(item, direction) })
            }
            Shape::Map(key, item) => {
                let pair = self.tuple([&**key, &**item].into_iter(), direction);
                json!({ "type": "array", "items": pair })
            }
            Shape::Message(_) if let Some(ty) = self.shapes.serde_type(shape, direction) => {
                self.serde_reference(NamedType(ty), direction)
            }
            Shape::Message(index) => reference(&self.component(*index, direction)),
            other => scalar(other, direction),
        }
    }

    fn tuple<'s>(&mut self, parts: impl Iterator<Item = &'s Shape>, direction: Direction) -> Value {
        let parts: Vec<_> = parts.map(|part| self.of(part, direction)).collect();
        let length = parts.len();
        json!({ "type": "array", "prefixItems": parts, "minItems": length, "maxItems": length })
    }

    pub(super) fn fields(&mut self, fields: &Fields, direction: Direction) -> Value {
        if let Some(only) = fields.newtype() {
            return self.of(&only.shape, direction);
        }
        if fields.is_tuple() {
            return self.tuple(fields.0.iter().map(|field| &field.shape), direction);
        }
        let is_input = direction == Direction::Input;
        let required = fields
            .0
            .iter()
            .filter(|field| !is_input || !field.is_optional());
        let required: Vec<_> = required.map(|field| &field.name).collect();
        let mut property = |field: &Field| described(self.of(&field.shape, direction), field.docs);
        let properties = fields
            .0
            .iter()
            .map(|field| (field.name.clone(), property(field)));
        let properties: Object = properties.collect();
        json!({ "type": "object", "properties": properties, "required": required, "additionalProperties": !is_input })
    }

    /// Returns the name of a message's schema, and adds the schema if it is new.
    fn component(&mut self, index: usize, direction: Direction) -> String {
        if let Some(name) = self.names.get(&(index, direction)) {
            return name.clone();
        }
        let message = self.shapes.message(index);
        let short = message.name.rsplit('.').next().unwrap_or_default();
        // The name is taken first, because the message may contain itself.
        let name = self.reserve(short, direction);
        self.names.insert((index, direction), name.clone());
        let schema = match &message.body {
            Body::Struct(fields) => self.fields(fields, direction),
            Body::Enum(variants) => self.variants(short, variants, direction),
        };
        self.components
            .insert(name.clone(), described(schema, message.docs));
        name
    }

    /// Refers to the schema of a message that serde converts, and adds the schema if it is new.
    pub(super) fn serde_reference(&mut self, message: NamedType, direction: Direction) -> Value {
        let key = (message.rust_name(), direction);
        if let Some(name) = self.serde_names.get(&key) {
            return reference(name);
        }
        let wire_name = message.wire_name();
        let name = self.reserve(wire_name.rsplit('.').next().unwrap_or_default(), direction);
        self.serde_names.insert(key, name.clone());
        let schema = serde_schema::of(self, &message.describe(direction), direction);
        self.components
            .insert(name.clone(), described(schema, message.docs()));
        reference(&name)
    }

    /// Takes a name that no other schema has.
    fn reserve(&mut self, wanted: &str, direction: Direction) -> String {
        let mut base = wanted.replace(|char: char| !char.is_ascii_alphanumeric(), "_");
        if direction == Direction::Input {
            base.push_str("Input");
        }
        let numbered = (2_usize..).map(|number| format!("{base}{number}"));
        let mut candidates = std::iter::once(base.clone()).chain(numbered);
        let name = candidates.find(|name| !self.components.contains_key(name));
        let name = name.unwrap_or_default();
        self.components.insert(name.clone(), Value::Null);
        name
    }

    /// Adds a schema as a component, so that a generated client has a type with that name.
    fn named(&mut self, wanted: &str, direction: Direction, schema: Value) -> Value {
        let name = self.reserve(wanted, direction);
        let reference = reference(&name);
        self.components.insert(name, schema);
        reference
    }

    fn variants(&mut self, owner: &str, variants: &[Variant], direction: Direction) -> Value {
        if variants.iter().all(|variant| variant.fields.0.is_empty()) {
            let names: Vec<_> = variants.iter().map(|variant| &variant.name).collect();
            let docs: Vec<_> = variants.iter().map(|variant| variant.docs).collect();
            return json!({ "type": "string", "enum": names, "x-enum-descriptions": docs });
        }
        let forms = variants.iter().map(|variant| {
            if variant.fields.0.is_empty() {
                return described(
                    json!({ "type": "string", "enum": [variant.name] }),
                    variant.docs,
                );
            }
            let name = format!("{owner}{}", variant.name);
            let mut content = self.fields(&variant.fields, direction);
            if !variant.fields.is_tuple() {
                content = self.named(&format!("{name}Fields"), direction, content);
            }
            let form = described(tagged(&variant.name, content), variant.docs);
            self.named(&name, direction, form)
        });
        json!({ "oneOf": forms.collect::<Vec<_>>() })
    }
}

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

pub(super) fn problem_reference() -> Value {
    reference(PROBLEM)
}

pub(super) fn described(mut schema: Value, docs: &str) -> Value {
    if let Some(schema) = schema.as_object_mut().filter(|_| !docs.is_empty()) {
        schema.insert("description".to_owned(), docs.into());
    }
    schema
}

/// Returns the schema of an object with one property.
fn tagged(name: &str, content: Value) -> Value {
    json!({ "type": "object", "properties": { name: content }, "required": [name], "additionalProperties": false })
}

fn scalar(shape: &Shape, direction: Direction) -> Value {
    let formatted = |format: &str| json!({ "type": "string", "format": format });
    match shape {
        Shape::Unit => json!({ "type": "null" }),
        Shape::Bool => json!({ "type": "boolean" }),
        Shape::Integer(integer) if !integer.is_wide() => integer_number(*integer),
        Shape::Integer(integer) if direction == Direction::Input => {
            json!({ "anyOf": [integer_text(*integer), integer_number(*integer)] })
        }
        Shape::Integer(integer) => {
            let pattern = if integer.below > 0 {
                "^-?[0-9]+$"
            } else {
                "^[0-9]+$"
            };
            json!({ "type": "string", "pattern": pattern })
        }
        Shape::F32 | Shape::F64 if direction == Direction::Output => {
            json!({ "anyOf": [{ "type": "number" }, { "type": "string", "enum": ["NaN", "Infinity", "-Infinity"] }] })
        }
        Shape::F32 => {
            json!({ "type": "number", "exclusiveMinimum": -F32_OVERFLOW, "exclusiveMaximum": F32_OVERFLOW })
        }
        Shape::F64 => json!({ "type": "number", "format": "double" }),
        Shape::Char => json!({ "type": "string", "minLength": 1, "maxLength": 1 }),
        Shape::Text(None) => json!({ "type": "string" }),
        Shape::Text(Some("ip")) => json!({ "anyOf": [formatted("ipv4"), formatted("ipv6")] }),
        Shape::Text(Some("decimal")) => {
            let pattern = r"^-?[0-9]{1,29}(\.[0-9]{1,28})?$";
            json!({ "type": "string", "format": "decimal", "pattern": pattern, "examples": ["-12.50"] })
        }
        Shape::Text(Some(format)) => match example(format) {
            Some(text) => json!({ "type": "string", "format": format, "examples": [text] }),
            None => formatted(format),
        },
        Shape::Uuid => formatted("uuid"),
        Shape::Time => {
            let from_1970 = "^(19[7-9]|[2-9][0-9]{2})[0-9]-";
            json!({ "type": "string", "format": "date-time", "pattern": from_1970 })
        }
        Shape::Duration => {
            let seconds = one_to(u64::MAX.into());
            let pattern = format!(r"^(0|{seconds})(\.[0-9]{{1,9}})?s$");
            json!({ "type": "string", "pattern": pattern })
        }
        Shape::Bytes => json!({ "type": "string", "format": "byte", "contentEncoding": "base64" }),
        _ => json!({}),
    }
}

/// Returns an example of a format that JSON Schema does not define.
fn example(format: &str) -> Option<&'static str> {
    Some(match format {
        "time-local" => "12:00:00",
        "date-time-local" => "2030-01-31T12:00:00",
        "date-time-zoned" => "2030-01-31T12:00:00+01:00[Europe/Paris]",
        _ => return None,
    })
}

pub(super) fn integer_number(integer: Integer) -> Value {
    let safe =
        |magnitude: u128| i64::try_from(magnitude.min(SAFE_INTEGER.into())).unwrap_or_default();
    let maximum = safe(integer.max);
    let minimum = -safe(integer.below);
    match (integer.is_nonzero, minimum) {
        (false, _) => json!({ "type": "integer", "minimum": minimum, "maximum": maximum }),
        (true, 0) => json!({ "type": "integer", "minimum": 1, "maximum": maximum }),
        (true, _) => {
            json!({ "type": "integer", "minimum": minimum, "maximum": maximum, "not": { "const": 0 } })
        }
    }
}

/// Returns the schema of an integer's digits in a string. The pattern states the type's range.
pub(super) fn integer_text(integer: Integer) -> Value {
    let mut forms = vec![one_to(integer.max)];
    if !integer.is_nonzero {
        forms.insert(0, "0".to_owned());
    }
    if integer.below > 0 {
        forms.push(format!("-({})", one_to(integer.below)));
    }
    json!({ "type": "string", "pattern": format!("^({})$", forms.join("|")) })
}

/// Returns regular expression alternatives for the numbers from 1 to `max`, which has several digits.
fn one_to(max: u128) -> String {
    let digits = max.to_string();
    let mut forms = vec![format!(
        "[1-9][0-9]{{0,{}}}",
        digits.len().saturating_sub(2)
    )];
    // A number of the same length is lower if it first differs in a lower digit.
    for (index, digit) in digits.bytes().enumerate() {
        let lowest = if index == 0 { b'1' } else { b'0' };
        if digit > lowest {
            let same = digits.get(..index).unwrap_or_default();
            let lower = format!("[{}-{}]", char::from(lowest), char::from(digit - 1));
            forms.push(format!(
                "{same}{lower}[0-9]{{{}}}",
                digits.len() - index - 1
            ));
        }
    }
    forms.push(digits);
    forms.join("|")
}

#[cfg(test)]
mod tests {
    #[test]
    fn pattern_states_the_range() {
        let expected = "[1-9][0-9]{0,1}|[1-1][0-9]{2}|2[0-4][0-9]{1}|25[0-4][0-9]{0}|255";
        assert_eq!(super::one_to(255), expected);
    }
}
