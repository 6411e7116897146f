//! The receiving side of a remote stream, which prefetches values and acknowledges those consumed.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use tokio::sync::oneshot;

use crate::actor::{AskFault, PendingReply, SendFault, StreamError, Values};
use crate::base::limits::STREAM_CREDIT;
use crate::remote::NodeId;
use crate::remote::compat::method_map::form_code;
use crate::remote::node_id::is_client;
use crate::remote::peer::{Peer, Waiting};
use crate::remote::proto::frame::{Header, Kind, frame};
use crate::remote::streams::body::{self, Batch, End};
use crate::wire::{AlignedBuffer, Encoding, Schema, check_input};

pub(super) struct Reader<T> {
    peer: Arc<Peer>,
    node: NodeId,
    id: u64,
    form: Encoding,
    /// Buffered values.
    came: VecDeque<T>,
    /// Set when nothing more comes after these.
    end: Option<End>,
    /// The reply to the pull in flight. There is at most one.
    answer: Option<oneshot::Receiver<Batch<T>>>,
    /// The number of values received but not consumed.
    unread: usize,
    /// The value of `unread` when the last batch arrived.
    most_unread: usize,
    /// The number of values consumed but not acknowledged.
    read: usize,
    /// Whether nothing has been consumed since the last batch. The sender may then have no credit,
    /// so a pull would stall and block the next one, which returns credit.
    awaits_consumption: bool,
}

impl<T> Reader<T> {
    fn header(&self) -> Header {
        Header {
            target: self.id,
            incarnation: self.node.incarnation,
            ..Header::new(Kind::Pull)
        }
    }
}

impl<T: Schema> Reader<T> {
    /// Claims the stream and asks for its first values.
    pub(super) fn new(peer: Arc<Peer>, node: NodeId, id: u64, form: Encoding) -> Self {
        let mut reader = Self {
            peer,
            node,
            id,
            form,
            came: VecDeque::new(),
            end: None,
            answer: None,
            unread: 0,
            most_unread: 0,
            read: 0,
            awaits_consumption: false,
        };
        reader.pull();
        reader
    }

    fn pull(&mut self) {
        let number = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let most = STREAM_CREDIT.saturating_sub(self.unread).max(1);
        let limit = self.peer.options.ask_timeout;
        let header = Header {
            method: number(std::mem::take(&mut self.read)),
            fingerprint: number(most),
            timeout_ms: u32::try_from(limit.as_millis()).unwrap_or(u32::MAX),
            code: form_code(self.form),
            ..self.header()
        };
        let (answer, answered) = oneshot::channel();
        let waiting = Waiting::Reply(Box::new(Pulled {
            answer,
            most,
            form: self.form,
        }));
        let mut buffer = AlignedBuffer::new();
        buffer.extend_from_slice(&frame(header, &[], &[]));
        // The waiter is notified if the request cannot be queued.
        let _ = (self.peer).request_within(Some(self.id), &mut buffer, waiting, limit);
        self.answer = Some(answered);
    }

    /// Ends a stream from outside the cluster before the first value that a check refuses.
    fn check(&self, batch: &mut Batch<T>) {
        if !is_client(self.node.addr) && !self.peer.is_foreign() {
            return;
        }
        let mut values = batch.values.iter().enumerate();
        let refused =
            values.find_map(|(index, value)| Some((index, check_input(value, None).err()?)));
        if let Some((index, refusal)) = refused {
            batch.values.truncate(index);
            batch.end = Some(Err(StreamError::Transfer(refusal.to_string().into())));
        }
    }

    fn arrived(&mut self, mut batch: Batch<T>) {
        self.check(&mut batch);
        self.awaits_consumption |= !batch.values.is_empty();
        self.unread += batch.values.len();
        self.most_unread = self.unread;
        self.came.extend(batch.values);
        self.end = batch.end;
    }
}

impl<T: Schema> Values<T> for Reader<T> {
    fn poll_take(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<T, StreamError>>> {
        loop {
            if let Some(value) = self.came.pop_front() {
                return Poll::Ready(Some(Ok(value)));
            }
            if let Some(end) = &self.end {
                return Poll::Ready(end.clone().err().map(Err));
            }
            let Some(answer) = &mut self.answer else {
                if self.awaits_consumption {
                    return Poll::Pending;
                }
                self.pull();
                continue;
            };
            let batch = ready!(Pin::new(answer).poll(cx));
            self.answer = None;
            self.arrived(batch.unwrap_or_else(|_| {
                let why = "failed to decode the stream reply; see the log";
                broken(StreamError::Transfer(why.into()))
            }));
        }
    }

    fn give_back(&mut self, count: usize) {
        self.unread = self.unread.saturating_sub(count);
        self.read += count;
        self.awaits_consumption &= count == 0;
        // Prefetch once half of the values have been consumed.
        if self.answer.is_none() && self.end.is_none() && self.unread * 2 <= self.most_unread {
            self.pull();
        }
    }
}

impl<T> Drop for Reader<T> {
    fn drop(&mut self) {
        // A pull without a correlation ID cancels the stream. This also informs the sender of local
        // failures, such as a decoding error.
        self.peer.notice(self.id, &frame(self.header(), &[], &[]));
    }
}

/// A pull that waits for its reply.
pub(super) struct Pulled<T> {
    pub(super) answer: oneshot::Sender<Batch<T>>,
    pub(super) most: usize,
    pub(super) form: Encoding,
}

impl<T: Schema> PendingReply for Pulled<T> {
    fn complete(self: Box<Self>, outcome: Result<&[u8], AskFault>) {
        let batch = match outcome {
            Ok(body) => body::read(body, self.most, self.form),
            Err(fault) => broken(match fault {
                AskFault::NotSent(SendFault::TooLarge { .. })
                | AskFault::Refused(_)
                | AskFault::ReplyNotSent(_) => StreamError::Transfer(fault.to_string().into()),
                AskFault::NotSent(SendFault::NoSuchActor) => StreamError::Disconnected(
                    "the stream no longer exists on the sending node".into(),
                ),
                other => StreamError::Disconnected(other.to_string().into()),
            }),
        };
        // The reader may have been dropped.
        drop(self.answer.send(batch));
    }
}

fn broken<T>(why: StreamError) -> Batch<T> {
    Batch {
        values: Vec::new(),
        end: Some(Err(why)),
    }
}
