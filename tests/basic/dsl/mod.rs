//! Runtime behavior of the actor, handler and message macros. The golden tests cover their
//! expansion, and `ui-tests` their diagnostics.

#![allow(
    unreachable_pub,
    missing_docs,
    reason = "a test binary has no public interface; handlers are `pub` by their meaning"
)]
#![allow(
    clippy::panic,
    clippy::unwrap_used,
    reason = "helpers and handlers that fail a test, or are there to fail, are tests as well"
)]
#![allow(
    clippy::disallowed_methods,
    reason = "tests are tasks and threads of others"
)]

mod arguments;
mod conditions;
mod contracts;
mod dump;
mod evolution;
mod fingerprints;
mod generics;
mod grain_keys;
mod hooks;
mod keys;
mod limits;
mod meanings;
mod messages;
mod options;
mod parts;
mod protocols;
mod references;
mod releases;
mod streams;
mod wire_names;

use std::future::IntoFuture;
use std::time::Duration;

use akt::prelude::*;
use akt_tests::remoting::{Node, node, node_with};

type TestResult = Result<(), Box<dyn std::error::Error>>;

/// The timeout that detects hangs. Much longer than any test, even on a loaded machine.
const DEADLINE: Duration = Duration::from_secs(20);

async fn soon<F: IntoFuture>(future: F) -> F::Output {
    tokio::time::timeout(DEADLINE, future)
        .await
        .expect("a wake-up was lost")
}
