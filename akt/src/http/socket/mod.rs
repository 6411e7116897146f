//! One WebSocket for a page's calls, views, broadcasts and streams. `akt/docs/websocket.md` has the protocol.
//!
//! A connection is one task. It polls its calls and subscriptions only while the client can take more,
//! so it has no queue of its own, and each source decides what a slow reader misses. The server keeps
//! nothing of a closed connection, so a client can resume on any node.

mod broadcast;
mod connection;
mod dispatch;
mod exchanges;
mod fallback;
mod identity;
mod patch;
mod protocol;
mod reauthentication;
mod slot;
mod stream;
mod transport;
mod upgrade;
mod view;

use std::time::Duration;

pub(super) use self::broadcast::Broadcast;
pub(super) use self::fallback::open_checked;
pub(super) use self::reauthentication::while_authenticated;
pub(super) use self::upgrade::route;
pub(super) use self::view::View;
use super::Api;
use super::problem::Problem;
use super::versions::Versions;
use crate::actor::{CallInfo, TypedRef};
use crate::grain::live::{self, Target};
use crate::grain::{Grain, GrainExt};
use crate::system::ActorSystem;
use crate::wire::{GrainKey, WireType};

/// How long a socket or an event stream trusts the result of `authenticate`, by default.
pub(super) const REAUTHENTICATE_AFTER: Duration = Duration::from_secs(60);

impl Api {
    /// Serves a WebSocket at `/socket`, which carries calls, live views, broadcasts and streams.
    ///
    /// It has the same authentication, policy and call hook as the other routes. A browser may open it
    /// from the API's own origin, and from those that [`cors`](Self::cors) lists by name.
    ///
    #[doc = include_str!("../../../docs/websocket.md")]
    pub fn websocket(mut self) -> Self {
        self.has_websocket = true;
        self
    }

    /// Lets the clients of the [WebSocket](Self::websocket) subscribe to the values of type `T` that a
    /// grain broadcasts. The policy and the grain's `#[on(call)]` hook see the method `broadcasts/{NAME}`.
    ///
    /// # Panics
    /// Panics if the kind already has broadcasts of this name.
    pub fn broadcasts<G: Grain, T: live::Broadcast>(mut self) -> Self {
        let broadcast = Broadcast::new::<T>(self.shape(WireType::of::<T>()));
        let method = live::broadcast_method(T::NAME);
        let versions = Versions::of(&self.shapes, vec![&broadcast.item]);
        let kind = self.grain_kind::<G>();
        kind.versions.insert(method.as_str().into(), versions);
        let earlier = kind.broadcasts.insert(method.as_str().into(), broadcast);
        assert!(
            earlier.is_none(),
            "`{method}` of `{}` is added twice",
            kind.name
        );
        self
    }

    /// Sets how long a [WebSocket](Self::websocket) or a stream of server-sent events trusts its credentials. Defaults to 60 seconds.
    ///
    /// After that, they are authenticated again before the socket accepts a request or sends an item,
    /// and at once if it has subscriptions. It closes unless they still yield the same caller. An event stream
    /// ends in the same way, also that of a [hand-written route](Self::route).
    pub fn reauthenticate_after(mut self, age: Duration) -> Self {
        self.reauthenticate_after = age;
        self
    }
}

/// Returns what a caller subscribes to.
pub(super) type Locate = fn(&ActorSystem, &CallInfo) -> Result<Target, Problem>;

pub(super) fn locate<G: Grain>(system: &ActorSystem, call: &CallInfo) -> Result<Target, Problem> {
    let key = <G::Key as GrainKey>::parse_key(call.key()).ok_or_else(Problem::invalid_key)?;
    let grain = system.grain::<G>(key);
    let origin = call.caller().clone().into_origin().for_route();
    Ok(Target::new(grain.as_actor_ref(), call.method(), origin)?)
}
