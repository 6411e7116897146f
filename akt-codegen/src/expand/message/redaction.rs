//! The statements with which a derived `Serialize` reports the fields that have `#[redact]`.

use proc_macro2::TokenStream;
use quote::quote;

use crate::model::message::Message;
use crate::model::serde::SerdeOption;

/// The options of a field or variant with which serde does not write a value as it is.
const NOT_WRITTEN_AS_IS: [&str; 4] = ["serialize_with", "skip", "skip_serializing", "with"];

/// Generates a statement for each such field, unless serde writes none of them.
pub(super) fn notes(model: &Message) -> TokenStream {
    if model.serialized_redacted_field().is_none() {
        return TokenStream::new();
    }
    let marks = model.serde.iter().filter(|it| it.key == "akt.redact");
    marks.map(|mark| note(model, mark)).collect()
}

fn note(model: &Message, mark: &SerdeOption) -> TokenStream {
    let options = model.serde.iter().filter(|it| replaces_value(it, mark));
    let options = options.map(|option| {
        let conditions = &option.conditions;
        let key = &option.key;
        quote!(#conditions #key)
    });
    let akt = &model.akt;
    let conditions = &mark.conditions;
    quote!(#conditions #akt::note_redacted(&[#(#options),*]);)
}

fn replaces_value(option: &SerdeOption, mark: &SerdeOption) -> bool {
    let covers_field =
        option.variant == mark.variant && (option.field == mark.field || option.field.is_empty());
    option.key == "into" || (covers_field && NOT_WRITTEN_AS_IS.contains(&option.key.as_str()))
}
