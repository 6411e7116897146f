//! The route that lists the entries of a collection.

use axum::Json;
use serde::Deserialize;
use serde_json::json;

use super::read::{Params, Reply, page_rows};
use crate::admin::http::lookup::{cursor_bytes, find_entity};
use crate::admin::rows::{Column, Format};
use crate::admin::state::Shared;
use crate::persistence::data::EntryQuery;

#[derive(Deserialize)]
pub(super) struct CollectionQuery {
    kind: String,
    key: Option<String>,
    key_hex: Option<String>,
    field: String,
    #[serde(default)]
    reverse: bool,
    #[serde(default)]
    cursor: String,
    limit: Option<usize>,
}

pub(super) async fn list(state: Shared, query: Params<CollectionQuery>) -> Reply {
    let query = query?.0;
    let key_hex = query.key_hex.as_deref();
    let entity = find_entity(&state, &query.kind, query.key.as_deref(), key_hex)?;
    let wanted = EntryQuery {
        after: cursor_bytes(&query.cursor)?,
        is_reversed: query.reverse,
        count: page_rows(query.limit),
    };
    let collection = entity.collection(&query.field).await?;
    let page = entity.entry_page(&collection, wanted).await?;
    let rows = page.items.iter().map(|entry| {
        json!({
            "key": entry.key,
            "value": entry.value.as_ref().ok(),
            "error": entry.value.as_ref().err(),
        })
    });
    let key_label = if collection.types.is_log {
        "Position"
    } else {
        "Key"
    };
    let columns = [
        Column::new("key", key_label, Format::Text),
        Column::new("value", "Value", Format::Text),
        Column::new("error", "Error", Format::Text),
    ];
    Ok(Json(json!({
        "columns": columns,
        "rows": Vec::from_iter(rows),
        "next": page.next.map(hex::encode),
    })))
}
