//! Describes the fields whose default for stored values differs from the one that serde has.
//!
//! This matters only if a release adds such a field to stored values, so the schema check reports it.

use proc_macro2::TokenStream;
use quote::quote;

use crate::model::message::{Field, FieldDefault, Message};
use crate::model::serde::SerdeOption;

/// Generates a statement for each conflict of the field. `variant` is empty in a struct.
pub(super) fn annotations(model: &Message, variant: &str, field: &Field) -> TokenStream {
    // Stored values have a renamed field already.
    if field.is_skipped || !field.earlier.is_empty() {
        return TokenStream::new();
    }
    let name = &field.name;
    let conditions = &field.conditions;
    match &field.default {
        Some(FieldDefault::Value { .. }) => TokenStream::new(),
        None if !field.is_option => TokenStream::new(),
        _ => {
            let Some(option) = serde_default(model, variant, field) else {
                return TokenStream::new();
            };
            let example = example_of(model, option, field);
            let option_conditions = &option.conditions;
            quote!(#conditions #option_conditions __schema.annotate_serde_default(#variant, #name, #example);)
        }
    }
}

/// Returns the option that gives the field its default in serde, unless that is the default of its type.
fn serde_default<'a>(model: &'a Message, variant: &str, field: &Field) -> Option<&'a SerdeOption> {
    let find = |variant: &str, field: &str| {
        let mut defaults = model.serde.iter().filter(|option| option.key == "default");
        defaults.find(|option| option.variant == variant && option.field == field)
    };
    if let Some(own) = find(variant, &field.name) {
        let is_of_type = own.value.is_empty() || own.value.ends_with("::default");
        return (!is_of_type).then_some(own);
    }
    find("", "").filter(|container| !container.value.is_empty() || !model.derives_default)
}

/// Returns an expression for the value that serde gives the field.
fn example_of(model: &Message, option: &SerdeOption, field: &Field) -> String {
    if !option.field.is_empty() {
        format!("{}()", option.value)
    } else if option.value.is_empty() {
        format!("{}::default().{}", model.ident, field.member)
    } else {
        format!("{}().{}", option.value, field.member)
    }
}
