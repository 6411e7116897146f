//! Resolves `cfg_attr` on fields and variants, before a macro reads their attributes.
//!
//! An attribute macro receives its fields with `cfg_attr` unevaluated, and cannot evaluate a
//! condition itself. So it emits its own invocation twice, under `cfg(condition)` with the
//! attributes and under `cfg(not(condition))` without them. rustc expands only one of the two, which
//! resolves the next condition in the same way. The cost is one step for each distinct condition.

use proc_macro2::{Delimiter, Group, Ident, Span, TokenStream, TokenTree};
use quote::quote;

use crate::parse::args::akt_path;
use crate::parse::attributes::{bare, is_named, is_pound, split};
use crate::parse::message::{FIELD_HELPERS, regrouped};

/// The attributes that the macros read, besides the [`FIELD_HELPERS`].
const ALSO_READ: [&str; 4] = ["index", "rkyv", "serde", "transient"];

/// `cfg_attr(condition, attributes…)`
struct Conditional {
    condition: TokenStream,
    attributes: Vec<TokenStream>,
}

impl Conditional {
    /// Parses `group` if it forms an attribute with the token before it.
    fn after(previous: Option<&TokenTree>, group: &Group) -> Option<Self> {
        if !is_pound(previous?) || group.delimiter() != Delimiter::Bracket {
            return None;
        }
        Self::parse(group.stream())
    }

    /// Parses an attribute without its brackets. Returns `None` unless it is a `cfg_attr` around an
    /// attribute that the macros read.
    fn parse(attribute: TokenStream) -> Option<Self> {
        let mut tokens = bare(attribute).into_iter();
        let (Some(TokenTree::Ident(name)), Some(TokenTree::Group(list))) =
            (tokens.next(), tokens.next())
        else {
            return None;
        };
        if name != "cfg_attr" {
            return None;
        }

        let mut parts = split(list.stream()).into_iter();
        let condition = parts.next()?;
        let attributes: Vec<TokenStream> = parts.map(bare).collect();
        let is_read = attributes.iter().any(|attribute| {
            is_named(attribute, &FIELD_HELPERS)
                || is_named(attribute, &ALSO_READ)
                || Self::parse(attribute.clone()).is_some()
        });
        is_read.then_some(Self {
            condition,
            attributes,
        })
    }
}

/// Returns the two invocations of the macro `name`, or `None` if `item` has no condition to resolve.
pub(crate) fn resolve_next(
    name: &str,
    args: &TokenStream,
    item: &TokenStream,
) -> Option<TokenStream> {
    // rustc has resolved the attributes of the item itself.
    let condition = item.clone().into_iter().find_map(|token| match token {
        TokenTree::Group(group) if group.delimiter() != Delimiter::Bracket => {
            first_condition(group.stream())
        }
        _ => None,
    })?;
    let text = condition.to_string();
    let with = resolved(item.clone(), &text, true);
    let without = resolved(item.clone(), &text, false);

    let akt = akt_path(args);
    let name = Ident::new(name, Span::call_site());
    Some(quote! {
        #[cfg(#condition)]
        #[#akt::#name(#args)]
        #with
        #[cfg(not(#condition))]
        #[#akt::#name(#args)]
        #without
    })
}

fn first_condition(tokens: TokenStream) -> Option<TokenStream> {
    let mut previous = None;
    for token in tokens {
        if let TokenTree::Group(group) = &token {
            let found = Conditional::after(previous.as_ref(), group).map(|it| it.condition);
            if let Some(condition) = found.or_else(|| first_condition(group.stream())) {
                return Some(condition);
            }
        }
        previous = Some(token);
    }
    None
}

/// Replaces each [`Conditional`] that has this condition with its attributes, or with nothing.
fn resolved(tokens: TokenStream, condition: &str, holds: bool) -> TokenStream {
    let mut output: Vec<TokenTree> = Vec::new();
    for token in tokens {
        let TokenTree::Group(group) = &token else {
            output.push(token);
            continue;
        };
        match Conditional::after(output.last(), group) {
            Some(found) if found.condition.to_string() == condition => {
                let pound = output.pop();
                if holds {
                    output.extend(unconditional(found.attributes, pound.as_ref(), group));
                }
            }
            _ => output.push(regrouped(group, resolved(group.stream(), condition, holds))),
        }
    }
    output.into_iter().collect()
}

/// Writes each attribute with the `#` and the brackets of its `cfg_attr`, so errors point there.
fn unconditional(
    attributes: Vec<TokenStream>,
    pound: Option<&TokenTree>,
    brackets: &Group,
) -> TokenStream {
    let attributes = attributes.into_iter().map(|it| regrouped(brackets, it));
    quote!(#(#pound #attributes)*)
}
