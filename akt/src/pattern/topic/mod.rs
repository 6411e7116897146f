//! Topics: publish and subscribe by name, among the actors of one process. The `pubsub` feature
//! adds topics that span a cluster.
//!
//! ```text
//!  topic("orders.eu").publish(order) ─┬─▶ each subscriber of `orders.eu`
//!                                     ├─▶ each subscriber of a pattern that matches: `orders.*`, `orders.>`
//!                                     └─▶ one member of each group, round-robin
//! ```
//!
//! # Guarantees
//!
//! - Publishing never waits, so a slow subscriber does not delay others. A message for a full
//!   mailbox is counted and becomes a dead letter.
//! - Each subscriber receives one publisher's messages in order.
//! - Delivery is at most once. Messages are neither retained nor resent.
//! - An actor receives one copy even if several of its subscriptions match. Group memberships are
//!   independent of this.
//! - Subscribers are removed when they terminate, even if nothing is published. A grain
//!   stays subscribed when it is passivated.
//! - A topic is removed once it has no handles or subscribers.

mod handle;
mod members;
mod name;
mod registry;
pub(crate) mod relay;
mod rotation;
mod word_index;

pub use handle::{Published, Topic, TopicPattern, TopicStats, TopicSubscriber};
pub use registry::TopicError;
