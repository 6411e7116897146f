//! A datagram socket that signals when it is dropped, so that shutdown can wait for the port to be
//! released. It also keeps expensive packets off the endpoint's task.

use std::fmt;
use std::io::{self, IoSliceMut};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context, Poll, ready};

use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, UdpPoller};
use tokio::sync::watch;

use crate::remote::quic::driver;

/// The upper bound of path MTU discovery, which takes advantage of jumbo frames and loopback.
pub(super) const MAX_UDP_PAYLOAD: u16 = 6500;
/// The number of such packets that fit the 64 KiB of one segmented send.
const MAX_SEGMENTS: usize = 10;
/// The bit in the first byte of a QUIC packet that is set only during the handshake.
pub(super) const LONG_HEADER: u8 = 0x80;
/// The number of reads that are offloaded after a large read or write. During a bulk transfer, even a
/// small acknowledgment makes a driver encrypt a whole window.
const BULK_READS: u8 = 32;

/// A quinn socket and its drop signal. Field order matters: the socket must be dropped first.
#[derive(Debug)]
pub(crate) struct Socket {
    inner: Arc<dyn AsyncUdpSocket>,
    /// What is left of [`BULK_READS`].
    bulk_reads: AtomicU8,
    _alive: watch::Sender<()>,
}

/// Waits for a [`Socket`] to be dropped.
#[derive(Debug, Clone)]
pub(crate) struct SocketEnd(watch::Receiver<()>);

impl Socket {
    pub(crate) fn new(inner: Arc<dyn AsyncUdpSocket>) -> (Arc<Self>, SocketEnd) {
        let (alive, end) = watch::channel(());
        (
            Arc::new(Self {
                inner,
                bulk_reads: AtomicU8::new(0),
                _alive: alive,
            }),
            SocketEnd(end),
        )
    }

    fn note_size(&self, bytes: usize) {
        if bytes >= driver::OFFLOAD_BYTES {
            self.bulk_reads.store(BULK_READS, Ordering::Relaxed);
        }
    }

    /// Counts a read. A race with a write affects only speed.
    fn is_bulk_read(&self, bytes: usize) -> bool {
        self.note_size(bytes);
        let left = self.bulk_reads.load(Ordering::Relaxed);
        self.bulk_reads
            .store(left.saturating_sub(1), Ordering::Relaxed);
        left > 0
    }
}

impl SocketEnd {
    /// Ready when the port is free again.
    pub(crate) async fn wait(mut self) {
        while self.0.changed().await.is_ok() {}
    }
}

impl AsyncUdpSocket for Socket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        let poller = Arc::clone(&self.inner).create_io_poller();
        Box::pin(Poller {
            poller,
            _socket: self,
        })
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        self.note_size(transmit.contents.len());
        self.inner.try_send(transmit)
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let count = ready!(self.inner.poll_recv(cx, buffers, meta))?;
        let bytes: usize = meta.iter().take(count).map(|meta| meta.len).sum();
        let mut first_bytes = buffers
            .iter()
            .take(count)
            .filter_map(|buffer| buffer.first());
        // Neither bulk decryption nor certificate checks may delay the packets of other peers.
        if self.is_bulk_read(bytes) || first_bytes.any(|byte| byte & LONG_HEADER != 0) {
            driver::offload();
        }
        Poll::Ready(Ok(count))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.inner.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.inner.max_transmit_segments().min(MAX_SEGMENTS)
    }

    fn max_receive_segments(&self) -> usize {
        self.inner.max_receive_segments()
    }

    fn may_fragment(&self) -> bool {
        self.inner.may_fragment()
    }
}

/// Keeps the socket counted as long as one of its pollers is in use.
struct Poller {
    poller: Pin<Box<dyn UdpPoller>>,
    _socket: Arc<Socket>,
}

impl fmt::Debug for Poller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Poller").finish_non_exhaustive()
    }
}

impl UdpPoller for Poller {
    fn poll_writable(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poller.as_mut().poll_writable(cx)
    }
}
