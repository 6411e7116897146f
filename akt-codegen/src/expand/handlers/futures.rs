//! Measures the futures of async handlers and enforces `max_future`.

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::Type;

use crate::expand::handlers::context::Block;
use crate::model::handlers::{Handler, Parameter, Role};
use crate::span::at;
use crate::syntax::peeled;

/// Generates `Actor::FUTURES` and `Actor::BOXED`, if there are async handlers.
pub(crate) fn sizes(block: &Block<'_>) -> TokenStream {
    let sizes: Vec<TokenStream> = handlers(block)
        .map(|handler| size(block, handler))
        .collect();
    if sizes.is_empty() {
        return TokenStream::new();
    }
    let boxed: Vec<TokenStream> = handlers(block)
        .filter(|handler| handler.dispatch_options.boxed.is_some())
        .map(|handler| {
            let conditions = &handler.method.forwarded.conditions;
            let name = &handler.name;
            quote!(#conditions #name)
        })
        .collect();
    let boxed = (!boxed.is_empty())
        .then(|| quote!(const BOXED: &'static [&'static ::core::primitive::str] = &[#(#boxed),*];));
    quote! {
        const FUTURES: &'static [(&'static ::core::primitive::str, ::core::primitive::usize)] = &[#(#sizes),*];
        #boxed
    }
}

fn handlers<'a>(block: &'a Block<'_>) -> impl Iterator<Item = &'a Handler> {
    let handlers = block.model.handlers.iter();
    handlers.filter(|handler| handler.method.is_async())
}

/// Pairs a handler's name with the size of its future. The closure is never called.
fn size(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let conditions = &handler.method.forwarded.conditions;
    let name = &handler.name;
    let ident = handler.method.ident();
    let parameters = &handler.method.parameters;
    let names = parameters.iter().map(|parameter| &parameter.ident);
    let names: Vec<_> = names.collect();
    let types = parameters.iter().map(ty);
    quote! {
        #conditions
        (#name, #akt::future_bytes(
            |(__self, #(#names,)*): (&'static mut Self, #(#types,)*)| Self::#ident(__self, #(#names),*),
        ))
    }
}

/// Returns the argument's type, with a `'static` lifetime if it is a reference.
fn ty(parameter: &Parameter) -> TokenStream {
    let borrowed = match peeled(&parameter.ty) {
        Type::Reference(reference) => {
            let mutability = &reference.mutability;
            let target = &reference.elem;
            Some((quote!(&'static #mutability), target.to_token_stream()))
        }
        _ => None,
    };
    match (parameter.role, borrowed) {
        (Role::Sent, None) => parameter.sent_ty.clone(),
        (_, Some((borrowed, target))) => quote!(#borrowed #target),
        (_, None) => parameter.ty.to_token_stream(),
    }
}

/// Asserts that each unboxed future fits in `max_future`. Generic actors are checked at spawn
/// instead.
pub(crate) fn limits(block: &Block<'_>) -> TokenStream {
    if block.is_generic() {
        return TokenStream::new();
    }
    let akt = block.akt;
    let self_ty = block.self_ty;
    handlers(block)
        .filter(|handler| handler.dispatch_options.boxed.is_none())
        .map(|handler| {
            let conditions = &handler.method.forwarded.conditions;
            let name = &handler.name;
            let span = handler.method.ident().span();
            let fits = at(span, quote!(#akt::assert_future_fits::<#self_ty>(#name)));
            quote!(#conditions const _: () = #fits;)
        })
        .collect()
}
