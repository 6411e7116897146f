//! Turns what a step has done to the stored fields into changes, and takes it back after an abort.
//!
//! This runs user code, so it happens between the inputs of the state machine, and cannot see that.

pub(super) mod entries;
pub(super) mod indexes;
pub(super) mod undo;

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use parking_lot::Mutex;

use super::env::Env;
use super::proto::{Baseline, Beginning, Changes, Draft, Encoded, EventNumber};
use crate::actor::meter::Measure;
use crate::actor::step::Access;
use crate::actor::{StoreError, StoredState};
use crate::base::text::Sanitized;
use crate::persistence::records::format::{self, rejected};
use crate::persistence::snapshot::{Carried, Snapshots, StateDigest};
use crate::persistence::store::Snapshot;

pub(super) struct FieldCodec<'a> {
    pub(super) env: &'a Env,
    pub(super) initial: &'a OnceLock<Arc<Bytes>>,
    pub(super) carried: &'a Mutex<Carried>,
}

impl FieldCodec<'_> {
    pub(super) fn snapshots(&self) -> Snapshots<'_> {
        Snapshots::new(&self.env.id, self.env.options, self.carried)
            .with_initial(self.initial.get().map(Arc::as_ref))
            .of_activation(&self.env.actor, &self.env.system)
    }

    pub(super) fn baseline(
        &self,
        fields: &dyn StoredState,
        access: Access,
        step: &Beginning,
    ) -> Baseline {
        let mut baseline = Baseline::default();
        if access == Access::Read {
            return baseline;
        }
        baseline.undo = step.needs_undo.then(|| self.save(fields));
        if !self.env.options.has_events {
            baseline.indexed = self.indexed_values(fields, step.last_event);
        }
        if self.env.options.has_events || access != Access::Write {
            baseline.encoded = format::encode_state(fields).ok();
        }
        baseline
    }

    /// Returns `true` if encoding the step would store a state or an event.
    #[cfg(feature = "cluster")]
    pub(super) fn would_store(&self, fields: &dyn StoredState, draft: &Draft) -> bool {
        if self.env.options.has_events || draft.deleted_after.is_some() {
            return draft.events.len() > draft.deleted_after.unwrap_or(0);
        }
        match draft.access {
            Access::Read => false,
            Access::Write => true,
            Access::Hook | Access::Start => {
                draft.baseline.encoded != format::encode_state(fields).ok()
            }
        }
    }

    /// Returns `true` if the fields add nothing to a step that has emitted and deleted nothing. It returns `false` if
    /// only [`encode`](Self::encode) can tell.
    #[inline]
    pub(super) fn is_known_unchanged(&self, fields: &dyn StoredState, access: Access) -> bool {
        if self.env.options.has_events || self.env.options.has_collections {
            return false;
        }
        match access {
            Access::Read => true,
            Access::Write if self.env.may_skip_write => StateDigest::of_plain(fields)
                .is_some_and(|plain| self.carried.lock().is_stored_plain(plain)),
            Access::Write | Access::Hook | Access::Start => false,
        }
    }

    /// Returns `false` if the [`baseline`](Self::baseline) of a step that needs no undo is empty.
    #[inline]
    pub(super) fn needs_baseline(&self, access: Access) -> bool {
        match access {
            Access::Read => false,
            Access::Write => self.env.options.has_events || self.env.has_indexes,
            Access::Hook | Access::Start => true,
        }
    }

    /// Brings the fields up to date with a step, and returns what it must write for them.
    pub(super) fn encode(
        &self,
        fields: &mut dyn StoredState,
        mut draft: Draft,
    ) -> Result<Encoded, StoreError> {
        let saved = draft.needs_undo.then(|| self.save(fields));
        let mut encoded = Encoded {
            undo: draft.baseline.undo.take().or(saved),
            ..Encoded::default()
        };
        if !draft.events.is_empty() {
            draft.baseline.indexed = self.indexed_values(fields, draft.counts.last);
        }
        self.stage_entries(fields, &draft, &mut encoded)?;
        if let Some(mut snapshot) = self.fold(fields, &draft, &mut encoded)? {
            let changes = &mut encoded.changes;
            // With `durable(changes)`, each saved state is also appended as an event.
            if self.env.options.records_changes {
                changes.push_event(format::encode_change(snapshot.state.as_ref())?);
                snapshot.event += 1;
            }
            changes.delete_events_to(self.last_outdated_event(&snapshot));
            changes.set_snapshot(Some(snapshot));
            self.drop_generations(changes);
        }
        if self.env.options.has_collections {
            self.check_moved_values(fields, &encoded.changes)?;
        }
        if encoded.changes.snapshot().is_some() || !draft.events.is_empty() {
            self.stage_index_changes(fields, &draft, &mut encoded.changes)?;
        }
        Ok(encoded)
    }

    /// Applies the step's events, and returns the snapshot to write, if one is due.
    fn fold(
        &self,
        fields: &mut dyn StoredState,
        draft: &Draft,
        encoded: &mut Encoded,
    ) -> Result<Option<Snapshot>, StoreError> {
        let Draft {
            events,
            deleted_after,
            ..
        } = draft;
        let mut before = draft.baseline.encoded.as_ref();
        let previous = draft.counts.last;
        let event = previous.plus(events.len());
        let saves = if self.env.options.has_events {
            !events.is_empty()
                && event.events_since(draft.counts.snapshot) >= self.env.options.snapshot_every
        } else {
            draft.access != Access::Read
        };
        if let Some(before) = before.take_if(|_| self.env.options.has_events)
            && *before != format::encode_state(fields)?
        {
            return Err(rejected(
                "a handler, hook or callback changed a stored field without an event; use `ctx.emit`, or mark the field `#[transient]`",
            ));
        }
        // Applying the serialized form shows that recovery can replay it.
        let (deleted, kept) = events.split_at(deleted_after.unwrap_or(0));
        for event in deleted {
            format::apply_event(fields, event).map_err(rejected)?;
        }
        if deleted_after.is_some() {
            self.reset(fields)?;
        }
        for event in kept {
            format::apply_event(fields, event).map_err(rejected)?;
        }
        if deleted_after.is_some() {
            let event = previous.plus(deleted.len()).get();
            self.forget_stored_state();
            let deletion = Snapshot { state: None, event };
            return self.snapshots().complete(deletion).map(Some);
        }
        if !saves {
            return Ok(None);
        }
        let complete = |state| {
            self.snapshots().complete(Snapshot {
                state: Some(state),
                event: event.get(),
            })
        };
        let state = if self.env.options.has_events {
            format::encode_changed_state(fields, None)
        } else {
            self.state_to_store(fields, before, &encoded.changes)
        };
        match state.and_then(|state| state.map(complete).transpose()) {
            Ok(snapshot) => Ok(snapshot),
            Err(error) if self.env.options.has_events => {
                // A snapshot only shortens recovery, so the events commit without it. The next attempt
                // is one interval later, and no event is deleted until one succeeds.
                tracing::warn!(entity = ?self.env.path(), event = event.get(), error = %Sanitized(&error), "skipping a snapshot");
                self.env.system.count(Measure::STORE_ERROR, "snapshot", 1);
                encoded.skipped_snapshot = Some(event);
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// Returns the state, unless it is as it was `before` a hook, or a handler has left it as it is stored.
    fn state_to_store(
        &self,
        fields: &dyn StoredState,
        before: Option<&Bytes>,
        entries: &Changes,
    ) -> Result<Option<Bytes>, StoreError> {
        // Unknown fields are matched with the elements of a set by their order.
        if before.is_some() || self.carried.lock().has_unknown() {
            let state = format::encode_changed_state(fields, before)?;
            return Ok(state.filter(|state| self.replace_stored(StateDigest::of(state), entries)));
        }
        let payload = format::sorted_payload(fields)?;
        let digest = StateDigest::of_payload(format::VERSION, payload.as_slice());
        let must_write = self.replace_stored(digest, entries);
        if let Some(plain) = StateDigest::of_plain(fields) {
            self.carried.lock().set_stored_plain(plain);
        }
        Ok(must_write.then(|| format::from_payload(payload.as_slice())))
    }

    /// Notes that the store will have the state with this digest. Returns `false` if that takes no write.
    fn replace_stored(&self, digest: StateDigest, entries: &Changes) -> bool {
        let mut carried = self.carried.lock();
        if carried.is_stored(digest) && entries.is_empty() && self.env.may_skip_write {
            return false;
        }
        carried.set_stored(digest);
        true
    }

    /// Makes the next step that can change the state write it.
    pub(super) fn forget_stored_state(&self) {
        self.carried.lock().set_stored(StateDigest::default());
    }

    /// Returns the number of the last event that `snapshot` makes unnecessary.
    fn last_outdated_event(&self, snapshot: &Snapshot) -> EventNumber {
        let kept = match snapshot.state {
            _ if self.env.options.records_changes => 1,
            Some(_) => self.env.options.keep_events,
            None => 0,
        };
        EventNumber::new(snapshot.event.saturating_sub(kept))
    }

    pub(super) fn reset(&self, fields: &mut dyn StoredState) -> Result<(), StoreError> {
        self.initial.get().map_or(Ok(()), |initial| {
            format::load_state(fields, initial).map_err(rejected)
        })
    }
}
