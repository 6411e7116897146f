//! Reads arguments from a query. Other parameters are ignored, because they may be for a middleware.

use axum::extract::Query;
use axum::http::Uri;
use serde_json::Value;

use super::problem::Problem;
use super::request::parse_json;
use crate::wire::json::{Field, Fields, Json, Shape, Shapes};

/// Returns the shape of a query parameter that is present. `None` is written by leaving it out.
pub(super) fn parameter_shape<'a>(shapes: &Shapes, shape: &'a Shape) -> &'a Shape {
    match shape {
        Shape::Option(inner) if !shapes.is_nullable(inner) => inner,
        shape => shape,
    }
}

pub(super) fn parameters(uri: &Uri) -> Result<Vec<(String, String)>, Problem> {
    let Query(pairs) =
        Query::try_from_uri(uri).map_err(|_| Problem::invalid("", "the query is malformed"))?;
    Ok(pairs)
}

pub(super) fn values_of<'a>(parameters: &'a [(String, String)], name: &str) -> Vec<&'a str> {
    let own = parameters.iter().filter(|(other, _)| other == name);
    own.map(|(_, text)| text.as_str()).collect()
}

/// Returns the values under the current and former names of an argument.
fn values_for<'a>(parameters: &'a [(String, String)], argument: &Field) -> Vec<&'a str> {
    let own = parameters
        .iter()
        .filter(|(name, _)| argument.names.contains(name));
    own.map(|(_, text)| text.as_str()).collect()
}

/// Reads the arguments of a `GET`, and returns them as a JSON object.
pub(super) fn parse(shapes: &Shapes, arguments: &Fields, uri: &Uri) -> Result<String, Problem> {
    let parameters = parameters(uri)?;
    let mut given = Vec::new();
    for argument in &arguments.0 {
        let name = argument.name.as_str();
        let texts = values_for(&parameters, argument);
        let shape = shapes.resolve(parameter_shape(shapes, &argument.shape));
        let value = match (shape, texts.as_slice()) {
            // Generated clients send nothing for an empty list.
            (Shape::List(_, None), []) if !argument.is_optional() => "[]".to_owned(),
            (_, []) => continue,
            (Shape::List(item, _), texts) => match whole_list(shapes, shape, texts) {
                Some(list) => list,
                None => {
                    let items = texts
                        .iter()
                        .map(|text| parse_value(shapes, item, name, text));
                    format!("[{}]", items.collect::<Result<Vec<_>, _>>()?.join(","))
                }
            },
            (_, [text]) => parse_value(shapes, shape, name, text)?,
            _ => return Err(Problem::invalid(name, "the parameter is repeated")),
        };
        given.push(format!("{}:{value}", Value::from(name)));
    }
    Ok(format!("{{{}}}", given.join(",")))
}

/// Strings are unquoted, and everything else is JSON.
fn parse_value(shapes: &Shapes, shape: &Shape, name: &str, text: &str) -> Result<String, Problem> {
    if shapes.is_string(shape) {
        return Ok(Value::from(text).to_string());
    }
    parse_json(name, text.as_bytes())?;
    Ok(text.to_owned())
}

/// Reads a list that is written as one JSON array. The types must match too, because a single element
/// can also look like an array.
fn whole_list(shapes: &Shapes, shape: &Shape, texts: &[&str]) -> Option<String> {
    let [text] = texts else { return None };
    parse_json("", text.as_bytes()).ok()?;
    let fields = Fields(vec![Field::new("list", shape.clone())]);
    let arguments = format!(r#"{{"list":{text}}}"#);
    shapes
        .parse_arguments(&fields, Json::new(&arguments))
        .ok()?;
    Some((*text).to_owned())
}

/// Refuses a `POST` whose query has an argument that would be dropped. It may repeat one of the body.
pub(super) fn check_unused(arguments: &Fields, uri: &Uri, body: Json<'_>) -> Result<(), Problem> {
    let parameters = parameters(uri)?;
    for argument in &arguments.0 {
        let name = argument.name.as_str();
        let texts = values_for(&parameters, argument);
        if texts.is_empty() {
            continue;
        }
        let value = body
            .object()
            .and_then(|body| body.values_of(argument).next());
        if !value.is_some_and(|value| all_equal(&texts, value)) {
            let reason = "a POST takes its arguments in the JSON body, not in the query";
            return Err(Problem::invalid(name, reason));
        }
    }
    Ok(())
}

fn all_equal(texts: &[&str], value: Json<'_>) -> bool {
    let unquoted = value.string();
    let json = Some(value.to_string());
    texts.iter().all(|&text| {
        let parsed = parse_json("", text.as_bytes()).ok();
        unquoted.as_deref() == Some(text) || parsed.map(|parsed| parsed.to_string()) == json
    })
}
