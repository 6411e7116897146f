//! What an activation knows about its entity's row in the store, and when it may change its epoch.

use super::Core;
use super::changes::Changes;
use super::key_table::Keys;
use super::numbers::{Epoch, EventNumber, Sequence};
use crate::persistence::store::{Activation, EntityId, KeyId, RecordPage, Write};

/// The condition of the activation's next write.
#[derive(Default, Clone, Copy)]
#[cfg_attr(test, derive(Hash))]
pub(crate) struct Row {
    /// [`Epoch::NO_ROW`] if the store did not have the entity.
    loaded_epoch: Epoch,
    /// [`Epoch::NO_ROW`] until the first write of such an entity.
    epoch: Epoch,
    sequence: Sequence,
    key_id: Option<KeyId>,
}

impl Row {
    pub(super) fn exists(self) -> bool {
        self.epoch != Epoch::NO_ROW
    }

    /// Differs between the activations that commit, so it makes their record names unique.
    pub(super) fn loaded_epoch(self) -> Epoch {
        self.loaded_epoch
    }

    pub(crate) fn sequence(self) -> Sequence {
        self.sequence
    }

    pub(crate) fn empty_write(self, entity: EntityId) -> Write {
        Write {
            key_id: self.key_id,
            ..Write::new(entity, self.epoch.get(), self.sequence.get())
        }
    }

    /// Returns how many writes `stored` has that this activation has not seen confirmed.
    pub(super) fn writes_until(self, stored: &Activation) -> Option<u64> {
        stored.sequence.checked_sub(self.sequence.get())
    }

    /// Returns `true` if at most `loads` loads lie between this activation's epoch and that of `stored`.
    pub(crate) fn is_within_loads(self, stored: &Activation, loads: u64) -> bool {
        let raises = stored.epoch.checked_sub(self.epoch.get());
        raises.is_some_and(|raises| raises <= loads)
    }

    /// Returns `true` if `page` shows the row as this activation has had it since `earlier`.
    pub(crate) fn has_produced(self, page: &RecordPage, earlier: Self) -> bool {
        Epoch::new(page.epoch) == self.epoch
            && (earlier.sequence..=self.sequence).contains(&Sequence::new(page.sequence))
    }

    /// Continues under an epoch that this activation has raised itself.
    pub(super) fn adopt_epoch(&mut self, stored: &Activation) {
        debug_assert!(
            matches!(self.writes_until(stored), Some(0 | 1)),
            "only this activation's own write in flight can be unread"
        );
        self.epoch = Epoch::new(stored.epoch);
    }

    pub(super) fn written(&mut self) {
        debug_assert!(self.exists(), "the first write creates the row");
        self.sequence = self.sequence.next();
    }
}

/// The event numbers, including the changes that are not written yet.
#[derive(Default, Clone, Copy, Hash)]
pub(crate) struct EventCounts {
    pub(crate) last: EventNumber,
    /// The event from which the distance to the next snapshot counts.
    pub(crate) snapshot: EventNumber,
}

impl EventCounts {
    pub(crate) fn after(self, changes: &Changes) -> Self {
        Self {
            last: self.last.plus(changes.events().len()),
            snapshot: changes
                .snapshot()
                .map_or(self.snapshot, |snapshot| EventNumber::new(snapshot.event)),
        }
    }
}

impl Core {
    pub(crate) fn row(&self) -> Row {
        self.row
    }

    /// Begins with a row whose epoch the load has raised. All writes require the data key `key_id`.
    pub(crate) fn loaded(
        &mut self,
        stored: &Activation,
        key_id: Option<KeyId>,
        snapshot: EventNumber,
        keys: Keys,
        random: u64,
    ) {
        debug_assert!(
            self.pipeline.pending.is_empty(),
            "no step runs before the load"
        );
        let epoch = Epoch::new(stored.epoch);
        self.row = Row {
            loaded_epoch: epoch,
            epoch,
            sequence: Sequence::new(stored.sequence),
            key_id: key_id.filter(|_| epoch != Epoch::NO_ROW),
        };
        let last = EventNumber::new(stored.last_event);
        self.events = EventCounts { last, snapshot };
        self.keys = keys;
        self.inbox.numbers.activation = random;
    }

    /// Counts a write that belongs to the load, and so to no step.
    pub(crate) fn migrated(&mut self) {
        self.row.written();
    }

    /// Continues under an epoch that this activation has raised, unless another one has written since
    /// its load. It must have no write in flight.
    pub(crate) fn take_epoch(&mut self, raised: &Activation) -> bool {
        let is_current = self.row.writes_until(raised) == Some(0);
        if is_current {
            self.row.adopt_epoch(raised);
        }
        is_current
    }

    /// Makes all later writes require the data key of a row that was just created.
    pub(crate) fn require_key(&mut self, key_id: Option<KeyId>) {
        self.row.key_id = key_id;
    }
}
