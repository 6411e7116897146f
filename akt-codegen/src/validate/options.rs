//! Rules on how the messages of a handler are treated.

use crate::diagnostic::{Code, Diagnostics};
use crate::model::handlers::Handler;
use crate::validate::actor::is_a_duration;

pub(crate) fn dispatch_options(handler: &Handler, diagnostics: &mut Diagnostics) {
    states_are_different(handler, diagnostics);
    otherwise_has_an_in(handler, diagnostics);
    blocking_is_sync(handler, diagnostics);
    boxed_is_async(handler, diagnostics);
    timeout_is_a_duration(handler, diagnostics);
}

fn states_are_different(handler: &Handler, diagnostics: &mut Diagnostics) {
    let Some(states) = &handler.dispatch_options.states else {
        return;
    };
    for (index, name) in states.iter().enumerate() {
        if states.iter().take(index).any(|earlier| earlier == name) {
            diagnostics.report(
                &Code::STATE_TWICE,
                name,
                format!("the state `{name}` is named twice"),
                "keep one of the two",
            );
        }
    }
}

fn otherwise_has_an_in(handler: &Handler, diagnostics: &mut Diagnostics) {
    let dispatch_options = &handler.dispatch_options;
    if let (None, Some(otherwise)) = (&dispatch_options.states, &dispatch_options.otherwise) {
        diagnostics.report(
            &Code::OTHERWISE_ALONE,
            &otherwise.key,
            otherwise_without_use(handler),
            "say in which states it is handled, `in = Locked`, or leave `otherwise` out",
        );
    }
}

pub(crate) fn otherwise_without_use(handler: &Handler) -> String {
    format!(
        "`otherwise` has no meaning here: `{}` is handled in every state",
        handler.method.ident()
    )
}

fn boxed_is_async(handler: &Handler, diagnostics: &mut Diagnostics) {
    let (Some(boxed), false) = (&handler.dispatch_options.boxed, handler.method.is_async()) else {
        return;
    };
    let ident = handler.method.ident();
    diagnostics.report(
        &Code::BOXED_SYNC,
        boxed,
        format!("`{ident}` is not async, so it has no future that could be `boxed`"),
        "leave `boxed` out",
    );
}

fn timeout_is_a_duration(handler: &Handler, diagnostics: &mut Diagnostics) {
    if let Some(timeout) = &handler.dispatch_options.timeout {
        is_a_duration("timeout = \"5s\"", timeout, diagnostics);
    }
}

fn blocking_is_sync(handler: &Handler, diagnostics: &mut Diagnostics) {
    let (Some(blocking), true) = (
        &handler.dispatch_options.blocking,
        handler.method.is_async(),
    ) else {
        return;
    };
    let ident = handler.method.ident();
    diagnostics.report(
        &Code::BLOCKING_ASYNC,
        blocking,
        format!("`{ident}` is async, so it cannot be `blocking`"),
        format!(
            "write `fn {ident}` without `async` if it blocks its thread, or leave `blocking` out"
        ),
    );
}
