//! Read-only access to the grain service for the admin API, which has no Rust types.

use crate::actor::AnyRef;
use crate::grain::status::stuck::Finding;
use crate::grain::{Explanation, Grains};

pub(crate) enum Located {
    /// This node does not host the kind.
    UnknownKind,
    InvalidKey,
    /// The hosts are in the order in which they would own the grain.
    Found(Explanation, Option<AnyRef>),
}

impl Grains {
    /// Returns the grains that keep their callers waiting on this node.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        self.service.findings.lock().clone()
    }

    /// Explains a grain by its kind name and the text of its key, and finds its local activation.
    pub(crate) fn locate(&self, kind: &str, key: &str) -> Located {
        let mut hosts = self.service.hosts.iter();
        let Some((&kind, host)) = hosts.find(|(_, host)| host.name() == kind) else {
            return Located::UnknownKind;
        };
        let Some((bytes, path)) = host.parse_key(key) else {
            return Located::InvalidKey;
        };
        let mut found = self.explain_encoded(kind, &bytes, path);
        let view = self.service.coordinator().view();
        found.hosts = view.layout.ranking(kind, bytes.as_slice());
        let entry = host.entry(bytes.as_slice());
        Located::Found(found, entry.and_then(|entry| entry.activation()))
    }
}
