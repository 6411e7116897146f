//! Expands `#[actor]` and `#[grain]` into the reference type and the `ActorSpec` impl.

use proc_macro2::{Delimiter, Group, Ident, Literal, Span, TokenStream};
use quote::{ToTokens, format_ident, quote};
use syn::spanned::Spanned;

use crate::expand::{behavior, generics, reference};
use crate::model::actor::{Actor, Capacity, DurationLit, Kind, Mailbox, Passivation};
use crate::span::{around, at};

pub(crate) fn actor(model: &Actor) -> TokenStream {
    // The lifetime is already reported, and every bound below would report it again.
    if model.generics.lifetimes().next().is_some() {
        return TokenStream::new();
    }
    let reference = reference::reference(model);
    let spec = spec(model);
    let grain_spec = grain_spec(model);
    let behavior = behavior::behavior(model);
    let reentrant = reentrant(model);
    let capacity_check = capacity_check(model);
    let durable = super::durable::impls(model);
    quote! {
           #reference #behavior #spec #capacity_check #reentrant         #grain_spec
           #durable
    }
}

fn spec(model: &Actor) -> TokenStream {
    let Actor {
        akt,
        ident,
        wire_name,
        ..
    } = model;
    let conditions = &model.forwarded.conditions;
    let (declared, used, clause) = generics::split(&generics::sendable(&model.generics));
    let remoting = match model.kind {
        Kind::Actor { remote: false, .. } => quote!(RemoteNo),
        Kind::Actor { remote: true, .. } | Kind::Grain { .. } => quote!(RemoteYes),
    };
    let mailbox = mailbox(model);
    let fault = match &model.fault {
        Some(fault) => quote!(#fault),
        None => quote!(::core::convert::Infallible),
    };
    let state = behavior::state(model);
    let stash = model.stash.map(|stash| {
        let stash = Literal::u64_unsuffixed(stash);
        quote!(const STASH: ::core::primitive::usize = #stash;)
    });
    let in_flight = model.requests.in_flight.map(|in_flight| {
        let in_flight = Literal::u64_unsuffixed(in_flight);
        quote!(const IN_FLIGHT: ::core::primitive::u32 = #in_flight;)
    });
    let max_future = model.max_future.map(|max_future| {
        let max_future = Literal::u64_unsuffixed(max_future);
        quote!(const MAX_FUTURE: ::core::primitive::usize = #max_future;)
    });
    let exact_name = model.exact_name.as_ref().map(|name| {
        let ty = quote!(::core::option::Option<&'static ::core::primitive::str>);
        quote!(const EXACT_NAME: #ty = ::core::option::Option::Some(#name);)
    });
    let passivation = passivation(model);
    let requires = requires(model);
    let durability = super::durable::spec_item(model);
    let unrecommended = generics::unrecommended(&model.forwarded);
    quote! {
        #conditions
        #unrecommended
        #[automatically_derived]
        impl #declared #akt::ActorSpec for #ident #used #clause {
            type Remoting = #akt::#remoting;
            type Fault = #fault;
            type State = #state;
            const NAME: &'static ::core::primitive::str = #wire_name;
            const MAILBOX: #akt::MailboxKind = #mailbox;
            #exact_name
            #stash
            #in_flight
            #max_future
            #passivation
            #requires
            #durability
        }
    }
}

/// Generates the `MailboxKind`. An invalid capacity is already reported and is treated as
/// unbounded.
fn mailbox(model: &Actor) -> TokenStream {
    let akt = &model.akt;
    let number = |capacity: &Capacity| match capacity {
        Capacity::Number { value, .. } => {
            let capacity = value.filter(|capacity| *capacity > 0)?;
            Some(Literal::usize_unsuffixed(capacity).into_token_stream())
        }
        Capacity::Constant(constant) => {
            let span = constant.span();
            let function = at(span, quote!(#akt::capacity));
            let mut argument = Group::new(Delimiter::Parenthesis, constant.to_token_stream());
            argument.set_span(Span::call_site().located_at(span));
            Some(quote!(#function #argument))
        }
    };
    let optional = |capacity: &Option<Capacity>| match capacity.as_ref().and_then(number) {
        Some(capacity) => quote!(::core::option::Option::Some(#capacity)),
        None => quote!(::core::option::Option::None),
    };
    let mailbox = match &model.mailbox {
        Mailbox::Bounded { capacity, overflow } => match (number(capacity), overflow) {
            (Some(capacity), None) => quote!(bounded(#capacity)),
            (Some(capacity), Some(overflow)) => {
                let overflow = format_ident!("{overflow}");
                quote!(Bounded { capacity: #capacity, overflow: #akt::Overflow::#overflow })
            }
            (None, _) => quote!(Unbounded),
        },
        Mailbox::Priority { capacity, stable } => {
            let capacity = optional(capacity);
            quote!(Priority { capacity: #capacity, stable: #stable })
        }
        Mailbox::Fair { capacity } => {
            let capacity = optional(capacity);
            quote!(Fair { capacity: #capacity })
        }
        Mailbox::Custom(create) => quote!(custom(|| ::std::boxed::Box::new(#create))),
        Mailbox::Unbounded => quote!(Unbounded),
    };
    quote!(#akt::MailboxKind::#mailbox)
}

/// Evaluates a constant capacity at the actor's declaration, so that errors appear there and not at
/// the first spawn. This is not possible for a generic actor.
fn capacity_check(model: &Actor) -> Option<TokenStream> {
    let Actor { akt, ident, .. } = model;
    let constant = matches!(model.mailbox.capacity(), Some(Capacity::Constant(_)));
    let conditions = &model.forwarded.conditions;
    (constant && model.generics.params.is_empty()).then(|| {
        quote! {
            #conditions
            const _: #akt::MailboxKind = <#ident as #akt::ActorSpec>::MAILBOX;
        }
    })
}

fn passivation(model: &Actor) -> Option<TokenStream> {
    let Kind::Actor { passivation, .. } = &model.kind else {
        return None;
    };
    let akt = &model.akt;
    let passivation = match passivation.as_deref()? {
        Passivation::Idle(idle) => {
            let idle = duration(idle)?;
            quote!(Idle(#idle))
        }
        Passivation::Messages(messages) => {
            let messages = Literal::u64_unsuffixed(*messages);
            quote!(Messages(#messages))
        }
    };
    Some(quote!(const PASSIVATION: #akt::Passivation = #akt::Passivation::#passivation;))
}

pub(super) fn duration(idle: &DurationLit) -> Option<TokenStream> {
    let millis = Literal::u64_unsuffixed(idle.millis?);
    Some(quote!(::core::time::Duration::from_millis(#millis)))
}

fn requires(model: &Actor) -> Option<TokenStream> {
    let Kind::Actor { requires, .. } = &model.kind else {
        return None;
    };
    if requires.is_empty() {
        return None;
    }
    let akt = &model.akt;
    // Use the type's span, so that unmet bounds are reported there.
    let required = requires.iter().map(|ty| {
        let ty = ty.to_token_stream();
        let of = around(quote!(#akt::Requirement::of::), &TokenStream::new(), &ty);
        quote!(#of())
    });
    Some(quote! {
        fn requires() -> #akt::std::vec::Vec<#akt::Requirement> {
            ::core::convert::From::from([#(#required),*])
        }
    })
}

/// Generates the `Reentrant` impl, which allows the actor to make requests.
fn reentrant(model: &Actor) -> Option<TokenStream> {
    let Actor { akt, ident, .. } = model;
    let reentrancy = format_ident!("{}", model.requests.reentrancy?);
    let conditions = &model.forwarded.conditions;
    let (declared, used, clause) = generics::split(&generics::sendable(&model.generics));
    Some(quote! {
        #conditions
        #[automatically_derived]
        impl #declared #akt::Reentrant for #ident #used #clause {
            const REENTRANCY: #akt::Reentrancy = #akt::Reentrancy::#reentrancy;
        }
    })
}

fn grain_spec(model: &Actor) -> TokenStream {
    let Kind::Grain {
        key: Some(key),
        idle,
        has_factory,
        is_strict,
        fields,
        ..
    } = &model.kind
    else {
        return TokenStream::new();
    };
    let Actor { akt, ident, .. } = model;
    // Use the same hygiene as the other items at this span, so that rustc deduplicates their
    // errors.
    let mut ident = ident.clone();
    ident.set_span(ident.span().resolved_at(Span::call_site()));
    let conditions = &model.forwarded.conditions;
    let (declared, used, clause) = generics::split(&generics::sendable(&reference::handled(model)));
    let idle = match idle.as_ref().and_then(|idle| duration(idle)) {
        Some(idle) => idle,
        None => quote!(#akt::GRAIN_IDLE),
    };
    // Span the whole item over the key type, so that rustc highlights the key if it is private.
    let tokens = key.to_token_stream();
    let end = tokens
        .into_iter()
        .last()
        .map_or(key.span(), |last| last.span());
    let declares = at(key.span(), quote!(type Key =));
    let ends = at(end, quote!(;));
    let strict = is_strict.then(|| {
        quote!(
            const STRICT: ::core::primitive::bool = true;
        )
    });
    let addresses = field_addresses(akt, fields);
    let (name, constant) = if *has_factory {
        (quote!(Grain), quote!(IDLE_TIMEOUT))
    } else {
        (quote!(GrainSpec), quote!(IDLE))
    };
    quote! {
        #conditions
        #[automatically_derived]
        impl #declared #akt::#name for #ident #used #clause {
            #declares #key #ends
            const #constant: ::core::time::Duration = #idle;
            #strict
            #addresses
        }
    }
}

/// Generates the function by which a handoff names the migrated fields. It is inline, so that only a kind that
/// migrates has its machine code.
fn field_addresses(akt: &TokenStream, fields: &[(TokenStream, Ident)]) -> Option<TokenStream> {
    if fields.is_empty() {
        return None;
    }
    let statements = fields.iter().map(|(conditions, field)| {
        let name = field.to_string();
        quote!(#conditions __fields.insert(#name, &raw const __grain.#field);)
    });
    Some(quote! {
        #[inline]
        fn list_field_addresses(__grain: &Self, __fields: &mut #akt::FieldAddresses) {
            #(#statements)*
        }
    })
}
