//! JSON Schemas for JSON types. They state the ranges that the server checks.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Object;
use crate::wire::json::{
    Direction, Float, Integer, JsonType, MapForm, NamedType, OtherProperties, Property,
    SAFE_INTEGER, Shapes, VariantType,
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
    names: BTreeMap<(NamedType, Direction), String>,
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
            components: Object::from_iter([(PROBLEM.to_owned(), problem)]),
        }
    }

    pub(super) fn finish(self) -> Object {
        self.components
    }

    pub(super) fn of(&mut self, ty: &JsonType, direction: Direction) -> Value {
        let mut inner = |ty: &JsonType| self.of(ty, direction);
        match ty {
            JsonType::Unknown => json!({}),
            JsonType::Null => json!({ "type": "null" }),
            JsonType::Bool => json!({ "type": "boolean" }),
            JsonType::Integer(integer) => unquoted_integer(*integer),
            JsonType::QuotedInteger(integer) => quoted_integer(*integer, direction),
            JsonType::Float(kind) => float(*kind, direction),
            JsonType::Text(format) => text(*format),
            JsonType::Char => json!({ "type": "string", "minLength": 1, "maxLength": 1 }),
            JsonType::Duration => {
                let seconds = one_to(u64::MAX.into());
                let pattern = format!(r"^(0|{seconds})(\.[0-9]{{1,9}})?s$");
                json!({ "type": "string", "pattern": pattern })
            }
            JsonType::Time => {
                let from_1970 = "^(19[7-9]|[2-9][0-9]{2})[0-9]-";
                json!({ "type": "string", "format": "date-time", "pattern": from_1970 })
            }
            JsonType::Bytes => {
                json!({ "type": "string", "format": "byte", "contentEncoding": "base64" })
            }
            JsonType::Constant(text) => one_of_strings(&[text]),
            JsonType::Optional(some) => or_null(inner(some)),
            JsonType::MarkedOptional {
                is_marker_optional: true,
                ..
            } if direction == Direction::Input => json!({}),
            JsonType::MarkedOptional { some, .. } => or_null(tagged("Some", inner(some))),
            JsonType::List(item, length) => list(inner(item), *length),
            JsonType::Tuple(parts) => tuple(parts.iter().map(inner).collect()),
            JsonType::Dictionary(item) => {
                json!({ "type": "object", "additionalProperties": inner(item) })
            }
            JsonType::Map { key, item, form } => {
                let names = match form {
                    MapForm::Pairs => return list(tuple(vec![inner(key), inner(item)]), None),
                    MapForm::StringKeys => inner(key),
                    MapForm::IntegerKeys(integer) => integer_text(*integer),
                    MapForm::SerdeKeys => text(None),
                };
                json!({ "type": "object", "propertyNames": names, "additionalProperties": inner(item) })
            }
            JsonType::Object { properties, others } => self.object(properties, *others, direction),
            JsonType::Variants { owner, variants } => self.variants(owner, variants, direction),
            JsonType::AnyOf(forms) => match forms
                .iter()
                .map(JsonType::constant)
                .collect::<Option<Vec<_>>>()
            {
                Some(names) => one_of_strings(&names),
                None => json!({ "anyOf": Vec::from_iter(forms.iter().map(inner)) }),
            },
            JsonType::AllOf(parts) => json!({ "allOf": Vec::from_iter(parts.iter().map(inner)) }),
            JsonType::Named(named) => reference(&self.component(*named, direction)),
        }
    }

    fn object(
        &mut self,
        properties: &[Property],
        others: OtherProperties,
        direction: Direction,
    ) -> Value {
        let required = properties.iter().filter(|property| !property.is_optional);
        let required = Vec::from_iter(required.map(|property| &property.name));
        let entry = |it: &Property| {
            (
                it.name.clone(),
                described(self.of(&it.ty, direction), it.docs),
            )
        };
        let properties: Object = properties.iter().map(entry).collect();
        let allows_others = match others {
            OtherProperties::Allowed => true,
            OtherProperties::Refused => false,
            OtherProperties::OfLaterVersions => direction == Direction::Output,
        };
        json!({ "type": "object", "properties": properties, "required": required, "additionalProperties": allows_others })
    }

    /// Returns the name of a message's schema, and adds the schema if it is new.
    fn component(&mut self, named: NamedType, direction: Direction) -> String {
        if let Some(name) = self.names.get(&(named, direction)) {
            return name.clone();
        }
        let definition = self.shapes.define(named, direction);
        // The name is taken first, because the message may contain itself.
        let name = self.reserve(&definition.name, direction);
        self.names.insert((named, direction), name.clone());
        let schema = described(self.of(&definition.ty, direction), definition.docs);
        self.components.insert(name.clone(), schema);
        name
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

    fn variants(&mut self, owner: &str, variants: &[VariantType], direction: Direction) -> Value {
        if variants.iter().all(|variant| variant.content.is_none()) {
            let names: Vec<_> = variants.iter().map(|variant| &variant.name).collect();
            let docs: Vec<_> = variants.iter().map(|variant| variant.docs).collect();
            return json!({ "type": "string", "enum": names, "x-enum-descriptions": docs });
        }
        let forms = variants.iter().map(|variant| {
            let Some(ty) = &variant.content else {
                return described(one_of_strings(&[&variant.name]), variant.docs);
            };
            let name = format!("{owner}{}", variant.name);
            let mut content = self.of(ty, direction);
            if matches!(ty, JsonType::Object { .. }) {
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

fn one_of_strings(texts: &[&str]) -> Value {
    json!({ "type": "string", "enum": texts })
}

fn or_null(some: Value) -> Value {
    json!({ "anyOf": [some, { "type": "null" }] })
}

pub(super) fn list(items: Value, length: Option<usize>) -> Value {
    match length {
        Some(length) => {
            json!({ "type": "array", "items": items, "minItems": length, "maxItems": length })
        }
        None => json!({ "type": "array", "items": items }),
    }
}

fn tuple(parts: Vec<Value>) -> Value {
    match parts.len() {
        0 => json!({ "type": "array", "maxItems": 0 }),
        length => {
            json!({ "type": "array", "prefixItems": parts, "minItems": length, "maxItems": length })
        }
    }
}

fn unquoted_integer(integer: Integer) -> Value {
    if !integer.is_wide() {
        integer_number(integer)
    } else if integer.below == 0 {
        json!({ "type": "integer", "minimum": u8::from(integer.is_nonzero) })
    } else {
        json!({ "type": "integer" })
    }
}

fn quoted_integer(integer: Integer, direction: Direction) -> Value {
    match direction {
        Direction::Input => json!({ "anyOf": [integer_text(integer), integer_number(integer)] }),
        Direction::Output if integer.below > 0 => {
            json!({ "type": "string", "pattern": "^-?[0-9]+$" })
        }
        Direction::Output => json!({ "type": "string", "pattern": "^[0-9]+$" }),
    }
}

fn float(kind: Float, direction: Direction) -> Value {
    match (kind, direction) {
        (Float::Single, Direction::Input) => {
            json!({ "type": "number", "exclusiveMinimum": -F32_OVERFLOW, "exclusiveMaximum": F32_OVERFLOW })
        }
        (Float::Double, Direction::Input) => json!({ "type": "number", "format": "double" }),
        (Float::Single | Float::Double, Direction::Output) => {
            json!({ "anyOf": [{ "type": "number" }, one_of_strings(&["NaN", "Infinity", "-Infinity"])] })
        }
        (Float::Serde, Direction::Input) => json!({ "type": "number" }),
        (Float::Serde, Direction::Output) => json!({ "type": ["number", "null"] }),
    }
}

fn text(format: Option<&str>) -> Value {
    let formatted = |format: &str| json!({ "type": "string", "format": format });
    match format {
        None => json!({ "type": "string" }),
        Some("ip") => json!({ "anyOf": [formatted("ipv4"), formatted("ipv6")] }),
        Some("decimal") => {
            let pattern = r"^-?[0-9]{1,29}(\.[0-9]{1,28})?$";
            json!({ "type": "string", "format": "decimal", "pattern": pattern, "examples": ["-12.50"] })
        }
        Some(format) => match example(format) {
            Some(text) => json!({ "type": "string", "format": format, "examples": [text] }),
            None => formatted(format),
        },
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

fn integer_number(integer: Integer) -> Value {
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
