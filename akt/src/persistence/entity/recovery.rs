//! Loads an entity: raises its epoch, then reads its snapshot and replays the later events.

use super::Entity;
use super::keys::Window;
use crate::actor::{StoreError, StoreErrorKind, StoredState};
use crate::base::limits::{STORE_PAGE, STORE_RECOVERY_WAIT};
use crate::base::time;
use crate::persistence::format;
use crate::persistence::journal::{bounded, unavailable};
use crate::persistence::store::{Activation, Store, Write};

fn corrupt(what: impl std::fmt::Display, reason: &str) -> StoreError {
    StoreError::new(StoreErrorKind::Corrupt, format!("{what}: {reason}"))
}

impl Entity {
    pub(super) async fn load(&self, fields: &mut dyn StoredState) -> Result<(), StoreError> {
        let previous = self.state.lock().previous.take();
        if let Some(previous) = previous {
            previous.flushed().await;
            self.reset(fields)?;
        }
        if self.initial.get().is_none() {
            let _ = self.initial.set(format::encode_state(fields)?);
        }
        let connection = self.journal.connect().await?;
        let admitted = async {
            if let Some(grains) = self.journal.grains.get()
                && self.actor.base().owner().is_some()
            {
                grains.verified().await?;
            }
            self.journal.recoveries.acquire().await.map_err(unavailable)
        };
        let admitted = time::within(STORE_RECOVERY_WAIT, admitted).await;
        let _permit = admitted.ok_or_else(|| unavailable("timed out waiting to be loaded"))??;

        let stored = connection
            .activations
            .submit(self.id.clone(), self.id.clone(), 0)
            .await?;
        // Otherwise, this epoch may be higher than that of the next owner.
        if self.is_exclusive() == Some(false) {
            return Err(unavailable("the node lost its lease while loading"));
        }
        let snapshot_event = self
            .load_snapshot(&*connection.store, &stored.snapshot, fields)
            .await?;
        self.replay(&*connection.store, &stored, fields).await?;
        let window =
            Window::load(stored.records).map_err(|reason| corrupt("idempotency key", &reason))?;

        let mut state = self.state.lock();
        (state.epoch, state.sequence, state.window) = (stored.epoch, stored.sequence, window);
        state.write_epoch = stored.epoch;
        state.last_event = stored.last_event;
        state.snapshot_event = snapshot_event;
        Ok(())
    }

    async fn replay(
        &self,
        store: &dyn Store,
        stored: &Activation,
        fields: &mut dyn StoredState,
    ) -> Result<(), StoreError> {
        let mut page = Vec::new().into_iter();
        for after in stored.snapshot.event..stored.last_event {
            if page.len() == 0 {
                page = bounded(store.events(&self.id, after, STORE_PAGE))
                    .await?
                    .into_iter();
            }
            let number = after + 1;
            let Some(event) = page.next().filter(|event| event.number == number) else {
                // A newer activation may have deleted it. An empty write finds out.
                let mut probe = Write::new(self.id.clone(), stored.epoch, stored.sequence);
                probe.last_event = stored.last_event;
                self.write(probe, 0).await?;
                return Err(corrupt(format!("event {number}"), "it is missing"));
            };
            if event.data.is_empty() {
                let erased = "the entity was erased while it was loading";
                return Err(StoreError::new(StoreErrorKind::Superseded, erased));
            }
            format::apply_event(fields, &event.data)
                .map_err(|failure| failure.of(format_args!("event {number}")))?;
        }
        Ok(())
    }
}
