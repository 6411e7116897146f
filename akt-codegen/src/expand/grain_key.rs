//! Generates the `GrainKey` impl. Fields are encoded in order, and displayed separated by `/`.
//!
//! The first field of an enum is the name of its variant, so reordering the variants keeps every grain.

use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::spanned::Spanned;

use crate::expand::generics;
use crate::model::grain_key::{GrainKey, KeyField, KeyVariant};
use crate::span::at;

pub(crate) fn grain_key(model: &GrainKey) -> TokenStream {
    let GrainKey { akt, ident, .. } = model;
    if model.generics.lifetimes().next().is_some() {
        return TokenStream::new();
    }
    let conditions = &model.forwarded.conditions;
    let (declared, used, clause) =
        generics::split(&generics::bounded(&model.generics, &quote!(#akt::GrainKey)));
    let Bodies {
        encoded,
        decoded,
        shown,
        parsed,
    } = match &model.variants {
        Some(variants) if !variants.is_empty() => of_enum(akt, variants),
        _ => of_struct(akt, model.fields.as_deref().unwrap_or_default()),
    };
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
                #decoded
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

/// The bodies of the trait's methods.
#[derive(Default)]
struct Bodies {
    encoded: TokenStream,
    decoded: TokenStream,
    shown: TokenStream,
    parsed: TokenStream,
}

fn of_struct(akt: &TokenStream, fields: &[KeyField]) -> Bodies {
    let value = |_, field: &KeyField| {
        let member = &field.member;
        quote!(&self.#member)
    };
    of_fields(akt, &quote!(Self), fields, value)
}

fn of_enum(akt: &TokenStream, variants: &[KeyVariant]) -> Bodies {
    let local = |index: usize| format_ident!("__key{index}");
    let mut arms = Bodies::default();
    for KeyVariant {
        conditions,
        ident,
        name,
        fields,
    } in variants
    {
        let Bodies {
            encoded,
            decoded,
            shown,
            parsed,
        } = of_fields(akt, &quote!(Self::#ident), fields, |index, _| {
            local(index).into_token_stream()
        });
        let bound = fields.iter().enumerate().map(|(index, field)| {
            let conditions = &field.conditions;
            let member = &field.member;
            let local = local(index);
            quote!(#conditions #member: #local)
        });
        let pattern = quote!(#conditions Self::#ident { #(#bound),* });
        let separator = if fields.is_empty() { "" } else { "/" };
        let head = format!("{}{separator}", name.value());
        arms.encoded
            .extend(quote!(#pattern => { __out.sized(#name.as_bytes()); #encoded }));
        arms.decoded
            .extend(quote!(#conditions ::core::result::Result::Ok(#name) => #decoded,));
        arms.shown
            .extend(quote!(#pattern => { __formatter.write_str(#head)?; #shown }));
        arms.parsed.extend(if fields.is_empty() {
            quote!(#conditions ::core::option::Option::None if __text == #name => ::core::option::Option::Some(Self::#ident {}),)
        } else {
            quote!(#conditions ::core::option::Option::Some((#name, __text)) => { #parsed })
        });
    }
    let Bodies {
        encoded,
        decoded,
        shown,
        parsed,
    } = arms;
    Bodies {
        encoded: quote!(match self { #encoded }),
        decoded: quote! {
            match ::core::str::from_utf8(__input.sized()?) {
                #decoded
                _ => ::core::result::Result::Err(#akt::KeyError::Invalid("variant")),
            }
        },
        shown: quote!(match self { #shown }),
        parsed: quote!(match __text.split_once('/') { #parsed _ => ::core::option::Option::None }),
    }
}

/// `value` generates a reference to the field at an index.
fn of_fields(
    akt: &TokenStream,
    constructor: &TokenStream,
    fields: &[KeyField],
    value: impl Fn(usize, &KeyField) -> TokenStream,
) -> Bodies {
    let mut parts = Bodies::default();
    let mut counted = TokenStream::new();
    for (index, field) in fields.iter().enumerate() {
        let KeyField {
            conditions,
            member,
            ty,
        } = field;
        let value = value(index, field);
        // Use the field type's span, so that a missing `GrainKey` impl is reported there.
        let key = at(ty.span(), quote!(<#ty as #akt::GrainKey>));
        parts
            .encoded
            .extend(quote!(#conditions #key::encode_key(#value, __out);));
        parts
            .decoded
            .extend(quote!(#conditions #member: #key::decode_key(__input)?,));
        if index > 0 {
            parts
                .shown
                .extend(quote!(#conditions __formatter.write_str("/")?;));
        }
        parts
            .shown
            .extend(quote!(#conditions #key::fmt_key(#value, __formatter)?;));
        parts
            .parsed
            .extend(quote!(#conditions #member: __fields.parse(#key::parse_key)?,));
        counted.extend(quote!(#conditions (),));
    }
    let Bodies {
        decoded, parsed, ..
    } = &parts;
    Bodies {
        decoded: quote!(::core::result::Result::Ok(#constructor { #decoded })),
        parsed: quote! {
            let __fields = &mut #akt::KeyFields::new(__text, &[#counted]);
            ::core::option::Option::Some(#constructor { #parsed })
        },
        ..parts
    }
}
