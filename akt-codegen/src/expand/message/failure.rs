//! Generates the items of `Schema` that find the variants with the status 500 or 503.

use proc_macro2::TokenStream;
use quote::quote;

use crate::model::message::{Message, RETRYABLE, Shape, is_failure};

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

/// Generates the statement of `put` that keeps such a variant from HTTP clients, wherever it is in a response.
pub(super) fn marked(model: &Message) -> Option<TokenStream> {
    let akt = &model.akt;
    items(model)?;
    Some(quote! {
        if <Self as #akt::Schema>::failure(self).is_some() {
            __out.mark_cause();
        }
    })
}
