//! Validates an actor's handlers against its protocols. Type equality is left to rustc.

use crate::diagnostic::{Code, Diagnostics, nearest, source};
use crate::model::contract::{Implementation, arguments_for, matched_name};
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
    let name = &declared.name;
    let protocol = source(&model.path);
    let actor = source(&model.handlers.self_ty);
    let message = format!("`{actor}` is missing handler `{name}`, required by `{protocol}`");
    let written = written(declared);
    match meant(model, name) {
        Some(misspelled) => {
            let misspelled = misspelled.method.ident();
            let help =
                format!("rename `{misspelled}` to `{name}`, or add `#[handler] pub {written}`");
            diagnostics.report(&Code::HANDLER_MISSING, misspelled, message, help);
        }
        None => {
            let help = format!("add `#[handler] pub {written}`");
            diagnostics.report(&Code::HANDLER_MISSING, &model.path, message, help);
        }
    }
    if model.handlers_of(declared).next().is_some() {
        diagnostics.only_if(before, &missing);
    }
}

/// Finds a likely misspelling of `name` among the handlers that match no protocol method.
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
    let wanted = declared.method.sent().count();
    let taken = handler.method.sent().count();
    if wanted == taken {
        names_are_not_crossed(model, declared, handler, diagnostics);
        return borrows_the_same(model, declared, handler, diagnostics);
    }
    let name = &declared.name;
    let protocol = source(&model.path);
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

/// Reports an argument that would get the value of another one than the protocol's of its name.
fn names_are_not_crossed(
    model: &Implementation,
    declared: &Handler,
    handler: &Handler,
    diagnostics: &mut Diagnostics,
) {
    let wanted: Vec<String> = declared.method.sent().map(matched_name).collect();
    for (wanted_here, taken) in wanted.iter().zip(arguments_for(declared, handler)) {
        let name = matched_name(taken);
        if name != *wanted_here && !name.is_empty() && wanted.contains(&name) {
            let protocol = source(&model.path);
            diagnostics.report(
                &Code::HANDLER_DIFFERS,
                &taken.written,
                format!("`{name}` would get the value that `{protocol}` calls `{wanted_here}`"),
                format!("write `{}`", written(declared)),
            );
        }
    }
}

/// Reports mismatched borrows, for which rustc's error would name internal wrapper types.
fn borrows_the_same(
    model: &Implementation,
    declared: &Handler,
    handler: &Handler,
    diagnostics: &mut Diagnostics,
) {
    for (wanted, taken) in declared.method.sent().zip(arguments_for(declared, handler)) {
        if !borrows_match(wanted, taken) {
            let declares = source(&wanted.ty);
            let takes = source(&taken.ty);
            let name = &taken.ident;
            let protocol = source(&model.path);
            diagnostics.report(
                &Code::HANDLER_DIFFERS,
                &taken.ty,
                format!("`{name}` is `{takes}`, but `{protocol}` declares `{declares}`"),
                format!("write `{name}: {declares}`"),
            );
        }
    }
}

/// Returns `true` if both arguments are owned, or both are borrowed in the same way.
pub(crate) fn borrows_match(wanted: &Parameter, taken: &Parameter) -> bool {
    match (wanted.borrow, taken.borrow) {
        (None, None) | (Some(BorrowKind::Archived), Some(BorrowKind::Archived)) => true,
        (Some(BorrowKind::Raw), Some(BorrowKind::Raw)) => source(&wanted.ty) == source(&taken.ty),
        _ => false,
    }
}

fn arguments(count: usize) -> String {
    match count {
        0 => "no arguments".to_owned(),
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
        format!("handler `{ident}` must be public to implement `{protocol}`"),
        "add `pub`",
    );
}

/// Checks that a handler for a remote protocol is not `local`.
fn is_not_local(model: &Implementation, handler: &Handler, diagnostics: &mut Diagnostics) {
    let (true, Some(local)) = (model.contract.remote, &handler.wire.local) else {
        return;
    };
    let ident = handler.method.ident();
    let protocol = source(&model.path);
    diagnostics.report(
        &Code::HANDLER_HIDDEN,
        local,
        format!("handler `{ident}` cannot be `local` because `{protocol}` is remote"),
        format!("remove `local`, or remove `{ident}` from the protocol"),
    );
}

/// Formats the handler signature that a protocol method requires.
fn written(declared: &Handler) -> String {
    with_receiver(&declared.method.signature, "&mut self")
}
