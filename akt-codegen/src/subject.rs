//! Finds the name of the type that an item declares or implements, without parsing the item.

use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// Returns `Account` for `pub struct Account<T> { … }` and for `impl<T> bank::Account<T> { … }`.
pub(crate) fn subject(item: TokenStream) -> Option<String> {
    let mut tokens = item
        .into_iter()
        .skip_while(|token| !is_one_of(token, &KEYWORDS));
    if !is_one_of(&tokens.next()?, &["impl"]) {
        return tokens.next().map(|name| name.to_string());
    }
    let mut depth = 0_usize;
    let mut name = None;
    for token in tokens {
        match &token {
            TokenTree::Group(body) if body.delimiter() == Delimiter::Brace => break,
            TokenTree::Ident(word) if depth == 0 && word == "where" => break,
            TokenTree::Ident(word) if depth == 0 => name = Some(word.to_string()),
            TokenTree::Punct(punct) if punct.as_char() == '<' => depth += 1,
            TokenTree::Punct(punct) if punct.as_char() == '>' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    name
}

const KEYWORDS: [&str; 5] = ["struct", "enum", "union", "trait", "impl"];

fn is_one_of(token: &TokenTree, words: &[&str]) -> bool {
    matches!(token, TokenTree::Ident(ident) if words.iter().any(|word| ident == word))
}

#[cfg(test)]
mod tests {
    use super::subject;

    #[test]
    fn the_name_of_the_type_is_found() {
        for (item, name) in [
            (
                "#[derive(Debug)] pub(crate) struct Account<T: Into<u8>>(T);",
                "Account",
            ),
            ("enum Kind { Book }", "Kind"),
            ("trait Ledger { fn post(&self); }", "Ledger"),
            ("impl Account { fn go(&self) -> Other {} }", "Account"),
            (
                "impl<T: Fn(u8) -> Vec<u8>> bank::Account<T, { 3 }> where T: Send {}",
                "Account",
            ),
        ] {
            let item = item.parse().expect("tokens");
            assert_eq!(subject(item).as_deref(), Some(name));
        }
        assert_eq!(subject("fn main() {}".parse().expect("tokens")), None);
    }
}
