//! The serde bounds of a generic message, and the detection of serde's derives above `#[message]`.

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, quote};
use syn::{
    Attribute, Data, DeriveInput, Field, Path, Type, TypeParam, WherePredicate, parse_quote,
};

use crate::model::message::Message;
use crate::model::serde::{DERIVES_DESERIALIZE, DERIVES_SERIALIZE, OPT_OUT, PRESUMED, SerdeOption};
use crate::syntax::mentions;

/// The options that change neither the JSON nor which values are accepted.
const INERT: [&str; 5] = ["akt", "borrow", "bound", "crate", "expecting"];

/// Returns the bounds with which a generic message that has serde attributes is a wire type only where it
/// has its derived impls. Its `Schema` impl can then find them, so HTTP never ignores the attributes.
pub(super) fn bounds(model: &Message) -> Vec<WherePredicate> {
    let has_effect = |it: &SerdeOption| !INERT.contains(&it.key.split('.').next().unwrap_or(""));
    let is_needed = model.generics.type_params().next().is_some()
        && model.serde.iter().any(has_effect)
        && model.serde_option(OPT_OUT).is_none()
        && model.serde_option("remote").is_none();
    if !is_needed {
        return Vec::new();
    }

    // A derive above `#[message]` is certain only if an attribute asks for that direction.
    let derives = |key: &str, one_way: &str| {
        let is_asked = |it: &SerdeOption| it.key == one_way && it.conditions.is_empty();
        model.serde_option(key).is_some_and(|derive| {
            let is_seen = derive.value != PRESUMED && derive.conditions.is_empty();
            is_seen || model.serde.iter().any(is_asked)
        })
    };
    // akt's own dependency on serde is optional, so this names the one that the derives use.
    let renamed = model.serde_option("crate");
    let renamed = renamed.and_then(|option| syn::parse_str::<Path>(&option.value).ok());
    let serde = renamed.unwrap_or_else(|| parse_quote!(::serde));
    let ident = &model.ident;
    let (_, arguments, _) = model.generics.split_for_impl();

    let mut bounds = Vec::new();
    if derives(DERIVES_SERIALIZE, "skip_serializing") {
        bounds.push(parse_quote!(#ident #arguments: #serde::Serialize));
    }
    if derives(DERIVES_DESERIALIZE, "skip_deserializing") {
        bounds.push(parse_quote!(#ident #arguments: #serde::de::DeserializeOwned));
    }
    bounds
}

/// Returns `items` in a form that is compiled only if one of serde's derives stands above `#[message]`.
///
/// Such a derive makes `#[serde]` an inert attribute in the macro's whole output, where it takes precedence
/// over an import. Otherwise the name resolves to the import, which removes its item.
pub(crate) fn if_derived_above(model: &Message, items: &TokenStream) -> TokenStream {
    let akt = &model.akt;
    let conditions = &model.forwarded.conditions;
    quote! {
        #conditions
        const _: () = {
            use #akt::for_derives as serde;
            #[serde]
            const _: () = { #items };
        };
    }
}

/// Allows `T: DeserializeOwned` on a message that derives `Deserialize`.
///
/// serde adds its own `T: Deserialize<'de>` bound, and the two are ambiguous. The returned item
/// suppresses it with `#[serde(bound(deserialize = ""))]` on the affected fields.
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
pub(super) fn is_owned(model: &Message, parameter: &Ident) -> bool {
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
