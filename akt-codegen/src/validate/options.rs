//! Validates the dispatch options in `#[handler(…)]`.

use crate::diagnostic::{Code, Diagnostics};
use crate::model::handlers::Handler;
use crate::validate::actor::is_a_duration;

pub(crate) fn dispatch_options(handler: &Handler, diagnostics: &mut Diagnostics) {
    states_are_different(handler, diagnostics);
    otherwise_has_an_in(handler, diagnostics);
    blocking_is_sync(handler, diagnostics);
    boxed_is_async(handler, diagnostics);
    timeout_is_a_duration(handler, diagnostics);
    inline_can_apply(handler, diagnostics);
}

fn inline_can_apply(handler: &Handler, diagnostics: &mut Diagnostics) {
    let options = &handler.dispatch_options;
    let (inline, other) = match (&options.inline, &options.blocking, &options.timeout) {
        (Some(inline), Some(_), _) => (inline, "blocking"),
        (Some(inline), None, Some(_)) => (inline, "timeout"),
        _ => return,
    };
    diagnostics.report(
        &Code::INLINE_CONFLICT,
        inline,
        format!(
            "`{}` cannot have both `inline` and `{other}`",
            handler.method.ident()
        ),
        "remove `inline`",
    );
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
                format!("duplicate state `{name}`"),
                "remove the duplicate",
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
            "restrict the handler with `in = Locked`, or remove `otherwise`",
        );
    }
}

pub(crate) fn otherwise_without_use(handler: &Handler) -> String {
    format!(
        "`otherwise` has no effect: `{}` is handled in every state",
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
        format!("`{ident}` cannot be `boxed` because it is not async"),
        "remove `boxed`",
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
        format!("async handler `{ident}` cannot be `blocking`"),
        format!("remove `async` if `{ident}` blocks its thread, or remove `blocking`"),
    );
}
