//! A UDP socket for Linux that makes fewer system calls than quinn's.
//!
//! quinn's socket needs five for each request and reply on a node, and this one needs three:
//!
//! - It does not wait for writability until its buffer is full. Otherwise, each packet that leaves the
//!   buffer is an event, which also wakes an idle thread.
//! - It does not read again after a read has emptied the socket.

use std::fmt;
use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, UdpSocket};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_core::future::BoxFuture;
use quinn::udp::{BATCH_SIZE, RecvMeta, Transmit, UdpSocketState};
use quinn::{AsyncUdpSocket, UdpPoller};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::base::time;
use crate::remote::quic::closed_ports::ClosedPorts;
use crate::remote::quic::icmp::Icmp;

/// How long a sender waits if it cannot ask the kernel when the buffer has capacity.
const RETRY_DELAY: Duration = Duration::from_millis(1);

#[derive(Debug)]
pub(super) struct Udp {
    readable: AsyncFd<UdpSocket>,
    state: UdpSocketState,
    icmp: Icmp,
    /// A send has found the buffer full, and no sender has waited for it since.
    is_full: AtomicBool,
}

#[allow(
    deprecated,
    reason = "it is sound for a type that owns its descriptor, and its replacement is unsafe"
)]
fn register(socket: UdpSocket, interest: Interest) -> io::Result<AsyncFd<UdpSocket>> {
    AsyncFd::with_interest(socket, interest)
}

impl Udp {
    pub(super) fn new(socket: UdpSocket, closed: Arc<ClosedPorts>) -> io::Result<Self> {
        // This also makes the socket nonblocking.
        let state = UdpSocketState::new((&socket).into())?;
        Ok(Self {
            icmp: Icmp::new(&socket, closed),
            readable: register(socket, Interest::READABLE)?,
            state,
            is_full: AtomicBool::new(false),
        })
    }

    fn socket(&self) -> &UdpSocket {
        self.readable.get_ref()
    }

    /// Waits until the send buffer has capacity.
    async fn writable(self: Arc<Self>) {
        // A descriptor can be registered only once, so each waiting connection needs a duplicate.
        let duplicate = self.socket().try_clone();
        let has_waited = match duplicate.and_then(|socket| register(socket, Interest::WRITABLE)) {
            Ok(registered) => registered.writable().await.is_ok(),
            Err(_) => false,
        };
        // Returning an error would close the connection.
        if !has_waited {
            time::sleep(RETRY_DELAY).await;
        }
    }
}

impl AsyncUdpSocket for Udp {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(Poller {
            udp: self,
            waiting: None,
        })
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        self.icmp.note_sent(transmit.destination, transmit.contents);
        if self.state.try_send(self.socket().into(), transmit).is_ok() {
            return Ok(());
        }
        // An ICMP error fails the next send to any address, so the packet is sent again.
        self.icmp.read_errors(self.socket());
        // The only error is `WouldBlock`, after which quinn polls for writability.
        self.state
            .send(self.socket().into(), transmit)
            .inspect_err(|_| self.is_full.store(true, Ordering::Relaxed))
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        loop {
            let mut readiness = ready!(self.readable.poll_read_ready(cx))?;
            match self.state.recv(self.socket().into(), buffers, meta) {
                Ok(count) => {
                    // The guard is from before the read, so it cannot clear the event of a later packet.
                    if count < buffers.len().min(BATCH_SIZE) {
                        readiness.clear_ready();
                    }
                    return Poll::Ready(Ok(count));
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => readiness.clear_ready(),
                // Such an error concerns one packet, but quinn would close the endpoint.
                Err(_) => self.icmp.read_errors(self.socket()),
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket().local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.state.max_gso_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.state.gro_segments()
    }

    fn may_fragment(&self) -> bool {
        self.state.may_fragment()
    }
}

/// Lets one connection wait for capacity in the send buffer.
struct Poller {
    udp: Arc<Udp>,
    /// The mutex is never locked. It only makes the future `Sync`, as quinn requires.
    waiting: Option<parking_lot::Mutex<BoxFuture<'static, ()>>>,
}

impl fmt::Debug for Poller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Poller").finish_non_exhaustive()
    }
}

impl UdpPoller for Poller {
    fn poll_writable(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Self { udp, waiting } = self.get_mut();
        // If another connection clears the flag first, this one's next send sets it again.
        if waiting.is_none() && udp.is_full.load(Ordering::Relaxed) {
            let writable: BoxFuture<'static, ()> = Box::pin(Arc::clone(udp).writable());
            *waiting = Some(writable.into());
        }
        if let Some(writable) = waiting {
            ready!(writable.get_mut().as_mut().poll(cx));
            *waiting = None;
            udp.is_full.store(false, Ordering::Relaxed);
        }
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use super::*;

    const DEADLINE: Duration = Duration::from_secs(20);

    fn open() -> Arc<Udp> {
        Arc::new(Udp::new(UdpSocket::bind("127.0.0.1:0").unwrap(), Arc::default()).unwrap())
    }

    fn send(from: &Udp, to: &Udp, byte: u8) {
        let transmit = Transmit {
            destination: to.local_addr().unwrap(),
            ecn: None,
            contents: &[byte],
            segment_size: None,
            src_ip: None,
        };
        from.try_send(&transmit).unwrap();
    }

    /// Reads up to two packets of one byte.
    async fn receive(udp: &Udp) -> Vec<u8> {
        let mut bytes = [[0; 1]; 2];
        let mut buffers = bytes.each_mut().map(|byte| IoSliceMut::new(byte));
        let mut meta = [RecvMeta::default(); 2];
        let read = poll_fn(|cx| udp.poll_recv(cx, &mut buffers, &mut meta));
        let count = time::within(DEADLINE, read).await.unwrap().unwrap();
        bytes.as_flattened()[..count].to_vec()
    }

    #[tokio::test]
    async fn packets_arrive_after_full_and_short_reads() {
        let sender = open();
        let receiver = open();
        (1..=3).for_each(|byte| send(&sender, &receiver, byte));
        assert_eq!(receive(&receiver).await, [1, 2]);
        assert_eq!(receive(&receiver).await, [3]);
        send(&sender, &receiver, 4);
        assert_eq!(receive(&receiver).await, [4]);
    }

    /// Loopback never fills the buffer, so this test sets the flag itself.
    #[tokio::test]
    async fn each_connection_waits_for_a_full_buffer() {
        let udp = open();
        let mut pollers = [(); 2].map(|()| Arc::clone(&udp).create_io_poller());
        let mut idle = Context::from_waker(std::task::Waker::noop());
        assert!(pollers[0].as_mut().poll_writable(&mut idle).is_ready());
        udp.is_full.store(true, Ordering::Relaxed);
        for poller in &mut pollers {
            assert!(poller.as_mut().poll_writable(&mut idle).is_pending());
        }
        for poller in &mut pollers {
            let writable = poll_fn(|cx| poller.as_mut().poll_writable(cx));
            time::within(DEADLINE, writable).await.unwrap().unwrap();
        }
        assert!(pollers[0].as_mut().poll_writable(&mut idle).is_ready());
    }
}
