//! Reads arguments from a query. Other parameters are ignored, because they may be for a middleware.

use axum::extract::Query;
use axum::http::Uri;
use serde_json::{Map, Value, json};

use super::problem::Problem;
use super::request::parse_json;
use crate::wire::api::{Field, Fields, Shape, Shapes};

/// Returns the shape of a query parameter that is present. `None` is written by leaving it out.
pub(super) fn parameter_shape<'a>(shapes: &Shapes, shape: &'a Shape) -> &'a Shape {
    match shape {
        Shape::Option(inner) if !shapes.is_nullable(inner) => inner,
        shape => shape,
    }
}

fn parameters(uri: &Uri) -> Result<Vec<(String, String)>, Problem> {
    let Query(pairs) =
        Query::try_from_uri(uri).map_err(|_| Problem::invalid("", "the query is malformed"))?;
    Ok(pairs)
}

/// Reads the arguments of a `GET`.
pub(super) fn parse(shapes: &Shapes, arguments: &Fields, uri: &Uri) -> Result<Value, Problem> {
    let parameters = parameters(uri)?;
    let mut given = Map::new();
    for argument in &arguments.0 {
        let name = argument.name.as_str();
        let own = parameters.iter().filter(|(other, _)| other == name);
        let texts: Vec<_> = own.map(|(_, text)| text.as_str()).collect();
        let shape = shapes.resolve(parameter_shape(shapes, &argument.shape));
        let value = match (shape, texts.as_slice()) {
            // Generated clients send nothing for an empty list.
            (Shape::List(_, None), []) if !argument.is_optional() => Value::Array(Vec::new()),
            (_, []) => continue,
            (Shape::List(item, _), texts) => match whole_list(shapes, shape, texts) {
                Some(list) => list,
                None => {
                    let items = texts
                        .iter()
                        .map(|text| parse_value(shapes, item, name, text));
                    Value::Array(items.collect::<Result<_, _>>()?)
                }
            },
            (_, [text]) => parse_value(shapes, shape, name, text)?,
            _ => return Err(Problem::invalid(name, "the parameter is repeated")),
        };
        given.insert(name.to_owned(), value);
    }
    Ok(Value::Object(given))
}

/// Strings are unquoted, and everything else is JSON.
fn parse_value(shapes: &Shapes, shape: &Shape, name: &str, text: &str) -> Result<Value, Problem> {
    if shapes.is_string(shape) {
        return Ok(text.into());
    }
    parse_json(name, text.as_bytes())
}

/// Reads a list that is written as one JSON array. The types must match too, because a single element
/// can also look like an array.
fn whole_list(shapes: &Shapes, shape: &Shape, texts: &[&str]) -> Option<Value> {
    let [text] = texts else { return None };
    let list = parse_json("", text.as_bytes()).ok()?;
    let fields = Fields(vec![Field::new("list", shape.clone())]);
    shapes
        .parse_arguments(&fields, &json!({ "list": list }))
        .ok()?;
    Some(list)
}

/// Refuses a `POST` whose query has an argument that would be dropped. It may repeat one of the body.
pub(super) fn check_unused(arguments: &Fields, uri: &Uri, body: &Value) -> Result<(), Problem> {
    for (name, text) in parameters(uri)? {
        let is_same = |value: &Value| {
            value.as_str() == Some(text.as_str())
                || parse_json("", text.as_bytes()).is_ok_and(|parsed| parsed == *value)
        };
        let is_argument = arguments.0.iter().any(|argument| argument.name == name);
        if is_argument && !body.get(&name).is_some_and(is_same) {
            let reason = "a POST takes its arguments in the JSON body, not in the query";
            return Err(Problem::invalid(&name, reason));
        }
    }
    Ok(())
}
