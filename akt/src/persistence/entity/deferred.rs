//! Syncs the epoch of a [deferred](crate::persistence::epochs) load, if no write has done so.

use std::sync::Arc;

use super::Entity;
use crate::actor::StoreError;
use crate::actor::durable::output::Output;
use crate::actor::durable::{Gate, StepNumber};
use crate::persistence::epochs::Commit;
use crate::persistence::journal::unavailable;
use crate::persistence::restore::DeferredLoad;
use crate::persistence::store::{Store, WriteOutcome};

impl Entity {
    pub(super) fn load_commit(&self, store: &dyn Store) -> Commit {
        let grains = self.journal.grains.get();
        if store.defers_loads() && grains.is_some_and(|grains| !grains.expires(&self.id.kind)) {
            self.epoch_commit()
        } else {
            Commit::Awaited
        }
    }

    /// Syncs the epoch after the running step, so that the grains of a transaction do so in parallel.
    pub(super) fn request_sync(self: Arc<Self>) {
        if self.state.lock().row.is_synced() {
            return;
        }
        let step = self.step();
        self.hold(step, Output::Run(Box::new(drop)));
    }

    /// Makes the epoch durable, or fails the activation. No write may be in flight.
    pub(super) async fn sync_epoch(&self) -> Result<(), StoreError> {
        let load = {
            let state = self.state.lock();
            match (state.row.deferred, state.steps.failure()) {
                (None, _) => return Ok(()),
                (Some(_), Some(error)) => return Err(error.clone().unwritten()),
                (Some(load), None) => load,
            }
        };
        Box::pin(self.sync_load(load)).await.map_err(|error| {
            let error = error.unwritten();
            let named = self.named(&error);
            self.written(Err(error), StepNumber::NONE);
            named
        })
    }

    async fn sync_load(&self, load: DeferredLoad) -> Result<(), StoreError> {
        debug_assert!(!self.is_strict(), "a strict grain waits for its load");
        let _permit = self.journal.admission.force(None);
        let row = self.state.lock().row.empty_write(self.id.clone());
        let confirmed = self.confirmed(row.epoch, row.sequence);
        let syncs = &self.journal.connect().await?.epoch_syncs;
        if syncs.submit(self.id.clone(), row, 0).await? != WriteOutcome::Committed {
            return Err(unavailable(
                "the store has lost the load, so the entity is reloaded",
            ));
        }
        self.journal.restore_detector.note_sync(confirmed, load);
        self.state.lock().row.deferred = None;
        Ok(())
    }
}
