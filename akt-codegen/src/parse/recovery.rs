//! Signatures that are being typed: `fn add(&mut self, n: )`, `fn add(&mut self, n)`, `fn add(&self) -> { … }`.
//!
//! rustc has said where a type is missing before a macro sees the item. Here one is put there, so that this stays the only error: the
//! reference has the method, and its callers are not told that it has none. What the method does cannot be compiled without the type,
//! so rustc does not see it. Editors do, which complete what stands there.

use proc_macro2::{Delimiter, Group, Ident, Punct, Spacing, Span, TokenStream, TokenTree};
use quote::quote;
use syn::Type;

use crate::parse::impl_block::split;

/// Stands for the type of an argument: `impl __Anything`.
const ARGUMENT: &str = "__Anything";
/// Stands for the type of an answer.
const ANSWER: &str = "__Nothing";

/// The block with something in place of each type that is missing; nothing if none is.
pub(crate) fn completed(item: &TokenStream) -> Option<TokenStream> {
    let mut tokens: Vec<TokenTree> = item.clone().into_iter().collect();
    let TokenTree::Group(body) = tokens.last_mut()? else {
        return None;
    };
    if body.delimiter() != Delimiter::Brace {
        return None;
    }
    let mut is_complete = true;
    let methods = split(body.stream()).into_iter().map(|item| {
        let completed = method(item.clone());
        is_complete &= completed.is_none();
        completed.unwrap_or(item)
    });
    let mut completed = Group::new(Delimiter::Brace, methods.collect());
    completed.set_span(body.span());
    *body = completed;
    (!is_complete).then(|| tokens.into_iter().collect())
}

/// Whether this is what stands for the type of an argument.
pub(crate) fn is_missing(ty: &Type) -> bool {
    match ty {
        Type::ImplTrait(_) => mentions(quote!(#ty), ARGUMENT),
        _ => false,
    }
}

fn mentions(tokens: TokenStream, name: &str) -> bool {
    let mut tokens = tokens.into_iter();
    tokens.any(|token| matches!(token, TokenTree::Ident(ident) if ident == name))
}

/// The tokens with types that exist for what stands for one.
pub(crate) fn named(tokens: TokenStream, akt: &TokenStream) -> TokenStream {
    let mut all = TokenStream::new();
    for token in tokens {
        match token {
            TokenTree::Ident(name) if name == ARGUMENT => all.extend(quote!(::core::marker::Sized)),
            TokenTree::Ident(name) if name == ANSWER => all.extend(quote!(#akt::Never)),
            TokenTree::Group(group) => {
                let mut inner = Group::new(group.delimiter(), named(group.stream(), akt));
                inner.set_span(group.span());
                all.extend([TokenTree::Group(inner)]);
            }
            other => all.extend([other]),
        }
    }
    all
}

fn method(item: TokenStream) -> Option<TokenStream> {
    let mut tokens: Vec<TokenTree> = item.into_iter().collect();
    let keyword = tokens.iter().position(|token| is_word(token, "fn"))?;
    let is_arguments = |token: &TokenTree| matches!(token, TokenTree::Group(group) if group.delimiter() == Delimiter::Parenthesis);
    let inputs = keyword + tokens.iter().skip(keyword).position(is_arguments)?;
    let behind = |offset: usize| tokens.get(inputs + offset);
    let lacks_answer = is_punct(behind(1), '-')
        && is_punct(behind(2), '>')
        && behind(3).is_none_or(ends_signature);
    let given = match tokens.get(inputs) {
        Some(TokenTree::Group(group)) => arguments(group),
        _ => None,
    };
    if !lacks_answer && given.is_none() {
        return None;
    }
    if let (Some(given), Some(written)) = (given, tokens.get_mut(inputs)) {
        *written = TokenTree::Group(given);
    }
    if lacks_answer {
        let answer = Ident::new(ANSWER, Span::call_site());
        tokens.insert(inputs + 3, TokenTree::Ident(answer));
    }
    if let Some(TokenTree::Group(body)) = tokens.last_mut() {
        *body = for_editors(body);
    }
    let method: TokenStream = tokens.into_iter().collect();
    Some(quote!(#[allow(unexpected_cfgs, unused, clippy::all, clippy::pedantic)] #method))
}

fn is_word(token: &TokenTree, word: &str) -> bool {
    matches!(token, TokenTree::Ident(ident) if ident == word)
}

fn is_punct(token: Option<&TokenTree>, letter: char) -> bool {
    matches!(token, Some(TokenTree::Punct(punct)) if punct.as_char() == letter)
}

/// What comes behind the type of the answer.
fn ends_signature(token: &TokenTree) -> bool {
    match token {
        TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
        TokenTree::Punct(punct) => punct.as_char() == ';',
        token => is_word(token, "where"),
    }
}

/// The arguments, each with a type; nothing if they had one.
fn arguments(written: &Group) -> Option<Group> {
    let mut completed = TokenStream::new();
    let (mut argument, mut missing, mut depth) = (Vec::new(), false, 0_usize);
    let end = TokenTree::Punct(Punct::new(',', Spacing::Alone));
    let tokens = written.stream().into_iter();
    let count = tokens.clone().count();
    for (index, token) in tokens.chain([end]).enumerate() {
        match &token {
            TokenTree::Punct(punct) if punct.as_char() == '<' => depth += 1,
            TokenTree::Punct(punct) if punct.as_char() == '>' => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth > 0 || !is_punct(Some(&token), ',') {
            argument.push(token);
            continue;
        }
        let ty = missing_type(&argument);
        missing |= ty.is_some();
        completed.extend(argument.drain(..));
        completed.extend(ty);
        if index < count {
            completed.extend([token]);
        }
    }
    completed.extend(argument);
    let mut group = Group::new(written.delimiter(), completed);
    group.set_span(written.span());
    missing.then_some(group)
}

/// What an argument lacks: `n:` a type, and `n` the colon as well.
fn missing_type(argument: &[TokenTree]) -> Option<TokenStream> {
    let ty = Ident::new(ARGUMENT, Span::call_site());
    let is_name = |token: &TokenTree| matches!(token, TokenTree::Ident(name) if name != "self" && name != "mut");
    match argument {
        [.., before, last] if is_punct(Some(last), ':') && is_name(before) => {
            Some(quote!(impl #ty))
        }
        [name] if is_name(name) => Some(quote!(: impl #ty)),
        _ => None,
    }
}

/// The body as editors see it, which set this `cfg`.
fn for_editors(body: &Group) -> Group {
    let mut seen = Group::new(
        Delimiter::Brace,
        quote!(#[cfg(rust_analyzer)] #body ::core::unreachable!()),
    );
    seen.set_span(body.span());
    seen
}
