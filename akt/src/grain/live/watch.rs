//! Typed live views.

use std::convert::Infallible;
use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use futures_util::stream::BoxStream;
use futures_util::{Stream, StreamExt};

use super::target::Via;
use super::{Target, view};
use crate::actor::call::origin::Origin;
use crate::actor::remoting::loopback::Loopback;
use crate::actor::{ActorRef, AskError, AskFault, Call, WireProtocol};
use crate::system::ActorSystem;
use crate::wire::{Encoding, Wire};

impl<P: WireProtocol, T, E> Call<'_, P, T, E> {
    /// Returns a stream of the handler's current result, and then of each different one.
    ///
    /// The target must be a grain, and the handler must be public and take `&self`. Otherwise the
    /// stream yields an error. So it does if the handler emits an event or deletes the state, and that
    /// change is discarded. The caller is that of the current
    /// [`MessageContext`](crate::actor::MessageContext).
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example(account: impl AccountRef) -> Outcome {
    /// let mut balances = account.balance().watch();
    /// while let Some(balance) = balances.recv().await {
    ///     println!("the balance is {}", balance?);
    /// }
    /// # Ok(()) }
    /// ```
    pub fn watch(self) -> LiveView<T, E>
    where
        Result<T, E>: Wire,
    {
        let (grain, message) = self.into_parts();
        LiveView {
            replies: Some(Replies::new(grain, message)),
            decode: decode::<Result<T, E>>,
        }
    }
}

struct Replies {
    system: ActorSystem,
    stream: BoxStream<'static, Result<Bytes, AskFault>>,
}

impl Replies {
    fn new<P: WireProtocol>(grain: &ActorRef<P>, message: P) -> Result<Self, AskFault> {
        // Each read would be a change, and cause the next.
        if !message.is_read_only() {
            return Err(AskFault::Refused(
                "only a handler that takes `&self` can be watched".into(),
            ));
        }
        let target = Target::new(grain, message.method(), Origin::current())?;
        let system = target.system.clone();
        let is_client = matches!(Via::of(&system), Ok(Via::Client(_)));
        let mut loopback = Loopback::new(Encoding::Named).allow_private(!is_client);
        system.enter(|| message.encode(&mut loopback).map_err(|unsent| unsent.fault))?;
        let call = loopback.into_call();
        let stream = view(target, call.method, call.body.clone());
        Ok(Self { system, stream })
    }
}

pub(super) type Decode<T> = fn(&ActorSystem, &[u8]) -> Result<T, AskFault>;

pub(super) fn decode<T: Wire>(system: &ActorSystem, bytes: &[u8]) -> Result<T, AskFault> {
    let decoded = system.enter(|| T::decode_named(bytes, None));
    decoded.map_err(|error| AskFault::Decode(error.to_string().into()))
}

/// The results of a handler as its grain changes. Created by [`Call::watch`].
///
/// It reads only while it is polled, so a slow reader skips results. It follows the grain when that
/// moves or restarts, and retries transient faults. It ends after any error other than
/// [`AskError::Handler`] and [`AskError::Rejected`].
///
/// Ten consecutive failed starts of the grain also end it. A stop refreshes the view if the grain has fields that
/// are not stored, or if a stop hook changes stored state. That activates the grain again. To prevent a loop, the
/// next stop refreshes it only if the state has changed again and someone other than a subscriber has called the
/// grain in between. After eight such stops in a row, each refresh waits for five seconds.
///
/// A deletion ends the view if the grain's node can be reached within a minute. While a grain whose row has no
/// state, events or waiting calls is active only for subscribers, it may store nothing. If a hook, timer or pipe
/// tries to, or the start hook tells the grain, that step is discarded. The view then fails with `GrainDeleted`,
/// possibly before the call hook has checked access. If the kind expires, the same holds for a grain without a
/// row, unless a new subscription activates it.
#[must_use = "a view does nothing until it is polled"]
pub struct LiveView<T, E = Infallible> {
    /// `None` once the stream has ended.
    replies: Option<Result<Replies, AskFault>>,
    decode: Decode<Result<T, E>>,
}

impl<T, E> LiveView<T, E> {
    /// Waits for the next result. This is cancel safe.
    pub async fn recv(&mut self) -> Option<Result<T, AskError<E>>> {
        self.next().await
    }
}

impl<T, E> Stream for LiveView<T, E> {
    type Item = Result<T, AskError<E>>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        let decode = this.decode;
        let decoded = match &mut this.replies {
            None => return Poll::Ready(None),
            Some(Err(fault)) => Err(fault.clone()),
            Some(Ok(replies)) => {
                let reply = ready!(replies.stream.poll_next_unpin(cx));
                let reply = reply.unwrap_or(Err(AskFault::Stopped));
                reply.and_then(|reply| decode(&replies.system, &reply))
            }
        };
        Poll::Ready(Some(match decoded {
            Ok(result) => result.map_err(AskError::Handler),
            Err(fault) => {
                if !matches!(fault, AskFault::Rejected(_)) {
                    this.replies = None;
                }
                Err(fault.widen())
            }
        }))
    }
}

impl<T, E> fmt::Debug for LiveView<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LiveView").finish_non_exhaustive()
    }
}
