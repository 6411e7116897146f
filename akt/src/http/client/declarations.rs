//! Writes the TypeScript types of an API's messages and methods.
//!
//! Messages are in the namespace `types`, so that one named `Error` or `Response` hides nothing from the runtime.

use std::collections::BTreeMap;

use super::names::{Scope, documented, pascal_case, property, quoted};
use super::routes::{ClientKind, Mode, Route};
use super::serde_types;
use crate::http::operation::{Input, Operation};
use crate::wire::json::{Body, Direction, Field, Fields, NamedType, Shape, Shapes, Variant};

pub(super) fn write(shapes: &Shapes, kinds: &[ClientKind<'_>]) -> String {
    let mut writer = Writer {
        shapes,
        scope: Scope::default(),
        names: BTreeMap::new(),
        serde_names: BTreeMap::new(),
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
        let mut key = writer.shape(kind.key, Direction::Input);
        if kind.has_compound_key {
            key.push_str(" | readonly (string | number | bigint | boolean)[]");
        }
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
pub(super) fn block(declarations: &[String]) -> String {
    format!(
        "{{\n  {}\n}}",
        declarations.join("\n").replace('\n', "\n  ")
    )
}

/// A request may omit optional fields, but a response has all of them.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct MessageType {
    index: usize,
    direction: Direction,
}

struct Writer<'a> {
    shapes: &'a Shapes,
    scope: Scope,
    names: BTreeMap<MessageType, String>,
    /// The types of the messages that serde converts, by Rust name.
    serde_names: BTreeMap<(&'static str, Direction), String>,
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
                let key = if serde_types::is_quoted_key(self.shapes, key, direction) {
                    "string".to_owned()
                } else {
                    self.shape(key, direction)
                };
                format!("globalThis.Map<{key}, {}>", self.shape(item, direction))
            }
            Shape::Message(_) if let Some(ty) = self.shapes.serde_type(shape, direction) => {
                self.serde_message(NamedType(ty), direction)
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

    /// Refers to the type of a message that serde converts, and declares the type if it is new.
    fn serde_message(&mut self, message: NamedType, wanted: Direction) -> String {
        let needs_input_type = wanted == Direction::Input && message.differs_by_direction();
        let (direction, suffix) = if needs_input_type {
            (Direction::Input, "Input")
        } else {
            (Direction::Output, "")
        };
        let key = (message.rust_name(), direction);
        if let Some(name) = self.serde_names.get(&key) {
            return format!("types.{name}");
        }
        let name = format!("{}{suffix}", pascal_case(&message.wire_name()));
        let name = self.scope.reserve(&name);
        self.serde_names.insert(key, name.clone());
        let ty = serde_types::write(&message.describe(direction), &mut |inner| {
            self.serde_message(inner, direction)
        });
        let declaration = format!("export type {name} = {ty};");
        self.types.push(documented(message.docs(), &declaration));
        format!("types.{name}")
    }

    /// Returns the name of a message's type, and declares the type if it is new.
    fn message(&mut self, index: usize, wanted: Direction) -> String {
        let shapes = self.shapes;
        let needs_input_type =
            wanted == Direction::Input && differs_by_direction(shapes, &Shape::Message(index));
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

/// Returns `true` if a request may omit a field at any depth, or has another form than a response.
fn differs_by_direction(shapes: &Shapes, root: &Shape) -> bool {
    let has_optional =
        |fields: &Fields| !fields.is_tuple() && fields.0.iter().any(Field::is_optional);
    let mut differs = false;
    shapes.walk(vec![root], &mut |shape| {
        let Shape::Message(index) = shape else {
            return true;
        };
        let by_serde = Direction::BOTH.map(|direction| shapes.serde_type(shape, direction));
        differs |= match (by_serde, &shapes.message(*index).body) {
            ([Some(ty), Some(_)], _) => NamedType(ty).differs_by_direction(),
            ([Some(_), None] | [None, Some(_)], _) => true,
            (_, Body::Struct(fields)) => has_optional(fields),
            (_, Body::Enum(variants)) => variants.iter().any(|it| has_optional(&it.fields)),
        };
        by_serde.iter().all(Option::is_none)
    });
    differs
}
