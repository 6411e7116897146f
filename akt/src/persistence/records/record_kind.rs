//! The kinds of [records](crate::persistence::store::Record) that akt stores.
//!
//! The first byte of a record's name gives its kind. These bytes are part of the storage format, and
//! so is their order, since records are scanned by name.
//!
//! Three records have fixed names instead. Those of an entity's erasure and of its retired keys start
//! with a zero byte, and the marker of an encrypted store is named after its entity's kind.

use bytes::Bytes;

use crate::persistence::store::ENTRY_PREFIX;

/// What a record holds. It belongs to a grain or an actor, unless an internal kind is given.
#[derive(Debug, Clone, Copy)]
pub(crate) enum RecordKind {
    /// A saga's attempt at a transaction, until it has an outcome.
    #[cfg(feature = "saga")]
    SagaAttempt,
    /// A failed call. In `akt.expiry`, the task that deletes it.
    Failure,
    /// In `akt.generations`, a task that deletes the entries of a cleared collection.
    GenerationCleanup,
    /// In `akt.hosts`, a process that hosts durable grains.
    Host,
    /// In `akt.sweep`, the marker that a removed entity had events.
    RemovedHistory,
    /// In `akt.saga.Suspended`, a suspended saga.
    #[cfg(feature = "saga")]
    SuspendedSaga,
    /// A step of a saga's journal.
    #[cfg(feature = "saga")]
    SagaStep,
    /// An idempotency key and its reply. In `akt.expiry`, the task that deletes expired keys.
    Key,
    /// In `akt.task_starts`, a page of starts.
    #[cfg(feature = "cluster")]
    TaskStarts,
    /// In `akt.schema`, a grain whose move to another home was accepted.
    #[cfg(feature = "cluster")]
    MovedGrain,
    /// In `akt.expiry`, the marker that a kind was renamed.
    Renamed,
    /// The sequences of the writes that did not change the entity.
    Unchanged,
    /// A page of a saga's buffered signals.
    #[cfg(feature = "saga")]
    SagaSignals,
    /// In `akt.hosts`, the processes that run named actors of one kind without `durable(changes)`.
    Omitters,
    /// A reminder, or a grain's task.
    Reminder,
    /// A durable send.
    Send,
    /// In `akt.expiry`, a [retired key](crate::persistence::keys::retired_key).
    RetiredKey,
    /// In `akt.expiry`, a task that cleans up the list of suspended sagas. Its prefix differs from
    /// that of the list's entries, because the records of one write need distinct names.
    SuspendedCleanup,
    /// In `akt.sweep`, an entity's sequence and when a sweep first saw it.
    SweepNote,
    /// An entry of a collection.
    Entry,
}

impl RecordKind {
    /// Returns the first byte of the names of this kind.
    pub(crate) fn prefix(self) -> u8 {
        match self {
            #[cfg(feature = "saga")]
            Self::SagaAttempt => b'a',
            Self::Failure => b'f',
            Self::GenerationCleanup => b'g',
            // No entity has both.
            Self::Host | Self::RemovedHistory => b'h',
            #[cfg(feature = "saga")]
            Self::SuspendedSaga => b'i',
            #[cfg(feature = "saga")]
            Self::SagaStep => b'j',
            Self::Key => b'k',
            #[cfg(feature = "cluster")]
            Self::TaskStarts => b'l',
            #[cfg(feature = "cluster")]
            Self::MovedGrain => b'm',
            Self::Renamed => b'n',
            Self::Unchanged => b'o',
            #[cfg(feature = "saga")]
            Self::SagaSignals => b'p',
            Self::Omitters => b'q',
            Self::Reminder => b'r',
            Self::Send => b's',
            Self::RetiredKey => b't',
            Self::SuspendedCleanup => b'u',
            Self::SweepNote => b'w',
            Self::Entry => ENTRY_PREFIX,
        }
    }

    /// Returns the name that consists of the prefix and `parts`.
    pub(crate) fn name(self, parts: &[&[u8]]) -> Bytes {
        // With spare capacity, the conversion to `Bytes` would allocate again.
        let length: usize = parts.iter().map(|part| part.len()).sum();
        let mut name = Vec::with_capacity(1 + length);
        name.push(self.prefix());
        for part in parts {
            name.extend_from_slice(part);
        }
        name.into()
    }

    /// Returns the exclusive upper bound of the names of this kind.
    pub(crate) fn end(self) -> [u8; 1] {
        [self.prefix() + 1]
    }

    /// Returns `true` if `name` is of this kind.
    pub(crate) fn matches(self, name: &[u8]) -> bool {
        self.strip(name).is_some()
    }

    /// Returns `name` without its prefix, if it is of this kind.
    pub(crate) fn strip(self, name: &[u8]) -> Option<&[u8]> {
        name.strip_prefix(&[self.prefix()])
    }
}

#[cfg(test)]
mod tests {
    use super::RecordKind;

    #[test]
    fn name_matches_only_its_kind() {
        let name = RecordKind::Reminder.name(&[b"a", b"bc"]);
        assert_eq!(name, "rabc");
        assert_eq!(RecordKind::Reminder.strip(&name), Some(&b"abc"[..]));
        assert!(!RecordKind::Send.matches(&name));
        assert!(!RecordKind::Send.matches(b""));
    }
}
