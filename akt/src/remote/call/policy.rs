//! Authorization of single calls from clients and other datacenters.
//!
//! Such a call carries its origin to the node that hosts its target, even if other members forward
//! it. That node knows the target's names, so it applies the policy, before any activation.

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
        if call.outsider.is_internal() {
            return true;
        }
        if call.is_for(private) {
            tracing::debug!(caller = ?call.outsider, "call to a private handler refused");
            self.stats.denied();
            return false;
        }
        let Some(policy) = &self.hooks.authorize_call else {
            return true;
        };
        let method = call.keyed_method().unwrap_or(call.method);
        // This stays `false` if user code panics.
        let mut is_permitted = false;
        contain(|| {
            let described = describe(call.outsider.clone(), method);
            is_permitted = described.is_some_and(|described| policy(&described));
        });
        if !is_permitted {
            tracing::debug!(caller = ?call.outsider, ?method, "call refused by `authorize_call`");
            self.stats.denied();
        }
        is_permitted
    }

    /// Warns, once for each system, that the policy does not apply to a client that counts as a member.
    pub(in crate::remote) fn warn_of_unchecked_client(&self, certificate: &PeerCertificate) {
        let has_policy = self.hooks.authorize_call.is_some();
        if has_policy && self.system().is_first_warning("unchecked client", "") {
            tracing::warn!(
                names = ?certificate.names(),
                "a client has a member's certificate, so `authorize_call` does not check its calls; \
                 give it a client certificate"
            );
        }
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

    /// Applies the policy to a request from outside the cluster that reaches no actor.
    #[cfg(feature = "cluster")]
    pub(crate) fn permits_request(&self, call: &CallInfo, without_policy: bool) -> bool {
        // This stays `false` if user code panics.
        let mut is_permitted = false;
        match &self.core.hooks.authorize_call {
            Some(policy) => {
                contain(|| is_permitted = policy(call));
            }
            None => is_permitted = without_policy,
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
