//! Parses `part = …`, `parts(…)` and the input of the `join_parts` macro.
//!
//! That input is six braced groups, which are the fields of a [`Collection`] in order. If a part's
//! macro has forwarded it, three more follow: the path of the part, its errors and its methods.

use proc_macro2::{Delimiter, Group, Ident, Span, TokenStream, TokenTree};
use quote::quote;
use syn::parse::{Parse, ParseStream, Parser};
use syn::punctuated::Punctuated;
use syn::{Attribute, Path, Token};

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::item::ForwardedAttrs;
use crate::model::parts::{BlockRole, Collection, ListedPart, PART_PATH};
use crate::parse::args::{Options, bad_or_quoted_value};
use crate::parse::message::regrouped;
use crate::span::at;

impl Parse for ListedPart {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        let attributes = input.call(Attribute::parse_outer)?;
        Ok(Self {
            conditions: ForwardedAttrs::from(&attributes).conditions,
            path: input.call(Path::parse_mod_style)?,
        })
    }
}

pub(crate) fn role(options: &mut Options, diagnostics: &mut Diagnostics) -> BlockRole {
    let example = "parts(refunds::Refunds, audit::Audit)";
    let listed = options.list("parts", "expects a list of parts", example, diagnostics);
    let Some(entry) = options.take("part") else {
        return listed.map_or(BlockRole::Only, |(_, parts)| {
            BlockRole::Main(distinct(parts, diagnostics))
        });
    };

    if let Some((key, _)) = listed {
        let help = "list all parts on the actor's main block";
        diagnostics.report(&Code::BAD_VALUE, &key, "a part cannot have parts", help);
    }
    let value = entry.assigned().cloned().unwrap_or_default();
    let Ok(name) = syn::parse2::<Ident>(value) else {
        let example = "part = Refunds";
        bad_or_quoted_value::<Ident>(&entry, |_| true, "expects a name", example, diagnostics);
        return BlockRole::Only;
    };
    BlockRole::Part(name)
}

fn distinct(listed: Vec<ListedPart>, diagnostics: &mut Diagnostics) -> Vec<ListedPart> {
    let mut parts: Vec<ListedPart> = Vec::new();
    for part in listed {
        let name = source(&part.path);
        if parts.iter().any(|earlier| source(&earlier.path) == name) {
            let message = format!("duplicate part `{name}`");
            let help = "remove the duplicate";
            diagnostics.report(&Code::OPTION_TWICE, &part.path, message, help);
        } else {
            parts.push(part);
        }
    }
    parts
}

/// Parses the input of `join_parts`, and adds the part that has forwarded it.
pub(crate) fn collection(input: TokenStream) -> Option<Collection> {
    let mut groups = with_own_hygiene(input)
        .into_iter()
        .filter_map(|token| match token {
            TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => {
                Some(group.stream())
            }
            _ => None,
        });
    let mut collection = Collection {
        akt: groups.next()?,
        protocols: list(groups.next()?)?,
        header: groups.next()?,
        pending: list(groups.next()?)?,
        errors: groups.next()?,
        methods: groups.next()?,
    };
    if let Some(path) = groups.next() {
        collection.errors.extend(groups.next()?);
        collection.methods.extend(with_path(groups.next()?, &path));
    }
    Some(collection)
}

fn list<T: Parse>(tokens: TokenStream) -> Option<Vec<T>> {
    let values = Punctuated::<T, Token![,]>::parse_terminated.parse2(tokens);
    Some(values.ok()?.into_iter().collect())
}

/// Replaces each [`PART_PATH`] with `path`, at the location of the type that it begins.
fn with_path(tokens: TokenStream, path: &TokenStream) -> TokenStream {
    let replaced = |token: TokenTree| match token {
        TokenTree::Ident(ident) if ident == PART_PATH => at(ident.span(), path.clone()),
        TokenTree::Group(group) => regrouped(&group, with_path(group.stream(), path)).into(),
        other => quote!(#other),
    };
    tokens.into_iter().map(replaced).collect()
}

/// Gives all tokens the hygiene of this invocation, but keeps their locations.
///
/// They come from several `macro_rules!` expansions, and generated code names some of its variables
/// with the span of a user's type.
fn with_own_hygiene(tokens: TokenStream) -> TokenStream {
    let own = |mut token: TokenTree| {
        let span = Span::call_site().located_at(token.span());
        match &token {
            // Only its hygiene says which crate it is.
            TokenTree::Ident(ident) if ident == "$crate" => return token,
            TokenTree::Group(group) => {
                token = Group::new(group.delimiter(), with_own_hygiene(group.stream())).into();
            }
            _ => {}
        }
        token.set_span(span);
        token
    };
    tokens.into_iter().map(own).collect()
}
