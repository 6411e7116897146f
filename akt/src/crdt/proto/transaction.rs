//! Collects the operations of one update in a delta, leaving the stored state unchanged.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::base::limits::CRDT_VALUE_BYTES;
use crate::crdt::error::CrdtError;
use crate::crdt::proto::aliases::Aliases;
use crate::crdt::proto::dots::{Dot, writer_of};
use crate::crdt::proto::state::{EMPTY, Entry, Payload, State};

/// The changes of an update so far. Methods take the state that the update started from.
pub(crate) struct Transaction {
    pub(crate) now: Duration,
    pub(crate) aliases: Option<Arc<Aliases>>,
    delta: State,
    next: Dot,
    /// The size of the value with the changes.
    size: usize,
    error: OnceLock<CrdtError>,
}

impl Transaction {
    pub(crate) fn new(base: &State, writer: Dot, now: Duration) -> Self {
        Self {
            now,
            aliases: None,
            delta: State::default(),
            next: base.context.next(writer),
            size: base.size(),
            error: OnceLock::new(),
        }
    }

    /// Returns the current entries under `path`, in no particular order. An alias under that path
    /// takes the place of its entry.
    pub(crate) fn under<'a>(
        &'a self,
        base: &'a State,
        path: &'a [u8],
    ) -> impl Iterator<Item = &'a Entry> {
        let aliases = self.aliases.as_ref().map_or(&EMPTY, |all| &all.entries);
        let is_replaced = move |entry: &Entry| {
            let alias = aliases.entry(entry.dot);
            alias.is_some_and(|alias| alias.path.starts_with(path))
        };
        let kept = base
            .under(path)
            .filter(move |entry| !is_replaced(entry))
            .chain(aliases.under(path))
            .filter(|entry| !self.delta.context.contains(entry.dot));
        kept.chain(self.delta.under(path))
    }

    pub(crate) fn insert(&mut self, path: &[u8], payload: Payload) {
        let entry = Entry {
            path: path.into(),
            dot: self.next,
            payload,
        };
        self.next += 1;
        self.size += entry.size();
        self.delta.context.insert(entry.dot..self.next);
        self.delta.insert(Arc::new(entry));
    }

    /// Removes the entries under `path`. Returns `true` if there were any.
    pub(crate) fn clear(&mut self, base: &State, path: &[u8]) -> bool {
        self.clear_if(base, path, |_| true)
    }

    /// Like [`clear`](Self::clear), for the entries that `select` accepts.
    pub(crate) fn clear_if(
        &mut self,
        base: &State,
        path: &[u8],
        select: impl Fn(&Entry) -> bool,
    ) -> bool {
        let found: Vec<_> = self
            .under(base, path)
            .filter(|entry| select(entry))
            // An alias has another size than the stored entry.
            .map(|entry| base.entry(entry.dot).unwrap_or(entry))
            .map(|entry| (entry.dot, entry.size()))
            .collect();
        found
            .iter()
            .for_each(|(dot, size)| self.remove(*dot, *size));
        !found.is_empty()
    }

    /// Adds to this writer's contribution to the counter at `path`.
    pub(crate) fn add(&mut self, base: &State, path: &[u8], mut amount: i128) {
        let own = self
            .under(base, path)
            .find(|entry| *entry.path == *path && writer_of(entry.dot) == writer_of(self.next));
        if let Some(entry) = own
            && let Payload::Count(count) = entry.payload
        {
            amount = amount.saturating_add(count);
            self.remove(entry.dot, entry.size());
        }
        self.insert(path, Payload::Count(amount));
    }

    fn remove(&mut self, dot: Dot, size: usize) {
        self.size -= size;
        self.delta.remove(dot);
        self.delta.context.insert(dot..dot + 1);
    }

    /// Makes the update fail. The first error is reported.
    pub(crate) fn fail(&self, error: CrdtError) {
        self.error.get_or_init(|| error);
    }

    /// Returns the delta, which is empty if nothing changed.
    pub(crate) fn finish(mut self, base: &State, type_name: &Arc<str>) -> Result<State, CrdtError> {
        if let Some(error) = self.error.take() {
            return Err(error);
        }
        // Merges can exceed the limit, and such a value must still be able to shrink.
        if self.size > CRDT_VALUE_BYTES.max(base.size()) {
            return Err(CrdtError::TooLarge {
                bytes: self.size,
                limit: CRDT_VALUE_BYTES,
            });
        }
        if self.delta.context.ranges().len() > 0 {
            self.delta.types.push(Arc::clone(type_name));
        }
        Ok(self.delta)
    }
}
