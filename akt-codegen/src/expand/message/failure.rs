//! Generates the items of `Schema` that find the variants with the status 500 or 503.

use proc_macro2::TokenStream;
use quote::quote;

use crate::model::message::{Message, RETRYABLE, Shape, Variant, is_failure};

pub(super) fn items(model: &Message) -> Option<TokenStream> {
    let Shape::Enum(variants) = &model.shape else {
        return None;
    };
    let akt = &model.akt;
    let failures = variants.iter().filter(|it| is_failure(it.status));
    let arms = failures.map(|variant| {
        let conditions = &variant.conditions;
        let ident = &variant.ident;
        let name = &variant.name;
        let is_retryable = variant.status == Some(RETRYABLE);
        quote! {
            #conditions
            Self::#ident { .. } => ::core::option::Option::Some(
                #akt::Failure::new(#is_retryable, #name, #akt::ErrorProbe(__value).error()),
            ),
        }
    });
    let arms: Vec<TokenStream> = arms.collect();
    (!arms.is_empty()).then(|| {
        quote! {
            const MAY_FAIL: ::core::primitive::bool = true;
            fn failure(__value: &Self) -> ::core::option::Option<#akt::Failure> {
                use #akt::NotAnError as _;
                match __value {
                    #(#arms)*
                    _ => ::core::option::Option::None,
                }
            }
        }
    })
}

/// Generates the statement of `describe` that lets an enclosing error find such a variant.
pub(super) fn described(model: &Message) -> Option<TokenStream> {
    items(model).map(|_| quote!(__schema.note_failure();))
}

/// Generates the statement of `put` that reports a variant with a status, wherever it is in a value. That keeps a
/// failure from HTTP clients, and makes a refusal final although it contains a cause.
pub(super) fn marked(model: &Message) -> Option<TokenStream> {
    let Shape::Enum(variants) = &model.shape else {
        return None;
    };
    let akt = &model.akt;
    let decides = |variant: &&Variant| {
        is_failure(variant.status) || (variant.status.is_some() && !variant.fields.is_empty())
    };
    let arms = variants.iter().filter(decides).map(|variant| {
        let conditions = &variant.conditions;
        let ident = &variant.ident;
        quote!(#conditions Self::#ident { .. } => __out.mark_status(<Self as #akt::Schema>::failure(self)),)
    });
    let arms: Vec<TokenStream> = arms.collect();
    (!arms.is_empty()).then(|| quote!(match self { #(#arms)* _ => {} }))
}

/// Implements `NeverRefuses` for an enum whose variants all have the status 500 or 503.
pub(super) fn never_refuses(model: &Message) -> Option<TokenStream> {
    let Shape::Enum(variants) = &model.shape else {
        return None;
    };
    let Message { akt, ident, .. } = model;
    let conditions = &model.forwarded.conditions;
    let (declared, used, clause) = model.generics.split_for_impl();
    let only_fails = !variants.is_empty() && variants.iter().all(|it| is_failure(it.status));
    only_fails
        .then(|| quote!(#conditions impl #declared #akt::NeverRefuses for #ident #used #clause {}))
}
