//! Rules on what a handler or a hook answers, and by what.

use syn::{ReturnType, Type};

use crate::diagnostic::{Code, Diagnostics, source};
use crate::model::handlers::{Handler, Method};
use crate::parse::reply::{Deferred, deferred, segment, token_types, values_of};
use crate::syntax::peeled;
use crate::validate::signature::MethodKind;
use crate::validate::types::{Part, is_non_send_error, is_static, owned_throughout, parts};

/// The rules on the answer of a handler.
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

/// The rules on the answer of a hook.
pub(crate) fn hook(method: &Method, diagnostics: &mut Diagnostics) {
    if let ReturnType::Type(_, ty) = &method.signature.output {
        is_owned(ty, method, MethodKind::Hook, diagnostics);
    }
    for token in method.tokens() {
        diagnostics.report(
            &Code::HOOK_SIGNATURE,
            &token.ty,
            "nobody asked for a hook, so there is no reply to take",
            format!("remove `{}`", token.ident),
        );
    }
}

/// The type that the answer is in: that of the reply, what the future gives, or what is returned.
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
    let (text, name) = (noun.text(), method.ident());
    for part in parts(ty) {
        match part {
            Part::Impl(ty) => diagnostics.report(
                &Code::IMPL_REPLY,
                ty,
                format!("{text} `{name}` answers with `impl Trait`, but a reply needs a type with a name"),
                named(ty),
            ),
            Part::Reference(reference) if !is_static(reference) => {
                let owned = owned_throughout(ty);
                let message = format!("{text} `{name}` answers with a borrow, but the reply leaves the actor");
                diagnostics.report(&Code::BORROWED_REPLY, reference, message, format!("write an owned type: `{owned}`"));
            }
            Part::Lifetime(lifetime) => diagnostics.report(
                &Code::BORROWED_REPLY,
                lifetime,
                format!("{text} `{name}` answers with a borrow, but the reply leaves the actor"),
                "return an owned value, or use `'static`",
            ),
            Part::Dyn(ty) if noun != MethodKind::Hook => error_is_send(ty, diagnostics),
            Part::Reference(_) | Part::MachineInteger(_) | Part::Pointer(_) | Part::Function(_) | Part::Dyn(_) => {}
        }
    }
}

/// What to write for an `impl Trait`.
fn named(ty: &Type) -> String {
    if let Some(value) = values_of(ty, "Stream") {
        let value = source(value);
        format!(
            "write `-> Streaming<{value}>`, which `Streaming::from_stream(…)` makes of any stream"
        )
    } else if let Some(value) = values_of(ty, "Iterator") {
        let value = source(value);
        format!(
            "write `-> Vec<{value}>`, or `-> Streaming<{value}>` to send one after the other; `.collect()` makes both"
        )
    } else {
        "return the concrete type, or a `Box<dyn …>`".to_owned()
    }
}

/// A trait object in an argument or an answer moves between threads.
pub(crate) fn error_is_send(ty: &Type, diagnostics: &mut Diagnostics) {
    if is_non_send_error(ty) {
        let written = source(ty);
        diagnostics.report(
            &Code::ERROR_NOT_SEND,
            ty,
            format!(
                "a `{written}` cannot be in a message or an answer, which are sent between threads"
            ),
            format!("write `{written} + Send + Sync`"),
        );
    }
}

/// Whether the type of the reply can be written in another place.
pub(crate) fn is_named(method: &Method) -> bool {
    reply_type(method).is_none_or(has_name)
}

/// The same of any type.
pub(crate) fn has_name(ty: &Type) -> bool {
    !parts(ty).into_iter().any(|part| match part {
        Part::Impl(_) | Part::Lifetime(_) => true,
        Part::Reference(reference) => !is_static(reference),
        Part::MachineInteger(_) | Part::Pointer(_) | Part::Function(_) | Part::Dyn(_) => false,
    })
}

fn has_one_reply(method: &Method, diagnostics: &mut Diagnostics) {
    for second in method.tokens().skip(1) {
        diagnostics.report(
            &Code::TWO_TOKENS,
            &second.ty,
            format!("`{}` takes two replies", method.ident()),
            "keep one; a reply that is part of a message goes into a struct",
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
    // `Reply<T, E>` takes a result at once.
    let types = segment(&token.ty).and_then(token_types);
    let sends = types.is_some_and(|types| types.len() > 1);
    let answers = if sends { "send" } else { "ok" };
    let (name, token) = (method.ident(), &token.ident);
    diagnostics.report(
        &Code::TOKEN_AND_REPLY,
        ty,
        format!("the answer of `{name}` goes through `{token}`"),
        format!(
            "remove `-> {}`, and answer by `{token}.{answers}(…)`",
            source(ty)
        ),
    );
}

fn makes_one_future(method: &Method, diagnostics: &mut Diagnostics) {
    if let Some(token) = &method.signature.asyncness {
        let name = method.ident();
        diagnostics.report(
            &Code::ASYNC_FUTURE,
            token,
            format!("`{name}` is async and returns a future, which would be two"),
            "remove `async` if the actor is to go on while the future runs, or return what the future gives",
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
            "the future of `{}` may not borrow the actor, which goes on with the next message",
            method.ident()
        ),
        format!(
            "write `impl Future<Output = {output}> + Send + 'static`; `+ use<>` says it as well"
        ),
    );
}
