//! Reads arguments from a query. Other parameters are ignored, because they may be for a middleware.

use axum::extract::Query;
use axum::http::Uri;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::problem::Problem;
use super::request::parse_json;
use crate::base::limits::JSON_TEXT_DEPTH;
use crate::wire::json::{Direction, Field, Fields, Json, Shape, Shapes};
use crate::wire::nested_json::is_deeper_than;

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
        let parameter = Parameter {
            shapes,
            argument,
            shape: shapes.resolve_for(parameter_shape(shapes, &argument.shape), Direction::Input),
            texts: values_for(&parameters, argument),
        };
        if let Some(value) = parameter.to_json()? {
            given.push(format!("{}:{value}", Value::from(argument.name.as_str())));
        }
    }
    Ok(format!("{{{}}}", given.join(",")))
}

/// How the text of a parameter stands for a value.
#[derive(Clone, Copy)]
enum Spelling {
    /// It is the content of a string.
    Unquoted,
    Json,
}

/// The texts that a query has for one argument.
struct Parameter<'a> {
    shapes: &'a Shapes,
    argument: &'a Field,
    shape: &'a Shape,
    texts: Vec<&'a str>,
}

impl Parameter<'_> {
    /// Strings are unquoted, and everything else is JSON. Returns `None` if the argument is left out.
    fn to_json(&self) -> Result<Option<String>, Problem> {
        let shapes = self.shapes;
        if self.texts.is_empty() {
            // Generated clients send nothing for an empty list.
            let is_list = matches!(self.shape, Shape::List(_, None));
            return Ok((is_list && !self.argument.is_optional()).then(|| "[]".to_owned()));
        }
        let item = match self.shape {
            Shape::List(item, _) => item,
            Shape::Option(inner) if matches!(shapes.resolve(inner), Shape::Json) => inner,
            shape => shape,
        };
        // Only a type's own serde code knows whether it reads a string.
        let json = if shapes.follows_serde(item, Direction::Input) {
            self.check_json(item)?;
            self.spell_for_serde()
        } else if matches!(shapes.resolve(item), Shape::Json) {
            self.check_json(item)?;
            self.spell_as_accepted([Spelling::Json, Spelling::Unquoted])
        } else if shapes.is_string(item) {
            self.spell(Spelling::Unquoted)
        } else {
            self.spell(Spelling::Json)
        };
        json.map(Some)
    }

    /// Refuses JSON that a body would refuse. It must not be read as a string instead. A type with its own
    /// serde code may only accept strings, so just the depth counts for it.
    fn check_json(&self, item: &Shape) -> Result<(), Problem> {
        let name = self.argument.name.as_str();
        let is_any_json = matches!(self.shapes.resolve(item), Shape::Json);
        for text in &self.texts {
            // Skipping a value does not recurse.
            if !text.contains(['[', '{']) || serde_json::from_str::<IgnoredAny>(text).is_err() {
                continue;
            }
            match parse_json(name, text.as_bytes()).map(|json| self.shapes.parse(item, json)) {
                Ok(Err(error)) if error.is_too_deep => {
                    return Err(Problem::invalid(name, error.reason));
                }
                Err(problem) if is_any_json || is_deeper_than(JSON_TEXT_DEPTH, text.as_bytes()) => {
                    return Err(problem);
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// A type that accepts both `42` and `"42"` gets each as it is written, as in a body. Any other text
    /// is a string if the type accepts that, so that it keeps its quotes and its digits.
    fn spell_for_serde(&self) -> Result<String, Problem> {
        let is_list = matches!(self.shape, Shape::List(..));
        let enclose = |items: &str| {
            if is_list {
                format!("[{items}]")
            } else {
                items.to_owned()
            }
        };
        let is_accepted_literal = |text: &str| {
            let unquoted = text.strip_prefix('"').and_then(|it| it.strip_suffix('"'));
            let literal = unquoted.unwrap_or(text);
            is_literal(literal) && self.is_accepted(&enclose(literal))
        };
        let items = self.texts.iter().map(|&text| {
            if is_accepted_literal(text) {
                text.to_owned()
            } else {
                Value::from(text).to_string()
            }
        });
        let json = enclose(&Vec::from_iter(items).join(","));
        if (is_list || self.texts.len() == 1) && self.is_accepted(&json) {
            return Ok(json);
        }
        self.spell_as_accepted([Spelling::Unquoted, Spelling::Json])
    }

    fn is_accepted(&self, json: &str) -> bool {
        let encoded = self.shapes.parse(&self.argument.shape, Json::new(json));
        encoded.is_ok_and(|encoded| (self.argument.accepts)(&encoded))
    }

    /// Uses the first spelling that the argument's type accepts. If it accepts none, the caller reports the
    /// type's error.
    fn spell_as_accepted(&self, spellings: [Spelling; 2]) -> Result<String, Problem> {
        let candidates = spellings.into_iter();
        let mut candidates = candidates.filter_map(|spelling| self.spell(spelling).ok());
        match candidates.find(|json| self.is_accepted(json)) {
            Some(json) => Ok(json),
            None => (self.spell(Spelling::Json)).or_else(|_| self.spell(Spelling::Unquoted)),
        }
    }

    fn spell(&self, spelling: Spelling) -> Result<String, Problem> {
        let name = self.argument.name.as_str();
        let value = |text: &&str| match spelling {
            Spelling::Unquoted => Ok(Value::from(*text).to_string()),
            Spelling::Json => parse_json(name, text.as_bytes()).map(|_| (*text).to_owned()),
        };
        match (self.shape, self.texts.as_slice()) {
            (Shape::List(..), texts) => match whole_list(self.shapes, self.shape, texts) {
                Some(list) => Ok(list),
                None => {
                    let items: Result<Vec<_>, _> = texts.iter().map(value).collect();
                    Ok(format!("[{}]", items?.join(",")))
                }
            },
            (_, [text]) => value(text),
            _ => Err(Problem::invalid(name, "the parameter is repeated")),
        }
    }
}

/// Returns `true` for JSON that is no string, and that parsing does not change as it would `1.50`.
fn is_literal(text: &str) -> bool {
    if parse_json("", text.as_bytes()).is_err() || text.trim_start().starts_with('"') {
        return false;
    }
    let number = serde_json::from_str::<serde_json::Number>(text).ok();
    number.is_none_or(|number| number.to_string() == text)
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
