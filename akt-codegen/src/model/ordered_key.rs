//! A type with `#[derive(OrderedKey)]`.

use proc_macro2::{Ident, TokenStream};
use syn::{Generics, Member, Type};

use crate::model::item::ForwardedAttrs;

pub(crate) struct OrderedKey {
    /// `::akt::__private`
    pub(crate) akt: TokenStream,
    pub(crate) forwarded: ForwardedAttrs,
    pub(crate) ident: Ident,
    pub(crate) generics: Generics,
    pub(crate) shape: KeyShape,
}

pub(crate) enum KeyShape {
    Newtype {
        member: Member,
        ty: Box<Type>,
    },
    /// The variants, which have discriminants and no fields.
    Enum(Vec<Ident>),
}
