//! A placeholder for types that failed validation.
//!
//! The placeholder is an array whose length is a constant that contains the `compile_error!` calls.
//! rustc treats it as an error type and suppresses errors at its uses.

use proc_macro2::{Ident, Span, TokenStream};
use quote::{ToTokens, format_ident, quote};

pub(crate) struct ErrorType {
    constant: Ident,
}

impl ErrorType {
    /// Creates the placeholder for the named actor or protocol.
    pub(crate) fn of(name: &Ident) -> Self {
        Self {
            constant: format_ident!("__{}_is_refused", name, span = Span::call_site()),
        }
    }

    /// Declares the constant, which must be in scope wherever the type is used.
    pub(crate) fn declaration(&self, errors: &TokenStream) -> TokenStream {
        let constant = &self.constant;
        quote! {
            #[doc(hidden)]
            const #constant: ::core::primitive::usize = { #errors 0 };
        }
    }
}

/// Emits the array type.
impl ToTokens for ErrorType {
    fn to_tokens(&self, tokens: &mut TokenStream) {
        let constant = &self.constant;
        tokens.extend(quote!([(); #constant]));
    }
}
