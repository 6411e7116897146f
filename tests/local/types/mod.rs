//! The types of the standard library and of other crates, in messages, state and keys.

mod foreign_types;
mod ordered_keys;
mod protobuf;
mod standard_types;

use akt::prelude::*;
use akt_tests::remoting::node;
use akt_tests::support::soon;

type TestResult = Result<(), Box<dyn std::error::Error>>;

/// Reads a file in `tests/compat`. With `AKT_GOLDEN=write`, a missing one is created from `current`.
fn golden(name: &str, current: &[u8]) -> Vec<u8> {
    let path = format!("{}/compat/{name}", env!("CARGO_MANIFEST_DIR"));
    let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write");
    if may_write && !std::fs::exists(&path).unwrap() {
        std::fs::write(&path, current).unwrap();
    }
    std::fs::read(path).unwrap()
}
