//! Generates the `GrainKey` impl. Fields are encoded in order, and `wire::key_text` joins their texts.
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
    let described = described(model);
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
    let Text {
        is_compound,
        whole_shown,
        whole_parsed,
    } = text(model);
    let admitted = super::conversion::admit_key(model);
    quote! {
        #conditions
        #[automatically_derived]
        impl #declared #akt::GrainKey for #ident #used #clause {
            const IS_COMPOUND: ::core::primitive::bool = #is_compound;
            fn encode_key(&self, __out: &mut #akt::KeyWriter) {
                #encoded
            }
            fn decode_key(
                __input: &mut #akt::KeyReader<'_>,
            ) -> ::core::result::Result<Self, #akt::KeyError> {
                #decoded
            }
            fn describe_key(__shape: &mut #akt::KeyShape) {
                #described
            }
            #admitted
            fn fmt_key(&self, __formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                #whole_shown
            }
            fn parse_key(__text: &::core::primitive::str) -> ::core::option::Option<Self> {
                #whole_parsed
            }
            fn write_fields(&self, __fields: &mut #akt::KeyFieldsWriter<'_, '_>) -> ::core::fmt::Result {
                #shown
                ::core::result::Result::Ok(())
            }
            fn parse_fields(__fields: &mut #akt::KeyFields<'_>) -> ::core::option::Option<Self> {
                #parsed
            }
        }
    }
}

/// How the key is written on its own, and not as a part of another.
struct Text {
    is_compound: TokenStream,
    whole_shown: TokenStream,
    whole_parsed: TokenStream,
}

/// A struct with one field has the text of that field.
fn text(model: &GrainKey) -> Text {
    let akt = &model.akt;
    if let Some([KeyField { member, ty, .. }]) = model.fields.as_deref() {
        let key = at(ty.span(), quote!(<#ty as #akt::GrainKey>));
        return Text {
            is_compound: quote!(#key::IS_COMPOUND),
            whole_shown: quote!(#key::fmt_key(&self.#member, __formatter)),
            whole_parsed: quote!(::core::option::Option::Some(Self { #member: #key::parse_key(__text)? })),
        };
    }
    Text {
        is_compound: quote!(true),
        whole_shown: quote!(#akt::GrainKey::write_fields(self, &mut #akt::KeyFieldsWriter::new(__formatter))),
        whole_parsed: quote!(#akt::KeyFields::parse(__text)),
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
        arms.encoded
            .extend(quote!(#pattern => { __out.sized(#name.as_bytes()); #encoded }));
        arms.decoded
            .extend(quote!(#conditions ::core::result::Result::Ok(#name) => #decoded,));
        arms.shown
            .extend(quote!(#pattern => { __fields.field(&#name)?; #shown }));
        arms.parsed.extend(quote!(#conditions #name => #parsed,));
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
        parsed: quote!(match __fields.field()?.as_str() { #parsed _ => ::core::option::Option::None }),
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
        parts
            .shown
            .extend(quote!(#conditions #key::write_fields(#value, __fields)?;));
        parts
            .parsed
            .extend(quote!(#conditions #member: #key::parse_fields(__fields)?,));
    }
    let Bodies {
        decoded, parsed, ..
    } = &parts;
    Bodies {
        decoded: quote!(::core::result::Result::Ok(#constructor { #decoded })),
        parsed: quote!(::core::option::Option::Some(#constructor { #parsed })),
        ..parts
    }
}

/// Generates the body of `describe_key`, which names the type, its variants and its fields.
fn described(model: &GrainKey) -> TokenStream {
    let akt = &model.akt;
    let of_field = |field: &KeyField| {
        let conditions = &field.conditions;
        let ty = &field.ty;
        let key = at(ty.span(), quote!(<#ty as #akt::GrainKey>));
        // The index of an unnamed field says nothing about its meaning.
        let name = syn::parse2::<syn::Ident>(field.member.clone()).ok();
        let name = name.map(|name| name.to_string()).into_iter();
        quote! {
            #(#conditions __shape.name(#name);)*
            #conditions #key::describe_key(__shape);
        }
    };
    let type_name = model.ident.to_string();
    let mut body = quote!(__shape.name(#type_name););
    body.extend(model.fields.iter().flatten().map(of_field));
    if let Some(variants) = &model.variants {
        for variant in variants {
            let KeyVariant {
                conditions, name, ..
            } = variant;
            let fields = variant.fields.iter().map(of_field);
            body.extend(quote!(#conditions __shape.variant(#name, |__shape| { #(#fields)* });));
        }
        body.extend(quote!(__shape.end_variants();));
    }
    body
}
