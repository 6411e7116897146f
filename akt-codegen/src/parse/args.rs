//! Parses attribute options of the form `key`, `key = value` or `key(list)`.
//!
//! An invalid option is reported and skipped, and the others still apply.

use std::ops::RangeInclusive;

use proc_macro2::{Delimiter, Group, Ident, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::parse::{Parse, Parser};
use syn::punctuated::Punctuated;
use syn::{LitBool, LitInt, LitStr, Path, Token, Type};

use crate::diagnostic::{Code, Diagnostics, nearest};

/// The options that an attribute accepts.
pub(crate) struct Spec {
    /// The attribute's name in diagnostics, such as `#[actor]`.
    pub(crate) attribute: &'static str,
    pub(crate) known: &'static [&'static str],
    /// Options of related attributes, each with a help message.
    pub(crate) foreign: &'static [(&'static str, &'static str)],
}

/// A recognized option.
pub(crate) struct Entry {
    pub(crate) key: Ident,
    value: Value,
}

enum Value {
    Flag,
    Assigned(TokenStream),
    /// Includes the parentheses, so that diagnostics can highlight them.
    List(Group),
}

impl ToTokens for Entry {
    fn to_tokens(&self, tokens: &mut TokenStream) {
        self.key.to_tokens(tokens);
        match &self.value {
            Value::Flag => {}
            Value::Assigned(value) => tokens.extend(quote!(= #value)),
            Value::List(list) => list.to_tokens(tokens),
        }
    }
}

/// The successfully parsed options.
pub(crate) struct Options {
    entries: Vec<Entry>,
}

impl Options {
    pub(crate) fn parse(tokens: TokenStream, spec: &Spec, diagnostics: &mut Diagnostics) -> Self {
        let mut entries: Vec<Entry> = Vec::new();
        for argument in split_at_commas(tokens) {
            let Some(entry) = read(argument, spec, diagnostics) else {
                continue;
            };
            if let Some(first) = entries.iter().find(|first| first.key == entry.key) {
                let key = &first.key;
                diagnostics.report(
                    &Code::OPTION_TWICE,
                    &entry.key,
                    format!("duplicate option `{key}`"),
                    "remove the duplicate",
                );
                continue;
            }
            entries.push(entry);
        }
        Self { entries }
    }

    /// Removes and returns the option named `key`.
    pub(crate) fn take(&mut self, key: &str) -> Option<Entry> {
        let index = self.entries.iter().position(|entry| entry.key == key)?;
        Some(self.entries.remove(index))
    }

    /// Returns the key token of the option named `key`.
    pub(crate) fn key(&self, key: &str) -> Option<Ident> {
        let entry = self.entries.iter().find(|entry| entry.key == key)?;
        Some(entry.key.clone())
    }

    /// `remote`
    pub(crate) fn flag(&mut self, key: &str, diagnostics: &mut Diagnostics) -> bool {
        let Some(entry) = self.take(key) else {
            return false;
        };
        if !matches!(entry.value, Value::Flag) {
            bad_value(&entry, "does not take a value", key, diagnostics);
        }
        true
    }

    /// `serde`, or `serde = false`. Returns `None` if the option is absent.
    pub(crate) fn switch(&mut self, key: &str, diagnostics: &mut Diagnostics) -> Option<bool> {
        let entry = self.take(key)?;
        if matches!(entry.value, Value::Flag) {
            return Some(true);
        }
        let literal = entry
            .assigned()
            .and_then(|value| syn::parse2::<LitBool>(value.clone()).ok());
        if literal.is_none() {
            let example = format!("{key} = false");
            bad_value(&entry, "expects `true` or `false`", &example, diagnostics);
        }
        literal.map(|literal| literal.value)
    }

    /// Takes a flag and returns its token.
    pub(crate) fn marked(&mut self, key: &str, diagnostics: &mut Diagnostics) -> Option<Ident> {
        let written = self.key(key);
        self.flag(key, diagnostics).then_some(written).flatten()
    }

    /// `name = "…"`
    pub(crate) fn string(
        &mut self,
        key: &str,
        example: &str,
        diagnostics: &mut Diagnostics,
    ) -> Option<LitStr> {
        let entry = self.take(key)?;
        let text = entry
            .assigned()
            .and_then(|value| syn::parse2::<LitStr>(value.clone()).ok());
        if text.is_none() {
            bad_value(&entry, "expects a string literal", example, diagnostics);
        }
        text
    }

    /// `key = Type`
    pub(crate) fn ty(
        &mut self,
        key: &str,
        example: &str,
        diagnostics: &mut Diagnostics,
    ) -> Option<Type> {
        let entry = self.take(key)?;
        let ty = entry
            .assigned()
            .and_then(|value| syn::parse2::<Type>(value.clone()).ok());
        if ty.is_none() {
            bad_or_quoted_value::<Type>(&entry, |_| true, "expects a type", example, diagnostics);
        }
        ty
    }

    /// `states(Locked, Open)`
    pub(crate) fn list<T: Parse>(
        &mut self,
        key: &str,
        takes: &str,
        example: &str,
        diagnostics: &mut Diagnostics,
    ) -> Option<(Ident, Vec<T>)> {
        let entry = self.take(key)?;
        let values = entry.listed_as();
        if values.is_none() {
            bad_value(&entry, takes, example, diagnostics);
        }
        Some((entry.key, values?))
    }

    /// Takes an option whose value is one of `words`, such as `otherwise = reject`.
    pub(crate) fn word(
        &mut self,
        key: &str,
        words: &[&'static str],
        diagnostics: &mut Diagnostics,
    ) -> Option<(Ident, &'static str)> {
        let entry = self.take(key)?;
        let written = entry
            .assigned()
            .and_then(|value| syn::parse2::<Ident>(value.clone()).ok());
        let Some(written) = written else {
            let takes = format!("expects one of {}", listed(words));
            let is_meant = |name: &Ident| words.iter().any(|word| name == word);
            let example = format!("{key} = {}", words.first().copied().unwrap_or_default());
            bad_or_quoted_value(&entry, is_meant, &takes, &example, diagnostics);
            return None;
        };
        let word = known_word(&written, key, words, diagnostics)?;
        Some((entry.key, word))
    }

    /// `priority = 3`
    pub(crate) fn number(
        &mut self,
        key: &str,
        range: RangeInclusive<u64>,
        example: &str,
        diagnostics: &mut Diagnostics,
    ) -> Option<u64> {
        let entry = self.take(key)?;
        let literal = entry
            .assigned()
            .and_then(|value| syn::parse2::<LitInt>(value.clone()).ok());
        let Some(literal) = literal else {
            bad_or_quoted_value::<LitInt>(
                &entry,
                |_| true,
                "expects an integer",
                example,
                diagnostics,
            );
            return None;
        };
        number_in(&literal, key, range, example, diagnostics)
    }

    /// Takes `crate = path` and returns `path::__private`. The default path is `::akt`.
    pub(crate) fn akt(&mut self, diagnostics: &mut Diagnostics) -> TokenStream {
        let default = quote!(::akt::__private);
        let Some(entry) = self.take("crate") else {
            return default;
        };
        let path = entry
            .assigned()
            .and_then(|value| Path::parse_mod_style.parse2(value.clone()).ok());
        let Some(path) = path else {
            bad_value(
                &entry,
                "expects a path",
                "crate = ::renamed_akt",
                diagnostics,
            );
            return default;
        };
        quote!(#path::__private)
    }
}

/// Returns the path to `akt::__private` that the options select. Their errors are not reported.
pub(crate) fn akt_path(args: &TokenStream) -> TokenStream {
    const ONLY_CRATE: Spec = Spec {
        attribute: "",
        known: &["crate"],
        foreign: &[],
    };
    let mut ignored = Diagnostics::new();
    let akt = Options::parse(args.clone(), &ONLY_CRATE, &mut ignored).akt(&mut ignored);
    drop(ignored.finish());
    akt
}

impl Entry {
    pub(crate) fn assigned(&self) -> Option<&TokenStream> {
        match &self.value {
            Value::Assigned(value) => Some(value),
            Value::Flag | Value::List(_) => None,
        }
    }

    /// Returns the tokens in the option's parentheses, if it has any.
    pub(crate) fn arguments(&self) -> TokenStream {
        match &self.value {
            Value::List(list) => list.stream(),
            Value::Flag | Value::Assigned(_) => TokenStream::new(),
        }
    }

    /// Parses the value as a comma-separated list of `T`.
    pub(crate) fn listed_as<T: Parse>(&self) -> Option<Vec<T>> {
        let Value::List(list) = &self.value else {
            return None;
        };
        let parser = Punctuated::<T, Token![,]>::parse_terminated;
        let values = parser.parse2(list.stream()).ok()?;
        Some(values.into_iter().collect())
    }
}

/// Looks up `written` in `words`, and reports an error if it is not found.
pub(crate) fn known_word(
    written: &Ident,
    key: &str,
    words: &[&'static str],
    diagnostics: &mut Diagnostics,
) -> Option<&'static str> {
    let found = words.iter().find(|word| written == *word);
    if found.is_none() {
        let guess = guess(&written.to_string(), words);
        diagnostics.report(
            &Code::BAD_VALUE,
            written,
            format!("invalid value `{written}` for option `{key}`{guess}"),
            format!("write one of {}", listed(words)),
        );
    }
    found.copied()
}

/// Parses an integer, and reports an error if it is outside `range`.
pub(crate) fn number_in(
    literal: &LitInt,
    key: &str,
    range: RangeInclusive<u64>,
    example: &str,
    diagnostics: &mut Diagnostics,
) -> Option<u64> {
    let number = literal.base10_parse::<u64>().ok();
    let at_least = format!("`{key}` must be at least {}", range.start());
    let message = match number {
        Some(number) if range.contains(&number) => return Some(number),
        Some(number) if number < *range.start() => at_least,
        None if literal.base10_digits().starts_with('-') => at_least,
        Some(_) | None => format!("`{key}` must be at most {}", range.end()),
    };
    diagnostics.report(
        &Code::BAD_NUMBER,
        literal,
        message,
        format!("write `{example}`"),
    );
    None
}

/// Returns a "did you mean" suffix, or an empty string.
pub(crate) fn guess(name: &str, known: &[&'static str]) -> String {
    nearest(name, known)
        .map(|guess| format!("; did you mean `{guess}`?"))
        .unwrap_or_default()
}

/// Reports a value of the wrong kind.
pub(crate) fn bad_value(entry: &Entry, takes: &str, example: &str, diagnostics: &mut Diagnostics) {
    let key = &entry.key;
    diagnostics.report(
        &Code::BAD_VALUE,
        entry,
        format!("option `{key}` {takes}"),
        format!("write `{example}`"),
    );
}

/// Like [`bad_value`], but detects a valid value in quotes, such as `in = "Locked"`.
pub(crate) fn bad_or_quoted_value<T: Parse>(
    entry: &Entry,
    is_meant: impl Fn(&T) -> bool,
    takes: &str,
    example: &str,
    diagnostics: &mut Diagnostics,
) {
    let text = entry
        .assigned()
        .and_then(|value| syn::parse2::<LitStr>(value.clone()).ok());
    match text {
        Some(text) if text.parse::<T>().is_ok_and(|value| is_meant(&value)) => {
            let key = &entry.key;
            let value = text.value();
            diagnostics.report(
                &Code::BAD_VALUE,
                entry,
                format!("option `{key}` {takes}, found a string literal"),
                format!("write `{key} = {value}`, without quotes"),
            );
        }
        _ => bad_value(entry, takes, example, diagnostics),
    }
}

fn read(argument: TokenStream, spec: &Spec, diagnostics: &mut Diagnostics) -> Option<Entry> {
    let options = listed(spec.known);
    let mut tokens = argument.clone().into_iter();
    let Some(TokenTree::Ident(key)) = tokens.next() else {
        diagnostics.report(
            &Code::BAD_VALUE,
            &argument,
            format!("{} expects named options", spec.attribute),
            format!("the options are {options}"),
        );
        return None;
    };
    let name = key.to_string();
    if !spec.known.contains(&name.as_str()) {
        unknown(&key, spec, diagnostics);
        return None;
    }
    let rest: TokenStream = tokens.collect();
    let mut following = rest.clone().into_iter();
    let value = match (following.next(), following.next()) {
        (None, _) => Value::Flag,
        (Some(TokenTree::Punct(punct)), Some(_)) if punct.as_char() == '=' => {
            Value::Assigned(rest.into_iter().skip(1).collect())
        }
        (Some(TokenTree::Group(group)), None) if group.delimiter() == Delimiter::Parenthesis => {
            Value::List(group)
        }
        _ => {
            diagnostics.report(
                &Code::BAD_VALUE,
                &argument,
                format!("malformed option `{name}`"),
                "put the value after `=`, and separate options with commas",
            );
            return None;
        }
    };
    Some(Entry { key, value })
}

fn unknown(key: &Ident, spec: &Spec, diagnostics: &mut Diagnostics) {
    let name = key.to_string();
    if let Some((_, advice)) = spec.foreign.iter().find(|(foreign, _)| *foreign == name) {
        let message = format!("`{name}` is not an option of {}", spec.attribute);
        diagnostics.report(&Code::FOREIGN_OPTION, key, message, *advice);
        return;
    }
    let guess = guess(&name, spec.known);
    let message = format!("unknown option `{name}`{guess}");
    let help = match spec.known {
        [only] => format!("the only option of {} is `{only}`", spec.attribute),
        known => format!("the options of {} are {}", spec.attribute, listed(known)),
    };
    diagnostics.report(&Code::UNKNOWN_OPTION, key, message, help);
}

pub(crate) fn listed(names: &[&str]) -> String {
    names
        .iter()
        .map(|name| format!("`{name}`"))
        .collect::<Vec<_>>()
        .join(", ")
}

/// Splits at commas outside groups and angle brackets.
pub(crate) fn split_at_commas(tokens: TokenStream) -> Vec<TokenStream> {
    let mut arguments = vec![TokenStream::new()];
    let mut depth = 0usize;
    let mut arrow = false;
    for token in tokens {
        let mut separates = false;
        if let TokenTree::Punct(punct) = &token {
            match punct.as_char() {
                '<' => depth += 1,
                '>' if !arrow => depth = depth.saturating_sub(1),
                ',' => separates = depth == 0,
                _ => {}
            }
            arrow = punct.as_char() == '-';
        }
        if separates {
            arguments.push(TokenStream::new());
        } else if let Some(argument) = arguments.last_mut() {
            argument.extend([token]);
        }
    }
    arguments.retain(|argument| !argument.is_empty());
    arguments
}
