//! Allows `T: DeserializeOwned` on a generic message that derives `Deserialize`.
//!
//! serde adds its own `T: Deserialize<'de>` bound, and the two are ambiguous. This module
//! suppresses it with `#[serde(bound(deserialize = ""))]` on the affected fields.

use proc_macro2::{Ident, TokenStream};
use quote::ToTokens;
use syn::{Attribute, Data, DeriveInput, Field, Type, TypeParam, WherePredicate, parse_quote};

use crate::model::message::Message;
use crate::syntax::mentions;

/// Returns the item with the serde attributes added.
pub(crate) fn item(item: TokenStream, model: &Message) -> TokenStream {
    let parameters = model.generics.type_params();
    let (owned, others): (Vec<&TypeParam>, Vec<&TypeParam>) =
        parameters.partition(|parameter| is_owned(model, &parameter.ident));
    if owned.is_empty() {
        return item;
    }
    let Ok(mut input) = syn::parse2::<DeriveInput>(item.clone()) else {
        return item;
    };
    if !has_option(&input.attrs, "derive", "Deserialize")
        || has_option(&input.attrs, "serde", "bound")
    {
        return item;
    }
    for field in fields(&mut input.data) {
        let ty = field.ty.to_token_stream();
        let holds =
            |all: &[&TypeParam]| mentions(&ty, &|it| all.iter().any(|one| one.ident == *it));
        if holds(&owned) && !holds(&others) && !has_option(&field.attrs, "serde", "bound") {
            field
                .attrs
                .push(parse_quote!(#[serde(bound(deserialize = ""))]));
        }
    }
    input.into_token_stream()
}

/// Returns `true` if the parameter has a `DeserializeOwned` bound.
fn is_owned(model: &Message, parameter: &Ident) -> bool {
    let reads = |bounds: TokenStream| mentions(&bounds, &|ident| ident == "DeserializeOwned");
    let declared = model
        .generics
        .type_params()
        .any(|declared| declared.ident == *parameter && reads(declared.bounds.to_token_stream()));
    let clause = model.generics.where_clause.iter();
    declared
        || clause.flat_map(|clause| &clause.predicates).any(|one| {
            matches!(one, WherePredicate::Type(one)
                if matches!(&one.bounded_ty, Type::Path(ty) if ty.path.is_ident(parameter))
                    && reads(one.bounds.to_token_stream()))
        })
}

/// Returns `true` if an attribute called `name` contains `word`.
fn has_option(attributes: &[Attribute], name: &str, word: &str) -> bool {
    attributes.iter().any(|attribute| {
        let tokens = attribute.meta.to_token_stream();
        attribute.path().is_ident(name) && mentions(&tokens, &|ident| ident == word)
    })
}

fn fields(data: &mut Data) -> Vec<&mut Field> {
    match data {
        Data::Struct(data) => data.fields.iter_mut().collect(),
        Data::Enum(data) => {
            let variants = data.variants.iter_mut();
            variants
                .flat_map(|variant| variant.fields.iter_mut())
                .collect()
        }
        Data::Union(_) => Vec::new(),
    }
}
