//! Replaces `#[derive(Debug)]` on a message with fields that have `#[redact]` or `skip_serializing`. The
//! output is the same, except while akt formats the value for a span or a log.

use std::cell::Cell;

use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::ext::IdentExt;
use syn::punctuated::Punctuated;
use syn::{Attribute, DeriveInput, Path, Token, parse_quote};

use super::for_each_attributes;
use crate::expand::generics;
use crate::model::message::{Field, Message, Shape};

/// Removes the derive from `item`, and returns the impl that replaces it. Returns `None` if no field
/// is redacted, or if there is no derive that can be reproduced.
pub(crate) fn replace_derive(item: &mut TokenStream, model: &Message) -> Option<TokenStream> {
    if !model.has_hidden_field() || has_associated_type(model) {
        return None;
    }
    let mut input = syn::parse2::<DeriveInput>(item.clone()).ok()?;
    if has_debug_helper(&mut input) || !input.attrs.iter_mut().any(remove_debug) {
        return None;
    }
    *item = input.into_token_stream();
    Some(debug_impl(model))
}

/// The derive adds bounds for types such as `T::Item`.
fn has_associated_type(model: &Message) -> bool {
    model.fields().iter().any(|field| {
        let ty = field.ty.to_token_stream().to_string().replace(' ', "");
        let mut parameters = model.generics.type_params();
        parameters.any(|parameter| ty.contains(&format!("{}::", parameter.ident)))
    })
}

/// `#[debug(…)]` belongs to another crate's derive of the same name.
fn has_debug_helper(input: &mut DeriveInput) -> bool {
    let is_found = Cell::new(false);
    for_each_attributes(input, |attributes| {
        if attributes.iter().any(|one| one.path().is_ident("debug")) {
            is_found.set(true);
        }
        attributes.to_vec()
    });
    is_found.get()
}

/// Returns `true` if the attribute derived `Debug`.
fn remove_debug(attribute: &mut Attribute) -> bool {
    let is_debug = |path: &Path| {
        let path = path.to_token_stream().to_string().replace(' ', "");
        matches!(
            path.trim_start_matches("::"),
            "Debug" | "fmt::Debug" | "std::fmt::Debug" | "core::fmt::Debug"
        )
    };
    let derived = attribute.parse_args_with(Punctuated::<Path, Token![,]>::parse_terminated);
    let derived = derived.unwrap_or_default();
    if !attribute.path().is_ident("derive") || !derived.iter().any(is_debug) {
        return false;
    }
    let derive = attribute.path().clone();
    let others = derived.iter().filter(|path| !is_debug(path));
    *attribute = parse_quote!(#[#derive(#(#others),*)]);
    true
}

fn debug_impl(model: &Message) -> TokenStream {
    let ident = &model.ident;
    let arms = match &model.shape {
        Shape::Struct(fields) => arm(model, &quote!(Self), &ident.unraw().to_string(), fields),
        Shape::Enum(variants) => variants
            .iter()
            .map(|variant| {
                let conditions = &variant.conditions;
                let ident = &variant.ident;
                let arm = arm(model, &quote!(Self::#ident), &variant.name, &variant.fields);
                quote!(#conditions #arm)
            })
            .collect(),
        Shape::Unknown => TokenStream::new(),
    };
    let conditions = &model.forwarded.conditions;
    let bounded = generics::bounded(&model.generics, &quote!(::core::fmt::Debug));
    let (declared, used, clause) = generics::split(&bounded);
    quote! {
        #conditions
        #[automatically_derived]
        impl #declared ::core::fmt::Debug for #ident #used #clause {
            fn fmt(&self, __formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                match self { #arms }
            }
        }
    }
}

fn arm(model: &Message, path: &TokenStream, name: &str, fields: &[Field]) -> TokenStream {
    let akt = &model.akt;
    let is_tuple = fields.iter().any(Field::is_nameless);
    let mut bindings = TokenStream::new();
    let mut statements = TokenStream::new();
    for (index, field) in fields.iter().enumerate() {
        let Field {
            conditions,
            member,
            name,
            ..
        } = field;
        let binding = format_ident!("__field{}", index);
        let label = (!is_tuple).then(|| quote!(#name,));
        let value = if field.is_hidden() {
            quote!(&#akt::RedactedField(#binding))
        } else {
            quote!(#binding)
        };
        bindings.extend(quote!(#conditions #member: #binding,));
        statements.extend(quote!(#conditions let __builder = __builder.field(#label #value);));
    }
    let begin = if is_tuple {
        quote!(debug_tuple)
    } else {
        quote!(debug_struct)
    };
    quote! {
        #path { #bindings } => {
            let __builder = &mut __formatter.#begin(#name);
            #statements
            __builder.finish()
        }
    }
}
