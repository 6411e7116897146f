//! The rule that everything with a stored name shares: code that would orphan, misread or repeat
//! stored data is refused, unless `accept_schema` has named that one thing.
//!
//! | Stored thing | Is compared with the store in |
//! |---|---|
//! | A kind or a saga, with its key, fields, calls and tasks | `persistence::data::schema` |
//! | A durable actor | [`actor_names`] and [`actor_fields`] |
//! | A projection or a part | `projection::identity` |
//! | The home of a grain | `grain::durable::rehomed` |
//!
//! A migrated field is not stored, so `grain::migration` compares it with the running nodes.

pub(super) mod actor_fields;
pub(super) mod actor_names;
pub(super) mod field_names;
pub(super) mod record;

use std::collections::BTreeSet;
use std::fmt::Display;

use parking_lot::Mutex;

use super::{StoreError, StoreErrorKind};
use crate::system::ActorSystem;

/// A system extension with the names that are not checked.
#[derive(Default)]
struct Accepted(Mutex<BTreeSet<String>>);

pub(crate) fn accept(system: &ActorSystem, name: String) {
    system.extension_or(Accepted::default).0.lock().insert(name);
}

pub(crate) fn is_accepted(system: &ActorSystem, name: &str) -> bool {
    let accepted = system.extension::<Accepted>();
    accepted.is_some_and(|accepted| accepted.0.lock().contains(name))
}

/// Refuses the thing with this `name`. `problem` includes the fix, and `exception` says when to accept
/// the change instead.
pub(crate) fn refusal(name: &str, problem: impl Display, exception: &str) -> StoreError {
    // A shell would take the brackets of a generic kind for redirections.
    let quote = if name.contains(['<', ' ']) { "'" } else { "" };
    let detail = format!("{problem} ({exception}, set AKT_ACCEPT_SCHEMA={quote}{name}{quote})");
    StoreError::new(StoreErrorKind::Config, detail)
}

/// Refuses a type that would misread the stored data of its kind.
pub(super) fn mismatch(kind: &str, problem: &str) -> StoreError {
    let problem = format!("`{kind}` does not match its stored data: {problem}");
    refusal(kind, problem, "to start anyway")
}

/// Says how the type that is named `kind` gets the data that is stored under the name `stored`.
pub(super) fn advice(kind: &str, stored: &str) -> String {
    if kind.contains('<') || stored.contains('<') {
        format!("to keep that data, give the type `exact_name = {stored:?}` in place of `name`")
    } else {
        format!("to keep that data, keep the name {stored:?}")
    }
}
