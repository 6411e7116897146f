//! Types that nobody knows, since what the user wrote for them was refused.
//!
//! Each is an array whose length is the constant that the errors stand in. rustc knows that this length is an error, and has nothing to say
//! of what is done with such a value: whoever calls a refused method has no errors of his own.

use proc_macro2::{Ident, Span, TokenStream};
use quote::{ToTokens, format_ident, quote};

pub(crate) struct ErrorType {
    constant: Ident,
}

impl ErrorType {
    /// Of the actor or the protocol of that name.
    pub(crate) fn of(name: &Ident) -> Self {
        Self {
            constant: format_ident!("__{}_is_refused", name, span = Span::call_site()),
        }
    }

    /// The constant, which has to stand where the type is used.
    pub(crate) fn declaration(&self, errors: &TokenStream) -> TokenStream {
        let constant = &self.constant;
        quote! {
            #[doc(hidden)]
            const #constant: ::core::primitive::usize = { #errors 0 };
        }
    }
}

/// The type.
impl ToTokens for ErrorType {
    fn to_tokens(&self, tokens: &mut TokenStream) {
        let constant = &self.constant;
        tokens.extend(quote!([(); #constant]));
    }
}
