//! Calls with an idempotency key. The reply is stored with the key, and held until the step commits.

use std::convert::identity;

use bytes::Bytes;

use super::attempts::{diverged, report};
use super::{CallStep, reply_with};
use crate::actor::call::kind::CallKey;
use crate::actor::meter::Measure;
use crate::actor::step::output::{OpenReply, Output, Verdict};
use crate::actor::step::ticket::uncertain;
use crate::actor::{AskFault, InboundCall, ReplySink, StoreError, StoreErrorKind};
use crate::base::limits::IDEMPOTENCY_REPLY_BYTES;
use crate::base::text::Sanitized;
use crate::persistence::entity::Entity;
use crate::persistence::entity::proto::{Handled, Key, used_by_another_caller};
use crate::persistence::keys::http_key;
use crate::persistence::keys::key_scope::KeyScope;
use crate::persistence::records::digest::Digest;
use crate::persistence::records::format::{SAGA_KEY_PREFIX, rejected};
use crate::wire::{AlignedBuffer, EncodeError, Purpose};

/// Runs `call` unless its key was handled. If the `given` key has the hash of a request, that is compared in place of
/// the arguments.
pub(super) fn admit_keyed(
    entity: &Entity,
    key: Option<Key>,
    given: &CallKey,
    mut call: InboundCall,
    decode: &mut dyn FnMut(InboundCall) -> bool,
) {
    let Some(key) = key else {
        // This refuses the call, and names the missing handler.
        decode(call);
        return;
    };
    let earlier = entity.core().admit_key(&key);
    let earlier = match earlier {
        Ok(earlier) => earlier,
        Err(error) => return refuse_keyed(entity, call, error),
    };
    if let Some(attempt) = &given.attempt {
        let digest = http_key::route_digest(given, attempt.history());
        return match earlier {
            Some(earlier) => repeat_for_route(entity, &key, earlier, &digest, call),
            None => run(entity, key, Some(digest), call, decode),
        };
    }
    let arguments = http_key::request_digest(given).or_else(|| {
        let canonical = entity.methods.canonical(call.method, &call.body)?;
        Some(Digest::new(key.handler.fingerprint, &canonical))
    });
    let has_stable_order = || entity.methods.has_stable_order(call.method, &call.body);
    if let (Some(earlier), Some(arguments)) = (&earlier, &arguments)
        && let Some(first) = &earlier.record.arguments
        && first.differs(arguments, has_stable_order)
        && let Err(error) = key_reused(entity, &key)
    {
        return refuse_keyed(entity, call, error);
    }
    match earlier {
        Some(earlier) => KeyedSink::new(entity, None, call.sink.take()).repeat(earlier),
        None => run(entity, key, arguments, call, decode),
    }
}

/// Runs a call whose key is new.
fn run(
    entity: &Entity,
    key: Key,
    arguments: Option<Digest>,
    mut call: InboundCall,
    decode: &mut dyn FnMut(InboundCall) -> bool,
) {
    let cx = entity.context();
    let sink = KeyedSink::new(entity, Some(key.clone()), call.sink.take());
    call.sink = Some(Box::new(sink));
    if decode(call) {
        entity.core().add_key(&cx, key, arguments, None);
    }
}

/// Replies to a repeated call whose key is derived from the request of a hand-written route.
fn repeat_for_route(
    entity: &Entity,
    key: &Key,
    earlier: Handled,
    digest: &Digest,
    mut call: InboundCall,
) {
    let first = earlier.record.arguments.as_ref();
    let has_other_request = first.is_some_and(|first| first.differs(digest, || false));
    let has_other_history = first.is_some_and(|first| first.differs(digest, || true));
    // A new time or ID in the arguments looks like another call, which the stored reply would silently drop.
    let error = if has_other_request {
        already_handled(key.handler.name)
    } else if has_other_history {
        diverged(key.handler.name)
    } else {
        return KeyedSink::new(entity, None, call.sink.take()).repeat(earlier);
    };
    report(entity, &error);
    refuse_keyed(entity, call, entity.named(&error));
}

fn already_handled(method: &str) -> StoreError {
    let detail = format!("`{method}` has already handled this key");
    StoreError::new(StoreErrorKind::KeyReused, detail)
}

/// Replies to the call of a transaction and returns `true`, unless its key is new.
pub(crate) fn repeat_transaction(entity: &Entity, key: &Key, call: &mut InboundCall) -> bool {
    let earlier = entity.core().admit_key(key);
    let Some(earlier) = earlier.transpose() else {
        return false;
    };
    let earlier = earlier.and_then(|earlier| {
        // Only akt 0.1 stored arguments with a transaction's key, and they are a digest of its caller.
        if let Some(first) = &earlier.record.arguments
            && let Some(scope) = KeyScope::of(call)
            && first.differs(&scope.transaction_digest(), || true)
        {
            return Err(used_by_another_caller());
        }
        Ok(earlier)
    });
    let caller = call.sink.take();
    match (earlier, caller) {
        (Ok(earlier), caller) => {
            let caller = match entity.journal.grains.get() {
                Some(grains) => caller.map(|caller| grains.unsealing(caller)),
                None => caller,
            };
            KeyedSink::new(entity, None, caller).repeat(earlier);
        }
        (Err(error), Some(caller)) => caller.fault(AskFault::Store(error)),
        (Err(_), None) => {}
    }
    true
}

fn refuse_keyed(entity: &Entity, call: InboundCall, error: StoreError) {
    if call.sink.is_none() {
        tracing::error!(entity = ?entity.path(), error = %Sanitized(&error), "dropping a tell with an idempotency key");
    }
    call.refuse(AskFault::Store(error));
}

/// Reports that a key came with other arguments. Fails unless the key is that of a saga's step.
fn key_reused(entity: &Entity, key: &Key) -> Result<(), StoreError> {
    let method = key.handler.name;
    entity
        .system
        .count(Measure::KEY_REUSE, entity.actor.type_name(), 1);
    // A saga repeats a call to learn its outcome, with the arguments that its current code computes.
    // After a refusal, it could not tell whether the call has taken effect.
    if !key.text.starts_with(SAGA_KEY_PREFIX.as_bytes()) {
        return Err(entity.named(&already_handled(method)));
    }
    tracing::warn!(
        entity = ?entity.path(),
        method,
        key = %key.text.escape_ascii(),
        "idempotency key reused with other arguments; returning the first call's reply"
    );
    Ok(())
}

struct KeyedSink {
    step: CallStep,
    /// `None` if the step adds no key.
    key: Option<Key>,
    caller: Option<Box<dyn ReplySink>>,
    _open: Option<OpenReply>,
}

impl KeyedSink {
    fn new(entity: &Entity, key: Option<Key>, caller: Option<Box<dyn ReplySink>>) -> Self {
        let owner = entity.actor.base().owner().filter(|_| caller.is_some());
        Self {
            step: CallStep::current(entity),
            key,
            caller,
            _open: owner.map(OpenReply::new),
        }
    }

    /// Replies to a repeated call.
    fn repeat(self, earlier: Handled) {
        let outcome = earlier.record.reply.ok_or_else(|| match earlier.running {
            Some(_) => AskFault::NoReply,
            None if earlier.record.had_large_reply => {
                let detail = format!("it had more than {IDEMPOTENCY_REPLY_BYTES} bytes");
                AskFault::Store(StoreError::new(StoreErrorKind::ReplyNotKept, detail))
            }
            None => AskFault::ReplyNotSent(
                "this idempotency key was handled, but no reply was stored for this caller".into(),
            ),
        });
        // The original call may be committed even if this step is not.
        self.send(outcome, uncertain);
    }

    fn store(&self, reply: Option<&Bytes>) {
        let Some(key) = &self.key else { return };
        let step = self.step.replying();
        let entity = &self.step.entity;
        entity.core().store_reply(&entity.id, &step, key, reply);
    }

    fn send(mut self, outcome: Result<Bytes, AskFault>, on_failure: fn(AskFault) -> AskFault) {
        let Some(caller) = self.caller.take() else {
            return;
        };
        let is_result = outcome.is_ok();
        let claim = self.step.claim.clone();
        let decide = move |verdict: Verdict| claim.check().and(verdict.map_err(on_failure));
        let send = move |verdict: Verdict| match decide(verdict).and(outcome) {
            Ok(reply) => reply_with(caller, &reply),
            Err(fault) => caller.fault(fault),
        };
        let ticket = self.step.ticket();
        ticket.hold_reply(is_result, Output::Reply, Box::new(send));
    }
}

impl ReplySink for KeyedSink {
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    ) {
        let mut buffer = AlignedBuffer::new().with_purpose(Purpose::Storage);
        if let Err(error) = self.step.entity.system.enter(|| encode(&mut buffer)) {
            // No retry could get this reply, so the call is rolled back while that is possible.
            let running = self.step.ticket().running();
            let is_own_step = running.is_some_and(|running| running.step == self.step.number);
            if is_own_step && !matches!(error, EncodeError::TooLarge { .. }) {
                self.step.entity.core().accept::<()>(Err(rejected(&error)));
            }
            return self.fault(AskFault::ReplyNotSent(error.to_string().into()));
        }
        let reply = Bytes::copy_from_slice(buffer.as_slice());
        self.store(Some(&reply));
        self.send(Ok(reply), identity);
    }

    fn fault(self: Box<Self>, fault: AskFault) {
        if self.step.is_undone_by(&fault) {
            if let Some(key) = &self.key {
                self.step.entity.core().release_key(key);
            }
            return self.send(Err(fault), identity);
        }
        self.store(None);
        let fault = match fault {
            // The key is committed with the handler's changes, so no retry can succeed.
            AskFault::Unavailable(why) | AskFault::Internal(why) => AskFault::ReplyNotSent(why),
            fault => uncertain(fault),
        };
        self.send(Err(fault), identity);
    }
}
