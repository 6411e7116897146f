//! Generates the `OrderedKey` impl. A newtype is encoded as its field, and an enum as its
//! discriminant.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use syn::{Member, Type, parse_quote};

use crate::expand::generics;
use crate::model::ordered_key::{KeyShape, OrderedKey};

pub(crate) fn ordered_key(model: &OrderedKey) -> TokenStream {
    match &model.shape {
        KeyShape::Newtype { member, ty } => newtype(model, member, ty),
        KeyShape::Enum(variants) => enumeration(model, variants),
    }
}

fn newtype(model: &OrderedKey, member: &Member, ty: &Type) -> TokenStream {
    let OrderedKey { akt, ident, .. } = model;
    let conditions = &model.forwarded.conditions;
    let from_inner = quote!(::core::option::Option::Some(Self { #member: __inner }));
    let layout = quote!(<#ty as #akt::OrderedKey>::ordered_layout());
    let key = delegate(model, ty, &quote!(self.#member), &from_inner, &layout);

    let (_, used, _) = generics::split(&model.generics);
    let mut prefixed = model.generics.clone();
    prefixed
        .params
        .push(parse_quote!(__P: ?::core::marker::Sized));
    let bound = parse_quote!(#ty: #akt::OrderedPrefix<__P>);
    prefixed.make_where_clause().predicates.push(bound);
    let (declared, _, clause) = generics::split(&prefixed);
    quote! {
        #key
        #conditions
        #[automatically_derived]
        impl #declared #akt::OrderedPrefix<__P> for #ident #used #clause {
            fn encode_prefix(__prefix: &__P, __out: &mut #akt::std::vec::Vec<::core::primitive::u8>) {
                <#ty as #akt::OrderedPrefix<__P>>::encode_prefix(__prefix, __out);
            }
        }
    }
}

fn enumeration(model: &OrderedKey, variants: &[Ident]) -> TokenStream {
    let ty: Type = parse_quote!(::core::primitive::i128);
    let to_inner = quote!(match *self { #(Self::#variants => Self::#variants as #ty,)* });
    let from_inner = quote! {
        #(if __inner == Self::#variants as #ty {
            return ::core::option::Option::Some(Self::#variants);
        })*
        ::core::option::Option::None
    };
    let akt = &model.akt;
    let names = variants.iter().map(Ident::to_string);
    let layout = quote!(#akt::enum_key_layout(&mut [#((Self::#variants as #ty, #names)),*]));
    delegate(model, &ty, &to_inner, &from_inner, &layout)
}

/// Implements the trait through `ty`. `from_inner` converts the variable `__inner`.
fn delegate(
    model: &OrderedKey,
    ty: &Type,
    to_inner: &TokenStream,
    from_inner: &TokenStream,
    layout: &TokenStream,
) -> TokenStream {
    let OrderedKey { akt, ident, .. } = model;
    let conditions = &model.forwarded.conditions;
    let mut bounded = model.generics.clone();
    let bound = parse_quote!(#ty: #akt::OrderedKey);
    bounded.make_where_clause().predicates.push(bound);
    let (declared, used, clause) = generics::split(&bounded);
    quote! {
        #conditions
        #[automatically_derived]
        impl #declared #akt::OrderedKey for #ident #used #clause {
            fn encode_ordered(&self, __out: &mut #akt::std::vec::Vec<::core::primitive::u8>) {
                <#ty as #akt::OrderedKey>::encode_ordered(&#to_inner, __out);
            }
            fn decode_ordered(__input: &mut &[::core::primitive::u8]) -> ::core::option::Option<Self> {
                let __inner = <#ty as #akt::OrderedKey>::decode_ordered(__input)?;
                #from_inner
            }
            fn ordered_format() -> #akt::std::string::String {
                <#ty as #akt::OrderedKey>::ordered_format()
            }
            fn ordered_layout() -> #akt::std::string::String {
                #layout
            }
        }
    }
}
