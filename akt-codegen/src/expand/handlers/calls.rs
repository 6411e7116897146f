//! Generates a method on the actor reference for each handler, with the same docs and visibility.

use proc_macro2::{TokenStream, TokenTree};
use quote::quote;

use crate::expand::handlers::context::{Block, sent};
use crate::model::handlers::{BorrowKind, Handler};
use crate::span::{at, own_visibility};

pub(crate) fn calls(block: &Block<'_>) -> TokenStream {
    let methods = block
        .model
        .handlers
        .iter()
        .map(|handler| method(block, handler));
    implementation(block, methods.collect())
}

/// Wraps `methods` in an inherent impl of the reference type.
pub(crate) fn implementation(block: &Block<'_>, methods: TokenStream) -> TokenStream {
    let Block {
        conditions,
        declared,
        reference,
        clause,
        ..
    } = block;
    quote! {
        #conditions
        #[allow(clippy::all, clippy::pedantic)]
        impl #declared #reference #clause {
            #methods
        }
    }
}

fn method(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let parameters = parameters(handler);
    let converted = converted(akt, handler);
    let head = head(block, handler);
    let vis = own_visibility(&handler.method.vis);
    let ident = handler.method.ident();
    let call = call(block, handler);
    let message = message(block, handler);
    // Use the span of the handler's name, so that diagnostics point to the handler.
    let keyword = at(ident.span(), quote!(fn));
    let arrow = at(ident.span(), quote!(->));
    quote! {
        #head
        #vis #keyword #ident(&self, #parameters) #arrow #call {
            #converted
            #akt::Call::new(
                #akt::TypedRef::as_actor_ref(self),
                #message
            )
        }
    }
}

/// Generates the method's parameters. A borrowed argument accepts any type that converts to it.
pub(crate) fn parameters(handler: &Handler) -> TokenStream {
    let parameters = handler.method.sent().map(|parameter| {
        let ident = &parameter.ident;
        let ty = &parameter.sent_ty;
        match &parameter.taken {
            Some(taken) => quote!(#ident: impl #taken),
            None => quote!(#ident: #ty),
        }
    });
    quote!(#(#parameters),*)
}

/// Converts borrowed arguments to the types that the message stores.
pub(crate) fn converted(akt: &TokenStream, handler: &Handler) -> TokenStream {
    let borrowed = handler.method.sent().filter_map(|sent| {
        let (ident, convert) = match sent.borrow? {
            BorrowKind::Raw => (&sent.ident, quote!(#akt::Lends::lend)),
            BorrowKind::Archived => (&sent.ident, quote!(#akt::Offers::offer)),
        };
        Some(quote!(let #ident = #convert(#ident);))
    });
    borrowed.collect()
}

/// Generates the message and a closure that accesses its `Reply`.
pub(crate) fn message(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let protocol = block.protocol;
    let variant = &handler.variant;
    let (arguments, _) = sent(handler);
    quote! {
        #protocol::#variant { #(#arguments,)* __reply: #akt::Reply::none() },
        |__message| match __message {
            #protocol::#variant { __reply, .. } => ::core::option::Option::Some(__reply),
            _ => ::core::option::Option::None,
        },
    }
}

/// Generates the method's attributes, with a default doc comment to satisfy `missing_docs`.
pub(crate) fn head(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let forwarded = &handler.method.forwarded;
    let docs = forwarded.docs.is_empty().then(|| {
        let actor = crate::diagnostic::source(block.self_ty);
        let text = format!(
            " Creates a call to the `{}` handler of `{actor}`.",
            handler.name
        );
        quote!(#[doc = #text])
    });
    let attributes = &forwarded.on_methods;
    quote!(#docs #attributes)
}

/// Replaces `__private` with `path`, so that editors show a public path such as
/// `::akt::actor::Call`.
fn public(akt: &TokenStream, path: &TokenStream) -> TokenStream {
    let mut root: Vec<TokenTree> = akt.clone().into_iter().collect();
    root.pop();
    root.into_iter().chain(path.clone()).collect()
}

/// `Call<'_, __AccountProtocol, T, E>`
pub(crate) fn call(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let call = public(block.akt, &quote!(actor::Call));
    let protocol_ty = &block.protocol_ty;
    let reply = block.reply_arguments(&handler.reply);
    let span = handler.method.ident().span();
    let open = at(span, quote!(#call<'_, #protocol_ty,));
    let close = at(span, quote!(>));
    quote!(#open #reply #close)
}
