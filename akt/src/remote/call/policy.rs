//! Authorization of single calls from clients and other datacenters.
//!
//! Such a call carries its origin to the node that hosts its target, even if other members forward
//! it. That node knows the target's names, so it applies the policy, before any activation.

use std::sync::atomic::Ordering;

use crate::actor::call::caller::Credentials;
use crate::actor::{AnyRef, CallInfo, Caller, InboundCall, PrivateMethod};
use crate::base::panic::contain;
use crate::remote::Remote;
use crate::remote::authorize::{PeerCertificate, Permissions};
use crate::remote::core::Core;
use crate::wire::MethodId;

pub(in crate::remote) type CallPolicy = dyn Fn(&CallInfo) -> bool + Send + Sync;

/// Returns the origin of the calls on a connection.
pub(in crate::remote) fn identify(
    permissions: Permissions,
    certificate: impl FnOnce() -> Option<PeerCertificate>,
    datacenter: Option<&str>,
) -> Caller {
    if permissions == Permissions::MEMBER {
        return Caller::INTERNAL;
    }
    let names = certificate().map(|certificate| certificate.names().to_vec());
    Caller::from_credentials(Credentials {
        certificate_names: names.unwrap_or_default(),
        datacenter: datacenter.map(str::to_owned),
        ..Credentials::default()
    })
}

impl Core {
    /// Applies the policy. `describe` names the call, and a call that it cannot name is refused.
    /// No policy can open the target's `private` handlers.
    fn permits(
        &self,
        call: &InboundCall,
        private: &[PrivateMethod],
        describe: impl FnOnce(Caller, MethodId) -> Option<CallInfo>,
    ) -> bool {
        if !call.origin.is_peer() {
            return true;
        }
        if call.is_for(private) {
            tracing::debug!(caller = ?call.origin.caller(), "call to a private handler refused");
            self.stats.denied();
            return false;
        }
        let Some(policy) = &self.hooks.authorize_call else {
            let lacks_policy = self.lacks_policy();
            if lacks_policy {
                self.stats.denied();
            }
            return !lacks_policy;
        };
        let method = call.method;
        // This stays `false` if user code panics.
        let mut is_permitted = false;
        contain(|| {
            let described = describe(call.origin.caller(), method);
            is_permitted = described.is_some_and(|described| policy(&described));
        });
        if !is_permitted {
            tracing::debug!(caller = ?call.origin.caller(), ?method, "call refused by `authorize_call`");
            self.stats.denied();
        }
        is_permitted
    }

    /// Returns `true` if another member has a policy, and this node would let calls get around it.
    fn lacks_policy(&self) -> bool {
        self.hooks.lacks_call_policy.load(Ordering::Relaxed)
    }

    pub(in crate::remote) fn permits_actor(&self, call: &InboundCall, actor: &AnyRef) -> bool {
        self.permits(call, actor.private_methods(), |caller, method| {
            actor.describe_call(caller, method)
        })
    }
}

impl Remote {
    #[cfg(feature = "cluster")]
    pub(crate) fn has_call_policy(&self) -> bool {
        self.core.hooks.authorize_call.is_some()
    }

    /// Returns `true` if a call from outside the cluster can be refused without a hook.
    #[cfg(feature = "cluster")]
    pub(crate) fn checks_calls(&self) -> bool {
        self.has_call_policy() || self.core.lacks_policy()
    }

    /// Returns the flag to set while another member has a policy, or `None` if this node serves calls regardless.
    #[cfg(feature = "cluster")]
    pub(crate) fn missing_policy_flag(
        &self,
    ) -> Option<std::sync::Arc<std::sync::atomic::AtomicBool>> {
        let hooks = &self.core.hooks;
        let serves = self.has_call_policy() || hooks.allows_unchecked_calls;
        (!serves).then(|| std::sync::Arc::clone(&hooks.lacks_call_policy))
    }

    /// Applies the policy to a request from outside the cluster that reaches no actor.
    #[cfg(feature = "cluster")]
    pub(crate) fn permits_request(&self, call: &CallInfo, without_policy: bool) -> bool {
        // This stays `false` if user code panics.
        let mut is_permitted = false;
        match &self.core.hooks.authorize_call {
            Some(policy) => {
                contain(|| is_permitted = policy(call));
            }
            None => is_permitted = without_policy && !self.core.lacks_policy(),
        }
        if !is_permitted {
            tracing::debug!(?call, "request refused");
            self.core.stats.denied();
        }
        is_permitted
    }

    /// Returns `false` if the call comes from outside the cluster, and the policy refuses it.
    pub(crate) fn permits(
        &self,
        call: &InboundCall,
        private: &[PrivateMethod],
        describe: impl FnOnce(Caller, MethodId) -> Option<CallInfo>,
    ) -> bool {
        self.core.permits(call, private, describe)
    }
}
