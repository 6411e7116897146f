//! Finds serde's `try_from` or `from` on a message or a key, and the way back to its source type.

use proc_macro2::TokenStream;
use quote::ToTokens;
use syn::{Data, DeriveInput, Index, Type};

use crate::model::conversion::{Conversion, WayBack};
use crate::model::serde::SerdeOption;

pub(super) fn conversion(item: &TokenStream, options: &[SerdeOption]) -> Option<Conversion> {
    let find = |key: &str| {
        let mut of_type = options
            .iter()
            .filter(|it| it.variant.is_empty() && it.field.is_empty());
        of_type.find(|option| option.key == key)
    };
    let option = find("try_from").or_else(|| find("from"))?;
    let way_back = option.proxy.as_ref().and_then(|source| match find("into") {
        Some(into) => is_same(into.proxy.as_ref()?, source).then_some(WayBack::Into),
        // A derived `Serialize` writes the field, so the type must be able to read it.
        None => find("akt.derive.serialize")
            .and_then(|_| only_field(item, source))
            .map(WayBack::Field),
    });
    Some(Conversion {
        conditions: option.conditions.clone(),
        source: option.proxy.clone(),
        can_fail: option.key == "try_from",
        way_back,
    })
}

/// Returns the member of a struct whose only field has the type `source`.
fn only_field(item: &TokenStream, source: &Type) -> Option<TokenStream> {
    let Data::Struct(data) = syn::parse2::<DeriveInput>(item.clone()).ok()?.data else {
        return None;
    };
    let field = data.fields.iter().next()?;
    let member = match &field.ident {
        Some(ident) => ident.to_token_stream(),
        None => Index::from(0).to_token_stream(),
    };
    (data.fields.len() == 1 && is_same(&field.ty, source)).then_some(member)
}

fn is_same(one: &Type, other: &Type) -> bool {
    let text = |ty: &Type| ty.to_token_stream().to_string().replace(' ', "");
    text(one) == text(other)
}
