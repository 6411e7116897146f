//! Limits the warnings about a mistake in a program to one for each kind, handler or other subject.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;

use crate::system::ActorSystem;

/// The subjects that a system has reported, by mistake.
#[derive(Default)]
struct Reported(Mutex<BTreeMap<&'static str, BTreeSet<Box<str>>>>);

impl ActorSystem {
    /// Returns `true` the first time that this system sees `mistake` for `subject`.
    ///
    /// Subjects are never forgotten, so they must be names from the program, and not keys or IDs. The
    /// subject is empty if one warning is enough for the system.
    pub(crate) fn is_first_warning(&self, mistake: &'static str, subject: &str) -> bool {
        let reported = self.extension_or(Reported::default);
        let mut reported = reported.0.lock();
        let subjects = reported.entry(mistake).or_default();
        !subjects.contains(subject) && subjects.insert(subject.into())
    }
}
