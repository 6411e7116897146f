//! Derives the idempotency keys of a saga's attempts.
//!
//! A retry can run on a later release, which must derive the same key from the journal. So no
//! derivation here may change.

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_128_with_seed;

use super::Saga;
use super::journal::{Entry, Journal, KeyedAttempt, Patch};
use crate::base::identity::Identity;
use crate::persistence::records::format::SAGA_KEY_PREFIX;

/// The patch that marks the journal of a saga with SHA-256 keys. A journal without it has XXH3 keys.
pub(super) const SHA256_PATCH: &str = "akt.sha256_keys";

/// The hash from which a saga derives the keys of its tasks. The host that starts the saga selects it,
/// and all later hosts take it from the journal.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyHash {
    Xxh3,
    Sha256,
}

impl KeyHash {
    /// Returns the hash with which sagas of `S` start.
    ///
    /// A host reaches this through [`Kind::of`](super::replay::Kind::of), so a program that registers
    /// a saga with invalid constants does not compile.
    pub(crate) fn selected<S: Saga>() -> Self {
        const {
            assert!(
                !(S::SHA256_KEYS && S::XXH3_KEYS),
                "a saga cannot set both `SHA256_KEYS` and `XXH3_KEYS`"
            );
            // Stable keys must equal those of earlier sagas, whose hash only the program's author knows.
            assert!(
                !S::STABLE_KEYS || S::SHA256_KEYS || S::XXH3_KEYS,
                "a saga with `STABLE_KEYS` must choose its hash: set `XXH3_KEYS` if it ran on akt 0.1 \
                 without V2 or `SHA256_KEYS`, and otherwise `SHA256_KEYS`; see docs/upgrading.md"
            );
        }
        if S::XXH3_KEYS {
            Self::Xxh3
        } else {
            Self::Sha256
        }
    }

    pub(super) fn of(journal: &Journal) -> Self {
        if journal.starts_with_patch(SHA256_PATCH) {
            Self::Sha256
        } else {
            Self::Xxh3
        }
    }

    /// Returns the entries that record this hash at the beginning of a journal.
    pub(super) fn markers(self, started: u64) -> Vec<Entry> {
        match self {
            Self::Xxh3 => Vec::new(),
            Self::Sha256 => vec![Entry::marker(SHA256_PATCH, Patch::Active, started)],
        }
    }
}

/// The keys of one saga.
pub(super) struct Keys<'a> {
    pub(super) kind: &'a str,
    pub(super) id: &'a str,
    pub(super) journal: &'a Journal,
}

impl Keys<'_> {
    /// Returns the seed for a new attempt at a transaction or a keyed call.
    ///
    /// The stored seed is passed to XXH3, where a difference between two seeds can cancel one
    /// between two IDs. So the seed is a hash of all that identifies the attempt, and the salt keeps
    /// it secret from a client that chooses the ID. It depends only on the journal, so an attempt that
    /// a restore has taken back gets its key again.
    pub(super) fn new_seed(&self) -> u64 {
        let salt = self.journal.key_salt.to_be_bytes();
        let token = self.journal.token().to_be_bytes();
        Identity::of(&[&salt, self.kind.as_bytes(), self.id.as_bytes(), &token]).shortened()
    }

    /// Returns the key of a transaction or a keyed call.
    pub(super) fn of_call(&self, attempt: KeyedAttempt) -> Bytes {
        let saga = format!("{}/{}", self.kind, self.id);
        let hash = xxh3_128_with_seed(saga.as_bytes(), attempt.token);
        format!("{SAGA_KEY_PREFIX}{hash:032x}").into()
    }

    /// Returns the key that a task gets. It depends on the step's position, and not on the attempt,
    /// so that every retry has the same one.
    pub(super) fn of_task(&self, step: u64, occurrence: usize) -> String {
        let Self { kind, id, journal } = self;
        let position = match (journal.has_stable_keys, &journal.cause) {
            (true, None) => {
                let earlier = journal.steps.iter().filter(|entry| entry.id == step);
                format!("run {}/step {}", journal.run, earlier.count())
            }
            // Counted from the first, because a run after a restore may register fewer.
            (true, Some(_)) => format!("run {}/undo {occurrence}", journal.run),
            (false, cause) => {
                let steps = journal.steps.len();
                let compensation = cause.as_ref().map_or(0, |_| journal.compensated.len() + 1);
                format!("{}/{steps}/{compensation}", journal.started)
            }
        };
        if KeyHash::of(journal) == KeyHash::Sha256 {
            let step = step.to_be_bytes();
            let parts = [kind.as_bytes(), id.as_bytes(), position.as_bytes(), &step];
            return Identity::of(&parts).to_string();
        }
        let text = format!("{kind}/{id}/{position}");
        format!("{:032x}", xxh3_128_with_seed(text.as_bytes(), step))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::{Journal, KeyedAttempt, Keys};

    fn keys<'a>(id: &'a str, journal: &'a Journal) -> Keys<'a> {
        Keys {
            kind: "Transfer",
            id,
            journal,
        }
    }

    /// The journal is one that 0.1.3 has stored, and the expected keys are those that it derived.
    #[test]
    fn attempt_in_flight_has_the_same_key_in_every_release() {
        let mut journal = Journal {
            started: 1_700_000_000_000,
            attempts: 1,
            key_salt: 5,
            ..Journal::default()
        };
        let attempt = KeyedAttempt {
            token: journal.token(),
            began: 0,
        };
        assert_eq!(
            keys("0-100", &journal).of_call(attempt),
            "akt.saga/c5e3f1197a9dd73aa6cda6aad087feef"
        );
        assert_eq!(
            keys("0-100", &journal).of_task(7, 0),
            "6ca3fd379d058c269b5cd6ea346eb6e0"
        );
        journal.has_stable_keys = true;
        assert_eq!(
            keys("0-100", &journal).of_task(7, 0),
            "8e6a90bd375b45689d9d6c9ef243e120"
        );
    }

    /// A journal that a release before 0.1.4 started has no salt.
    #[test]
    fn attempts_with_similar_ids_and_start_times_have_different_keys() {
        let mut seen = HashSet::new();
        for started in 1_700_000_000_000..1_700_000_000_064 {
            for number in 0..64 {
                let id = format!("{}-{}", number % 4, 100 + number / 4);
                let journal = Journal {
                    started,
                    attempts: 1,
                    ..Journal::default()
                };
                let keys = keys(&id, &journal);
                let attempt = KeyedAttempt {
                    token: keys.new_seed(),
                    began: started,
                };
                assert!(seen.insert(keys.of_call(attempt)), "{id} at {started}");
            }
        }
    }
}
