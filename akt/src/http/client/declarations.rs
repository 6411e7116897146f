//! Writes the TypeScript types of an API's messages and methods.
//!
//! Messages are in the namespace `types`, so that one named `Error` or `Response` hides nothing from the runtime.

use std::collections::BTreeMap;

use super::names::{Scope, documented, pascal_case, property, quoted};
use super::routes::{ClientKind, Mode, Route};
use crate::http::operation::{Input, Operation};
use crate::wire::json::{
    Direction, Field, JsonType, MapForm, NamedType, OtherProperties, Property, Shape, Shapes,
    VariantType,
};

pub(super) fn write(shapes: &Shapes, kinds: &[ClientKind<'_>]) -> String {
    let mut writer = Writer {
        shapes,
        scope: Scope::default(),
        names: BTreeMap::new(),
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
fn block(declarations: &[String]) -> String {
    format!(
        "{{\n  {}\n}}",
        declarations.join("\n").replace('\n', "\n  ")
    )
}

struct Writer<'a> {
    shapes: &'a Shapes,
    scope: Scope,
    names: BTreeMap<(NamedType, Direction), String>,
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
            Input::Arguments(arguments) => {
                let ty = self.shapes.describe_fields(arguments, Direction::Input);
                self.of(&ty, Direction::Input)
            }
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
        self.of(&self.shapes.describe(shape, direction), direction)
    }

    /// Returns the TypeScript type of the values that the client converts to or from `ty`.
    fn of(&mut self, ty: &JsonType, direction: Direction) -> String {
        let mut inner = |ty: &JsonType| self.of(ty, direction);
        match ty {
            JsonType::Unknown => "unknown".to_owned(),
            JsonType::Null => "null".to_owned(),
            JsonType::Bool => "boolean".to_owned(),
            JsonType::Integer(_) | JsonType::Float(_) => "number".to_owned(),
            JsonType::QuotedInteger(_) => "bigint".to_owned(),
            JsonType::Text(_) | JsonType::Char | JsonType::Duration | JsonType::Time => {
                "string".to_owned()
            }
            JsonType::Bytes => "globalThis.Uint8Array".to_owned(),
            JsonType::Constant(text) => quoted(text),
            JsonType::Optional(some) => format!("{} | null", inner(some)),
            JsonType::MarkedOptional { some, .. } => format!("{{ Some: {} }} | null", inner(some)),
            JsonType::List(item, _) if is_union(item) => format!("({})[]", inner(item)),
            JsonType::List(item, _) => format!("{}[]", inner(item)),
            JsonType::Tuple(parts) => format!("[{}]", join(parts, inner, ", ")),
            JsonType::Dictionary(item) => format!("{{ [key: string]: {} }}", inner(item)),
            JsonType::Map { key, item, form } => {
                let key = match form {
                    MapForm::SerdeKeys => "string".to_owned(),
                    _ => inner(key),
                };
                format!("globalThis.Map<{key}, {}>", inner(item))
            }
            JsonType::Object { properties, others } => self.object(properties, *others, direction),
            JsonType::Variants { variants, .. } => {
                join(variants, |variant| self.variant(variant, direction), " | ")
            }
            JsonType::AnyOf(forms) => join(forms, inner, " | "),
            // The parts are objects and references, so none needs parentheses.
            JsonType::AllOf(parts) => join(parts, inner, " & "),
            JsonType::Named(named) => format!("types.{}", self.message(*named, direction)),
        }
    }

    fn object(
        &mut self,
        properties: &[Property],
        others: OtherProperties,
        direction: Direction,
    ) -> String {
        if properties.is_empty() {
            // The type `{}` accepts almost any value.
            return match others {
                OtherProperties::Allowed => "object".to_owned(),
                _ => "{ [name: string]: never }".to_owned(),
            };
        }
        let member = |it: &Property| {
            let mark = if it.is_optional { "?" } else { "" };
            let ty = self.of(&it.ty, direction);
            documented(it.docs, &format!("{}{mark}: {ty};", property(&it.name)))
        };
        block(&Vec::from_iter(properties.iter().map(member)))
    }

    fn variant(&mut self, variant: &VariantType, direction: Direction) -> String {
        let Some(content) = &variant.content else {
            return quoted(&variant.name);
        };
        let content = self.of(content, direction);
        let member = format!("{}: {content};", property(&variant.name));
        block(&[documented(variant.docs, &member)])
    }

    /// Returns the name of a message's type, and declares the type if it is new. Requests have a type of
    /// their own only if they differ from responses, for example by an optional field.
    fn message(&mut self, named: NamedType, wanted: Direction) -> String {
        let needs_input_type =
            wanted == Direction::Input && self.shapes.differs_by_direction(named);
        let (direction, suffix) = if needs_input_type {
            (Direction::Input, "Input")
        } else {
            (Direction::Output, "")
        };
        if let Some(name) = self.names.get(&(named, direction)) {
            return name.clone();
        }

        let definition = self.shapes.define(named, direction);
        // The name is taken first, because the message may contain itself.
        let name = format!("{}{suffix}", pascal_case(&definition.name));
        let name = self.scope.reserve(&name);
        self.names.insert((named, direction), name.clone());
        let ty = self.of(&definition.ty, direction);
        let declaration = format!("export type {name} = {ty};");
        self.types.push(documented(definition.docs, &declaration));
        name
    }
}

fn is_union(ty: &JsonType) -> bool {
    matches!(
        ty,
        JsonType::Optional(_) | JsonType::MarkedOptional { .. } | JsonType::AnyOf(_)
    )
}

fn join<T>(parts: &[T], write: impl FnMut(&T) -> String, separator: &str) -> String {
    Vec::from_iter(parts.iter().map(write)).join(separator)
}
