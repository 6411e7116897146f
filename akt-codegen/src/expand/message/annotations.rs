//! Adds what an OpenAPI document needs to a message's description: doc comments, defaults and statuses.
//! None is part of the fingerprint.

use proc_macro2::TokenStream;
use quote::quote;

use crate::model::message::{Field, Message, Shape};

/// Generates a statement for each item that has an annotation. An item is named by its variant and
/// its field, which are empty where they do not apply.
pub(super) fn annotations(model: &Message) -> TokenStream {
    let mut statements = annotation("", "", &model.forwarded.doc_text(), false);
    match &model.shape {
        Shape::Struct(fields) => statements.extend(of_fields("", fields)),
        Shape::Enum(variants) => {
            for variant in variants {
                statements.extend(annotation(&variant.name, "", &variant.docs, false));
                statements.extend(of_fields(&variant.name, &variant.fields));
                if let Some(status) = variant.status {
                    let name = &variant.name;
                    let conditions = &variant.conditions;
                    statements
                        .extend(quote!(#conditions __schema.annotate_status(#name, #status);));
                }
            }
        }
        Shape::Unknown => {}
    }
    statements
}

fn of_fields(variant: &str, fields: &[Field]) -> TokenStream {
    let of_field =
        |field: &Field| annotation(variant, &field.name, &field.docs, field.default.is_some());
    fields.iter().map(of_field).collect()
}

fn annotation(variant: &str, field: &str, docs: &str, has_default: bool) -> TokenStream {
    if docs.is_empty() && !has_default {
        return TokenStream::new();
    }
    quote!(__schema.annotate(#variant, #field, #docs, #has_default);)
}
