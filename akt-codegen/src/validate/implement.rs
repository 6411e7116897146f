//! Rules on the handlers of an actor that names protocols. That their types agree is found by rustc, which knows them.

use crate::diagnostic::{Code, Diagnostics, nearest, source};
use crate::model::contract::Implementation;
use crate::model::handlers::{BorrowKind, Handler, Parameter};
use crate::parse::attributes::if_none;
use crate::validate::signature::with_receiver;

pub(crate) fn implementation(model: &Implementation, diagnostics: &mut Diagnostics) {
    for declared in &model.contract.methods.handlers {
        is_there(model, declared, diagnostics);
        for handler in model.handlers_of(declared) {
            let before = diagnostics.count();
            takes_the_same(model, declared, handler, diagnostics);
            is_public(model, handler, diagnostics);
            is_not_local(model, handler, diagnostics);
            diagnostics.only_if(before, &handler.method.forwarded.conditions);
        }
    }
    diagnostics.only_if(0, &model.handlers.forwarded.conditions);
}

fn is_there(model: &Implementation, declared: &Handler, diagnostics: &mut Diagnostics) {
    let handlers = model.handlers_of(declared);
    let Some(missing) = if_none(handlers.map(|handler| &handler.method.forwarded.conditions))
    else {
        return;
    };
    let before = diagnostics.count();
    let (name, protocol) = (&declared.name, source(&model.path));
    let actor = source(&model.handlers.self_ty);
    let message = format!("`{actor}` has no handler `{name}`, which `{protocol}` declares");
    let written = written(declared);
    match meant(model, name) {
        Some(misspelled) => {
            let misspelled = misspelled.method.ident();
            let help = format!(
                "rename `{misspelled}` to `{name}`; if it is another handler, write `#[handler] pub {written}` beside it"
            );
            diagnostics.report(&Code::HANDLER_MISSING, misspelled, message, help);
        }
        None => {
            let help = format!("write `#[handler] pub {written}`");
            diagnostics.report(&Code::HANDLER_MISSING, &model.path, message, help);
        }
    }
    if model.handlers_of(declared).next().is_some() {
        diagnostics.only_if(before, &missing);
    }
}

/// The handler that is probably meant to be this method of the protocol: its name is close, and no other method's.
fn meant<'a>(model: &'a Implementation, name: &str) -> Option<&'a Handler> {
    let declared = &model.contract.methods.handlers;
    let is_free = |handler: &&Handler| !declared.iter().any(|it| it.name == handler.name);
    let free = || model.handlers.handlers.iter().filter(is_free);
    let names: Vec<&str> = free().map(|handler| handler.name.as_str()).collect();
    let nearest = nearest(name, &names)?;
    free().find(|handler| handler.name == nearest)
}

fn takes_the_same(
    model: &Implementation,
    declared: &Handler,
    handler: &Handler,
    diagnostics: &mut Diagnostics,
) {
    let (wanted, taken) = (
        declared.method.sent().count(),
        handler.method.sent().count(),
    );
    if wanted == taken {
        return borrows_the_same(model, declared, handler, diagnostics);
    }
    let (name, protocol) = (&declared.name, source(&model.path));
    diagnostics.report(
        &Code::HANDLER_DIFFERS,
        handler.method.ident(),
        format!(
            "handler `{name}` takes {}, but `{protocol}` declares it with {}",
            arguments(taken),
            arguments(wanted)
        ),
        format!("write `{}`", written(declared)),
    );
}

/// What is borrowed has another type on its way, which rustc would name.
fn borrows_the_same(
    model: &Implementation,
    declared: &Handler,
    handler: &Handler,
    diagnostics: &mut Diagnostics,
) {
    for (wanted, taken) in declared.method.sent().zip(handler.method.sent()) {
        if !borrows_match(wanted, taken) {
            let (declares, takes) = (source(&wanted.ty), source(&taken.ty));
            let (name, protocol) = (&taken.ident, source(&model.path));
            diagnostics.report(
                &Code::HANDLER_DIFFERS,
                &taken.ty,
                format!("`{name}` is `{takes}`, but `{protocol}` declares `{declares}`"),
                format!("write `{name}: {declares}`"),
            );
        }
    }
}

/// Whether both borrow the same, or both own what they take. Of other types rustc knows whether they are the same.
pub(crate) fn borrows_match(wanted: &Parameter, taken: &Parameter) -> bool {
    match (wanted.borrow, taken.borrow) {
        (None, None) | (Some(BorrowKind::Archived), Some(BorrowKind::Archived)) => true,
        (Some(BorrowKind::Raw), Some(BorrowKind::Raw)) => source(&wanted.ty) == source(&taken.ty),
        _ => false,
    }
}

fn arguments(count: usize) -> String {
    match count {
        0 => "no argument".to_owned(),
        1 => "one argument".to_owned(),
        count => format!("{count} arguments"),
    }
}

fn is_public(model: &Implementation, handler: &Handler, diagnostics: &mut Diagnostics) {
    if handler.public {
        return;
    }
    let ident = handler.method.ident();
    let protocol = source(&model.path);
    diagnostics.report(
        &Code::HANDLER_HIDDEN,
        ident,
        format!("handler `{ident}` is private, but `{protocol}` lets others call it"),
        "write `pub` in front of it",
    );
}

/// Whoever has a reference of a remote protocol can call from any node.
fn is_not_local(model: &Implementation, handler: &Handler, diagnostics: &mut Diagnostics) {
    let (true, Some(local)) = (model.contract.remote, &handler.wire.local) else {
        return;
    };
    let (ident, protocol) = (handler.method.ident(), source(&model.path));
    diagnostics.report(
        &Code::HANDLER_HIDDEN,
        local,
        format!("handler `{ident}` is `local`, but `{protocol}` lets other nodes call it"),
        format!("leave `local` out, or take `{ident}` out of the protocol"),
    );
}

/// The handler that the protocol asks for, as the user would write it.
fn written(declared: &Handler) -> String {
    with_receiver(&declared.method.signature, "&mut self")
}
