//! Finds the stored kinds that differ from a kind only in their type arguments.
//!
//! The name of a generic kind includes those arguments, even one that only a transient field uses. So
//! replacing `Account<Smtp>` with `Account<Queue>` makes a new, empty kind.

use super::StoreError;
use super::journal::bounded;
use super::store::InspectableStore;

fn without_arguments(kind: &str) -> &str {
    kind.split_once('<').map_or(kind, |(name, _)| name)
}

/// Returns the other instantiations of `kind` that have rows in the store. A kind without type
/// arguments counts as one, because a type can gain or lose its parameters.
pub(super) async fn others(
    store: &dyn InspectableStore,
    kind: &str,
) -> Result<Vec<String>, StoreError> {
    let mut kinds = bounded(store.kinds()).await?;
    kinds.retain(|other| other != kind && without_arguments(other) == without_arguments(kind));
    Ok(kinds)
}

/// Says how a type gets the data that is stored under the name `stored`.
pub(super) fn advice(stored: &str) -> String {
    format!("to keep that data, give the type `exact_name = {stored:?}` in place of `name`")
}
