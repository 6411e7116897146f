//! Recognizes helper attributes and selects the attributes to forward to generated items.
//!
//! Only listed attributes are forwarded, so that others, such as `#[instrument]`, apply only to the
//! user's function.

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::parse::Parser;
use syn::punctuated::Punctuated;
use syn::{Attribute, LitStr, Meta, Token, parse_quote};

use crate::diagnostic::nearest;
use crate::model::item::ForwardedAttrs;
use crate::syntax::mentions;

/// Attributes forwarded from a handler to its reference method.
const FORWARDED_TO_METHODS: &[&str] = &[
    "doc",
    "allow",
    "warn",
    "deny",
    "forbid",
    "cfg",
    "cfg_attr",
    "deprecated",
    "must_use",
];
/// Attributes other than docs forwarded from an actor to its reference type.
const FORWARDED_TO_TYPES: &[&str] = &["cfg", "cfg_attr", "deprecated"];
/// Conditional compilation attributes.
const CONDITIONS: &[&str] = &["cfg", "cfg_attr"];
const DOCS: &[&str] = &["doc"];
/// The attribute that hides an impl from rustc's suggestions.
const UNRECOMMENDED: [&str; 2] = ["diagnostic", "do_not_recommend"];

impl ForwardedAttrs {
    pub(crate) fn from(attributes: &[Attribute]) -> Self {
        Self {
            conditions: keep(attributes, CONDITIONS),
            docs: keep(attributes, DOCS),
            on_types: keep(attributes, FORWARDED_TO_TYPES),
            on_methods: keep(attributes, FORWARDED_TO_METHODS),
            is_unrecommended: attributes.iter().any(is_unrecommended),
        }
    }

    /// Returns the doc comments as Markdown. Those that a macro or `cfg_attr` supplies are left out.
    pub(crate) fn doc_text(&self) -> String {
        let attributes = Attribute::parse_outer.parse2(self.docs.clone());
        let mut lines = Vec::new();
        for attribute in attributes.unwrap_or_default() {
            if let Meta::NameValue(pair) = attribute.meta
                && let Ok(text) = syn::parse2::<LitStr>(pair.value.to_token_stream())
            {
                let text = text.value();
                lines.push(text.strip_prefix(' ').unwrap_or(&text).to_owned());
            }
        }
        lines.join("\n").trim().to_owned()
    }

    /// Adds `#[allow(deprecated)]` if `item` mentions `deprecated`, because generated code uses the
    /// item.
    ///
    /// Adding it unconditionally would conflict with `#![forbid(deprecated)]`.
    pub(crate) fn allow_deprecated(mut self, item: &TokenStream) -> Self {
        if mentions(item, &|word| word == "deprecated") {
            let allowed = quote!(#[allow(deprecated)]);
            self.conditions.extend(allowed.clone());
            self.on_types.extend(allowed);
        }
        self
    }
}

fn is_unrecommended(attribute: &Attribute) -> bool {
    let segments = &attribute.path().segments;
    segments.iter().map(|part| &part.ident).eq(UNRECOMMENDED)
}

/// Keeps the attributes listed in `names`, including those inside `cfg_attr`.
fn keep(attributes: &[Attribute], names: &[&str]) -> TokenStream {
    attributes
        .iter()
        .filter_map(|attribute| keep_one(attribute, names))
        .collect()
}

fn keep_one(attribute: &Attribute, names: &[&str]) -> Option<TokenStream> {
    let name = attribute.path().get_ident()?.to_string();
    if !names.contains(&name.as_str()) {
        return None;
    }
    if name != "cfg_attr" {
        return Some(attribute.to_token_stream());
    }
    let Meta::List(list) = &attribute.meta else {
        return None;
    };
    let mut parts = split(list.tokens.clone()).into_iter();
    let condition = parts.next()?;
    let kept: Vec<TokenStream> = parts.filter(|part| part_is(part, names)).collect();
    if kept.is_empty() {
        return None;
    }
    let path = &list.path;
    Some(quote!(#[#path(#condition, #(#kept),*)]))
}

/// Returns a `cfg` attribute that holds if none of the items is enabled, or `None` if one is
/// unconditional.
pub(crate) fn if_none<'a>(items: impl Iterator<Item = &'a TokenStream>) -> Option<TokenStream> {
    let each: Option<Vec<TokenStream>> = items
        .map(|conditions| {
            let attributes = Attribute::parse_outer.parse2(conditions.clone()).ok()?;
            let all = attributes.iter().filter_map(|it| predicate(&it.meta));
            let all: Vec<TokenStream> = all.collect();
            (!all.is_empty()).then(|| quote!(all(#(#all),*)))
        })
        .collect();
    each.map(|each| quote!(#[cfg(not(any(#(#each),*)))]))
}

/// Extracts the predicate: `unix` from `cfg(unix)`, or `any(not(unix), all(test))` from
/// `cfg_attr(unix, cfg(test))`.
fn predicate(attribute: &Meta) -> Option<TokenStream> {
    let Meta::List(list) = attribute else {
        return None;
    };
    let mut parts = split(list.tokens.clone()).into_iter();
    if list.path.is_ident("cfg") {
        return parts.next();
    }
    let condition = list.path.is_ident("cfg_attr").then(|| parts.next())??;
    let all = parts.filter_map(|part| predicate(&syn::parse2(part).ok()?));
    let all: Vec<TokenStream> = all.collect();
    (!all.is_empty()).then(|| quote!(any(not(#condition), all(#(#all),*))))
}

/// Keeps the attributes that rkyv's derives need.
pub(crate) fn for_rkyv(attributes: &[Attribute]) -> Vec<Attribute> {
    let kept = keep(attributes, &["cfg", "cfg_attr", "rkyv"]);
    Attribute::parse_outer.parse2(kept).unwrap_or_default()
}

/// Removes the attributes called `name`, including those inside `cfg_attr`.
pub(crate) fn except(attributes: &[Attribute], name: &str) -> Vec<Attribute> {
    let except = |attribute: &Attribute| match &attribute.meta {
        meta if meta.path().is_ident(name) => None,
        Meta::List(list) if list.path.is_ident("cfg_attr") => {
            let parts = split(list.tokens.clone());
            let (named, others): (Vec<_>, Vec<_>) = parts
                .iter()
                .skip(1)
                .partition(|part| part_is(part, &[name]));
            match parts.first() {
                Some(condition) if !named.is_empty() => (!others.is_empty())
                    .then(|| parse_quote!(#[cfg_attr(#condition, #(#others),*)])),
                _ => Some(attribute.clone()),
            }
        }
        _ => Some(attribute.clone()),
    };
    attributes.iter().filter_map(except).collect()
}

fn part_is(part: &TokenStream, names: &[&str]) -> bool {
    match part.clone().into_iter().next() {
        Some(TokenTree::Ident(ident)) => names.contains(&ident.to_string().as_str()),
        _ => false,
    }
}

/// Splits at the commas outside groups.
pub(crate) fn split(tokens: TokenStream) -> Vec<TokenStream> {
    let mut parts = vec![TokenStream::new()];
    for token in tokens {
        if matches!(&token, TokenTree::Punct(punct) if punct.as_char() == ',') {
            parts.push(TokenStream::new());
        } else if let Some(part) = parts.last_mut() {
            part.extend([token]);
        }
    }
    parts.retain(|part| !part.is_empty());
    parts
}

/// The helper attributes that `#[handlers]` reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Helper {
    Handler,
    On,
    Ctx,
}

impl Helper {
    /// Recognizes a helper attribute, such as `#[handler]` or `#[akt::handler]`.
    pub(crate) fn of(attribute: &Attribute) -> Option<Self> {
        Self::named(attribute.path().to_token_stream())
    }

    fn named(path: TokenStream) -> Option<Self> {
        let mut names = Vec::new();
        for token in path {
            match token {
                TokenTree::Ident(ident) => names.push(ident.to_string()),
                TokenTree::Punct(punct) if punct.as_char() == ':' => {}
                _ => break,
            }
        }
        match names
            .iter()
            .map(String::as_str)
            .collect::<Vec<_>>()
            .as_slice()
        {
            ["handler"] | ["akt", "handler"] => Some(Self::Handler),
            ["on"] | ["akt", "on"] => Some(Self::On),
            ["ctx"] => Some(Self::Ctx),
            _ => None,
        }
    }
}

/// `rename_from = "old"` or `rename_from("old", "older")`
pub(crate) fn earlier_names(meta: &Meta) -> Option<Vec<LitStr>> {
    match meta {
        Meta::Path(_) => None,
        Meta::List(list) => {
            let parser = Punctuated::<LitStr, Token![,]>::parse_terminated;
            let names = list.parse_args_with(parser).ok()?;
            (!names.is_empty()).then(|| names.into_iter().collect())
        }
        Meta::NameValue(pair) => {
            let name = syn::parse2(pair.value.to_token_stream()).ok()?;
            Some(vec![name])
        }
    }
}

/// Finds a helper inside `cfg_attr`, such as `handler` in `cfg_attr(test, handler)`.
pub(crate) fn conditional_helper(attribute: TokenStream) -> Option<TokenStream> {
    conditional(attribute, |part| Helper::named(part.clone()).is_some())
}

/// Returns the first attribute inside a `cfg_attr` that matches `wanted`.
pub(crate) fn conditional(
    attribute: TokenStream,
    wanted: impl Fn(&TokenStream) -> bool,
) -> Option<TokenStream> {
    let mut tokens = attribute.into_iter();
    match (tokens.next(), tokens.next()) {
        (Some(TokenTree::Ident(name)), Some(TokenTree::Group(list))) if name == "cfg_attr" => {
            split(list.stream()).into_iter().skip(1).find(wanted)
        }
        _ => None,
    }
}

/// The helper attributes for message arguments.
pub(crate) const OF_ARGUMENTS: [&str; 4] = ["default", "redact", "rename_from", "traced"];

/// The built-in and helper attributes allowed on an argument.
const ON_ARGUMENTS: &[&str] = &[
    "ctx",
    "default",
    "redact",
    "rename_from",
    "traced",
    "cfg",
    "cfg_attr",
    "allow",
    "warn",
    "deny",
    "forbid",
    "expect",
    "doc",
];

/// Returns `true` if the attribute is allowed on a handler argument.
pub(crate) fn fits_argument(name: &str) -> bool {
    ON_ARGUMENTS.contains(&name)
}

/// Suggests a helper for a misspelled method attribute.
pub(crate) fn meant(name: &str) -> Option<&'static str> {
    match name {
        "on_start" | "start" => Some("on(start)"),
        "on_stop" | "stop" => Some("on(stop)"),
        "on_terminated" | "terminated" => Some("on(terminated)"),
        "on_restart" | "restart" => Some("on(restart)"),
        "on_passivate" | "passivate" => Some("on(passivate)"),
        "message" => Some("handler(message)"),
        "handle" | "handlers" => Some("handler"),
        _ => nearest(name, &["handler"]),
    }
}

/// Removes helper attributes from a method and its arguments. Misspelled helpers are removed too,
/// so that rustc does not report them again.
///
/// This operates on tokens, so it works on methods that fail to parse.
pub(crate) fn strip_helpers(item: TokenStream) -> TokenStream {
    let mut ours = false;
    let head = strip(item, |attribute| {
        let helper = Helper::named(attribute.clone()).is_some();
        ours |= helper;
        helper
            || conditional_helper(attribute.clone()).is_some()
            || only_name(attribute).is_some_and(|name| meant(&name).is_some())
    });
    let strip_arguments = |token: TokenTree| match token {
        TokenTree::Group(group) if group.delimiter() == Delimiter::Parenthesis => {
            let arguments = strip(group.stream(), |attribute| {
                Helper::named(attribute.clone()).is_some()
                    || ours
                        && only_name(attribute).is_some_and(|name| {
                            OF_ARGUMENTS.contains(&name.as_str()) || !fits_argument(&name)
                        })
            });
            let mut stripped = Group::new(Delimiter::Parenthesis, with_views(arguments));
            stripped.set_span(group.span());
            TokenTree::Group(stripped)
        }
        other => other,
    };
    head.into_iter().map(strip_arguments).collect()
}

/// Gives the `&` of `&Archived<Rows>` the location of `Archived`. rustc reports an invalid type for
/// both the reference and its target, and deduplicates errors with equal spans.
fn with_views(arguments: TokenStream) -> TokenStream {
    let mut tokens: Vec<TokenTree> = arguments.into_iter().collect();
    for index in 1..tokens.len() {
        if let Some([TokenTree::Punct(borrow), TokenTree::Ident(name)]) =
            tokens.get_mut(index - 1..=index)
            && borrow.as_char() == '&'
            && name == "Archived"
        {
            borrow.set_span(borrow.span().located_at(name.span()));
        }
    }
    tokens.into_iter().collect()
}

/// Removes the attributes listed in `names`, and any `cfg_attr` that contains one.
pub(crate) fn strip_named(tokens: TokenStream, names: &[&str]) -> TokenStream {
    strip(tokens, |attribute| {
        conditional(attribute.clone(), |part| is_named(part, names)).is_some()
            || is_named(&attribute, names)
    })
}

/// Returns `true` if the attribute, given without brackets, is listed in `names`.
pub(crate) fn is_named(attribute: &TokenStream, names: &[&str]) -> bool {
    only_name(attribute.clone()).is_some_and(|name| names.contains(&name.as_str()))
}

/// Removes each `#[handler]`.
pub(crate) fn strip_handler(tokens: TokenStream) -> TokenStream {
    strip(tokens, |attribute| {
        Helper::named(attribute) == Some(Helper::Handler)
    })
}

/// Removes the attributes whose contents match `unwanted`.
fn strip(tokens: TokenStream, mut unwanted: impl FnMut(TokenStream) -> bool) -> TokenStream {
    let mut stripped = TokenStream::new();
    let mut tokens = tokens.into_iter().peekable();
    while let Some(token) = tokens.next() {
        if is_pound(&token)
            && let Some(TokenTree::Group(group)) = tokens.peek()
            && group.delimiter() == Delimiter::Bracket
            && unwanted(bare(group.stream()))
        {
            tokens.next();
            continue;
        }
        stripped.extend([token]);
    }
    stripped
}

/// Unwraps the invisible group that `macro_rules!` puts around a `$m:meta`.
pub(crate) fn bare(tokens: TokenStream) -> TokenStream {
    let mut all = tokens.clone().into_iter();
    match (all.next(), all.next()) {
        (Some(TokenTree::Group(group)), None) if group.delimiter() == Delimiter::None => {
            bare(group.stream())
        }
        _ => tokens,
    }
}

/// Returns the attribute's name if it is a single identifier.
fn only_name(attribute: TokenStream) -> Option<String> {
    let mut tokens = attribute.into_iter();
    match (tokens.next(), tokens.next()) {
        (Some(TokenTree::Ident(_)), Some(TokenTree::Punct(punct))) if punct.as_char() == ':' => {
            None
        }
        (Some(TokenTree::Ident(ident)), _) => Some(ident.to_string()),
        _ => None,
    }
}

pub(crate) fn is_pound(token: &TokenTree) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == '#')
}
