//! Reads and writes the messages of a socket, within the memory budget.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::poll_immediate;
use futures_util::{FutureExt, SinkExt, StreamExt};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::error::ProtocolError;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message, Utf8Bytes};

use super::protocol::{Close, Id, Protocol, Reply};
use crate::base::limits::socket::{STALE_AFTER, WINDOW_BYTES};
use crate::base::time::{self, Instant};
use crate::http::capacity::{self, Budget, SMALL_BYTES};
use crate::server::unread;

/// The limit of a client's message. Like a request's head, it is read without a reservation.
const MESSAGE_BYTES: usize = 64 << 10;
/// Every socket allocates this much, and zeroes it for each attempt to read.
const READ_BUFFER_BYTES: usize = 1 << 10;
/// Replies that are ready together are written together, up to this size.
const WRITE_BUFFER_BYTES: usize = 4 << 10;
/// A client need not acknowledge less than this.
const ACK_BYTES: usize = WINDOW_BYTES / 4;

/// Times the acknowledgment of what had been sent at one moment.
struct RoundTrip {
    start: Instant,
    unacknowledged: usize,
    was_previous_slow: bool,
}

impl RoundTrip {
    fn is_slow(&self) -> bool {
        time::now().duration_since(self.start) >= STALE_AFTER
    }
}

pub(super) struct Transport {
    stream: Box<WebSocketStream<TokioIo<Upgraded>>>,
    budget: Arc<Budget>,
    pub(super) protocol: Protocol,
    /// The bytes that may still be in the buffers of the kernel or a proxy.
    unacknowledged: usize,
    round_trip: Option<RoundTrip>,
}

impl Transport {
    pub(super) async fn new(upgraded: Upgraded, budget: Arc<Budget>) -> Self {
        let config = WebSocketConfig::default()
            .read_buffer_size(READ_BUFFER_BYTES)
            .write_buffer_size(WRITE_BUFFER_BYTES)
            .max_message_size(Some(MESSAGE_BYTES))
            .max_frame_size(Some(MESSAGE_BYTES));
        let stream =
            WebSocketStream::from_raw_socket(TokioIo::new(upgraded), Role::Server, Some(config));
        Self {
            stream: Box::new(stream.await),
            budget,
            protocol: Protocol::V1,
            unacknowledged: 0,
            round_trip: None,
        }
    }

    pub(super) fn is_congested(&self) -> bool {
        self.protocol == Protocol::V2 && self.unacknowledged >= WINDOW_BYTES
    }

    pub(super) fn acknowledge(&mut self, bytes: usize) {
        self.unacknowledged = self.unacknowledged.saturating_sub(bytes);
        if let Some(trip) = &mut self.round_trip {
            trip.unacknowledged = trip.unacknowledged.saturating_sub(bytes);
        }
        if let Some(trip) = self
            .round_trip
            .take_if(|trip| trip.unacknowledged < ACK_BYTES)
        {
            self.start_round_trip(trip.is_slow());
        }
    }

    pub(super) fn is_lagging(&self) -> bool {
        self.round_trip
            .as_ref()
            .is_some_and(|trip| trip.was_previous_slow || trip.is_slow())
    }

    fn start_round_trip(&mut self, was_previous_slow: bool) {
        if self.protocol == Protocol::V2
            && self.round_trip.is_none()
            && self.unacknowledged >= ACK_BYTES
        {
            self.round_trip = Some(RoundTrip {
                start: time::now(),
                unacknowledged: self.unacknowledged,
                was_previous_slow,
            });
        }
    }

    /// Returns `None` for a control frame. Flush after it, or replies to pings could pile up.
    pub(super) async fn receive(&mut self) -> Result<Option<Utf8Bytes>, Close> {
        match self.stream.next().await {
            Some(Ok(Message::Text(text))) => Ok(Some(text)),
            Some(Ok(Message::Binary(_))) => Err(Close::MALFORMED),
            Some(Ok(_)) => Ok(None),
            Some(Err(Error::Capacity(_))) => Err(Close::TOO_LARGE),
            Some(Err(Error::Utf8(_))) => Err(Close::INVALID_TEXT),
            Some(Err(Error::Protocol(error)))
                if error != ProtocolError::ResetWithoutClosingHandshake =>
            {
                Err(Close::INVALID_FRAME)
            }
            Some(Err(_)) | None => Err(Close::Disconnected),
        }
    }

    pub(super) async fn text(&mut self, text: &'static str) -> Result<(), Close> {
        self.feed(Message::Text(Utf8Bytes::from_static(text))).await
    }

    pub(super) async fn ping(&mut self) -> Result<(), Close> {
        self.feed(Message::Ping(Bytes::new())).await
    }

    pub(super) async fn reply(&mut self, id: Id, reply: &Reply) -> Result<(), Close> {
        if reply.size() > SMALL_BYTES {
            return self.large_reply(id, reply).boxed().await;
        }
        let mut text = Vec::with_capacity(reply.size());
        reply.write_head(id, &mut text);
        text.extend_from_slice(reply.body());
        text.push(b'}');
        self.feed(frame(text, Data::Text, true)).await
    }

    /// Sends fragments, because the write buffer keeps the size of the largest frame.
    ///
    /// In version 2, each is a message of its own. A browser hides fragments, so it could not tell a slow
    /// download from a broken connection.
    async fn large_reply(&mut self, id: Id, reply: &Reply) -> Result<(), Close> {
        let budget = Arc::clone(&self.budget);
        let _charge = capacity::charge_if_large(&budget, reply.size());
        let fragments = async {
            let mut head = Vec::new();
            reply.write_head(id, &mut head);
            let protocol = self.protocol;
            let part = |payload: Vec<u8>, data: Data, is_final: bool| match protocol {
                Protocol::V1 => frame(payload, data, is_final),
                Protocol::V2 if is_final => frame(payload, Data::Text, true),
                Protocol::V2 => frame(payload, Data::Binary, true),
            };
            self.feed(part(head, Data::Text, false)).await?;
            for chunk in reply.body().chunks(SMALL_BYTES) {
                self.feed(part(chunk.to_vec(), Data::Continue, false))
                    .await?;
            }
            self.feed(part(b"}".to_vec(), Data::Continue, true)).await
        };
        budget
            .unless_slow(fragments)
            .await
            .ok_or(Close::Disconnected)?
    }

    async fn feed(&mut self, message: Message) -> Result<(), Close> {
        self.unacknowledged += match &message {
            Message::Frame(frame) => frame.payload().len(),
            other => other.len(),
        };
        self.start_round_trip(false);
        write(&self.budget, &mut self.stream.feed(message)).await
    }

    pub(super) async fn flush(&mut self) -> Result<(), Close> {
        write(&self.budget, &mut self.stream.flush()).await
    }

    pub(super) async fn close(&mut self, close: Close) {
        let Close::Frame { code, reason } = close else {
            return;
        };
        let message = Message::Close(Some(CloseFrame {
            code: code.into(),
            reason: Utf8Bytes::from_static(reason),
        }));
        if self.feed(message).await.is_ok() && self.flush().await.is_ok() {
            // A reset could discard the last replies and the close code.
            unread::linger(WebSocketStream::get_mut(&mut self.stream)).await;
        }
    }
}

fn frame(payload: Vec<u8>, data: Data, is_final: bool) -> Message {
    Message::Frame(Frame::message(payload, OpCode::Data(data), is_final))
}

async fn write<F>(budget: &Arc<Budget>, written: &mut F) -> Result<(), Close>
where
    F: Future<Output = Result<(), Error>> + Unpin + Send,
{
    let mut result = poll_immediate(&mut *written).await;
    if result.is_none() {
        // The box keeps the timers out of the memory of sockets that are not blocked.
        result = capacity::wait_for_reader(budget, false, written)
            .boxed()
            .await;
    }
    result.and_then(Result::ok).ok_or(Close::Disconnected)
}
