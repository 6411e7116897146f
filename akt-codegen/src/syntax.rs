//! Syntax queries that all stages share.

use proc_macro2::{Ident, TokenStream, TokenTree};
use quote::ToTokens;
use syn::Type;

/// Returns `true` if an identifier at any depth matches `wanted`.
pub(crate) fn mentions(tokens: &TokenStream, wanted: &dyn Fn(&Ident) -> bool) -> bool {
    tokens.clone().into_iter().any(|token| match token {
        TokenTree::Ident(ident) => wanted(&ident),
        TokenTree::Group(group) => mentions(&group.stream(), wanted),
        TokenTree::Punct(_) | TokenTree::Literal(_) => false,
    })
}

/// Strips parentheses and the invisible groups of `macro_rules!` from a type.
pub(crate) fn peeled(ty: &Type) -> &Type {
    match ty {
        Type::Paren(inner) => peeled(&inner.elem),
        Type::Group(inner) => peeled(&inner.elem),
        other => other,
    }
}

/// Returns `true` for `dyn Error + Send + Sync`, which a message can contain in a `Box`.
pub(crate) fn is_boxable_error(ty: &Type) -> bool {
    let has = |name: &str| mentions(&ty.to_token_stream(), &|ident| ident == name);
    matches!(peeled(ty), Type::TraitObject(_)) && has("Error") && has("Send") && has("Sync")
}
