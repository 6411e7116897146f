//! Forwards a grain's broadcasts. Each becomes JSON once per node.

use std::future::ready;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{FutureExt, StreamExt, stream};

use super::dispatch::Route;
use super::protocol::{Replies, Reply};
use crate::grain::live::{Notice, Payload, Subscription};
use crate::http::operation::encode;
use crate::http::problem::{Class, Problem};
use crate::wire::Wire;
use crate::wire::json::Shape;
use crate::wire::{AlignedBuffer, Schema};

/// One type of value that the grains of a kind broadcast.
#[derive(Clone)]
pub(in crate::http) struct Broadcast {
    pub(in crate::http) item: Shape,
    /// Reads a value with this node's type. The sender may have another version of it.
    read: fn(&[u8]) -> Result<AlignedBuffer, Problem>,
}

impl Broadcast {
    pub(super) fn new<T: Schema>(item: Shape) -> Self {
        let read = |bytes: &[u8]| -> Result<AlignedBuffer, Problem> {
            encode(&T::decode_named(bytes, None).map_err(Problem::internal)?)
        };
        Self { item, read }
    }

    pub(super) fn subscribe(&self, route: Arc<Route>) -> Result<Replies, Problem> {
        let broadcast = self.clone();
        let target = route.target()?;
        let replies = Subscription::open(target).map(move |opened| match opened {
            Ok(subscription) => broadcast.forward(route, subscription),
            Err(fault) => stream::iter([Reply::error(fault)]).boxed(),
        });
        Ok(replies.flatten_stream().boxed())
    }

    fn forward(self, route: Arc<Route>, subscription: Subscription) -> Replies {
        let replies = subscription.filter_map(move |notice| {
            ready(match notice {
                Ok(Notice::Broadcast(payload)) => Some(self.reply(&route, &payload)),
                Ok(Notice::Gap) => Some(Reply::MissedBroadcasts),
                Ok(Notice::Changed) => None,
                Err(fault) => Some(Reply::error(fault)),
            })
        });
        stream::iter([Reply::Subscribed]).chain(replies).boxed()
    }

    fn reply(&self, route: &Route, payload: &Payload) -> Reply {
        let render = || self.render(route, &payload.bytes).ok();
        match payload.json.get_or_init(render) {
            Some(json) => Reply::item(json.clone()),
            // The socket that tried to render it has logged the cause.
            None => Reply::error(Problem::from(Class::INTERNAL).mark_incompatible()),
        }
    }

    fn render(&self, route: &Route, encoded: &[u8]) -> Result<Bytes, Problem> {
        route.render(&self.item, (self.read)(encoded)?.as_slice())
    }
}
