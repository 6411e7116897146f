//! A type with `#[message]`.

use proc_macro2::{Ident, TokenStream};
use syn::{Attribute, Expr, Generics, LitStr, Type};

use crate::model::item::{ForwardedAttrs, ItemKind};

pub(crate) struct Message {
    /// `::akt::__private`
    pub(crate) akt: TokenStream,
    pub(crate) forwarded: ForwardedAttrs,
    pub(crate) keyword: ItemKind,
    pub(crate) ident: Ident,
    pub(crate) generics: Generics,
    pub(crate) name: Option<LitStr>,
    /// The expression for `Message::NAME`.
    pub(crate) wire_name: TokenStream,
    /// What rkyv's two types for it are called, as far as the user does not say it: `archived = __ArchivedTransfer`.
    pub(crate) hidden: Vec<TokenStream>,
    /// How its archived form can be compared, so that it can be the key of a map.
    pub(crate) compared: Vec<Comparison>,
    /// `version = 2`
    pub(crate) version: Option<u32>,
    /// `from(TransferV1)`, where the option is written.
    pub(crate) from: Option<(Ident, Type)>,
    /// `part`: it travels in others only.
    pub(crate) part: bool,
    /// `codec = json`
    pub(crate) codec: Option<Codec>,
    pub(crate) shape: Shape,
}

/// The traits of keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Comparison {
    PartialEq,
    Eq,
    Hash,
    PartialOrd,
    Ord,
}

/// What writes the value, instead of rkyv.
pub(crate) struct Codec {
    /// `codec`, where it is written.
    pub(crate) key: Ident,
    /// The type of the runtime, or of the user.
    pub(crate) ty: TokenStream,
}

pub(crate) enum Shape {
    Struct(Vec<Field>),
    Enum(Vec<Variant>),
    /// Fields that cannot be read, or a union's.
    Unknown,
}

pub(crate) struct Variant {
    pub(crate) conditions: TokenStream,
    pub(crate) ident: Ident,
    pub(crate) name: String,
    /// `#[rename_from = "old"]`
    pub(crate) earlier: Vec<LitStr>,
    /// As that of a [`Field`].
    pub(crate) unread: Vec<Attribute>,
    pub(crate) fields: Vec<Field>,
}

impl Variant {
    /// As [`names`] says.
    pub(crate) fn names(&self) -> String {
        names(&self.name, &self.earlier)
    }
}

pub(crate) struct Field {
    pub(crate) conditions: TokenStream,
    /// The name, or the position.
    pub(crate) name: String,
    /// The same, as code.
    pub(crate) member: TokenStream,
    /// `#[rename_from = "old"]`
    pub(crate) earlier: Vec<LitStr>,
    pub(crate) default: Option<FieldDefault>,
    /// What is said of it by our attributes and cannot be read.
    pub(crate) unread: Vec<Attribute>,
    pub(crate) ty: Type,
    /// The type as it is described: with `Self` written out, or what stands in for it on the wire.
    pub(crate) described_ty: TokenStream,
    pub(crate) writer: Writer,
    /// `<SystemTime as StandIn<…>>`: how its type travels, if its name is that of one that cannot.
    pub(crate) surrogate: Option<TokenStream>,
    /// Whether rkyv's derives put no bound on the type: one of a type that holds the message would never be proved.
    pub(crate) unbound: bool,
}

/// What writes a field.
pub(crate) enum Writer {
    /// Its type, if all fields of the message can travel, which is asked once. Messages with parameters cannot ask.
    Probed,
    /// Its type, or what the user says to rkyv.
    Type,
}

impl Field {
    /// Whether it is known by its position.
    pub(crate) fn is_nameless(&self) -> bool {
        self.name.starts_with(|first: char| first.is_ascii_digit())
    }

    /// As [`names`] says.
    pub(crate) fn names(&self) -> String {
        names(&self.name, &self.earlier)
    }
}

/// What something is and was called, as it is written between nodes: `title|item`.
pub(crate) fn names(name: &str, earlier: &[LitStr]) -> String {
    let earlier = earlier
        .iter()
        .map(|earlier| format!("|{}", earlier.value()));
    name.to_owned() + &earlier.collect::<String>()
}

/// What stands in for a field that an older version does not know.
pub(crate) enum FieldDefault {
    /// `#[default]`: that of its type.
    OfType,
    /// `#[default(5)]`
    Value(Box<Expr>),
}

impl Message {
    /// In which version the type is.
    pub(crate) fn version(&self) -> u32 {
        self.version.unwrap_or(1)
    }

    pub(crate) fn fields(&self) -> Vec<&Field> {
        match &self.shape {
            Shape::Struct(fields) => fields.iter().collect(),
            Shape::Enum(variants) => variants
                .iter()
                .flat_map(|variant| &variant.fields)
                .collect(),
            Shape::Unknown => Vec::new(),
        }
    }
}
