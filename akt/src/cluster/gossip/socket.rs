//! A chitchat socket over a [`Carrier`], shared with akt's membership notices.
//!
//! A socket error stops chitchat's loop permanently, so none is returned. Messages that cannot be
//! sent or decoded are dropped, and the next round compensates. Sending never waits, even for a
//! connection, because chitchat calls `send` from its only loop.

use std::collections::BTreeSet;
use std::future::{Future, poll_fn};
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;

use bytes::Bytes;
use chitchat::transport::{Socket, Transport};
use chitchat::{ChitchatMessage, Deserializable, Serializable};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tracing::debug;

use super::guard::Guard;
use super::rounds::Rounds;
use crate::base::is_simulated;
use crate::remote::{Evidence, IncompatibleMember, NodeId};

type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// First byte of a message that chitchat reads.
pub(super) const TAG_GOSSIP: u8 = 1;
/// First byte of a [`Notice::Leaving`].
const TAG_LEAVING: u8 = 2;
/// First byte of a [`Notice::LeavingSeen`].
const TAG_LEAVING_SEEN: u8 = 3;
/// First byte of a [`Notice::Up`].
const TAG_UP: u8 = 4;
/// Asks for a direct message, which shows that the link works.
const TAG_PING: u8 = 5;
const TAG_PONG: u8 = 6;

/// An unreliable, non-blocking transport for small messages.
pub(in crate::cluster) trait Carrier: Send + Sync + 'static {
    /// Queues `bytes` for `to`; drops them when the queue is full or there is no connection yet.
    fn send(&self, to: SocketAddr, bytes: Bytes);

    /// Returns what the connection to the address of `node` shows, if there is one.
    fn take_evidence(&self, _node: NodeId) -> Option<Evidence> {
        None
    }

    /// Closes the connection to `node`, so that its callers need not wait for a timeout.
    fn crashed(&self, _node: NodeId) {}

    /// Keeps connecting to `addr` without a growing backoff.
    fn expect_restart(&self, _addr: SocketAddr) {}

    /// Returns a running member of another protocol version, among `contacts` or those that dial in.
    fn incompatible_member(&self, _contacts: &[SocketAddr]) -> Option<IncompatibleMember> {
        None
    }

    /// Returns the advertised address of the node that answers at `addr`, if it is known.
    fn canonical(&self, addr: SocketAddr) -> SocketAddr {
        addr
    }
}

/// The inbound and outbound gossip channels.
#[derive(Clone)]
pub(in crate::cluster) struct Wire {
    /// Outbound.
    pub(in crate::cluster) carrier: Arc<dyn Carrier>,
    /// Inbound: the sender's advertised address and what it sent.
    inbound: flume::Receiver<(SocketAddr, Bytes)>,
    /// The destination for membership notices.
    notices: mpsc::Sender<Notice>,
    /// The filter for incoming gossip.
    pub(super) guard: Arc<Guard>,
    pub(super) rounds: Arc<Mutex<Rounds>>,
    /// The senders of the messages since the driver last looked.
    heard: Arc<Mutex<BTreeSet<SocketAddr>>>,
}

/// A notice sent directly, because gossip rounds would be too slow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::cluster) enum Notice {
    /// The node has become a member.
    Up(NodeId),
    /// The node is leaving gracefully.
    Leaving(NodeId),
    /// `by` has removed the leaving incarnation from its view.
    LeavingSeen { by: SocketAddr, incarnation: u64 },
}

impl Wire {
    /// Creates the channels for one node.
    pub(in crate::cluster) fn new(
        carrier: Arc<dyn Carrier>,
        inbound: flume::Receiver<(SocketAddr, Bytes)>,
        notices: mpsc::Sender<Notice>,
    ) -> Self {
        Self {
            carrier,
            inbound,
            notices,
            guard: Arc::default(),
            rounds: Arc::default(),
            heard: Arc::default(),
        }
    }

    /// Notifies `to` that this node has joined.
    pub(in crate::cluster) fn say_up(&self, to: SocketAddr, incarnation: u64) {
        self.carrier.send(to, notice(TAG_UP, incarnation));
    }

    /// Notifies `to` that this node is leaving.
    pub(in crate::cluster) fn say_leaving(&self, to: SocketAddr, incarnation: u64) {
        self.carrier.send(to, notice(TAG_LEAVING, incarnation));
    }

    /// Acknowledges the leave notice from `to`.
    pub(in crate::cluster) fn say_leaving_seen(&self, to: SocketAddr, incarnation: u64) {
        self.carrier.send(to, notice(TAG_LEAVING_SEEN, incarnation));
    }

    /// Asks `to` for a message.
    pub(in crate::cluster) fn ping(&self, to: SocketAddr) {
        self.carrier.send(to, notice(TAG_PING, 0));
    }

    pub(in crate::cluster) fn take_heard(&self) -> BTreeSet<SocketAddr> {
        std::mem::take(&mut self.heard.lock())
    }

    /// Decodes a chitchat message. Passes notices to the driver and drops invalid input.
    pub(super) fn read(&self, from: SocketAddr, bytes: &[u8]) -> Option<ChitchatMessage> {
        let (tag, body) = bytes.split_first()?;
        self.heard.lock().insert(from);
        if *tag == TAG_GOSSIP {
            return self
                .read_gossip(body)
                .inspect_err(
                    |error| debug!(node.addr = %from, error = %error, "dropped invalid gossip"),
                )
                .ok();
        }
        let incarnation = u64::from_le_bytes(body.try_into().ok()?);
        let node = NodeId {
            addr: from,
            incarnation,
        };
        match *tag {
            TAG_PING => self.carrier.send(from, notice(TAG_PONG, 0)),
            TAG_UP => self.pass_on(Notice::Up(node)),
            TAG_LEAVING => self.pass_on(Notice::Leaving(node)),
            TAG_LEAVING_SEEN => self.pass_on(Notice::LeavingSeen {
                by: from,
                incarnation,
            }),
            _ => {}
        }
        None
    }

    fn read_gossip(&self, body: &[u8]) -> anyhow::Result<ChitchatMessage> {
        ChitchatMessage::deserialize(&mut &*self.guard.admit(body)?)
    }

    fn pass_on(&self, notice: Notice) {
        // Dropping is safe: leave notices are resent until acknowledged, and gossip covers the
        // rest.
        let _ = self.notices.try_send(notice);
    }
}

impl std::fmt::Debug for Wire {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Wire").finish_non_exhaustive()
    }
}

fn notice(tag: u8, incarnation: u64) -> Bytes {
    let mut bytes = Vec::with_capacity(9);
    bytes.push(tag);
    bytes.extend_from_slice(&incarnation.to_le_bytes());
    bytes.into()
}

// The signatures below are the ones that chitchat's traits expand to; their attribute is not needed
// for two methods.

impl Transport for Wire {
    fn open<'s, 'f>(&'s self, _listen: SocketAddr) -> BoxFuture<'f, anyhow::Result<Box<dyn Socket>>>
    where
        's: 'f,
        Self: 'f,
    {
        let socket: Box<dyn Socket> = Box::new(WireSocket { wire: self.clone() });
        Box::pin(async move { Ok(socket) })
    }
}

struct WireSocket {
    wire: Wire,
}

impl Socket for WireSocket {
    fn send<'s, 'f>(
        &'s mut self,
        to: SocketAddr,
        message: ChitchatMessage,
    ) -> BoxFuture<'f, anyhow::Result<()>>
    where
        's: 'f,
        Self: 'f,
    {
        if matches!(message, ChitchatMessage::Syn { .. }) && !self.wire.rounds.lock().admit(to) {
            return Box::pin(async { Ok(()) });
        }
        let mut bytes = Vec::with_capacity(1 + message.serialized_len());
        bytes.push(TAG_GOSSIP);
        message.serialize(&mut bytes);
        self.wire.carrier.send(to, bytes.into());
        Box::pin(async { Ok(()) })
    }

    /// Cancel safe: a message is taken only by the poll that returns it.
    fn recv<'s, 'f>(&'s mut self) -> BoxFuture<'f, anyhow::Result<(SocketAddr, ChitchatMessage)>>
    where
        's: 'f,
        Self: 'f,
    {
        Box::pin(async move {
            loop {
                let mut inbound = pin!(self.wire.inbound.recv_async());
                // chitchat would choose at random between a message and a requested exchange. It
                // calls this method again after each of those, so no wakeup is needed.
                let next = poll_fn(|cx| {
                    if is_simulated() && !self.wire.rounds.lock().requested.is_empty() {
                        return Poll::Pending;
                    }
                    inbound.as_mut().poll(cx)
                });
                let Ok((from, bytes)) = next.await else {
                    // Remoting has stopped. This is not a gossip error.
                    return std::future::pending().await;
                };
                if let Some(message) = self.wire.read(from, &bytes) {
                    return Ok((from, message));
                }
            }
        })
    }
}
