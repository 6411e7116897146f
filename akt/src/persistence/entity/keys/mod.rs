//! Idempotency keys. A key is committed with the step that handled its call.
//!
//! An activation does not load its keys. It [looks up](lookup) those of the calls in its mailbox,
//! and otherwise holds only the ones that the store does not have yet.

#[cfg(feature = "saga")]
mod forget;
mod lookup;
mod memory;
mod reply;

use std::sync::Arc;

use bytes::Bytes;

pub(super) use self::memory::{Counter, IdleKeys, Keys};
use self::memory::{Handled, Known};
use self::reply::KeyedSink;
use super::{Entity, State};
use crate::actor::durable::Gate;
use crate::actor::durable::methods::Handler;
use crate::actor::meter::Measure;
use crate::actor::{AskFault, InboundCall, StoreError, StoreErrorKind};
use crate::base::limits::{IDEMPOTENCY_SWEEP_DELAY, SAGA_FOREIGN_CALL_TIME};
use crate::base::text::Sanitized;
use crate::persistence::digest::Digest;
use crate::persistence::format::{SAGA_KEY_PREFIX, TRANSACTION_METHOD};
use crate::persistence::journal::{millis, unavailable};
use crate::persistence::key_record::{KeyRecord, Retention};
use crate::persistence::store::Record;
use crate::persistence::{expiry, key_alias};
use crate::wire::MethodId;

/// An idempotency key of one handler.
#[derive(Clone)]
pub(super) struct Key {
    handler: Arc<Handler>,
    text: Bytes,
    /// The name of its record under the handler's current ID.
    pub(super) name: Bytes,
    /// [Another spelling](key_alias), which has its own record.
    alias: Option<Box<Self>>,
}

impl Key {
    fn new(handler: Arc<Handler>, text: Bytes) -> Self {
        let name = KeyRecord::name(handler.id, &text);
        Self {
            handler,
            text,
            name,
            alias: None,
        }
    }

    fn with_alias_from(mut self, arguments: &[u8]) -> Self {
        let text = key_alias::read(&self.text, arguments);
        self.alias = text.map(|text| Box::new(Self::new(Arc::clone(&self.handler), text)));
        self
    }

    fn spellings(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(self.alias.as_deref())
    }

    fn is_of_transaction(&self) -> bool {
        self.handler.id == TRANSACTION_METHOD
    }

    /// Returns the record's name under each ID of the handler. It is read and written under all of
    /// them, so that a retry is recognized after a rename and also after its rollback.
    fn names(&self) -> impl Iterator<Item = Bytes> {
        let aliases = self.handler.aliases.iter();
        let aliases = aliases.map(|alias| KeyRecord::name(*alias, &self.text));
        std::iter::once(self.name.clone()).chain(aliases)
    }
}

impl State {
    /// Leaves it to the store to know the keys that no step has yet to write. No write may be in flight.
    pub(super) fn forget_written_keys(&mut self) {
        let unwritten = [self.pipeline.pending(), self.open.changes()];
        self.keys.written(|name| {
            self.transactions.has_key(name) || unwritten.iter().any(|changes| changes.affects(name))
        });
    }
}

impl Entity {
    fn retention(&self) -> Retention {
        Retention::of(self.options)
    }

    /// Returns `None` if no handler has this ID.
    pub(super) fn key(&self, state: &mut State, method: MethodId, text: Bytes) -> Option<Key> {
        let handler = state.keys.handler(self.methods, method)?;
        Some(Key::new(handler, text))
    }

    /// Returns the earlier call with this key, unless the key is new or has expired.
    fn earlier_call(&self, state: &State, key: &Key) -> Result<Option<Handled>, StoreError> {
        key.spellings()
            .find_map(|key| self.call_under(state, key).transpose())
            .transpose()
    }

    fn call_under(&self, state: &State, key: &Key) -> Result<Option<Handled>, StoreError> {
        let count = state.keys.counter().map(|counter| counter.count);
        match (state.keys.get(key), count) {
            (Some(Known::Failed(error)), _) => Err(self.named(error).unwritten()),
            (Some(Known::Absent), Some(_)) => Ok(None),
            (Some(Known::Handled(call)), Some(count)) => {
                let is_kept = self.retention().keeps(&call.record, count, self.now());
                Ok(is_kept.then(|| call.clone()))
            }
            _ => Err(unavailable("the idempotency key was not looked up")),
        }
    }

    /// Returns `true` if a call with this key would run its handler.
    pub(super) fn is_new_key(&self, method: MethodId, text: Bytes, arguments: &[u8]) -> bool {
        let state = &mut *self.state.lock();
        let key = self.key(state, method, text);
        let key = key.map(|key| key.with_alias_from(arguments));
        key.is_none_or(|key| matches!(self.earlier_call(state, &key), Ok(None)))
    }

    pub(super) fn admit_keyed(
        self: &Arc<Self>,
        text: Bytes,
        checks_arguments: bool,
        mut call: InboundCall,
        decode: &mut dyn FnMut(InboundCall) -> bool,
    ) {
        let mut state = self.state.lock();
        let Some(key) = self.key(&mut state, call.method, text) else {
            drop(state);
            // This refuses the call, and names the missing handler.
            decode(call);
            return;
        };
        let key = key.with_alias_from(&call.body);
        let earlier = self.earlier_call(&state, &key);
        state.keys.consume(&key);
        drop(state);
        let earlier = match earlier {
            Ok(earlier) => earlier,
            Err(error) => return self.refuse_keyed(call, error),
        };
        let canonical = self.methods.canonical(call.method, &call.body);
        let arguments = canonical.map(|canonical| Digest::new(key.handler.fingerprint, &canonical));
        let has_stable_order = || self.methods.has_stable_order(call.method, &call.body);
        if let (Some(earlier), Some(arguments)) = (&earlier, &arguments)
            && let Some(first) = &earlier.record.arguments
            && first.differs(arguments, has_stable_order)
            && let Err(error) = self.key_reused(&key, checks_arguments)
        {
            return self.refuse_keyed(call, error);
        }
        let sink = KeyedSink::new(Arc::clone(self), self.step(), key.clone(), call.sink.take());
        if let Some(earlier) = earlier {
            return sink.repeat(earlier);
        }
        call.sink = Some(Box::new(sink));
        if decode(call) {
            self.add_key(key, arguments, None);
        }
    }

    pub(super) fn transaction_key(&self, text: Bytes) -> Option<Key> {
        self.key(&mut self.state.lock(), TRANSACTION_METHOD, text)
    }

    /// Answers the envelope of a transaction and returns `true`, unless its key is new.
    ///
    /// The stored response has the replies of grains that do not authorize this call, so a caller
    /// from outside the cluster gets it only if it is the `owner` that made the first one.
    pub(super) fn repeat(
        self: &Arc<Self>,
        key: &Key,
        owner: Option<&Digest>,
        envelope: &mut InboundCall,
    ) -> bool {
        let mut state = self.state.lock();
        let earlier = self.earlier_call(&state, key);
        state.keys.consume(key);
        drop(state);
        let Some(earlier) = earlier.transpose() else {
            return false;
        };
        let earlier = earlier.and_then(|earlier| {
            let first = earlier.record.arguments.as_ref();
            let is_same = |owner| first.is_some_and(|first| !first.differs(owner, || true));
            let detail = "another caller has used this key";
            // An erasure leaves neither the replies nor the owner.
            if owner.is_none_or(is_same) || earlier.record.reply.is_none() {
                return Ok(earlier);
            }
            Err(StoreError::new(StoreErrorKind::KeyReused, detail))
        });
        let caller = envelope.sink.take();
        match (earlier, caller) {
            (Ok(earlier), caller) => {
                let caller = match self.journal.grains.get() {
                    Some(grains) => caller.map(|caller| grains.unsealing(caller)),
                    None => caller,
                };
                KeyedSink::new(Arc::clone(self), self.step(), key.clone(), caller).repeat(earlier);
            }
            (Err(error), Some(caller)) => caller.fault(AskFault::Store(error)),
            (Err(_), None) => {}
        }
        true
    }

    fn refuse_keyed(&self, call: InboundCall, error: StoreError) {
        if call.sink.is_none() {
            tracing::error!(entity = ?self.path(), error = %Sanitized(&error), "dropping a tell with an idempotency key");
        }
        call.refuse(AskFault::Store(error));
    }

    /// Reports that a key came with other arguments. Fails if the kind or the call asks for that.
    fn key_reused(&self, key: &Key, checks_arguments: bool) -> Result<(), StoreError> {
        let method = key.handler.name;
        self.system
            .count(Measure::KEY_REUSE, self.actor.type_name(), 1);
        if checks_arguments || self.options.check_arguments {
            let detail = format!("`{method}` has already handled this key");
            return Err(self.named(&StoreError::new(StoreErrorKind::KeyReused, detail)));
        }
        tracing::warn!(
            entity = ?self.path(),
            method,
            key = %key.text.escape_ascii(),
            "idempotency key reused with other arguments; returning the first call's reply"
        );
        Ok(())
    }

    /// Adds a key to the running step. Without a `reply`, the handler has yet to give one.
    pub(super) fn add_key(&self, mut key: Key, arguments: Option<Digest>, reply: Option<Bytes>) {
        // The counter advances when the step ends, so both spellings take one place in the window.
        if let Some(alias) = key.alias.take() {
            self.add_key(*alias, arguments.clone(), reply.clone());
        }
        let now = self.now();
        let retention = self.retention();
        let state = &mut *self.state.lock();
        let mut counter = state.keys.counter().unwrap_or_default();
        let mut time = now;
        if key.text.starts_with(SAGA_KEY_PREFIX.as_bytes()) {
            // The saga repeats its call for up to one period. The second allows for clock skew, and
            // rounding lets one task delete many keys.
            let period = millis(SAGA_FOREIGN_CALL_TIME);
            time = (now + 2 * period).next_multiple_of(period);
            if !state.keys.is_complete() {
                let due = time.saturating_add(retention.ttl);
                let task = expiry::key_task(&self.id, retention, due);
                state.open.changes_mut().put(task);
                self.journal.start_expiry(&self.system);
            }
        }
        let record = KeyRecord {
            number: counter.count,
            time: Some(time),
            arguments,
            retention: Some(retention),
            reply,
            precedes_rename: false,
        };
        counter.count += 1;
        for record in self.key_records(&key, &record) {
            state.open.changes_mut().put(record);
        }
        let call = Handled {
            running: record.reply.is_none().then_some(state.steps.current()),
            record,
            is_stored: false,
        };
        state.keys.insert(key, call);
        for expired in state.keys.evict(retention, counter.count, now) {
            expired
                .names()
                .for_each(|name| state.open.changes_mut().delete(name));
        }
        // The key that leaves the window now is no younger than this one, so it has expired by
        // `now + ttl`. One task covers all keys that expire before it is due.
        let delay = match retention.ttl {
            0 => millis(IDEMPOTENCY_SWEEP_DELAY),
            ttl => ttl + ttl.div_ceil(2),
        };
        // A task that is due later than a new one would be was written under a longer `ttl`.
        let is_covered = (now + retention.ttl.max(1)..=now + delay).contains(&counter.sweep_due);
        if !state.keys.is_complete() && counter.count > retention.window && !is_covered {
            counter.sweep_due = now + delay;
            let task = expiry::key_task(&self.id, retention, counter.sweep_due);
            state.open.changes_mut().put(task);
            self.journal.start_expiry(&self.system);
        }
        // A step that is rolled back must not use up a number, which would shorten the window.
        state.open.set_counter(Some(counter));
    }

    fn key_records(&self, key: &Key, record: &KeyRecord) -> impl Iterator<Item = Record> {
        let data = record.encode();
        key.names().map(move |name| Record {
            entity: self.id.clone(),
            name,
            data: data.clone(),
            due: None,
        })
    }
}
