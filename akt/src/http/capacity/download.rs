//! Sends large replies and event streams within the memory budget.
//!
//! A server does not poll a body while its client is stalled, so a body cannot time out by itself. A task
//! owns the data instead, and passes it on in small copies. Ending the task frees the data, whatever
//! becomes of the connection.

use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::http::HeaderValue;
use axum::http::header::CONTENT_LENGTH;
use axum::response::Response;
use bytes::Bytes;
use futures_util::StreamExt;
use hyper::body::Frame;
use tokio::sync::{SemaphorePermit, mpsc};

use super::budget::{Budget, Charge};
use super::{SMALL_BYTES, WRITE_TIMEOUT};
use crate::base::time;
use crate::dispatch::task::{self, TaskHandle};

/// An estimate of what the source of a blocked stream has read ahead, such as a page of events.
const BACKLOG_BYTES: usize = 1 << 20;
/// How long a stream is blocked before its backlog counts.
const BACKLOG_DELAY: Duration = Duration::from_millis(250);

/// Counts a reply until the client has read it.
pub(super) fn reply(budget: &Arc<Budget>, mut response: Response) -> Response {
    let length = response.body().size_hint().exact();
    let length = length.and_then(|length| usize::try_from(length).ok());
    let Some(length) = length.filter(|length| *length > SMALL_BYTES) else {
        return response;
    };
    let header = HeaderValue::from(length);
    response.headers_mut().insert(CONTENT_LENGTH, header);
    response.map(|body| spawn(Arc::clone(budget), body, None))
}

/// Counts each event until the client has read it.
pub(super) fn stream(budget: Arc<Budget>, body: Body, permit: SemaphorePermit<'static>) -> Body {
    spawn(budget, body, Some(permit))
}

fn spawn(budget: Arc<Budget>, body: Body, stream_permit: Option<SemaphorePermit<'static>>) -> Body {
    let (sender, receiver) = mpsc::channel(1);
    let writer = Writer {
        budget,
        sender,
        is_stream: stream_permit.is_some(),
    };
    Body::new(Download {
        receiver,
        is_complete: false,
        _writer: TaskHandle::new(&task::spawn(writer.run(body))),
        _stream_permit: stream_permit,
    })
}

enum Chunk {
    Data(Bytes),
    End,
}

struct Writer {
    budget: Arc<Budget>,
    sender: mpsc::Sender<Chunk>,
    is_stream: bool,
}

impl Writer {
    async fn run(self, body: Body) -> Option<()> {
        let mut frames = body.into_data_stream();
        while let Some(frame) = frames.next().await {
            let frame = frame.ok()?;
            let is_large = frame.len() > SMALL_BYTES;
            let written = pin!(self.write(frame));
            self.budget.unless_slow(written).await.flatten()?;
            // After a small event, the source may hold a page that it has not reserved yet.
            if self.is_stream && is_large {
                self.budget.ready().await;
            }
        }
        self.send(Chunk::End).await
    }

    async fn write(&self, frame: Bytes) -> Option<()> {
        let _charge = charge_if_large(&self.budget, frame.len());
        for part in frame.chunks(SMALL_BYTES) {
            // A slice would keep the whole frame allocated.
            self.send(Chunk::Data(Bytes::copy_from_slice(part))).await?;
        }
        Some(())
    }

    /// Returns `None` if the client is gone or has stalled.
    async fn send(&self, chunk: Chunk) -> Option<()> {
        let sent = self.sender.send(chunk);
        wait_for_reader(&self.budget, self.is_stream, sent)
            .await?
            .ok()
    }
}

/// Counts an unsent reply or event, unless it is small.
pub(in crate::http) fn charge_if_large(budget: &Arc<Budget>, bytes: usize) -> Option<Charge> {
    (bytes > SMALL_BYTES).then(|| budget.charge(bytes))
}

/// Waits for `progress`, which requires the client to read. Returns `None` if the client has stalled.
pub(in crate::http) async fn wait_for_reader<F: Future>(
    budget: &Arc<Budget>,
    has_backlog: bool,
    progress: F,
) -> Option<F::Output> {
    let mut progress = pin!(progress);
    if let Some(output) = time::within(BACKLOG_DELAY, progress.as_mut()).await {
        return Some(output);
    }
    let _backlog = has_backlog.then(|| budget.charge(BACKLOG_BYTES));
    time::within(WRITE_TIMEOUT, budget.unless_stalled(progress))
        .await
        .flatten()
}

struct Download {
    receiver: mpsc::Receiver<Chunk>,
    is_complete: bool,
    _writer: TaskHandle,
    /// It outlives the writer, because the connection does too.
    _stream_permit: Option<SemaphorePermit<'static>>,
}

impl HttpBody for Download {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        if self.is_complete {
            return Poll::Ready(None);
        }
        let chunk = ready!(self.receiver.poll_recv(cx));
        self.is_complete = matches!(chunk, Some(Chunk::End));
        Poll::Ready(match chunk {
            Some(Chunk::Data(data)) => Some(Ok(Frame::data(data))),
            Some(Chunk::End) => None,
            // The error aborts the response, so that the client does not take it for complete.
            None => Some(Err(io::ErrorKind::TimedOut.into())),
        })
    }
}
