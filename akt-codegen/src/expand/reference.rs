//! Generates the actor reference, such as `AccountRef`, and its trait impls.
//!
//! The message enum is not nameable outside its `#[handlers]` expansion, so it is reached through
//! the actor. The `TypedRef` and serialization impls are conditional on the actor having handlers.
//! A missing `#[handlers]` block therefore causes one error, with a message defined by the runtime.

use proc_macro2::TokenStream;
use quote::quote;
use syn::ext::IdentExt;
use syn::{Generics, parse_quote};

use crate::expand::generics;
use crate::expand::ref_codec::of_reference;
use crate::model::actor::{Actor, Kind};
use crate::span::at;

pub(crate) fn reference(model: &Actor) -> TokenStream {
    let Actor {
        akt,
        ident,
        vis,
        reference,
        ..
    } = model;
    let forwarded = &model.forwarded;
    let attributes = &forwarded.on_types;
    let docs = &forwarded.docs;
    let bounds = generics::sendable(&model.generics);
    let (_, _, clause) = generics::split(&bounds);
    let name = ident.unraw().to_string();
    let article = if name.starts_with(['A', 'E', 'I', 'O']) {
        "an"
    } else {
        "a"
    };
    let summary = format!(" A reference to {article} [`{name}`] actor.");
    let space = if docs.is_empty() {
        TokenStream::new()
    } else {
        quote!(#[doc = ""])
    };
    // Everything that needs the handlers shares this span, so that their absence is reported once.
    let span = ident.span();
    let protocol = protocol(model);
    let inner = at(span, quote!(#akt::ActorRef<#protocol>));
    let impls = impls(model, &inner);
    quote! {
        #attributes
        #[doc = #summary]
        #space
        #docs
        #vis struct #reference #bounds(#inner) #clause;
        #impls
    }
}

/// Names the actor's message enum.
///
/// `Handles` has no `Send` bound, so a non-`Send` actor is reported only at its `Actor` impl.
/// Generic actors use `Actor`, because rustc would otherwise report a missing bound twice.
fn protocol(model: &Actor) -> TokenStream {
    let Actor { akt, ident, .. } = model;
    let (_, used, _) = generics::split(&model.generics);
    if model.generics.params.is_empty() {
        quote!(<#ident as #akt::Handles>::Protocol)
    } else {
        quote!(<#ident #used as #akt::Actor>::Protocol)
    }
}

/// Generates the trait impls. Except for their generics, they have the span of the actor's name.
fn impls(model: &Actor, inner: &TokenStream) -> TokenStream {
    let Actor {
        akt,
        ident,
        reference,
        ..
    } = model;
    let conditions = &model.forwarded.conditions;
    let (declared, used, clause) = generics::split(&generics::sendable(&model.generics));
    let handled = handled(model);
    let implemented = |(trait_, body): (TokenStream, TokenStream)| {
        let trait_ = at(ident.span(), trait_);
        let body = at(ident.span(), body);
        quote! {
            #conditions
            #[automatically_derived]
            impl #declared #trait_ for #reference #used #clause #body
        }
    };
    let codec = match model.kind {
        Kind::Grain { key: Some(_), .. } => quote!(#akt::GrainReference<#ident #used>),
        Kind::Actor { .. } | Kind::Grain { key: None, .. } => quote!(#akt::Reference),
    };
    let declared_ref = (
        quote!(#akt::DeclaredRef),
        quote!({ type Actor = #ident #used; type Codec = #codec; }),
    );
    let typed_ref = typed(model, inner, &handled);
    let spec = quote!(<#ident #used as #akt::ActorSpec>);
    let ref_codec = of_reference(
        (akt, conditions),
        (&quote!(#reference #used), &handled),
        (&quote!(#spec::Remoting), &quote!(#spec::NAME)),
        &codec,
    );
    standard()
        .into_iter()
        .chain(conversions(inner))
        .chain([declared_ref])
        .map(implemented)
        .chain([at(ident.span(), quote!(#typed_ref #ref_codec))])
        .collect()
}

/// Returns the generics with a `HasHandlers` bound, which silently disables an impl if the handlers
/// are missing.
pub(crate) fn handled(model: &Actor) -> Generics {
    let Actor {
        akt,
        ident,
        reference,
        ..
    } = model;
    let mut handled = model.generics.clone();
    let (_, used, _) = generics::split(&model.generics);
    let has_handlers =
        parse_quote!(for<'__r> #ident #used: #akt::HasHandlers<'__r, #reference #used>);
    let predicates = &mut handled.make_where_clause().predicates;
    predicates.push(has_handlers);
    handled
}

/// `impl TypedRef`
fn typed(model: &Actor, inner: &TokenStream, handled: &Generics) -> TokenStream {
    let Actor { akt, reference, .. } = model;
    let conditions = &model.forwarded.conditions;
    let (declared, used, clause) = generics::split(&generics::sendable(handled));
    let protocol = protocol(model);
    quote! {
        #conditions
        #[automatically_derived]
        impl #declared #akt::TypedRef for #reference #used #clause {
            type Protocol = #protocol;
            fn from_actor_ref(actor_ref: #inner) -> Self {
                Self(actor_ref)
            }
            fn as_actor_ref(&self) -> &#inner {
                &self.0
            }
        }
    }
}

/// Returns the standard trait impls. Two references are equal if they point to the same actor.
pub(crate) fn standard() -> [(TokenStream, TokenStream); 5] {
    let clone = quote! {{
        fn clone(&self) -> Self {
            Self(::core::clone::Clone::clone(&self.0))
        }
    }};
    let debug = quote! {{
        fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
            ::core::fmt::Debug::fmt(&self.0, formatter)
        }
    }};
    let partial_eq = quote! {{
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            ::core::cmp::PartialEq::eq(&self.0, &other.0)
        }
    }};
    let hash = quote! {{
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            ::core::hash::Hash::hash(&self.0, state);
        }
    }};
    [
        (quote!(::core::clone::Clone), clone),
        (quote!(::core::fmt::Debug), debug),
        (quote!(::core::cmp::PartialEq), partial_eq),
        (quote!(::core::cmp::Eq), quote!({})),
        (quote!(::core::hash::Hash), hash),
    ]
}

/// Returns the `Deref` and `From` impls for the inner reference.
fn conversions(inner: &TokenStream) -> [(TokenStream, TokenStream); 2] {
    let deref = quote! {{
        type Target = #inner;
        fn deref(&self) -> &#inner {
            &self.0
        }
    }};
    let from = quote! {{
        fn from(actor_ref: #inner) -> Self {
            Self(actor_ref)
        }
    }};
    [
        (quote!(::core::ops::Deref), deref),
        (quote!(::core::convert::From<#inner>), from),
    ]
}
