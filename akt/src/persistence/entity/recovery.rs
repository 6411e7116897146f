//! Loads an entity: raises its epoch, then reads its snapshot and replays the later events.

use super::keys::Keys;
use super::numbers::{Epoch, EventNumber, Sequence};
use super::row::Row;
use super::{Entity, State};
use crate::actor::admission::Operation;
use crate::actor::{StoreError, StoreErrorKind, StoredState};
use crate::base::limits::STORE_RECOVERY_WAIT;
use crate::base::rng::Rng;
use crate::base::time;
use crate::persistence::format;
use crate::persistence::index::index_store;
use crate::persistence::journal::{Connection, bounded, unavailable};
use crate::persistence::store::{Activation, PageLimit, Store, Write};

fn corrupt(what: impl std::fmt::Display, reason: &str) -> StoreError {
    StoreError::new(StoreErrorKind::Corrupt, format!("{what}: {reason}"))
}

impl State {
    fn loaded(&mut self, stored: &Activation, snapshot_event: EventNumber, keys: Keys) {
        debug_assert!(
            self.pipeline.pending().is_empty(),
            "no step runs before the load"
        );
        self.row = Row::loaded(stored);
        self.keys = keys;
        self.turn.begin();
        self.inbox.begin_activation(Rng::fresh().next_u64());
        self.events.last = EventNumber::new(stored.last_event);
        self.events.snapshot = snapshot_event;
    }
}

impl Entity {
    /// Raises the entity's epoch and reads it. An indexed store creates nothing for an entity that
    /// it does not have, so that reads of unknown keys leave no rows.
    async fn fence_and_read(
        &self,
        connection: &Connection,
    ) -> Result<(Activation, Keys), StoreError> {
        if self.options.indexes().any(|index| !index.is_optional) {
            index_store(&*connection.store)?;
        }
        let id = self.id.clone();
        if connection.store.indexed().is_none() {
            let stored = connection.activations.raise(&id).await?;
            let keys = Keys::loaded(&stored.records, self.methods);
            return Ok((
                stored,
                keys.map_err(|reason| corrupt("idempotency key", &reason))?,
            ));
        }
        let loaded = connection.loads.submit(id.clone(), id, 0).await?;
        let loaded = loaded.unwrap_or_default();
        if loaded.summary.is_some() {
            self.journal.start_expiry(&self.system);
        }
        let keys = Keys::summarized(loaded.summary, Sequence::new(loaded.activation.sequence));
        Ok((loaded.activation, keys))
    }

    /// Reports a restore or a rename that explains why a load, which `began` then, lacks data.
    async fn check_for_lost_data(&self, stored: &Activation, began: time::Instant) {
        let row = self.confirmed(Epoch::new(stored.epoch), Sequence::new(stored.sequence));
        self.journal.note_load(&self.system, row, began).await;
        if stored.sequence == 0 && self.actor.base().owner().is_none() {
            self.journal.check_for_rename(&self.system, &self.id);
        }
    }

    pub(super) async fn load(&self, fields: &mut dyn StoredState) -> Result<(), StoreError> {
        let admitted_with = self
            .actor
            .base()
            .owner()
            .and_then(|owner| owner.take_permit());
        let previous = self.state.lock().previous.take();
        let mut has_overdue = false;
        // After a restart, raising the epoch now would fence the writes of the earlier steps.
        if let Some(previous) = previous {
            previous.flushed().await;
            self.reset(fields)?;
            // Its envelopes are still in the mailbox or the stash, but mean nothing to this activation.
            has_overdue = previous.state.lock().inbox.counters_if_empty().is_none();
        }
        if self.initial.get().is_none() {
            let initial = format::encode_state(fields)?;
            let _ = self
                .initial
                .set(self.journal.share_initial(&self.id.kind, initial));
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

        // Read first, so that a contest during the load is not missed.
        let contests = self.contests();
        self.state.lock().pipeline.set_contests(contests);
        let began = time::now();
        let (stored, keys) = self.fence_and_read(connection).await?;
        let key_id = self
            .journal
            .take_key_id(&self.id)
            .filter(|_| Epoch::new(stored.epoch) != Epoch::NO_ROW);
        self.check_for_lost_data(&stored, began).await;
        // A long replay must not keep other grains from being admitted.
        if let Some(permit) = admitted_with {
            permit.succeed(Operation::Load);
        }
        // Otherwise, this epoch may be higher than that of the next owner.
        if self.is_exclusive() == Some(false) {
            return Err(unavailable("the node lost its lease while loading"));
        }
        let snapshot_event = self
            .load_fields(&*connection.store, &stored, fields)
            .await?;

        self.state.lock().loaded(&stored, snapshot_event, keys);
        self.state.lock().row.require_key(key_id);
        if stored.sequence > 0
            && stored.snapshot.state.is_none()
            && stored.snapshot.event == stored.last_event
        {
            let waiting = Box::pin(self.waiting_records(1)).await?;
            if waiting.is_empty() {
                self.state.lock().inbox.note_deleted();
            }
        }
        if self.options.has_collections {
            Box::pin(self.open_collections(&stored.snapshot, fields)).await?;
        }
        if has_overdue {
            Box::pin(self.read_overdue()).await;
        }
        Ok(())
    }

    /// Loads the snapshot and the later events. Returns the event from which the next snapshot counts.
    pub(super) async fn load_fields(
        &self,
        store: &dyn Store,
        stored: &Activation,
        fields: &mut dyn StoredState,
    ) -> Result<EventNumber, StoreError> {
        let snapshot_event = self
            .snapshots()
            .load(store, &stored.snapshot, fields)
            .await?;
        let may_differ = self.may_differ_from_indexes(stored, fields);
        if stored.snapshot.event < stored.last_event {
            Box::pin(self.replay(store, stored, fields)).await?;
        }
        if may_differ {
            Box::pin(self.resend_indexed_values(store, fields)).await?;
        }
        Ok(EventNumber::new(snapshot_event))
    }

    pub(super) async fn replay(
        &self,
        store: &dyn Store,
        stored: &Activation,
        fields: &mut dyn StoredState,
    ) -> Result<(), StoreError> {
        let mut page = Vec::new().into_iter();
        for after in stored.snapshot.event..stored.last_event {
            if page.len() == 0 {
                page = bounded(store.event_page(&self.id, after, PageLimit::DEFAULT))
                    .await?
                    .into_iter();
            }
            let number = after + 1;
            let Some(event) = page.next().filter(|event| event.number == number) else {
                // A newer activation may have deleted it. An empty write finds out.
                let probe = Write::new(self.id.clone(), stored.epoch, stored.sequence);
                let mut probe = Box::new(probe);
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
