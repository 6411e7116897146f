//! Asks the operating system about an open database file: whether it is still at its path, and which other
//! process has it open.
//!
//! In WAL mode, SQLite does not notice that the file was replaced, moved or deleted. It keeps committing to
//! the file that it has open, and the next start reads the other one.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::actor::{StoreError, StoreErrorKind};

/// The file that a path named when a connection opened it.
#[derive(Debug)]
pub(super) struct OpenFile {
    path: PathBuf,
    /// `None` for a database in memory, and on Windows, where an open file cannot be replaced.
    id: Option<FileId>,
    is_reported_missing: AtomicBool,
}

/// No other file can get this ID while the connection keeps its own open.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct FileId {
    device: u64,
    inode: u64,
}

impl FileId {
    #[cfg(unix)]
    fn of(metadata: &fs::Metadata) -> Option<Self> {
        use std::os::unix::fs::MetadataExt;

        Some(Self {
            device: metadata.dev(),
            inode: metadata.ino(),
        })
    }

    #[cfg(not(unix))]
    fn of(_: &fs::Metadata) -> Option<Self> {
        None
    }
}

impl OpenFile {
    /// A connection must have opened `path`. This never opens the file itself, because closing any
    /// descriptor of it would release SQLite's locks.
    pub(super) fn at(path: &Path) -> Self {
        let metadata = fs::metadata(path).ok();
        Self {
            path: path.to_owned(),
            id: metadata.as_ref().and_then(FileId::of),
            is_reported_missing: AtomicBool::new(false),
        }
    }

    /// Fails if another file is at the path. A missing file is only logged: its directory may have
    /// been renamed, which loses nothing.
    pub(super) fn check(&self) -> Result<(), StoreError> {
        if self.id.is_none() {
            return Ok(());
        }
        match fs::metadata(&self.path) {
            Ok(metadata) if FileId::of(&metadata) != self.id => {
                let detail = format!(
                    "{:?} was replaced while it was open; restart the nodes that use it",
                    self.path
                );
                Err(StoreError::new(StoreErrorKind::Config, detail))
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {
                if !self.is_reported_missing.swap(true, Ordering::Relaxed) {
                    tracing::error!(
                        path = ?self.path,
                        "the SQLite file was deleted or moved while it is open; the next start \
                         will not find its data at this path"
                    );
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

/// Describes another process that has a lock on the file, as each open connection does in WAL mode.
#[cfg(unix)]
pub(super) fn other_process(path: &Path) -> Result<Option<String>, StoreError> {
    use std::collections::btree_map::{BTreeMap, Entry};

    use rustix::process::{Flock, FlockType, fcntl_getlk};

    /// These are never closed, because that would release the locks of this process's connections.
    static FILES: parking_lot::Mutex<BTreeMap<Option<FileId>, fs::File>> =
        parking_lot::Mutex::new(BTreeMap::new());

    let find_lock = || -> std::io::Result<Option<Flock>> {
        let mut files = FILES.lock();
        let file = match files.entry(FileId::of(&fs::metadata(path)?)) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(fs::File::open(path)?),
        };
        Ok(fcntl_getlk(&*file, &Flock::from(FlockType::WriteLock))?)
    };
    let lock = find_lock().map_err(|error| StoreError::new(StoreErrorKind::Config, error))?;
    // A process in another container has no ID here.
    Ok(lock.map(|lock| match lock.pid {
        Some(pid) => format!("the process {}", pid.as_raw_nonzero()),
        None => "another process".to_owned(),
    }))
}

/// Finds none, because the caller has locked the file exclusively on this platform.
#[cfg(not(unix))]
pub(super) fn other_process(_: &Path) -> Result<Option<String>, StoreError> {
    Ok(None)
}

#[cfg(all(unix, feature = "testkit"))]
#[cfg(test)]
mod tests {
    use tracing::Level;

    use super::*;
    use crate::testkit::TestKit;

    #[test]
    fn deleted_file_is_logged() {
        TestKit::builder().capture_logs().run(async |kit| {
            let created = tempfile::NamedTempFile::new().unwrap();
            let file = OpenFile::at(created.path());
            drop(created);
            assert_eq!(file.check(), Ok(()));
            kit.expect_log(Level::ERROR, "deleted or moved").await;
        });
    }
}
