//! What an activation knows about its idempotency keys.

use std::collections::HashMap;
use std::mem::take;
use std::sync::Arc;

use bytes::Bytes;

use super::changes::Changes;
use super::key_hashes::KeyHashes;
use super::keys::Key;
use super::numbers::Sequence;
use crate::actor::StoreError;
use crate::actor::step::StepNumber;
use crate::actor::step::methods::{Handler, MethodTable};
use crate::base::limits::RETRY_KEYS_PER_TASK;
use crate::persistence::records::format::{ATTEMPT_METHOD, TRANSACTION_METHOD};
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::record_kind::RecordKind;
use crate::wire::MethodId;

#[derive(Default)]
pub(crate) struct Keys {
    /// By record name. A key stays here while the store may not have its latest record, so the
    /// store's answer for any other key is current.
    known: HashMap<Bytes, Known>,
    /// What is known about the keys that are not in memory.
    hashes: KeyHashes,
    /// The key of the call that is about to be handled. It must stay known until then.
    pinned: Option<Bytes>,
    pinned_alias: Option<Box<Key>>,
    /// The note of an attempt that the running step has replaced, with its name. The store may not have it yet.
    replaced: Option<Box<(Bytes, Handled)>>,
    /// The name of the running step's key, while the step has only a placeholder for its record.
    unencoded: Option<Bytes>,
    /// The keys for the next lookup.
    wanted: Vec<Key>,
    is_looking_up: bool,
    handlers: Vec<Arc<Handler>>,
    /// The number of retry keys that this activation has added, and when its last task to delete them is due.
    retry_keys: (usize, u64),
}

/// The keys of an idle entity. Those of one that has handled no keyed call take no allocation.
#[derive(Default)]
pub(crate) enum IdleKeys {
    #[default]
    Unread,
    None,
    Some(Box<Keys>),
}

impl From<Keys> for IdleKeys {
    fn from(keys: Keys) -> Self {
        // Every use of a key registers its handler first.
        let is_unused = keys.handlers.is_empty();
        match &keys.hashes {
            KeyHashes::Unread { .. } if is_unused && keys.known.is_empty() => Self::Unread,
            hashes if is_unused && hashes.has_no_keys() => Self::None,
            _ => Self::Some(Box::new(keys)),
        }
    }
}

impl From<IdleKeys> for Keys {
    fn from(idle: IdleKeys) -> Self {
        match idle {
            IdleKeys::Unread => Self::default(),
            IdleKeys::None => Self::after(Sequence::UNWRITTEN),
            IdleKeys::Some(keys) => *keys,
        }
    }
}

#[cfg_attr(test, derive(Hash))]
pub(crate) enum Known {
    Wanted,
    Absent,
    Handled(Handled),
    Failed(StoreError),
}

#[derive(Clone)]
#[cfg_attr(test, derive(Hash))]
pub(crate) struct Handled {
    pub(crate) record: KeyRecord,
    /// The step of a call whose reply is still to come.
    pub(crate) running: Option<StepNumber>,
    /// The record was read from the store, and not written by this activation.
    pub(crate) is_stored: bool,
}

impl Handled {
    pub(crate) fn stored(record: KeyRecord) -> Self {
        Self {
            record,
            running: None,
            is_stored: true,
        }
    }
}

impl Keys {
    /// Returns the keys of an entity with `sequence` writes.
    pub(crate) fn after(sequence: Sequence) -> Self {
        let mut keys = Self::default();
        if sequence == Sequence::UNWRITTEN {
            keys.hashes = KeyHashes::of_new_entity();
        }
        keys
    }

    /// Counts a retry key that expires at `end`, and returns `true` if it needs a task that deletes it. A task
    /// costs more than a few keys do, so the kind's sweep deletes those of a quiet entity.
    pub(super) fn count_retry_key(&mut self, end: u64, is_swept: bool) -> bool {
        let (count, last_task) = &mut self.retry_keys;
        *count += 1;
        (*count >= RETRY_KEYS_PER_TASK || !is_swept) && std::mem::replace(last_task, end) != end
    }

    pub(super) fn handler(&mut self, methods: &MethodTable, id: MethodId) -> Option<Arc<Handler>> {
        // A caller can name any method, and must not reach the notes of attempts.
        match id {
            ATTEMPT_METHOD => return None,
            TRANSACTION_METHOD => return Some(self.pseudo_handler(id)),
            _ => {}
        }
        self.known_handler(id)
            .or_else(|| Some(self.register(methods.find(id)?)))
    }

    /// Returns what takes the place of a handler in the names of keys that belong to none.
    pub(super) fn pseudo_handler(&mut self, id: MethodId) -> Arc<Handler> {
        self.known_handler(id)
            .unwrap_or_else(|| self.register(Handler::absent(id)))
    }

    fn known_handler(&self, id: MethodId) -> Option<Arc<Handler>> {
        let answers = |handler: &&Arc<Handler>| handler.id == id || handler.aliases.contains(&id);
        self.handlers.iter().find(answers).cloned()
    }

    fn register(&mut self, handler: Handler) -> Arc<Handler> {
        let handler = Arc::new(handler);
        self.handlers.push(Arc::clone(&handler));
        handler
    }

    /// Returns `None` if only the store knows.
    pub(super) fn get(&self, key: &Key) -> Option<&Known> {
        self.known.get(&key.name).or_else(|| {
            let is_absent = self.hashes.excludes(&key.handler, &key.text);
            is_absent.then_some(&Known::Absent)
        })
    }

    pub(super) fn handled_mut(&mut self, key: &Key) -> Option<&mut Handled> {
        match self.known.get_mut(&key.name)? {
            Known::Handled(call) => Some(call),
            _ => None,
        }
    }

    /// Returns `true` if `key` is known, and keeps it so until the next call. Otherwise, begins a
    /// lookup with it.
    pub(super) fn pin(&mut self, key: Key) -> bool {
        // The hashes must not be dropped between this and the admission of the call.
        self.hashes.limit();
        self.pinned = Some(key.name.clone());
        self.pinned_alias.clone_from(&key.alias);
        if key.spellings().all(|key| self.get(key).is_some()) {
            return true;
        }
        // The results of the last lookup are dropped, which bounds the memory for calls that were
        // never handled. Those that are still in the mailbox are looked up again.
        self.known
            .retain(|_, known| matches!(known, Known::Handled(call) if !call.is_stored));
        self.want(key);
        false
    }

    /// Adds `key` to the next lookup, unless it is known.
    pub(super) fn want(&mut self, mut key: Key) {
        if let Some(alias) = key.alias.take() {
            self.want(*alias);
        }
        if self.get(&key).is_none() {
            self.known.insert(key.name.clone(), Known::Wanted);
            self.wanted.push(key);
        }
    }

    /// Returns the keys to look up. The actor waits until [`end_lookup`](Self::end_lookup).
    pub(super) fn begin_lookup(&mut self) -> Vec<Key> {
        self.is_looking_up = true;
        take(&mut self.wanted)
    }

    pub(super) fn end_lookup(&mut self, keys: Vec<Key>, found: Vec<Known>) {
        let names = keys.into_iter().map(|key| key.name);
        self.known.extend(names.zip(found));
        self.is_looking_up = false;
    }

    /// Counts a lookup of a new key. If a page of the stored keys must now be read, returns the name that precedes it.
    pub(super) fn count_lookup(&mut self) -> Option<Bytes> {
        let known = self.known.iter();
        let handled = known.filter(|(_, known)| matches!(known, Known::Handled(_)));
        self.hashes.count_lookup(handled.map(|(name, _)| name))
    }

    pub(super) fn end_page(&mut self, page: Option<&[Bytes]>) {
        self.hashes.end_read(page);
    }

    pub(crate) fn is_looking_up(&self) -> bool {
        self.is_looking_up
    }

    /// Drops the result of a lookup after its call was admitted, so that a retry asks again.
    pub(super) fn consume(&mut self, key: &Key) {
        if let Some(alias) = &key.alias {
            self.consume(alias);
        }
        self.pinned = None;
        self.pinned_alias = None;
        self.replaced = None;
        let is_kept = match self.known.get(&key.name) {
            Some(Known::Handled(call)) => !call.is_stored || key.is_shared(),
            Some(Known::Absent) => key.is_shared(),
            _ => false,
        };
        if !is_kept {
            self.known.remove(&key.name);
        }
    }

    pub(super) fn insert(&mut self, key: &Key, call: Handled) {
        let earlier = self.known.insert(key.name.clone(), Known::Handled(call));
        if let Some(Known::Handled(earlier)) = earlier {
            self.replaced = Some(Box::new((key.name.clone(), earlier)));
        }
        self.hashes.insert(&key.handler, &key.text);
    }

    pub(super) fn note_unencoded(&mut self, key: &Key) {
        self.unencoded = Some(key.name.clone());
    }

    pub(super) fn note_encoded(&mut self, key: &Key) {
        self.unencoded.take_if(|name| *name == key.name);
    }

    /// Returns the record that the running step has yet to encode.
    pub(super) fn take_unencoded(&mut self) -> Option<&KeyRecord> {
        let name = self.unencoded.take()?;
        match self.known.get(&name)? {
            Known::Handled(call) => Some(&call.record),
            _ => None,
        }
    }

    /// Returns the names of the handled keys that are in memory.
    #[cfg(feature = "saga")]
    pub(super) fn names(&self) -> Vec<Bytes> {
        let handled = self
            .known
            .iter()
            .filter(|(_, known)| matches!(known, Known::Handled(_)));
        handled.map(|(name, _)| name.clone()).collect()
    }

    pub(crate) fn remove(&mut self, name: &Bytes) {
        self.known.remove(name);
    }

    /// Takes back the [insertion](Self::insert) of the running step.
    pub(super) fn revert(&mut self, name: &Bytes) {
        match self.replaced.take_if(|replaced| replaced.0 == *name) {
            Some(replaced) => drop(self.known.insert(replaced.0, Known::Handled(replaced.1))),
            None => self.remove(name),
        }
    }

    /// Forgets the keys of a step that is not committed.
    pub(super) fn remove_added_by(&mut self, dropped: &Changes) {
        for name in dropped
            .record_names()
            .filter(|name| RecordKind::Key.matches(name))
        {
            self.remove(name);
        }
    }

    /// Drops this activation's keys that the store now has. No write may be in flight, so that
    /// `is_unwritten` covers all others.
    pub(crate) fn written(&mut self, is_unwritten: impl Fn(&Bytes) -> bool) {
        self.known.retain(|name, known| match known {
            Known::Handled(call) if !call.is_stored => {
                call.running.is_some()
                    || is_unwritten(name)
                    || self.pinned.as_ref() == Some(name)
                    || self
                        .pinned_alias
                        .as_ref()
                        .is_some_and(|alias| alias.spellings().any(|key| key.name == *name))
            }
            _ => true,
        });
        if self.known.is_empty() {
            self.known.shrink_to_fit();
        }
    }
}

/// For the model check. It cannot be derived, because a hash map has no order.
#[cfg(test)]
impl std::hash::Hash for Keys {
    fn hash<H: std::hash::Hasher>(&self, hasher: &mut H) {
        // There is no `..`, so that a new field cannot be forgotten.
        let Self {
            known,
            hashes,
            pinned,
            pinned_alias,
            replaced,
            unencoded,
            wanted,
            is_looking_up,
            handlers,
            retry_keys,
        } = self;
        let known: std::collections::BTreeMap<_, _> = known.iter().collect();
        (known, hashes, pinned, pinned_alias, replaced, wanted).hash(hasher);
        (unencoded, is_looking_up, handlers.len(), retry_keys).hash(hasher);
    }
}
