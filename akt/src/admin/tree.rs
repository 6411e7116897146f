//! Pages of the actor tree.
//!
//! Actors are read in small batches, so no lock is held for long. An actor's ID is its position and
//! incarnation at the top level, followed by the incarnation of each descendant, joined by dots.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::actor::{ActorPath, AnyRef};
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::rows::{Column, Format, page_size};
use crate::base::time;
use crate::system::ActorSystem;

/// The actors read per lock acquisition.
const BATCH: usize = 256;

/// How long a page may search before it returns what it has found.
const SEARCH_TIME: Duration = Duration::from_millis(20);

pub(super) const COLUMNS: &[Column] = &[
    Column::new("path", "Actor", Format::Path),
    Column::new("kind", "Kind", Format::Text),
    Column::new("state", "State", Format::Text),
    Column::new("mailbox", "Mailbox", Format::Count),
    Column::new("stashed", "Stashed", Format::Count),
    Column::new("processed", "Messages", Format::Count),
    Column::new("restarts", "Restarts", Format::Count),
    Column::new("children", "Children", Format::Count),
];

/// A request for the top-level actors of a node, or for the children of one actor.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Browse {
    pub(super) node: Option<String>,
    parent: Option<String>,
    /// Selects grain activations, or all other actors.
    grains: Option<bool>,
    /// A substring of the path.
    search: Option<String>,
    cursor: Option<u64>,
    limit: Option<usize>,
}

impl Browse {
    pub(super) fn page(&self, system: &ActorSystem) -> ApiResult<Value> {
        let limit = page_size(self.limit)?;
        let began = time::cpu_now();
        let parent = self
            .parent
            .as_deref()
            .map(|id| resolve(system, id))
            .transpose()?;
        let mut rows = Vec::new();
        let mut next = Some(self.cursor.unwrap_or(0));
        'page: while let Some(from) = next {
            let actors;
            (actors, next) = batch(system, parent.as_ref(), from);
            for (position, actor) in actors.iter().filter(|(_, actor)| self.selects(actor)) {
                if rows.len() == limit {
                    next = Some(*position);
                    break 'page;
                }
                let above = self.parent.clone().unwrap_or_else(|| position.to_string());
                let mut row = describe(actor);
                if let Some(fields) = row.as_object_mut() {
                    fields.insert("id".into(), format!("{above}.{}", actor.uid()).into());
                }
                rows.push(row);
            }
            if time::cpu_since(began) > SEARCH_TIME {
                break;
            }
        }
        Ok(json!({ "rows": rows, "next": next.map(|next| next.to_string()) }))
    }

    fn selects(&self, actor: &AnyRef) -> bool {
        let is_grain = actor.base().owner().is_some();
        self.grains.is_none_or(|wanted| wanted == is_grain)
            && self
                .search
                .as_ref()
                .is_none_or(|text| path(actor).as_str().contains(text.as_str()))
    }
}

/// Returns a batch of actors with their positions, and the position of the next batch.
fn batch(
    system: &ActorSystem,
    parent: Option<&AnyRef>,
    from: u64,
) -> (Vec<(u64, AnyRef)>, Option<u64>) {
    let Some(parent) = parent else {
        return system.roots_from(from, BATCH);
    };
    let children = parent.base().children_from(from, BATCH);
    let next = children.get(BATCH - 1).map(|last| last.uid() + 1);
    (
        children
            .into_iter()
            .map(|child| (child.uid(), child))
            .collect(),
        next,
    )
}

fn resolve(system: &ActorSystem, id: &str) -> ApiResult<AnyRef> {
    let numbers: Result<Vec<u64>, _> = id.split('.').map(str::parse).collect();
    let Ok([position, top, below @ ..]) = numbers.as_deref() else {
        return Err(ApiError::invalid("parent must be the id of a row"));
    };
    let root = system
        .roots_from(*position, 1)
        .0
        .pop()
        .map(|(_, actor)| actor);
    let mut found = root.filter(|actor| actor.uid() == *top);
    for uid in below {
        let child = found.and_then(|parent| parent.base().children_from(*uid, 1).pop());
        found = child.filter(|actor| actor.uid() == *uid);
    }
    found.ok_or_else(|| ApiError::not_found("the actor has stopped"))
}

/// An activation is shown under its grain's path, which contains the key.
fn path(actor: &AnyRef) -> ActorPath {
    actor
        .base()
        .owner()
        .map_or_else(|| actor.path(), |owner| owner.path())
}

pub(super) fn describe(actor: &AnyRef) -> Value {
    let stats = actor.stats();
    json!({
        "path": path(actor).as_str(),
        "kind": actor.type_name(),
        "is_grain": actor.base().owner().is_some(),
        "state": if stats.suspended { "suspended" } else { stats.state },
        "mailbox": stats.mailbox,
        "stashed": stats.stashed,
        "processed": stats.processed,
        "restarts": stats.restarts,
        "failures": stats.failures,
        "children": stats.children,
    })
}
