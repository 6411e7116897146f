//! Validates `#[handler(http)]`. rustc checks the types that the macro cannot see into.

use proc_macro2::TokenStream;
use syn::{GenericArgument, PathArguments, Type};

use crate::diagnostic::{Code, Diagnostics};
use crate::model::handlers::{Handler, Reply};
use crate::syntax::peeled;

pub(crate) fn http(handler: &Handler, diagnostics: &mut Diagnostics) {
    let Some(options) = &handler.wire.http else {
        return;
    };
    for sent in handler.method.sent() {
        if stream_item(&sent.sent_ty).is_some() {
            diagnostics.report(
                &Code::NOT_HTTP,
                &sent.ty,
                "an HTTP request cannot contain a stream",
                "take a `Vec`, or remove `http`",
            );
        }
    }
    if let Some(watch) = &options.watch
        && (handler.method.is_mutable() || streamed(handler).is_some())
    {
        diagnostics.report(
            &Code::BAD_VALUE,
            watch,
            format!("`{}` cannot be watched", handler.name),
            "take `&self` and return a single value, or remove `watch`",
        );
    }
    let Some(get) = &options.get else {
        return;
    };
    // Another site can make a browser send a `GET` with the user's cookies.
    let (taken, shared) = match handler.method.mutable_context() {
        _ if handler.method.is_mutable() => ("&mut self", "&self"),
        Some(_) => ("&mut Ctx", "&Ctx"),
        None => return,
    };
    diagnostics.report(
        &Code::BAD_VALUE,
        get,
        format!(
            "`{}` takes `{taken}`, so it cannot be a `GET`",
            handler.name
        ),
        format!("write `http`, or take `{shared}`"),
    );
}

/// Returns `T` if the handler replies with a `Streaming<T>`.
pub(crate) fn streamed(handler: &Handler) -> Option<Type> {
    match &handler.reply {
        Reply::Plain(ty) | Reply::Sides { ok: ty, .. } => stream_item(ty),
        Reply::Alias(result) => {
            let (_, ok) = first_argument(&syn::parse2(result.clone()).ok()?)?;
            item_of(&ok)
        }
        Reply::Nothing => None,
    }
}

fn stream_item(ty: &TokenStream) -> Option<Type> {
    item_of(&syn::parse2(ty.clone()).ok()?)
}

fn item_of(ty: &Type) -> Option<Type> {
    let (name, item) = first_argument(ty)?;
    (name == "Streaming").then_some(item)
}

/// Splits `path::Name<T, …>` into `Name` and `T`.
fn first_argument(ty: &Type) -> Option<(String, Type)> {
    let Type::Path(path) = peeled(ty) else {
        return None;
    };
    let last = path.path.segments.last()?;
    let PathArguments::AngleBracketed(arguments) = &last.arguments else {
        return None;
    };
    match arguments.args.first()? {
        GenericArgument::Type(first) => Some((last.ident.to_string(), first.clone())),
        _ => None,
    }
}
