//! Protocol announcements and mismatch detection.
//!
//! Each call is checked by its own fingerprint. Announcements allow early warnings and let unusable
//! lookups fail.

use std::collections::HashMap;

use crate::{base::limits, remote::proto::handshake::Input};

/// A protocol that a node serves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Announced {
    /// The stable ID of its name.
    pub(crate) id: u64,
    /// The [`fingerprint`] over all its methods.
    pub(crate) fingerprint: u64,
}

/// The id of a method and the fingerprint of its types.
pub(crate) type Method = (u32, u32);

/// The fingerprint over all methods of a protocol, whatever their order.
pub(crate) fn fingerprint(methods: impl IntoIterator<Item = Method>) -> u64 {
    methods.into_iter().fold(0, |sum, (id, types)| {
        let both = (u64::from(id) << 32) | u64::from(types);
        // A sum of hashes: the same for every order, and no two changes are likely to cancel.
        sum.wrapping_add(xxhash_rust::const_xxh3::xxh3_64(&both.to_le_bytes()))
    })
}

/// Appends a list, truncated to [`limits::REMOTE_PROTOCOLS`] entries.
pub(crate) fn encode(protocols: &[Announced], out: &mut Vec<u8>) {
    let protocols = protocols
        .get(..limits::REMOTE_PROTOCOLS)
        .unwrap_or(protocols);
    put_count(protocols.len(), out);
    for Announced { id, fingerprint } in protocols {
        out.extend_from_slice(&id.to_le_bytes());
        out.extend_from_slice(&fingerprint.to_le_bytes());
    }
}

/// Decodes the body of a `Protocols` frame, ignoring trailing bytes.
pub(crate) fn decode(bytes: &[u8]) -> Option<Vec<Announced>> {
    read(&mut Input::new(bytes))
}

pub(super) fn read(input: &mut Input<'_>) -> Option<Vec<Announced>> {
    let count = usize::from(input.u16()?);
    if count > limits::REMOTE_PROTOCOLS {
        return None;
    }
    (0..count)
        .map(|_| {
            Some(Announced {
                id: input.u64()?,
                fingerprint: input.u64()?,
            })
        })
        .collect()
}

fn put_count(count: usize, out: &mut Vec<u8>) {
    out.extend_from_slice(&u16::try_from(count).unwrap_or_default().to_le_bytes());
}

/// The reply to a lookup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Found {
    /// The stable name of the actor's protocol.
    pub(crate) protocol: String,
    pub(crate) methods: Vec<Method>,
    /// Default ask timeouts in milliseconds, by method ID.
    pub(crate) timeouts: Vec<(u32, u32)>,
    pub(crate) path: String,
}

impl Found {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(256);
        let name = self.protocol.as_bytes();
        let name = name.get(..limits::REMOTE_TEXT_BYTES).unwrap_or(name);
        put_count(name.len(), &mut out);
        out.extend_from_slice(name);
        put_pairs(&self.methods, &mut out);
        put_pairs(&self.timeouts, &mut out);
        // The path goes last so that only it is truncated in an oversized frame.
        out.extend_from_slice(self.path.as_bytes());
        out
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let mut input = Input::new(bytes);
        let len = usize::from(input.u16()?);
        if len > limits::REMOTE_TEXT_BYTES {
            return None;
        }
        let protocol = core::str::from_utf8(input.bytes(len)?).ok()?.to_owned();
        Some(Self {
            protocol,
            methods: pairs(&mut input)?,
            timeouts: pairs(&mut input)?,
            path: String::from_utf8_lossy(input.rest()).into_owned(),
        })
    }
}

/// Appends pairs of method ID and value.
fn put_pairs(pairs: &[(u32, u32)], out: &mut Vec<u8>) {
    let pairs = pairs.get(..limits::REMOTE_METHODS).unwrap_or(pairs);
    put_count(pairs.len(), out);
    for (id, value) in pairs {
        out.extend_from_slice(&id.to_le_bytes());
        out.extend_from_slice(&value.to_le_bytes());
    }
}

fn pairs(input: &mut Input<'_>) -> Option<Vec<(u32, u32)>> {
    let count = usize::from(input.u16()?);
    if count > limits::REMOTE_METHODS {
        return None;
    }
    let pairs = (0..count).map(|_| Some((input.u32()?, input.u32()?)));
    pairs.collect()
}

/// A protocol that two nodes know in different versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Difference {
    pub(crate) id: u64,
    pub(crate) ours: u64,
    pub(crate) theirs: u64,
}

/// A peer's protocols and the mismatches already logged.
#[derive(Debug, Default)]
pub(crate) struct Theirs {
    served: foldhash::HashMap<u64, u64>,
    /// Keyed by locally known protocol, so a peer cannot grow it without bound.
    reported: HashMap<u64, Difference>,
    /// Protocols whose lookups were warned about.
    warned: HashMap<u64, u64>,
}

impl Theirs {
    /// Replaces the protocols after a handshake, since the peer may have restarted.
    pub(crate) fn greeted(&mut self, protocols: Vec<Announced>) {
        let protocols = protocols.into_iter();
        self.served = protocols.map(|it| (it.id, it.fingerprint)).collect();
    }

    /// Adds announced protocols. An incarnation serves one version of each, so existing entries are
    /// kept. Nothing is removed, because a queued frame may be older than the handshake.
    pub(crate) fn announced(&mut self, protocols: Vec<Announced>) {
        for Announced { id, fingerprint } in protocols {
            if self.served.len() >= limits::REMOTE_PROTOCOLS {
                return;
            }
            self.served.entry(id).or_insert(fingerprint);
        }
    }

    /// Returns the mismatches with `ours` that have not been reported yet.
    pub(crate) fn differing(&mut self, ours: impl Fn(u64) -> Option<u64>) -> Vec<Difference> {
        let mut fresh = Vec::new();
        for (&id, &theirs) in &self.served {
            let Some(ours) = ours(id).filter(|ours| *ours != theirs) else {
                continue;
            };
            let difference = Difference { id, ours, theirs };
            if self.reported.insert(id, difference) != Some(difference) {
                fresh.push(difference);
            }
        }
        fresh
    }

    /// Returns the version of a protocol that the peer announced.
    pub(crate) fn serves(&self, id: u64) -> Option<u64> {
        self.served.get(&id).copied()
    }

    /// Returns the number of protocols that the peer announced.
    #[cfg(test)]
    pub(super) fn served(&self) -> usize {
        self.served.len()
    }

    /// Returns `true` once per version, if a lookup should log a warning.
    pub(crate) fn warns(&mut self, id: u64, fingerprint: u64) -> bool {
        self.warned.insert(id, fingerprint) != Some(fingerprint)
    }
}
