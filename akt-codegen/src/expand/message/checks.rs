//! The statements of a message that run its `check`.

use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::{DeriveInput, Path, parse_quote};

use super::serde_bounds::{Side, derived_generics};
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
/// With `remote = "Self"`, serde's derives generate inherent functions, which the returned impls call.
pub(crate) fn wrap_serde_impls(item: &mut TokenStream, model: &Message) -> Option<TokenStream> {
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

    let derive = |key| model.serde_option(key).filter(|it| it.value != PRESUMED);
    let writes = derive(DERIVES_SERIALIZE);
    let reads = derive(DERIVES_DESERIALIZE);
    let is_needed = writes.is_some() || (reads.is_some() && model.check.is_some());
    // rustc has resolved the `cfg_attr` of an item before it calls the macro.
    let is_conditional = writes
        .iter()
        .chain(&reads)
        .any(|it| !it.conditions.is_empty());
    if after_write.is_empty()
        || !is_needed
        || is_conditional
        || model.serde_option("remote").is_some()
    {
        return None;
    }

    let import = match model.serde_option("crate") {
        Some(option) => {
            let path = syn::parse_str::<Path>(&option.value).ok()?;
            quote!(use #path as __serde;)
        }
        None => quote!(
            extern crate serde as __serde;
        ),
    };
    // If the bounds of an inherent function did not hold, an impl would call itself. This makes that ambiguous.
    let guard = is_generic.then(|| {
        quote! {
            trait __NeedsSerdeBoundAttribute {
                fn serialize() {}
                fn deserialize() {}
            }
            impl<__T> __NeedsSerdeBoundAttribute for __T {}
        }
    });
    let serialize = writes.map(|_| serialize_impl(model, &after_write));
    let deserialize = reads.map(|_| deserialize_impl(model));

    let mut input = syn::parse2::<DeriveInput>(item.clone()).ok()?;
    input.attrs.push(parse_quote!(#[serde(remote = "Self")]));
    *item = input.into_token_stream();
    let conditions = &model.forwarded.conditions;
    Some(quote!(#conditions const _: () = { #import #guard #serialize #deserialize };))
}

fn serialize_impl(model: &Message, after_write: &TokenStream) -> TokenStream {
    let ident = &model.ident;
    let generics = derived_generics(model, Side::Serialize);
    let (declared, used, clause) = generics.split_for_impl();
    quote! {
        #[automatically_derived]
        impl #declared __serde::Serialize for #ident #used #clause {
            fn serialize<__S: __serde::Serializer>(
                &self,
                __serializer: __S,
            ) -> ::core::result::Result<__S::Ok, __S::Error> {
                let __written = Self::serialize(self, __serializer);
                #after_write
                __written
            }
        }
    }
}

fn deserialize_impl(model: &Message) -> TokenStream {
    let Message { akt, ident, .. } = model;
    let mut generics = derived_generics(model, Side::Deserialize);
    // The user's `bound` attributes have this name for the lifetime.
    generics.params.insert(0, parse_quote!('de));
    let (declared, _, clause) = generics.split_for_impl();
    let (_, used, _) = model.generics.split_for_impl();
    let body = match &model.check {
        Some(check) => quote! {
            #akt::check_deserialized(Self::deserialize(__input)?, #check)
                .map_err(__serde::de::Error::custom)
        },
        None => quote!(Self::deserialize(__input)),
    };
    quote! {
        #[automatically_derived]
        impl #declared __serde::Deserialize<'de> for #ident #used #clause {
            fn deserialize<__D: __serde::Deserializer<'de>>(
                __input: __D,
            ) -> ::core::result::Result<Self, __D::Error> {
                #body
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
