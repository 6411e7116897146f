//! Fallback expansion for a `#[protocol]` with errors. It prevents follow-on errors in implementers
//! and callers.

use proc_macro2::TokenStream;
use quote::quote;

use crate::expand::contract::{declared, macro_};
use crate::expand::error_type::ErrorType;
use crate::expand::handlers::context::Block;
use crate::model::contract::Contract;
use crate::model::handlers::Handler;
use crate::parse::contract::signatures;
use crate::validate::contract::can_be_dyn;
use crate::validate::handlers::shadows_common_method;

/// Generates the fallback. `valid` indicates which methods are valid.
pub(crate) fn contract(
    trait_: TokenStream,
    mut model: Contract,
    valid: &[bool],
    errors: &TokenStream,
) -> TokenStream {
    let has_dyn = can_be_dyn(&model);
    let (kept, invalid): (Vec<_>, Vec<_>) = std::mem::take(&mut model.methods.handlers)
        .into_iter()
        .zip(valid)
        .partition(|(_, valid)| **valid);
    model.methods.handlers = kept.into_iter().map(|(method, _)| method).collect();
    let trait_ = if has_dyn {
        trait_
    } else {
        replaced(&trait_, &model)
    };
    let error_type = ErrorType::of(&model.ident);
    let invalid: Vec<Handler> = invalid.into_iter().map(|(method, _)| method).collect();
    let methods = methods(&model, &invalid, &error_type);
    // Implementers are still checked against the valid methods.
    let signatures = signatures(&model);
    let body = quote!($($private)*::implement! { { #signatures } { $($private)* } $($rest)* });
    let macro_ = macro_(&model, &quote!(::core::option::Option::None), &body);
    // The error may be a misspelled `remote`.
    model.remote = true;
    let declared = declared(&model);
    let errors = error_type.declaration(errors);
    quote! {
        #trait_
        #errors
        #declared
        #methods
        #macro_
    }
}

/// Replaces the trait with a dyn-compatible one, and moves the original into an anonymous scope.
fn replaced(trait_: &TokenStream, model: &Contract) -> TokenStream {
    let Contract { vis, ident, .. } = model;
    let conditions = &model.methods.forwarded.conditions;
    let methods = model.methods.handlers.iter();
    let signatures = methods.map(|method| &method.method.signature);
    quote! {
        const _: () = { #trait_ };
        #conditions
        #vis trait #ident { #(#signatures;)* }
    }
}

/// Generates placeholder reference methods for the invalid protocol methods.
fn methods(model: &Contract, invalid: &[Handler], error_type: &ErrorType) -> TokenStream {
    let Some(names) = &model.methods.names else {
        return TokenStream::new();
    };
    let block = Block::new(&model.methods, names);
    let akt = block.akt;
    let protocol = block.protocol;
    let vis = &model.vis;
    let mut seen: Vec<&str> = model.methods.handlers.iter().map(name).collect();
    let mut methods = TokenStream::new();
    for method in invalid {
        if seen.contains(&name(method)) || shadows_common_method(method) {
            continue;
        }
        seen.push(name(method));
        let attributes = &method.method.forwarded.on_methods;
        let ident = method.method.ident();
        let arguments = method.method.sent().map(|_| quote!(_: #error_type));
        methods.extend(quote! {
            #attributes
            #vis fn #ident(&self, #(#arguments),*) -> #akt::Call<'_, #protocol, #error_type, #error_type> {
                ::core::unreachable!()
            }
        });
    }
    crate::expand::handlers::calls::implementation(&block, methods)
}

fn name(method: &Handler) -> &str {
    &method.name
}
