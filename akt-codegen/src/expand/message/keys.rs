//! Implements comparison and hashing for archived messages, so that messages can be map keys.
//!
//! The impls use higher-ranked bounds, which rustc checks at each use and not at the definition.
//! They therefore compile even if the message lacks the trait.

use proc_macro2::TokenStream;
use quote::quote;
use syn::parse_quote;

use crate::expand::generics;
use crate::expand::message::parameters;
use crate::model::message::{Comparison, Message};
use crate::model::name;

/// Generates impls such as `Hash for __ArchivedSeat`.
pub(crate) fn comparisons(model: &Message) -> TokenStream {
    let described = parameters::described(model);
    let one = |comparison: &Comparison| {
        let Message { akt, ident, .. } = model;
        let archived = name::archived(ident);
        let (_, used, _) = described.split_for_impl();
        let (by, comparing, work) = work(*comparison, akt, &quote!(#ident #used));
        let mut bounded = described.clone();
        let bound = parse_quote!(for<'__r> #ident #used: #akt::#by<'__r, Self>);
        bounded.make_where_clause().predicates.push(bound);
        let (declared, used, clause) = generics::split(&bounded);
        let conditions = &model.forwarded.conditions;
        quote! {
            #conditions
            #[automatically_derived]
            impl #declared #comparing for #archived #used #clause { #work }
        }
    };
    model.compared.iter().map(one).collect()
}

/// Returns the helper trait, the trait to implement, and its method.
fn work(
    comparison: Comparison,
    akt: &TokenStream,
    ty: &TokenStream,
) -> (TokenStream, TokenStream, TokenStream) {
    match comparison {
        Comparison::PartialEq => (
            quote!(ArchivedEq),
            quote!(::core::cmp::PartialEq),
            quote! {
                #[inline]
                fn eq(&self, other: &Self) -> ::core::primitive::bool {
                    <#ty as #akt::ArchivedEq<'_, Self>>::same(self, other)
                }
            },
        ),
        Comparison::Eq => (
            quote!(ArchivedEq),
            quote!(::core::cmp::Eq),
            TokenStream::new(),
        ),
        Comparison::Hash => (
            quote!(ArchivedHash),
            quote!(::core::hash::Hash),
            quote! {
                #[inline]
                fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
                    <#ty as #akt::ArchivedHash<'_, Self>>::feed(self, state);
                }
            },
        ),
        Comparison::PartialOrd => (
            quote!(ArchivedOrd),
            quote!(::core::cmp::PartialOrd),
            quote! {
                #[inline]
                fn partial_cmp(
                    &self,
                    other: &Self,
                ) -> ::core::option::Option<::core::cmp::Ordering> {
                    ::core::option::Option::Some(::core::cmp::Ord::cmp(self, other))
                }
            },
        ),
        Comparison::Ord => (
            quote!(ArchivedOrd),
            quote!(::core::cmp::Ord),
            quote! {
                #[inline]
                fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
                    <#ty as #akt::ArchivedOrd<'_, Self>>::order(self, other)
                }
            },
        ),
    }
}
