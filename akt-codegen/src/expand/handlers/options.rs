//! Generates the per-handler dispatch options and their compile-time checks.

use std::collections::BTreeSet;

use proc_macro2::{Ident, Literal, Span, TokenStream};
use quote::{format_ident, quote};
use syn::spanned::Spanned;
use syn::{Attribute, Type};

use crate::diagnostic::Code;
use crate::expand::handlers::context::{Block, method_name};
use crate::model::handlers::{Handler, ReplyMode};
use crate::span::at;
use crate::validate::options::otherwise_without_use;

/// Generates `Protocol::MANNERS` and `Protocol::manner` if any handler has options. Protocol
/// methods have none: callers use the options of the implementing handler.
pub(crate) fn option_items(block: &Block<'_>, handlers: &[Handler]) -> TokenStream {
    let akt = block.akt;
    let protocol = block.protocol;
    if matches!(block.self_ty, Type::TraitObject(_)) {
        return quote!(
            const DECLARED: ::core::primitive::bool = true;
        );
    }
    let configured: Vec<&Handler> = handlers
        .iter()
        .filter(|handler| {
            !handler.dispatch_options.is_plain() || handler.answer == ReplyMode::Deferred
        })
        .collect();
    if configured.is_empty() {
        return TokenStream::new();
    }
    let arms = configured.iter().map(|handler| {
        let conditions = &handler.method.forwarded.conditions;
        let variant = &handler.variant;
        let dispatch_options = dispatch_options(block, handler);
        quote!(#conditions #protocol::#variant { .. } => #dispatch_options,)
    });
    let any_enabled = any_enabled(&configured);
    let timeouts = timeouts(&configured);
    let inbound = inbound_options(block, &configured);
    quote! {
        const MANNERS: ::core::primitive::bool = #any_enabled;
        #timeouts
        fn manner(&self) -> #akt::HandlerOptions {
            match self {
                #(#arms)*
                #inbound
                #protocol::__Carried(__carried) => #akt::Protocol::manner(&__carried.0),
                _ => #akt::HandlerOptions::PLAIN,
            }
        }
    }
}

/// Generates `Protocol::INLINE` and `Protocol::is_inline` if any handler is marked `inline`.
pub(crate) fn inline(block: &Block<'_>, handlers: &[Handler]) -> Option<TokenStream> {
    let protocol = block.protocol;
    let arms: Vec<TokenStream> = handlers
        .iter()
        .filter(|handler| handler.dispatch_options.inline.is_some())
        .map(|handler| {
            let conditions = &handler.method.forwarded.conditions;
            let variant = &handler.variant;
            quote!(#conditions #protocol::#variant { .. } => true,)
        })
        .collect();
    (!arms.is_empty()).then(|| {
        quote! {
            const INLINE: ::core::primitive::bool = true;
            #[inline]
            fn is_inline(&self) -> ::core::primitive::bool {
                match self {
                    #(#arms)*
                    _ => false,
                }
            }
        }
    })
}

/// Generates `Protocol::is_immediate` if any handler replies without waiting.
pub(crate) fn immediate(block: &Block<'_>, handlers: &[Handler]) -> Option<TokenStream> {
    let protocol = block.protocol;
    let is_immediate = |handler: &&Handler| {
        !handler.method.is_async()
            && handler.answer != ReplyMode::Deferred
            && handler.dispatch_options.blocking.is_none()
    };
    let arms: Vec<TokenStream> = handlers
        .iter()
        .filter(is_immediate)
        .map(|handler| {
            let conditions = &handler.method.forwarded.conditions;
            let variant = &handler.variant;
            quote!(#conditions #protocol::#variant { .. } => true,)
        })
        .collect();
    // A protocol's method says nothing about the handler that implements it.
    if arms.is_empty() || matches!(block.self_ty, Type::TraitObject(_)) {
        return None;
    }
    let body = if arms.len() == handlers.len() {
        quote!(true)
    } else {
        quote!(match self {
            #(#arms)*
            _ => false,
        })
    };
    Some(quote! {
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            #body
        }
    })
}

/// Generates the match arm that gives a serialized call the options that a mailbox reads.
fn inbound_options(block: &Block<'_>, configured: &[&Handler]) -> Option<TokenStream> {
    let akt = block.akt;
    let protocol = block.protocol;
    let entries: Vec<TokenStream> = configured
        .iter()
        .filter_map(|handler| {
            let options = &handler.dispatch_options;
            let reentrant = options.reentrant.is_some().then(|| quote!(.reentrant()));
            let priority = options.raised_priority().map(|(_, priority)| {
                let priority = Literal::u8_unsuffixed(*priority);
                quote!(.priority(#priority))
            });
            if reentrant.is_none() && priority.is_none() {
                return None;
            }
            let options = quote!(#akt::HandlerOptions::PLAIN #reentrant #priority);
            let conditions = &handler.method.forwarded.conditions;
            let name = &handler.name;
            let method = if block.has_codec(handler) {
                let method = method_name(handler);
                quote!(Some(#method))
            } else {
                quote!(None)
            };
            Some(quote!(#conditions (#name, ::core::option::Option::#method, #options)))
        })
        .collect();
    (!entries.is_empty()).then(|| {
        quote!(#protocol::__Inbound(__call) => #akt::inbound_options::<Self>(__call, &[#(#entries),*]),)
    })
}

/// Generates `Protocol::TIMEOUTS`, for looking up a timeout without a message.
fn timeouts(configured: &[&Handler]) -> TokenStream {
    let timeouts: Vec<TokenStream> = configured
        .iter()
        .filter_map(|handler| {
            let millis = handler.dispatch_options.timeout.as_ref()?.millis?;
            let millis = Literal::u32_unsuffixed(u32::try_from(millis).unwrap_or(u32::MAX));
            let conditions = &handler.method.forwarded.conditions;
            let name = &handler.name;
            Some(quote!(#conditions (#name, #millis)))
        })
        .collect();
    if timeouts.is_empty() {
        return TokenStream::new();
    }
    quote! {
        const TIMEOUTS: &'static [(&'static ::core::primitive::str, ::core::primitive::u32)] =
            &[#(#timeouts),*];
    }
}

/// Generates an expression that is true if any of the handlers is enabled by `cfg`.
fn any_enabled(configured: &[&Handler]) -> TokenStream {
    let conditions: Vec<&TokenStream> = configured
        .iter()
        .map(|handler| &handler.method.forwarded.conditions)
        .collect();
    if conditions.iter().any(|conditions| conditions.is_empty()) {
        return quote!(true);
    }
    quote!({
        const __TREATED: &[()] = &[#(#conditions ()),*];
        !__TREATED.is_empty()
    })
}

fn dispatch_options(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let dispatch_options = &handler.dispatch_options;
    let states = dispatch_options.states.as_ref().map(|states| {
        let bits = bits(block, states);
        let variant = dispatch_options
            .otherwise
            .as_ref()
            .map_or("Stash", |it| it.variant);
        let otherwise = format_ident!("{variant}");
        // A generic actor's states can be checked only inside the impl.
        let applies = applies(block, handler).filter(|_| block.is_generic());
        let applies = applies.map(|applies| quote!(const { #applies };));
        quote!(.states({ #applies #bits }, #akt::WrongStatePolicy::#otherwise))
    });
    let reentrant = dispatch_options
        .reentrant
        .is_some()
        .then(|| quote!(.reentrant()));
    let deferred = (handler.answer == ReplyMode::Deferred).then(|| quote!(.later()));
    let blocking = dispatch_options
        .blocking
        .is_some()
        .then(|| quote!(.blocking()));
    let priority = dispatch_options.raised_priority().map(|(key, priority)| {
        let priority = Literal::u8_unsuffixed(*priority);
        // A generic actor's mailbox can be checked only inside the impl.
        let orders = block.is_generic().then(|| orders_messages(block, key));
        let orders = orders.map(|orders| quote!(const { #orders };));
        quote!(.priority({ #orders #priority }))
    });
    let timeout = dispatch_options
        .timeout
        .as_ref()
        .and_then(|timeout| timeout.millis);
    let timeout = timeout.map(|millis| {
        let millis = Literal::u64_unsuffixed(millis);
        quote!(.timeout(::core::time::Duration::from_millis(#millis)))
    });
    quote!(#akt::HandlerOptions::PLAIN #states #reentrant #blocking #deferred #priority #timeout)
}

/// Generates a bit mask of the states.
fn bits(block: &Block<'_>, states: &[Ident]) -> TokenStream {
    let bits = states.iter().map(|name| bit(block, name));
    quote!(#(#bits)|*)
}

/// Generates a state's bit, at the span of its name so that rustc reports typos there.
fn bit(block: &Block<'_>, name: &Ident) -> TokenStream {
    let akt = block.akt;
    let spec = block.spec();
    let path = at(name.span(), quote!(<<#spec as #akt::ActorSpec>::State>::));
    quote!((1 << (#path #name as ::core::primitive::u32)))
}

/// Asserts that the actor has the features that its handlers' options need: states, remoting and
/// reentrancy.
pub(crate) fn obligations(block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let spec = block.spec();
    let mut seen = BTreeSet::new();
    let mut obligations = TokenStream::new();
    for handler in &block.model.handlers {
        let conditions = &handler.method.forwarded.conditions;
        let span = handler.wire.remote_option.as_ref().map(Spanned::span);
        if let Some(span) = span.or_else(|| of_an_argument(block, handler)) {
            let remoting = quote!(<#spec as #akt::ActorSpec>::Remoting);
            let obligation = at(span, quote!(#akt::ForOtherNodes<#remoting>));
            obligations.extend(quote!(#conditions _: #obligation,));
        }
        if let Some(span) = &handler.dispatch_options.reentrant {
            let obligation = at(span.span(), quote!(#akt::MakesRequests<#spec>));
            obligations.extend(quote!(#conditions _: #obligation,));
        }
        let state = handler
            .dispatch_options
            .states
            .as_ref()
            .and_then(|states| states.first());
        if let Some(state) = state
            && seen.insert(conditions.to_string())
        {
            let obligation = at(state.span(), quote!(#akt::WithStates<#spec>));
            obligations.extend(quote!(#conditions _: #obligation,));
        }
    }
    obligations
}

/// Finds a `#[default]` or `#[rename_from]` argument of an actor that implements protocols. It
/// affects only direct remote calls; calls through a protocol use the protocol's attributes.
fn of_an_argument(block: &Block<'_>, handler: &Handler) -> Option<Span> {
    if block.model.protocols.is_empty() {
        return None;
    }
    let mut attributes = handler
        .method
        .parameters
        .iter()
        .flat_map(|parameter| &parameter.attributes);
    let is_remote_option = |attribute: &&Attribute| {
        let path = attribute.path();
        path.is_ident("default") || path.is_ident("rename_from")
    };
    attributes
        .find(is_remote_option)
        .map(|attribute| attribute.path().span())
}

/// Asserts that the actor has a priority mailbox if a handler sets `priority`.
pub(crate) fn priority_checks(block: &Block<'_>) -> TokenStream {
    if block.is_generic() {
        return TokenStream::new();
    }
    let handlers = block.model.handlers.iter();
    handlers
        .filter_map(|handler| {
            let (key, _) = handler.dispatch_options.raised_priority()?;
            let conditions = &handler.method.forwarded.conditions;
            let orders = orders_messages(block, key);
            Some(quote!(#conditions const _: () = #orders;))
        })
        .collect()
}

/// Asserts that each `otherwise` applies in at least one state.
pub(crate) fn otherwise_checks(block: &Block<'_>) -> TokenStream {
    if block.is_generic() {
        return TokenStream::new();
    }
    let handlers = block.model.handlers.iter();
    handlers
        .filter_map(|handler| {
            let conditions = &handler.method.forwarded.conditions;
            let applies = applies(block, handler)?;
            Some(quote!(#conditions const _: () = #applies;))
        })
        .collect()
}

/// Asserts that `in` does not list every state. A single state needs no check, because an actor has
/// at least two.
fn applies(block: &Block<'_>, handler: &Handler) -> Option<TokenStream> {
    let akt = block.akt;
    let spec = block.spec();
    let otherwise = handler.dispatch_options.otherwise.as_ref()?;
    let states = handler.dispatch_options.states.as_ref()?;
    let states = Some(states).filter(|states| states.len() > 1)?;
    let text = Code::OTHERWISE_ALONE.text(
        &otherwise_without_use(handler),
        "remove both `otherwise` and `in`",
    );
    let named = Literal::usize_unsuffixed(states.len());
    let all = quote!(<<#spec as #akt::ActorSpec>::State as #akt::BehaviorState>::ALL.len());
    Some(at(
        otherwise.key.span(),
        quote!(::core::assert!(#named != #all, "{}", #text)),
    ))
}

fn orders_messages(block: &Block<'_>, span: &Ident) -> TokenStream {
    let akt = block.akt;
    let spec = block.spec();
    at(
        span.span(),
        quote!(#akt::assert_orders_by_urgency(<#spec as #akt::ActorSpec>::MAILBOX)),
    )
}
