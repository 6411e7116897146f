//! Requires a durable actor to say what an undone handler does to its transient fields.

use std::collections::BTreeSet;

use proc_macro2::TokenStream;
use quote::quote;

use crate::diagnostic::Code;
use crate::expand::handlers::context::Block;
use crate::model::handlers::{Handler, HookEvent, Method, Reply, UsedFields};
use crate::span::at;

/// Generates `Protocol::NEEDS_ABORT_HOOK`. For a generic actor, it also makes the [`checks`].
pub(crate) fn needs_abort_hook(block: &Block<'_>) -> Option<TokenStream> {
    let handlers = block.model.handlers.iter().map(|handler| &handler.method);
    let hooks = block.model.hooks.iter();
    let event_hooks = hooks.filter(|hook| hook.event == HookEvent::Event);
    let methods = handlers.chain(event_hooks.map(|hook| &hook.method));
    let may_change = may_change_cache(block, methods)?;
    let checks = block.is_generic().then(|| assertions(block));
    let checks = checks.into_iter().flatten();
    let checks = checks.map(|(conditions, check)| quote!(#conditions #check;));
    Some(quote!(const NEEDS_ABORT_HOOK: ::core::primitive::bool = { #(#checks)* #may_change };))
}

/// Generates `Protocol::UNDONE_FIELDS`, unless no handler that can fail may change a field.
pub(crate) fn undone_fields(block: &Block<'_>) -> Option<TokenStream> {
    if block.model.scope.is_some() {
        return None;
    }
    let handlers = block.model.handlers.iter().filter(|it| can_fail(it));
    let used = used_fields(handlers.map(|handler| &handler.method))?;
    Some(quote! {
        const UNDONE_FIELDS: ::core::option::Option<&'static [&'static ::core::primitive::str]> = #used;
    })
}

fn can_fail(handler: &Handler) -> bool {
    matches!(handler.reply, Reply::Sides { .. } | Reply::Alias(_))
}

/// Asserts that no handler whose `Err` undoes it may change a cache.
pub(crate) fn checks(block: &Block<'_>) -> TokenStream {
    if block.is_generic() {
        return TokenStream::new();
    }
    let checks = assertions(block).into_iter();
    checks
        .map(|(conditions, check)| quote!(#conditions const _: () = #check;))
        .collect()
}

/// Returns each assertion with its `cfg` attributes.
fn assertions<'a>(block: &Block<'a>) -> Vec<(&'a TokenStream, TokenStream)> {
    let assertion = |handler: &'a Handler| {
        let may_change = may_change_cache(block, [&handler.method].into_iter())?;
        let text = Code::UNDECLARED_CACHE.text(
            &format!("an `Err` from `{}` restores the stored fields, but not the `#[transient]` ones", handler.name),
            "mark those `#[transient(keep)]` if they do not depend on the stored fields, or else repair them in an `#[on(abort)]` hook",
        );
        let check = quote!(::core::assert!(!#may_change, "{}", #text));
        let conditions = &handler.method.forwarded.conditions;
        Some((conditions, at(handler.method.ident().span(), check)))
    };
    let handlers = block.model.handlers.iter().filter(|it| can_fail(it));
    handlers.filter_map(assertion).collect()
}

/// Generates whether one of the methods may change a cache that no hook repairs, unless that is known to be false.
fn may_change_cache<'a>(
    block: &Block<'_>,
    methods: impl Iterator<Item = &'a Method>,
) -> Option<TokenStream> {
    let mut hooks = block.model.hooks.iter();
    if block.model.scope.is_some() || hooks.any(|hook| hook.event == HookEvent::Abort) {
        return None;
    }
    let used = used_fields(methods)?;
    let akt = block.akt;
    let spec = block.spec();
    Some(quote!(#akt::may_change_cache(&<#spec as #akt::ActorSpec>::DURABILITY, #used)))
}

/// Generates the names of the fields that the methods may change, unless there are none. `None` stands for all.
fn used_fields<'a>(methods: impl Iterator<Item = &'a Method>) -> Option<TokenStream> {
    let names: Option<Vec<_>> = methods
        .filter(|method| method.is_mutable())
        .map(|method| match &method.used_fields {
            UsedFields::Named(names) => Some(names),
            UsedFields::All => None,
        })
        .collect();
    match names.map(|names| names.into_iter().flatten().collect::<BTreeSet<_>>()) {
        Some(names) if names.is_empty() => None,
        Some(names) => Some(quote!(::core::option::Option::Some(&[#(#names),*]))),
        None => Some(quote!(::core::option::Option::None)),
    }
}
