//! Death watch across nodes, by long polling.
//!
//! The watcher asks a reserved method. The actor's node replies with the stop reason when the actor
//! terminates, or with an empty body shortly before the ask would time out, and the watcher asks
//! again. An abandoned watch therefore expires by itself, and a reconnect needs no recovery.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, Either, select};
use tokio::sync::watch;

use super::error_code::fault_of;
use crate::actor::{AnyRef, AskFault, InboundCall, SendFault, StopReason};
use crate::base::limits::{REMOTE_ASK_TIMEOUT, REMOTE_FLUSH_TIMEOUT, REMOTE_WATCHES};
use crate::base::time;
use crate::dispatch::task;
use crate::remote::NodeId;
use crate::remote::peer::{ControlAnswer, Peer};
use crate::remote::proto::association::AskFailure;
use crate::remote::proto::frame::{Header, Kind, frame};
use crate::wire::MethodId;

pub(super) const WATCH: MethodId = MethodId::of("akt.remote.watch");

/// The minimum time between two requests of one watch.
pub(in crate::remote) const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Watches actor `uid` on `node`. The first request is ordered with the caller's messages.
pub(in crate::remote) fn watch(
    peer: Arc<Peer>,
    node: NodeId,
    uid: u64,
) -> BoxFuture<'static, StopReason> {
    let header = Header {
        target: uid,
        incarnation: node.incarnation,
        method: WATCH.0,
        timeout_ms: u32::try_from(peer.options.ask_timeout.as_millis()).unwrap_or(u32::MAX),
        ..Header::new(Kind::Call)
    };
    let ask = move || peer.control_on(peer.lane_of(uid), &frame(header, &[], &[]));
    let mut reply = ask();
    Box::pin(async move {
        loop {
            let pause = time::sleep(POLL_INTERVAL);
            if let Some(reason) = reply
                .await
                .map_or(Some(StopReason::NodeLost), |reply| reason(node, reply))
            {
                return reason;
            }
            pause.await;
            reply = ask();
        }
    })
}

/// Waits until a node answers at the peer's address, and returns `true` if it is still `node`.
pub(in crate::remote) async fn reconnected(peer: Arc<Peer>, node: NodeId) -> bool {
    while let Some(core) = peer.core.upgrade().filter(|core| !core.is_closing()) {
        if let Ok((from, _)) = core
            .request(node.addr, None, frame(Header::new(Kind::Ping), &[], &[]))
            .await
        {
            return from == node;
        }
        time::sleep(POLL_INTERVAL).await;
    }
    false
}

/// Returns `None` if the actor may still be reached.
fn reason(node: NodeId, reply: ControlAnswer) -> Option<StopReason> {
    match reply {
        Ok((from, _)) if from != node => Some(StopReason::NodeLost),
        Ok((_, frame)) if frame.header.kind == Kind::Reply => {
            frame.body().first().copied().map(StopReason::from_code)
        }
        Ok((_, frame)) => match fault_of(&frame) {
            AskFault::Stopped | AskFault::NotSent(SendFault::NoSuchActor) => {
                Some(StopReason::AlreadyStopped)
            }
            AskFault::NotSent(SendFault::Unauthorized) => Some(StopReason::WatchRefused),
            _ => None,
        },
        Err(AskFailure::Unreachable { sent: false, .. }) => Some(StopReason::NodeLost),
        Err(AskFailure::Unreachable { sent: true, .. } | AskFailure::Timeout) => None,
    }
}

/// The watches that this node serves. Each holds a receiver, which tells it of a shutdown.
#[derive(Default)]
pub(in crate::remote) struct Watches(watch::Sender<bool>);

impl Watches {
    pub(super) fn serve(&self, peer: Arc<Peer>, actor: Option<&AnyRef>, mut call: InboundCall) {
        let (Some(sink), Some(left)) = (call.sink.take(), call.time_left()) else {
            return;
        };
        // Beyond the limit, watchers poll.
        if self.0.receiver_count() >= REMOTE_WATCHES {
            return sink.fault(if actor.is_none_or(AnyRef::is_stopped) {
                AskFault::Stopped
            } else {
                SendFault::Backpressure.into()
            });
        }
        let terminated = actor.map(AnyRef::terminated);
        let mut closing = self.0.subscribe();
        task::spawn(async move {
            let mut reason = Some(StopReason::AlreadyStopped);
            if let Some(terminated) = terminated {
                let limit = left.min(REMOTE_ASK_TIMEOUT) * 3 / 4;
                let expired = pin!(async {
                    time::within(limit, closing.wait_for(|closing| *closing)).await;
                });
                reason = match select(terminated, expired).await {
                    Either::Left((Ok(terminated), _)) => Some(terminated.reason),
                    _ => None,
                };
            }
            if reason.is_some() {
                // The actor's last messages may be on other lanes.
                peer.flush().await;
            }
            sink.reply(&mut |buffer| {
                buffer.extend_from_slice(reason.map(StopReason::code).as_slice());
                Ok(())
            });
            drop(closing);
        });
    }

    /// Waits until the watchers of terminated actors have been told the reason.
    pub(in crate::remote) async fn close(&self) {
        self.0.send_replace(true);
        time::within(REMOTE_FLUSH_TIMEOUT, self.0.closed()).await;
    }
}
