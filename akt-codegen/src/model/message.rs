//! A type with `#[message]`.

use proc_macro2::{Ident, TokenStream};
use syn::{Attribute, Expr, Generics, LitStr, Path, Type};

use crate::model::conversion::Conversion;
use crate::model::item::{ForwardedAttrs, ItemKind};
use crate::model::serde::{SerdeOmission, SerdeOption};
use crate::model::via::Via;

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
    /// Default names for the rkyv types that the user has not named:
    /// `archived = __ArchivedTransfer`.
    pub(crate) hidden: Vec<TokenStream>,
    /// The traits to implement for the archived type, so that it can be a map key.
    pub(crate) compared: Vec<Comparison>,
    /// `version = 2`
    pub(crate) version: Option<u32>,
    /// The key and type of `from(TransferV1)`.
    pub(crate) from: Option<(Ident, Type)>,
    /// `drop_fields("nickname")`: former fields that a stored state does not keep.
    pub(crate) dropped: Vec<LitStr>,
    /// `part`: the type is not a standalone message.
    pub(crate) part: bool,
    /// `codec = json`
    pub(crate) codec: Option<Codec>,
    /// `check = Percent::validate`
    pub(crate) check: Option<Path>,
    pub(crate) serde: Vec<SerdeOption>,
    pub(crate) conversion: Option<Conversion>,
    /// A derive above the attribute is not visible.
    pub(crate) derives_default: bool,
    pub(crate) shape: Shape,
}

/// A trait that map keys need.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Comparison {
    PartialEq,
    Eq,
    Hash,
    PartialOrd,
    Ord,
}

/// A codec that replaces rkyv.
pub(crate) struct Codec {
    /// The `codec` token.
    pub(crate) key: Ident,
    /// The codec is `json` or `cbor`. One of the program's own may be meant to round a value.
    pub(crate) is_exact: bool,
    /// The built-in or user-defined codec type.
    pub(crate) ty: TokenStream,
}

pub(crate) enum Shape {
    Struct(Vec<Field>),
    Enum(Vec<Variant>),
    /// A union, or an item whose fields failed to parse.
    Unknown,
}

pub(crate) struct Variant {
    pub(crate) docs: String,
    pub(crate) conditions: TokenStream,
    pub(crate) ident: Ident,
    pub(crate) name: String,
    /// `#[rename_from = "old"]`
    pub(crate) earlier: Vec<LitStr>,
    /// `#[message(status = 404)]`
    pub(crate) status: Option<u16>,
    /// Helper attributes that failed to parse.
    pub(crate) unread: Vec<Attribute>,
    pub(crate) fields: Vec<Field>,
}

/// The status of an error that the runtime reports as `AskError::Internal`.
pub(crate) const INTERNAL: u16 = 500;
/// The status of an error that the runtime reports as `AskError::Unavailable`.
pub(crate) const RETRYABLE: u16 = 503;

/// Returns `true` if a variant with this status is a failure of its handler, and not a reply.
pub(crate) fn is_failure(status: Option<u16>) -> bool {
    matches!(status, Some(INTERNAL | RETRYABLE))
}

impl Variant {
    /// Returns the current and former names, formatted by [`names`].
    pub(crate) fn names(&self) -> String {
        names(&self.name, &self.earlier)
    }
}

pub(crate) struct Field {
    pub(crate) docs: String,
    pub(crate) conditions: TokenStream,
    /// The field's name or index.
    pub(crate) name: String,
    /// The name or index as tokens.
    pub(crate) member: TokenStream,
    /// `#[rename_from = "old"]`
    pub(crate) earlier: Vec<LitStr>,
    pub(crate) default: Option<FieldDefault>,
    /// The type is written as an `Option`, which needs no `#[default]`.
    pub(crate) is_option: bool,
    /// `#[message(codec = skip)]`
    pub(crate) is_skipped: bool,
    /// `#[redact]`
    pub(crate) is_redacted: bool,
    pub(crate) serde: SerdeOmission,
    /// Helper attributes that failed to parse.
    pub(crate) unread: Vec<Attribute>,
    pub(crate) ty: Type,
    /// The type in the schema: the surrogate, or the declared type with `Self` resolved.
    pub(crate) described_ty: TokenStream,
    pub(crate) writer: Writer,
    /// `<SystemTime as StandIn<…>>`, if the type may need a surrogate on the wire.
    pub(crate) surrogate: Option<TokenStream>,
    /// The codec type of `#[message(codec = json)]`.
    pub(crate) codec: Option<TokenStream>,
    /// `#[message(via(Url = text))]`
    pub(crate) via: Vec<Via>,
    /// Whether to omit the field from rkyv's derived bounds, which overflow for recursive types.
    pub(crate) unbound: bool,
}

/// How a field is serialized.
pub(crate) enum Writer {
    /// Through a wrapper that depends on a probe of all fields. Generic messages cannot be probed.
    Probed,
    /// Directly, or through the user's `#[rkyv(with = …)]`.
    Type,
    /// Directly, as a stored field of a durable actor.
    Stored,
}

impl Field {
    /// Returns `true` if `name` is the field's current name or a former one.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.name == name || self.earlier.iter().any(|earlier| earlier.value() == name)
    }

    /// Returns `true` for a tuple field.
    pub(crate) fn is_nameless(&self) -> bool {
        self.name.starts_with(|first: char| first.is_ascii_digit())
    }

    /// Returns `true` if logs, spans and operators' tools do not show the field.
    pub(crate) fn is_hidden(&self) -> bool {
        self.is_redacted || self.serde.is_secret
    }

    /// Returns the current and former names, formatted by [`names`].
    ///
    /// A hidden field has one more, which tools that lack the type recognize. It includes the
    /// field's own name, because two fields that share a name are taken for each other.
    /// The one for `skip_serializing` differs, because comparisons leave it out.
    pub(crate) fn names(&self) -> String {
        let names = names(&self.name, &self.earlier);
        if self.is_redacted {
            format!("{names}|akt.redacted.{}", self.name)
        } else if self.serde.is_secret {
            format!("{names}|akt.redacted.serde.{}", self.name)
        } else {
            names
        }
    }
}

/// Joins a current name and its former names in the wire format: `title|item`.
pub(crate) fn names(name: &str, earlier: &[LitStr]) -> String {
    let earlier = earlier
        .iter()
        .map(|earlier| format!("|{}", earlier.value()));
    name.to_owned() + &earlier.collect::<String>()
}

/// The value of a field that an older sender omits.
pub(crate) enum FieldDefault {
    /// `#[default]`, which uses `Default::default`.
    OfType,
    /// `#[default(5)]`
    Value {
        value: Box<Expr>,
        /// `only_if_missing`: new values may have another default.
        is_only_if_missing: bool,
    },
}

impl Message {
    /// Returns the version, which defaults to 1.
    pub(crate) fn version(&self) -> u32 {
        self.version.unwrap_or(1)
    }

    pub(crate) fn has_hidden_field(&self) -> bool {
        self.fields().iter().any(|field| field.is_hidden())
    }

    /// Returns a field with `#[redact]` that a derived `Serialize` may write.
    pub(crate) fn serialized_redacted_field(&self) -> Option<&Field> {
        let mut fields = self.fields().into_iter();
        fields.find(|field| field.is_redacted && !field.serde.is_never_served)
    }

    /// Returns an option of the type itself, and not of a field or variant.
    pub(crate) fn serde_option(&self, key: &str) -> Option<&SerdeOption> {
        let mut options = self.serde.iter();
        options.find(|it| it.key == key && it.variant.is_empty() && it.field.is_empty())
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
