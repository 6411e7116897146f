//! The tables of the busiest grains, the deepest mailboxes and the most restarts.

use super::table::{Scope, Table};
use crate::admin::rows::{Column, Format, NODE};

const ACTOR: Column = Column::new("path", "Actor", Format::Path);
const KIND: Column = Column::new("kind", "Kind", Format::Text);

pub(super) const BUSIEST: Table = Table {
    name: "busiest",
    title: "Busiest grains",
    description: "The grains that handle the most messages, counted over half a second.",
    columns: &[
        Column::new("path", "Grain", Format::Path),
        KIND,
        NODE,
        Column::new("rate", "Messages/s", Format::Rate),
        Column::new("mailbox", "Mailbox", Format::Count),
    ],
    sort: "rate",
    scope: Scope::EachMember,
    rows: |state| Box::pin(state.rankings.traffic(&state.system)),
};

pub(super) const MAILBOXES: Table = Table {
    name: "mailboxes",
    title: "Deepest mailboxes",
    description: "The actors with the most waiting messages.",
    columns: &[
        ACTOR,
        KIND,
        NODE,
        Column::new("mailbox", "Mailbox", Format::Count),
        Column::new("processed", "Messages", Format::Count),
    ],
    sort: "mailbox",
    scope: Scope::EachMember,
    rows: |state| Box::pin(state.rankings.queues(&state.system, |scan| &scan.mailboxes)),
};

pub(super) const RESTARTS: Table = Table {
    name: "restarts",
    title: "Restarts",
    description: "The live actors that have restarted most often, and the grains that have failed lately.",
    columns: &[
        ACTOR,
        KIND,
        NODE,
        Column::new("restarts", "Restarts", Format::Count),
        Column::new("failures", "Failures", Format::Count),
    ],
    sort: "restarts",
    scope: Scope::EachMember,
    rows: |state| Box::pin(state.rankings.queues(&state.system, |scan| &scan.restarts)),
};
