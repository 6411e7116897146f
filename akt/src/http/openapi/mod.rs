//! The OpenAPI 3.1 document of an API.

mod schema;

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use self::schema::{Schemas, described, integer_text, list};
use super::Api;
use super::operation::{Input, KeyUse, Kind, Operation, Output, path_segment};
use super::path::{KEY_PARAMETER, KEY_PLACEHOLDER};
use super::problem::{Class, PROBLEM_JSON};
use super::query::parameter_shape;
use super::request::{IDEMPOTENCY_KEY, LAST_EVENT_ID_HEADER};
use crate::base::limits::{GRAIN_KEY_BYTES, HTTP_IDEMPOTENCY_KEY_BYTES};
use crate::wire::json::{Direction, Field, Integer, Shape};

type Object = Map<String, Value>;

/// The problems that any operation can have, one for each status.
const COMMON_PROBLEMS: [Class; 7] = [
    Class::INVALID_INPUT,
    Class::FORBIDDEN,
    Class::NOT_FOUND,
    Class::WRONG_STATE,
    Class::INTERNAL,
    Class::NOT_DELIVERED,
    Class::OUTCOME_UNKNOWN,
];
const BODY_PROBLEMS: [Class; 3] = [Class::SLOW_BODY, Class::TOO_LARGE, Class::NOT_JSON];

/// Returns the document without `servers`, which depends on where the router is nested.
pub(super) fn document(api: &Api, needs_credentials: bool) -> Value {
    let mut writer = Writer {
        api,
        schemas: Schemas::new(&api.shapes),
        needs_credentials,
    };
    let key = if api.has_query_keys {
        KEY_PLACEHOLDER
    } else {
        "{key}/"
    };
    let mut paths = Object::new();
    for kind in api.kinds.values() {
        for (name, operation) in &kind.operations {
            let segments: Vec<_> = name.split('/').map(path_segment).collect();
            let path = format!("/{}/{key}{}", path_segment(kind.name), segments.join("/"));
            paths.insert(path, writer.path(kind, name, operation));
        }
    }
    let mut components = Object::new();
    components.insert("schemas".to_owned(), writer.schemas.finish().into());
    let mut security = Vec::new();
    if needs_credentials {
        let schemes = json!({ "credentials": api.security_scheme });
        components.insert("securitySchemes".to_owned(), schemes);
        security.push(json!({ "credentials": [] }));
    }
    json!({
        "openapi": "3.1.0",
        "info": { "title": api.title, "version": api.version },
        "security": security,
        "paths": paths,
        "components": components,
    })
}

struct Writer<'a> {
    api: &'a Api,
    schemas: Schemas<'a>,
    needs_credentials: bool,
}

impl Writer<'_> {
    fn schema(&mut self, shape: &Shape, direction: Direction) -> Value {
        let ty = self.api.shapes.describe(shape, direction);
        self.schemas.of(&ty, direction)
    }

    fn path(&mut self, kind: &Kind, name: &str, operation: &Operation) -> Value {
        let id = format!("{}_{name}", kind.name);
        let id = id.replace(|char: char| !char.is_alphanumeric(), "_");
        let mut item = Object::new();
        if operation.verbs.has_post() {
            item.insert(
                "post".to_owned(),
                self.operation(kind, operation, &id, true),
            );
        }
        if operation.verbs.has_get() {
            // Rust names have no hyphen, so this cannot be the ID of another handler.
            let id = if operation.verbs.has_post() {
                format!("get-{id}")
            } else {
                id
            };
            item.insert(
                "get".to_owned(),
                self.operation(kind, operation, &id, false),
            );
        }
        item.into()
    }

    fn operation(&mut self, kind: &Kind, operation: &Operation, id: &str, is_post: bool) -> Value {
        let mut parameters = vec![self.key(kind)];
        let mut body = None;
        match &operation.input {
            Input::Arguments(arguments) if !is_post => {
                parameters.extend(arguments.0.iter().map(|argument| self.query(argument)));
            }
            Input::Arguments(arguments) if arguments.0.is_empty() => {}
            Input::Arguments(arguments) => {
                let is_required = !arguments.0.iter().all(Field::is_optional);
                let ty = self.api.shapes.describe_fields(arguments, Direction::Input);
                body = Some((self.schemas.of(&ty, Direction::Input), is_required));
            }
            #[cfg(feature = "saga")]
            Input::Value(shape) => body = Some((self.schema(shape, Direction::Input), true)),
        }
        if is_post && operation.keys == KeyUse::Stored {
            parameters.push(json!({
                "name": IDEMPOTENCY_KEY,
                "in": "header",
                "description": "Makes the call safe to retry. A repeated call gets the first one's reply.",
                "schema": { "type": "string", "pattern": "^[!-~]+$", "minLength": 1, "maxLength": HTTP_IDEMPOTENCY_KEY_BYTES },
            }));
        }
        if operation.output.is_resumable() {
            parameters.push(json!({
                "name": LAST_EVENT_ID_HEADER,
                "in": "header",
                "description": "Resumes the stream after this event.",
                "schema": integer_text(Integer::U64),
            }));
        }

        let mut described = Object::new();
        described.insert("operationId".to_owned(), id.into());
        described.insert("tags".to_owned(), json!([kind.name]));
        if let Some(summary) = operation
            .docs
            .split("\n\n")
            .next()
            .filter(|text| !text.is_empty())
        {
            described.insert("summary".to_owned(), summary.replace('\n', " ").into());
            described.insert("description".to_owned(), operation.docs.into());
        }
        described.insert("parameters".to_owned(), parameters.into());
        if let Some((schema, is_required)) = body {
            let body =
                json!({ "required": is_required, "content": content("application/json", schema) });
            described.insert("requestBody".to_owned(), body);
        }
        described.insert("responses".to_owned(), self.responses(operation, is_post));
        described.into()
    }

    fn key(&mut self, kind: &Kind) -> Value {
        let schema = match kind.key {
            Shape::Text(_) => json!({ "type": "string", "minLength": 1 }),
            _ => self.unquoted(&kind.key),
        };
        let description = format!(
            "The grain's key or the saga's ID, of at most {} bytes. Join the fields of a compound key with `/`. Inside a field, write `%` as `%25` and `/` as `%2F`.",
            GRAIN_KEY_BYTES - size_of::<u64>()
        );
        if self.api.has_query_keys {
            return json!({ "name": KEY_PARAMETER, "in": "query", "required": true, "description": description, "schema": schema });
        }
        json!({ "name": "key", "in": "path", "required": true, "description": description, "schema": schema })
    }

    fn query(&mut self, argument: &Field) -> Value {
        let shapes = &self.api.shapes;
        let shape = parameter_shape(shapes, &argument.shape);
        let mut is_required = !argument.is_optional();
        let mut form = "schema";
        let resolved = shapes.resolve_for(shape, Direction::Input);
        let schema = if let Shape::List(item, length) = resolved {
            is_required &= length.is_some();
            self.repeated(item, *length)
        } else if self.is_plain(shape) {
            self.unquoted(shape)
        } else {
            form = "content";
            content("application/json", self.schema(shape, Direction::Input))
        };
        json!({ "name": argument.name, "in": "query", "required": is_required, form: schema })
    }

    /// Returns `true` if a client can write the value in a URL without encoding it as JSON.
    fn is_plain(&self, shape: &Shape) -> bool {
        let shapes = &self.api.shapes;
        shapes.is_scalar_input(shapes.describe(shape, Direction::Input))
    }

    /// Returns the schema of a parameter that is repeated for each element, as is OpenAPI's default.
    fn repeated(&mut self, item: &Shape, length: Option<usize>) -> Value {
        let items = if self.is_plain(item) {
            self.unquoted(item)
        } else {
            let schema = self.schema(item, Direction::Input);
            json!({ "type": "string", "contentMediaType": "application/json", "contentSchema": schema })
        };
        list(items, length)
    }

    /// Returns the schema of a value in a URL, where a string looks like a number.
    fn unquoted(&mut self, shape: &Shape) -> Value {
        match self.api.shapes.resolve_for(shape, Direction::Input) {
            Shape::Integer(integer) if integer.is_wide() => integer_text(*integer),
            _ => self.schema(shape, Direction::Input),
        }
    }

    fn responses(&mut self, operation: &Operation, is_post: bool) -> Value {
        let mut responses = Object::new();
        let schema = self.schema(operation.output.shape(), Direction::Output);
        let (status, success) = match &operation.output {
            Output::Stream { .. } => {
                let description = "Server-sent events, whose data is JSON as in `x-item-schema`. The event \
                    `end` follows the last value, `gap` has the IDs of deleted events, and `failure` has a problem.";
                let events = json!({ "schema": { "type": "string" }, "x-item-schema": schema });
                (
                    "200",
                    json!({ "description": description, "content": { "text/event-stream": events } }),
                )
            }
            output if matches!(output.shape(), Shape::Unit) => {
                ("204", json!({ "description": "Done" }))
            }
            _ => (
                "200",
                json!({ "description": "The reply", "content": content("application/json", schema) }),
            ),
        };
        responses.insert(status.to_owned(), success);
        #[cfg(feature = "saga")]
        if matches!(operation.output, Output::Awaited(_)) {
            let pending = json!({ "description": "There is no result yet; repeat the request" });
            responses.insert("202".to_owned(), pending);
        }

        let with_body = BODY_PROBLEMS.into_iter().filter(|_| is_post);
        let unauthenticated = self.needs_credentials.then_some(Class::UNAUTHENTICATED);
        for class in COMMON_PROBLEMS
            .into_iter()
            .chain(with_body)
            .chain(unauthenticated)
        {
            responses.insert(
                class.status.as_str().to_owned(),
                problem(class, schema::problem_reference()),
            );
        }
        if let Some(error) = &operation.error {
            self.add_handler_errors(error, &mut responses);
        }
        responses.into()
    }

    /// Adds a response for each status that the handler's error can have.
    fn add_handler_errors(&mut self, error: &Shape, responses: &mut Object) {
        let variants = self.api.shapes.variants(error).iter();
        let mut statuses: BTreeSet<_> = variants
            .map(|variant| Class::of_variant(variant).status)
            .collect();
        if statuses.is_empty() {
            statuses.insert(Class::HANDLER_ERROR.status);
        }
        let error = described(
            self.schema(error, Direction::Output),
            "The handler's error.",
        );
        for status in statuses {
            let mut description = Class::HANDLER_ERROR.title.to_owned();
            let mut required = vec!["error"];
            // akt's own problems with the same status have no `error`.
            if let Some(own) = responses.get(status.as_str())
                && let Some(Value::String(text)) = own.get("description")
            {
                description = format!("{description}. Or: {text}");
                required.clear();
            }
            let with_error =
                json!({ "type": "object", "required": required, "properties": { "error": error } });
            let schema = json!({ "allOf": [schema::problem_reference(), with_error] });
            let response =
                json!({ "description": description, "content": content(PROBLEM_JSON, schema) });
            responses.insert(status.as_str().to_owned(), response);
        }
    }
}

fn content(media_type: &str, schema: Value) -> Value {
    json!({ media_type: { "schema": schema } })
}

fn problem(class: Class, schema: Value) -> Value {
    let content = content(PROBLEM_JSON, schema);
    match class {
        Class::WRONG_STATE => {
            let description =
                [class.title, Class::KEY_REUSED.title, Class::TAKEN.title].join(". Or: ");
            json!({ "description": description, "content": content })
        }
        Class::NOT_DELIVERED => {
            let retry =
                json!({ "description": "Seconds to wait.", "schema": { "type": "integer" } });
            let description = format!("{}. Or: {}", class.title, Class::NOT_STORED.title);
            json!({ "description": description, "headers": { "Retry-After": retry }, "content": content })
        }
        _ => json!({ "description": class.title, "content": content }),
    }
}
