//! Divides the process's file descriptors, so that HTTP clients cannot take them all.

use std::sync::LazyLock;

/// The most file descriptors that the HTTP API leaves to the rest of the process.
const MAX_RESERVE: usize = 1024;
/// Stands for a limit that is infinite or unknown.
const UNLIMITED: usize = 1 << 30;

/// The soft limit on open files. The first use raises it.
static LIMIT: LazyLock<usize> = LazyLock::new(raise_limit);

fn reserve() -> usize {
    (*LIMIT / 4).min(MAX_RESERVE)
}

/// Returns how many connections the HTTP APIs of this process may have open together.
#[cfg(feature = "http")]
pub(crate) fn api_connections() -> usize {
    *LIMIT - reserve()
}

/// Returns how many connections may use the reserve: once for the admin server, and once for those
/// that the HTTP API is refusing. That leaves half of it for stores, peers and the application.
pub(crate) fn reserved_connections() -> usize {
    (reserve() / 4).max(1)
}

#[cfg(unix)]
fn raise_limit() -> usize {
    use rustix::process::{Resource, getrlimit, setrlimit};

    // The hard limit can be a billion. Child processes inherit the soft one, and some close every
    // descriptor below it. macOS can refuse more than its `OPEN_MAX`, whatever the hard limit is.
    const WANTED: u64 = if cfg!(target_os = "macos") {
        10_240
    } else {
        65_536
    };

    let mut limit = getrlimit(Resource::Nofile);
    let wanted = limit.maximum.map_or(WANTED, |hard| hard.min(WANTED));
    if limit.current.is_some_and(|soft| soft < wanted) {
        limit.current = Some(wanted);
        if let Err(error) = setrlimit(Resource::Nofile, limit) {
            tracing::warn!(%error, "failed to raise the limit on open files; use `ulimit -n`");
        }
    }
    let soft = getrlimit(Resource::Nofile).current;
    soft.and_then(|soft| usize::try_from(soft).ok())
        .map_or(UNLIMITED, |soft| soft.min(UNLIMITED))
}

/// Windows has no such limit for sockets.
#[cfg(not(unix))]
fn raise_limit() -> usize {
    UNLIMITED
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use rustix::process::{Resource, getrlimit};

    #[test]
    fn limit_is_within_that_of_the_system() {
        let assumed = *super::LIMIT as u64;
        let actual = getrlimit(Resource::Nofile).current;
        assert!(actual.is_none_or(|actual| assumed <= actual));
    }
}
