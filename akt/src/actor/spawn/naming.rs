//! The names that a new actor takes: its own, among its siblings, and that of its type between nodes.
//!
//! Nodes know a type by its name alone. Two types of one name in one system would take each other's calls, so the second one does
//! not start. Another system of the same process may have its own type of that name, as tests do.

use std::any::{TypeId, type_name};

use crate::actor::cell::Base;
use crate::actor::cell::services::Services;
use crate::actor::error::SpawnError;
use crate::actor::path::ActorPath;
use crate::actor::protocol::facet;
use crate::actor::remoting::codec::{Remoting, WireProtocol};
use crate::actor::remoting::name::WireName;
use crate::actor::traits::Actor;

/// Two types of one system have the same name between nodes, which could not tell them apart.
///
/// The name of an actor, a grain or a protocol is `package.Type` unless its attribute says another one, so two types of one
/// package can have the same name although they stand in different modules.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{holder}` and `{newcomer}` are both `{name}` between nodes; give one of them a name of its own: `name = \"{}\"` in its attribute",
    suggested(newcomer)
)]
#[non_exhaustive]
pub struct WireNameTaken {
    /// The name between nodes.
    pub name: &'static str,
    /// The type that had it first, as the compiler writes it.
    pub holder: &'static str,
    /// The type that was refused.
    pub newcomer: &'static str,
}

/// `shop::billing::Worker` → `billing.Worker`
fn suggested(ty: &str) -> String {
    let path = ty.trim_start_matches("dyn ").split('<').next();
    let parts = path.unwrap_or_default().rsplit("::");
    // What a function or a closure is called is no name.
    let mut parts: Vec<&str> = parts
        .filter(|part| !part.starts_with('{'))
        .take(2)
        .collect();
    parts.reverse();
    parts.join(".")
}

/// A type that other nodes can call, as they know it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Declared {
    pub(crate) name: WireName,
    /// The type of its messages, which a stand-in has as well.
    pub(crate) messages: TypeId,
    /// As the compiler writes it.
    pub(crate) ty: &'static str,
}

/// All as which other nodes can call an actor: itself, and its protocols.
fn declared<A: Actor>() -> impl Iterator<Item = Declared> {
    let own = <A::Remoting as Remoting>::REMOTE.then(|| Declared {
        name: A::Protocol::name(),
        messages: TypeId::of::<A::Protocol>(),
        ty: type_name::<A>(),
    });
    own.into_iter().chain(facet::declared::<A::Protocol>())
}

/// Takes the names of an actor's type between nodes, for as long as the system is there.
pub(crate) fn declare<A: Actor>(services: &dyn Services) -> Result<(), Box<WireNameTaken>> {
    declared::<A>().try_for_each(|newcomer| {
        services.declare(newcomer).map_err(|holder| {
            Box::new(WireNameTaken {
                name: newcomer.name.text,
                holder,
                newcomer: newcomer.ty,
            })
        })
    })
}

/// Reserves a name under a parent.
pub(in crate::actor) fn reserve<A: Actor>(
    services: &dyn Services,
    parent: Option<&Base>,
    name: String,
    uid: u64,
) -> Result<ActorPath, SpawnError> {
    if !ActorPath::is_valid_name(&name) {
        return Err(SpawnError::NameInvalid(name));
    }
    declare::<A>(services)?;
    let path = match parent {
        Some(parent) => ActorPath::below(parent.path().as_str(), &name),
        None => ActorPath::below(ActorPath::USER, &name),
    };
    if services.reserve(&path, uid) {
        Ok(path)
    } else {
        Err(SpawnError::NameTaken(name))
    }
}

#[cfg(test)]
mod tests {
    use super::suggested;

    #[test]
    fn a_name_is_suggested_by_the_module() {
        for (ty, name) in [
            ("shop::billing::Worker", "billing.Worker"),
            ("shop::Shelf<shop::Item>", "shop.Shelf"),
            ("dyn shop::orders::Ledger", "orders.Ledger"),
            ("shop::tests::{{closure}}::Worker", "tests.Worker"),
        ] {
            assert_eq!(suggested(ty), name, "{ty}");
        }
    }
}
