//! The statements of a message that run its `check`, and that report fields which its codec loses.

use proc_macro2::TokenStream;
use quote::quote;

use crate::model::message::Message;

/// Generates the statement of `Schema::describe`.
pub(super) fn described(model: &Message) -> Option<TokenStream> {
    model
        .check
        .is_some()
        .then(|| quote!(__schema.note_check();))
}

/// Generates the statements that end `Schema::put`.
pub(super) fn after_put(model: &Message) -> TokenStream {
    let mut statements = TokenStream::new();
    if let Some(check) = &model.check {
        statements.extend(quote!(__out.check(self, #check);));
    }
    if model.codec.is_some() {
        statements.extend(lost_fields(model));
    }
    statements.extend(super::failure::marked(model));
    statements
}

/// These options hide a field from clients, but a codec also applies them to storage. `skip` is left
/// alone, because it declares a field that is not data.
fn lost_fields(model: &Message) -> TokenStream {
    let akt = &model.akt;
    let message = model.ident.to_string();
    let mut statements = TokenStream::new();
    for option in &model.serde {
        let is_one_way = matches!(&*option.key, "skip_serializing" | "skip_deserializing");
        if is_one_way && !option.field.is_empty() {
            let conditions = &option.conditions;
            let field = &option.field;
            statements.extend(quote! {
                #conditions
                {
                    static __REPORTED: #akt::std::sync::Once = #akt::std::sync::Once::new();
                    __out.warn_of_lost_field(&__REPORTED, #message, #field);
                }
            });
        }
    }
    statements
}
