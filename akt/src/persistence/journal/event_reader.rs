//! Reads an entity's events for a replay, a page at a time.

use bytes::Bytes;

use crate::actor::StoreError;
use crate::persistence::store::{EntityId, Event, PageLimit, Store, bounded};

pub(in crate::persistence) struct EventReader<'a> {
    store: &'a dyn Store,
    entity: &'a EntityId,
    page: std::vec::IntoIter<Event>,
}

impl<'a> EventReader<'a> {
    pub(in crate::persistence) fn new(store: &'a dyn Store, entity: &'a EntityId) -> Self {
        let page = Vec::new().into_iter();
        Self {
            store,
            entity,
            page,
        }
    }

    /// Returns `None` if the event is missing. Each call must ask for the event after the previous one.
    pub(in crate::persistence) async fn read(
        &mut self,
        number: u64,
    ) -> Result<Option<Bytes>, StoreError> {
        if self.page.len() == 0 {
            let page = self
                .store
                .event_page(self.entity, number - 1, PageLimit::DEFAULT);
            self.page = bounded(page)
                .await
                .map_err(StoreError::unwritten)?
                .into_iter();
        }
        let event = self.page.next().filter(|event| event.number == number);
        Ok(event.map(|event| event.data))
    }
}
