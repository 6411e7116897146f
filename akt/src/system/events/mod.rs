//! The event stream: publish and subscribe by type, within one process.
//!
//! ```text
//!  publish(event) ─▶ Channel<E> ─┬─ filter? ─▶ Kept<E> ◀─ recv / Stream     a bounded subscription
//!                    (by type)   └─ filter? ─▶ mailbox                      an actor
//! ```
//!
//! Publishing holds a lock only long enough to clone the subscriber list. Filters, clones, drops
//! and wakers are user code, so they run outside the lock.

mod buffer;
mod channel;
mod stream;
mod subscription;

pub use buffer::SubscriptionError;
pub use channel::ActorSubscription;
pub use stream::{EventStream, Publisher};
pub use subscription::{Subscribe, Subscription};
