//! Opens a file for an export, also on a volume where SQLite cannot create its log or its lock file.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use percent_encoding::{NON_ALPHANUMERIC, percent_encode};
use rusqlite::{Connection, ErrorCode, OpenFlags, Result};

use super::wait;

pub(super) struct ReadOnly {
    pub(super) db: Connection,
    path: PathBuf,
    /// The state of the database and its log, if the connection takes no locks.
    unlocked: Option<[Option<FileState>; 2]>,
}

#[derive(PartialEq)]
struct FileState {
    length: u64,
    modified: Option<SystemTime>,
}

fn file_states(path: &Path) -> [Option<FileState>; 2] {
    ["", "-wal"].map(|suffix| {
        // The log is beside the target of a symbolic link.
        let mut name = fs::canonicalize(path).ok()?.into_os_string();
        name.push(suffix);
        let metadata = fs::metadata(name).ok()?;
        Some(FileState {
            length: metadata.len(),
            modified: metadata.modified().ok(),
        })
    })
}

impl ReadOnly {
    pub(super) fn open(path: &Path) -> Result<Self> {
        use ErrorCode::{CannotOpen, ReadOnly as CannotWrite};
        let mut unlocked = None;
        let db = match open_locked(path) {
            Err(error) if matches!(error.sqlite_error_code(), Some(CannotOpen | CannotWrite)) => {
                let [_, log] = unlocked.insert(file_states(path));
                open_unlocked(path, log.as_ref().is_some_and(|log| log.length > 0))?
            }
            opened => opened?,
        };
        let path = path.to_owned();
        Ok(Self { db, path, unlocked })
    }

    /// Returns `false` if another user or mount has written the files while no lock was held.
    pub(super) fn was_consistent(&self) -> bool {
        let before = self.unlocked.as_ref();
        before.is_none_or(|before| *before == file_states(&self.path))
    }
}

fn open_locked(path: &Path) -> Result<Connection> {
    // Unlike a read-only connection, this one removes the log files when it is the last to close.
    #[allow(unused_mut, reason = "only newer versions of rusqlite need it")]
    let mut db = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE)?;
    db.busy_handler(Some(wait))?;
    db.execute_batch("PRAGMA query_only = ON")?;
    // The first read opens the log.
    db.prepare("SELECT 1 FROM sqlite_schema")?.exists([])?;
    Ok(db)
}

fn open_unlocked(path: &Path, has_log: bool) -> Result<Connection> {
    // `immutable` would ignore the commits in a log.
    let option = match has_log {
        false => "immutable=1",
        true if cfg!(windows) => "vfs=win32-none",
        true => "vfs=unix-none",
    };
    let name = percent_encode(path.as_os_str().as_encoded_bytes(), NON_ALPHANUMERIC);
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI;
    let db = Connection::open_with_flags(format!("file:{name}?{option}"), flags)?;
    // In this mode, the log's index is in memory instead of a file.
    db.prepare("PRAGMA locking_mode = EXCLUSIVE")?.exists([])?;
    Ok(db)
}
