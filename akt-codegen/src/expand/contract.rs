//! What `#[protocol]` adds to the trait: the messages, the reference with the methods, and the macro by which
//! `#[handlers(Ledger)]` gets to know them.
//!
//! A proc macro sees one item. So that one sees both the methods of a protocol and the handlers of an actor, the protocol
//! is also a `macro_rules!` macro of the same name, which a `use` of the trait brings along: `#[handlers(Ledger)]` calls
//! it with the handlers, and it adds the methods and hands both to the proc macro `implement`. Everything else is found by
//! way of the type `dyn Ledger`, so that nothing has to be imported but the trait.

use proc_macro2::TokenStream;
use quote::quote;
use syn::Visibility;

use crate::expand::handlers::context::{Block, all_methods};
use crate::expand::handlers::wire::Identity;
use crate::expand::handlers::{calls, protocol, wire};
use crate::expand::ref_codec::of_protocol;
use crate::expand::reference;
use crate::model::contract::Contract;
use crate::model::handlers::Handler;
use crate::parse::contract::signatures;
use crate::span::{at, own_visibility};

pub(crate) fn contract(model: &Contract) -> TokenStream {
    let signatures = signatures(model);
    let body = quote!($($private)*::implement! { { #signatures } { $($private)* } $($rest)* });
    let macro_ = macro_(model, &quote!($($sound)*), &body);
    let declared = declared(model);
    let (conditions, key) = (&model.methods.forwarded.conditions, &model.methods.self_ty);
    let methods = model.methods.handlers.iter();
    let methods = methods.map(|method| method.method.ident());
    quote! {
        #declared
        #macro_
        // The trait is a declaration: its methods are of use though nobody calls them.
        #conditions
        const _: () = { #(let _ = <#key>::#methods;)* };
    }
}

/// All but the trait and its macro.
pub(super) fn declared(model: &Contract) -> TokenStream {
    let Some(names) = &model.methods.names else {
        return TokenStream::new();
    };
    let block = Block::new(&model.methods, names);
    let (messages, reference) = (messages(model, &block), reference(model, &block));
    let (checks, contract_impls, from) = (
        checks(&block),
        contract_impls(model, &block),
        from_actor(model, &block),
    );
    quote! { #checks #messages #reference #contract_impls #from }
}

/// That the types of the methods can be sent to an actor and back, also between nodes if the protocol is remote.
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

/// The messages: an enum as that of an actor.
fn messages(model: &Contract, block: &Block<'_>) -> TokenStream {
    let (vis, conditions, protocol) = (&model.vis, block.conditions, block.protocol);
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

/// The reference, its methods, and the traits that it has.
fn reference(model: &Contract, block: &Block<'_>) -> TokenStream {
    let (akt, conditions) = (block.akt, block.conditions);
    let Contract {
        vis,
        ident,
        reference,
        ..
    } = model;
    let (forwarded, key, protocol) = (&model.methods.forwarded, block.self_ty, block.protocol);
    let (attributes, docs) = (&forwarded.on_types, &forwarded.docs);
    let summary = format!(" Reference to an actor that implements [`{ident}`].");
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
    let (vis, ident) = (own_visibility(&model.vis), method.method.ident());
    let (parameters, converted) = (
        calls::parameters(method),
        calls::converted(block.akt, method),
    );
    let (call, message) = (calls::call(block, method), calls::message(block, method));
    let forwarded = &method.method.forwarded;
    let docs = forwarded.docs.is_empty().then(|| {
        let text = format!(" Sends `{}` to the actor.", method.name);
        quote!(#[doc = #text])
    });
    let attributes = &forwarded.on_methods;
    let (keyword, arrow) = (at(ident.span(), quote!(fn)), at(ident.span(), quote!(->)));
    quote! {
        #docs
        #attributes
        #vis #keyword #ident(&self, #parameters) #arrow #call {
            #converted
            self.0.call(#message)
        }
    }
}

/// What the runtime finds by the type `dyn Ledger`, and how its messages leave the process.
fn contract_impls(model: &Contract, block: &Block<'_>) -> TokenStream {
    let (akt, conditions, protocol) = (block.akt, block.conditions, block.protocol);
    let (reference, wire_name, key) = (&model.reference, &model.wire_name, block.self_ty);
    let remoting = if model.remote {
        quote!(RemoteYes)
    } else {
        quote!(RemoteNo)
    };
    let identity = Identity {
        remoting: quote!(#akt::#remoting),
        // No actor has a name that begins so.
        name: quote!(::core::concat!("dyn ", #wire_name)),
        concrete: None,
    };
    let (methods, defaults) = (wire::methods(block), wire::defaults(block));
    let unique = wire::unique(block);
    let (all, messages) = (all_methods(block), wire::implementation(block, &identity));
    let ref_codec = of_protocol(block, &identity, &quote!(#akt::NarrowReference));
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
            }
            // For every lifetime, since rustc forgets which one it was inside of futures.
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

/// The way from the actor's own reference.
fn from_actor(model: &Contract, block: &Block<'_>) -> TokenStream {
    let (akt, conditions) = (block.akt, block.conditions);
    let (reference, key) = (&model.reference, block.self_ty);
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

/// The macro. One that other crates can call lies at the root of its crate, under a name that nobody writes; the `use`
/// makes it as visible as the trait, under the name of the trait.
///
/// `valid` is what it makes of what is only true of a protocol without errors, `body` what of the handlers of an actor.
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
