//! Parses an `impl` block, leaving function bodies as tokens.

use proc_macro2::{Delimiter, Group, Span, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::parse::{Parse, ParseStream, Parser};
use syn::{Attribute, Generics, Path, Signature, Token, Type, Visibility};

use crate::model::handlers::{Handler, Handlers};
use crate::parse::attributes::Helper;

/// `#[attr] impl<T> Trait for Account<T> where T: Clone { … }`
pub(crate) struct ImplBlock {
    pub(crate) attributes: Vec<Attribute>,
    pub(crate) generics: Generics,
    pub(crate) trait_: Option<Path>,
    pub(crate) self_ty: Type,
    pub(crate) items: Vec<Item>,
}

/// One item of the block.
pub(crate) enum Item {
    Method(Box<RawMethod>),
    /// A constant, a macro call or an incomplete item.
    Other(Other),
}

/// A method with an unparsed body.
#[derive(Clone)]
pub(crate) struct RawMethod {
    pub(crate) attributes: Vec<Attribute>,
    pub(crate) vis: Visibility,
    pub(crate) signature: Signature,
    /// The body, or the `;` in place of one.
    pub(crate) body: TokenStream,
}

impl RawMethod {
    /// Returns `true` if the method is a handler or a hook.
    pub(crate) fn is_marked(&self) -> bool {
        let mut attributes = self.attributes.iter();
        attributes.any(|attribute| Helper::of(attribute).is_some())
    }
}

/// An item that is not a function or failed to parse.
pub(crate) struct Other {
    pub(crate) attributes: Vec<Attribute>,
    /// The parse error, if the item looks like a function.
    pub(crate) error: Option<syn::Error>,
    pub(crate) tokens: TokenStream,
}

impl Parse for ImplBlock {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        let attributes = input.call(Attribute::parse_outer)?;
        input.parse::<Option<Token![unsafe]>>()?;
        input.parse::<Token![impl]>()?;
        let mut generics: Generics = if input.peek(Token![<]) && opens_generics(input) {
            input.parse()?
        } else {
            Generics::default()
        };
        input.parse::<Option<Token![!]>>()?;
        let first: Type = input.parse()?;
        let (trait_, self_ty) = if input.parse::<Option<Token![for]>>()?.is_some() {
            let trait_ = syn::parse2::<Path>(first.to_token_stream())?;
            (Some(trait_), input.parse()?)
        } else {
            (None, first)
        };
        generics.where_clause = input.parse()?;
        let body: TokenTree = input.parse()?;
        let TokenTree::Group(body) = body else {
            return Err(syn::Error::new(
                body.span(),
                "expected the body of the `impl`",
            ));
        };
        Ok(Self {
            attributes,
            generics,
            trait_,
            self_ty,
            items: items(body.stream()),
        })
    }
}

/// Parses the items in the body of an `impl` or a trait.
pub(crate) fn items(body: TokenStream) -> Vec<Item> {
    split(body).into_iter().map(read).collect()
}

/// Distinguishes `impl<T> Account<T>` from `impl <Alias as Trait>::Actor`.
fn opens_generics(input: ParseStream<'_>) -> bool {
    input.fork().parse::<Generics>().is_ok()
}

/// Splits a block into items.
///
/// An item ends at a `;`, or at a braced group that is neither a constant's value nor a generic
/// argument.
pub(crate) fn split(body: TokenStream) -> Vec<TokenStream> {
    let mut items = Vec::new();
    let mut item = TokenStream::new();
    let mut depth = 0usize;
    let mut assigned = false;
    let mut arrow = false;
    for token in body {
        let mut ends = false;
        match &token {
            TokenTree::Punct(punct) => {
                match punct.as_char() {
                    '<' => depth += 1,
                    '>' if !arrow => depth = depth.saturating_sub(1),
                    '=' => assigned |= depth == 0,
                    ';' => ends = true,
                    _ => {}
                }
                arrow = punct.as_char() == '-';
            }
            TokenTree::Group(group) => ends = is_body(group) && !assigned && depth == 0,
            TokenTree::Ident(_) | TokenTree::Literal(_) => {}
        }
        item.extend([token]);
        if ends {
            items.push(std::mem::take(&mut item));
            depth = 0;
            assigned = false;
            arrow = false;
        }
    }
    if !item.is_empty() {
        items.push(item);
    }
    items
}

/// Returns `true` for `{ … }`, including a `$body:block` in an invisible group.
fn is_body(group: &Group) -> bool {
    match group.delimiter() {
        Delimiter::Brace => true,
        Delimiter::None => {
            let mut inner = group.stream().into_iter();
            matches!((inner.next(), inner.next()), (Some(TokenTree::Group(only)), None) if is_body(&only))
        }
        _ => false,
    }
}

pub(crate) fn read(item: TokenStream) -> Item {
    let looks_like_function = item
        .clone()
        .into_iter()
        .any(|token| matches!(&token, TokenTree::Ident(ident) if ident == "fn"));
    if looks_like_function {
        match method.parse2(item.clone()) {
            Ok(method) => Item::Method(Box::new(method)),
            Err(error) => Item::Other(Other {
                attributes: attributes_of(item.clone()),
                error: Some(error),
                tokens: item,
            }),
        }
    } else {
        Item::Other(Other {
            attributes: attributes_of(item.clone()),
            error: None,
            tokens: item,
        })
    }
}

fn method(input: ParseStream<'_>) -> syn::Result<RawMethod> {
    input.call(Attribute::parse_inner)?;
    let attributes = input.call(Attribute::parse_outer)?;
    let vis = input.parse()?;
    let signature = input.parse()?;
    let body = input.parse()?;
    Ok(RawMethod {
        attributes,
        vis,
        signature,
        body,
    })
}

fn attributes_of(item: TokenStream) -> Vec<Attribute> {
    let parser = |input: ParseStream<'_>| {
        let attributes = input.call(Attribute::parse_outer)?;
        input.parse::<TokenStream>()?;
        Ok(attributes)
    };
    parser.parse2(item).unwrap_or_default()
}

/// Removes the helper attributes, and prepends `with` to each method that had one.
pub(crate) fn without_helpers(item: &TokenStream, with: &TokenStream) -> TokenStream {
    let mut tokens: Vec<TokenTree> = item.clone().into_iter().collect();
    // For an unknown type, rustc suggests adding a type parameter only to a user-written `impl`.
    // Marking the keyword as generated makes the error identical to the one in generated code, so
    // it is reported once.
    let keyword = tokens
        .iter_mut()
        .find(|token| matches!(token, TokenTree::Ident(word) if word == "impl"));
    if let Some(keyword) = keyword {
        keyword.set_span(Span::call_site().located_at(keyword.span()));
    }
    if let Some(TokenTree::Group(body)) = tokens.last_mut()
        && body.delimiter() == Delimiter::Brace
    {
        let items = split(body.stream())
            .into_iter()
            .map(|item| stripped(item, with))
            .collect();
        let mut inner = Group::new(Delimiter::Brace, items);
        inner.set_span(body.span());
        *body = inner;
    }
    tokens.into_iter().collect()
}

/// Turns a trait impl with `pub` handlers into an inherent impl, so that rustc does not also reject
/// each `pub`.
pub(crate) fn inherent(block: TokenStream, model: &Handlers) -> TokenStream {
    let is_own = |handler: &Handler| !handler.method.vis.is_empty();
    if model.trait_.is_none() || !model.handlers.iter().any(is_own) {
        return block;
    }
    let is_head = |token: &TokenTree| matches!(token, TokenTree::Ident(word) if word == "impl" || word == "unsafe");
    let body = block.clone().into_iter().last();
    let attributes = block.into_iter().take_while(|token| !is_head(token));
    let generics = &model.generics;
    let self_ty = &model.self_ty;
    let clause = &generics.where_clause;
    quote!(#(#attributes)* impl #generics #self_ty #clause #body)
}

fn stripped(item: TokenStream, with: &TokenStream) -> TokenStream {
    let before = item.clone().into_iter().count();
    let inner = opens_with_inner_attribute(&item);
    let item = crate::parse::attributes::strip_named(item, &["index"]);
    let stripped = crate::parse::attributes::strip_helpers(item);
    if inner || stripped.clone().into_iter().count() == before {
        return stripped;
    }
    let mut marked = with.clone();
    marked.extend(stripped);
    marked
}

/// Detects an inner attribute, which must remain first in the block.
fn opens_with_inner_attribute(item: &TokenStream) -> bool {
    matches!(item.clone().into_iter().nth(1), Some(TokenTree::Punct(punct)) if punct.as_char() == '!')
}
