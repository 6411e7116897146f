//! Writes the TypeScript types of an API's messages and methods.
//!
//! Messages are in the namespace `types`, so that one named `Error` or `Response` hides nothing from the runtime.

use super::names::{Scope, documented, pascal_case, property, quoted};
use super::routes::{ClientKind, Mode, Route};
use crate::base::ordered::{OrderedMap, OrderedSet};
use crate::http::operation::{Input, Operation};
use crate::wire::json::{Body, Field, Fields, Shape, Shapes, Variant};

pub(super) fn write(shapes: &Shapes, kinds: &[ClientKind<'_>]) -> String {
    let mut writer = Writer {
        shapes,
        scope: Scope::default(),
        names: OrderedMap::new(),
        types: Vec::new(),
    };
    let mut scope = Scope::default();
    let mut interfaces = Vec::new();
    let mut members = Vec::new();
    for kind in kinds {
        let name = scope.reserve(&format!("{}Ref", pascal_case(kind.name)));
        let methods: Vec<_> = kind
            .routes
            .iter()
            .map(|route| writer.method(route))
            .collect();
        interfaces.push(format!("export interface {name} {}\n\n", block(&methods)));
        let key = writer.shape(kind.key, Direction::Input);
        members.push(format!(
            "{}: (key: {key}) => {name};",
            property(&kind.property)
        ));
    }
    format!(
        "export declare namespace types {}\n\n{}export interface Client extends BaseClient {}\n",
        block(&writer.types),
        interfaces.concat(),
        block(&members),
    )
}

/// Puts declarations in braces, and indents them.
fn block(declarations: &[String]) -> String {
    format!(
        "{{\n  {}\n}}",
        declarations.join("\n").replace('\n', "\n  ")
    )
}

/// A request may omit optional fields, but a response has all of them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Direction {
    Input,
    Output,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct MessageType {
    index: usize,
    direction: Direction,
}

struct Writer<'a> {
    shapes: &'a Shapes,
    scope: Scope,
    names: OrderedMap<MessageType, String>,
    types: Vec<String>,
}

impl Writer<'_> {
    fn method(&mut self, route: &Route<'_>) -> String {
        let signature = match route.mode {
            Mode::Call(operation) => self.call(operation),
            Mode::View(operation) => {
                let input = self.input(operation);
                let reply = self.reply(operation);
                let watch = format!(
                    "watch: (input: {input}, listener: (value: {reply}) => void, options?: SubscribeOptions) => Unsubscribe;"
                );
                let docs = "Receives the current result, and then each new one.";
                let store = format!("store: (input: {input}) => ViewStore<{reply}>;");
                let store = documented("Returns the view as a store for React or Svelte.", &store);
                format!(
                    "({}) & {}",
                    self.call(operation),
                    block(&[documented(docs, &watch), store])
                )
            }
            Mode::Stream(operation) => {
                let input = self.input(operation);
                let item = self.shape(operation.output.shape(), Direction::Output);
                let id = if operation.output.is_resumable() {
                    ", id: bigint"
                } else {
                    ""
                };
                let error = self.error(operation).unwrap_or_else(|| "never".to_owned());
                format!(
                    "(input: {input}, listener: (value: {item}{id}) => void, options?: SubscribeOptions<{error}>) => Unsubscribe"
                )
            }
            Mode::Broadcast(item) => {
                let item = self.shape(item, Direction::Output);
                format!(
                    "(listener: (value: {item}) => void, options?: SubscribeOptions) => Unsubscribe"
                )
            }
        };
        documented(
            route.docs,
            &format!("{}: {signature};", property(&route.property)),
        )
    }

    fn call(&mut self, operation: &Operation) -> String {
        let is_optional = matches!(&operation.input, Input::Arguments(arguments)
            if arguments.0.iter().all(Field::is_optional));
        let mark = if is_optional { "?" } else { "" };
        let input = self.input(operation);
        let reply = self.reply(operation);
        format!("(input{mark}: {input}, options?: CallOptions) => Promise<{reply}>")
    }

    fn input(&mut self, operation: &Operation) -> String {
        match &operation.input {
            Input::Arguments(arguments) => self.fields(arguments, Direction::Input),
            #[cfg(feature = "saga")]
            Input::Value(shape) => self.shape(shape, Direction::Input),
        }
    }

    fn error(&mut self, operation: &Operation) -> Option<String> {
        Some(self.shape(operation.error.as_ref()?, Direction::Output))
    }

    fn reply(&mut self, operation: &Operation) -> String {
        let value = self.shape(operation.output.shape(), Direction::Output);
        match self.error(operation) {
            Some(error) => format!("Result<{value}, {error}>"),
            None => value,
        }
    }

    fn shape(&mut self, shape: &Shape, direction: Direction) -> String {
        match shape {
            Shape::Unit => "null".to_owned(),
            Shape::Bool => "boolean".to_owned(),
            Shape::Integer(integer) if integer.is_wide() => "bigint".to_owned(),
            Shape::Integer(_) | Shape::F32 | Shape::F64 => "number".to_owned(),
            Shape::Char | Shape::Text(_) | Shape::Uuid | Shape::Duration | Shape::Time => {
                "string".to_owned()
            }
            Shape::Bytes => "globalThis.Uint8Array".to_owned(),
            Shape::Json | Shape::Opaque => "unknown".to_owned(),
            Shape::Option(inner) if self.shapes.is_nullable(inner) => {
                format!("{{ Some: {} }} | null", self.shape(inner, direction))
            }
            Shape::Option(inner) => format!("{} | null", self.shape(inner, direction)),
            Shape::List(item, _) if matches!(**item, Shape::Option(_)) => {
                format!("({})[]", self.shape(item, direction))
            }
            Shape::List(item, _) => format!("{}[]", self.shape(item, direction)),
            Shape::Tuple(parts) => self.tuple(parts.iter(), direction),
            Shape::Map(key, item) => {
                let key = self.shape(key, direction);
                format!("globalThis.Map<{key}, {}>", self.shape(item, direction))
            }
            Shape::Message(index) => format!("types.{}", self.message(*index, direction)),
        }
    }

    fn tuple<'s>(
        &mut self,
        parts: impl Iterator<Item = &'s Shape>,
        direction: Direction,
    ) -> String {
        let parts: Vec<_> = parts.map(|part| self.shape(part, direction)).collect();
        format!("[{}]", parts.join(", "))
    }

    fn fields(&mut self, fields: &Fields, direction: Direction) -> String {
        if let Some(only) = fields.newtype() {
            return self.shape(&only.shape, direction);
        }
        if fields.is_tuple() {
            return self.tuple(fields.0.iter().map(|field| &field.shape), direction);
        }
        if fields.0.is_empty() {
            // The type `{}` accepts almost any value.
            return "{ [name: string]: never }".to_owned();
        }
        let members = fields.0.iter().map(|field| {
            let is_optional = direction == Direction::Input && field.is_optional();
            let mark = if is_optional { "?" } else { "" };
            let ty = self.shape(&field.shape, direction);
            documented(
                field.docs,
                &format!("{}{mark}: {ty};", property(&field.name)),
            )
        });
        block(&members.collect::<Vec<_>>())
    }

    fn variant(&mut self, variant: &Variant, direction: Direction) -> String {
        if variant.fields.0.is_empty() {
            return quoted(&variant.name);
        }
        let content = self.fields(&variant.fields, direction);
        let member = format!("{}: {content};", property(&variant.name));
        block(&[documented(variant.docs, &member)])
    }

    /// Returns the name of a message's type, and declares the type if it is new.
    fn message(&mut self, index: usize, wanted: Direction) -> String {
        let shapes = self.shapes;
        let needs_input_type = wanted == Direction::Input
            && has_optional_field(shapes, &Shape::Message(index), &mut OrderedSet::new());
        let direction = if needs_input_type {
            Direction::Input
        } else {
            Direction::Output
        };
        let key = MessageType { index, direction };
        if let Some(name) = self.names.get(&key) {
            return name.clone();
        }
        let message = shapes.message(index);
        let suffix = if needs_input_type { "Input" } else { "" };
        // The name is taken first, because the message may contain itself.
        let name = self
            .scope
            .reserve(&format!("{}{suffix}", pascal_case(&message.name)));
        self.names.insert(key, name.clone());
        let ty = match &message.body {
            Body::Struct(fields) => self.fields(fields, direction),
            Body::Enum(variants) => {
                let forms = variants
                    .iter()
                    .map(|variant| self.variant(variant, direction));
                forms.collect::<Vec<_>>().join(" | ")
            }
        };
        self.types.push(documented(
            message.docs,
            &format!("export type {name} = {ty};"),
        ));
        name
    }
}

/// Returns `true` if a request may omit a field at any depth. It skips the messages in `seen`.
fn has_optional_field(shapes: &Shapes, shape: &Shape, seen: &mut OrderedSet<usize>) -> bool {
    if let Shape::Message(index) = shape
        && !seen.insert(*index)
    {
        return false;
    }
    let mut in_shape = |part: &Shape| has_optional_field(shapes, part, seen);
    match shape {
        Shape::Option(inner) | Shape::List(inner, _) => in_shape(inner),
        Shape::Tuple(parts) => parts.iter().any(in_shape),
        Shape::Map(key, item) => in_shape(key) || in_shape(item),
        Shape::Message(index) => {
            let mut in_fields = |fields: &Fields| {
                let is_named = !fields.is_tuple();
                let mut fields = fields.0.iter();
                fields.any(|field| (is_named && field.is_optional()) || in_shape(&field.shape))
            };
            match &shapes.message(*index).body {
                Body::Struct(fields) => in_fields(fields),
                Body::Enum(variants) => variants.iter().any(|variant| in_fields(&variant.fields)),
            }
        }
        _ => false,
    }
}
