//! Expands `#[protocol]` into a message enum, a reference type and a callback macro.
//!
//! A proc macro sees one item, but implementing a protocol needs both the trait and the actor's
//! handlers. Each protocol therefore defines a `macro_rules!` macro with the trait's name, which is
//! imported along with the trait. `#[handlers(Ledger)]` passes its handlers to that macro, which
//! adds the trait's methods and calls the `implement` proc macro. Everything else is reached
//! through the type `dyn Ledger`, so users import only the trait.

use proc_macro2::TokenStream;
use quote::quote;
use syn::Visibility;

use crate::expand::handlers::context::{Block, all_methods};
use crate::expand::handlers::wire::Identity;
use crate::expand::handlers::{calls, protocol, wire};
use crate::expand::ref_codec::of_protocol;
use crate::expand::reference;
use crate::model::contract::{Contract, DeclaredGrain};
use crate::model::handlers::Handler;
use crate::parse::contract::signatures;
use crate::span::{at, own_visibility};

pub(crate) fn contract(model: &Contract) -> TokenStream {
    let signatures = signatures(model);
    let body = quote!($($private)*::implement! { { #signatures } { $($private)* } $($rest)* });
    let macro_ = macro_(model, &quote!($($sound)*), &body);
    let declared = declared(model);
    let conditions = &model.methods.forwarded.conditions;
    let key = &model.methods.self_ty;
    let methods = model.methods.handlers.iter();
    let methods = methods.map(|method| method.method.ident());
    quote! {
        #declared
        #macro_
        // The trait's methods are never called; mention them to avoid dead code warnings.
        #conditions
        const _: () = { #(let _ = <#key>::#methods;)* };
    }
}

/// Generates everything except the trait and its macro.
pub(super) fn declared(model: &Contract) -> TokenStream {
    let Some(names) = &model.methods.names else {
        return TokenStream::new();
    };
    let block = Block::new(&model.methods, names);
    let messages = messages(model, &block);
    let reference = reference(model, &block);
    let checks = checks(&block);
    let contract_impls = contract_impls(model, &block);
    let from = from_actor(model, &block);
    let grain = grain_protocol(model, &block);
    quote! { #checks #messages #reference #contract_impls #from #grain }
}

/// Generates the impl with which callers address a grain by its key.
fn grain_protocol(model: &Contract, block: &Block<'_>) -> Option<TokenStream> {
    let DeclaredGrain {
        name,
        key,
        is_durable,
    } = model.grain.as_ref()?;
    let Block { akt, self_ty, .. } = block;
    let head = block.head();
    Some(quote! {
        #head #akt::GrainProtocol for #self_ty {
            type Key = #key;
            const KIND: &'static ::core::primitive::str = #name;
            const IS_DURABLE: ::core::primitive::bool = #is_durable;
        }
    })
}

/// Asserts that argument and reply types are `Send`, and serializable if the protocol is remote.
fn checks(block: &Block<'_>) -> TokenStream {
    let conditions = block.conditions;
    let sends = wire::sends(block, block.model.handlers.iter());
    let serializable = wire::serializable_bounds(block);
    quote! {
        #conditions
        const _: () = {
            #[allow(clippy::too_many_arguments, clippy::type_complexity)]
            fn __types(#sends #serializable) {}
        };
    }
}

/// Generates the message enum, which has the same shape as an actor's.
fn messages(model: &Contract, block: &Block<'_>) -> TokenStream {
    let vis = &model.vis;
    let conditions = block.conditions;
    let protocol = block.protocol;
    let handlers = &model.methods.handlers;
    let variants = protocol::variants(block, handlers, &TokenStream::new());
    let implementation = protocol::implementation(block, handlers);
    quote! {
        #conditions
        #[doc(hidden)]
        #vis enum #protocol { #variants }
        #implementation
    }
}

/// Generates the reference type with its methods and trait impls.
fn reference(model: &Contract, block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let conditions = block.conditions;
    let Contract {
        vis,
        ident,
        reference,
        ..
    } = model;
    let forwarded = &model.methods.forwarded;
    let key = block.self_ty;
    let protocol = block.protocol;
    let attributes = &forwarded.on_types;
    let docs = &forwarded.docs;
    let summary = format!(" A reference to an actor that implements [`{ident}`].");
    let space = (!docs.is_empty()).then(|| quote!(#[doc = ""]));
    let methods = model.methods.handlers.iter();
    let methods = methods.map(|method| self::method(model, block, method));
    let methods = calls::implementation(block, methods.collect());
    let deref = quote! {{
        type Target = #akt::NarrowRef<#protocol>;
        fn deref(&self) -> &#akt::NarrowRef<#protocol> {
            &self.0
        }
    }};
    let contract_ref = quote! {{
        type Contract = #key;
        fn from_narrow_ref(narrow: #akt::NarrowRef<#protocol>) -> Self {
            Self(narrow)
        }
        fn as_narrow_ref(&self) -> &#akt::NarrowRef<#protocol> {
            &self.0
        }
    }};
    let traits = reference::standard().into_iter().chain([
        (quote!(::core::ops::Deref), deref),
        (quote!(#akt::ContractRef), contract_ref),
    ]);
    let traits = traits.map(|(trait_, body)| {
        quote! {
            #conditions
            #[automatically_derived]
            impl #trait_ for #reference #body
        }
    });
    quote! {
        #attributes
        #[doc = #summary]
        #space
        #docs
        #vis struct #reference(#akt::NarrowRef<#protocol>);
        #(#traits)*
        #methods
    }
}

fn method(model: &Contract, block: &Block<'_>, method: &Handler) -> TokenStream {
    let vis = own_visibility(&model.vis);
    let ident = method.method.ident();
    let parameters = calls::parameters(method);
    let converted = calls::converted(block.akt, method);
    let call = calls::call(block, method);
    let message = calls::message(block, method);
    let forwarded = &method.method.forwarded;
    let docs = forwarded.docs.is_empty().then(|| {
        let text = format!(" Creates a call to the actor's `{}` handler.", method.name);
        quote!(#[doc = #text])
    });
    let attributes = &forwarded.on_methods;
    let keyword = at(ident.span(), quote!(fn));
    let arrow = at(ident.span(), quote!(->));
    quote! {
        #docs
        #attributes
        #vis #keyword #ident(&self, #parameters) #arrow #call {
            #converted
            self.0.call(#message)
        }
    }
}

/// Generates the impls for `dyn Ledger` and the serialization of its messages.
fn contract_impls(model: &Contract, block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let conditions = block.conditions;
    let protocol = block.protocol;
    let reference = &model.reference;
    let wire_name = &model.wire_name;
    let key = block.self_ty;
    let remoting = if model.remote {
        quote!(RemoteYes)
    } else {
        quote!(RemoteNo)
    };
    let identity = Identity {
        remoting: quote!(#akt::#remoting),
        // The prefix keeps protocol names distinct from actor names.
        name: quote!(::core::concat!("dyn ", #wire_name)),
        concrete: None,
    };
    let methods = wire::methods(block);
    let defaults = wire::defaults(block);
    let unique = wire::unique(block);
    let all = all_methods(block);
    let messages = wire::implementation(block, &identity);
    let ref_codec = of_protocol(block, &identity, &quote!(#akt::NarrowReference));
    let grain = model.grain.is_some().then(|| {
        quote! {
            const GRAIN: ::core::option::Option<#akt::DeclaredGrain> =
                ::core::option::Option::Some(#akt::DeclaredGrain::of::<Self>());
        }
    });
    quote! {
        #conditions
        const _: () = {
            #methods
            #defaults
            #unique
            #messages
            #ref_codec
            #[automatically_derived]
            impl #akt::Contract for #key {
                type Messages = #protocol;
                type Ref = #reference;
                const NAME: &'static ::core::primitive::str = #wire_name;
                const METHODS: &'static [&'static #akt::Method] = #all;
                #grain
            }
            // Implemented for every lifetime, because rustc erases lifetimes inside futures.
            #[automatically_derived]
            impl<'__a> #akt::Facet for #key + '__a {
                type Protocol = #protocol;
                type Ref = #reference;
                fn reference(actor: #akt::ActorRef<#protocol>) -> #reference {
                    #reference(::core::convert::From::from(actor))
                }
            }
        };
    }
}

/// Generates the conversion from an actor reference.
fn from_actor(model: &Contract, block: &Block<'_>) -> TokenStream {
    let akt = block.akt;
    let conditions = block.conditions;
    let reference = &model.reference;
    let key = block.self_ty;
    quote! {
        #conditions
        impl<__R: #akt::TypedRef> ::core::convert::From<__R> for #reference
        where
            __R::Protocol: #akt::Implements<#key> + ::core::marker::Send,
        {
            fn from(actor: __R) -> Self {
                #akt::ActorRef::narrow(#akt::TypedRef::as_actor_ref(&actor))
            }
        }
    }
}

/// Generates the callback macro. Exported macros live at the crate root, so it has a unique name
/// and is re-exported with the trait's name and visibility.
///
/// `valid` is the expansion of a query that only a valid protocol can resolve. `body` is the
/// expansion for an actor's handlers.
pub(super) fn macro_(model: &Contract, valid: &TokenStream, body: &TokenStream) -> TokenStream {
    let Contract {
        vis,
        ident,
        macro_name,
        ..
    } = model;
    let conditions = &model.methods.forwarded.conditions;
    let export = matches!(vis, Visibility::Public(_)).then(|| quote!(#[macro_export]));
    quote! {
        #conditions
        #[doc(hidden)]
        #[allow(non_local_definitions)]
        #export
        macro_rules! #macro_name {
            (sound { $($sound:tt)* }) => {
                #valid
            };
            ({ $($private:tt)* } $($rest:tt)*) => {
                #body
            };
        }
        #conditions
        #[doc(hidden)]
        #vis use #macro_name as #ident;
    }
}
