//! Deletes event histories that are too long for one transaction.
//!
//! A commit deletes the oldest events, and stores a *deletion* document that hides the others. Every
//! client polls for these documents, so the work continues after a crash.

use std::sync::Arc;
use std::time::Duration;

use akt::persistence::StoreError;
use akt::persistence::store::{EntityId, Event, PageLimit};
use mongodb::ClientSession;
use mongodb::bson::doc;
use tokio::time::{Instant, sleep_until};

use crate::backend::Backend;
use crate::layout::{self, deletion_id, event_id};
use crate::operation::spawn;
use crate::query::Query;

const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The most events in one transaction.
const PAGE_EVENTS: usize = 1024;

impl Backend {
    pub(crate) async fn undeleted_events(
        &self,
        entity: &EntityId,
        mut after: u64,
        limit: PageLimit,
    ) -> Result<Vec<Event>, StoreError> {
        loop {
            let deletions =
                doc! { "$gt": deletion_id(entity, after), "$lte": deletion_id(entity, u64::MAX) };
            let events =
                doc! { "$gt": event_id(entity, after), "$lte": event_id(entity, u64::MAX) };
            let filter =
                doc! { "$or": [{ "_id": deletions }, { "_id": events, "is_expired": false }] };
            let query = Query::new(layout::BY_ID, filter).sort(doc! { "_id": 1 });
            let found = self.fetch(query.page(limit)).await?;
            // Deletions sort before events.
            match found.first() {
                Some(first) if layout::text(first, "type")? == layout::DELETION => {
                    after = layout::number(first, "to")?;
                }
                _ => return found.iter().map(layout::event).collect(),
            }
        }
    }

    /// Starts a task that ends once it has the last clone of the store.
    pub(crate) fn spawn_deletions(&self) {
        let store = self.clone();
        spawn(async move {
            while Arc::strong_count(&store.shared) > 1 {
                if let Err(error) = Box::pin(store.finish_deletions()).await {
                    tracing::debug!(%error, "failed to delete events; retrying");
                }
                sleep_until(Instant::now() + POLL_INTERVAL).await;
            }
        });
    }

    async fn finish_deletions(&self) -> Result<(), StoreError> {
        let any = Query::new(layout::BY_DELETION, doc! { "type": layout::DELETION }).limit(1);
        while let Some(deletion) = self.fetch(any.clone()).await?.pop() {
            let id = layout::text(&deletion, "_id")?;
            let mut transaction = self.transaction().await?;
            loop {
                let result = self.delete_page(transaction.begin().await?, id).await;
                if transaction.finish(result).await?.is_some() {
                    break;
                }
            }
        }
        Ok(())
    }

    async fn delete_page(&self, session: &mut ClientSession, id: &str) -> Result<(), StoreError> {
        let query = Query::ids(vec![id.to_owned()]);
        let Some(deletion) = self.fetch_in(session, query).await?.pop() else {
            return Ok(());
        };
        let entity = layout::entity(&deletion)?;
        let after = layout::number(&deletion, "after")?;
        let to = layout::number(&deletion, "to")?;
        let offsets = self.read_by_all(session, &entity.kind, &[]).await?;
        let read = offsets
            .get(usize::from(entity.slice()))
            .copied()
            .unwrap_or(0);
        let filter =
            doc! { "_id": { "$gt": event_id(&entity, after), "$lte": event_id(&entity, to) } };
        let query = Query::new(layout::BY_ID, filter)
            .sort(doc! { "_id": 1 })
            .fields(doc! { "number": 1, "position": 1 });
        let events = self.fetch_in(session, query.limit(PAGE_EVENTS)).await?;
        let progress = match events.get(PAGE_EVENTS - 1) {
            Some(last) => self.put_model(layout::deletion_document(
                &entity,
                layout::number(last, "number")?,
                to,
            )),
            None => self.delete_model(doc! { "_id": id }),
        };
        let mut changes = vec![progress, self.guard_model(entity.slice()).await];
        for event in &events {
            let filter = doc! { "_id": layout::text(event, "_id")? };
            changes.push(if layout::number(event, "position")? <= read {
                self.delete_model(filter)
            } else {
                self.update_model(filter, doc! { "$set": { "is_expired": true } })
            });
        }
        self.apply_in(session, changes).await
    }
}
