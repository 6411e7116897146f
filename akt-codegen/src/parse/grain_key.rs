//! Parses `#[derive(GrainKey)]`.

use proc_macro2::TokenStream;
use quote::ToTokens;
use syn::ext::IdentExt;
use syn::{Attribute, Data, DeriveInput, Fields, Index, LitStr, Meta, Variant};

use crate::diagnostic::{Code, Diagnostics};
use crate::model::grain_key::{GrainKey, KeyField, KeyVariant};
use crate::model::item::{ForwardedAttrs, ItemKind};
use crate::parse::args::{Options, Spec};
use crate::parse::head::{Head, expected};

const GRAIN_KEY: Spec = Spec {
    attribute: "`#[grain_key]`",
    known: &["crate"],
    foreign: &[],
};
const VARIANT: Spec = Spec {
    attribute: "`#[grain_key]` on a variant",
    known: &["name"],
    foreign: &[],
};

pub(crate) fn grain_key(item: &TokenStream, diagnostics: &mut Diagnostics) -> Option<GrainKey> {
    let head = Head::read(item, "`#[derive(GrainKey)]`", diagnostics)?;
    let data = match head.keyword {
        ItemKind::Struct | ItemKind::Enum => data(item, diagnostics),
        ItemKind::Union(_) => None,
    };
    let (fields, variants) = match data {
        Some(Data::Struct(data)) => (Some(fields(data.fields)), None),
        Some(Data::Enum(data)) => {
            let variants = data.variants.into_iter();
            let variants = variants.map(|it| variant(it, diagnostics));
            (None, Some(variants.collect()))
        }
        Some(Data::Union(_)) | None => (None, None),
    };
    let arguments = arguments(&head.attributes);
    Some(GrainKey {
        akt: Options::parse(arguments, &GRAIN_KEY, diagnostics).akt(diagnostics),
        forwarded: ForwardedAttrs::from(&head.attributes).allow_deprecated(item),
        keyword: head.keyword,
        ident: head.ident,
        generics: head.generics,
        conversion: super::conversion::conversion(item, &super::serde::options(item, false)),
        fields,
        variants,
    })
}

/// Joins the options of all `#[grain_key(…)]` attributes.
fn arguments(attributes: &[Attribute]) -> TokenStream {
    attributes
        .iter()
        .filter_map(|attribute| match &attribute.meta {
            Meta::List(list) if list.path.is_ident("grain_key") => Some(&list.tokens),
            _ => None,
        })
        .flat_map(|tokens| tokens.clone().into_iter().chain(quote::quote!(,)))
        .collect()
}

fn data(item: &TokenStream, diagnostics: &mut Diagnostics) -> Option<Data> {
    match syn::parse2::<DeriveInput>(item.clone()) {
        Ok(input) => Some(input.data),
        Err(error) => {
            let message = format!(
                "`#[derive(GrainKey)]` cannot parse the fields: {}",
                expected(&error)
            );
            diagnostics.report_at(
                &Code::UNREADABLE,
                error.span(),
                message,
                "complete the item",
            );
            None
        }
    }
}

fn variant(variant: Variant, diagnostics: &mut Diagnostics) -> KeyVariant {
    let mut options = Options::parse(arguments(&variant.attrs), &VARIANT, diagnostics);
    let name = options.string("name", "name = \"gold\"", diagnostics);
    let ident = variant.ident;
    KeyVariant {
        conditions: ForwardedAttrs::from(&variant.attrs).conditions,
        name: name.unwrap_or_else(|| LitStr::new(&ident.unraw().to_string(), ident.span())),
        ident,
        fields: fields(variant.fields),
    }
}

fn fields(fields: Fields) -> Vec<KeyField> {
    let describe = |(index, field): (usize, syn::Field)| KeyField {
        conditions: ForwardedAttrs::from(&field.attrs).conditions,
        member: field.ident.map_or_else(
            || Index::from(index).into_token_stream(),
            ToTokens::into_token_stream,
        ),
        ty: field.ty,
    };
    fields.into_iter().enumerate().map(describe).collect()
}
