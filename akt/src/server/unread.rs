//! Discards the input of a request that was refused early.
//!
//! Closing a socket with unread input resets the connection. The client then fails to write, and may
//! never see the response; a proxy takes that for a failure of the server. A router can prevent this
//! with [`UnreadBody`], under any server. The owner of the socket can also [`linger`], which covers requests
//! that reach no route.

use std::mem;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::extract::Request;
use axum::http::HeaderValue;
use axum::http::header::{CONNECTION, EXPECT};
use axum::response::Response;
use bytes::Bytes;
use futures_util::StreamExt;
use hyper::body::{Frame, SizeHint};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::oneshot;

use crate::base::time;

/// How long input is discarded in total.
const TIMEOUT: Duration = Duration::from_secs(5);
/// How long to wait for more input to discard.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1);

/// Closes a connection once the client has stopped sending.
pub(crate) async fn linger(mut stream: impl AsyncRead + AsyncWrite + Unpin) {
    drop(stream.shutdown().await);
    let mut buffer = vec![0; 16 << 10];
    let discard = async {
        while let Some(Ok(1..)) = time::within(IDLE_TIMEOUT, stream.read(&mut buffer)).await {}
    };
    time::within(TIMEOUT, discard).await;
}

/// A middleware that reads the rest of a request's body before it responds.
#[cfg(feature = "admin")]
pub(crate) async fn drain(mut request: Request, next: axum::middleware::Next) -> Response {
    let unread = UnreadBody::watch(&mut request);
    unread.drain(next.run(request).await).await
}

/// Receives a request's body if the handler drops it before its end.
pub(crate) struct UnreadBody(Option<oneshot::Receiver<Body>>);

/// Marks a request that an outer layer drains, so that the timeouts apply only once.
#[derive(Clone)]
struct IsWatched;

impl UnreadBody {
    pub(crate) fn watch(request: &mut Request) -> Self {
        if request.body().is_end_stream() || request.extensions_mut().insert(IsWatched).is_some() {
            return Self(None);
        }
        let (sender, receiver) = oneshot::channel();
        let watched = WatchedBody {
            is_sending: !request.headers().contains_key(EXPECT),
            body: mem::take(request.body_mut()),
            sender: Some(sender),
        };
        *request.body_mut() = Body::new(watched);
        Self(Some(receiver))
    }

    /// Discards the rest of the body. If that fails, the response closes the connection.
    pub(crate) async fn drain(self, mut response: Response) -> Response {
        let Some(body) = self.0.and_then(|mut receiver| receiver.try_recv().ok()) else {
            return response;
        };
        if time::within(TIMEOUT, discard(body)).await != Some(true) {
            let close = HeaderValue::from_static("close");
            response.headers_mut().insert(CONNECTION, close);
        }
        response
    }
}

/// Returns `true` if it reached the end of the body.
async fn discard(body: Body) -> bool {
    let mut chunks = body.into_data_stream();
    loop {
        match time::within(IDLE_TIMEOUT, chunks.next()).await {
            Some(Some(Ok(_))) => {}
            Some(None) => return true,
            Some(Some(Err(_))) | None => return false,
        }
    }
}

struct WatchedBody {
    body: Body,
    /// With `Expect: 100-continue`, the client sends nothing until the body is polled.
    is_sending: bool,
    sender: Option<oneshot::Sender<Body>>,
}

impl HttpBody for WatchedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        self.is_sending = true;
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        self.is_sending = matches!(frame, Some(Ok(_)));
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for WatchedBody {
    fn drop(&mut self) {
        if self.is_sending
            && let Some(sender) = self.sender.take()
        {
            drop(sender.send(mem::take(&mut self.body)));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use futures_util::stream;

    use super::*;

    async fn refuse(mut request: Request) -> Response {
        let unread = UnreadBody::watch(&mut request);
        drop(request);
        unread.drain(Response::default()).await
    }

    #[tokio::test(start_paused = true)]
    async fn draining_is_bounded() {
        let endless = |pause: Duration| {
            let chunks = stream::repeat(()).then(move |()| async move {
                time::sleep(pause).await;
                io::Result::Ok("x")
            });
            Request::new(Body::from_stream(chunks))
        };
        for (pause, bound) in [(IDLE_TIMEOUT / 2, TIMEOUT), (TIMEOUT, IDLE_TIMEOUT)] {
            let start = time::now();
            assert_eq!(refuse(endless(pause)).await.headers()[CONNECTION], "close");
            assert_eq!(start.elapsed().as_secs(), bound.as_secs());
        }

        let mut unsent = endless(TIMEOUT);
        let expect = HeaderValue::from_static("100-continue");
        unsent.headers_mut().insert(EXPECT, expect);
        let start = time::now();
        drop(refuse(unsent).await);
        assert_eq!(start.elapsed(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn lingering_is_bounded() {
        let (mut client, server) = tokio::io::duplex(64);
        let start = time::now();
        let send = async {
            while client.write_all(b"x").await.is_ok() {
                time::sleep(IDLE_TIMEOUT / 4).await;
            }
        };
        tokio::join!(linger(server), send);
        assert_eq!(start.elapsed().as_secs(), TIMEOUT.as_secs());
    }
}
