//! Parses `#[message(status = 404)]` on a variant.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Attribute, Meta};

use crate::diagnostic::{Code, Diagnostics};
use crate::model::message::is_failure;
use crate::parse::args::{Options, Spec};

const VARIANT: Spec = Spec {
    attribute: "`#[message]` on a variant",
    known: &["status"],
    foreign: &[],
};

/// After these statuses, a browser may repeat the request by itself, although the handler has run.
const RETRIED: [u64; 4] = [407, 408, 421, 425];

/// Returns the HTTP status in a variant's `#[message]` attributes.
pub(super) fn status(attributes: &[Attribute], diagnostics: &mut Diagnostics) -> Option<u16> {
    let mut arguments = TokenStream::new();
    for attribute in attributes {
        if let Meta::List(list) = &attribute.meta {
            let tokens = &list.tokens;
            arguments.extend(quote!(#tokens,));
        } else {
            diagnostics.report(
                &Code::BAD_VALUE,
                attribute,
                "`#[message]` on a variant requires a status",
                "write `#[message(status = 404)]`",
            );
        }
    }
    let mut options = Options::parse(arguments, &VARIANT, diagnostics);
    let key = options.key("status")?;
    let status = options.number("status", 400..=599, "status = 404", diagnostics)?;
    // Clients and proxies take the other 5xx statuses for faults between them and the handler.
    if status >= 500 && !is_failure(status.try_into().ok()) {
        diagnostics.report(
            &Code::BAD_NUMBER,
            &key,
            format!("a handler's error cannot have the status {status}"),
            "write 503 for an error after which a retry may succeed, or 500 for an internal error",
        );
    }
    if RETRIED.contains(&status) {
        diagnostics.report(
            &Code::BAD_NUMBER,
            &key,
            format!("a browser may repeat a request that gets the status {status}"),
            "choose another status, such as 409",
        );
    }
    status.try_into().ok()
}

#[cfg(test)]
mod tests {
    use quote::quote;

    #[test]
    fn invalid_status_is_reported() {
        let cases = [
            (quote!(#[message]), "requires a status"),
            (quote!(#[message(status = 200)]), "must be at least 400"),
            (
                quote!(#[message(status = 504)]),
                "cannot have the status 504",
            ),
            (quote!(#[message(status = 408)]), "may repeat a request"),
            (quote!(#[message(code = 404)]), "unknown option"),
            (
                quote!(#[message(status = 404)] #[message(status = 410)]),
                "duplicate option",
            ),
        ];
        for (attributes, expected) in cases {
            let output = crate::message(quote!(), quote!(enum Refusal { #attributes Missing }));
            assert!(output.to_string().contains(expected), "{attributes}");
        }
    }

    #[test]
    fn status_with_a_codec_is_reported() {
        let item = quote! { enum Refusal { #[message(status = 404)] Missing } };
        let output = crate::message(quote!(codec = json), item).to_string();
        assert!(output.contains("cannot combine `codec` with `status`"));
    }
}
