//! Fallback expansion for a `#[handlers]` block with errors.
//!
//! Every handler whose signature parses gets a placeholder method on the reference, even an invalid
//! one. This prevents follow-on errors in callers.

use proc_macro2::TokenStream;
use quote::quote;

use crate::expand::error_type::ErrorType;
use crate::expand::handlers::context::{Block, enclosed, sent};
use crate::expand::handlers::{calls, implement, protocol};
use crate::model::handlers::{Handler, Handlers};
use crate::parse::specialization::concrete_argument;
use crate::validate::returns::{has_name, is_named};

/// Generates the fallback. `valid` indicates which handlers are valid.
pub(crate) fn stub(model: &Handlers, valid: &[bool], errors: &TokenStream) -> TokenStream {
    let Some(names) = &model.names else {
        return TokenStream::new();
    };
    // The impls must cover every instantiation of the actor, and the struct's bounds are unknown
    // here.
    if model.generics.lifetimes().next().is_some() || concrete_argument(model).is_some() {
        return TokenStream::new();
    }
    let block = Block::new(model, names);
    let error_type = ErrorType::of(block.protocol);
    let mut seen = Vec::new();
    let mut methods = TokenStream::new();
    let mut accepted = TokenStream::new();
    for (handler, valid) in model.handlers.iter().zip(valid) {
        let conditional = !handler.method.forwarded.conditions.is_empty();
        if seen.contains(&&handler.name) && !conditional
            || crate::validate::handlers::shadows_common_method(handler)
        {
            continue;
        }
        seen.push(&handler.name);
        methods.extend(method(&block, handler, *valid, &error_type));
        if handler.message && *valid {
            accepted.extend(accepts(&block, handler));
        }
    }
    enclosed(
        &block,
        [
            error_type.declaration(errors),
            protocol::declaration(&block, &[]),
            impls(&block),
            super::dispatch::apply(&block, false),
            calls::implementation(&block, methods),
            accepted,
            implement::stubs(&block),
        ],
    )
}

fn method(
    block: &Block<'_>,
    handler: &Handler,
    valid: bool,
    error_type: &ErrorType,
) -> TokenStream {
    let parameters = handler.method.sent().map(|parameter| {
        let ident = &parameter.ident;
        let ty = &parameter.sent_ty;
        match &parameter.taken {
            Some(taken) => quote!(#ident: impl #taken),
            None if has_name(&parameter.ty) => quote!(#ident: #ty),
            None => quote!(#ident: #error_type),
        }
    });
    let vis = &handler.method.vis;
    let ident = handler.method.ident();
    let (declared, _, clause) = crate::expand::generics::split(&handler.method.signature.generics);
    let head = calls::head(block, handler);
    let call = if valid || is_named(&handler.method) {
        calls::call(block, handler)
    } else {
        let akt = block.akt;
        let protocol_ty = &block.protocol_ty;
        quote!(#akt::Call<'_, #protocol_ty, #error_type, #error_type>)
    };
    quote! {
        #head
        #vis fn #ident #declared(&self, #(#parameters),*) -> #call #clause {
            ::core::unreachable!()
        }
    }
}

fn accepts(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let Block {
        akt,
        protocol_ty,
        clause,
        ..
    } = block;
    let (_, types) = sent(handler);
    let head = block.head();
    let conditions = &handler.method.forwarded.conditions;
    let (ok, err) = block.reply_sides(&handler.reply);
    quote! {
        #conditions
        #head #akt::Accepts<#(#types)*> for #protocol_ty #clause {
            type Ok = #ok;
            type Err = #err;
            fn wrap(message: #(#types)*) -> Self {
                ::core::unreachable!()
            }
            fn unwrap(self) -> ::core::result::Result<#(#types)*, Self> {
                ::core::unreachable!()
            }
            fn reply(&mut self) -> ::core::option::Option<&mut #akt::Reply<#ok, #err>> {
                ::core::unreachable!()
            }
        }
    }
}

fn impls(block: &Block<'_>) -> TokenStream {
    let Block {
        akt,
        protocol_ty,
        clause,
        self_ty,
        ..
    } = block;
    let head = block.head();
    let spec = block.spec();
    let reference = block.reference;
    let actor_head = block.actor_head();
    let protocol = protocol::implementation(block, &[]);
    quote! {
        #protocol
        #head #akt::WireProtocol for #protocol_ty #clause {
            type Remoting = <#spec as #akt::ActorSpec>::Remoting;
            const NAME: &'static ::core::primitive::str = <#spec as #akt::ActorSpec>::NAME;
            fn methods() -> #akt::std::vec::Vec<#akt::MethodInfo> {
                ::core::unreachable!()
            }
            fn encode(self, out: &mut dyn #akt::Outbound) -> ::core::result::Result<(), #akt::Unsent<Self>> {
                ::core::unreachable!()
            }
            fn decode(call: #akt::InboundCall) -> ::core::result::Result<Self, #akt::RejectedCall> {
                ::core::unreachable!()
            }
        }
        #actor_head #akt::Actor for #self_ty #clause {
            type Protocol = #protocol_ty;
            type Ref = #reference;
            fn dispatch<'__a>(
                &'__a mut self,
                message: #protocol_ty,
                ctx: &'__a mut #akt::Ctx<Self>,
                slot: #akt::Slot<'__a>,
            ) -> #akt::Step<'__a> {
                ::core::unreachable!()
            }
        }
    }
}
