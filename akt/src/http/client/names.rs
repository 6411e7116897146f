//! Turns names and doc comments into valid TypeScript.

use std::collections::BTreeSet;

use serde_json::Value;

/// The names that are taken in one scope.
#[derive(Default)]
pub(super) struct Scope(BTreeSet<String>);

impl Scope {
    /// Takes `wanted`, with a number appended if it is in use.
    pub(super) fn reserve(&mut self, wanted: &str) -> String {
        let mut name = wanted.to_owned();
        let mut number = 1_usize;
        while !self.0.insert(name.clone()) {
            number += 1;
            name = format!("{wanted}{number}");
        }
        name
    }
}

/// Converts the last part of a dotted name to an identifier. No keyword starts with a capital letter.
pub(super) fn pascal_case(name: &str) -> String {
    let short = name.rsplit('.').next().unwrap_or_default();
    let mut identifier = String::new();
    for word in short.split(|char: char| !char.is_ascii_alphanumeric()) {
        let mut chars = word.chars();
        identifier.extend(chars.next().map(|first| first.to_ascii_uppercase()));
        identifier.push_str(chars.as_str());
    }
    if !identifier.starts_with(|first: char| first.is_ascii_alphabetic()) {
        identifier.insert(0, '_');
    }
    identifier
}

pub(super) fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

/// Quotes the name of a property, unless it is an identifier.
pub(super) fn property(name: &str) -> String {
    let is_identifier = name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || char == '_');
    if is_identifier {
        name.to_owned()
    } else {
        quoted(name)
    }
}

/// Puts a doc comment before a declaration.
pub(super) fn documented(docs: &str, declaration: &str) -> String {
    if docs.is_empty() {
        return declaration.to_owned();
    }
    let text = docs.replace("*/", "*\\/").replace('\n', "\n * ");
    format!("/** {text} */\n{declaration}")
}

#[cfg(test)]
mod tests {
    use super::{Scope, documented, pascal_case, property};

    #[test]
    fn names_become_identifiers() {
        assert_eq!(pascal_case("shop.order-line"), "OrderLine");
        assert_eq!(pascal_case("2fa"), "_2fa");
        assert_eq!(pascal_case("ü"), "_");
        assert_eq!(property("is_open"), "is_open");
        assert_eq!(property("a\"b"), r#""a\"b""#);
    }

    #[test]
    fn equal_names_are_numbered() {
        let mut scope = Scope::default();
        let names = ["A", "A2", "A"].map(|name| scope.reserve(name));
        assert_eq!(names, ["A", "A2", "A3"]);
    }

    #[test]
    fn docs_cannot_end_their_comment() {
        assert_eq!(documented("a/*/b", "x"), "/** a/*\\/b */\nx");
    }
}
