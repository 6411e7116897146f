//! Detects a connection pooler.
//!
//! At login, a server announces the process ID with which to cancel its statements. A pooler has no
//! fixed process behind a connection, so it announces a number of its own. A proxy that only relays
//! TCP changes nothing. A client cannot see a pooler's mode, so akt assumes transaction mode, which
//! works in session mode too.

use std::convert::Infallible;
use std::future::{Ready, ready};
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_postgres::Client;
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};

use super::settings::PoolMode;

/// `backend` is the result of `pg_backend_pid()`.
pub(super) async fn detect(client: &Client, backend: i32) -> PoolMode {
    // tokio-postgres reveals the announced ID only in a cancel request, so one is written to memory.
    let mut request = Vec::new();
    let token = client.cancel_token();
    let written = token
        .cancel_query_raw(Recorder(&mut request), Unencrypted)
        .await;
    // The request ends with the process ID and a key of four bytes.
    let announced = request.last_chunk::<8>().and_then(|end| end.first_chunk());
    if written.is_ok() && announced == Some(&backend.to_be_bytes()) {
        PoolMode::Session
    } else {
        PoolMode::Transaction
    }
}

/// A stream that keeps what is written to it, and agrees to a request for TLS.
struct Recorder<'a>(&'a mut Vec<u8>);

impl AsyncRead for Recorder<'_> {
    fn poll_read(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if buffer.remaining() > 0 {
            buffer.put_slice(b"S");
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Recorder<'_> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.0.extend_from_slice(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl TlsStream for Recorder<'_> {
    fn channel_binding(&self) -> ChannelBinding {
        ChannelBinding::none()
    }
}

/// Skips the TLS handshake with a [`Recorder`].
struct Unencrypted;

impl<'a> TlsConnect<Recorder<'a>> for Unencrypted {
    type Stream = Recorder<'a>;
    type Error = Infallible;
    type Future = Ready<Result<Recorder<'a>, Infallible>>;

    fn connect(self, stream: Recorder<'a>) -> Self::Future {
        ready(Ok(stream))
    }
}
