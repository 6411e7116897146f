//! What the actor's cell asks of its entity. Each module implements one supertrait of [`Gate`].

mod admission;
mod envelopes;
mod outputs;
mod steps;
mod transactions;

use std::sync::Arc;

use futures_util::future::BoxFuture;

use super::Entity;
use crate::actor::durable::{Gate, Status, StepNumber};
use crate::actor::meter::Measure;
use crate::actor::{InboundCall, StoreError, StoredState};
use crate::base::limits::{DURABLE_PENDING_BYTES, DURABLE_PENDING_OUTPUTS};
use crate::base::time;

impl Gate for Entity {
    fn recover(
        self: Arc<Self>,
        fields: &mut dyn StoredState,
    ) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async move {
            let start = time::now();
            let loaded = self.load(fields).await;
            self.time(Measure::STORE_LOAD, start);
            loaded.map_err(|error| {
                self.system.count(Measure::STORE_ERROR, "load", 1);
                let error = self.named(&error).unwritten();
                self.state
                    .lock()
                    .steps
                    .fail(error.clone(), StepNumber::NONE);
                error
            })
        })
    }

    fn take_is_deleted(&self) -> bool {
        self.state.lock().inbox.take_is_deleted()
    }

    fn take_overdue(self: Arc<Self>) -> Vec<InboundCall> {
        self.overdue_envelopes()
    }

    fn status(&self) -> Status {
        let Some(mut state) = self.state.lock_unless_idle(self.contests()) else {
            return Status::Ready;
        };
        state.turn.release();
        if let Some(error) = state.steps.failure() {
            Status::Failed(error.clone().unwritten())
        } else if state.steps.is_rolled_back() {
            Status::RolledBack
        } else if state.transactions.is_aborted() {
            Status::Aborted
        } else if state.transactions.is_unresolved() {
            state.pipeline.set_awaited(true);
            Status::InTransaction
        } else if state.keys.is_looking_up() {
            Status::Busy
        } else if state.pipeline.contests() != self.contests() {
            Status::Contested
        } else if state.pipeline.is_verifying()
            || state.outputs.len() >= DURABLE_PENDING_OUTPUTS
            || state.pipeline.pending().bytes() >= DURABLE_PENDING_BYTES
        {
            state.pipeline.set_awaited(true);
            Status::Busy
        } else if state.turn.is_queued() {
            Status::Queued
        } else {
            Status::Ready
        }
    }

    fn step(&self) -> StepNumber {
        self.state.lock().steps.current()
    }

    fn handles_stored_call(&self) -> bool {
        self.state.lock().open.record().is_some()
    }
}
