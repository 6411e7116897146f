//! The configuration mistakes that a running node has detected, for its log and the admin server.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use crate::base::text::Sanitized;

/// The current problems, by subject.
#[derive(Default)]
pub(crate) struct Misconfigurations(Mutex<BTreeMap<String, String>>);

impl Misconfigurations {
    /// Records a problem, and logs it unless the subject already has one.
    pub(crate) fn report(&self, subject: &str, problem: &str) {
        let previous = self.0.lock().insert(subject.to_owned(), problem.to_owned());
        if previous.is_none() {
            tracing::warn!(subject, "{}", Sanitized(&problem));
        }
    }

    pub(crate) fn clear(&self, subject: &str) {
        self.0.lock().remove(subject);
    }

    #[cfg(feature = "admin")]
    pub(crate) fn current(&self) -> BTreeMap<String, String> {
        self.0.lock().clone()
    }
}
