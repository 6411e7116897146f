//! The tables of the API. A table describes its own columns, so the dashboard and the `akt` command
//! can show any of them.
//!
//! To add one, define a [`Table`] and list it in [`TABLES`].

mod counters;
#[cfg(feature = "datacenter")]
mod datacenters;
pub(super) mod dead_letters;
#[cfg(feature = "persistence")]
mod indexes;
pub(super) mod members;
#[cfg(feature = "persistence")]
mod projections;
pub(super) mod rankings;
#[cfg(feature = "persistence")]
mod stored;

use std::cmp::Ordering;
use std::sync::Arc;

use futures_core::future::BoxFuture;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::admin::error::{ApiError, ApiResult};
use crate::admin::peers::{self, Query};
use crate::admin::state::State;
use crate::base::limits;

pub(super) const TABLES: &[&Table] = &[
    &members::MEMBERS,
    &members::EVENTS,
    #[cfg(feature = "datacenter")]
    &datacenters::DATACENTERS,
    &counters::GRAINS,
    &counters::HANDLERS,
    &counters::KINDS,
    &rankings::MAILBOXES,
    &rankings::RESTARTS,
    &dead_letters::DEAD_LETTERS,
    #[cfg(feature = "persistence")]
    &projections::PROJECTIONS,
    #[cfg(feature = "persistence")]
    &indexes::INDEXES,
    #[cfg(feature = "persistence")]
    &stored::BACKLOG,
    #[cfg(feature = "persistence")]
    &stored::ATTENTION,
];

const DEFAULT_PAGE_ROWS: usize = 100;

#[derive(Serialize)]
pub(super) struct Table {
    name: &'static str,
    title: &'static str,
    description: &'static str,
    columns: &'static [Column],
    /// The key of the column that orders the rows by default.
    sort: &'static str,
    scope: Scope,
    #[serde(skip)]
    rows: for<'a> fn(&'a Arc<State>) -> BoxFuture<'a, ApiResult<Rows>>,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Scope {
    /// Each member contributes its rows, which get its `node` and `address`.
    EachMember,
    /// The node that serves the request produces all rows.
    Cluster,
}

#[derive(Serialize)]
pub(super) struct Column {
    key: &'static str,
    label: &'static str,
    format: Format,
}

const NODE: Column = Column::new("node", "Node", Format::Node);

impl Column {
    pub(super) const fn new(key: &'static str, label: &'static str, format: Format) -> Self {
        Self { key, label, format }
    }
}

/// How clients show a value. Any value can be `null`.
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Format {
    Text,
    /// A member's name.
    Node,
    /// An actor's or grain's path.
    Path,
    /// A word such as `up` or `down`.
    Status,
    Count,
    /// A number per second.
    Rate,
    Seconds,
    /// Milliseconds since the Unix epoch.
    Time,
}

/// JSON objects, and a remark on how they were obtained.
#[derive(Serialize, Deserialize)]
pub(super) struct Rows {
    rows: Vec<Value>,
    note: Option<String>,
}

impl Rows {
    fn ready<'a>(rows: Vec<Value>) -> BoxFuture<'a, ApiResult<Self>> {
        Box::pin(std::future::ready(Ok(Self { rows, note: None })))
    }
}

/// The query string of a table.
#[derive(Deserialize)]
pub(super) struct Paging {
    node: Option<String>,
    sort: Option<String>,
    cursor: Option<usize>,
    limit: Option<usize>,
}

pub(super) fn find(name: &str) -> ApiResult<&'static Table> {
    TABLES
        .iter()
        .copied()
        .find(|table| table.name == name)
        .ok_or_else(|| {
            let names: Vec<_> = TABLES.iter().map(|table| table.name).collect();
            ApiError::not_found(format!(
                "no table {name:?}; use one of {}",
                names.join(", ")
            ))
        })
}

pub(super) fn page_size(limit: Option<usize>) -> ApiResult<usize> {
    let max = limits::ADMIN_PAGE_ROWS;
    Some(limit.unwrap_or(DEFAULT_PAGE_ROWS))
        .filter(|limit| (1..=max).contains(limit))
        .ok_or_else(|| ApiError::invalid(format!("limit must be from 1 to {max}")))
}

impl Table {
    /// Returns the first `limit` of the rows that this node produces.
    pub(super) async fn read(
        &self,
        state: &Arc<State>,
        sort: Option<&str>,
        limit: usize,
    ) -> ApiResult<Rows> {
        let mut part = (self.rows)(state).await?;
        self.order(&mut part.rows, sort);
        part.rows.truncate(limit);
        Ok(part)
    }

    /// Sorts text in ascending order and numbers in descending order, with `null` last.
    fn order(&self, rows: &mut [Value], sort: Option<&str>) {
        let key = sort.unwrap_or(self.sort);
        rows.sort_by(|left, right| match (&left[key], &right[key]) {
            (Value::String(left), Value::String(right)) => left.cmp(right),
            (Value::String(_), _) => Ordering::Less,
            (_, Value::String(_)) => Ordering::Greater,
            (left, right) => {
                let number = |value: &Value| value.as_f64().unwrap_or(f64::NEG_INFINITY);
                number(right).total_cmp(&number(left))
            }
        });
    }

    pub(super) async fn page(&self, state: &Arc<State>, paging: Paging) -> ApiResult<Value> {
        let limit = page_size(paging.limit)?;
        let skip = paging.cursor.unwrap_or(0);
        let sort = paging.sort.as_deref();
        let end = skip.saturating_add(limit);
        if let Some(sort) =
            sort.filter(|sort| self.columns.iter().all(|column| column.key != *sort))
        {
            return Err(ApiError::invalid(format!(
                "{} has no column {sort:?}",
                self.name
            )));
        }
        let mut rows = Vec::new();
        let mut notes = Vec::new();
        let mut missing = Vec::new();
        match (&self.scope, &paging.node) {
            (Scope::Cluster, Some(_)) => {
                return Err(ApiError::invalid(format!(
                    "{} cannot be filtered by node",
                    self.name
                )));
            }
            (Scope::Cluster, None) => {
                let part = self.read(state, sort, usize::MAX).await?;
                notes.extend(part.note.map(|text| json!({ "text": text })));
                rows = part.rows;
            }
            (Scope::EachMember, node) => {
                let members = match node {
                    Some(node) => vec![peers::find(state, node)?],
                    None => peers::members(state)?,
                };
                // One more row shows whether there is another page.
                let name = self.name.into();
                let limit = end.saturating_add(1);
                let query = Query::Table {
                    name,
                    sort: paging.sort.clone(),
                    limit,
                };
                let results;
                (results, missing) = peers::gather(state, &members, &query).await;
                for (member, result) in results {
                    let part: Rows = serde_json::from_value(result).map_err(ApiError::internal)?;
                    rows.extend(
                        part.rows
                            .into_iter()
                            .map(|row| peers::of_member(member, row)),
                    );
                    notes.extend(
                        part.note
                            .map(|text| peers::of_member(member, json!({ "text": text }))),
                    );
                }
                self.order(&mut rows, sort);
            }
        }
        let next = (rows.len() > end).then(|| end.to_string());
        let rows: Vec<_> = rows.into_iter().skip(skip).take(limit).collect();
        Ok(json!({
            "columns": self.columns,
            "sort": sort.unwrap_or(self.sort),
            "rows": rows,
            "next": next,
            "notes": notes,
            "missing": missing,
        }))
    }
}
