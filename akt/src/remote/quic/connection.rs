//! The tasks of a connection in use: one writer per lane, one reader per stream of the peer, one
//! for datagrams.

use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::{Either, select};
use quinn::Connection;
use tokio::sync::RwLock;

use crate::base::{limits, time};
use crate::dispatch::task;
use crate::remote::ConnectionEvent;
use crate::remote::authorize::{PeerCertificate, Permissions, chain_of};
use crate::remote::call::caller::Caller;
use crate::remote::call::policy::identify;
use crate::remote::core::Core;
use crate::remote::node_id::is_client;
use crate::remote::peer::Peer;
use crate::remote::proto::association::CONTROL_LANE;
use crate::remote::proto::handshake::Hello;
use crate::remote::proto::link::Ticket;
use crate::remote::quic::driver;
use crate::remote::quic::endpoint::{CLOSE_CODE, why_of};
use crate::remote::quic::handshake::Control;
use crate::remote::quic::reader::start_readers;
use crate::remote::quic::writer::write_lane;

/// A connection whose handshake has been answered.
pub(super) struct Established {
    pub(super) connection: Connection,
    pub(super) hello: Hello,
    pub(super) control: Control,
    pub(super) permissions: Permissions,
}

/// What all tasks of a connection share.
#[derive(Clone)]
pub(super) struct Shared {
    pub(super) core: Arc<Core>,
    pub(super) peer: Arc<Peer>,
    pub(super) connection: Connection,
    pub(super) ticket: Ticket,
    pub(super) caller: Arc<Caller>,
    /// The writer that waits for more frames holds this exclusively. The others wait for it as readers.
    pub(super) lingering: Arc<RwLock<()>>,
}

/// Uses a connection until it is lost or closed.
pub(super) async fn run(
    core: Arc<Core>,
    peer: Arc<Peer>,
    ticket: Ticket,
    established: Established,
) {
    let Established {
        connection,
        hello,
        control,
        permissions,
    } = established;
    let node = hello.node;
    // An earlier refusal belongs to another connection.
    core.closed_ports.take(connection.remote_address());
    peer.negotiated(&hello, core.foreign(&hello));
    if let Some(datacenter) = hello
        .terms
        .datacenter
        .as_ref()
        .filter(|_| is_client(core.id.addr))
    {
        core.datacenter.get_or_init(|| datacenter.clone());
    }
    let certificate = || PeerCertificate::new(&chain_of(&connection)?, false);
    let identity = identify(permissions, certificate, core.foreign(&hello));
    let caller = Arc::new(Caller::new(Arc::clone(&peer), node, permissions, identity));
    core.heard(&peer, |theirs| theirs.greeted(hello.protocols));
    core.connection_changed(1);
    let shared = Shared {
        core,
        peer,
        connection,
        ticket,
        caller,
        lingering: Arc::default(),
    };
    let served = shared.core.protocols.served();
    if served.len() > control.told {
        // Protocols registered during the handshake were not announced, since no connection was open.
        shared.peer.announce(&served);
    }
    task::spawn(shared.clone().watch_certificates());
    shared.peer.repeat_pauses();
    let start_writer =
        |lane, stream| task::spawn(driver::inline(write_lane(shared.clone(), lane, stream)));
    let mut writers = vec![start_writer(CONTROL_LANE, Some(control.send))];
    writers.extend((1..=shared.core.options.lanes).map(|lane| start_writer(lane, None)));
    start_readers(shared.clone(), control.recv).await;
    let events = shared.core.system().events();
    events.publish(ConnectionEvent::Connected(node));
    if permissions == Permissions::MEMBER {
        task::spawn(read_datagrams(shared.clone()));
    }
    let why = why_of(&until_closed(&shared, writers).await);
    shared.caller.close();
    shared.peer.lost(shared.ticket, &why);
    events.publish(ConnectionEvent::Disconnected {
        node,
        reason: why.text,
    });
}

/// Waits until the connection is lost, or flushes and closes it when the node shuts down.
async fn until_closed(
    shared: &Shared,
    writers: Vec<task::JoinHandle<()>>,
) -> quinn::ConnectionError {
    let peer = Arc::clone(&shared.peer);
    let confirming = task::spawn(async move { peer.confirm_tells().await });
    let mut is_flushed = false;

    let error = match select(
        pin!(shared.connection.closed()),
        pin!(shared.core.closing()),
    )
    .await
    {
        Either::Left((error, _)) => error,
        Either::Right(_) => {
            confirming.abort();
            let flushed = async {
                for writer in writers {
                    // A writer that panicked has nothing to flush.
                    let _ = writer.await;
                }
            };
            // Frames that are not flushed by then are lost, as documented.
            is_flushed = time::within(limits::REMOTE_FLUSH_TIMEOUT, flushed)
                .await
                .is_some();
            shared
                .connection
                .close(CLOSE_CODE, b"the node is shutting down");
            shared.connection.closed().await
        }
    };
    confirming.abort();
    let count = shared.peer.tells.take_unconfirmed();
    if count > 0 && !is_flushed {
        tracing::warn!(peer = %shared.caller.node, count, "connection closed; unconfirmed tells may be lost");
        shared.core.stats.messages_lost(count);
    }
    shared.core.connection_changed(-1);
    error
}

async fn read_datagrams(shared: Shared) {
    while let Ok(datagram) = shared.connection.read_datagram().await {
        // Copied: a datagram of quinn pins the batch of packets that it came in.
        shared
            .core
            .gossip_arrived(shared.caller.node.addr, Bytes::copy_from_slice(&datagram));
    }
}
