//! A validator for the part of JSON Schema that akt writes. It fails on any other keyword.

use serde_json::Value;

pub fn is_valid(document: &Value, schema: &Value, value: &Value) -> bool {
    let keywords = schema.as_object().expect("a schema is an object");
    let valid = |schema: &Value, value: &Value| is_valid(document, schema, value);
    keywords.iter().all(|(keyword, argument)| {
        let list = argument.as_array().map_or(&[][..], Vec::as_slice);
        let items = value.as_array();
        let object = value.as_object();
        let bound = argument.as_f64();
        let count = items.map(|items| items.len() as f64);
        match keyword.as_str() {
            "description" | "format" => true,
            "$ref" => {
                let pointer = argument.as_str().unwrap().trim_start_matches('#');
                valid(document.pointer(pointer).unwrap(), value)
            }
            "type" => has_type(value, argument) || list.iter().any(|name| has_type(value, name)),
            "enum" => list.contains(value),
            "anyOf" => list.iter().any(|schema| valid(schema, value)),
            "allOf" => list.iter().all(|schema| valid(schema, value)),
            "oneOf" => list.iter().filter(|schema| valid(schema, value)).count() == 1,
            "minimum" => !value.is_number() || value.as_f64() >= bound,
            "maximum" => !value.is_number() || value.as_f64() <= bound,
            "minItems" => count.is_none() || count >= bound,
            "maxItems" => count.is_none() || count <= bound,
            "items" => items.is_none_or(|items| items.iter().all(|item| valid(argument, item))),
            "prefixItems" => items.is_none_or(|items| {
                let mut pairs = list.iter().zip(items);
                pairs.all(|(schema, item)| valid(schema, item))
            }),
            "required" => object.is_none_or(|object| {
                let mut names = list.iter().map(|name| name.as_str().unwrap());
                names.all(|name| object.contains_key(name))
            }),
            "propertyNames" => object.is_none_or(|object| {
                let mut names = object.keys();
                names.all(|name| valid(argument, &name.as_str().into()))
            }),
            "properties" => object.is_none_or(|object| {
                let mut entries = object.iter();
                entries.all(|(name, item)| argument.get(name).is_none_or(|it| valid(it, item)))
            }),
            "additionalProperties" => object.is_none_or(|object| {
                let entries = object.iter();
                let mut others =
                    entries.filter(|(name, _)| schema["properties"].get(name).is_none());
                others.all(|(_, item)| argument.as_bool().unwrap_or_else(|| valid(argument, item)))
            }),
            other => panic!("the validator does not know `{other}`"),
        }
    })
}

fn has_type(value: &Value, name: &Value) -> bool {
    match name.as_str() {
        Some("null") => value.is_null(),
        Some("boolean") => value.is_boolean(),
        Some("string") => value.is_string(),
        Some("number") => value.is_number(),
        Some("integer") => value.as_f64().is_some_and(|number| number.fract() == 0.0),
        Some("array") => value.is_array(),
        Some("object") => value.is_object(),
        _ => false,
    }
}
