//! The records which say that a grain must be activated although nobody calls it.
//!
//! They are reminders that are never due. So a deletion, a purge, an erasure, a rename and an export treat them as they
//! treat reminders.

use bytes::Bytes;

use super::record_kind::RecordKind;
use super::stored_call::StoredCall;
use crate::actor::StoreError;
use crate::persistence::store::{EntityId, Record};
use crate::wire::Arguments;

/// The last second of the year 9999, in Unix milliseconds.
pub(crate) const NEVER_DUE: u64 = 253_402_300_799_000;

/// Only the record's name is ever read. Its data is a valid call, for the code that handles all reminders alike.
const METHOD: &str = "akt.residence";
static ARGUMENTS: Arguments = Arguments::new(&["is_kept_alive"]);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Residence {
    /// The grain is always active.
    KeptAlive,
    /// Each node that becomes its owner activates it, so that its start hook can subscribe there.
    Subscribed,
}

impl Residence {
    pub(crate) const ALL: [Self; 2] = [Self::KeptAlive, Self::Subscribed];

    /// A reminder's name is UTF-8, so none can begin with the byte `0xff`.
    pub(crate) const fn name(self) -> Bytes {
        Bytes::from_static(match self {
            Self::KeptAlive => b"r\xffkeep_alive",
            Self::Subscribed => b"r\xffsubscribed",
        })
    }

    pub(crate) fn of_name(name: &[u8]) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.name() == name)
    }

    pub(in crate::persistence) fn record(self, entity: EntityId) -> Result<Record, StoreError> {
        debug_assert!(RecordKind::Reminder.matches(&self.name()));
        Ok(Record {
            entity,
            name: self.name(),
            data: StoredCall::named(METHOD, &ARGUMENTS, &(self == Self::KeptAlive,))?.encode()?,
            due: Some(NEVER_DUE),
        })
    }
}
