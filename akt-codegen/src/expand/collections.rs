//! Generates the code that finds the durable collections among an actor's fields.
//!
//! The compiler decides which fields are collections, so aliases work, and so does a user's own type
//! with the same name.

use proc_macro2::TokenStream;
use quote::quote;
use syn::spanned::Spanned;

use crate::model::actor::Durable;
use crate::model::message::{Field, Message};
use crate::span::at;

/// Generates the type whose items differ for a collection. They need the [`import`].
pub(crate) fn probe(model: &Message, field: &Field) -> TokenStream {
    let akt = &model.akt;
    let ty = &field.ty;
    quote!(#akt::CollectionProbe::<#ty>)
}

pub(crate) fn import(model: &Message) -> TokenStream {
    let akt = &model.akt;
    quote!(use #akt::NotCollection as _;)
}

/// Generates `StoredState::list_collections`.
pub(crate) fn list(model: &Message) -> TokenStream {
    let import = import(model);
    let fields = model.fields().into_iter().map(|field| {
        let Field {
            conditions,
            member,
            name,
            ..
        } = field;
        let probe = probe(model, field);
        let is_hidden = field.is_hidden();
        quote!(#conditions #probe::list(&self.#member, #name, #is_hidden, __found);)
    });
    quote! {
        fn list_collections(&self, __found: &mut dyn ::core::any::Any) {
            #import
            #(#fields)*
        }
    }
}

/// Generates the statements that tell a `StoredSchema` how an undo restores each field.
pub(crate) fn undo_annotations(model: &Message) -> TokenStream {
    let import = import(model);
    let fields = model.fields().into_iter().map(|field| {
        let conditions = &field.conditions;
        let name = &field.name;
        let probe = probe(model, field);
        quote!(#conditions __schema.annotate_undo(#name, #probe::IS_CLONE, #probe::IS_COLLECTION);)
    });
    quote!(#import #(#fields)*)
}

/// Generates the statements that set `has_collections`, and refuse collections that cannot work.
pub(crate) fn options(durable: &Durable) -> TokenStream {
    let model = &durable.state;
    let akt = &model.akt;
    let import = import(model);
    let check = |function: TokenStream, field: &Field| {
        let conditions = &field.conditions;
        let ty = &field.ty;
        // The type keeps its own spans, so that errors inside it are reported once.
        let open = at(ty.span(), quote!(&#akt::CollectionProbe::<));
        let close = at(ty.span(), quote!(>::KIND));
        quote!(#conditions #akt::#function(#open #ty #close);)
    };
    let stored = model.fields().into_iter().map(|field| {
        if durable.events.is_some() || durable.records_changes {
            return check(quote!(check_recorded_field), field);
        }
        let conditions = &field.conditions;
        let probe = probe(model, field);
        quote!(#conditions { __options.has_collections |= #probe::IS_COLLECTION; })
    });
    let transient = durable.transient.iter();
    let transient = transient.map(|field| check(quote!(check_transient_field), field));
    quote!(#import #(#stored)* #(#transient)*)
}
