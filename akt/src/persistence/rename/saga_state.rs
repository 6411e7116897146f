//! What a rename requires of a saga's stored state.
//!
//! A rename runs without a node, and also in a build without the feature `saga`, so it cannot ask the
//! saga layer. This module declares the contract instead, and a test of the saga's host checks each of
//! its states against it:
//!
//! - The host's field `state` is an enum. Whatever its variant is called, its first value is a journal
//!   for as long as the saga may run again.
//! - A journal has the [`JOURNAL_FIELDS`].
//! - Its field `separate_steps`, if present, counts the steps that are stored in records.

use crate::persistence::records::format;
use crate::wire::inspect::{Composite, scalar};

/// Every release stores these fields. Together, they tell a journal from a grain's own data.
const JOURNAL_FIELDS: [&str; 5] = ["started", "steps", "compensated", "attempts", "is_canceled"];

/// How much of a saga's journal is in its state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StoredJournal {
    Whole,
    /// Some steps are in records, so the state does not name every kind that the saga has called.
    Partial,
}

impl StoredJournal {
    /// Returns `None` unless `stored` is the state of a saga that has not ended.
    pub(crate) fn in_state(stored: &[u8]) -> Option<Self> {
        let host = Composite::parse(format::payload(stored).ok()?)?;
        let state = Composite::parse(host.field("state")?)?;
        let journal = Composite::parse(state.field("0")?)?;
        let has_field = |name: &&str| journal.field(name).is_some();
        if state.variant.is_none() || !JOURNAL_FIELDS.iter().all(has_field) {
            return None;
        }
        match journal.field("separate_steps").and_then(scalar) {
            Some(count) if count != "0" => Some(Self::Partial),
            _ => Some(Self::Whole),
        }
    }
}
