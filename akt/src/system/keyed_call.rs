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
    let encode = || {
        let mut loopback = Loopback::new(Encoding::Named).allow_private(true);
        message.encode(&mut loopback)?;
        let mut call = loopback.into_call().with_origin(Origin::current());
        let key = key_of(&mut call);
        call.set_kind(CallKind::Keyed(Box::new(key)));
        Ok(P::from_inbound(Box::new(call)))
    };
    match home.and_then(|home| ActorSystem::of_services(HomeServices::of(&home).as_any())) {
        Some(system) => system.enter(encode),
        None => encode(),
    }
}

/// Gives a call to the durable grain `target` a key, if a hand-written route makes it for a request that has one.
/// It refuses a tell that needs a key and cannot have one.
#[cfg(feature = "remote")]
#[inline]
pub(crate) fn with_request_key<P: WireProtocol>(
    message: P,
    target: &dyn crate::actor::RefTarget<P>,
) -> Result<P, Unsent<P>> {
    use crate::actor::call::ask_log::{Effect, Fate, LoggedAsk};
    use crate::actor::call::request_keys::{RequestScope, cannot_have_key};
    use crate::actor::refs::address::Address;
    use crate::actor::step::methods::MethodTable;

    let request = crate::actor::call::message_context::request_scope();
    let Some(RequestScope::Route { log, keys }) = request.as_deref() else {
        return Ok(message);
    };
    // A protocol does not say whether a method writes, so the grain drops the key of one that does not.
    if message.is_special() || (message.only_reads() && !P::DECLARED) {
        return Ok(message);
    }
    if !message.is_ask() {
        let is_keyless =
            message.is_local_only() || (message.replies_with_stream() && !message.only_reads());
        if keys.is_some() && is_keyless && !message.is_idempotent() {
            let fault = cannot_have_key(message.method());
            return Err(Unsent { fault, message });
        }
        // An ask logs itself, with its outcome.
        LoggedAsk::new(Arc::clone(log), message.method(), Effect::Always).end(Fate::Handled);
    }

    // The grain takes a call whose reply it cannot store for a relayed one.
    if message.is_idempotent() || message.is_local_only() || message.replies_with_stream() {
        return Ok(message);
    }
    let (Some(keys), Some(Address::Grain { kind, key })) = (keys, target.address()) else {
        return Ok(message);
    };

    let callee = (Some((kind, key)), message.method());
    let home = target.home().and_then(|home| home.downcast().ok());
    serialize(message, home, |call| {
        let canonical = MethodTable::of::<P>().canonical(call.method, &call.body);
        let arguments = canonical.map_or_else(|| call.body.clone(), |it| it.unordered);
        match call.sink {
            Some(_) => keys.for_ask(callee, &arguments),
            None => keys.for_tell(callee, &arguments),
        }
    })
}
