//! Validates `#[on(…)]` hooks.

use syn::ext::IdentExt;
use syn::{ReturnType, Type};

use crate::diagnostic::{Code, Diagnostics};
use crate::model::handlers::{Handlers, Hook, HookEvent, Reply, Role};
use crate::parse::reply::reply;
use crate::syntax::peeled;
use crate::validate::argument::arguments;
use crate::validate::returns;
use crate::validate::signature::{MethodKind, signature};

/// Validates the hooks and returns whether each is valid.
pub(crate) fn hooks(model: &Handlers, diagnostics: &mut Diagnostics) -> Vec<bool> {
    let valid: Vec<bool> = model
        .hooks
        .iter()
        .map(|hook| {
            let before = diagnostics.count();
            signature(&hook.method, MethodKind::Hook, diagnostics);
            returns::hook(&hook.method, diagnostics);
            if hook.event != HookEvent::Call {
                arguments(&hook.method, diagnostics);
            }
            has_expected_arguments(hook, model, diagnostics);
            has_valid_return_type(hook, model, diagnostics);
            diagnostics.count() == before
        })
        .collect();
    one_per_event(model, diagnostics);
    transient_has_events(model, diagnostics);
    valid
}

fn has_expected_arguments(hook: &Hook, model: &Handlers, diagnostics: &mut Diagnostics) {
    let event = hook.event.name();
    let name = hook.method.ident();
    let sent: Vec<_> = hook.method.sent().collect();
    let states = states(model);
    let argument = match hook.event {
        HookEvent::Event => return applies_events(hook, model, diagnostics),
        HookEvent::Call => return decides_on_calls(hook, diagnostics),
        HookEvent::Terminated => Some((
            "a `Terminated`",
            "terminated: Terminated".to_owned(),
            String::new(),
        )),
        HookEvent::StateChange => Some((
            "the previous state",
            format!("before: {states}"),
            format!("; `#[actor(states(…))]` on the struct declares `{states}`"),
        )),
        HookEvent::Start
        | HookEvent::Started
        | HookEvent::Stop
        | HookEvent::Restart
        | HookEvent::Abort
        | HookEvent::Passivate => None,
    };
    match (argument, sent.as_slice()) {
        (None, []) | (Some(_), [_]) => {}
        (None, [extra, ..]) => diagnostics.report(
            &Code::HOOK_SIGNATURE,
            &extra.ty,
            format!("unexpected argument: `#[on({event})]` takes only an optional context"),
            format!("write `fn {name}(&mut self, ctx: &mut Ctx)`"),
        ),
        (Some((what, written, declared)), _) => diagnostics.report(
            &Code::HOOK_SIGNATURE,
            name,
            format!("`#[on({event})]` must take {what} and an optional context"),
            format!("write `fn {name}(&mut self, {written}, ctx: &mut Ctx)`{declared}"),
        ),
    }
    for borrowed in sent.iter().filter(|sent| sent.borrow.is_some()) {
        let message = "a hook can borrow only the actor and its context";
        let help = "take the argument by value";
        diagnostics.report(&Code::BORROWED_ARGUMENT, &borrowed.ty, message, help);
    }
}

/// Returns the name of the state enum: `DoorState` for `Door`.
fn states(model: &Handlers) -> String {
    let name = match peeled(&model.self_ty) {
        Type::Path(path) => path.path.segments.last().map(|last| last.ident.unraw()),
        _ => None,
    };
    name.map_or_else(|| "State".to_owned(), |name| format!("{name}State"))
}

fn has_valid_return_type(hook: &Hook, model: &Handlers, diagnostics: &mut Diagnostics) {
    let ReturnType::Type(_, ty) = &hook.method.signature.output else {
        return;
    };
    if hook.event == HookEvent::Call {
        return;
    }
    let may_fail = !matches!(hook.event, HookEvent::Terminated | HookEvent::Event);
    let fits = match reply(&hook.method.signature.output, &model.self_ty) {
        Reply::Nothing => true,
        Reply::Sides { .. } | Reply::Alias(_) => may_fail,
        Reply::Plain(_) => false,
    };
    if fits {
        return;
    }
    let (message, help) = if may_fail {
        (
            "invalid return type for a hook",
            "return nothing, or `Result<(), StartError>`",
        )
    } else if hook.event == HookEvent::Event {
        (
            "`#[on(event)]` cannot return a value",
            "return nothing; validate in the handler, before it emits the event",
        )
    } else {
        (
            "`#[on(terminated)]` cannot return a value",
            "return nothing; handle the error in the body",
        )
    };
    diagnostics.report(&Code::HOOK_SIGNATURE, ty, message, help);
}

fn one_per_event(model: &Handlers, diagnostics: &mut Diagnostics) {
    for (index, hook) in model.hooks.iter().enumerate() {
        let conditional = !hook.method.forwarded.conditions.is_empty();
        let earlier = model.hooks.iter().take(index).find(|earlier| {
            earlier.event == hook.event
                && (!conditional || earlier.method.forwarded.conditions.is_empty())
        });
        if let Some(earlier) = earlier {
            diagnostics.report(
                &Code::HOOK_TWICE,
                &hook.attribute,
                format!(
                    "duplicate `{}` hook, already defined by `{}`",
                    hook.event.name(),
                    earlier.method.ident()
                ),
                format!("keep one, and call `{}` from it", hook.method.ident()),
            );
        }
    }
}

/// Checks that `hook` can be replayed, and that no handler changes the state without an event.
fn applies_events(hook: &Hook, model: &Handlers, diagnostics: &mut Diagnostics) {
    let method = &hook.method;
    let name = hook.method.ident();
    let takes_event =
        method.parameters.len() == 1 && method.sent().any(|sent| sent.borrow.is_none());
    if method.is_async() || !method.is_mutable() || !takes_event {
        diagnostics.report(
            &Code::HOOK_SIGNATURE,
            name,
            "`#[on(event)]` must be synchronous and take only `&mut self` and the event",
            format!("write `fn {name}(&mut self, event: MyEvent)`"),
        );
    }
    for handler in model.handlers.iter().filter(|handler| {
        handler.method.is_mutable() && handler.dispatch_options.transient.is_none()
    }) {
        let before = diagnostics.count();
        diagnostics.report(
            &Code::EVENT_HANDLER_MUTATES,
            &handler.method.signature.receiver(),
            "a handler of an event-sourced actor cannot take `&mut self`",
            format!("take `&self`, call `ctx.emit(event)`, and change the state in `{name}`; to change only `#[transient]` fields, write `#[handler(transient)]`"),
        );
        diagnostics.only_if(before, &handler.method.forwarded.conditions);
    }
}

/// Checks that the call hook only reads. It runs outside a durable actor's steps.
fn decides_on_calls(hook: &Hook, diagnostics: &mut Diagnostics) {
    let method = &hook.method;
    let name = method.ident();
    let is_shared = |ty: &Type| matches!(peeled(ty), Type::Reference(reference) if reference.mutability.is_none());
    let mut parameters = method.parameters.iter();
    let only_reads = parameters.all(|parameter| {
        is_shared(&parameter.ty) && matches!(parameter.role, Role::Sent | Role::Context)
    });
    let has_verdict = matches!(&method.signature.output, ReturnType::Type(_, ty)
        if matches!(peeled(ty), Type::Path(path) if path.path.segments.last().is_some_and(|last| last.ident == "bool")));
    let is_valid = only_reads && has_verdict && method.sent().count() == 1;
    if !is_valid || method.is_async() || method.is_mutable() {
        diagnostics.report(
            &Code::HOOK_SIGNATURE,
            name,
            "`#[on(call)]` must be synchronous, take `&self`, a `&CallInfo` and an optional `&Ctx`, and return `bool`",
            format!("write `fn {name}(&self, call: &CallInfo) -> bool`"),
        );
    }
}

fn transient_has_events(model: &Handlers, diagnostics: &mut Diagnostics) {
    if model
        .hooks
        .iter()
        .any(|hook| hook.event == HookEvent::Event)
    {
        return;
    }
    for handler in &model.handlers {
        if let Some(transient) = &handler.dispatch_options.transient {
            diagnostics.report(
                &Code::EVENTS_INCOMPLETE,
                transient,
                "`transient` applies only to an actor with an `#[on(event)]` hook",
                "remove it; a `&mut self` handler that changes no stored field causes no write",
            );
        }
    }
}
