//! Publish-subscribe [topics](crate::pattern::topic) that span the cluster. Requires the `pubsub` feature.
//!
//! Start with [`PubSub`]; `docs/pubsub.md` is the manual. Each node announces its subscriptions to
//! the others. A publisher serializes a message once, picks a node for each group, and queues one
//! copy for each node that needs it. That node then delivers it to its own subscribers.

mod bridge;
mod builder;
mod dedup;
mod directory;
mod driver;
mod error;
mod handle;
mod inbound;
mod outbox;
mod record;
mod route;
mod topic;

pub use builder::PubSubBuilder;
pub use error::PubSubError;
pub use handle::{PubSub, PubSubStats};
pub use topic::{ClusterTopic, Receipt};
