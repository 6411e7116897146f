//! The state of one key: a set of entries and a causal context. A delta is a small state.
//!
//! An entry whose dot is in the context but not in the set has been removed, so removals need no
//! tombstones of their own. The encoding is part of the wire and snapshot formats:
//!
//! ```text
//! state   = deleted:u8 list(type:bytes) list(start:u128 end:u128) list(entry)
//! entry   = path:bytes dot:u128 (0 bytes | 1 count:i128 | 2 total:i128)
//! list(x) = count:u32 x…        bytes = list(u8)        integers are little-endian
//! ```
//!
//! The list of types ends with tags: `~` and 32 hexadecimal digits for each origin, and `~@` and a
//! decimal number for the time of a deletion. Before them come `|` and a decimal number for each
//! [horizon](super::discard), which also stay among the types in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use bytes::BufMut;
use xxhash_rust::xxh3::xxh3_64;

use crate::base::limits::CRDT_RECENT_WRITERS;
use crate::base::rng::Rng;
use crate::cluster::service::framing::{Reader, put_bytes, put_len};
use crate::crdt::proto::aliases::AliasCache;
use crate::crdt::proto::dots::{Context, Dot, writer_of};

const HORIZON_TAG: char = '|';

/// Identifies one creation of a key. See `discard`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Origin(pub(crate) Dot);

impl Origin {
    /// Returns the first origin of a process. As a dot, it lies in the far future, so it is never old
    /// enough to be pruned.
    pub(crate) fn first(rng: &mut Rng) -> Self {
        let random = Dot::from(rng.next_u64()) << 64 | Dot::from(rng.next_u64());
        Self(writer_of(1 << 127 | random >> 2))
    }
}

/// If two replicas have different payloads for a dot, the greater one wins.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Payload {
    Bytes(Box<[u8]>),
    /// One writer's contribution to a counter.
    Count(i128),
    /// The sum of a counter's contributions up to and including this dot. Made by pruning.
    Total(i128),
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    /// The hash of the key's type, then a length-prefixed segment per map key or set element.
    pub(crate) path: Box<[u8]>,
    pub(crate) dot: Dot,
    pub(crate) payload: Payload,
}

impl Entry {
    pub(crate) fn bytes(&self) -> &[u8] {
        match &self.payload {
            Payload::Bytes(bytes) => bytes,
            Payload::Count(_) | Payload::Total(_) => &[],
        }
    }

    /// Returns an upper bound for the encoded size.
    pub(crate) fn size(&self) -> usize {
        self.path.len() + self.bytes().len() + 40
    }

    fn digest(&self) -> u64 {
        let mut bytes = Vec::with_capacity(self.size());
        self.encode(&mut bytes);
        xxh3_64(&bytes)
    }

    fn encode(&self, out: &mut Vec<u8>) {
        put_bytes(out, &self.path);
        out.put_u128_le(self.dot);
        match &self.payload {
            Payload::Bytes(bytes) => {
                out.put_u8(0);
                put_bytes(out, bytes);
            }
            Payload::Count(count) => {
                out.put_u8(1);
                out.put_i128_le(*count);
            }
            Payload::Total(total) => {
                out.put_u8(2);
                out.put_i128_le(*total);
            }
        }
    }

    fn decode(input: &mut Reader<'_>) -> Option<Self> {
        Some(Self {
            path: input.bytes()?.into(),
            dot: input.u128()?,
            payload: match input.u8()? {
                0 => Payload::Bytes(input.bytes()?.into()),
                1 => Payload::Count(input.u128()?.cast_signed()),
                2 => Payload::Total(input.u128()?.cast_signed()),
                _ => return None,
            },
        })
    }
}

/// Returns the value of a counter from its entries, which are sorted by dot.
pub(crate) fn sum(entries: &[&Entry]) -> i128 {
    // After a lost delta, a writer can have a stale entry before its current one.
    let writers = entries.chunk_by(|a, b| writer_of(a.dot) == writer_of(b.dot));
    writers
        .filter_map(<[_]>::last)
        .fold(0, |sum, entry| match entry.payload {
            Payload::Count(count) => sum.saturating_add(count),
            Payload::Total(total) => total,
            Payload::Bytes(_) => sum,
        })
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct State {
    /// A deleted state has only tags, and wins every merge.
    pub(crate) is_deleted: bool,
    /// In milliseconds since the Unix epoch, which orders tombstones for discarding. It is 0 in a
    /// reply that stands for a discarded tombstone.
    pub(crate) deleted_at: u64,
    /// Sorted. There are several if nodes created the key concurrently, and none if the key comes from
    /// a snapshot of version 0.1.1.
    pub(crate) origins: Vec<Origin>,
    /// Sorted. There are several only if nodes created the key concurrently with different types.
    /// The tags of the horizons follow them.
    pub(crate) types: Vec<Arc<str>>,
    pub(crate) context: Context,
    by_dot: BTreeMap<Dot, Arc<Entry>>,
    by_path: BTreeSet<Arc<Entry>>,
    /// The XOR of the entries' digests.
    entries_digest: u64,
    size: usize,
    pub(super) alias_cache: AliasCache,
}

/// The state of a key that was never written.
pub(crate) static EMPTY: State = State {
    is_deleted: false,
    deleted_at: 0,
    origins: Vec::new(),
    types: Vec::new(),
    context: Context::EMPTY,
    by_dot: BTreeMap::new(),
    by_path: BTreeSet::new(),
    entries_digest: 0,
    size: 0,
    alias_cache: AliasCache::new(),
};

impl State {
    pub(crate) fn tombstone() -> Self {
        Self {
            is_deleted: true,
            ..Self::default()
        }
    }

    pub(crate) fn tombstone_of(origins: &[Origin]) -> Self {
        let mut tombstone = Self::tombstone();
        tombstone.add_origins(origins);
        tombstone
    }

    pub(crate) fn is_discardable(&self) -> bool {
        self.is_deleted && !self.origins.is_empty()
    }

    /// Returns the highest horizon of the key's creators, or 0. A reply that stands for a discarded
    /// tombstone has that of its sender.
    pub(super) fn horizon(&self) -> u64 {
        let parse = |name: &Arc<str>| name.strip_prefix(HORIZON_TAG)?.parse().ok();
        self.types.iter().filter_map(parse).max().unwrap_or(0)
    }

    pub(super) fn add_horizon(&mut self, horizon: u64) {
        if horizon > 0 {
            self.add_type(&format!("{HORIZON_TAG}{horizon}").into());
        }
    }

    fn add_type(&mut self, name: &Arc<str>) {
        if let Err(index) = self.types.binary_search(name) {
            self.types.insert(index, Arc::clone(name));
        }
    }

    /// Returns `true` if this is a tombstone that lacks an origin of `live`.
    fn misses_creation(&self, live: &Self) -> bool {
        let is_unseen = |origin| !self.origins.contains(origin);
        self.is_discardable() && !live.is_deleted && live.origins.iter().any(is_unseen)
    }

    /// Returns `true` if this is a tombstone that was due for discarding when `live` was created.
    pub(super) fn is_superseded_by(&self, live: &Self) -> bool {
        self.misses_creation(live) && self.deleted_at.max(1) <= live.horizon()
    }

    /// Returns `true` if this is a user's deletion that had not seen every creation of `live`.
    pub(super) fn deletes_unseen_creation(&self, live: &Self) -> bool {
        self.deleted_at > 0 && self.misses_creation(live)
    }

    /// Returns `true` if this delta prunes entries of `own` that its sender may never have seen.
    ///
    /// A pruned range looks the same whether its entries were removed or never arrived. But pruning
    /// waits for [`CRDT_RECENT_WRITERS`] much newer writers, so a copy that was cut off for long
    /// enough to lose a write lacks them all. Half is enough here, since the first updates after a
    /// partition bring in some.
    pub(super) fn prunes_unseen_writes(&self, own: &Self) -> bool {
        if !self.context.contains(0) {
            return false;
        }
        // Only pruning makes a range that spans several writers.
        let is_pruned = |range: &Range<Dot>| writer_of(range.start) != writer_of(range.end);
        let pruned = self.context.ranges().filter(is_pruned);
        let mut covered = pruned.flat_map(|range| own.between(range));
        let removes_entries = covered.any(|entry| self.entry(entry.dot).is_none());
        let mut unknown = self.context.writers();
        unknown.retain(|writer| own.context.next(*writer) == writer + 1);
        removes_entries && unknown.len() >= CRDT_RECENT_WRITERS / 2
    }

    fn add_origins(&mut self, origins: &[Origin]) {
        for origin in origins {
            if let Err(index) = self.origins.binary_search(origin) {
                self.origins.insert(index, *origin);
            }
        }
    }

    /// Returns the join of this state and a received one, of which at least one is deleted.
    ///
    /// Only the origins depend on the order of the two, and the digest of a tombstone omits them.
    fn join_deleted(&self, other: &Self) -> Self {
        // Only a tombstone can override a copy that has no origin, so that one must stay.
        let lacks_origin = |state: &Self| state.origins.is_empty() && *state != EMPTY;
        if lacks_origin(self) || lacks_origin(other) {
            return Self::tombstone();
        }
        let mut tombstone = Self::tombstone();
        // A deletion also covers the creations that its node had not seen yet. A tombstone without
        // a time only reports origins as discarded, and says nothing about the others.
        if self.is_deleted || other.deleted_at > 0 {
            tombstone.add_origins(&self.origins);
        }
        // A live state that follows the tombstone may be a new key, created where the tombstone
        // has been discarded. With its origin, this replica would later discard that key too.
        if other.is_deleted {
            tombstone.add_origins(&other.origins);
        }
        tombstone.deleted_at = self.deleted_at.max(other.deleted_at);
        if tombstone.deleted_at == 0 {
            tombstone.add_horizon(self.horizon().max(other.horizon()));
        }
        tombstone
    }

    pub(crate) fn size(&self) -> usize {
        self.size
    }

    /// Returns the entries whose path starts with `prefix`, sorted by path and dot.
    pub(crate) fn under<'a>(&'a self, prefix: &'a [u8]) -> impl Iterator<Item = &'a Entry> {
        let first = Entry {
            path: prefix.into(),
            dot: 0,
            payload: Payload::Bytes(Box::default()),
        };
        let entries = self.by_path.range::<Entry, _>(first..).map(Arc::as_ref);
        entries.take_while(move |entry| entry.path.starts_with(prefix))
    }

    pub(crate) fn entry(&self, dot: Dot) -> Option<&Entry> {
        self.by_dot.get(&dot).map(Arc::as_ref)
    }

    pub(crate) fn between(&self, dots: Range<Dot>) -> impl Iterator<Item = &Entry> {
        self.by_dot.range(dots).map(|(_, entry)| entry.as_ref())
    }

    /// Adds or replaces an entry. The caller adds its dot to the context.
    pub(crate) fn insert(&mut self, entry: Arc<Entry>) {
        self.remove(entry.dot);
        self.alias_cache.inserted(entry.dot);
        self.entries_digest ^= entry.digest();
        self.size += entry.size();
        self.by_path.insert(Arc::clone(&entry));
        self.by_dot.insert(entry.dot, entry);
    }

    pub(crate) fn remove(&mut self, dot: Dot) {
        if let Some(entry) = self.by_dot.remove(&dot) {
            self.entries_digest ^= entry.digest();
            self.size -= entry.size();
            self.by_path.remove(&entry);
            self.alias_cache.removed(dot);
        }
    }

    /// Joins `other` into this state. Visits only the entries that `other` adds or has seen.
    pub(crate) fn merge(&mut self, other: &Self) {
        if self.is_deleted || other.is_deleted {
            *self = self.join_deleted(other);
            return;
        }
        self.add_origins(&other.origins);
        other.types.iter().for_each(|name| self.add_type(name));
        for (dot, entry) in &other.by_dot {
            let known = self.by_dot.get(dot);
            if known.map_or(!self.context.contains(*dot), |known| known < entry) {
                self.insert(Arc::clone(entry));
            }
        }
        for range in other.context.ranges() {
            let seen = self.by_dot.range(range.clone()).map(|(dot, _)| *dot);
            let removed: Vec<_> = seen.filter(|dot| !other.by_dot.contains_key(dot)).collect();
            removed.into_iter().for_each(|dot| self.remove(dot));
            self.context.insert(range);
        }
    }

    /// Returns a delta that has the same effect as this state on a replica that has seen `seen`.
    pub(crate) fn diff(&self, seen: &Context) -> Self {
        let mut delta = Self {
            is_deleted: self.is_deleted,
            deleted_at: self.deleted_at,
            origins: self.origins.clone(),
            types: self.types.clone(),
            ..Self::default()
        };
        for mut range in self.context.ranges() {
            for (dot, entry) in self.by_dot.range(range.clone()) {
                // A total reuses a dot, so the context does not show whether the replica has it.
                if seen.contains(*dot) && !matches!(entry.payload, Payload::Total(_)) {
                    delta.context.insert(range.start..*dot);
                    range.start = dot + 1;
                } else {
                    delta.insert(Arc::clone(entry));
                }
            }
            delta.context.insert(range);
        }
        delta
    }

    /// Returns a delta that merges the metadata of all writers below `floor`.
    ///
    /// It marks all their dots as seen, so it removes any of their writes that this state lacks.
    /// Totals are prefix sums, so replicas can prune concurrently without counting anything twice.
    pub(crate) fn prune(&self, floor: Dot) -> Self {
        let mut pruned = self.clone();
        pruned.context.insert(0..floor);
        let is_old_count =
            |entry: &&Entry| entry.dot < floor && !matches!(entry.payload, Payload::Bytes(_));
        let counts: Vec<_> = self.under(&[]).filter(is_old_count).collect();
        for counter in counts.chunk_by(|a, b| a.path == b.path) {
            if let [_, .., last] = counter {
                counter.iter().for_each(|entry| pruned.remove(entry.dot));
                let payload = Payload::Total(sum(counter));
                pruned.insert(Arc::new(Entry {
                    payload,
                    ..Entry::clone(last)
                }));
            }
        }
        pruned.diff(&self.context)
    }

    /// Returns a hash of the content, without visiting the entries.
    pub(crate) fn digest(&self) -> u64 {
        let mut bytes = Vec::with_capacity(256);
        if self.is_deleted {
            // Tombstones are equal whatever their tags. Those in a snapshot of 0.1.1 have none.
            Self::tombstone().encode_header(&mut bytes);
        } else {
            self.encode_header(&mut bytes);
        }
        bytes.put_u64_le(self.entries_digest);
        xxh3_64(&bytes)
    }

    fn encode_header(&self, out: &mut Vec<u8>) {
        out.put_u8(self.is_deleted.into());
        let has_time = self.deleted_at > 0;
        put_len(
            out,
            self.types.len() + self.origins.len() + usize::from(has_time),
        );
        self.types
            .iter()
            .for_each(|name| put_bytes(out, name.as_bytes()));
        for Origin(dot) in &self.origins {
            put_bytes(out, format!("~{dot:032x}").as_bytes());
        }
        if has_time {
            put_bytes(out, format!("~@{}", self.deleted_at).as_bytes());
        }
        self.context.encode(out);
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        self.encode_header(out);
        put_len(out, self.by_dot.len());
        self.by_dot.values().for_each(|entry| entry.encode(out));
    }

    pub(crate) fn decode(input: &mut Reader<'_>) -> Option<Self> {
        let mut state = Self {
            is_deleted: input.u8()? != 0,
            ..Self::default()
        };
        for _ in 0..input.len()? {
            let name = input.str()?;
            if let Some(time) = name.strip_prefix("~@") {
                state.deleted_at = time.parse().ok()?;
            } else if let Some(origin) = name.strip_prefix('~') {
                state.add_origins(&[Origin(Dot::from_str_radix(origin, 16).ok()?)]);
            } else {
                state.types.push(name.into());
            }
        }
        state.context = Context::decode(input)?;
        for _ in 0..input.len()? {
            let entry = Entry::decode(input).filter(|entry| state.context.contains(entry.dot))?;
            state.insert(Arc::new(entry));
        }
        Some(state)
    }
}
