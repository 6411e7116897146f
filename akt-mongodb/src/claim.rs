//! Claims due records.
//!
//! MongoDB has no `SKIP LOCKED`, so hosts that work off a backlog would all select its first page. A
//! host that has lost records to another therefore starts with a random range of slices.
//!
//! While a shard is down, a claim covers only the available documents.

use std::sync::atomic::Ordering;

use akt::persistence::StoreError;
use akt::persistence::store::{Claimed, SLICES};
use bytes::Bytes;
use mongodb::bson::{Document, doc};

use crate::backend::Backend;
use crate::error::{read_error, unavailable, write_error};
use crate::layout::{self, int};
use crate::query::Query;

/// The number of slices in such a range.
const RANGE_SLICES: u16 = 8;

/// Selects the IDs in a random range of slices.
pub(crate) fn random_range() -> Result<Document, StoreError> {
    let [random, ..] = getrandom::u32().map_err(unavailable)?.to_le_bytes();
    let first = u16::from(random) * RANGE_SLICES % SLICES;
    Ok(
        doc! { "$gte": layout::slice_prefix(first), "$lt": layout::slice_prefix(first + RANGE_SLICES) },
    )
}

impl Backend {
    pub(crate) async fn claim_due(
        &self,
        kind: &str,
        now: u64,
        until: u64,
        limit: usize,
    ) -> Result<Claimed, StoreError> {
        let mut keys = Vec::new();
        let next = self.next_wake_time(kind).await?;
        if limit == 0 || next.is_none_or(|next| next > now) {
            return Ok(Claimed { keys, next });
        }
        let due = doc! { "kind": kind, "wake": { "$exists": true, "$lte": int(now) } };
        let is_contended = &self.shared.is_claim_contended;
        if is_contended.load(Ordering::Relaxed) && !self.routes().has_outage() {
            let mut filter = due.clone();
            filter.insert("_id", random_range()?);
            let found = self.earliest(filter, limit).await?;
            keys = self.postpone(&found, until).await?;
        }
        if keys.len() < limit {
            let found = self.earliest(due, limit - keys.len()).await?;
            let won = self.postpone(&found, until).await?;
            is_contended.store(won.len() < found.len(), Ordering::Relaxed);
            keys.extend(won);
        }
        let next = self.next_wake_time(kind).await?;
        Ok(Claimed { keys, next })
    }

    /// Returns the records with the earliest wake times.
    async fn earliest(
        &self,
        mut filter: Document,
        limit: usize,
    ) -> Result<Vec<Document>, StoreError> {
        let query = |filter: Document| {
            let query = Query::new(layout::BY_WAKE, filter).sort(doc! { "wake": 1 });
            query.fields(doc! { "key": 1, "wake": 1 }).limit(limit)
        };
        let routes = self.routes();
        if !routes.has_outage() {
            return self.fetch(query(filter)).await;
        }
        filter.extend(routes.available());
        // A causal read would wait for each locked record that it passes.
        let start = self.client.start_session().causal_consistency(false);
        let mut session = start.await.map_err(read_error)?;
        let mut found = self.fetch_in(&mut session, query(filter)).await?;
        let id = |record: &Document| record.get_str("_id").unwrap_or("").to_owned();
        let ids = found.iter().map(id).collect();
        self.shared.monitor.test_locks(ids).await;
        let routes = self.routes();
        found.retain(|record| !routes.locked.contains(&id(record)));
        Ok(found)
    }

    async fn next_wake_time(&self, kind: &str) -> Result<Option<u64>, StoreError> {
        let filter = doc! { "kind": kind, "wake": { "$exists": true } };
        let found = self.earliest(filter, 1).await?;
        found
            .first()
            .map(|record| layout::number(record, "wake"))
            .transpose()
    }

    /// Sets the wake time of those records that are unchanged, and returns their entities' keys.
    async fn postpone(&self, records: &[Document], until: u64) -> Result<Vec<Bytes>, StoreError> {
        let mut keys = Vec::new();
        if records.is_empty() {
            return Ok(keys);
        }
        let mut changes = Vec::new();
        for record in records {
            let filter = doc! { "_id": layout::text(record, "_id")?, "wake": int(layout::number(record, "wake")?) };
            changes.push(self.update_model(filter, doc! { "$set": { "wake": int(until) } }));
        }
        let write = self
            .client
            .bulk_write(changes)
            .ordered(false)
            .verbose_results()
            .into_future();
        let results = self
            .unblock(write)
            .await
            .map_err(write_error)?
            .update_results;
        for (place, record) in records.iter().enumerate() {
            if results
                .get(&place)
                .is_some_and(|result| result.matched_count > 0)
            {
                keys.push(layout::hex_bytes(record, "key")?);
            }
        }
        Ok(keys)
    }
}
