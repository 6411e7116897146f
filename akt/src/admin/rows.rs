//! The columns, rows and page sizes of the API's listings.

use futures_core::future::BoxFuture;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::admin::error::{ApiError, ApiResult};
use crate::base::limits;

const DEFAULT_PAGE_ROWS: usize = 100;

pub(super) const NODE: Column = Column::new("node", "Node", Format::Node);

#[derive(Serialize)]
pub(super) struct Column {
    pub(super) key: &'static str,
    label: &'static str,
    format: Format,
}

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

/// The order of a table's rows.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Order {
    /// The key of a column, or `None` for the table's default.
    pub(super) column: Option<String>,
    pub(super) is_reversed: bool,
}

/// JSON objects, and a remark on how they were obtained.
#[derive(Serialize, Deserialize)]
pub(super) struct Rows {
    pub(super) rows: Vec<Value>,
    pub(super) note: Option<String>,
}

impl Rows {
    pub(super) fn ready<'a>(rows: Vec<Value>) -> BoxFuture<'a, ApiResult<Self>> {
        Box::pin(std::future::ready(Ok(Self { rows, note: None })))
    }
}

pub(super) fn page_size(limit: Option<usize>) -> ApiResult<usize> {
    let max = limits::ADMIN_PAGE_ROWS;
    Some(limit.unwrap_or(DEFAULT_PAGE_ROWS))
        .filter(|limit| (1..=max).contains(limit))
        .ok_or_else(|| ApiError::invalid(format!("limit must be from 1 to {max}")))
}
