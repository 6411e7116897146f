//! A table's description, and the sorting and paging of its rows.

use std::cmp::Ordering;
use std::sync::Arc;

use futures_core::future::BoxFuture;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::admin::error::{ApiError, ApiResult};
use crate::admin::peers;
use crate::admin::query::Query;
use crate::admin::rows::{Column, Order, Rows, page_size};
use crate::admin::state::State;

#[derive(Serialize)]
pub(in crate::admin) struct Table {
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    pub(super) description: &'static str,
    pub(super) columns: &'static [Column],
    /// The key of the column that orders the rows by default.
    pub(super) sort: &'static str,
    pub(super) scope: Scope,
    #[serde(skip)]
    pub(super) rows: for<'a> fn(&'a Arc<State>) -> BoxFuture<'a, ApiResult<Rows>>,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Scope {
    /// Each member contributes its rows, which get its `node` and `address`.
    EachMember,
    /// The node that serves the request produces all rows.
    Cluster,
}

/// The query string of a table.
#[derive(Deserialize)]
pub(in crate::admin) struct Paging {
    node: Option<String>,
    sort: Option<String>,
    #[serde(default)]
    reverse: bool,
    cursor: Option<usize>,
    limit: Option<usize>,
}

impl Table {
    /// Returns the first `limit` of the rows that this node produces.
    pub(in crate::admin) async fn read(
        &self,
        state: &Arc<State>,
        order: &Order,
        limit: usize,
    ) -> ApiResult<Rows> {
        let mut part = (self.rows)(state).await?;
        self.sort_rows(&mut part.rows, order);
        part.rows.truncate(limit);
        Ok(part)
    }

    /// Sorts text in ascending order and numbers in descending order, unless the order is reversed.
    /// `null` is always last.
    fn sort_rows(&self, rows: &mut [Value], order: &Order) {
        let key = order.column.as_deref().unwrap_or(self.sort);
        rows.sort_by(|left, right| {
            let left = &left[key];
            let right = &right[key];
            let by_value = if order.is_reversed {
                compare(right, left)
            } else {
                compare(left, right)
            };
            left.is_null().cmp(&right.is_null()).then(by_value)
        });
    }

    pub(in crate::admin) async fn page(
        &self,
        state: &Arc<State>,
        paging: Paging,
    ) -> ApiResult<Value> {
        let limit = page_size(paging.limit)?;
        let skip = paging.cursor.unwrap_or(0);
        let sort = paging.sort.as_deref();
        let order = Order {
            column: paging.sort.clone(),
            is_reversed: paging.reverse,
        };
        let end = skip.saturating_add(limit);
        if let Some(sort) =
            sort.filter(|sort| self.columns.iter().all(|column| column.key != *sort))
        {
            let problem = format!("{} has no column {sort:?}", self.name);
            return Err(ApiError::invalid(problem));
        }
        let mut rows = Vec::new();
        let mut notes = Vec::new();
        let mut missing = Vec::new();
        match (&self.scope, &paging.node) {
            (Scope::Cluster, Some(_)) => {
                let problem = format!("{} cannot be filtered by node", self.name);
                return Err(ApiError::invalid(problem));
            }
            (Scope::Cluster, None) => {
                let part = self.read(state, &order, usize::MAX).await?;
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
                    order: order.clone(),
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
                self.sort_rows(&mut rows, &order);
            }
        }
        let next = (rows.len() > end).then(|| end.to_string());
        let rows: Vec<_> = rows.into_iter().skip(skip).take(limit).collect();
        Ok(json!({
            "columns": self.columns,
            "sort": sort.unwrap_or(self.sort),
            "reverse": order.is_reversed,
            "rows": rows,
            "next": next,
            "notes": notes,
            "missing": missing,
        }))
    }
}

fn compare(left: &Value, right: &Value) -> Ordering {
    match (left, right) {
        (Value::String(left), Value::String(right)) => left.cmp(right),
        (Value::String(_), _) => Ordering::Less,
        (_, Value::String(_)) => Ordering::Greater,
        (left, right) => {
            let number = |value: &Value| value.as_f64().unwrap_or(f64::NEG_INFINITY);
            number(right).total_cmp(&number(left))
        }
    }
}
