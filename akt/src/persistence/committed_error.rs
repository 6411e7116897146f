//! Reports a handler that changes the state and then returns `Err`, if the change is committed or if
//! undoing it needs a new instance of the actor.

use std::num::NonZeroU32;

use bytes::Bytes;

use super::format;
use crate::actor::{AnyRef, StoredState};

/// A hash of the stored fields between two steps, which saves a copy before each handler. A collision
/// only delays the warning.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
pub(super) struct StateHash(Option<NonZeroU32>);

impl StateHash {
    pub(super) const UNKNOWN: Self = Self(None);

    pub(super) fn of(encoded: Option<&Bytes>) -> Self {
        Self(encoded.map(|state| {
            let [a, b, c, d, ..] = xxhash_rust::xxh3::xxh3_64(state).to_le_bytes();
            NonZeroU32::MIN.saturating_add(u32::from_le_bytes([a, b, c, d]))
        }))
    }

    /// This encodes the fields, which runs user code.
    pub(super) fn of_fields(fields: &dyn StoredState) -> Self {
        Self::of(format::encode_state(fields).ok().as_ref())
    }

    pub(super) fn differs_from(self, fields: &dyn StoredState) -> bool {
        self != Self::UNKNOWN && self != Self::of_fields(fields)
    }
}

pub(super) fn report(actor: &AnyRef, method: &str) {
    let handler = format!("{}::{method}", actor.type_name());
    let services = actor.base().services();
    if services.is_first_warning("committed error", &handler) {
        tracing::warn!(
            handler,
            "a handler changed the state and returned `Err`, which does not undo the change; validate \
             first, select `Defaults::V2` or `durable(discard_on_error)`, or mark it \
             `#[handler(commit_on_error)]`"
        );
    }
}

pub(super) fn report_rebuild(actor: &AnyRef) {
    let kind = actor.type_name();
    let services = actor.base().services();
    if services.is_first_warning("rebuild after error", kind) {
        tracing::warn!(
            kind,
            "a handler made changes and returned `Err`, so its actor is rebuilt to undo them, which stops \
             its children; validate first, or add an `#[on(abort)]` hook that repairs the transient fields"
        );
    }
}
