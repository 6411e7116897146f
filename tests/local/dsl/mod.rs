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
#[cfg(feature = "full")]
mod foreign_types;
mod generics;
mod grain_keys;
mod hooks;
mod keys;
mod limits;
mod meanings;
mod messages;
mod options;
#[cfg(feature = "full")]
mod ordered_keys;
mod parts;
mod protocols;
mod references;
mod releases;
#[cfg(feature = "full")]
mod standard_types;
mod streams;
mod wire_names;

use std::future::IntoFuture;
use std::net::SocketAddr;
use std::time::Duration;

use akt::prelude::*;
use akt::remote::RemoteBuilder;

type TestResult = Result<(), Box<dyn std::error::Error>>;

/// The timeout that detects hangs. Much longer than any test, even on a loaded machine.
const DEADLINE: Duration = Duration::from_secs(20);

async fn soon<F: IntoFuture>(future: F) -> F::Output {
    tokio::time::timeout(DEADLINE, future)
        .await
        .expect("a wake-up was lost")
}

/// A system with remoting enabled.
struct Node {
    system: ActorSystem,
    remote: Remote,
}

async fn node() -> Result<Node, Box<dyn std::error::Error>> {
    node_with(Remote::builder()).await
}

async fn node_with(builder: RemoteBuilder) -> Result<Node, Box<dyn std::error::Error>> {
    let system = ActorSystem::new("node")?;
    let remote = builder
        .bind("127.0.0.1:0")
        .identity(Identity::development("a phrase for tests")?)
        .start(&system)
        .await?;
    Ok(Node { system, remote })
}

impl Node {
    fn addr(&self) -> SocketAddr {
        self.remote.local_addr()
    }
}

/// Reads a file in `tests/compat`. With `AKT_GOLDEN=write`, a missing one is created from `current`.
#[cfg(feature = "full")]
fn golden(name: &str, current: &[u8]) -> Vec<u8> {
    let path = format!("{}/compat/{name}", env!("CARGO_MANIFEST_DIR"));
    let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write");
    if may_write && !std::fs::exists(&path).unwrap() {
        std::fs::write(&path, current).unwrap();
    }
    std::fs::read(path).unwrap()
}
