//! The snapshot file, which is replaced atomically.
//!
//! ```text
//! file = "akt-crdt" version:u8 (name:bytes state)… checksum:u64
//! ```
//!
//! The checksum is the XXH3 hash of everything before it. `proto::state` defines the rest.

use std::fs::{self, File, TryLockError};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use crate::cluster::service::framing::{Reader, put_bytes};
use crate::crdt::error::SnapshotError;
use crate::crdt::proto::state::State;
use crate::crdt::proto::store::{DISCARDED, LEAVES, Store, leaf_of};

const MAGIC: &[u8] = b"akt-crdt";
const VERSION: u8 = 1;

pub(super) struct SnapshotFile {
    path: PathBuf,
    _lock: File,
}

impl SnapshotFile {
    /// Locks and loads a snapshot. A missing file is an empty store.
    pub(super) fn open(path: &Path) -> Result<(Self, Store), SnapshotError> {
        let failed = |source| SnapshotError::Io {
            path: path.into(),
            source,
        };
        let path = std::path::absolute(path).map_err(failed)?;
        path.parent()
            .map_or(Ok(()), fs::create_dir_all)
            .map_err(failed)?;
        let lock = File::create(path.with_added_extension("lock")).map_err(failed)?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => SnapshotError::InUse(path.clone()),
            TryLockError::Error(source) => failed(source),
        })?;
        let store = match fs::read(&path) {
            Ok(bytes) => match bytes.strip_prefix(MAGIC) {
                Some(&[version, ..]) if version != VERSION => {
                    return Err(SnapshotError::UnsupportedVersion { path, version });
                }
                _ => decode(&bytes).ok_or_else(|| SnapshotError::Damaged(path.clone()))?,
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => Store::default(),
            Err(error) => return Err(failed(error)),
        };
        Ok((Self { path, _lock: lock }, store))
    }

    /// Saves the store leaf by leaf, so that updates continue. `leaf` calls [`encode_leaf`].
    pub(super) fn save(&self, leaf: impl Fn(usize) -> Vec<u8>) -> Result<(), SnapshotError> {
        self.write(leaf).map_err(|source| SnapshotError::Io {
            path: self.path.clone(),
            source,
        })
    }

    fn write(&self, leaf: impl Fn(usize) -> Vec<u8>) -> io::Result<()> {
        let temporary = self.path.with_added_extension("tmp");
        let mut file = BufWriter::new(File::create(&temporary)?);
        let mut checksum = Xxh3::new();
        // The discarded set goes last, so that it covers each tombstone that is dropped meanwhile.
        let last = leaf_of(DISCARDED);
        let leaves = LEAVES.filter(|leaf| *leaf != last).chain([last]);
        for bytes in [MAGIC.to_vec(), vec![VERSION]]
            .into_iter()
            .chain(leaves.map(leaf))
        {
            checksum.update(&bytes);
            file.write_all(&bytes)?;
        }
        file.write_all(&checksum.digest().to_le_bytes())?;
        file.into_inner()?.sync_all()?;
        fs::rename(temporary, &self.path)?;
        match self.path.parent() {
            Some(directory) if cfg!(unix) => File::open(directory)?.sync_all(),
            _ => Ok(()),
        }
    }
}

pub(super) fn encode_leaf(store: &Store, leaf: usize) -> Vec<u8> {
    let mut out = Vec::new();
    for (name, state) in store.leaf(leaf) {
        put_bytes(&mut out, name);
        state.encode(&mut out);
    }
    out
}

fn decode(bytes: &[u8]) -> Option<Store> {
    let (content, checksum) = bytes.split_last_chunk()?;
    if xxh3_64(content) != u64::from_le_bytes(*checksum) {
        return None;
    }
    let mut input = Reader(content.strip_prefix(MAGIC)?.strip_prefix(&[VERSION])?);
    let mut store = Store::default();
    while !input.0.is_empty() {
        store.merge(input.str()?, &State::decode(&mut input)?);
    }
    Some(store)
}
