//! The statements of a message that run its `check`.

use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::{DeriveInput, Path, parse_quote};

use super::serde_bounds::{Side, derived_generics};
use super::serde_copy;
use crate::expand::conversion::check_message;
use crate::model::message::{Field, Message, Shape};
use crate::model::serde::{DERIVES_DESERIALIZE, DERIVES_SERIALIZE, PRESUMED};

/// Generates the statement of `Schema::describe`.
pub(super) fn described(model: &Message) -> Option<TokenStream> {
    let is_checked = model.check.is_some() || check_message(model).is_some();
    is_checked.then(|| quote!(__schema.note_check();))
}

/// Generates the statements that end `Schema::put`.
pub(super) fn after_put(model: &Message) -> TokenStream {
    let mut statements = TokenStream::new();
    if model.codec.is_some() {
        statements.extend(checks_inside_codec(model));
    }
    statements.extend(own_checks(model));
    statements.extend(super::failure::marked(model));
    statements
}

/// Generates the statements that check the message itself, and not its fields.
fn own_checks(model: &Message) -> TokenStream {
    let conversion = check_message(model);
    let check = declared_check(model);
    quote!(#conversion #check)
}

fn declared_check(model: &Message) -> Option<TokenStream> {
    let check = model.check.as_ref();
    check.map(|check| quote!(__out.check(self, #check);))
}

/// Makes a derived `Deserialize` run the message's check, and a derived `Serialize` run its checks when akt
/// searches a codec's value for them, and report its redacted fields. Only serde can find a message inside a plain
/// serde type.
///
/// Returns the item, in which such a derive is replaced as [`serde_copy`] describes.
pub(crate) fn wrap_serde_impls(item: TokenStream, model: &Message) -> TokenStream {
    let is_generic = !model.generics.params.is_empty();
    // The check of a conversion needs the bounds of `Schema`, and the codec has applied the conversion anyway.
    let checks = if is_generic {
        declared_check(model).unwrap_or_default()
    } else {
        own_checks(model)
    };
    let mut after_write = super::redaction::notes(model);
    if !checks.is_empty() {
        let akt = &model.akt;
        after_write.extend(quote!(#akt::check_serialized(|__out| { #checks });));
    }

    // rustc has resolved the `cfg_attr` of an item before it calls the macro.
    let derives = |key| {
        let derive = model.serde_option(key);
        derive.is_some_and(|it| it.value != PRESUMED && it.conditions.is_empty())
    };
    let mut wrappers = Vec::new();
    if derives(DERIVES_SERIALIZE) && !after_write.is_empty() {
        wrappers.push((Side::Serialize, serialize_impl(model, &after_write)));
    }
    if derives(DERIVES_DESERIALIZE)
        && let Some(check) = &model.check
    {
        wrappers.push((Side::Deserialize, deserialize_impl(model, check)));
    }
    if wrappers.is_empty() || model.serde_option("remote").is_some() {
        return item;
    }

    // serde itself reports a malformed path.
    let import = match model.serde_option("crate") {
        Some(option) => match syn::parse_str::<Path>(&option.value) {
            Ok(path) => quote!(use #path as __serde;),
            Err(_) => return item,
        },
        None => quote!(
            extern crate serde as __serde;
        ),
    };
    let Ok(mut input) = syn::parse2::<DeriveInput>(item.clone()) else {
        return item;
    };
    for (side, wrapper) in wrappers {
        serde_copy::replace_derive(&mut input, model, side, &quote!(#import #wrapper));
    }
    input.into_token_stream()
}

fn serialize_impl(model: &Message, after_write: &TokenStream) -> TokenStream {
    let ident = &model.ident;
    let generics = derived_generics(model, Side::Serialize);
    let (declared, used, clause) = generics.split_for_impl();
    let copy = serde_copy::path(model);
    quote! {
        #[automatically_derived]
        impl #declared __serde::Serialize for #ident #used #clause {
            fn serialize<__S: __serde::Serializer>(
                &self,
                __serializer: __S,
            ) -> ::core::result::Result<__S::Ok, __S::Error> {
                let __written = #copy::serialize(self, __serializer);
                #after_write
                __written
            }
        }
    }
}

fn deserialize_impl(model: &Message, check: &dyn ToTokens) -> TokenStream {
    let Message { akt, ident, .. } = model;
    let mut generics = derived_generics(model, Side::Deserialize);
    // The user's `bound` attributes have this name for the lifetime.
    generics.params.insert(0, parse_quote!('de));
    let (declared, _, clause) = generics.split_for_impl();
    let (_, used, _) = model.generics.split_for_impl();
    let copy = serde_copy::path(model);
    quote! {
        #[automatically_derived]
        impl #declared __serde::Deserialize<'de> for #ident #used #clause {
            fn deserialize<__D: __serde::Deserializer<'de>>(
                __input: __D,
            ) -> ::core::result::Result<Self, __D::Error> {
                #akt::check_deserialized(#copy::deserialize(__input)?, #check)
                    .map_err(__serde::de::Error::custom)
            }
        }
    }
}

/// Generates the statement that visits the fields of a type with a codec, whose `put` does not.
fn checks_inside_codec(model: &Message) -> TokenStream {
    let arms = match &model.shape {
        Shape::Struct(fields) => checks_of_fields(model, &quote!(Self), "", fields),
        Shape::Enum(variants) => (variants.iter())
            .map(|variant| {
                let conditions = &variant.conditions;
                let ident = &variant.ident;
                let constructor = quote!(#conditions Self::#ident);
                checks_of_fields(model, &constructor, &variant.name, &variant.fields)
            })
            .collect(),
        Shape::Unknown => return TokenStream::new(),
    };
    quote!(match self { #arms })
}

fn checks_of_fields(
    model: &Message,
    constructor: &TokenStream,
    variant: &str,
    fields: &[Field],
) -> TokenStream {
    let akt = &model.akt;
    let mut bound = TokenStream::new();
    let mut checks = TokenStream::new();
    for (index, field) in fields.iter().enumerate() {
        let conditions = &field.conditions;
        let member = &field.member;
        let name = &field.name;
        // `cfg` shifts the positions in a tuple.
        if field.is_nameless() && !conditions.is_empty() {
            break;
        }
        // A skipped field has its default, which the sender cannot change.
        let mut options = model.serde.iter();
        if options.any(|it| it.key == "skip" && it.variant == variant && it.field == *name) {
            continue;
        }
        let local = format_ident!("__part{index}");
        let ty = &field.ty;
        bound.extend(quote!(#conditions #member: #local,));
        checks.extend(
            quote!(#conditions __out.check_field(#name, #local, #akt::check_probe!(PARTS, #ty));),
        );
    }
    quote!(#constructor { #bound .. } => { #checks })
}
