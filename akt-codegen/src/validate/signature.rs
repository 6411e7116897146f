//! Validates the receiver, generics and qualifiers of handlers and hooks.

use proc_macro2::{Group, TokenStream, TokenTree};
use quote::ToTokens;
use syn::{Generics, ReturnType, Safety, Signature};

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::handlers::{Method, Receiver};
use crate::validate::types::borrows;

/// The kind of method, as named in diagnostics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MethodKind {
    Handler,
    Hook,
    /// A protocol method.
    Method,
}

impl MethodKind {
    pub(crate) fn text(self) -> &'static str {
        match self {
            Self::Handler => "handler",
            Self::Hook => "hook",
            Self::Method => "method",
        }
    }
}

pub(crate) fn signature(method: &Method, noun: MethodKind, diagnostics: &mut Diagnostics) {
    borrows_the_actor(method, noun, diagnostics);
    has_no_generics(method, noun, diagnostics);
    is_safe_rust(method, noun, diagnostics);
    runs_at_run_time(method, noun, diagnostics);
}

fn borrows_the_actor(method: &Method, noun: MethodKind, diagnostics: &mut Diagnostics) {
    let receiver = match noun {
        MethodKind::Handler | MethodKind::Hook => "&mut self",
        MethodKind::Method => "&self",
    };
    let name = method.ident();
    let noun = noun.text();
    let help = format!("write `{}`", with_receiver(&method.signature, receiver));
    match &method.receiver {
        Receiver::Borrowed => {}
        Receiver::Missing => {
            let message = format!("{noun} `{name}` must take `&mut self` or `&self`");
            diagnostics.report(&Code::NO_RECEIVER, name, message, help);
        }
        Receiver::Value(receiver) => {
            let message = format!("{noun} `{name}` cannot take `self` by value");
            let help = format!("{help}; to stop the actor, call `ctx.stop()`");
            diagnostics.report(&Code::SELF_BY_VALUE, receiver, message, help);
        }
        Receiver::Typed(receiver) => {
            let message = format!("{noun} `{name}` has an unsupported `self` type");
            diagnostics.report(&Code::TYPED_SELF, receiver, message, help);
        }
    }
}

/// Formats the signature with a different receiver.
pub(crate) fn with_receiver(signature: &Signature, receiver: &str) -> String {
    let arguments = signature.inputs.iter().filter_map(|input| match input {
        syn::FnArg::Receiver(_) => None,
        syn::FnArg::Typed(typed) => Some(format!("{}: {}", source(&typed.pat), source(&typed.ty))),
    });
    let inputs: Vec<String> = std::iter::once(receiver.to_owned())
        .chain(arguments)
        .collect();
    let asyncness = if signature.asyncness.is_some() {
        "async "
    } else {
        ""
    };
    let output = match &signature.output {
        ReturnType::Default => String::new(),
        ReturnType::Type(_, ty) => format!(" -> {}", source(ty)),
    };
    format!(
        "{asyncness}fn {}({}){output}",
        signature.ident,
        inputs.join(", ")
    )
}

fn has_no_generics(method: &Method, noun: MethodKind, diagnostics: &mut Diagnostics) {
    let generics = &method.signature.generics;
    let noun = noun.text();
    let help = "put the parameter on the actor, or write one method for each type";
    if !generics.params.is_empty() && generics.lifetimes().count() == generics.params.len() {
        has_no_lifetimes(method, noun, diagnostics);
    } else if !generics.params.is_empty() {
        let message = format!("{noun} `{}` cannot be generic", method.ident());
        diagnostics.report(&Code::GENERIC_HANDLER, &generics.params, message, help);
    } else if let Some(clause) = &generics.where_clause {
        let message = format!("{noun} `{}` cannot have a `where` clause", method.ident());
        diagnostics.report(
            &Code::GENERIC_HANDLER,
            clause,
            message,
            "move it to the `impl` block and the actor",
        );
    }
}

/// Reports lifetime parameters, unless an invalid borrow is reported instead.
fn has_no_lifetimes(method: &Method, noun: &str, diagnostics: &mut Diagnostics) {
    let generics = &method.signature.generics;
    let of_arguments = method.sent().filter(|sent| sent.borrow.is_none());
    let of_arguments = of_arguments.map(|sent| &sent.ty);
    let of_answer = match &method.signature.output {
        ReturnType::Type(_, ty) => Some(&**ty),
        ReturnType::Default => None,
    };
    if of_arguments.chain(of_answer).any(borrows) {
        return;
    }
    let names: Vec<String> = generics
        .lifetimes()
        .map(|own| format!("`{}`", own.lifetime))
        .collect();
    let mut plain = method.signature.clone();
    plain.generics = Generics::default();
    let plain = without_lifetimes(plain.to_token_stream(), generics);
    diagnostics.report(
        &Code::GENERIC_HANDLER,
        &generics.params,
        format!(
            "{noun} `{}` cannot have lifetime parameters",
            method.ident()
        ),
        format!("remove {}: `{}`", names.join(" and "), source(&plain)),
    );
}

/// Removes the lifetimes that `generics` declares.
fn without_lifetimes(tokens: TokenStream, generics: &Generics) -> TokenStream {
    let is_own = |token: Option<&TokenTree>| {
        let TokenTree::Ident(name) = token? else {
            return None;
        };
        let mut own = generics.lifetimes();
        own.any(|own| own.lifetime.ident == *name).then_some(())
    };
    let mut kept = TokenStream::new();
    let mut tokens = tokens.into_iter().peekable();
    while let Some(token) = tokens.next() {
        match token {
            TokenTree::Punct(quote)
                if quote.as_char() == '\'' && is_own(tokens.peek()).is_some() =>
            {
                tokens.next();
            }
            TokenTree::Group(group) => {
                let inner = without_lifetimes(group.stream(), generics);
                kept.extend([TokenTree::Group(Group::new(group.delimiter(), inner))]);
            }
            other => kept.extend([other]),
        }
    }
    kept
}

fn is_safe_rust(method: &Method, noun: MethodKind, diagnostics: &mut Diagnostics) {
    let signature = &method.signature;
    let noun = noun.text();
    let mut refuse = |span: &dyn ToTokens, what: &str| {
        let message = format!("{noun} `{}` cannot be {what}", signature.ident);
        let help = "use a plain method, and move unsafe or foreign calls into its body";
        diagnostics.report(&Code::FOREIGN_FUNCTION, span, message, help);
    };
    if let Safety::Unsafe(token) = &signature.safety {
        refuse(token, "`unsafe`");
    }
    if let Some(abi) = &signature.abi {
        refuse(abi, "`extern`");
    }
    if let Some(variadic) = &signature.variadic {
        refuse(&variadic.dots, "variadic");
    }
}

fn runs_at_run_time(method: &Method, noun: MethodKind, diagnostics: &mut Diagnostics) {
    if let Some(token) = &method.signature.constness {
        diagnostics.report(
            &Code::CONST_HANDLER,
            token,
            format!("{} `{}` cannot be `const`", noun.text(), method.ident()),
            "remove `const`",
        );
    }
}
