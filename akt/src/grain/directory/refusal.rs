//! Refuses remote and HTTP calls under overload before their arguments are decoded.
//!
//! The rules are those that [admission control](super::admission) applies to a local ask when it is
//! sent. So while the write lane is overloaded, a write is refused even if its grain could have merged
//! it into a running one. A call that passes here is still subject to admission control.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::actor::call::kind::CallKind;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::{InboundCall, MethodInfo};
use crate::grain::directory::host::Host;
use crate::grain::directory::vtable::KindVTable;
use crate::wire::{KeyBytes, MethodId};

/// The handlers of a durable kind that are known to wait for the store.
///
/// Only a decoded message tells whether its handler takes `&self`. So a handler is added when its
/// first call has to wait, and until then its calls are treated as reads.
pub(in crate::grain) struct Writers(Vec<Handler>);

struct Handler {
    method: MethodInfo,
    is_writer: AtomicBool,
}

impl Writers {
    pub(in crate::grain) fn new(vtable: &KindVTable) -> Self {
        let methods = vtable.is_durable.then(vtable.methods);
        let handlers = methods.into_iter().flatten().map(|method| Handler {
            method,
            is_writer: AtomicBool::new(false),
        });
        Self(handlers.collect())
    }

    pub(in crate::grain) fn insert(&self, name: &str) {
        // Load first to avoid invalidating the cache line on other cores.
        if let Some(handler) = self.0.iter().find(|handler| handler.method.name == name)
            && !handler.is_writer.load(Ordering::Relaxed)
        {
            handler.is_writer.store(true, Ordering::Relaxed);
        }
    }

    fn contains(&self, id: MethodId) -> bool {
        self.0.iter().any(|Handler { method, is_writer }| {
            (method.id == id || method.aliases.contains(&id)) && is_writer.load(Ordering::Relaxed)
        })
    }
}

impl Host {
    fn may_refuse(&self) -> bool {
        self.admission()
            .is_some_and(|admission| admission.may_refuse())
    }

    /// Returns `true`, and counts the refusal, if a serialized ask would wait too long.
    pub(in crate::grain) fn refuses_call(&self, key: &[u8], call: &InboundCall) -> bool {
        let Some(deadline) = call.deadline.filter(|_| self.may_refuse()) else {
            return false;
        };
        let is_keyed = matches!(call.kind(), CallKind::Keyed(_));
        // Wakeups, transactions and the other calls for the gate have their own rules.
        if call.kind().needs_gate() && !is_keyed {
            return false;
        }
        let budget = call.budget().unwrap_or_else(|| TimeBudget::until(deadline));
        let may_write = is_keyed || self.writers.contains(call.method);
        self.refuses_key(&KeyBytes::unchecked(key), budget, may_write)
    }

    fn refuses_key(&self, key: &KeyBytes, budget: TimeBudget, may_write: bool) -> bool {
        if let Some(entry) = self.find(key) {
            return self.refuses(&entry, budget, may_write);
        }
        let router = &self.router;
        // This node's load says nothing about a grain that another node would activate.
        let refuses = self
            .admission()
            .is_some_and(|admission| admission.refuses_activation(self.name.text, budget))
            && router.owner(self.kind_id(), key.as_slice()) == Some(router.coordinator.me)
            && router.foreign_home(self.kind_id(), key).is_none();
        self.count_refused(None, usize::from(refuses));
        refuses
    }
}

/// Checks the HTTP requests for one handler of a durable kind.
#[cfg(feature = "http")]
pub(crate) struct EarlyRefusal {
    vtable: &'static KindVTable,
    method: MethodId,
}

#[cfg(feature = "http")]
impl EarlyRefusal {
    pub(crate) fn new<G: crate::grain::Grain>(method: MethodId) -> Self {
        Self {
            vtable: KindVTable::of::<G>(),
            method,
        }
    }

    /// Returns `true`, and counts the refusal, if a call has waited or would wait too long on this node.
    /// `is_keyed` tells whether it has an idempotency key, which makes any call wait like a write.
    pub(crate) fn applies(
        &self,
        system: &crate::system::ActorSystem,
        key: &str,
        budget: TimeBudget,
        is_keyed: bool,
    ) -> bool {
        let now = crate::base::time::now();
        let Some(host) = crate::grain::service::host_of(system, self.vtable) else {
            return budget.is_spent(now);
        };
        // So far, the call has waited only for this node, wherever its grain is.
        let is_late = match host.admission() {
            Some(admission) => admission.sheds(budget, now),
            None => budget.is_spent(now),
        };
        if is_late {
            host.count_refused(None, 1);
            return true;
        }

        if !host.may_refuse() {
            return false;
        }
        let may_write = is_keyed || host.writers.contains(self.method);
        let key = (self.vtable.parse_key)(key).and_then(|key| key.encode().ok());
        key.is_some_and(|key| host.refuses_key(&key, budget, may_write))
    }
}
