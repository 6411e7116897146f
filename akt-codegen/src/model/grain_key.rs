//! A struct or an enum with `#[derive(GrainKey)]`.

use proc_macro2::{Ident, TokenStream};
use syn::{Generics, LitStr, Type};

use crate::model::conversion::Conversion;
use crate::model::item::{ForwardedAttrs, ItemKind};

pub(crate) struct GrainKey {
    /// `::akt::__private`
    pub(crate) akt: TokenStream,
    pub(crate) forwarded: ForwardedAttrs,
    pub(crate) keyword: ItemKind,
    pub(crate) ident: Ident,
    pub(crate) generics: Generics,
    pub(crate) conversion: Option<Conversion>,
    /// `None` if the item is not a struct.
    pub(crate) fields: Option<Vec<KeyField>>,
    /// `None` if the item is not an enum.
    pub(crate) variants: Option<Vec<KeyVariant>>,
}

pub(crate) struct KeyVariant {
    pub(crate) conditions: TokenStream,
    pub(crate) ident: Ident,
    /// `#[grain_key(name = "gold")]`, or else the identifier. It is part of the encoded key.
    pub(crate) name: LitStr,
    pub(crate) fields: Vec<KeyField>,
}

pub(crate) struct KeyField {
    pub(crate) conditions: TokenStream,
    /// The field's name or index.
    pub(crate) member: TokenStream,
    pub(crate) ty: Type,
}
