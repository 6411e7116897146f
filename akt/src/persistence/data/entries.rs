//! Shows the entries of a collection as JSON, a page at a time.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt, TryStreamExt};
use serde_json::Value;

use super::collections::{StoredCollection, encoded_key};
use super::json::to_json;
use super::{DataError, DataStream, Page, StoredEntity, paged, read};
use crate::base::limits::STORE_PAGE;
use crate::persistence::store::{Record, RecordRange};
use crate::wire::json::Converter;

/// An entry of a durable map or log.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct EntryView {
    /// Its key or position as `Debug` formats it, or in hexadecimal if it is of another type.
    pub key: String,
    /// Its value, or why that is malformed. A value that does not fit its type is shown as it is stored.
    pub value: Result<Value, String>,
}

/// Selects a page of entries.
pub(crate) struct EntryQuery {
    /// The encoded key of the last entry of the previous page, or empty.
    pub(crate) after: Bytes,
    pub(crate) is_reversed: bool,
    pub(crate) count: usize,
}

impl StoredEntity {
    /// Returns the entries of the durable map or log in `field`, in the order of their keys.
    ///
    /// The stream fails if there is no such collection, if it is marked `#[redact]`, or if the grain
    /// cannot be loaded.
    pub fn entries(&self, field: &str) -> DataStream<EntryView> {
        let entity = self.clone();
        let field = field.to_owned();
        let pages = async move {
            let collection = Arc::new(entity.collection(&field).await?);
            Ok::<_, DataError>(paged(Bytes::new(), move |after| {
                let entity = entity.clone();
                let collection = Arc::clone(&collection);
                let query = EntryQuery {
                    after,
                    is_reversed: false,
                    count: STORE_PAGE,
                };
                async move { entity.entry_page(&collection, query).await }
            }))
        };
        stream::once(pages).try_flatten().boxed()
    }

    /// Returns fewer entries than requested if they are large.
    pub(crate) async fn entry_page(
        &self,
        collection: &StoredCollection,
        query: EntryQuery,
    ) -> Result<Page<EntryView, Bytes>, DataError> {
        let name = collection.name;
        // Hiding only the values would reveal the keys.
        if collection.is_redacted {
            return Err(DataError::Invalid(format!("`{name}` is redacted")));
        }
        let Some(prefix) = &collection.prefix else {
            if collection.len > 0 {
                let detail =
                    format!("`{name}` cannot be listed until the grain next writes its state");
                return Err(DataError::Invalid(detail));
            }
            return Ok(Page {
                items: Vec::new(),
                next: None,
            });
        };
        let mut range = RecordRange::with_prefix(self.id.clone(), prefix);
        range.is_reversed = query.is_reversed;
        range.limit.count = query.count;
        if !query.after.is_empty() {
            range.skip_through(&[&**prefix, &*query.after].concat());
        }
        let store = self.kind.store().await?;
        let page = read(store.range(range)).await?;
        let last = page.records.last().filter(|_| page.is_cut);
        let next = last.map(|last| Bytes::copy_from_slice(encoded_key(last)));
        let show = async { Ok(views(collection, &page.records)) };
        let items = self.kind.run_user_code(show).await?;
        Ok(Page { items, next })
    }
}

fn views(collection: &StoredCollection, entries: &[Record]) -> Vec<EntryView> {
    let converter = Converter::of(collection.types.value_type);
    let view = |entry: &Record| {
        // The entry may be older than a `#[redact]` on one of its fields.
        let current = (collection.types.reencode)(&entry.data);
        let key = (collection.types.key_text)(encoded_key(entry));
        EntryView {
            key: key.unwrap_or_else(|| hex::encode(encoded_key(entry))),
            value: to_json(&converter, current.as_ref().unwrap_or(&entry.data)),
        }
    };
    entries.iter().map(view).collect()
}
