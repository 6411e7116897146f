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

/// Gives a call to the durable grain `target` a key, if it is made for a request to a hand-written route that has one.
/// It refuses a call that needs a key and cannot have one.
#[cfg(feature = "remote")]
#[inline]
pub(crate) fn with_request_key<P: WireProtocol>(
    message: P,
    target: &dyn crate::actor::RefTarget<P>,
) -> Result<P, Unsent<P>> {
    use crate::actor::call::ask_log::{Effect, Fate, LoggedAsk};
    use crate::actor::call::request_keys::RequestScope;
    use crate::actor::refs::address::Address;

    let Some(request) = crate::actor::call::message_context::request_scope() else {
        return Ok(message);
    };
    // A protocol does not say whether a method writes. One that returns a stream is taken for a read.
    let reads = message.only_reads() && (!P::DECLARED || message.replies_with_stream());
    if message.is_special() || reads {
        return Ok(message);
    }
    // An ask logs itself, with its outcome.
    if let RequestScope::Route { log, .. } = &*request
        && !message.is_ask()
    {
        LoggedAsk::new(Arc::clone(log), message.method(), Effect::Always).end(Fate::Handled);
    }

    let needs_key = request.attempt().is_some() && !message.is_idempotent();
    let (true, Some(Address::Grain { kind, key })) = (needs_key, target.address()) else {
        return Ok(message);
    };
    if message.is_local_only() || message.replies_with_stream() {
        let fault = cannot_have_key(message.method());
        return Err(Unsent { fault, message });
    }

    let callee = (Some((kind, key)), message.method());
    let home = target.home().and_then(|home| home.downcast().ok());
    match &*request {
        RequestScope::Route { keys: None, .. } => Ok(message),
        RequestScope::Route {
            keys: Some(keys), ..
        } => serialize(message, home, |call| match call.sink {
            Some(_) => keys.for_ask(callee, call.body.clone()),
            None => keys.for_tell(callee, &call.body),
        }),
        RequestScope::Relayed(attempt) => serialize(message, home, |_| attempt.relayed_key()),
    }
}

#[cfg(feature = "remote")]
#[cold]
fn cannot_have_key(method: &str) -> SendFault {
    use crate::actor::{StoreError, StoreErrorKind};

    let detail = format!(
        "`{method}` is `local` or returns a stream, so it cannot use the HTTP request's idempotency key, and a retry \
         would repeat it; mark it `idempotent`, or make its change in another handler"
    );
    SendFault::Store(StoreError::new(StoreErrorKind::Rejected, detail))
}
