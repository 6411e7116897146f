//! Generates the traits of a durable actor.

use proc_macro2::{Literal, TokenStream};
use quote::{format_ident, quote};
use syn::spanned::Spanned;

use super::generics;
use super::message::named;
use crate::model::actor::Actor;
use crate::span::at;

/// Returns the `ActorSpec` item that makes the engine load and save the actor.
pub(crate) fn spec_item(model: &Actor) -> Option<TokenStream> {
    let akt = &model.akt;
    model
        .durable
        .as_ref()
        .map(|_| quote!(#akt::durability_item!();))
}

pub(crate) fn impls(model: &Actor) -> Option<TokenStream> {
    let (Actor { akt, ident, .. }, durable) = (model, model.durable.as_ref()?);
    let (declared, used, clause) = generics::split(&generics::sendable(&model.generics));
    let conditions = &model.forwarded.conditions;
    let head = |name: TokenStream| quote!(#conditions #[automatically_derived] impl #declared #akt::#name for #ident #used #clause);
    let (stored, marker) = (head(quote!(StoredState)), head(quote!(Durable)));
    let fields = named::stored_fields(&durable.state);
    let has_events = durable.events.is_some();
    let changes = durable
        .records_changes
        .then(|| quote!(__options.records_changes = true;));
    let numbers = durable.numbers.iter().map(|(name, value)| {
        let (name, value) = (format_ident!("{name}"), Literal::u64_unsuffixed(*value));
        quote!(__options.#name = #value;)
    });
    let (replay, sourced): (Option<_>, Option<_>) = durable.events.as_ref().map(|events| {
        let function = at(events.span(), quote!(#akt::replay_event::<Self>));
        let sourced = head(quote!(EventSourced));
        let replay = quote! {
            fn replay(&mut self, __event: &[::core::primitive::u8]) -> ::core::result::Result<(), #akt::DecodeError> {
                #function(self, __event)
            }
        };
        (replay, quote!(#sourced { type Event = #events; }))
    }).unzip();
    Some(quote! {
        #akt::with_persistence! {
            #stored { #fields #replay }

            #marker {
                const OPTIONS: #akt::DurableOptions = {
                    let mut __options = #akt::DurableOptions::DEFAULT;
                    __options.has_events = #has_events;
                    #changes
                    #(#numbers)*
                    __options
                };
            }

            #sourced
        }
    })
}
