//! Generates items that exist only for rustc's error messages. The runtime's `hints` module explains
//! how they work.

use proc_macro2::TokenStream;
use quote::quote;

use crate::expand::generics;
use crate::expand::handlers::context::Block;
use crate::span::own;

pub(super) fn hints(block: &Block<'_>) -> TokenStream {
    let Block {
        akt,
        self_ty,
        clause,
        ..
    } = block;
    let head = block.head();
    let messaging = uncallable(
        block,
        &quote!(CallTheHandlerByItsName),
        &quote!(
            pub fn ask(&self) {}
            pub fn tell(&self) {}
        ),
    );
    let unmarked = (!block.model.unmarked.is_empty()).then(|| {
        let names = block.model.unmarked.iter().map(own);
        let methods = quote!(#(pub fn #names(&self) {})*);
        uncallable(block, &quote!(AddHandlerAttributeToTheMethod), &methods)
    });
    quote! {
        #head #akt::MergeHandlersBlocksIntoOne for #self_ty #clause {}
        #messaging
        #unmarked
    }
}

/// Declares `methods` on the reference, under a bound on the trait `hint`, which never holds.
fn uncallable(block: &Block<'_>, hint: &TokenStream, methods: &TokenStream) -> TokenStream {
    let Block {
        akt,
        declared,
        reference,
        ..
    } = block;
    let mut generics = generics::sendable(&block.model.generics);
    let predicates = generics.make_where_clause().predicates.iter();
    quote! {
        #[doc(hidden)]
        #[allow(clippy::all, clippy::pedantic)]
        impl #declared #reference where #(#predicates,)* for<'__r> Self: #akt::#hint<'__r> {
            #methods
        }
    }
}
