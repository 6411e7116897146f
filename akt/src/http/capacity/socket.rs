//! A connection with a write timeout.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::SemaphorePermit;

use super::WRITE_TIMEOUT;
use crate::base::time::{self, Sleep};

pub(in crate::http) struct Socket {
    stream: TcpStream,
    /// Runs while writes are blocked.
    timeout: Option<Pin<Box<Sleep>>>,
    /// The socket holds it, so that a connection still counts after an upgrade.
    _permit: Option<SemaphorePermit<'static>>,
}

impl Socket {
    pub(in crate::http) fn new(
        stream: TcpStream,
        permit: Option<SemaphorePermit<'static>>,
    ) -> Self {
        // Without it, small events wait for the acknowledgment of earlier ones.
        drop(stream.set_nodelay(true));
        Self {
            stream,
            timeout: None,
            _permit: permit,
        }
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(buffer)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, buffers);
        if written.is_ready() {
            self.timeout = None;
            return written;
        }
        let start = || Box::pin(time::sleep(WRITE_TIMEOUT));
        ready!(self.timeout.get_or_insert_with(start).as_mut().poll(cx));
        // Otherwise the kernel keeps the unsent data after the socket is closed.
        drop(self.stream.set_zero_linger());
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
