//! The statements of a message that run its `check`.

use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::{DeriveInput, parse_quote};

use crate::expand::conversion::check_message;
use crate::model::message::{Field, Message, Shape};
use crate::syntax::mentions;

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
    let check = model.check.as_ref();
    let check = check.map(|check| quote!(__out.check(self, #check);));
    quote!(#conversion #check)
}

/// Makes a derived `Serialize` run the message's checks when akt searches a codec's value for them. Only
/// serde can find a message inside a plain serde type.
///
/// With `remote = "Self"`, serde's derives generate inherent functions, which the returned impls call.
pub(crate) fn wrap_serde_impls(item: &mut TokenStream, model: &Message) -> Option<TokenStream> {
    let checks = own_checks(model);
    let mut options = model.serde.iter();
    let is_unusual = options.any(|it| it.key == "crate" || it.key == "remote");
    if checks.is_empty() || is_unusual || !model.generics.params.is_empty() {
        return None;
    }
    let mut input = syn::parse2::<DeriveInput>(item.clone()).ok()?;
    let lists = |attribute: &str, name: &str| {
        let mut lists = input
            .attrs
            .iter()
            .filter(|it| it.path().is_ident(attribute));
        lists.any(|it| mentions(&it.meta.to_token_stream(), &|ident| ident == name))
    };
    if !lists("derive", "Serialize") || lists("cfg_attr", "Deserialize") {
        return None;
    }

    let akt = &model.akt;
    let ident = &model.ident;
    let deserialize = lists("derive", "Deserialize").then(|| {
        quote! {
            #[automatically_derived]
            impl<'__de> __serde::Deserialize<'__de> for #ident {
                fn deserialize<__D: __serde::Deserializer<'__de>>(
                    __input: __D,
                ) -> ::core::result::Result<Self, __D::Error> {
                    Self::deserialize(__input)
                }
            }
        }
    });
    input.attrs.push(parse_quote!(#[serde(remote = "Self")]));
    *item = input.into_token_stream();
    let conditions = &model.forwarded.conditions;
    Some(quote! {
        #conditions
        const _: () = {
            extern crate serde as __serde;
            #[automatically_derived]
            impl __serde::Serialize for #ident {
                fn serialize<__S: __serde::Serializer>(
                    &self,
                    __serializer: __S,
                ) -> ::core::result::Result<__S::Ok, __S::Error> {
                    let __written = Self::serialize(self, __serializer);
                    #akt::check_serialized(|__out| { #checks });
                    __written
                }
            }
            #deserialize
        };
    })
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
