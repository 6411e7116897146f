//! Idempotency keys. A key is committed with the step that handled its call.
//!
//! An activation does not load its keys. It looks up those of the calls in its mailbox, unless its
//! [hashes](super::key_hashes) show that they are new. It otherwise holds only the keys that the store
//! does not have yet.

use std::sync::Arc;

use bytes::Bytes;

use super::key_table::{Handled, Known};
use super::step::ReplyStep;
use super::{Context, Core};
use crate::actor::call::kind::CallKind;
use crate::actor::call::request_attempt::AttemptNote;
use crate::actor::step::StepNumber;
use crate::actor::step::methods::{Handler, MethodTable};
use crate::actor::{InboundCall, StoreError, StoreErrorKind};
use crate::base::limits::IDEMPOTENCY_REPLY_BYTES;
use crate::persistence::jobs::expiry;
use crate::persistence::keys::http_key;
use crate::persistence::keys::key_scope::{KeyScope, Owner};
use crate::persistence::keys::retry_keys::RetryKeys;
use crate::persistence::records::digest::Digest;
use crate::persistence::records::format::{ATTEMPT_METHOD, TRANSACTION_METHOD};
use crate::persistence::records::key_record::KeyRecord;
#[cfg(feature = "saga")]
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{EntityId, Record, unavailable};

/// An idempotency key of one handler.
#[derive(Clone)]
pub(crate) struct Key {
    pub(crate) handler: Arc<Handler>,
    pub(crate) text: Bytes,
    /// The name of its record under the handler's current ID.
    pub(crate) name: Bytes,
    role: Role,
    /// The next spelling, which is an [alias](http_key) or the key in [its caller's scope](KeyScope). A call looks
    /// up all spellings, and is stored under the last.
    pub(super) alias: Option<Box<Self>>,
}

/// Which records under a spelling belong to the call.
#[derive(Clone, Copy)]
enum Role {
    Own(Owner),
    /// A caller's key without its scope, as akt 0.1 stored it. Only a record without an owner counts.
    Unscoped {
        may_get_reply: bool,
    },
}

impl Key {
    pub(crate) fn new(handler: Arc<Handler>, text: Bytes) -> Self {
        let name = KeyRecord::name(handler.id, &text);
        Self {
            handler,
            text,
            name,
            role: Role::Own(Owner::Service),
            alias: None,
        }
    }

    fn with_alias(mut self, text: Option<Bytes>) -> Self {
        self.alias = text.map(|text| Box::new(Self::new(Arc::clone(&self.handler), text)));
        self
    }

    fn in_scope(mut self, scope: &KeyScope) -> Self {
        let next = match self.alias.take() {
            Some(alias) => alias.in_scope(scope),
            None => Self {
                role: Role::Own(Owner::Caller),
                ..Self::new(Arc::clone(&self.handler), scope.stored_text(&self.text))
            },
        };
        self.alias = Some(Box::new(next));
        self.role = Role::Unscoped {
            may_get_reply: scope.has_derived(&self.text),
        };
        self
    }

    /// Returns the names that are looked up together for a message whose note has this key, and whose call has `other`.
    pub(crate) fn together_with(self, other: Option<Self>) -> Self {
        Self {
            alias: other.map(Box::new),
            ..self
        }
    }

    /// Returns `true` if the next calls are likely to look up the same name.
    pub(super) fn is_shared(&self) -> bool {
        self.handler.id == ATTEMPT_METHOD
    }

    pub(crate) fn spellings(&self) -> impl Iterator<Item = &Self> {
        std::iter::successors(Some(self), |key| key.alias.as_deref())
    }

    /// Returns the spelling under which a new call is stored.
    pub(super) fn stored(&self) -> &Self {
        self.spellings().last().unwrap_or(self)
    }

    /// Returns what a call may learn of the `earlier` one under this spelling, or `None` if that is unrelated.
    fn repeated(&self, earlier: &Handled) -> Result<Option<Handled>, StoreError> {
        match (self.role, earlier.record.owner) {
            (Role::Own(own), Some(owner)) if own != owner => Err(used_by_another_caller()),
            (Role::Own(_), _) => Ok(Some(earlier.clone())),
            (Role::Unscoped { .. }, Some(_)) => Ok(None),
            (Role::Unscoped { may_get_reply }, None) => {
                let mut earlier = earlier.clone();
                // `repeat_transaction` compares the digest of a transaction's caller.
                let names_caller = self.is_of_transaction() && earlier.record.arguments.is_some();
                if !may_get_reply && !names_caller {
                    earlier.record.reply = None;
                }
                Ok(Some(earlier))
            }
        }
    }

    pub(crate) fn is_of_transaction(&self) -> bool {
        self.handler.id == TRANSACTION_METHOD
    }

    /// Returns the record's name under each ID of the handler. It is read and written under all of
    /// them, so that a retry is recognized after a rename and also after its rollback.
    pub(crate) fn names(&self) -> impl Iterator<Item = Bytes> {
        let aliases = self.handler.aliases.iter();
        let aliases = aliases.map(|alias| KeyRecord::name(*alias, &self.text));
        std::iter::once(self.name.clone()).chain(aliases)
    }

    fn records(&self, entity: &EntityId, data: Bytes) -> impl Iterator<Item = Record> {
        self.names().map(move |name| Record {
            entity: entity.clone(),
            name,
            data: data.clone(),
            due: None,
        })
    }
}

pub(crate) fn used_by_another_caller() -> StoreError {
    StoreError::new(
        StoreErrorKind::KeyReused,
        "another caller has used this key",
    )
}

impl Core {
    /// Leaves it to the store to know the keys that no step has yet to write. No write may be in flight.
    pub(super) fn forget_written_keys(&mut self) {
        let unwritten = [&self.pipeline.pending, &self.step.changes];
        self.keys.written(|name| {
            self.chain.has_key(name) || unwritten.iter().any(|changes| changes.affects(name))
        });
    }

    /// Returns the key of a call, or `None` if it has none or its handler is unknown.
    pub(crate) fn key_in(
        &mut self,
        methods: &MethodTable,
        call: &InboundCall,
        scope: Option<&KeyScope>,
    ) -> Option<Key> {
        let key = match call.kind() {
            CallKind::Keyed(given) => {
                let handler = self.keys.handler(methods, call.method)?;
                Key::new(handler, given.text.clone()).with_alias(http_key::alias(given))
            }
            CallKind::Transaction(part) => {
                let text = part.key.clone()?;
                Key::new(self.keys.handler(methods, TRANSACTION_METHOD)?, text)
            }
            _ => return None,
        };
        Some(match scope {
            Some(scope) => key.in_scope(scope),
            None => key,
        })
    }

    /// Returns the key under which `note` is stored. It has no scope, because any actor can relay a call.
    pub(crate) fn note_key(&mut self, note: &AttemptNote) -> Key {
        Key::new(self.keys.pseudo_handler(ATTEMPT_METHOD), note.text.clone())
    }

    /// Ends the lookup of a note, and adds any `history` to the running step. Unlike a call's key, it replaces an earlier one.
    pub(crate) fn admit_note(&mut self, cx: &Context<'_>, key: Key, history: Option<Bytes>) {
        self.keys.consume(&key);
        if history.is_some() {
            let record = KeyRecord {
                history,
                ..KeyRecord::default()
            };
            self.put_key(cx, key, record);
        }
    }

    /// Takes back the note of a step that its handler's failure discards, so that any attempt can run it again.
    pub(crate) fn release_note(&mut self) {
        if self.is_discarding(self.current())
            && let Some(name) = self.step.changes.attempt_note()
        {
            self.keys.revert(&name);
            self.revert_call_record(&name);
        }
    }

    /// Returns `true` if the next call's key is known. Otherwise, a lookup must [begin](Self::begin_lookup).
    pub(crate) fn pin_key(&mut self, key: Key) -> bool {
        self.failure().is_some() || self.keys.pin(key)
    }

    /// Adds the key of a later call to that lookup.
    pub(crate) fn want_key(&mut self, key: Key) {
        self.keys.want(key);
    }

    /// The actor handles no message until [`end_lookup`](Self::end_lookup). An earlier write may still
    /// be in flight, but its keys are in memory and so are not looked up.
    pub(crate) fn begin_lookup(&mut self) -> Lookup {
        Lookup {
            keys: self.keys.begin_lookup(),
            tasks: self.tasks.wanted_names(),
            last_step: self.steps.last_ended(),
        }
    }

    pub(crate) fn end_lookup(&mut self, keys: Vec<Key>, found: Vec<Known>) {
        self.keys.end_lookup(keys, found);
        self.effects.wake_actor = true;
    }

    /// Counts the result of a lookup. If this returns a name, the driver must read the page of keys that
    /// follows it, and call [`end_key_page`](Self::end_key_page). The actor does not wait for that.
    pub(crate) fn count_lookup(&mut self, keys: &[Key], found: &[Known]) -> Option<Bytes> {
        // Hashes spare neither a repeat nor a transaction its lookup.
        let has_new_key = found.iter().any(|known| matches!(known, Known::Absent));
        if !has_new_key || keys.iter().any(Key::is_of_transaction) {
            return None;
        }
        self.keys.count_lookup()
    }

    /// Takes the record names in a page of the stored keys, or `None` if they could not be read.
    pub(crate) fn end_key_page(&mut self, page: Option<&[Bytes]>) {
        self.keys.end_page(page);
    }

    /// Returns the earlier call with this key. A key counts for as long as it is stored.
    pub(crate) fn earlier_call(&self, key: &Key) -> Result<Option<Handled>, StoreError> {
        for key in key.spellings() {
            match self.keys.get(key) {
                Some(Known::Failed(error)) => return Err(error.clone().unwritten()),
                Some(Known::Absent) => {}
                Some(Known::Handled(call)) => {
                    if let Some(earlier) = key.repeated(call)? {
                        return Ok(Some(earlier));
                    }
                }
                Some(Known::Wanted) | None => {
                    return Err(unavailable("the idempotency key was not looked up"));
                }
            }
        }
        Ok(None)
    }

    /// Like [`earlier_call`](Self::earlier_call), for the call that the running step handles.
    pub(crate) fn admit_key(&mut self, key: &Key) -> Result<Option<Handled>, StoreError> {
        let earlier = self.earlier_call(key);
        self.keys.consume(key);
        earlier
    }

    /// Adds a key to the running step. Without a `reply`, the handler has yet to give one.
    pub(crate) fn add_key(
        &mut self,
        cx: &Context<'_>,
        key: Key,
        arguments: Option<Digest>,
        reply: Option<Bytes>,
    ) {
        let record = KeyRecord {
            arguments,
            reply,
            ..KeyRecord::default()
        };
        self.put_key(cx, key, record);
    }

    /// Completes `record` with its age and its owner.
    fn put_key(&mut self, cx: &Context<'_>, mut key: Key, record: KeyRecord) {
        while let Some(next) = key.alias {
            key = *next;
        }
        let Role::Own(owner) = key.role else {
            unreachable!("invariant: the last spelling of a key is the caller's own");
        };
        let end = RetryKeys::of(&key.text).map(|keys| keys.end(cx.now));
        if let Some(end) = end
            && self.keys.count_retry_key(end, cx.expires_keys)
        {
            self.step.changes.put(expiry::key_task(cx.id, end));
            self.effects.start_expiry = true;
        }

        let record = KeyRecord {
            time: Some(end.unwrap_or(cx.now)),
            has_max_age: cx.expires_keys,
            owner: Some(owner),
            ..record
        };
        let awaits_reply = record.reply.is_none() && record.history.is_none();
        // Most handlers reply in their step, which replaces the record. A transaction's step is already closed.
        let data = if awaits_reply && !key.is_of_transaction() {
            self.keys.note_unencoded(&key);
            KeyRecord::placeholder()
        } else {
            record.encode()
        };
        for record in key.records(cx.id, data) {
            self.step.changes.put(record);
        }

        let call = Handled {
            running: awaits_reply.then_some(self.steps.current()),
            record,
            is_stored: false,
        };
        self.keys.insert(&key, call);
    }

    /// Takes back the key that the running step has added, so that a retry runs the handler again.
    pub(crate) fn release_key(&mut self, key: &Key) {
        for name in key.stored().names() {
            self.keys.remove(&name);
            self.revert_call_record(&name);
        }
    }

    /// Stores the reply to a keyed call, or notes that it has none.
    pub(crate) fn store_reply(
        &mut self,
        id: &EntityId,
        step: &ReplyStep,
        key: &Key,
        reply: Option<&Bytes>,
    ) {
        let key = key.stored();
        let call = self.keys.handled_mut(key);
        // A refused claim has removed the key, so a retry may have added it again.
        let Some(call) = call.filter(|call| call.running == Some(step.number)) else {
            return;
        };
        call.running = None;
        let Some(reply) = reply else {
            return;
        };
        if reply.len() <= IDEMPOTENCY_REPLY_BYTES {
            call.record.reply = Some(reply.clone());
        } else {
            call.record.had_large_reply = true;
        }
        let data = call.record.encode();
        self.keys.note_encoded(key);
        for record in key.records(id, data) {
            self.put_with_reply(step, record);
        }
    }
}

/// What must be read from the store before the next call can be opened.
pub(crate) struct Lookup {
    pub(crate) keys: Vec<Key>,
    /// The names of the records of tasks, which are current once `last_step` is committed.
    pub(crate) tasks: Vec<Bytes>,
    pub(crate) last_step: StepNumber,
}

/// A saga's host drops keys before they expire.
#[cfg(feature = "saga")]
impl Core {
    pub(crate) fn discard_key(&mut self) {
        self.step.changes.revert_puts(|record| {
            let is_key = RecordKind::Key.matches(&record.name) && record.due.is_none();
            if is_key {
                self.keys.revert(&record.name);
            }
            is_key
        });
    }

    pub(crate) fn key_names(&self) -> Vec<Bytes> {
        self.keys.names()
    }

    /// Deletes keys of earlier steps in the running one.
    pub(crate) fn delete_keys(&mut self, names: Vec<Bytes>) {
        for name in names {
            if !self.step.changes.affects(&name) {
                self.keys.remove(&name);
                self.step.changes.delete(name);
            }
        }
        // A lookup could find them until the deletion is written.
        self.block_next();
    }
}
