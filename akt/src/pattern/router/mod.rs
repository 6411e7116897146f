//! Routers: several actors of one type behind one reference.
//!
//! ```text
//!  WorkerRef ──▶ router ─┬─▶ mailbox of a routee        on the sender's thread: no actor in between, no lock
//!                        ├─▶ mailbox of a routee
//!                        └─▶ …
//! ```
//!
//! A [pool](Router::pool) spawns and owns its routees, while a [group](Router::group) routes to
//! existing actors. Both provide an ordinary actor reference: `router.work(5).await` asks one or
//! more routees.
//!
//! # Strategies
//!
//! | Strategy | Destination |
//! |---|---|
//! | [`RoundRobin`](Routing::RoundRobin) (default) | The next routee in rotation |
//! | [`Random`](Routing::Random) | A random routee |
//! | [`LeastMailbox`](Routing::LeastMailbox) | The least-loaded routee |
//! | [`ConsistentHash`](Routing::ConsistentHash) | The owner of the [key](Router::keyed) |
//! | [`BoundedHash`](Routing::BoundedHash) | The key's owner or, if overloaded, a successor |
//! | [`Broadcast`](Routing::Broadcast) | Every routee |
//! | [`ScatterGather`](Routing::ScatterGather) | Every routee, with a timeout |
//! | [`TailChopping`](Routing::TailChopping) | One more routee per interval, with a timeout |
//!
//! With the last three, the fan-out strategies, an ask returns the first successful reply.
//!
//! # Guarantees
//!
//! - **Delivery.** If a routee has terminated, the router tries each of the others once. If none is
//!   left, the message is returned with [`NotRouted`](crate::actor::NotRouted). As with any actor,
//!   messages queued at a routee when it terminates become dead letters.
//! - **Ordering.** Each routee handles one sender's messages in order. There is no ordering across
//!   routees. `ConsistentHash` preserves per-key order while the routees are unchanged;
//!   `BoundedHash` may reorder messages under load.
//! - **Rebalancing.** Adding or removing a routee moves only the keys it gains or loses. A
//!   replacement inherits its predecessor's keys.
//! - **Backpressure.** Full routees are skipped, except with `ConsistentHash`, where a keyed
//!   message waits or is returned. If all are full, asks and `send()` wait at one routee, chosen
//!   round-robin, and are rerouted if it terminates.
//! - **Fan-out.** Arguments must be `Clone`, even with one routee, or the send fails with
//!   [`NotCloneable`](crate::actor::NotRouted::NotCloneable). A broadcast copy for a full routee is
//!   counted and becomes a dead letter. If all are full, a tell fails and `send()` waits for all of
//!   them.
//! - **Membership.** Routees are removed when they terminate. A remote routee is skipped while its
//!   node is unreachable.
//!
//! Scatter-gather and tail-chopping routers retain an ask until it times out or the caller stops
//! waiting.
//!
//! [Deadlock detection](crate::actor::AskError::Deadlock) covers asks routed to a single routee. It
//! does not cover requests through a router, or fan-out asks, to which any routee may reply.
//!
//! Membership changes are published as [`RouterEvent`]. [`Router::stats`] returns counters.

mod builder;
mod delegate;
mod event;
mod fan_out;
mod handle;
mod pool;
mod ring;
mod slots;
mod strategy;
mod supervisor;
mod table;
mod target;

pub use builder::{GroupBuilder, PoolBuilder};
pub use event::{RouteeStats, RouterError, RouterEvent, RouterStats};
pub use handle::{Group, Pool, Router};
pub use slots::RouteeStopPolicy;
pub use strategy::Routing;
