//! Where rustc reports what is wrong with generated code: at a token of the user's.

use proc_macro2::{Delimiter, Group, Ident, Span, TokenStream, TokenTree};
use quote::{ToTokens, quote};

/// The tokens at the place of `span`. Names keep their meaning; only their location changes.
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

/// `ty::Item`, where `ty` ends.
pub(crate) fn item_of(ty: &TokenStream, item: &TokenStream) -> TokenStream {
    let end = ty.clone().into_iter().last();
    let span = end.map_or_else(Span::call_site, |token| token.span());
    let item = at(span, quote!(::#item));
    quote!(#ty #item)
}

/// `Name<before, ty>` at the place of `ty`, from its first token to its last: rustc then marks the whole of it.
///
/// A span of several tokens cannot be made in a macro, but rustc takes the place of a type from its ends. `ty` itself is
/// as the user wrote it, so that what is wrong inside of it is no other error than where it is written.
pub(crate) fn around(name: TokenStream, before: &TokenStream, ty: &TokenStream) -> TokenStream {
    let mut ends = ty.clone().into_iter().map(|token| token.span());
    let first = ends.next().unwrap_or_else(Span::call_site);
    let last = ends.last().unwrap_or(first);
    let (open, close) = (at(first, quote!(#name<)), at(last, quote!(>)));
    quote!(#open #before #ty #close)
}

/// `function(arguments)` from the first token of `span` to its last, as if the user had written it there: what rustc says of it and of
/// `span`, it says once. The arguments stay where they are.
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

/// A name of the user's as the macro's own, at its place: what rustc proposes and warns of there is for the user's item alone.
///
/// `gen` is a name in the edition of some users, and none in that of the macro.
pub(crate) fn own(name: &Ident) -> Ident {
    let span = Span::call_site().located_at(name.span());
    if name == "gen" {
        return Ident::new_raw("gen", span);
    }
    let mut own = name.clone();
    own.set_span(span);
    own
}

/// The words of a visibility as the macro's own, and the path in it as the user's: rustc then knows the method behind it as generated,
/// and does not warn when nobody calls it. It takes the first word for it, if that comes from a macro too.
pub(crate) fn own_visibility(visibility: &dyn ToTokens) -> TokenStream {
    let own = |mut token: TokenTree| {
        token.set_span(Span::call_site().located_at(token.span()));
        token
    };
    let tokens = visibility.to_token_stream();
    tokens.into_iter().map(own).collect()
}

/// Names for structs that hold fields of the user's item once more, each with those that it takes: what rustc says of a type that does not
/// exist is then the same for both, and is said once.
///
/// It proposes a type parameter for a type in angle brackets, if the item is not that of a macro. Generated fields stand in such brackets
/// all of them, those of the user only some.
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
