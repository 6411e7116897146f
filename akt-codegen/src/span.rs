//! Span helpers that make errors in generated code point to the user's tokens.

use proc_macro2::{Delimiter, Group, Ident, Span, TokenStream, TokenTree};
use quote::{ToTokens, quote};

/// Moves the tokens to the location of `span` without changing their hygiene.
pub(crate) fn at(span: Span, tokens: TokenStream) -> TokenStream {
    let moved = |token: TokenTree| match token {
        TokenTree::Group(group) => {
            let mut inner = Group::new(group.delimiter(), at(span, group.stream()));
            inner.set_span(group.span().located_at(span));
            TokenTree::Group(inner)
        }
        mut other => {
            other.set_span(other.span().located_at(span));
            other
        }
    };
    tokens.into_iter().map(moved).collect()
}

/// Generates `ty::Item`, located at the end of `ty`.
pub(crate) fn item_of(ty: &TokenStream, item: &TokenStream) -> TokenStream {
    let end = ty.clone().into_iter().last();
    let span = end.map_or_else(Span::call_site, |token| token.span());
    let item = at(span, quote!(::#item));
    quote!(#ty #item)
}

/// Generates `Name<before, ty>` so that it spans exactly `ty`.
///
/// A macro cannot join spans, but rustc derives a type's span from its first and last tokens. `ty`
/// keeps its own spans, so errors inside it are deduplicated.
pub(crate) fn around(name: TokenStream, before: &TokenStream, ty: &TokenStream) -> TokenStream {
    let mut ends = ty.clone().into_iter().map(|token| token.span());
    let first = ends.next().unwrap_or_else(Span::call_site);
    let last = ends.last().unwrap_or(first);
    let open = at(first, quote!(#name<));
    let close = at(last, quote!(>));
    quote!(#open #before #ty #close)
}

/// Generates `function(arguments)` with the span and hygiene of the user's tokens, so that rustc
/// deduplicates their errors. The arguments keep their spans.
pub(crate) fn call_over(
    span: &TokenStream,
    function: TokenStream,
    arguments: TokenStream,
) -> TokenStream {
    let mut ends = span.clone().into_iter().map(|token| token.span());
    let first = ends.next().unwrap_or_else(Span::call_site);
    let last = ends.last().unwrap_or(first);
    let function = function.into_iter().map(|mut token| {
        token.set_span(first);
        token
    });
    let function: TokenStream = function.collect();
    let mut arguments = Group::new(Delimiter::Parenthesis, arguments);
    arguments.set_span(last);
    quote!(#function #arguments)
}

/// Gives a name the macro's hygiene but keeps its location, so that lints and suggestions apply
/// only to the user's item.
///
/// `gen` becomes a raw identifier, because it is a keyword in the macro's edition but may not be in
/// the user's.
pub(crate) fn own(name: &Ident) -> Ident {
    let span = Span::call_site().located_at(name.span());
    if name == "gen" {
        return Ident::new_raw("gen", span);
    }
    let mut own = name.clone();
    own.set_span(span);
    own
}

/// Gives a visibility the macro's hygiene, except for a path inside it. rustc uses an item's first
/// token to decide that it is generated and exempt from dead code warnings.
pub(crate) fn own_visibility(visibility: &dyn ToTokens) -> TokenStream {
    let own = |mut token: TokenTree| {
        token.set_span(Span::call_site().located_at(token.span()));
        token
    };
    let tokens = visibility.to_token_stream();
    tokens.into_iter().map(own).collect()
}

/// Groups copies of the user's fields into named structs, so that an unknown type causes identical
/// errors in the copy and the original, which rustc deduplicates.
///
/// rustc suggests a type parameter for an unknown type in angle brackets, unless the struct is
/// generated. Every copy is in angle brackets, so the struct's hygiene must reflect whether the
/// original is.
pub(crate) fn field_groups(
    item: &Ident,
    is_generic: bool,
    fields: impl Iterator<Item = (TokenStream, TokenStream)>,
) -> Vec<(Ident, Vec<TokenStream>)> {
    let opens =
        |token: TokenTree| matches!(token, TokenTree::Punct(punct) if punct.as_char() == '<');
    let (inner, plain): (Vec<_>, Vec<_>) =
        fields.partition(|(ty, _)| is_generic || ty.clone().into_iter().any(opens));
    let groups = [
        ("__Plain", own(item).span(), plain),
        ("__Inner", item.span(), inner),
    ];
    let groups = groups
        .into_iter()
        .filter(|(_, _, fields)| !fields.is_empty());
    groups
        .map(|(name, span, fields)| {
            let fields = fields.into_iter().map(|(_, field)| field).collect();
            (Ident::new(name, span), fields)
        })
        .collect()
}
