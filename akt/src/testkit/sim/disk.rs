//! A simulated disk, which can fill up.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use redb::{BackendError, StorageBackend};

type Contents = Arc<Mutex<Vec<u8>>>;

#[derive(Debug, Clone, Default)]
pub(super) struct Disk(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    files: BTreeMap<PathBuf, Contents>,
    is_full: bool,
    /// The number of processes that have ended on this machine.
    crashes: u64,
}

impl Disk {
    pub(super) fn open(&self, path: &Path) -> File {
        let mut state = self.0.lock();
        File {
            disk: self.clone(),
            contents: Arc::clone(state.files.entry(path.into()).or_default()),
            crashes: state.crashes,
        }
    }

    /// Invalidates the open files, so that a handle that outlives its process cannot write.
    pub(super) fn crash(&self) {
        self.0.lock().crashes += 1;
    }

    pub(super) fn erase(&self) {
        self.0.lock().files.clear();
    }

    pub(super) fn set_full(&self, is_full: bool) {
        self.0.lock().is_full = is_full;
    }
}

#[derive(Debug)]
pub(super) struct File {
    disk: Disk,
    contents: Contents,
    /// The disk's count when the file was opened.
    crashes: u64,
}

impl File {
    /// Even overwriting needs space, as it does on a copy-on-write file system.
    fn check_writable(&self) -> io::Result<()> {
        let state = self.disk.0.lock();
        if state.crashes != self.crashes {
            Err(io::Error::other("the process has crashed"))
        } else if state.is_full {
            Err(io::ErrorKind::StorageFull.into())
        } else {
            Ok(())
        }
    }
}

impl StorageBackend for File {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.contents.lock().len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let contents = self.contents.lock();
        let range = range_in(&contents, offset, out.len())?;
        out.copy_from_slice(&contents[range]);
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.check_writable()?;
        let len = usize::try_from(len).map_err(io::Error::other)?;
        let mut contents = self.contents.lock();
        // In a debug build, `resize` writes one byte at a time, and a new database takes megabytes.
        let zeros = vec![0; len.saturating_sub(contents.len())];
        contents.extend_from_slice(&zeros);
        contents.truncate(len);
        Ok(())
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.check_writable()?;
        let mut contents = self.contents.lock();
        let range = range_in(&contents, offset, data.len())?;
        contents[range].copy_from_slice(data);
        Ok(())
    }
}

fn range_in(contents: &[u8], offset: u64, len: usize) -> io::Result<Range<usize>> {
    let start = usize::try_from(offset).map_err(io::Error::other)?;
    match start.checked_add(len) {
        Some(end) if end <= contents.len() => Ok(start..end),
        _ => Err(io::ErrorKind::InvalidInput.into()),
    }
}
