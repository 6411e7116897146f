//! The offsets of projections, and the retention of the events that they have not read.
//!
//! A transaction that deletes events reads the offsets after taking its snapshot, and writes a
//! [guard](crate::guards). So once [`Backend::wait_for_writers`] has returned, no deletion can
//! commit that has missed an earlier creation or rewind.

use std::collections::BTreeMap;

use akt::persistence::StoreError;
use akt::persistence::StoreErrorKind::OutcomeUnknown;
use akt::persistence::store::STORE_TIMEOUT;
use akt::persistence::store::{
    ERASURE_RECORD, EntityHistory, History, Positions, ProjectionChange, ProjectionStore,
    ProjectionWrite, SLICES, SaveOutcome, Statement, StoreFeature, StoreFuture, StoredProjection,
    Value,
};
use futures_util::TryStreamExt;
use mongodb::bson::oid::ObjectId;
use mongodb::bson::{Document, doc};
use mongodb::error::Error;
use mongodb::options::Hint;
use mongodb::{ClientSession, Collection};

use crate::backend::Backend;
use crate::error::{DUPLICATE_KEY, code, corrupt, read_error, write_error};
use crate::guards::Round;
use crate::layout::{self, binary, int};
use crate::query::{Documents, QUERY_IDS, Query, current, run_concurrently};

/// The creations and rewinds of a kind's projections, and the first round that followed them.
pub(crate) struct Starts {
    /// The name and the `start` of each projection.
    projections: Vec<Document>,
    round: Round,
}

fn no_sql() -> StoreError {
    StoreError::unsupported(StoreFeature::Sql)
}

pub(crate) fn projection(document: &Document) -> Result<StoredProjection, StoreError> {
    let stored = document
        .get_array("offsets")
        .map_err(|_| corrupt("offsets"))?;
    let offsets: Vec<_> = stored
        .iter()
        .filter_map(|offset| offset.as_i64().map(i64::cast_unsigned))
        .collect();
    Ok(StoredProjection {
        name: layout::text(document, "_id")?.to_owned(),
        kind: layout::text(document, "kind")?.to_owned(),
        version: layout::number(document, "version")?,
        data: layout::bytes(document, "data")?,
        offsets: offsets.try_into().map_err(|_| corrupt("offsets"))?,
    })
}

fn any_expired(kind: &str) -> Query {
    let filter = doc! { "is_expired": true, "kind": kind };
    Query::new(layout::BY_EXPIRED, filter)
        .fields(doc! { "kind": 1, "key": 1 })
        .limit(1)
}

impl Backend {
    fn projection_collection(&self) -> Collection<Document> {
        self.database.collection(layout::PROJECTIONS)
    }

    pub(crate) async fn find_projections(
        &self,
        filter: Document,
    ) -> Result<Vec<StoredProjection>, StoreError> {
        let collection = self.projection_collection();
        let cursor = collection
            .find(filter)
            .sort(doc! { "_id": 1 })
            .await
            .map_err(read_error)?;
        let found: Vec<Document> = cursor.try_collect().await.map_err(read_error)?;
        found.iter().map(projection).collect()
    }

    /// Returns the position up to which all projections of `kind` but the `ignored` ones have read each slice.
    pub(crate) async fn read_by_all(
        &self,
        transaction: &mut ClientSession,
        kind: &str,
        ignored: &[String],
    ) -> Result<Positions, StoreError> {
        let filter = doc! { "kind": kind };
        let readers = self
            .find_since_snapshot(transaction, layout::PROJECTIONS, filter)
            .await?;
        let mut lowest = [u64::MAX; SLICES as usize];
        for reader in readers {
            let reader = projection(&reader)?;
            if ignored.contains(&reader.name) {
                continue;
            }
            for (lowest, offset) in lowest.iter_mut().zip(reader.offsets) {
                *lowest = offset.min(*lowest);
            }
        }
        Ok(lowest)
    }

    /// Returns once no deletion can commit that has missed an earlier creation or rewind for `kind`.
    async fn wait_for_deletions(&self, kind: &str) -> Result<(), StoreError> {
        let collection = self.projection_collection();
        // An outdated result would select a round from before the last change.
        let find = collection
            .find(doc! { "kind": kind })
            .read_concern(current())
            .max_time(STORE_TIMEOUT)
            .projection(doc! { "start": 1 })
            .sort(doc! { "_id": 1 });
        let cursor = find.await.map_err(read_error)?;
        let projections = cursor.try_collect().await.map_err(read_error)?;
        self.wait_for_round(self.round_after(kind, projections))
            .await
    }

    fn round_after(&self, kind: &str, projections: Vec<Document>) -> Round {
        let mut known = self.shared.starts.lock();
        if let Some(starts) = known.get(kind)
            && starts.projections == projections
        {
            return starts.round;
        }
        let round = self.shared.rounds.next();
        known.insert(kind.to_owned(), Starts { projections, round });
        round
    }

    async fn purge_in(
        &self,
        session: &mut ClientSession,
        kind: &str,
        ignored: &[String],
        limit: usize,
    ) -> Result<usize, StoreError> {
        let Some(first) = self.fetch_in(session, any_expired(kind)).await?.pop() else {
            return Ok(0);
        };
        let mut clauses = Vec::new();
        for (slice, read) in (0..SLICES).zip(self.read_by_all(session, kind, ignored).await?) {
            let position = doc! { "$lte": int(read) };
            clauses.push(doc! { "is_expired": true, "kind": kind, "slice": int(slice), "position": position });
        }
        let query =
            Query::new(layout::BY_EXPIRED, doc! { "$or": clauses }).fields(doc! { "_id": 1 });
        let found = self.fetch_in(session, query.limit(limit)).await?;
        let count = found.len();
        if count > 0 {
            let mut changes = vec![self.guard_model(layout::entity(&first)?.slice()).await];
            changes.extend(found.into_iter().map(|id| self.delete_model(id)));
            self.apply_in(session, changes).await?;
        }
        Ok(count)
    }

    /// Returns `false` on a conflict. A projection is one document, so this needs no transaction.
    async fn change_projection(&self, write: ProjectionWrite) -> Result<bool, Error> {
        let collection = self.projection_collection();
        let mut expected =
            doc! { "_id": write.name, "kind": write.kind, "version": int(write.version) };
        let mut fields = Document::new();
        match write.change {
            ProjectionChange::Create { data, offsets } => {
                expected.insert("start", ObjectId::new());
                expected.insert("data", binary(&data));
                expected.insert("offsets", offsets.map(int).to_vec());
                return match collection.insert_one(expected).await {
                    Err(error) if code(&error) == Some(DUPLICATE_KEY) => Ok(false),
                    result => result.map(|_| true),
                };
            }
            ProjectionChange::Delete => {
                return Ok(collection.delete_one(expected).await?.deleted_count > 0);
            }
            ProjectionChange::Update { data, rewinds } => {
                fields.insert("version", int(write.version + 1));
                fields.insert("data", binary(&data));
                if rewinds {
                    fields.insert("start", ObjectId::new());
                    fields.insert("offsets", vec![0_i64; usize::from(SLICES)]);
                }
            }
            ProjectionChange::Advance(ranges) => {
                for range in ranges {
                    let path = format!("offsets.{}", range.slice);
                    expected.insert(path.clone(), int(range.after));
                    fields.insert(path, int(range.to));
                }
            }
        }
        Ok(collection
            .update_one(expected, doc! { "$set": fields })
            .await?
            .matched_count
            > 0)
    }

    /// `found` has the entity's first event and its erasure record, if they exist.
    async fn entity_history(
        &self,
        row: &Document,
        found: &Documents,
    ) -> Result<EntityHistory, StoreError> {
        let entity = layout::entity(row)?;
        let last_event = layout::number(row, "last_event")?;
        let first_id = layout::event_id(&entity, 1);
        let is_erased = !layout::flag(row, "has_state")
            && found.contains_key(&layout::record_id(&entity, ERASURE_RECORD));
        // Retention takes an entity's oldest events, so nothing is missing while its first is intact.
        let history = match found.get(&first_id) {
            _ if last_event == 0 || is_erased => History::Complete,
            None => History::Deleted,
            Some(first) if !layout::flag(first, "is_expired") => History::Complete,
            Some(_) => {
                let filter = doc! { "_id": { "$gte": first_id, "$lte": layout::event_id(&entity, last_event) } };
                let count = self
                    .data
                    .count_documents(filter)
                    .hint(Hint::Name(layout::BY_ID.to_owned()));
                if count.await.map_err(read_error)? == last_event {
                    History::Expired
                } else {
                    History::Deleted
                }
            }
        };
        Ok(EntityHistory {
            key: entity.key,
            history,
        })
    }

    /// Reads the heads of `kinds`, with one query for every 32.
    pub(crate) async fn heads_of<'a>(
        &self,
        kinds: &[&'a str],
    ) -> Result<BTreeMap<&'a str, Positions>, StoreError> {
        let mut all: BTreeMap<_, Positions> = kinds.iter().map(|kind| (*kind, [0; _])).collect();
        let mut slices = BTreeMap::new();
        for &kind in kinds {
            slices.extend((0..SLICES).map(|slice| (layout::head_id(kind, slice), (kind, slice))));
        }
        if slices.is_empty() {
            return Ok(all);
        }

        let mut session = self.causal_session().await?;
        let ids: Vec<_> = slices.keys().cloned().collect();
        let mut found = Vec::new();
        for ids in ids.chunks(QUERY_IDS) {
            let read = self.fetch_in(&mut session, Query::ids(ids.to_vec()));
            found.extend(self.flush_if_slow(read).await?);
        }
        for document in found {
            let head = slices
                .get(layout::text(&document, "_id")?)
                .and_then(|&(kind, slice)| all.get_mut(kind)?.get_mut(usize::from(slice)));
            *head.ok_or_else(|| corrupt("_id"))? = layout::number(&document, "position")?;
        }

        // A head that went back would look like a restore. See `note_read` for unchanged ones.
        for (&kind, &heads) in &all {
            let previous = self.shared.heads.lock().insert(kind.to_owned(), heads);
            if previous != Some(heads) {
                self.note_seen(session.operation_time());
            }
        }
        Ok(all)
    }
}

impl ProjectionStore for Backend {
    fn heads<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Positions> {
        Box::pin(async move {
            let heads = self.heads_of(&[kind]).await?.remove(kind);
            Ok(heads.unwrap_or([0; _]))
        })
    }

    fn load<'a>(&'a self, name: Option<&'a str>) -> StoreFuture<'a, Vec<StoredProjection>> {
        Box::pin(
            self.find_projections(name.map_or_else(Document::new, |name| doc! { "_id": name })),
        )
    }

    fn timeline(&self) -> StoreFuture<'_, Option<u64>> {
        Box::pin(async { Ok(None) })
    }

    fn save_on_timeline(
        &self,
        write: ProjectionWrite,
        _: Option<u64>,
    ) -> StoreFuture<'_, SaveOutcome> {
        Box::pin(async move {
            if !write.statements.is_empty() {
                return Err(no_sql());
            }
            let lowers_offsets = matches!(
                write.change,
                ProjectionChange::Create { .. } | ProjectionChange::Update { rewinds: true, .. }
            );
            let kind = write.kind.clone();
            let is_changed = self.change_projection(write).await.map_err(write_error)?;
            if is_changed && lowers_offsets {
                let waited = Box::pin(self.wait_for_deletions(&kind)).await;
                // The change is stored, whatever has failed since.
                waited.map_err(|error| StoreError::new(OutcomeUnknown, error))?;
            }
            Ok(if is_changed {
                SaveOutcome::Committed
            } else {
                SaveOutcome::Conflict
            })
        })
    }

    fn purge<'a>(
        &'a self,
        kind: &'a str,
        ignored: &'a [String],
        limit: usize,
    ) -> StoreFuture<'a, usize> {
        Box::pin(async move {
            if self.fetch(any_expired(kind)).await?.is_empty() {
                return Ok(0);
            }
            let mut transaction = self.transaction().await?;
            loop {
                let result = self
                    .purge_in(transaction.begin().await?, kind, ignored, limit)
                    .await;
                if let Some(count) = transaction.finish(result).await? {
                    return Ok(count);
                }
            }
        })
    }

    fn histories<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<EntityHistory>> {
        let filter =
            doc! { "type": layout::ENTITY, "kind": kind, "key": { "$gte": hex::encode(from) } };
        let has_state = doc! { "$eq": [{ "$type": "$state" }, "binData"] };
        let fields = doc! { "kind": 1, "key": 1, "last_event": 1, "has_state": has_state };
        let query = Query::new(layout::BY_KEY, filter)
            .sort(doc! { "key": 1 })
            .fields(fields)
            .limit(limit);
        Box::pin(async move {
            // Another node may have saved the offsets, and not have finished waiting.
            if from.is_empty() {
                Box::pin(self.wait_for_deletions(kind)).await?;
            }
            let mut session = self.causal_session().await?;
            let rows = self.fetch(query).await?;
            let mut ids = Vec::new();
            for row in &rows {
                let entity = layout::entity(row)?;
                ids.push(layout::event_id(&entity, 1));
                ids.push(layout::record_id(&entity, ERASURE_RECORD));
            }
            let found = self.fetch_headers(&mut session, ids).await?;
            let mut reads: Vec<StoreFuture<'_, EntityHistory>> = Vec::new();
            for row in &rows {
                reads.push(Box::pin(self.entity_history(row, &found)));
            }
            run_concurrently(reads).await
        })
    }

    fn query(&self, _: Statement) -> StoreFuture<'_, Vec<Vec<Value>>> {
        Box::pin(async { Err(no_sql()) })
    }
}
