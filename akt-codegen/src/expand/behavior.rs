//! Generates the state enum for `#[actor(states(…))]`.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use syn::ext::IdentExt;

use crate::expand::generics;
use crate::model::actor::{Actor, States};

/// Returns the state type: the generated enum, or `NoStates`.
pub(crate) fn state(model: &Actor) -> TokenStream {
    match named(model) {
        Some((states, _)) => {
            let ident = &states.ident;
            quote!(#ident)
        }
        None => {
            let akt = &model.akt;
            quote!(#akt::NoStates)
        }
    }
}

/// Generates the enum and its impls, if the actor has states.
pub(crate) fn behavior(model: &Actor) -> TokenStream {
    let Some((states, names)) = named(model) else {
        return TokenStream::new();
    };
    let Actor {
        akt, ident, vis, ..
    } = model;
    let state = &states.ident;
    let attributes = &model.forwarded.on_types;
    let conditions = &model.forwarded.conditions;
    let (declared, used, clause) = generics::split(&generics::sendable(&model.generics));
    let texts: Vec<String> = names.iter().map(|name| name.unraw().to_string()).collect();
    let docs = texts.iter().map(|text| format!(" The `{text}` state."));
    let summary = format!(" The states of [`{}`].", ident.unraw());
    quote! {
        #attributes
        #[doc = #summary]
        #[derive(
            ::core::fmt::Debug,
            ::core::clone::Clone,
            ::core::marker::Copy,
            ::core::cmp::PartialEq,
            ::core::cmp::Eq,
            ::core::hash::Hash,
        )]
        #[repr(u8)]
        #vis enum #state {
            #(#[doc = #docs] #names,)*
        }
        #conditions
        #[automatically_derived]
        impl #akt::BehaviorState for #state {
            const ALL: &'static [Self] = &[#(Self::#names),*];
            fn index(self) -> ::core::primitive::u8 {
                self as ::core::primitive::u8
            }
            fn name(self) -> &'static ::core::primitive::str {
                match self {
                    #(Self::#names => #texts,)*
                }
            }
        }
        #conditions
        #[automatically_derived]
        impl #declared #akt::HasStates for #ident #used #clause {}
    }
}

/// Returns the distinct states, or `None` if there are none.
fn named(model: &Actor) -> Option<(&States, Vec<&Ident>)> {
    let states = model.states.as_ref()?;
    let names = states.distinct();
    (!names.is_empty()).then_some((states, names))
}
