//! Limits the warnings about a mistake in a program to one for each kind, handler or other subject.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::RwLock;

use crate::system::ActorSystem;

/// The subjects that a system has reported, by mistake.
#[derive(Default)]
pub(super) struct Reported(RwLock<BTreeMap<&'static str, BTreeSet<Box<str>>>>);

impl Reported {
    pub(super) fn is_first(&self, mistake: &'static str, subject: &str) -> bool {
        // A program can repeat a mistake with each message, on all threads.
        let has_subject = |subjects: &BTreeSet<Box<str>>| subjects.contains(subject);
        if self.0.read().get(mistake).is_some_and(has_subject) {
            return false;
        }
        let mut reported = self.0.write();
        reported.entry(mistake).or_default().insert(subject.into())
    }
}

impl ActorSystem {
    /// Returns `true` the first time that this system sees `mistake` for `subject`.
    ///
    /// Subjects are never forgotten, so they must be names from the program, and not keys or IDs. The
    /// subject is empty if one warning is enough for the system.
    pub(crate) fn is_first_warning(&self, mistake: &'static str, subject: &str) -> bool {
        self.core.reported.is_first(mistake, subject)
    }
}
