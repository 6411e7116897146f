//! Finds the fields of `self` that a method's body names.

use std::collections::BTreeSet;

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use syn::ext::IdentExt;

use crate::model::handlers::UsedFields;

pub(crate) fn used_fields(body: &TokenStream) -> UsedFields {
    let mut names = BTreeSet::new();
    match collect(body.clone(), &mut names) {
        Some(()) => UsedFields::Named(names),
        None => UsedFields::All,
    }
}

/// Returns `None` if `self` is used as a whole, as in a call of one of its methods.
fn collect(tokens: TokenStream, names: &mut BTreeSet<String>) -> Option<()> {
    let tokens = Vec::from_iter(tokens);
    for (index, token) in tokens.iter().enumerate() {
        match token {
            TokenTree::Group(group) => collect(group.stream(), names)?,
            TokenTree::Ident(ident) if ident == "self" => {
                names.insert(field_after_self(tokens.get(index + 1..)?)?);
            }
            _ => {}
        }
    }
    Some(())
}

fn field_after_self(tokens: &[TokenTree]) -> Option<String> {
    let [TokenTree::Punct(dot), TokenTree::Ident(name), rest @ ..] = tokens else {
        return None;
    };
    let is_call = match rest {
        [TokenTree::Group(group), ..] => group.delimiter() == Delimiter::Parenthesis,
        [TokenTree::Punct(colon), ..] => colon.as_char() == ':',
        _ => false,
    };
    (dot.as_char() == '.' && !is_call).then(|| name.unraw().to_string())
}
