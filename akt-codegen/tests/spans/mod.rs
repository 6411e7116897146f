//! Lists the spans of generated references and their methods, which editors use for navigation.
//!
//! A golden case's `.spans.txt` records the span of each name, argument and doc comment.

use std::fmt::Write;

use proc_macro2::{Span, TokenStream};
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{Attribute, Expr, FnArg, ImplItem, ImplItemFn, Item, ItemImpl, Pat, Stmt};

/// Returns the locations in `source` of the generated references and their methods.
pub(crate) fn spans(source: &str, output: TokenStream) -> String {
    let file: syn::File = syn::parse2(output).unwrap();
    let mut spans = Spans {
        source: source.lines().collect(),
        text: String::new(),
    };
    file.items.iter().for_each(|item| spans.item(item));
    spans.text
}

struct Spans<'a> {
    source: Vec<&'a str>,
    text: String,
}

impl Spans<'_> {
    fn item(&mut self, item: &Item) {
        match item {
            Item::Struct(reference) if reference.ident.to_string().ends_with("Ref") => {
                let name = reference.ident.to_string();
                self.line(&name, reference.ident.span());
                self.docs(&reference.attrs);
            }
            Item::Impl(block) if block.trait_.is_none() && is_of_reference(block) => {
                for item in &block.items {
                    if let ImplItem::Fn(method) = item {
                        self.method(method);
                    }
                }
            }
            Item::Const(constant) => {
                if let Expr::Block(block) = &*constant.expr {
                    for statement in &block.block.stmts {
                        if let Stmt::Item(item) = statement {
                            self.item(item);
                        }
                    }
                }
            }
            _ => {}
        }
    }

    fn method(&mut self, method: &ImplItemFn) {
        let name = format!("fn {}", method.sig.ident);
        self.line(&name, method.sig.ident.span());
        for input in &method.sig.inputs {
            if let FnArg::Typed(argument) = input
                && let Pat::Ident(name) = &*argument.pat
            {
                self.line(&format!("  {}", name.ident), name.ident.span());
            }
        }
        self.docs(&method.attrs);
    }

    fn docs(&mut self, attributes: &[Attribute]) {
        for attribute in attributes {
            if let Ok(pair) = attribute.meta.require_name_value()
                && pair.path.is_ident("doc")
            {
                self.line("  doc", pair.value.span());
            }
        }
    }

    /// `fn deposit: 7:12 deposit`
    fn line(&mut self, what: &str, span: Span) {
        let start = span.start();
        let token = span.source_text().unwrap_or_default();
        let line = self.source.get(start.line - 1).copied().unwrap_or_default();
        let there: String = line.chars().skip(start.column).collect();
        let location = if !token.is_empty() && there.starts_with(&token) {
            format!("{}:{} {token}", start.line, start.column + 1)
        } else {
            "generated".to_owned()
        };
        writeln!(self.text, "{what}: {location}").unwrap();
    }
}

fn is_of_reference(block: &ItemImpl) -> bool {
    let ty = block.self_ty.to_token_stream();
    ty.into_iter()
        .any(|token| token.to_string().ends_with("Ref"))
}
