//! The most recent dead letters of each node.

use super::table::{Scope, Table};
use crate::admin::rows::{Column, Format, NODE};

pub(super) const DEAD_LETTERS: Table = Table {
    name: "dead-letters",
    title: "Dead letters",
    description: "The latest messages that reached no handler. Repeats are counted in one row.",
    columns: &[
        Column::new("time", "Last seen", Format::Time),
        NODE,
        Column::new("path", "Recipient", Format::Path),
        Column::new("method", "Method", Format::Text),
        Column::new("reason", "Reason", Format::Text),
        Column::new("sender", "Sender", Format::Path),
        Column::new("count", "Count", Format::Count),
    ],
    sort: "time",
    scope: Scope::EachMember,
    rows: |state| Box::pin(async { Ok(state.dead_letters.rows()) }),
};
