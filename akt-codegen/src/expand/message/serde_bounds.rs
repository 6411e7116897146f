//! Infers the bounds that serde's derives give a generic message, for the impls that wrap theirs.

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, quote};
use syn::{Generics, WhereClause, parse_quote};

use super::parameters::without_phantoms;
use super::serde::is_owned;
use crate::model::message::{Field, Message, Shape};
use crate::syntax::mentions;

/// One of serde's two traits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Serialize,
    Deserialize,
}

impl Side {
    /// Returns the options that state bounds.
    fn bound_keys(self) -> [&'static str; 2] {
        match self {
            Self::Serialize => ["bound", "bound.serialize"],
            Self::Deserialize => ["bound", "bound.deserialize"],
        }
    }

    /// Returns the options with which a field needs no impl of the trait.
    fn exempting_keys(self) -> [&'static str; 4] {
        match self {
            Self::Serialize => ["skip", "with", "skip_serializing", "serialize_with"],
            Self::Deserialize => ["skip", "with", "skip_deserializing", "deserialize_with"],
        }
    }
}

/// Returns the message's generics with the bounds of the derive. They name serde as `__serde`.
pub(super) fn derived_generics(model: &Message, side: Side) -> Generics {
    let mut generics = model.generics.clone();
    if generics.params.is_empty() {
        return generics;
    }
    let predicates = &mut generics.make_where_clause().predicates;
    for option in &model.serde {
        // serde itself reports a malformed bound.
        if side.bound_keys().contains(&option.key.as_str())
            && let Ok(stated) = syn::parse_str::<WhereClause>(&format!("where {}", option.value))
        {
            predicates.extend(stated.predicates);
        }
    }
    if value_of(model, "", "", &side.bound_keys()).is_some() {
        return generics;
    }

    if side == Side::Deserialize && value_of(model, "", "", &["default"]) == Some("") {
        predicates.push(parse_quote!(Self: ::core::default::Default));
    }
    for parameter in model.generics.type_params() {
        let parameter = &parameter.ident;
        for bound in inferred_bounds(model, parameter, side) {
            predicates.push(parse_quote!(#parameter: #bound));
        }
    }
    generics
}

fn inferred_bounds(model: &Message, parameter: &Ident, side: Side) -> Vec<TokenStream> {
    let mut fields: Vec<(&str, &Field)> = match &model.shape {
        Shape::Struct(fields) => fields.iter().map(|field| ("", field)).collect(),
        Shape::Enum(variants) => (variants.iter())
            .flat_map(|variant| {
                variant
                    .fields
                    .iter()
                    .map(move |field| (&*variant.name, field))
            })
            .collect(),
        Shape::Unknown => Vec::new(),
    };
    fields.retain(|(_, field)| {
        let data = without_phantoms(field.ty.to_token_stream(), &mut TokenStream::new());
        mentions(&data, &|ident| ident == parameter)
    });

    let exempting = [&side.exempting_keys()[..], &side.bound_keys()[..]].concat();
    let needs_trait = fields.iter().any(|(variant, field)| {
        let has_option = |field: &str| value_of(model, variant, field, &exempting).is_some();
        !has_option(&field.name) && !has_option("")
    });
    let needs_default = fields.iter().any(|(variant, field)| {
        let value = |keys: &[&str]| value_of(model, variant, &field.name, keys);
        match value(&["default"]) {
            Some(function) => function.is_empty(),
            None => {
                value(&["skip", "skip_deserializing"]).is_some()
                    && value_of(model, "", "", &["default"]).is_none()
            }
        }
    });

    let mut bounds = Vec::new();
    if side == Side::Serialize && needs_trait {
        bounds.push(quote!(__serde::Serialize));
    }
    if side == Side::Deserialize && needs_trait && !is_owned(model, parameter) {
        bounds.push(quote!(__serde::Deserialize<'de>));
    }
    if side == Side::Deserialize && needs_default {
        bounds.push(quote!(::core::default::Default));
    }
    bounds
}

/// Returns the value of the first option with one of these keys. The empty names select the container.
fn value_of<'a>(model: &'a Message, variant: &str, field: &str, keys: &[&str]) -> Option<&'a str> {
    let mut options = model.serde.iter();
    let found = options
        .find(|it| it.variant == variant && it.field == field && keys.contains(&it.key.as_str()));
    found.map(|option| option.value.as_str())
}
