//! Validates `#[actor]` and `#[grain]`.

use syn::ext::IdentExt;

use crate::diagnostic::{Code, Diagnostics};
use crate::model::actor::{Actor, Capacity, DurationLit, Kind, Passivation, States};
use crate::model::item::ItemKind;
use crate::model::name;
use crate::parse::actor::check_name;

pub(crate) fn actor(model: &Actor, diagnostics: &mut Diagnostics) {
    is_no_union(model, diagnostics);
    owns_its_state(model, diagnostics);
    check_name(model.name.as_ref(), diagnostics);
    capacity_is_valid(model, diagnostics);
    grain_has_a_key(model, diagnostics);
    idle_is_a_duration(model, diagnostics);
    if let Some(states) = &model.states {
        state_count_is_valid(states, diagnostics);
        states_are_variants(states, diagnostics);
    }
}

fn is_no_union(model: &Actor, diagnostics: &mut Diagnostics) {
    if let ItemKind::Union(span) = model.keyword {
        diagnostics.report_at(
            &Code::WRONG_ITEM,
            span,
            "a union cannot be an actor",
            format!("write `struct {}` or `enum {}`", model.ident, model.ident),
        );
    }
}

fn owns_its_state(model: &Actor, diagnostics: &mut Diagnostics) {
    for lifetime in model.generics.lifetimes() {
        diagnostics.report(
            &Code::ACTOR_LIFETIME,
            &lifetime.lifetime,
            format!("actor `{}` cannot have a lifetime parameter", model.ident),
            "use owned types: `String` for `&str`, `Arc<T>` for `&T`",
        );
    }
}

fn capacity_is_valid(model: &Actor, diagnostics: &mut Diagnostics) {
    let Some(Capacity::Number { literal, value }) = model.mailbox.capacity() else {
        return;
    };
    let message = match value {
        Some(0) => "mailbox capacity must be at least 1",
        Some(_) => return,
        None => "mailbox capacity is too large",
    };
    diagnostics.report(
        &Code::BAD_MAILBOX,
        literal,
        message,
        "write `mailbox = bounded(1024)` or `mailbox = unbounded`",
    );
}

fn grain_has_a_key(model: &Actor, diagnostics: &mut Diagnostics) {
    if let Kind::Grain {
        key_given: false, ..
    } = model.kind
    {
        diagnostics.report(
            &Code::NO_KEY,
            &model.ident,
            format!("grain `{}` has no key", model.ident),
            "specify the key type: `#[grain(key = u64)]`",
        );
    }
}

fn idle_is_a_duration(model: &Actor, diagnostics: &mut Diagnostics) {
    let (example, idle) = match &model.kind {
        Kind::Grain {
            idle: Some(idle), ..
        } => ("idle = \"5m\"", &**idle),
        Kind::Actor {
            passivation: Some(passivation),
            ..
        } => match &**passivation {
            Passivation::Idle(idle) => ("passivate = \"5m\"", idle),
            Passivation::Messages(_) => return,
        },
        Kind::Grain { .. } | Kind::Actor { .. } => return,
    };
    is_a_duration(example, idle, diagnostics);
}

/// Reports an invalid duration, with `example` as the suggested fix.
pub(crate) fn is_a_duration(example: &str, period: &DurationLit, diagnostics: &mut Diagnostics) {
    if period.millis.is_none() {
        diagnostics.report(
            &Code::BAD_DURATION,
            &period.text,
            format!("invalid duration `{}`", period.text.value()),
            format!("write a positive integer followed by `ms`, `s`, `m` or `h`: `{example}`"),
        );
    }
}

/// Sets of states are stored as 64-bit masks.
const STATES_MAX: usize = 64;

fn state_count_is_valid(states: &States, diagnostics: &mut Diagnostics) {
    let count = states.names.len();
    let (message, help) = if count < 2 {
        (
            "`states` requires at least two states".to_owned(),
            "write `states(Locked, Open)`, or remove `states`",
        )
    } else if count > STATES_MAX {
        (
            format!("too many states ({count}, limit {STATES_MAX})"),
            "use states only to enable handlers, and keep other data in fields",
        )
    } else {
        return;
    };
    diagnostics.report(&Code::STATE_COUNT, &states.key, message, help);
}

fn states_are_variants(states: &States, diagnostics: &mut Diagnostics) {
    for (index, name) in states.names.iter().enumerate() {
        if states
            .names
            .iter()
            .take(index)
            .any(|earlier| earlier == name)
        {
            diagnostics.report(
                &Code::STATE_TWICE,
                name,
                format!("duplicate state `{name}`"),
                "remove the duplicate",
            );
            continue;
        }
        let text = name.unraw().to_string();
        if text.contains('_') || !text.starts_with(char::is_uppercase) {
            let camel = camel(&text);
            diagnostics.report(
                &Code::STATE_NAME,
                name,
                format!(
                    "state `{name}` of `{}` must be UpperCamelCase",
                    states.ident
                ),
                format!("write `{camel}`"),
            );
        }
    }
}

/// `half_open` and `HALF_OPEN` → `HalfOpen`
fn camel(text: &str) -> String {
    let screams = !text.contains(char::is_lowercase);
    let snake = if screams {
        text.to_lowercase()
    } else {
        text.to_owned()
    };
    name::camel(&snake)
}

/// A query returns keys, which only grains have.
pub(crate) fn indexes_need_a_grain(model: &Actor, diagnostics: &mut Diagnostics) {
    if matches!(model.kind, Kind::Actor { .. })
        && let Some(durable) = &model.durable
        && let Some(index) = durable.indexes.first()
    {
        let text = "only a grain can have an index";
        let help = "use `#[grain(key = …, durable)]`, or remove `#[index]`";
        diagnostics.report(&Code::INVALID_INDEX, &index.ident, text, help);
    }
}

/// The default name would change with the package or the type, and leave the stored data behind.
pub(crate) fn durable_has_a_name(model: &Actor, diagnostics: &mut Diagnostics) {
    if model.durable.is_none() || model.name.is_some() {
        return;
    }
    let ident = model.ident.unraw();
    let package = std::env::var("CARGO_PKG_NAME").unwrap_or_else(|_| "package".to_owned());
    diagnostics.report(
        &Code::NO_STORED_NAME,
        &model.ident,
        format!("`{ident}` is durable, so it needs a `name` to store its data under"),
        format!(
            "add `name = \"{package}.{ident}\"`, which is the name of any data that it has now"
        ),
    );
}
