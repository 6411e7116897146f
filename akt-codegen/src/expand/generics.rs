//! Applies the user's generics to generated items.

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, quote};
use syn::punctuated::Punctuated;
use syn::{Generics, Token, Type, TypeParamBound, WherePredicate, parse_quote};

use crate::model::item::ForwardedAttrs;

/// Adds `bounds` to every type parameter.
pub(crate) fn bounded(generics: &Generics, bounds: &TokenStream) -> Generics {
    bounded_each(generics, |_| bounds.clone())
}

/// Adds the result of `bounds` to each type parameter.
pub(crate) fn bounded_each(
    generics: &Generics,
    bounds: impl Fn(&Ident) -> TokenStream,
) -> Generics {
    let mut bounded = generics.clone();
    let Generics {
        params,
        where_clause,
        ..
    } = &mut bounded;
    for parameter in params {
        let syn::GenericParam::Type(parameter) = parameter else {
            continue;
        };
        let bounds = bounds(&parameter.ident);
        let more: Punctuated<TypeParamBound, Token![+]> = parse_quote!(#bounds);
        // Extend the existing bounds, because clippy warns about bounds in two locations.
        let clause = where_clause
            .iter_mut()
            .flat_map(|clause| &mut clause.predicates);
        match clause
            .filter_map(|predicate| bounds_of(predicate, &parameter.ident))
            .next()
        {
            Some(written) => written.extend(more),
            None => parameter.bounds.extend(more),
        }
        parameter.colon_token.get_or_insert_default();
    }
    bounded
}

/// Returns the bounds of `predicate` if it constrains `parameter`.
fn bounds_of<'a>(
    predicate: &'a mut WherePredicate,
    parameter: &Ident,
) -> Option<&'a mut Punctuated<TypeParamBound, Token![+]>> {
    match predicate {
        WherePredicate::Type(predicate) if predicate.lifetimes.is_none() => {
            match &predicate.bounded_ty {
                Type::Path(path) if path.path.is_ident(parameter) => Some(&mut predicate.bounds),
                _ => None,
            }
        }
        _ => None,
    }
}

/// Adds `Send + 'static` to every type parameter.
pub(crate) fn sendable(generics: &Generics) -> Generics {
    let mut sendable = bounded(generics, &quote!(::core::marker::Send + 'static));
    for (written, parameter) in generics.type_params().zip(sendable.type_params_mut()) {
        // rustc suggests a missing bound after the user's last bound, or after `#[actor]` if there
        // is none. This span moves the suggestion to the parameter.
        if let Some(TypeParamBound::Lifetime(last)) = parameter.bounds.last_mut()
            && written.bounds.is_empty()
        {
            last.set_span(written.ident.span());
        }
    }
    sendable
}

/// Forwards `#[diagnostic::do_not_recommend]`, which hides an impl from rustc's suggestions.
///
/// It cannot be added unconditionally, because it does not resolve under `#![no_implicit_prelude]`.
pub(crate) fn unrecommended(forwarded: &ForwardedAttrs) -> Option<TokenStream> {
    forwarded
        .is_unrecommended
        .then(|| quote!(#[diagnostic::do_not_recommend]))
}

/// Splits generics into the tokens for `impl<…>`, `Type<…>` and `where …`.
pub(crate) fn split(generics: &Generics) -> (TokenStream, TokenStream, TokenStream) {
    let (declared, used, clause) = generics.split_for_impl();
    (
        declared.into_token_stream(),
        used.into_token_stream(),
        clause.into_token_stream(),
    )
}
