//! Adds what the HTTP API needs to a message's description: doc comments, defaults, statuses, former names
//! and what it declares for serde. None is part of the fingerprint.

use proc_macro2::TokenStream;
use quote::quote;
use syn::LitStr;

use crate::model::message::{Field, Message, Shape, is_failure, names};
use crate::model::serde::SerdeOption;

/// Generates a statement for each item that has an annotation. An item is named by its variant and
/// its field, which are empty where they do not apply.
pub(super) fn annotations(model: &Message) -> TokenStream {
    let mut statements = annotation("", "", &model.forwarded.doc_text(), false);
    match &model.shape {
        Shape::Struct(fields) => statements.extend(of_fields(model, "", fields)),
        Shape::Enum(variants) => {
            for variant in variants {
                statements.extend(annotation(&variant.name, "", &variant.docs, false));
                statements.extend(renamed("", &variant.name, &variant.earlier));
                statements.extend(of_fields(model, &variant.name, &variant.fields));
                // A failure is no reply, so its response is one of akt's own problems.
                if let Some(status) = variant.status
                    && !is_failure(variant.status)
                {
                    let name = &variant.name;
                    let conditions = &variant.conditions;
                    statements
                        .extend(quote!(#conditions __schema.annotate_status(#name, #status);));
                }
            }
        }
        Shape::Unknown => {}
    }
    statements.extend(serde(model));
    statements
}

fn serde(model: &Message) -> TokenStream {
    let akt = &model.akt;
    let mut statements = quote!(__schema.annotate_serde_code(#akt::serde_code!(Self)););
    for option in &model.serde {
        let SerdeOption {
            conditions,
            variant,
            field,
            key,
            value,
            proxy,
        } = option;
        statements
            .extend(quote!(#conditions __schema.annotate_serde(#variant, #field, #key, #value);));
        if let Some(proxy) = proxy {
            let describe = quote!(#akt::describe_if_wire!(#proxy));
            statements.extend(quote!(#conditions __schema.annotate_serde_proxy(#key, #describe);));
        }
    }
    statements
}

fn of_fields(model: &Message, variant: &str, fields: &[Field]) -> TokenStream {
    let of_field = |field: &Field| {
        let mut statements = annotation(variant, &field.name, &field.docs, field.default.is_some());
        statements.extend(renamed(variant, &field.name, &field.earlier));
        statements.extend(super::default_conflicts::annotations(model, variant, field));
        statements
    };
    fields.iter().map(of_field).collect()
}

fn renamed(parent: &str, name: &str, earlier: &[LitStr]) -> Option<TokenStream> {
    let names = names(name, earlier);
    (!earlier.is_empty()).then(|| quote!(__schema.annotate_names(#parent, #names);))
}

fn annotation(variant: &str, field: &str, docs: &str, has_default: bool) -> TokenStream {
    if docs.is_empty() && !has_default {
        return TokenStream::new();
    }
    quote!(__schema.annotate(#variant, #field, #docs, #has_default);)
}
