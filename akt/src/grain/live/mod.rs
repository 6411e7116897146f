//! Live views, broadcasts and presence.
//!
//! [`Call::watch`](crate::actor::Call::watch) yields a handler's result whenever it changes.
//! [`Ctx::broadcast`](crate::actor::Ctx::broadcast) sends values that are not stored, and
//! [`Ctx::viewers`](crate::actor::Ctx::viewers) lists who is subscribed.
//!
//! # Protocol
//!
//! 1. A subscription is a call of the kind `Subscribe`, so it is routed and authorized like any other.
//!    The grain's node records it outside the activation, in a *session* with the subscriber's node.
//! 2. That node long-polls the session, which also renews its lease. The subscriptions of one session
//!    to one method of a grain form a *feed*, so that a notice or a value crosses the network once.
//! 3. Whenever a subscription might miss something, it is closed: after a move, a repair, a lost poll,
//!    or a refusal by the call hook. Its holder subscribes again, and only that attempt can fail it.
//!    So a refusal in a step that is later aborted ends nothing. Only the subscriptions to a deleted
//!    grain end without such an attempt.
//! 4. In a graceful move, the old owner tells the new one of the subscriptions to broadcasts that it
//!    has closed, before the grain can start there. The new owner keeps the broadcasts until each is renewed.
//! 5. A view reads after it has subscribed and after each notice, with a call to its handler.
//!    Such a read has the kind `ViewRead`, so that the grain's cell can tell it from other calls.

mod broadcast;
mod inbox;
mod link;
mod missed;
mod pacing;
mod proto;
#[cfg(feature = "persistence")]
pub(super) mod refresh;
mod registry;
mod session;
mod subscription;
mod target;
mod watch;

pub use broadcast::{Broadcast, Broadcasts, Received};
pub(crate) use inbox::{Notice, Payload};
pub(crate) use proto::broadcast_method;
pub(super) use proto::is_from_earlier_subscriber;
pub(super) use proto::subscribed_method;
pub(super) use registry::{Registry, receive_moved, subscribe};
pub(super) use session::{announce_moves, serve};
#[cfg(feature = "http")]
pub(crate) use subscription::Reader;
pub(crate) use subscription::{Subscription, view};
pub(crate) use target::Target;
pub use watch::LiveView;
