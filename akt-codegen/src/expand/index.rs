//! Generates the descriptors of a grain's indexes, and the functions that encode their values.
//!
//! `#[grain]` cannot see the indexed methods. So it names `Self::__AKT_COMPUTED_INDEXES` and
//! `Self::__akt_computed_value`, which are empty trait items unless `#[handlers]` defines inherent ones.

use proc_macro2::{Literal, TokenStream};
use quote::{format_ident, quote};
use syn::ext::IdentExt;
use syn::spanned::Spanned;

use super::generics;
use crate::model::actor::Actor;
use crate::model::handlers::Handlers;
use crate::model::index::Index;
use crate::span::at;

/// Generates the descriptors of the indexed fields.
pub(crate) fn of_fields(model: &Actor, indexes: &[Index]) -> Option<TokenStream> {
    let Actor { akt, ident, .. } = model;
    let (declared, used, clause) = generics::split(&generics::sendable(&model.generics));
    let conditions = &model.forwarded.conditions;
    let descriptors = indexes.iter().map(|index| descriptor(akt, index));
    (!indexes.is_empty())
        .then(|| quote!(#conditions impl #declared #ident #used #clause { #(#descriptors)* }))
}

/// Generates the assignments to the fields of `DurableOptions`.
pub(crate) fn options(akt: &TokenStream, fields: &[Index]) -> TokenStream {
    let specs = specs(akt, fields);
    let fields = (!fields.is_empty()).then(|| quote!(__options.field_indexes = const { #specs };));
    quote!(#fields __options.computed_indexes = Self::__AKT_COMPUTED_INDEXES;)
}

/// Generates `StoredState::index_value`.
pub(crate) fn value_method(akt: &TokenStream, fields: &[Index]) -> TokenStream {
    let signature = value_signature(akt);
    let returns = fields
        .iter()
        .map(|index| return_value(akt, index, &quote!()));
    quote! {
        fn index_value #signature {
            #(#returns)*
            Self::__akt_computed_value(self, __index)
        }
    }
}

pub(crate) fn of_methods(model: &Handlers) -> Option<TokenStream> {
    let Handlers {
        akt,
        self_ty,
        indexes,
        ..
    } = model;
    let check = at(
        indexes.first()?.ident.span(),
        quote!(__index_requires::<Self>();),
    );
    let conditions = &model.forwarded.conditions;
    let descriptors = indexes.iter().map(|index| descriptor(akt, index));
    let specs = specs(akt, indexes);
    let signature = value_signature(akt);
    let returns = indexes
        .iter()
        .map(|index| return_value(akt, index, &quote!(())));
    Some(quote! {
        #akt::with_persistence! {
            #conditions
            impl #self_ty {
                #(#descriptors)*

                pub(crate) const __AKT_COMPUTED_INDEXES: &'static [#akt::IndexSpec] = #specs;

                pub(crate) fn __akt_computed_value #signature {
                    fn __index_requires<__G: #akt::Durable + #akt::Grain>() {}
                    #check
                    #(#returns)*
                    ::core::option::Option::None
                }
            }
        }
    })
}

fn descriptor(akt: &TokenStream, index: &Index) -> TokenStream {
    let Index { conditions, ty, .. } = index;
    let name = index.ident.unraw();
    let function = format_ident!("by_{name}");
    let doc = format!("Returns the index on `{name}`, to pass to `Node::index`.");
    let spec = spec(akt, index);
    quote! {
        #conditions
        #[doc = #doc]
        #[must_use]
        pub const fn #function() -> #akt::Index<Self, #ty> {
            #akt::Index::new(#spec)
        }
    }
}

fn spec(akt: &TokenStream, index: &Index) -> TokenStream {
    let Index { ty, is_unique, .. } = index;
    let name = index.ident.unraw().to_string();
    let version = Literal::u64_unsuffixed(index.version);
    let from_plain = index.is_from_plain.then(|| quote!(.with_plain_entries()));
    quote!(#akt::IndexSpec::new::<#ty>(#name, #is_unique, #version) #from_plain)
}

fn specs(akt: &TokenStream, indexes: &[Index]) -> TokenStream {
    let conditions = indexes.iter().map(|index| &index.conditions);
    let specs = indexes.iter().map(|index| spec(akt, index));
    quote!(&[#(#conditions #specs),*])
}

fn value_signature(akt: &TokenStream) -> TokenStream {
    quote! {
        (&self, __index: &::core::primitive::str)
            -> ::core::option::Option<#akt::std::vec::Vec<::core::primitive::u8>>
    }
}

/// Generates a statement that returns the value if `__index` names it. `call` is `()` for a method.
fn return_value(akt: &TokenStream, index: &Index, call: &TokenStream) -> TokenStream {
    let Index {
        ident,
        conditions,
        ty,
        ..
    } = index;
    let name = ident.unraw().to_string();
    let value = if index.is_option {
        let encode = at(ty.span(), quote!(#akt::index_value));
        quote!(self.#ident #call.as_ref().map(#encode::<#ty>))
    } else {
        let encode = at(ty.span(), quote!(#akt::index_entry));
        quote!(#encode::<#ty>(&self.#ident #call))
    };
    quote!(#conditions if __index == #name { return #value; })
}
