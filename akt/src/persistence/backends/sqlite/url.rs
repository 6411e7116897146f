//! Opens a store from a `sqlite:` URL, in the forms that sqlx accepts.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::SqliteStore;
use crate::actor::{StoreError, StoreErrorKind};
use crate::dispatch::task;
use crate::persistence::store::unavailable;

/// What a URL refers to.
enum Target {
    File {
        path: PathBuf,
        may_create: bool,
    },
    /// A database that the stores of this process share by name. Without a name, it is private.
    Memory {
        name: Option<String>,
    },
}

impl SqliteStore {
    /// Returns `true` if `sqlite:` followed by `location` is the URL of a database in memory.
    pub(in crate::persistence) fn is_in_memory(location: &str) -> bool {
        let target = parse(location.strip_prefix("//").unwrap_or(location));
        matches!(target, Ok(Target::Memory { .. }))
    }

    /// Opens the store whose URL is `sqlite:` followed by `location`.
    pub(in crate::persistence) async fn open_url(location: &str) -> Result<Self, StoreError> {
        let location = location.strip_prefix("//").unwrap_or(location).to_owned();
        let target = task::spawn_blocking(move || resolve(&location));
        match target.await.map_err(unavailable)?? {
            Target::File { path, .. } => Self::open(path).await,
            Target::Memory { name } => {
                let open = move || Self::connect_all(&memory_uri(name.as_deref()));
                task::spawn_blocking(open).await.map_err(unavailable)?
            }
        }
    }
}

/// Returns the absolute path of the file that a URL refers to.
pub(super) fn file_of(location: &str) -> Result<PathBuf, StoreError> {
    match resolve(location.strip_prefix("//").unwrap_or(location))? {
        Target::File { path, .. } => std::path::absolute(path).map_err(invalid),
        Target::Memory { .. } => Err(invalid("a database in memory cannot be copied")),
    }
}

fn resolve(location: &str) -> Result<Target, StoreError> {
    let target = parse(location);
    // akt 0.1.1 took the whole text as a path. If it created such a file, the data is there.
    let literal = Path::new(location);
    if literal.is_file() {
        if !matches!(&target, Ok(Target::File { path, .. }) if path == literal) {
            tracing::warn!(
                path = location,
                "using the existing file whose name is the whole SQLite URL; \
                 to get the URL's usual meaning, stop all nodes and move it and its -wal file"
            );
        }
        return Ok(Target::File {
            path: literal.to_owned(),
            may_create: false,
        });
    }
    match target? {
        Target::File {
            path,
            may_create: false,
        } if !path.exists() => Err(invalid(format!(
            "{path:?} does not exist; use mode=rwc to create it"
        ))),
        target => Ok(target),
    }
}

fn parse(location: &str) -> Result<Target, StoreError> {
    // A question mark that no parameters follow is part of the file name.
    let split = location
        .split_once('?')
        .filter(|(_, query)| query.contains('='));
    let (name, query) = split.unwrap_or((location, ""));
    let name = match name.strip_prefix("file:") {
        Some(name) => name.strip_prefix("//").unwrap_or(name),
        None => name,
    };
    let name = percent_decode_str(name)
        .decode_utf8()
        .unwrap_or(name.into());

    let mut mode = "rwc";
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        match pair.split_once('=').unwrap_or((pair, "")) {
            ("mode", value @ ("rw" | "rwc" | "memory")) => mode = value,
            ("mode", _) => return Err(invalid("the SQLite mode must be rw, rwc or memory")),
            // A shared cache changes only how the connections of one process lock.
            ("cache", "shared" | "private") | ("immutable", "false" | "0") => {}
            ("cache", _) => return Err(invalid("the SQLite cache must be shared or private")),
            ("immutable", _) => return Err(invalid("a store cannot be immutable")),
            (key, _) => {
                return Err(invalid(format!(
                    "the parameter `{key}` of the SQLite URL is not supported; remove it"
                )));
            }
        }
    }
    Ok(match (&*name, mode) {
        (":memory:", _) | ("", "memory") => Target::Memory { name: None },
        ("", _) => return Err(invalid("the SQLite URL names no file; write `sqlite:PATH`")),
        (name, "memory") => Target::Memory {
            name: Some(name.to_owned()),
        },
        (name, _) => Target::File {
            path: name.into(),
            may_create: mode == "rwc",
        },
    })
}

/// With `:memory:`, each of a store's connections would have its own database. Those of the `memdb`
/// VFS are shared if their name starts with a slash, and last until their last connection closes.
fn memory_uri(name: Option<&str>) -> PathBuf {
    static PRIVATE: AtomicU64 = AtomicU64::new(0);
    let name = match name {
        Some(name) => format!("named/{}", utf8_percent_encode(name, NON_ALPHANUMERIC)),
        None => format!("private/{}", PRIVATE.fetch_add(1, Ordering::Relaxed)),
    };
    format!("file:/akt/{name}?vfs=memdb").into()
}

fn invalid(reason: impl std::fmt::Display) -> StoreError {
    StoreError::new(StoreErrorKind::Config, reason)
}
