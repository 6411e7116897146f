//! Parses the input of the `implement` macro, which is four braced groups.
//!
//! The protocol's callback macro supplies the first, and `#[handlers(Ledger)]` the others:
//!
//! ```text
//! { #[remote] trait Ledger { fn post(&self, amount: u64) -> u64; } }
//! { ::akt::__private }
//! { bank::Ledger }
//! { impl Account { #[handler] pub fn post(&mut self, amount: u64) -> u64; } }
//! ```

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use quote::quote;

use crate::diagnostic::Diagnostics;
use crate::model::contract::Implementation;
use crate::model::handlers::Handlers;
use crate::parse::{contract, handlers};

/// Parses the input, or returns `None` if it is invalid. The trait and the block report their own
/// errors.
pub(crate) fn implementation(input: TokenStream) -> Option<Implementation> {
    let mut parts = input.into_iter().filter_map(|token| match token {
        TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => Some(group.stream()),
        _ => None,
    });
    let mut diagnostics = Diagnostics::new();
    let mut read = || {
        let declared = parts.next()?;
        let is_remote = matches!(
            declared.clone().into_iter().next(),
            Some(TokenTree::Punct(_))
        );
        let remote = is_remote.then(|| quote!(remote));
        let contract = contract::contract(quote!(#remote), &declared, &mut diagnostics)?;
        let akt = parts.next()?;
        let path = syn::parse2(parts.next()?).ok()?;
        let block = parts.next()?;
        let handlers = handlers::block(akt, Vec::new(), &block, &mut diagnostics)?;
        Some(Implementation {
            path,
            contract,
            handlers,
        })
    };
    let read = read();
    diagnostics.finish().is_none().then_some(read).flatten()
}

/// Returns the block's handler signatures as input for `implement`.
pub(crate) fn signatures(model: &Handlers) -> TokenStream {
    let Handlers {
        generics, self_ty, ..
    } = model;
    let clause = &generics.where_clause;
    let conditions = &model.forwarded.conditions;
    let signatures = model.handlers.iter().map(|handler| {
        let method = &handler.method;
        let conditions = &method.forwarded.conditions;
        let vis = handler.public.then_some(&method.vis);
        let signature = &method.signature;
        let local = handler.wire.local.as_ref().map(|local| quote!((#local)));
        quote!(#conditions #[handler #local] #vis #signature;)
    });
    quote!(#conditions impl #generics #self_ty #clause { #(#signatures)* })
}
