//! The hashes of an entity's stored idempotency keys, which spare a new key its lookup.
//!
//! A key without a matching hash is new. Any other key is looked up, so a hash too many is harmless,
//! and none is ever removed: not for an aborted step, and not for an expired key.
//!
//! An activation of a new entity has all hashes from the start. Any other reads the names of its keys,
//! one page for every [`LOOKUPS_PER_KEY_PAGE`] lookups that the hashes would have spared. So an
//! activation with few keyed calls reads none, and the cost of the reads is bounded by that of the lookups.
//!
//! # Why no hash is missing
//!
//! 1. When the first read begins, each key of the entity is either in the store or in the activation's
//!    [table](super::key_table), whose keys are added then. The pages have the stored ones.
//! 2. From then on, the activation adds each key before it writes that.
//! 3. Only a write of the entity stores a key. After another activation's write, this one commits
//!    nothing more, so a call that it takes for new has no effect.
//! 4. The key of a transaction can also be [retired](crate::persistence::keys::retired_key) to another
//!    entity. Such keys are therefore looked up, unless the entity is new.

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::actor::step::methods::Handler;
use crate::base::limits::{IDEMPOTENCY_HASHES, LOOKUPS_PER_KEY_PAGE, STORE_PAGE};
use crate::persistence::records::format::TRANSACTION_METHOD;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::record_kind::RecordKind;
use crate::wire::MethodId;

#[cfg_attr(test, derive(Hash))]
pub(super) enum KeyHashes {
    /// No page has been requested. `lookups` counts toward the first.
    Unread { lookups: u8 },
    /// Some pages have yet to be read.
    Partial(Box<Partial>),
    /// All pages have been read.
    Read(Hashes),
    /// This activation has written all keys of the entity.
    Own(Hashes),
    /// The entity has too many keys, so the activation looks each one up.
    TooMany,
}

#[cfg_attr(test, derive(Hash))]
pub(super) struct Partial {
    hashes: Hashes,
    /// The next page has the names that follow this one.
    after: Bytes,
    /// The lookups since the last read of a page ended. It is `None` during a read.
    lookups: Option<u8>,
}

/// A sorted set of hashes.
#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
pub(super) struct Hashes(Vec<u32>);

fn hash(method: MethodId, text: &[u8]) -> u32 {
    let [a, b, c, d, ..] = xxh3_64_with_seed(text, method.0.into()).to_le_bytes();
    u32::from_le_bytes([a, b, c, d])
}

impl Hashes {
    fn insert(&mut self, hash: u32) {
        if let Err(index) = self.0.binary_search(&hash) {
            self.0.insert(index, hash);
        }
    }

    fn add_names<'a>(&mut self, names: impl IntoIterator<Item = &'a Bytes>) {
        let keys = names
            .into_iter()
            .filter_map(|name| KeyRecord::parse_name(name));
        self.0.extend(keys.map(|(method, text)| hash(method, text)));
        self.0.sort();
        self.0.dedup();
    }
}

impl Default for KeyHashes {
    fn default() -> Self {
        Self::Unread { lookups: 0 }
    }
}

impl KeyHashes {
    pub(super) fn of_new_entity() -> Self {
        Self::Own(Hashes::default())
    }

    /// Returns `true` if the entity is new, and has had no key.
    pub(super) fn has_no_keys(&self) -> bool {
        matches!(self, Self::Own(hashes) if hashes.0.is_empty())
    }

    /// Returns `true` if the store certainly does not have this key of `handler`.
    pub(super) fn excludes(&self, handler: &Handler, text: &[u8]) -> bool {
        let hashes = match self {
            Self::Own(hashes) => hashes,
            Self::Read(hashes) if handler.id != TRANSACTION_METHOD => hashes,
            _ => return false,
        };
        // Another release may have stored the key under only one of the handler's IDs.
        let mut methods = std::iter::once(&handler.id).chain(&handler.aliases);
        methods.all(|method| hashes.0.binary_search(&hash(*method, text)).is_err())
    }

    fn hashes_mut(&mut self) -> Option<&mut Hashes> {
        match self {
            Self::Partial(partial) => Some(&mut partial.hashes),
            Self::Read(hashes) | Self::Own(hashes) => Some(hashes),
            Self::Unread { .. } | Self::TooMany => None,
        }
    }

    /// Adds a key that the activation is about to write.
    pub(super) fn insert(&mut self, handler: &Handler, text: &[u8]) {
        if let Some(hashes) = self.hashes_mut() {
            hashes.insert(hash(handler.id, text));
        }
    }

    /// Drops the hashes if there are too many. No call may be relying on [`excludes`](Self::excludes).
    pub(super) fn limit(&mut self) {
        let count = self.hashes_mut().map_or(0, |hashes| hashes.0.len());
        if count > IDEMPOTENCY_HASHES {
            *self = Self::TooMany;
        }
    }

    /// Counts a lookup of a new key. If a page must now be read, returns the name that precedes it.
    ///
    /// `unwritten` must include the name of each key that the store may not have yet.
    pub(super) fn count_lookup<'a>(
        &mut self,
        unwritten: impl IntoIterator<Item = &'a Bytes>,
    ) -> Option<Bytes> {
        let lookups = match self {
            Self::Unread { lookups } => lookups,
            Self::Partial(partial) => partial.lookups.as_mut()?,
            Self::Read(_) | Self::Own(_) | Self::TooMany => return None,
        };
        *lookups += 1;
        if *lookups < LOOKUPS_PER_KEY_PAGE {
            return None;
        }

        if let Self::Partial(partial) = self {
            partial.lookups = None;
            return Some(partial.after.clone());
        }
        let mut hashes = Hashes::default();
        hashes.add_names(unwritten);
        let after = RecordKind::Key.name(&[]);
        *self = Self::Partial(Box::new(Partial {
            hashes,
            after: after.clone(),
            lookups: None,
        }));
        Some(after)
    }

    /// Takes the page that [`count_lookup`](Self::count_lookup) has requested, or `None` if the read has failed.
    pub(super) fn end_read(&mut self, page: Option<&[Bytes]>) {
        let Self::Partial(partial) = self else {
            return;
        };
        partial.lookups = Some(0);
        let Some(names) = page else {
            return;
        };

        partial.hashes.add_names(names);
        match names.get(STORE_PAGE - 1) {
            Some(last) => partial.after = last.clone(),
            None => *self = Self::Read(std::mem::take(&mut partial.hashes)),
        }
        // No call relies on hashes that were incomplete until now.
        self.limit();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const METHOD: MethodId = MethodId::of("push");

    fn name(number: usize) -> Bytes {
        KeyRecord::name(METHOD, &number.to_be_bytes())
    }

    /// Counts lookups until no more pages are needed, and returns the hashes and the number of pages.
    fn read_all(stored_keys: usize) -> (KeyHashes, usize) {
        let stored: Vec<_> = (0..stored_keys).map(name).collect();
        let mut hashes = KeyHashes::default();
        let mut pages = 0;
        while matches!(hashes, KeyHashes::Unread { .. } | KeyHashes::Partial(_)) {
            for _ in 1..LOOKUPS_PER_KEY_PAGE {
                assert_eq!(hashes.count_lookup([]), None);
            }
            let after = hashes.count_lookup([]).unwrap();
            let rest = &stored[stored.partition_point(|name| *name <= after)..];
            hashes.end_read(Some(&rest[..rest.len().min(STORE_PAGE)]));
            pages += 1;
        }
        (hashes, pages)
    }

    #[test]
    fn pages_cover_all_keys_up_to_the_limit() {
        let handler = Handler::absent(METHOD);
        for count in [0, STORE_PAGE - 1, STORE_PAGE, IDEMPOTENCY_HASHES] {
            let (hashes, pages) = read_all(count);
            assert_eq!(pages, count / STORE_PAGE + 1);
            let is_new = |number: usize| hashes.excludes(&handler, &number.to_be_bytes());
            assert!(!(0..count).any(is_new), "{count}");
            assert!(is_new(count), "{count}");
        }
    }

    #[test]
    fn reads_end_beyond_the_limit() {
        let (mut hashes, pages) = read_all(2 * IDEMPOTENCY_HASHES);
        assert_eq!(pages, IDEMPOTENCY_HASHES / STORE_PAGE + 1);
        assert!(!hashes.excludes(&Handler::absent(METHOD), b"new"));
        assert!((0..LOOKUPS_PER_KEY_PAGE).all(|_| hashes.count_lookup([]).is_none()));
    }
}
