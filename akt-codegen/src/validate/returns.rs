//! Validates reply types and `Reply` arguments.

use syn::{ReturnType, Type};

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::handlers::{Handler, Method};
use crate::parse::reply::{Deferred, deferred, segment, token_types, values_of};
use crate::syntax::peeled;
use crate::validate::signature::MethodKind;
use crate::validate::types::{Part, is_non_send_error, is_static, owned_throughout, parts};

/// Validates a handler's reply.
pub(crate) fn handler(handler: &Handler, diagnostics: &mut Diagnostics) {
    let method = &handler.method;
    if let Some(ty) = reply_type(method) {
        is_owned(ty, method, MethodKind::Handler, diagnostics);
    }
    has_one_reply(method, diagnostics);
    returns_nothing_beside_a_token(method, diagnostics);
    if method.tokens().next().is_none()
        && let Some(deferred) = deferred(&method.signature.output)
    {
        makes_one_future(method, diagnostics);
        future_is_owned(method, &deferred, diagnostics);
    }
}

/// Validates a hook's return type and rejects `Reply` arguments.
pub(crate) fn hook(method: &Method, diagnostics: &mut Diagnostics) {
    if let ReturnType::Type(_, ty) = &method.signature.output {
        is_owned(ty, method, MethodKind::Hook, diagnostics);
    }
    for token in method.tokens() {
        diagnostics.report(
            &Code::HOOK_SIGNATURE,
            &token.ty,
            "a hook cannot take a `Reply`",
            format!("remove `{}`", token.ident),
        );
    }
}

/// Returns the type that contains the reply: the `Reply` argument, the future's output or the
/// return type.
fn reply_type(method: &Method) -> Option<&Type> {
    if let Some(token) = method.tokens().next() {
        return Some(&token.ty);
    }
    match (deferred(&method.signature.output), &method.signature.output) {
        (Some(deferred), _) => Some(deferred.output),
        (None, ReturnType::Type(_, ty)) => Some(ty),
        (None, ReturnType::Default) => None,
    }
}

pub(crate) fn is_owned(
    ty: &Type,
    method: &Method,
    noun: MethodKind,
    diagnostics: &mut Diagnostics,
) {
    let text = noun.text();
    let name = method.ident();
    for part in parts(ty) {
        match part {
            Part::Impl(ty) => diagnostics.report(
                &Code::IMPL_REPLY,
                ty,
                format!("{text} `{name}` cannot return `impl Trait`"),
                named(ty),
            ),
            Part::Reference(reference) if !is_static(reference) => {
                let owned = owned_throughout(ty);
                let message = format!("{text} `{name}` cannot return borrowed data");
                diagnostics.report(
                    &Code::BORROWED_REPLY,
                    reference,
                    message,
                    format!("write an owned type: `{owned}`"),
                );
            }
            Part::Lifetime(lifetime) => diagnostics.report(
                &Code::BORROWED_REPLY,
                lifetime,
                format!("{text} `{name}` cannot return borrowed data"),
                "return an owned value, or use `'static`",
            ),
            Part::Dyn(ty) if noun != MethodKind::Hook => error_is_send(ty, diagnostics),
            Part::Reference(_) | Part::Pointer(_) | Part::Function(_) | Part::Dyn(_) => {}
        }
    }
}

/// Suggests a replacement for an `impl Trait` reply.
fn named(ty: &Type) -> String {
    if let Some(value) = values_of(ty, "Stream") {
        let value = source(value);
        format!("return `Streaming<{value}>`, created with `Streaming::from_stream(…)`")
    } else if let Some(value) = values_of(ty, "Iterator") {
        let value = source(value);
        format!(
            "use `.collect()` to return a `Vec<{value}>`, or a `Streaming<{value}>` to send items one at a time"
        )
    } else {
        "return the concrete type, or a `Box<dyn …>`".to_owned()
    }
}

/// Rejects a `dyn Error` without `Send` in an argument or a reply.
pub(crate) fn error_is_send(ty: &Type, diagnostics: &mut Diagnostics) {
    if is_non_send_error(ty) {
        let written = source(ty);
        diagnostics.report(
            &Code::ERROR_NOT_SEND,
            ty,
            format!("`{written}` cannot be sent between threads in a message or a reply"),
            format!("write `{written} + Send + Sync`"),
        );
    }
}

/// Returns `true` if the reply type can be named outside the method.
pub(crate) fn is_named(method: &Method) -> bool {
    reply_type(method).is_none_or(has_name)
}

/// Returns `true` if the type contains no `impl Trait` and no non-static lifetime.
pub(crate) fn has_name(ty: &Type) -> bool {
    !parts(ty).into_iter().any(|part| match part {
        Part::Impl(_) | Part::Lifetime(_) => true,
        Part::Reference(reference) => !is_static(reference),
        Part::Pointer(_) | Part::Function(_) | Part::Dyn(_) => false,
    })
}

fn has_one_reply(method: &Method, diagnostics: &mut Diagnostics) {
    for second in method.tokens().skip(1) {
        diagnostics.report(
            &Code::TWO_TOKENS,
            &second.ty,
            format!("`{}` takes more than one `Reply`", method.ident()),
            "keep one; to send a `Reply` as data, wrap it in a struct",
        );
    }
}

fn returns_nothing_beside_a_token(method: &Method, diagnostics: &mut Diagnostics) {
    let (Some(token), ReturnType::Type(_, ty)) = (method.tokens().next(), &method.signature.output)
    else {
        return;
    };
    if matches!(peeled(ty), Type::Tuple(tuple) if tuple.elems.is_empty()) {
        return;
    }
    // For `Reply<T, E>`, suggest `send`, which takes a `Result`.
    let types = segment(&token.ty).and_then(token_types);
    let sends = types.is_some_and(|types| types.len() > 1);
    let answers = if sends { "send" } else { "ok" };
    let name = method.ident();
    let token = &token.ident;
    diagnostics.report(
        &Code::TOKEN_AND_REPLY,
        ty,
        format!("`{name}` cannot both take a `Reply` and return a value"),
        format!("remove `-> {}` and call `{token}.{answers}(…)`", source(ty)),
    );
}

fn makes_one_future(method: &Method, diagnostics: &mut Diagnostics) {
    if let Some(token) = &method.signature.asyncness {
        let name = method.ident();
        diagnostics.report(
            &Code::ASYNC_FUTURE,
            token,
            format!("async handler `{name}` cannot return a future"),
            "remove `async` to handle other messages while the future runs, or await the future and return its output",
        );
    }
}

fn future_is_owned(method: &Method, deferred: &Deferred<'_>, diagnostics: &mut Diagnostics) {
    if deferred.owned {
        return;
    }
    let output = source(deferred.output);
    diagnostics.report(
        &Code::BORROWING_FUTURE,
        deferred.written,
        format!(
            "the future returned by `{}` must not borrow the actor",
            method.ident()
        ),
        format!("write `impl Future<Output = {output}> + Send + 'static`, or add `+ use<>`"),
    );
}
