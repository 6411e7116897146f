//! An API's routes as a client sees them. The table and the declarations are both written from these.

use super::names::{Scope, pascal_case};
use crate::http::Api;
use crate::http::operation::{Kind, Operation, Output};
use crate::http::versions::Versions;
use crate::wire::json::Shape;

/// The members of `BaseClient` in the runtime.
const CLIENT_METHODS: [&str; 2] = ["close", "post"];

pub(super) struct ClientKind<'a> {
    pub(super) name: &'a str,
    /// Its name in JavaScript.
    pub(super) property: String,
    pub(super) key: &'a Shape,
    pub(super) has_compound_key: bool,
    pub(super) routes: Vec<Route<'a>>,
}

pub(super) struct Route<'a> {
    pub(super) method: &'a str,
    /// Its name in JavaScript.
    pub(super) property: String,
    pub(super) docs: &'a str,
    pub(super) versions: Option<&'a Versions>,
    pub(super) mode: Mode<'a>,
}

#[derive(Clone, Copy)]
pub(super) enum Mode<'a> {
    Call(&'a Operation),
    View(&'a Operation),
    Stream(&'a Operation),
    Broadcast(&'a Shape),
}

pub(super) fn kinds(api: &Api) -> Vec<ClientKind<'_>> {
    let mut scope = Scope::default();
    for method in CLIENT_METHODS {
        scope.reserve(method);
    }
    let kinds = api.kinds.values().map(|kind| ClientKind {
        name: kind.name,
        property: scope.reserve(kind.name),
        key: &kind.key,
        has_compound_key: kind.has_compound_key,
        routes: routes(kind),
    });
    kinds.collect()
}

fn routes(kind: &Kind) -> Vec<Route<'_>> {
    let mut scope = Scope::default();
    let mut routes = Vec::new();
    for (method, operation) in &kind.operations {
        let mode = if matches!(operation.output, Output::Stream { .. }) {
            Mode::Stream(operation)
        } else if kind.views.contains_key(method) {
            Mode::View(operation)
        } else {
            Mode::Call(operation)
        };
        routes.push(Route {
            method,
            property: scope.reserve(&property(method)),
            docs: operation.docs,
            versions: kind.versions.get(method),
            mode,
        });
    }
    for (method, broadcast) in &kind.broadcasts {
        routes.push(Route {
            method,
            property: scope.reserve(&property(method)),
            docs: "Receives the values that the grain broadcasts from now on.",
            versions: kind.versions.get(method),
            mode: Mode::Broadcast(&broadcast.item),
        });
    }
    routes
}

/// Handlers keep their names, which are in snake case and so differ from the derived ones.
fn property(method: &str) -> String {
    match method.split_once('/') {
        Some(("signals", name)) => format!("signal{}", pascal_case(name)),
        Some(("broadcasts", name)) => format!("on{}", pascal_case(name)),
        _ => method.to_owned(),
    }
}
