//! Parses `#[derive(OrderedKey)]`.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Data, DeriveInput, Fields, Meta, Variant};

use crate::diagnostic::{Code, Diagnostics};
use crate::model::item::ForwardedAttrs;
use crate::model::ordered_key::{KeyShape, OrderedKey};
use crate::parse::args::{Options, Spec};

const ORDERED_KEY: Spec = Spec {
    attribute: "`#[ordered_key]`",
    known: &["crate"],
    foreign: &[],
};

pub(crate) fn ordered_key(item: &TokenStream, diagnostics: &mut Diagnostics) -> Option<OrderedKey> {
    // rustc reports the syntax errors in a derive's input.
    let input: DeriveInput = syn::parse2(item.clone()).ok()?;
    let arguments = input.attrs.iter().filter_map(|one| match &one.meta {
        Meta::List(list) if list.path.is_ident("ordered_key") => Some(&list.tokens),
        _ => None,
    });
    Some(OrderedKey {
        akt: Options::parse(quote!(#(#arguments),*), &ORDERED_KEY, diagnostics).akt(diagnostics),
        forwarded: ForwardedAttrs::from(&input.attrs).allow_deprecated(item),
        shape: shape(&input, diagnostics)?,
        ident: input.ident,
        generics: input.generics,
    })
}

/// Accepts only shapes whose encoding survives reordering, which other stored types allow.
fn shape(input: &DeriveInput, diagnostics: &mut Diagnostics) -> Option<KeyShape> {
    let is_unit = |variant: &Variant| matches!(variant.fields, Fields::Unit);
    match &input.data {
        Data::Struct(data) if data.fields.len() == 1 => Some(KeyShape::Newtype {
            member: data.fields.members().next()?,
            ty: Box::new(data.fields.iter().next()?.ty.clone()),
        }),
        Data::Enum(data) if data.variants.iter().all(is_unit) => {
            if let Some(variant) = data.variants.iter().find(|one| one.discriminant.is_none()) {
                diagnostics.report(
                    &Code::WRONG_ITEM,
                    &variant.ident,
                    format!("variant `{}` of an ordered key needs a discriminant", variant.ident),
                    "number every variant, as in `Open = 1`, so that adding one cannot change stored keys",
                );
            }
            let variants = data.variants.iter().map(|variant| variant.ident.clone());
            Some(KeyShape::Enum(variants.collect()))
        }
        _ => {
            diagnostics.report(
                &Code::WRONG_ITEM,
                &input.ident,
                format!(
                    "ordered key `{}` must be a struct with one field, or an enum without fields",
                    input.ident
                ),
                "use a tuple for a compound key, or implement `OrderedKey` yourself",
            );
            None
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn shapes_that_depend_on_declaration_order_are_refused() {
        for (item, error) in [
            (
                "enum Status { Open = 1, Closed }",
                "`Closed` of an ordered key",
            ),
            ("enum Status { Open(u8) }", "an enum without fields"),
            (
                "struct Seat { row: u8, letter: char }",
                "a struct with one field",
            ),
        ] {
            let output = crate::ordered_key_derive(item.parse().expect("tokens"));
            assert!(output.to_string().contains(error), "{output}");
        }
    }
}
