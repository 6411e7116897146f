//! Reservation of actor names and wire names.
//!
//! Nodes identify a type only by its wire name. Two types with the same name in one system would
//! receive each other's calls, so the second fails to start. Separate systems in one process, as in
//! tests, are independent.

use std::any::TypeId;

use crate::actor::cell::services::Services;
use crate::actor::cell::{Base, CellVTable};
use crate::actor::error::SpawnError;
use crate::actor::path::ActorPath;
use crate::actor::remoting::name::WireName;

/// Two types in one system have the same wire name.
///
/// The default wire name of an actor, grain or protocol is `package.Type`, so types in different
/// modules of one package can conflict.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{holder}` and `{newcomer}` have the same wire name `{name}`; rename one with `name = \
     \"{}\"` in its attribute",
    suggested(newcomer)
)]
#[non_exhaustive]
pub struct WireNameTaken {
    /// The wire name.
    pub name: &'static str,
    /// The type that registered the name first.
    pub holder: &'static str,
    /// The conflicting type, which was rejected.
    pub newcomer: &'static str,
}

/// `shop::billing::Worker` → `billing.Worker`
fn suggested(ty: &str) -> String {
    let path = ty.trim_start_matches("dyn ").split('<').next();
    let parts = path.unwrap_or_default().rsplit("::");
    // Skip compiler-generated segments such as `{{closure}}`.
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
    /// The message type, which a test double shares.
    pub(crate) messages: TypeId,
    /// The Rust type name.
    pub(crate) ty: &'static str,
}

/// Returns the actor's remote interfaces: its own and its protocols.
fn declared(vtable: &CellVTable) -> impl Iterator<Item = Declared> {
    let own = vtable.remote.then(|| Declared {
        name: (vtable.name)(),
        messages: (vtable.protocol)(),
        ty: (vtable.type_name)(),
    });
    let protocols = vtable.facets.map(|facets| facets.declared());
    own.into_iter().chain(protocols.into_iter().flatten())
}

/// Registers the actor's wire names for the lifetime of the system.
pub(crate) fn declare(
    vtable: &CellVTable,
    services: &dyn Services,
) -> Result<(), Box<WireNameTaken>> {
    declared(vtable).try_for_each(|newcomer| {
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
pub(in crate::actor) fn reserve(
    vtable: &CellVTable,
    services: &dyn Services,
    parent: Option<&Base>,
    name: String,
    uid: u64,
) -> Result<ActorPath, SpawnError> {
    if !ActorPath::is_valid_name(&name) {
        return Err(SpawnError::NameInvalid(name));
    }
    declare(vtable, services)?;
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
