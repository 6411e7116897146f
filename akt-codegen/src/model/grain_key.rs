//! A struct with `#[derive(GrainKey)]`.

use proc_macro2::{Ident, TokenStream};
use syn::{Generics, Type};

use crate::model::item::{ForwardedAttrs, ItemKind};

pub(crate) struct GrainKey {
    /// `::akt::__private`
    pub(crate) akt: TokenStream,
    pub(crate) forwarded: ForwardedAttrs,
    pub(crate) keyword: ItemKind,
    pub(crate) ident: Ident,
    pub(crate) generics: Generics,
    /// `None` if the item is not a struct.
    pub(crate) fields: Option<Vec<KeyField>>,
}

pub(crate) struct KeyField {
    pub(crate) conditions: TokenStream,
    /// The field's name or index.
    pub(crate) member: TokenStream,
    pub(crate) ty: Type,
}
