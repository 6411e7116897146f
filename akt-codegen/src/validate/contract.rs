//! Validates `#[protocol]`, which may contain only method signatures.

use proc_macro2::{Ident, TokenStream, TokenTree};
use quote::ToTokens;
use syn::{GenericParam, Generics, ReturnType, Signature};

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::contract::{Contract, Unsupported};
use crate::model::handlers::{Method, Role};
use crate::parse::reply::deferred;
use crate::syntax::mentions;
use crate::validate::signature::{MethodKind, signature};
use crate::validate::{argument, handlers, returns, wire};

/// Validates the trait and returns whether each method is valid.
pub(crate) fn contract(model: &Contract, diagnostics: &mut Diagnostics) -> Vec<bool> {
    is_plain(&model.ident, &model.unsupported, diagnostics);
    let mut valid = Vec::new();
    let all = &model.methods.handlers;
    for (index, declared) in all.iter().enumerate() {
        let before = diagnostics.count();
        let earlier = all.get(..index).unwrap_or_default();
        let method = &declared.method;
        handlers::name_is_free(declared, diagnostics);
        handlers::name_is_new(declared, earlier, diagnostics);
        wire::declared(declared, earlier, diagnostics);
        signature(method, MethodKind::Method, diagnostics);
        is_unconditional(method, diagnostics);
        is_not_async(method, diagnostics);
        traces_nothing(method, diagnostics);
        names_no_actor(method, diagnostics);
        is_only_message(method, diagnostics);
        argument::sent(method, diagnostics);
        returns_a_value(method, diagnostics);
        let body = model.unsupported.bodies.iter().find(|(at, _)| *at == index);
        if let Some((_, body)) = body {
            has_no_body(method, body, diagnostics);
        }
        let is_valid = diagnostics.count() == before;
        valid.push(is_valid && !names_parameters(&model.unsupported.generics, &method.signature));
    }
    valid
}

/// Returns `true` if the trait is known to be dyn compatible.
pub(crate) fn can_be_dyn(model: &Contract) -> bool {
    let unsupported = &model.unsupported;
    let generics = &unsupported.generics;
    let is_list = generics.params.is_empty()
        && generics.where_clause.is_none()
        && unsupported.auto.is_none()
        && unsupported.supertraits.is_empty()
        && unsupported.items.is_empty()
        && !unsupported.is_unread;
    is_list
        && model.methods.handlers.iter().all(|declared| {
            let signature = &declared.method.signature;
            let is_impl = |ident: &Ident| ident == "impl";
            signature.receiver().is_some()
                && signature.asyncness.is_none()
                && signature.generics.type_params().next().is_none()
                && signature.generics.const_params().next().is_none()
                && own_type(signature).is_none()
                && !mentions(&signature.to_token_stream(), &is_impl)
        })
}

fn is_plain(ident: &Ident, unsupported: &Unsupported, diagnostics: &mut Diagnostics) {
    let mut refuse = |span: &dyn ToTokens, what: &str, help: &str| {
        let message = format!("protocol `{ident}` {what}");
        diagnostics.report(&Code::PROTOCOL_SHAPE, span, message, help);
    };
    if let Some(token) = &unsupported.safety {
        refuse(token, "cannot be `unsafe`", "remove `unsafe`");
    }
    if let Some(token) = &unsupported.auto {
        refuse(token, "cannot be `auto`", "remove `auto`");
    }
    let generics = &unsupported.generics;
    if !generics.params.is_empty() {
        let help = "write one protocol per type, or use an enum of the possible types";
        refuse(&generics.params, "cannot be generic", help);
    } else if let Some(clause) = &generics.where_clause {
        refuse(clause, "cannot have a `where` clause", "remove it");
    }
    if !unsupported.supertraits.is_empty() {
        let help = "remove it, and list each protocol in the actor's `#[handlers(…)]`";
        refuse(&unsupported.supertraits, "cannot have supertraits", help);
    }
    for item in &unsupported.items {
        let help = "move it out of the trait";
        refuse(item, "can contain only methods", help);
    }
}

fn refuse(span: &dyn ToTokens, message: String, help: &str, diagnostics: &mut Diagnostics) {
    diagnostics.report(&Code::PROTOCOL_METHOD, span, message, help);
}

fn has_no_body(method: &Method, body: &TokenStream, diagnostics: &mut Diagnostics) {
    let message = format!("protocol method `{}` cannot have a body", method.ident());
    let help = "replace the body with `;` and implement it in each actor's handler";
    refuse(body, message, help, diagnostics);
}

fn traces_nothing(method: &Method, diagnostics: &mut Diagnostics) {
    for argument in method.sent().filter(|argument| argument.is_traced) {
        let message = format!(
            "protocol method `{}` cannot use `#[traced]`",
            method.ident()
        );
        let help = "put it on the argument of each actor's handler, whose span records it";
        refuse(&argument.ident, message, help, diagnostics);
    }
}

fn is_unconditional(method: &Method, diagnostics: &mut Diagnostics) {
    let conditions = &method.forwarded.conditions;
    if !conditions.is_empty() {
        let message = format!("protocol method `{}` cannot use `cfg`", method.ident());
        let help = "put `cfg` on the protocol, or split it into two protocols";
        refuse(conditions, message, help, diagnostics);
    }
}

fn is_not_async(method: &Method, diagnostics: &mut Diagnostics) {
    if let Some(token) = &method.signature.asyncness {
        let message = format!("protocol method `{}` cannot be `async`", method.ident());
        let help = "remove `async`; the handler can still be async";
        refuse(token, message, help, diagnostics);
    }
}

fn names_no_actor(method: &Method, diagnostics: &mut Diagnostics) {
    if let Some(span) = own_type(&method.signature) {
        let message = format!("protocol method `{}` cannot use `Self`", method.ident());
        refuse(&span, message, "use a concrete type", diagnostics);
    }
}

/// Returns `true` if the signature mentions a generic parameter of the trait.
fn names_parameters(generics: &Generics, signature: &Signature) -> bool {
    let names = generics.params.iter().map(|parameter| match parameter {
        GenericParam::Lifetime(parameter) => &parameter.lifetime.ident,
        GenericParam::Type(parameter) => &parameter.ident,
        GenericParam::Const(parameter) => &parameter.ident,
    });
    let names: Vec<&Ident> = names.collect();
    mentions(&signature.to_token_stream(), &|ident| {
        names.contains(&ident)
    })
}

/// Finds `Self` in the argument and return types.
fn own_type(signature: &Signature) -> Option<Ident> {
    let typed = signature.inputs.iter().filter_map(|input| match input {
        syn::FnArg::Typed(typed) => Some(typed.ty.to_token_stream()),
        syn::FnArg::Receiver(_) => None,
    });
    typed
        .chain([signature.output.to_token_stream()])
        .find_map(named_self)
}

fn named_self(tokens: TokenStream) -> Option<Ident> {
    tokens.into_iter().find_map(|token| match token {
        TokenTree::Ident(ident) if ident == "Self" => Some(ident),
        TokenTree::Group(group) => named_self(group.stream()),
        _ => None,
    })
}

fn is_only_message(method: &Method, diagnostics: &mut Diagnostics) {
    for parameter in &method.parameters {
        let what = match parameter.role {
            Role::Sent => continue,
            Role::Token => "a `Reply`",
            Role::Context | Role::OwnedContext => "a context",
        };
        let message = format!("protocol method `{}` cannot take {what}", method.ident());
        let help = "remove the argument; the handler can still take it";
        refuse(&parameter.ty, message, help, diagnostics);
    }
}

fn returns_a_value(method: &Method, diagnostics: &mut Diagnostics) {
    if let Some(deferred) = deferred(&method.signature.output) {
        let message = format!(
            "protocol method `{}` cannot return a future",
            method.ident()
        );
        let help = format!(
            "write `-> {}`; the handler can still return a future",
            source(deferred.output)
        );
        refuse(&deferred.written, message, &help, diagnostics);
    } else if let ReturnType::Type(_, ty) = &method.signature.output {
        returns::is_owned(ty, method, MethodKind::Method, diagnostics);
    }
}
