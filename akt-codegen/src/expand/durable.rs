//! Generates the traits of a durable actor.

use proc_macro2::{Literal, TokenStream};
use quote::{format_ident, quote};
use syn::spanned::Spanned;

use super::actor::duration;
use super::message::named;
use super::{generics, index};
use crate::model::actor::{Actor, Durable, Kind, MaxAge};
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
    let Actor { akt, ident, .. } = model;
    let durable = model.durable.as_ref()?;
    let (declared, used, clause) = generics::split(&generics::sendable(&model.generics));
    let conditions = &model.forwarded.conditions;
    let head = |name: TokenStream| quote!(#conditions #[automatically_derived] impl #declared #akt::#name for #ident #used #clause);
    let stored = head(quote!(StoredState));
    let marker = head(quote!(Durable));
    let fields = named::stored_fields(&durable.state);
    let undo = named::undo_functions(&durable.state);
    let plain = named::plain_function(&durable.state);
    let undo_schema = super::collections::undo_annotations(&durable.state);
    let options = options(durable);
    let is_grain = matches!(model.kind, Kind::Grain { .. });
    let index_options = is_grain.then(|| index::options(akt, &durable.indexes));
    let index_value = is_grain.then(|| index::value_method(akt, &durable.indexes));
    let descriptors = index::of_fields(model, &durable.indexes);
    let state_schema = named::stored_schema(&durable.state);
    let key_schema = match &model.kind {
        Kind::Grain { key: Some(key), .. } => Some(quote!(__schema.key::<#key>();)),
        _ => None,
    };
    let event_schema = durable
        .events
        .as_ref()
        .map(|_| quote!(#akt::describe_events::<Self>(__schema);));
    let (replay, sourced): (Option<_>, Option<_>) = durable.events.as_ref().map(|events| {
        let function = at(events.span(), quote!(#akt::replay_event::<Self>));
        let sourced = head(quote!(EventSourced));
        let replay = quote! {
            fn replay(&mut self, __event: &[::core::primitive::u8]) -> ::core::result::Result<(), #akt::NamedError> {
                #function(self, __event)
            }
        };
        (replay, quote!(#sourced { type Event = #events; }))
    }).unzip();
    Some(quote! {
        #akt::with_persistence! {
            #stored { #fields #undo #plain #replay #index_value }

            #marker {
                const OPTIONS: #akt::DurableOptions = {
                    let mut __options = #akt::DurableOptions::DEFAULT;
                    __options.describe = <Self as #akt::Durable>::describe_stored;
                    #options
                    #index_options
                    __options
                };

                fn describe_stored(__schema: &mut #akt::StoredSchema) {
                    #key_schema
                    #state_schema
                    #undo_schema
                    #event_schema
                }
            }

            #sourced
            #descriptors
        }
    })
}

/// Generates the assignments to the fields of `DurableOptions`.
fn options(durable: &Durable) -> TokenStream {
    let has_events = durable.events.is_some();
    let collections = super::collections::options(durable);
    let flags = [
        ("records_changes", durable.records_changes),
        ("has_complete_history", durable.has_complete_history),
        ("has_transient_fields", !durable.transient.is_empty()),
    ];
    let flags = flags.iter().filter(|(_, is_set)| *is_set);
    let flags = flags.map(|(name, _)| format_ident!("{name}"));
    let numbers = durable.numbers.iter().map(|(name, value)| {
        let name = format_ident!("{name}");
        let value = Literal::u64_unsuffixed(*value);
        quote!(__options.#name = #value;)
    });
    let max_age = match &durable.idempotency_max_age {
        Some(MaxAge::Limited(age)) => duration(age),
        Some(MaxAge::Forever) => Some(quote!(::core::time::Duration::MAX)),
        None => None,
    };
    let max_age = max_age
        .map(|age| quote!(__options.idempotency_max_age = ::core::option::Option::Some(#age);));
    let names = &durable.caches;
    let caches = (!names.is_empty()).then(|| quote!(__options.caches = &[#(#names),*];));
    quote! {
        #collections
        #caches
        __options.has_events = #has_events;
        #(__options.#flags = true;)*
        #(#numbers)*
        #max_age
    }
}
