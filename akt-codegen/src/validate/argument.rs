//! Validates the arguments of handlers and hooks.

use syn::ext::IdentExt;

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::handlers::{Method, Parameter, Role};
use crate::parse::attributes::OF_ARGUMENTS;
use crate::validate::renamed::names_are_unique;
use crate::validate::returns::error_is_send;
use crate::validate::types::{Part, is_static, owned_throughout, parts};

pub(crate) fn arguments(method: &Method, diagnostics: &mut Diagnostics) {
    sent(method, diagnostics);
    has_one_context(method, diagnostics);
    context_is_borrowed(method, diagnostics);
}

/// Validates the arguments that are part of the message.
pub(crate) fn sent(method: &Method, diagnostics: &mut Diagnostics) {
    for parameter in &method.parameters {
        has_its_options(parameter, diagnostics);
    }
    for parameter in method.sent() {
        is_a_name(parameter, diagnostics);
        is_not_reserved(parameter, diagnostics);
        is_unconditional(parameter, diagnostics);
        is_owned(parameter, diagnostics);
    }
    let names = method.sent().map(|sent| {
        let name = sent.ident.unraw().to_string();
        (name.trim_start_matches('_').to_owned(), &*sent.earlier)
    });
    names_are_unique(&names.collect::<Vec<_>>(), diagnostics);
}

fn is_a_name(parameter: &Parameter, diagnostics: &mut Diagnostics) {
    let Some(pattern) = &parameter.pattern else {
        return;
    };
    let ty = source(&parameter.ty);
    let help = if pattern.to_string() == "_" {
        format!("give it a name: `_value: {ty}`")
    } else {
        format!("write `value: {ty}` and destructure it in the body")
    };
    diagnostics.report(
        &Code::PATTERN_ARGUMENT,
        pattern,
        "handler arguments must be identifiers, not patterns",
        help,
    );
}

fn is_not_reserved(parameter: &Parameter, diagnostics: &mut Diagnostics) {
    if parameter.pattern.is_none() && parameter.ident.to_string().starts_with("__") {
        diagnostics.report(
            &Code::RESERVED_ARGUMENT,
            &parameter.written,
            format!(
                "argument name `{}` is reserved for generated code",
                parameter.ident
            ),
            format!(
                "rename it: `{}`",
                parameter.ident.to_string().trim_start_matches('_')
            ),
        );
    }
}

fn is_unconditional(parameter: &Parameter, diagnostics: &mut Diagnostics) {
    for attribute in &parameter.attributes {
        if attribute.path().is_ident("cfg") || attribute.path().is_ident("cfg_attr") {
            diagnostics.report(
                &Code::ARGUMENT_CFG,
                attribute,
                "handler arguments cannot use `cfg`",
                "put `cfg` on the handler, or write two handlers",
            );
        }
    }
}

/// Checks that `#[default(…)]`, `#[redact]`, `#[rename_from]` and `#[traced]` are well formed and on a
/// message argument.
fn has_its_options(parameter: &Parameter, diagnostics: &mut Diagnostics) {
    for attribute in &parameter.attributes {
        let path = attribute.path();
        let is_ours = OF_ARGUMENTS.iter().any(|name| path.is_ident(name));
        if is_ours && parameter.role != Role::Sent {
            diagnostics.report(
                &Code::NOT_SENT,
                attribute,
                format!("`{}` is not a message argument", parameter.ident),
                "remove the attribute",
            );
        } else if path.is_ident("default") && parameter.default.is_none() {
            diagnostics.report(
                &Code::BAD_VALUE,
                attribute,
                "`#[default]` on an argument requires a value",
                "write `#[default(0)]`",
            );
        } else if path.is_ident("rename_from") && parameter.earlier.is_empty() {
            diagnostics.report(
                &Code::BAD_VALUE,
                attribute,
                "`#[rename_from]` requires the previous name",
                "write `#[rename_from = \"sum\"]`",
            );
        }
    }
}

/// Common names for a context argument, used to guess that its type is an alias of `Ctx`.
const CONTEXTS: [&str; 3] = ["ctx", "context", "cx"];

fn is_owned(parameter: &Parameter, diagnostics: &mut Diagnostics) {
    if parameter.borrow.is_some() {
        return;
    }
    for part in parts(&parameter.ty) {
        match part {
            Part::Reference(reference) if !is_static(reference) => {
                let written = format!("{}: {}", parameter.ident, source(&parameter.ty));
                let instead = format!("{}: {}", parameter.ident, owned_throughout(&parameter.ty));
                let is_whole = std::ptr::eq(peel(&parameter.ty), reference);
                let name = parameter.ident.to_string();
                let help = if is_whole && CONTEXTS.contains(&name.trim_start_matches('_')) {
                    format!(
                        "write `#[ctx] {written}` if this is the actor's context, or `{instead}` if it is a message argument"
                    )
                } else {
                    format!("replace `{written}` with `{instead}`")
                };
                let message = "a handler can borrow only `&str`, `&[u8]` and `&Archived<T>`";
                diagnostics.report(&Code::BORROWED_ARGUMENT, reference, message, help);
            }
            Part::Lifetime(lifetime) => diagnostics.report(
                &Code::BORROWED_ARGUMENT,
                lifetime,
                "handler arguments cannot have non-static lifetimes",
                "use a type without a lifetime, or `'static`",
            ),
            Part::Impl(ty) => diagnostics.report(
                &Code::IMPL_ARGUMENT,
                ty,
                "handler arguments cannot use `impl Trait`",
                "use a concrete type, a `Box<dyn …>`, or a type parameter of the actor",
            ),
            Part::Dyn(ty) => error_is_send(ty, diagnostics),
            Part::Reference(_) | Part::Pointer(_) | Part::Function(_) => {}
        }
    }
}

fn peel(ty: &syn::Type) -> *const syn::TypeReference {
    match crate::syntax::peeled(ty) {
        syn::Type::Reference(reference) => reference,
        _ => std::ptr::null(),
    }
}

fn has_one_context(method: &Method, diagnostics: &mut Diagnostics) {
    for second in method.contexts().skip(1) {
        diagnostics.report(
            &Code::TWO_CONTEXTS,
            &second.ty,
            format!("`{}` takes more than one context", method.ident()),
            "keep one: `ctx: &mut Ctx`",
        );
    }
}

fn context_is_borrowed(method: &Method, diagnostics: &mut Diagnostics) {
    for context in method.contexts() {
        if context.role == Role::OwnedContext {
            let ty = source(&context.ty);
            diagnostics.report(
                &Code::OWNED_CONTEXT,
                &context.ty,
                format!("`{}` must take the context by reference", method.ident()),
                format!("write `{}: &mut {ty}`", context.ident),
            );
        }
    }
}
