//! Recovers from incomplete signatures, such as `fn add(&mut self, n: )` or
//! `fn add(&self) -> { … }`.
//!
//! rustc reports the missing type before the macro runs. Inserting a placeholder keeps the method
//! on the reference and prevents follow-on errors. The body cannot compile without the type, so it
//! is hidden from rustc but kept for editor completion.

use proc_macro2::{Delimiter, Group, Ident, Punct, Spacing, Span, TokenStream, TokenTree};
use quote::quote;
use syn::Type;

use crate::parse::impl_block::split;

/// The placeholder for an argument type: `impl __Anything`.
const ARGUMENT: &str = "__Anything";
/// The placeholder for a return type.
const ANSWER: &str = "__Nothing";

/// Inserts a placeholder for each missing type. Returns `None` if no type is missing.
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

/// Returns `true` if `ty` is the argument placeholder.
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

/// Replaces the placeholders with real types.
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

/// Returns `true` for a token that follows the return type.
fn ends_signature(token: &TokenTree) -> bool {
    match token {
        TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
        TokenTree::Punct(punct) => punct.as_char() == ';',
        token => is_word(token, "where"),
    }
}

/// Completes the argument list, or returns `None` if every argument has a type.
fn arguments(written: &Group) -> Option<Group> {
    let mut completed = TokenStream::new();
    let mut argument = Vec::new();
    let mut missing = false;
    let mut depth = 0_usize;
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

/// Returns the tokens that complete `n:` or `n`.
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

/// Makes the body visible only to rust-analyzer.
fn for_editors(body: &Group) -> Group {
    let mut seen = Group::new(
        Delimiter::Brace,
        quote!(#[cfg(rust_analyzer)] #body ::core::unreachable!()),
    );
    seen.set_span(body.span());
    seen
}
