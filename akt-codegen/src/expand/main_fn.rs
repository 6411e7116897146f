//! Generates a `main` that runs the user's async function to completion.
//!
//! The user's function is nested unchanged, so errors in its body are reported as usual.

use proc_macro2::TokenStream;
use quote::quote;

use crate::model::main_fn::MainFn;

pub(crate) fn main_fn(model: &MainFn) -> TokenStream {
    let MainFn {
        akt,
        attributes,
        vis,
        signature,
        body,
    } = model;
    let ident = &signature.ident;
    let output = &signature.output;
    quote! {
        #(#attributes)*
        #vis fn #ident() #output {
            #signature #body
            #akt::block_on(#ident())
        }
    }
}
