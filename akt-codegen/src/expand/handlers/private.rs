//! Generates the codecs of handlers without `pub`, which the members of a cluster can call.
//!
//! Their types need not be serializable, so a probe selects each codec, and no bound is asserted.

use proc_macro2::TokenStream;
use quote::quote;

use crate::expand::handlers::context::{Block, method_name, sent};
use crate::expand::handlers::surrogate;
use crate::expand::handlers::wire::codec_name;
use crate::model::handlers::Handler;

/// Generates a `PrivateCodec` constant for each private handler.
pub(super) fn codecs(block: &Block<'_>) -> TokenStream {
    let handlers = block.model.handlers.iter();
    let private = handlers.filter(|handler| block.is_private(handler));
    private.map(|handler| codec(block, handler)).collect()
}

fn codec(block: &Block<'_>, handler: &Handler) -> TokenStream {
    let akt = block.akt;
    let conditions = &handler.method.forwarded.conditions;
    let name = codec_name(handler);
    let remoting = quote!(<Self as #akt::WireProtocol>::Remoting);
    let (_, types) = sent(handler);
    let (ok, err) = block.reply_sides(&handler.reply);
    let wire_types = types
        .iter()
        .map(|ty| surrogate::wire_type(block, handler, ty));
    let wire_ok = surrogate::wire_type(block, handler, &ok);
    let probed = quote!(#akt::PrivateProbe::<#remoting, (#(#wire_types,)*), #wire_ok, #err>::CODEC);
    let codec = match surrogate::converters(block, handler, &remoting, Some(&probed)) {
        Some((send, open)) => {
            quote!(#akt::PrivateCodec { send: #send, open: #open, info: #probed.info })
        }
        None => probed,
    };
    quote! {
        #conditions
        const #name: #akt::PrivateCodec<(#(#types,)*), #ok, #err> = {
            use #akt::NotSerializable as _;
            #codec
        };
    }
}

/// Generates `WireProtocol::PRIVATE` and `is_local_only`, unless their defaults apply.
pub(super) fn items(block: &Block<'_>) -> Option<TokenStream> {
    let Block { akt, protocol, .. } = block;
    let mut methods = Vec::new();
    let mut arms = Vec::new();
    for handler in &block.model.handlers {
        let conditions = &handler.method.forwarded.conditions;
        let variant = &handler.variant;
        if block.is_private(handler) {
            let method = method_name(handler);
            let codec = codec_name(handler);
            methods.push(quote!(#conditions #akt::PrivateMethod { method: #method, info: Self::#codec.info }));
            arms.push(
                quote!(#conditions #protocol::#variant { .. } => Self::#codec.info.is_none()),
            );
        } else if handler.wire.local.is_some() {
            arms.push(quote!(#conditions #protocol::#variant { .. } => true));
        }
    }
    (!arms.is_empty()).then(|| {
        quote! {
            const PRIVATE: &'static [#akt::PrivateMethod] = &[#(#methods),*];
            #[inline]
            fn is_local_only(&self) -> ::core::primitive::bool {
                match self {
                    #(#arms,)*
                    _ => false,
                }
            }
        }
    })
}
