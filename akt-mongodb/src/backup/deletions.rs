//! Applies unfinished [deletions](crate::deletion) to an export, whose format has no row for them.

use std::collections::BTreeMap;

use akt::persistence::StoreError;
use akt::persistence::backup::ExportRow;
use akt::persistence::store::{EntityId, Event, StoredProjection};
use mongodb::bson::{Document, doc};
use mongodb::{ClientSession, Database};

use super::read::failed;
use crate::layout;
use crate::projections::projection;

#[derive(Default)]
pub(super) struct Deletions {
    /// The number of each entity's last deleted event.
    last: BTreeMap<EntityId, u64>,
    projections: Vec<StoredProjection>,
}

impl Deletions {
    pub(super) async fn read(
        database: &Database,
        snapshot: &mut ClientSession,
    ) -> Result<Self, StoreError> {
        let mut deletions = Self::default();
        let data = database.collection::<Document>(layout::DATA);
        let find = data.find(doc! { "type": layout::DELETION });
        let mut cursor = find.session(&mut *snapshot).await.map_err(failed)?;
        while let Some(next) = cursor.next(snapshot).await {
            let deletion = next.map_err(failed)?;
            let last = deletions
                .last
                .entry(layout::entity(&deletion)?)
                .or_default();
            *last = layout::number(&deletion, "to")?.max(*last);
        }
        let projections = database.collection::<Document>(layout::PROJECTIONS);
        let find = projections.find(doc! {});
        let mut cursor = find.session(&mut *snapshot).await.map_err(failed)?;
        while let Some(next) = cursor.next(snapshot).await {
            deletions
                .projections
                .push(projection(&next.map_err(failed)?)?);
        }
        Ok(deletions)
    }

    /// Returns the row as it will be once the deletions have finished.
    pub(super) fn apply(&self, mut row: ExportRow) -> Option<ExportRow> {
        if let ExportRow::Event { event, is_expired } = &mut row
            && self
                .last
                .get(&event.entity)
                .is_some_and(|last| event.number <= *last)
        {
            *is_expired = true;
            return self.is_unread(event).then_some(row);
        }
        Some(row)
    }

    fn is_unread(&self, event: &Event) -> bool {
        let slice = usize::from(event.entity.slice());
        self.projections.iter().any(|reader| {
            *reader.kind == *event.entity.kind
                && reader
                    .offsets
                    .get(slice)
                    .is_some_and(|offset| *offset < event.position)
        })
    }
}
