//! akt: typed, distributed actors. Messages are checked by the compiler, from one process to a
//! cluster.
//!
#![cfg_attr(
    feature = "macros",
    doc = r#"
```
use akt::prelude::*;

#[actor]
struct Counter(u64);

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self, amount: u64) -> u64 {
        self.0 += amount;
        self.0
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let system = ActorSystem::builder("example").start()?;
    let counter: CounterRef = system.spawn(Counter(0)).await?;
    counter.add(1).tell()?; // tell: does not wait for a reply
    assert_eq!(counter.add(2).await?, 3); // ask: waits for the reply
    system.shutdown().await;
    Ok(())
}
```
"#
)]
//!
//! # Where to start
//!
//! | Task | See |
//! |---|---|
//! | declare actors, handlers and hooks | the attributes `#[actor]`, `#[handlers]`, `#[message]`, `#[grain]`; their diagnostics in `docs::errors` |
//! | start, name, watch and stop actors; set mailbox and restarts | [`ActorSystem`](system::ActorSystem), [`Ctx`](actor::Ctx), [`Spawn`](actor::Spawn) |
//! | send messages and handle errors | [`Call`](actor::Call), [`AskError`](actor::AskError), [`TellError`](actor::TellError) |
//! | use retries, circuit breakers, throttling, aggregation and batching | [`pattern`] |
//! | route messages across several actors | [`pattern::router`] |
//! | create an actor from a closure (feature `macros`) | `function` |
//! | deliver messages at least once | [`pattern::delivery`] |
//! | process data in pipelines with backpressure (feature `stream`) | `stream` |
//! | call actors in other processes (feature `remote`) | `remote::Remote` |
//! | start a cluster node in one step (feature `cluster`) | `Node` |
//! | manage cluster membership and call grains (feature `cluster`) | `cluster::Cluster`, `grain::Grains` |
//! | connect the clusters of several datacenters (feature `datacenter`) | `datacenter::Datacenters` |
//! | keep state across crashes (feature `sqlite` or `postgres`, or the crate `akt-mongodb`) | `persistence` |
//! | change several durable grains atomically (also feature `cluster`) | `grain::Transaction` |
//! | query, project and publish stored events (also feature `cluster`) | `projection` |
//! | run workflows that survive crashes and undo their steps (feature `saga`) | `saga` |
//! | schedule delayed or periodic messages | [`Scheduler`](system::Scheduler); `cron::Cron` (feature `cron`) |
//! | test actors, with virtual time, probes and mocks (feature `testkit`) | `testkit` |
//! | look up defaults and limits | `docs/limits.md` in the repository |
//! | inspect an actor's generated layout; snapshot wire schemas | [`report`]; [`schema`] |
//! | export metrics and traces (feature `metrics` or `opentelemetry`) | `telemetry` |
//! | serve grains and sagas over HTTP (feature `http`) | `http::Api` |
//! | serve health checks and a dashboard (feature `admin` or `dashboard`) | `admin` |
//! | use cluster-wide topics and replicated data (feature `pubsub` or `crdt`) | `pubsub`, `crdt` |
//! | read the guarantees; migrate from GoAkt | `docs::guarantees`; `docs::coming_from_goakt` |
//!
//! The [`prelude`] re-exports the most commonly used items.
//! `docs/getting-started.md` in the repository lists all Cargo features.
//!
//! # For contributors: layers
//!
//! A module imports only from layers below its own; siblings never import each other; paths are
//! written `crate::module::Item`. The test `tests/tidy` reads this table and enforces it.
//!
//! | Layer | Modules | Responsibility |
//! |--:|---|---|
//! | 0 | `base` | Clock, randomness, limits, backoff, timer wheel, atomics that loom and shuttle can replace |
//! | 1 | `queue`, `wire` | Mailbox queues and memory pools; serialization, schemas and fingerprints |
//! | 2 | `dispatch`, `supervision` | Workers, run queues, watchdog and timers; restart policy as plain data |
//! | 3 | `actor` | `Actor`, `Ctx`, references, calls and replies, and the cell that runs an actor |
//! | 4 | `system` | Names, events, dead letters, schedules, extensions and shutdown |
//! | 5 | `pattern`, `schema`, `cron` | Routers, topics, resilience and reliable delivery; the schema lock; cron |
//! | 6 | `persistence`, `remote`, `stream` | Durable entities and their stores; the association protocol and its QUIC driver; stream operators |
//! | 7 | `cluster` | Bootstrap, membership, failure detection, placement and the control log |
//! | 8 | `grain`, `pubsub`, `crdt` | Virtual actors, handoff, cluster-wide names and schedules; cluster-wide topics; replicated data |
//! | 9 | `datacenter`, `projection`, `saga` | The control plane and table of datacenters; queries, projections and publishers; durable workflows |
//! | 10 | `server`, `telemetry` | File limits and unread input of the HTTP servers; the metric catalog, its Prometheus format, and trace propagation |
//! | 11 | `admin`, `http`, `integration` | Health checks, the JSON API and the dashboard; the generated HTTP API; redb queues, discovery providers, control planes, publishers and OTLP export |
//! | 12 | `node` | `Node` and `Client`, which start the layers below |
//! | 13 | `testkit` | The test kit and the cluster simulator |
//! | 14 | `prelude`, `__private`, `docs` | Re-exports for users and for generated code; the list of macro errors |

// Labels each item in the API reference with the features that it needs.
#![cfg_attr(docsrs, feature(doc_cfg))]
// A lower layer has items that only a feature of a higher one uses. The build with all features finds dead code.
#![cfg_attr(
    not(all(
        feature = "cli",
        feature = "consul",
        feature = "dashboard",
        feature = "dns",
        feature = "etcd",
        feature = "full",
        feature = "http",
        feature = "kafka",
        feature = "kubernetes",
        feature = "mdns",
        feature = "nats",
        feature = "opentelemetry",
        feature = "sqlite"
    )),
    allow(dead_code)
)]

#[cfg(feature = "macros")]
pub use akt_macros::{GrainKey, actor, grain, handler, handlers, main, message, on, protocol};

pub use crate::actor::report;
#[cfg(feature = "cluster")]
pub use crate::node::{Client, Node};
#[cfg(feature = "macros")]
#[doc(inline)]
pub use crate::pattern::fn_actor as function;

extern crate self as akt;

// Locks held across a shuttle context switch must be shuttle's own.
#[cfg(akt_shuttle)]
extern crate shuttle_dashmap as dashmap;
#[cfg(akt_shuttle)]
extern crate shuttle_parking_lot as parking_lot;

#[cfg_attr(akt_shuttle, macro_use)]
pub mod base;

pub(crate) mod queue;
pub mod wire;

pub(crate) mod dispatch;
pub mod supervision;

pub mod actor;

pub mod system;

#[cfg(feature = "cron")]
pub mod cron;
pub mod pattern;
pub mod schema;

#[cfg(feature = "persistence")]
pub mod persistence;
#[cfg(feature = "remote")]
pub mod remote;
#[cfg(feature = "stream")]
pub mod stream;

#[cfg(feature = "cluster")]
pub mod cluster;

#[cfg(feature = "crdt")]
pub mod crdt;
#[cfg(feature = "cluster")]
pub mod grain;
#[cfg(feature = "pubsub")]
pub mod pubsub;

#[cfg(feature = "datacenter")]
pub mod datacenter;

#[cfg(all(feature = "cluster", feature = "persistence"))]
pub mod projection;
#[cfg(feature = "saga")]
pub mod saga;

#[cfg(any(feature = "admin", feature = "http"))]
pub(crate) mod server;
#[cfg(feature = "metrics")]
pub mod telemetry;

#[cfg(feature = "admin")]
pub mod admin;
#[cfg(feature = "http")]
pub mod http;

#[cfg(feature = "cluster")]
pub mod node;

#[cfg(any(feature = "cluster", feature = "persistence"))]
pub mod integration;
#[cfg(feature = "testkit")]
pub mod testkit;

#[doc(hidden)]
pub mod __private;
#[cfg(feature = "macros")]
pub mod docs;
pub mod prelude;
