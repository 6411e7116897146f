//! Serializes arguments and replies with foreign types, such as `SystemTime`, through a surrogate.
//!
//! Messages store the declared type, which is converted only for remote calls. The macro detects
//! candidates by name. An unrelated type with the same name is its own surrogate.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use crate::expand::handlers::context::{Block, sent};
use crate::model::handlers::Handler;
use crate::parse::surrogate::{Scope, surrogate};
use crate::span::item_of;

/// Returns the type that represents `ty` on the wire.
pub(crate) fn wire_type(block: &Block<'_>, handler: &Handler, ty: &TokenStream) -> TokenStream {
    sent_for(block, handler, ty).unwrap_or_else(|| ty.clone())
}

/// `<SystemTime as StandIn<…>>`
fn surrogate_of(block: &Block<'_>, handler: &Handler, ty: &TokenStream) -> Option<TokenStream> {
    let scope = Scope {
        akt: block.akt,
        generics: &block.model.generics,
        via: &handler.wire.via,
    };
    surrogate(&syn::parse2(ty.clone()).ok()?, scope)
}

fn sent_for(block: &Block<'_>, handler: &Handler, ty: &TokenStream) -> Option<TokenStream> {
    surrogate_of(block, handler, ty).map(|surrogate| item_of(&surrogate, &quote!(Sent)))
}

/// Converts `value` to its wire type.
pub(crate) fn to_wire(
    block: &Block<'_>,
    handler: &Handler,
    value: &TokenStream,
    ty: &TokenStream,
) -> TokenStream {
    match surrogate_of(block, handler, ty) {
        Some(surrogate) => quote!(#surrogate::leave(#value)),
        None => value.clone(),
    }
}

/// Converts the variable `name` from its wire type.
fn from_wire(block: &Block<'_>, handler: &Handler, name: &Ident, ty: &TokenStream) -> TokenStream {
    match surrogate_of(block, handler, ty) {
        Some(surrogate) => quote!(#surrogate::back(#name)),
        None => quote!(#name),
    }
}

/// Generates a handler's `send` and `open` closures, if any of its types has a surrogate. They
/// wrap those of `private_codec`, if there is one.
pub(crate) fn converters(
    block: &Block<'_>,
    handler: &Handler,
    remoting: &TokenStream,
    private_codec: Option<&TokenStream>,
) -> Option<(TokenStream, TokenStream)> {
    let akt = block.akt;
    let (names, types) = sent(handler);
    let (ok, _) = block.reply_sides(&handler.reply);
    let answer = surrogate_of(block, handler, &ok);
    if answer.is_none()
        && types
            .iter()
            .all(|ty| surrogate_of(block, handler, ty).is_none())
    {
        return None;
    }
    let arguments = || names.iter().zip(&types);
    let to_wire = arguments().map(|(name, ty)| to_wire(block, handler, &quote!(#name), ty));
    let back = arguments().map(|(name, ty)| from_wire(block, handler, name, ty));
    let from_wire = arguments().map(|(name, ty)| from_wire(block, handler, name, ty));
    let through = |turn: TokenStream| {
        let answer = answer.as_ref();
        answer.map(|surrogate| quote!(.through(#surrogate::#turn)))
    };
    // The caller's reply converts from the wire type, and the handler's converts to it.
    let caller = through(quote!(back));
    let callee = through(quote!(leave));
    // Types without a surrogate are inferred.
    let shown = |ty: Option<TokenStream>| ty.unwrap_or_else(|| quote!(_));
    let types = types.iter().map(|ty| shown(sent_for(block, handler, ty)));
    let ok = shown(sent_for(block, handler, &ok));
    let (send, open) = match private_codec {
        Some(codec) => (
            quote!((#codec.send)),
            quote!((#codec.open)(__call, __method)),
        ),
        None => (
            quote!(#akt::send_call::<#remoting, _, _, _>),
            quote!(__call.open::<#remoting, (#(#types,)*), #ok, _>(__method)),
        ),
    };
    let send = quote! {
        |__out, __method, (#(#names,)*), __reply| match #send(
            __out,
            __method,
            (#(#to_wire,)*),
            __reply #caller,
        ) {
            ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
            ::core::result::Result::Err(#akt::Unsent { fault: __fault, message: ((#(#names,)*), __reply) }) => {
                ::core::result::Result::Err(#akt::Unsent {
                    fault: __fault,
                    message: ((#(#back,)*), __reply #callee),
                })
            }
        }
    };
    let open = quote! {
        |__call, __method| #open
            .map(|((#(#names,)*), __reply)| ((#(#from_wire,)*), __reply #callee))
    };
    Some((send, open))
}
