//! Validates the remoting options of handlers and protocol methods.

use proc_macro2::TokenStream;
use quote::ToTokens;
use syn::LitStr;

use crate::diagnostic::{Code, Diagnostics};
use crate::model::handlers::{ARGUMENTS, Handler};
use crate::parse::actor::is_not_empty;

/// Validates a protocol method.
pub(crate) fn declared(method: &Handler, earlier: &[Handler], diagnostics: &mut Diagnostics) {
    names_are_not_empty(method, diagnostics);
    if method.is_remote() {
        wire_names_are_unique(method, earlier, diagnostics);
        has_few_arguments(method, diagnostics);
    } else {
        has_no_remote_options(method, "the protocol is not `remote`", diagnostics);
    }
}

pub(crate) fn wire(handler: &Handler, earlier: &[Handler], diagnostics: &mut Diagnostics) {
    names_are_not_empty(handler, diagnostics);
    has_one_identity(handler, diagnostics);
    if handler.is_remote() {
        wire_names_are_unique(handler, earlier, diagnostics);
    } else {
        let why = if handler.public {
            "it is `local`"
        } else {
            "it is private"
        };
        has_no_remote_options(handler, why, diagnostics);
    }
}

fn names_are_not_empty(handler: &Handler, diagnostics: &mut Diagnostics) {
    if let Some(name) = &handler.wire.name {
        let help = "omit `name` to use the method's name, or write `name = \"deposit\"`";
        is_not_empty(name, help, diagnostics);
    }
    for alias in &handler.wire.aliases {
        let help = "give the method's previous name, as in `alias = \"add\"`, or remove `alias`";
        is_not_empty(alias, help, diagnostics);
    }
}

fn has_one_identity(handler: &Handler, diagnostics: &mut Diagnostics) {
    if let (Some(name), Some(_)) = (&handler.wire.name, &handler.wire.id) {
        diagnostics.report(
            &Code::TWO_IDENTITIES,
            name,
            "`name` and `id` cannot be used together",
            "remove one of them; use `alias` for additional names",
        );
    }
}

/// A wire name or ID of a handler, with the tokens that declare it.
struct WireKey {
    by: By,
    span: TokenStream,
}

#[derive(PartialEq)]
enum By {
    Name(String),
    Id(u32),
}

fn called(handler: &Handler) -> Vec<WireKey> {
    let wire = &handler.wire;
    let by_name = |name: &LitStr| WireKey {
        by: By::Name(name.value()),
        span: name.to_token_stream(),
    };
    let own = match (&wire.name, &wire.id) {
        (_, Some((key, id))) => WireKey {
            by: By::Id(*id),
            span: key.to_token_stream(),
        },
        (Some(name), None) => by_name(name),
        (None, None) => WireKey {
            by: By::Name(handler.name.clone()),
            span: handler.method.ident().to_token_stream(),
        },
    };
    let aliases = wire.aliases.iter().map(by_name);
    [own].into_iter().chain(aliases).collect()
}

fn wire_names_are_unique(handler: &Handler, earlier: &[Handler], diagnostics: &mut Diagnostics) {
    let conditional = !handler.method.forwarded.conditions.is_empty();
    let others = earlier.iter().filter(|other| {
        other.is_remote() && (!conditional || other.method.forwarded.conditions.is_empty())
    });
    for other in others {
        // Duplicate method names are reported separately.
        if other.variant == handler.variant {
            continue;
        }
        let known = called(other);
        let twice = called(handler)
            .into_iter()
            .find(|called| known.iter().any(|known| known.by == called.by));
        if let Some(WireKey { by, span }) = twice {
            let first = other.method.ident();
            let second = handler.method.ident();
            let (what, help) = match by {
                By::Name(name) => (format!("have the same wire name `{name}`"), "name"),
                By::Id(id) => (format!("have the same wire ID {id}"), "id"),
            };
            diagnostics.report(
                &Code::DUPLICATE_WIRE_NAME,
                &span,
                format!("`{first}` and `{second}` {what}"),
                format!("give one of them a different `{help}`"),
            );
        }
    }
}

/// Limits the arguments of a protocol method. Handlers are checked by a trait bound, because
/// `#[handlers]` cannot see whether the actor is remote.
fn has_few_arguments(method: &Handler, diagnostics: &mut Diagnostics) {
    if let Some(beyond) = method.excess_argument() {
        diagnostics.report(
            &Code::MANY_ARGUMENTS,
            &beyond.written,
            format!(
                "remote method `{}` has more than {ARGUMENTS} arguments",
                method.method.ident()
            ),
            "group related arguments in a `#[message]` struct",
        );
    }
}

fn has_no_remote_options(handler: &Handler, why: &str, diagnostics: &mut Diagnostics) {
    let ident = handler.method.ident();
    if let Some(span) = &handler.wire.remote_option {
        diagnostics.report(
            &Code::NOT_REMOTE,
            span,
            format!("remoting option has no effect on `{ident}` because {why}"),
            "remove the option, or make the method remotely callable",
        );
        return;
    }
    let mut attributes = handler.method.sent().flat_map(|sent| &sent.attributes);
    let remote_option = attributes.find_map(|attribute| {
        let name = attribute.path().get_ident()?;
        (name == "default" || name == "rename_from").then_some((attribute, name))
    });
    if let Some((attribute, name)) = remote_option {
        diagnostics.report(
            &Code::NOT_REMOTE,
            attribute,
            format!("`#[{name}]` has no effect on `{ident}` because {why}"),
            format!("remove `#[{name}]`; it applies only to remote calls from older nodes"),
        );
    }
}
