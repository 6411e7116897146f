//! The grain's one reminder.

use bytes::Bytes;

use crate::persistence::records::stored_call::{Repeat, StoredCall};
use crate::persistence::store::{EntityId, Record};
use crate::wire::{Arguments, MethodId};

/// The clock stands still at this time.
pub(super) const NOW: u64 = 10;

const INTERVAL: u64 = 100;

#[derive(Clone, Copy, PartialEq)]
pub(super) struct Reminder {
    /// The number of the call that has set it, which its tick reveals.
    pub(super) setter: u8,
    pub(super) due: u64,
    pub(super) repeats: bool,
}

impl Reminder {
    /// The first byte is that of `RecordKind::Reminder`.
    pub(super) const NAME: &[u8] = b"reminder";

    /// No scenario has a call with the number of its setter.
    pub(super) const INITIAL: Self = Self {
        setter: 9,
        due: NOW,
        repeats: true,
    };

    pub(super) fn once(setter: u8) -> Self {
        Self {
            setter,
            due: NOW,
            repeats: false,
        }
    }

    /// Its due time differs from all those of the initial reminder.
    pub(super) fn repeating(setter: u8) -> Self {
        Self {
            setter,
            due: NOW + INTERVAL / 2,
            repeats: true,
        }
    }

    pub(super) fn after_tick(self) -> Option<Self> {
        let due = self.due + INTERVAL;
        self.repeats.then_some(Self { due, ..self })
    }

    pub(super) fn record(self, entity: &EntityId) -> Record {
        static ARGUMENTS: Arguments = Arguments::new(&["setter"]);
        let mut call = StoredCall::named("tick", &ARGUMENTS, &(self.setter,)).unwrap();
        call.method = MethodId(self.setter.into());
        if self.repeats {
            call.repeat = Repeat::Every { millis: INTERVAL };
        }
        Record {
            entity: entity.clone(),
            name: Bytes::from_static(Self::NAME),
            data: call.encode().unwrap(),
            due: Some(self.due),
        }
    }

    pub(super) fn of(record: &Record) -> Self {
        let call = StoredCall::decode(&record.data).unwrap();
        Self {
            setter: call.method.0.try_into().unwrap(),
            due: record.due.unwrap(),
            repeats: call.repeat != Repeat::Never,
        }
    }
}
