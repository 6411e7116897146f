//! Generates `HttpHandlers`, which describes the handlers that are marked `http`.

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};

use crate::expand::handlers::context::{Block, method_name};
use crate::expand::handlers::{surrogate, wire};
use crate::model::handlers::Handler;
use crate::parse::reply::segment;
use crate::span::around;
use crate::validate::http::streamed;

pub(super) fn implementation(block: &Block<'_>) -> TokenStream {
    let Block {
        akt,
        self_ty,
        clause,
        ..
    } = block;
    let handlers = block.model.handlers.iter();
    let methods: Vec<TokenStream> = handlers
        .filter(|handler| handler.wire.http.is_some())
        .map(|handler| method(block, handler))
        .collect();
    if methods.is_empty() {
        return TokenStream::new();
    }
    let head = block.head();
    quote! {
        #akt::with_http! {
            #head #akt::HttpHandlers for #self_ty #clause {
                fn __http_methods() -> #akt::std::vec::Vec<#akt::HttpMethod> {
                    ::core::convert::From::from([#(#methods),*])
                }
            }
        }
    }
}

fn method(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let conditions = &handler.method.forwarded.conditions;
    let method = method_name(handler);
    let docs = handler.method.forwarded.doc_text();
    let options = handler.wire.http.as_ref();
    let is_get = options.is_some_and(|options| options.get.is_some());
    let watch = options.and_then(|options| options.watch.as_ref());
    let watchable = watch.map(|_| quote!(.watchable()));
    let is_plain = matches!(handler.wire.result, Some((_, false)));
    let without_result = is_plain.then(|| quote!(.without_result()));
    let aliases = handler.wire.name.iter().chain(&handler.wire.aliases);

    let (ok, err) = block.reply_sides(&handler.reply);
    let (constructor, ok) = match streamed(handler) {
        Some(item) => (quote!(streaming), item.to_token_stream()),
        None => (quote!(new), surrogate::wire_type(block, handler, &ok)),
    };
    // Building the router checks the error. It may contain an `io::Error`, which is not `RefUnwindSafe`.
    let mut types = Vec::new();
    if !is_named_like_result(&ok) {
        types.push(ok.clone());
    }
    let mut arguments = TokenStream::new();
    for sent in handler.method.sent() {
        let ty = surrogate::wire_type(block, handler, &sent.sent_ty);
        let has_default = sent.default.is_some();
        arguments.extend(quote!(.argument::<#ty>(#has_default)));
        types.push(ty);
    }
    // A type parameter cannot be checked here, so building the router checks it.
    let checks = types
        .iter()
        .filter(|ty| !wire::depends(block, ty))
        .map(|ty| around(quote!(#akt::RequiresPlainData), &TokenStream::new(), ty));
    quote! {
        #conditions
        {
            #(let _: #checks;)*
            #akt::HttpMethod::#constructor::<#ok, #err>(#method, #docs, #is_get) #watchable #without_result #(.alias(#aliases))* #arguments
        }
    }
}

/// Returns `true` for a type such as `ShopResult<T>`, which probably includes an error.
fn is_named_like_result(ty: &TokenStream) -> bool {
    let Ok(ty) = syn::parse2(ty.clone()) else {
        return false;
    };
    segment(&ty).is_some_and(|last| last.ident.to_string().ends_with("Result"))
}
