//! The names of generated items.

use proc_macro2::{Ident, Span, TokenStream};
use quote::quote;
use syn::LitStr;
use syn::ext::IdentExt;

/// `Account` → `AccountRef`
pub(crate) fn reference(actor: &Ident) -> Ident {
    derived(actor, "Ref")
}

/// `Account` → `__AccountProtocol`. The prefix leaves `AccountProtocol` available to users.
pub(crate) fn protocol(actor: &Ident) -> Ident {
    generated(&format!("__{}Protocol", actor.unraw()), actor)
}

/// `Door` → `DoorState`
pub(crate) fn states(actor: &Ident) -> Ident {
    derived(actor, "State")
}

/// `Transfer` → `__ArchivedTransfer`. The prefix avoids clashes with the user's names.
pub(crate) fn archived(message: &Ident) -> Ident {
    generated(&format!("__Archived{}", message.unraw()), message)
}

/// `Transfer` → `__TransferResolver`
pub(crate) fn resolver(message: &Ident) -> Ident {
    generated(&format!("__{}Resolver", message.unraw()), message)
}

/// `Transfer` → `__TransferTravels`
pub(crate) fn serializable(message: &Ident) -> Ident {
    generated(&format!("__{}Travels", message.unraw()), message)
}

fn derived(actor: &Ident, suffix: &str) -> Ident {
    generated(&format!("{}{suffix}", actor.unraw()), actor)
}

/// Creates an identifier located at the user's token. Errors point there, but lints treat it as
/// generated.
fn generated(name: &str, span: &Ident) -> Ident {
    Ident::new(name, Span::call_site().located_at(span.span()))
}

/// Names a handler's variant in the message enum.
pub(crate) fn variant(method: &Ident) -> Ident {
    generated(&camel(&method.unraw().to_string()), method)
}

/// `on_transfer` → `OnTransfer`
pub(crate) fn camel(snake: &str) -> String {
    let mut name = String::new();
    for word in snake.split('_') {
        let mut letters = word.chars();
        if let Some(first) = letters.next() {
            name.extend(first.to_uppercase());
            name.push_str(letters.as_str());
        }
    }
    // `_1` would start with a digit, and `self_` would become a keyword.
    if name == "Self" || !name.starts_with(|first: char| first.is_alphabetic()) {
        name.insert(0, '_');
    }
    name
}

/// Returns the explicit `name`, or `package.Type` by default.
pub(crate) fn wire_name(given: Option<&LitStr>, ident: &Ident) -> TokenStream {
    match given {
        Some(name) => quote!(#name),
        None => {
            let ident = ident.unraw().to_string();
            quote!(::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", #ident))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::camel;

    #[test]
    fn variants_are_upper_camel_case_and_valid() {
        for (method, variant) in [
            ("deposit", "Deposit"),
            ("on_transfer", "OnTransfer"),
            ("__hidden", "Hidden"),
            ("a1_b2", "A1B2"),
            ("_1", "_1"),
            ("__", "_"),
            ("self_", "_Self"),
            ("über_alles", "ÜberAlles"),
            ("type", "Type"),
        ] {
            assert_eq!(camel(method), variant);
        }
    }
}
