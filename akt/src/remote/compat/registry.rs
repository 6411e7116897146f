//! The registry of protocols that this node serves or has looked up.

use std::collections::BTreeMap;
use std::iter;

use parking_lot::RwLock;

use crate::actor::MethodInfo;
use crate::base::limits;
use crate::remote::proto::protocols::{Announced, Method, fingerprint};
use crate::wire::stable_id;

#[derive(Debug, Clone, Copy)]
struct Known {
    name: &'static str,
    fingerprint: u64,
    served: bool,
}

impl Known {
    fn new(name: &'static str, fingerprint: u64) -> Self {
        Self {
            name,
            fingerprint,
            served: false,
        }
    }
}

/// An append-only registry of protocol versions.
#[derive(Debug, Default)]
pub(crate) struct Protocols {
    known: RwLock<BTreeMap<u64, Known>>,
}

impl Protocols {
    /// Marks a protocol as served. Returns `true` if it must be announced.
    pub(crate) fn serve(
        &self,
        name: &'static str,
        methods: impl FnOnce() -> Vec<MethodInfo>,
    ) -> bool {
        let id = stable_id(name);
        let is_served = self.known.read().get(&id).is_some_and(|known| known.served);
        if is_served {
            return false;
        }
        // Describing types runs user code, so do it outside the lock.
        let fingerprint = fingerprint_of(&methods());
        let mut known = self.known.write();
        let told = known.values().filter(|known| known.served).count();
        let entry = known
            .entry(id)
            .or_insert_with(|| Known::new(name, fingerprint));
        // The served version replaces one recorded by an earlier lookup.
        let news = !entry.served && told < limits::REMOTE_PROTOCOLS;
        entry.fingerprint = fingerprint;
        entry.served = entry.served || news;
        news
    }

    /// Records a protocol that this node calls.
    pub(crate) fn know(&self, name: &'static str, fingerprint: u64) {
        let mut known = self.known.write();
        known
            .entry(stable_id(name))
            .or_insert_with(|| Known::new(name, fingerprint));
    }

    /// Returns the protocols to announce.
    pub(crate) fn served(&self) -> Vec<Announced> {
        let known = self.known.read();
        let served = known.iter().filter(|(_, known)| known.served);
        served
            .map(|(id, known)| Announced {
                id: *id,
                fingerprint: known.fingerprint,
            })
            .collect()
    }

    /// This node's version of a protocol, if it knows it.
    pub(crate) fn fingerprint(&self, id: u64) -> Option<u64> {
        self.known.read().get(&id).map(|known| known.fingerprint)
    }

    pub(crate) fn name(&self, id: u64) -> &'static str {
        self.known.read().get(&id).map_or("", |known| known.name)
    }
}

/// Returns a wire entry for each method name, including aliases.
pub(crate) fn wire_methods(methods: &[MethodInfo]) -> impl Iterator<Item = Method> {
    methods.iter().flat_map(|method| {
        let names = iter::once(&method.id).chain(method.aliases);
        names.map(|id| (id.0, method.fingerprint))
    })
}

pub(crate) fn fingerprint_of(methods: &[MethodInfo]) -> u64 {
    fingerprint(wire_methods(methods))
}

#[cfg(test)]
mod tests {
    use super::Protocols;

    #[test]
    fn served_protocol_is_announced_once() {
        let protocols = Protocols::default();
        protocols.know("bank.Account", 7);
        let told = [(); 2].map(|()| protocols.serve("bank.Account", Vec::new));
        assert_eq!(told, [true, false]);
    }
}
