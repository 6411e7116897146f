//! The reads for operators, and the removal of empty entities.

use akt::persistence::StoreError;
use akt::persistence::store::{
    Activation, EntityId, InspectableStore, KindUsage, ListedEntity, Record, RecordId, StoreFuture,
};
use futures_util::TryStreamExt;
use futures_util::future::join_all;
use mongodb::ClientSession;
use mongodb::bson::{Document, doc};

use crate::backend::Backend;
use crate::error::read_error;
use crate::layout::{self, number};
use crate::needs::Needs;
use crate::query::Query;

/// How many entities of a page are examined at once.
const CONCURRENT_ENTITIES: usize = 16;

impl InspectableStore for Backend {
    fn usage(&self) -> StoreFuture<'_, Vec<KindUsage>> {
        Box::pin(async move {
            let cursor = self
                .data
                .aggregate(usage_pipeline())
                .await
                .map_err(read_error)?;
            let totals: Vec<Document> = cursor.try_collect().await.map_err(read_error)?;
            totals.iter().map(usage).collect()
        })
    }

    fn kinds(&self) -> StoreFuture<'_, Vec<String>> {
        Box::pin(async move {
            // `distinct` would include the documents that a range move has left behind.
            let mut kinds = Vec::new();
            let mut later = doc! { "$gte": "" };
            loop {
                let filter = doc! { "type": layout::ENTITY, "kind": later };
                let query = Query::new(layout::BY_KEY, filter)
                    .sort(doc! { "kind": 1 })
                    .fields(doc! { "kind": 1 })
                    .limit(1);
                let Some(first) = self.fetch(query).await?.pop() else {
                    return Ok(kinds);
                };
                let kind = layout::text(&first, "kind")?;
                later = doc! { "$gt": kind };
                kinds.push(kind.to_owned());
            }
        })
    }

    fn list<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<ListedEntity>> {
        Box::pin(async move {
            let documents = self.list_documents(kind, from, limit).await?;
            let mut page = Vec::new();
            for chunk in documents.chunks(CONCURRENT_ENTITIES) {
                let rows = join_all(chunk.iter().map(|document| self.listed(document)));
                for row in rows.await {
                    page.push(row?);
                }
            }
            Ok(page)
        })
    }

    fn read<'a>(&'a self, entity: &'a EntityId) -> StoreFuture<'a, Option<Activation>> {
        Box::pin(async move {
            let query = Query::ids(vec![layout::entity_id(entity)]);
            let found = self.fetch(query).await?;
            found.first().map(layout::activation).transpose()
        })
    }

    fn scheduled<'a>(&'a self, after: &'a RecordId, limit: usize) -> StoreFuture<'a, Vec<Record>> {
        // Two queries have exact index bounds, which a disjunction may not get.
        let key = hex::encode(&after.entity.key);
        let same_entity = doc! { "key": key.as_str(), "name": { "$gt": hex::encode(&after.name) } };
        let later_entities = doc! { "key": { "$gt": key } };
        Box::pin(async move {
            let mut found: Vec<Document> = Vec::new();
            for mut filter in [same_entity, later_entities] {
                filter.insert("kind", &*after.entity.kind);
                filter.insert("due", doc! { "$exists": true });
                let query = Query::new(layout::BY_NAME, filter)
                    .sort(doc! { "key": 1, "name": 1 })
                    .limit(limit - found.len());
                found.extend(self.fetch(query).await?);
            }
            found.iter().map(layout::record).collect()
        })
    }

    fn remove_rows<'a>(&'a self, kind: &'a str, rows: Vec<ListedEntity>) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            for chunk in rows.chunks(CONCURRENT_ENTITIES) {
                let removals = join_all(chunk.iter().map(|row| self.remove_row(kind, row)));
                removals.await.into_iter().collect::<Result<(), _>>()?;
            }
            Ok(())
        })
    }
}

impl Backend {
    async fn list_documents(
        &self,
        kind: &str,
        from: &[u8],
        limit: usize,
    ) -> Result<Vec<Document>, StoreError> {
        let fields = doc! {
            "kind": 1, "key": 1, "epoch": 1, "sequence": 1, "state_event": 1, "last_event": 1,
            "state_bytes": { "$binarySize": "$state" },
        };
        // Each node looks up its latest writes like this, and that should not involve every shard.
        if limit == 1 {
            let id = layout::entity_id(&EntityId::new(kind, from.to_vec()));
            let query = Query::ids(vec![id]).fields(fields.clone());
            let found = self.fetch(query).await?;
            if !found.is_empty() {
                return Ok(found);
            }
            Needs::AllShards.check(&self.routes())?;
        }
        let filter =
            doc! { "type": layout::ENTITY, "kind": kind, "key": { "$gte": hex::encode(from) } };
        let query = Query::new(layout::BY_KEY, filter).sort(doc! { "key": 1 });
        self.fetch(query.fields(fields).limit(limit)).await
    }

    async fn listed(&self, document: &Document) -> Result<ListedEntity, StoreError> {
        let entity = layout::entity(document)?;
        let mut ids = layout::starts_with(&layout::record_id(&entity, &[]));
        // Names that start with a zero byte do not count.
        ids.insert("$gte", layout::record_id(&entity, &[1]));
        let query = Query::new(layout::BY_ID, doc! { "_id": ids }).fields(doc! { "_id": 1 });
        let records = self.fetch(query.limit(1)).await?;
        Ok(ListedEntity {
            key: entity.key,
            epoch: number(document, "epoch")?,
            sequence: number(document, "sequence")?,
            state_bytes: layout::optional_number(document, "state_bytes")?,
            state_event: number(document, "state_event")?,
            last_event: number(document, "last_event")?,
            has_records: !records.is_empty(),
        })
    }

    /// Each entity has its own transaction, which then stays on one shard.
    async fn remove_row(&self, kind: &str, row: &ListedEntity) -> Result<(), StoreError> {
        let entity = EntityId::new(kind, row.key.clone());
        let mut transaction = self.transaction().await?;
        loop {
            let session = transaction.begin().await?;
            let result = Box::pin(self.remove_if_unused(session, &entity, row)).await;
            if transaction.finish(result).await?.is_some() {
                return Ok(());
            }
        }
    }

    async fn remove_if_unused(
        &self,
        session: &mut ClientSession,
        entity: &EntityId,
        row: &ListedEntity,
    ) -> Result<(), StoreError> {
        let filter = doc! {
            "_id": layout::starts_with(&layout::entity_prefix(entity)),
            "type": { "$ne": layout::VALUE },
        };
        let fields = doc! { "type": 1, "epoch": 1, "sequence": 1 };
        let query = Query::new(layout::BY_ID, filter).fields(fields).limit(2);
        let found = self.fetch_in(session, query).await?;
        // A second document is an event or a record.
        let [only] = found.as_slice() else {
            return Ok(());
        };
        if layout::text(only, "type")? != layout::ENTITY
            || number(only, "epoch")? != row.epoch
            || number(only, "sequence")? != row.sequence
        {
            return Ok(());
        }
        // An activation or a write since the snapshot conflicts with the first deletion.
        let values = doc! { "_id": layout::starts_with(&layout::value_id(entity, "")) };
        let changes = vec![
            self.delete_model(doc! { "_id": layout::entity_id(entity) }),
            self.delete_many_model(layout::BY_ID, values),
        ];
        self.apply_in(session, changes).await
    }
}

fn usage_pipeline() -> [Document; 3] {
    let count = |condition: Document| doc! { "$sum": { "$cond": [condition, 1, 0] } };
    let has_type = |name: &str| doc! { "$eq": ["$type", name] };
    // Only entities have these fields.
    let has_state = doc! { "$eq": [{ "$type": "$state" }, "binData"] };
    let has_events = doc! { "$gt": ["$last_event", "$state_event"] };
    let exists = doc! { "$or": [has_state, has_events] };
    let totals = doc! {
        "_id": "$kind",
        "entities": count(exists),
        "events": count(has_type(layout::EVENT)),
        "records": count(has_type(layout::RECORD)),
        "bytes": { "$sum": { "$binarySize": { "$ifNull": ["$state", "$data"] } } },
    };
    [
        doc! { "$match": { "type": { "$in": [layout::ENTITY, layout::EVENT, layout::RECORD] } } },
        doc! { "$group": totals },
        doc! { "$sort": { "_id": 1 } },
    ]
}

fn usage(totals: &Document) -> Result<KindUsage, StoreError> {
    Ok(KindUsage {
        kind: layout::text(totals, "_id")?.to_owned(),
        entities: number(totals, "entities")?,
        events: number(totals, "events")?,
        records: number(totals, "records")?,
        bytes: number(totals, "bytes")?,
    })
}
