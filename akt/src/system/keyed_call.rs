//! Serializes a call together with an idempotency key.

use std::sync::Arc;

use super::ActorSystem;
use crate::actor::call::kind::{CallKey, CallKind};
use crate::actor::call::origin::Origin;
use crate::actor::cell::services::HomeServices;
use crate::actor::remoting::loopback::Loopback;
use crate::actor::{InboundCall, Remoting, SendFault, Unsent, WireProtocol};
use crate::dispatch::Home;
use crate::wire::Encoding;

/// Returns `message` as a call with the key that `key_of` chooses.
pub(crate) fn serialize<P: WireProtocol>(
    message: P,
    home: Option<Arc<Home>>,
    key_of: impl FnOnce(&mut InboundCall) -> CallKey,
) -> Result<P, Unsent<P>> {
    let message = match message.into_inbound() {
        // A full mailbox has returned the serialized call.
        Ok(call) => return Ok(P::from_inbound(call)),
        Err(message) => message,
    };
    if !<P::Remoting as Remoting>::REMOTE {
        let fault = SendFault::NotRemote;
        return Err(Unsent { fault, message });
    }
    let mut loopback = Loopback::new(Encoding::Named).allow_private(true);
    match home.and_then(|home| ActorSystem::of_services(HomeServices::of(&home).as_any())) {
        Some(system) => system.enter(|| message.encode(&mut loopback))?,
        None => message.encode(&mut loopback)?,
    }
    let mut call = loopback.into_call().with_origin(Origin::current());
    let key = key_of(&mut call);
    call.set_kind(CallKind::Keyed(Box::new(key)));
    Ok(P::from_inbound(Box::new(call)))
}

/// Gives a call to the durable grain `target` a key, if a hand-written route makes it for a request that has one.
#[cfg(feature = "http")]
#[inline]
pub(crate) fn with_request_key<P: WireProtocol>(
    message: P,
    target: &dyn crate::actor::RefTarget<P>,
) -> Result<P, Unsent<P>> {
    use crate::actor::refs::address::Address;

    let Some(keys) = crate::actor::call::message_context::request_keys() else {
        return Ok(message);
    };
    let needs_key = !message.is_idempotent() && !message.only_reads();
    let can_have_key =
        !message.is_special() && !message.is_local_only() && !message.replies_with_stream();
    let (true, Some(Address::Grain { kind, key })) = (needs_key && can_have_key, target.address())
    else {
        return Ok(message);
    };

    let callee = (Some((kind, key)), message.method());
    let home = target.home().and_then(|home| home.downcast().ok());
    serialize(message, home, |call| match call.sink {
        Some(_) => keys.for_ask(callee, call.body.clone()),
        None => keys.for_tell(callee, &call.body),
    })
}
