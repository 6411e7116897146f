//! Identifies the running executable, for code that cannot be compared in any other way.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::sync::LazyLock;

use ring::digest::{Context, SHA256};
use xxhash_rust::xxh3::xxh3_64;

use crate::base::is_simulated;
use crate::dispatch::task;

/// Returns `None` if the executable cannot be read. A process reads it only once.
pub(crate) async fn id() -> Option<u64> {
    static ID: LazyLock<Option<u64>> = LazyLock::new(|| digest().ok());

    // A simulation must not depend on the build, or on another thread.
    if is_simulated() {
        return None;
    }
    task::spawn_blocking(|| *ID).await.ok()?
}

/// Hashes the contents, because reproducible builds give every executable the same modification time.
fn digest() -> io::Result<u64> {
    let mut file = BufReader::new(File::open(std::env::current_exe()?)?);
    let mut digest = Context::new(&SHA256);
    loop {
        let chunk = file.fill_buf()?;
        if chunk.is_empty() {
            return Ok(xxh3_64(digest.finish().as_ref()));
        }
        digest.update(chunk);
        let length = chunk.len();
        file.consume(length);
    }
}
