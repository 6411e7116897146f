//! Generates the `GrainKey` impl. Fields are encoded in order, and displayed separated by `/`.

use proc_macro2::TokenStream;
use quote::quote;
use syn::spanned::Spanned;

use crate::expand::generics;
use crate::model::grain_key::GrainKey;
use crate::span::at;

pub(crate) fn grain_key(model: &GrainKey) -> TokenStream {
    let GrainKey { akt, ident, .. } = model;
    if model.generics.lifetimes().next().is_some() {
        return TokenStream::new();
    }
    let conditions = &model.forwarded.conditions;
    let (declared, used, clause) =
        generics::split(&generics::bounded(&model.generics, &quote!(#akt::GrainKey)));
    let (encoded, decoded, shown) = bodies(model);
    let parsed = parser(model);
    quote! {
        #conditions
        #[automatically_derived]
        impl #declared #akt::GrainKey for #ident #used #clause {
            fn encode_key(&self, __out: &mut #akt::KeyWriter) {
                #encoded
            }
            fn decode_key(
                __input: &mut #akt::KeyReader<'_>,
            ) -> ::core::result::Result<Self, #akt::KeyError> {
                ::core::result::Result::Ok(Self { #decoded })
            }
            fn fmt_key(&self, __formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                #shown
                ::core::result::Result::Ok(())
            }
            fn parse_key(__text: &::core::primitive::str) -> ::core::option::Option<Self> {
                #parsed
            }
        }
    }
}

/// The body of `parse_key`.
fn parser(model: &GrainKey) -> TokenStream {
    let akt = &model.akt;
    let mut counted = TokenStream::new();
    let mut parsed = TokenStream::new();
    for field in model.fields.iter().flatten() {
        let conditions = &field.conditions;
        let member = &field.member;
        let ty = &field.ty;
        let key = at(ty.span(), quote!(<#ty as #akt::GrainKey>));
        counted.extend(quote!(#conditions (),));
        parsed.extend(quote!(#conditions #member: __fields.parse(#key::parse_key)?,));
    }
    quote! {
        let __fields = &mut #akt::KeyFields::new(__text, &[#counted]);
        ::core::option::Option::Some(Self { #parsed })
    }
}

/// The statements of `encode_key` and `fmt_key`, and the fields of `decode_key`.
fn bodies(model: &GrainKey) -> (TokenStream, TokenStream, TokenStream) {
    let akt = &model.akt;
    let mut encoded = TokenStream::new();
    let mut decoded = TokenStream::new();
    let mut shown = TokenStream::new();
    for (index, field) in model.fields.iter().flatten().enumerate() {
        let conditions = &field.conditions;
        let member = &field.member;
        let ty = &field.ty;
        // Use the field type's span, so that a missing `GrainKey` impl is reported there.
        let key = at(ty.span(), quote!(<#ty as #akt::GrainKey>));
        encoded.extend(quote!(#conditions #key::encode_key(&self.#member, __out);));
        decoded.extend(quote!(#conditions #member: #key::decode_key(__input)?,));
        if index > 0 {
            shown.extend(quote!(#conditions __formatter.write_str("/")?;));
        }
        shown.extend(quote!(#conditions #key::fmt_key(&self.#member, __formatter)?;));
    }
    (encoded, decoded, shown)
}
