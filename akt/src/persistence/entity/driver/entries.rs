//! Reads the entries of [collections](crate::persistence::collections) for the running step.
//!
//! A page comes with the row's epoch and sequence. It is used only if all writes that it reflects are
//! this activation's own, so old fields are never combined with another owner's entries.

use std::any::Any;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::outage::outlast;
use crate::actor::meter::Measure;
use crate::actor::{StoreError, Ticket};
use crate::base::limits::STORE_TIMEOUT;
use crate::base::time;
use crate::persistence::entity::Entity;
use crate::persistence::entity::fields::entries::detached;
use crate::persistence::store::{RecordPage, RecordRange, bounded, unavailable};

/// How often a page is read. Only an activation that raises its own epoch needs more than one.
const ATTEMPTS: usize = 3;

impl Entity {
    /// Returns the entity whose step runs on this thread, if it has collections.
    fn running() -> Option<Arc<Self>> {
        let gate = Ticket::current()?.gate as Arc<dyn Any + Send + Sync>;
        let entity = gate.downcast::<Self>().ok()?;
        entity.options.has_collections.then_some(entity)
    }

    /// Returns the running entity, if the records with `prefix` belong to its state.
    pub(in crate::persistence) fn owner_of(prefix: &Bytes) -> Result<Arc<Self>, StoreError> {
        Self::running()
            .filter(|entity| entity.codec().has_generation(prefix))
            .ok_or_else(detached)
    }

    pub(in crate::persistence) async fn read_entries(
        &self,
        range: &RecordRange,
    ) -> Result<RecordPage, StoreError> {
        outlast(self, || self.read_own_page(range)).await
    }

    async fn read_own_page(&self, range: &RecordRange) -> Result<RecordPage, StoreError> {
        let store = &*self.journal.connect().await?.store;
        for _ in 0..ATTEMPTS {
            let before = self.core().row();
            let page = bounded(store.range(range.clone())).await?;
            let is_own = || self.core().row().has_produced(&page, before);
            if !is_own() {
                // The page may show a write whose acknowledgment has not arrived.
                self.wait_for_writes().await?;
            }
            if is_own() {
                return Ok(page);
            }
            // A write takes the epoch back if the activation may do so, and otherwise ends it.
            self.core().verify();
            self.wait_for_writes().await?;
        }
        Err(unavailable("the entity's epoch keeps changing"))
    }

    /// Waits until the driver ends, and fails if a write has.
    async fn wait_for_writes(&self) -> Result<(), StoreError> {
        let done = self.core().flushed();
        // The driver may itself be waiting for this actor, to send it a message.
        if time::within(STORE_TIMEOUT, done).await.is_none() {
            return Err(unavailable("timed out waiting for earlier writes"));
        }
        let failure = self.core().failure().cloned();
        failure.map_or(Ok(()), Err)
    }

    /// Makes the cell drop the running handler, and roll its step back.
    #[allow(
        clippy::panic,
        reason = "outside a step, there is no caller to give the error to"
    )]
    pub(in crate::persistence) fn cancel_running_step(error: StoreError) -> BoxFuture<'static, ()> {
        let Some(entity) = Self::running() else {
            panic!("failed to read a durable collection: {}", error.detail());
        };
        Box::pin(async move {
            let is_outage = error.is_transient() && entity.wait_for_writes().await.is_ok();
            entity.system.count(Measure::STORE_ERROR, "load", 1);
            entity.core().fail_read(entity.named(&error), is_outage);
        })
    }
}
