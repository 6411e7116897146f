//! Transport-independent frames exchanged by a producer and a consumer.
//!
//! A message is *settled* once it has been confirmed or rejected.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;

use crate::pattern::delivery::proto::ranges::Ranges;

/// From a producer to its consumer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ToConsumer<T> {
    /// The producer's epoch. The highest session wins.
    pub(crate) session: u64,
    /// The sequence number space. Sessions with the same log continue the same sequence.
    pub(crate) log: u64,
    /// The first message whose outcome the producer does not know.
    pub(crate) base: u64,
    pub(crate) what: What<T>,
}

/// The payload of a producer frame.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum What<T> {
    /// A message, or a part of one.
    Message { seq: u64, body: Body<T> },
    /// A header-only frame that requests a report.
    Probe,
    /// The last frame of a session.
    Goodbye,
}

/// A message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Body<T> {
    Whole(T),
    Part(Part),
    /// It was confirmed before; the number alone is needed, for the order.
    Skip,
}

/// A part of the bytes of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Part {
    pub(crate) index: u32,
    pub(crate) count: u32,
    pub(crate) bytes: Bytes,
}

/// A frame from a consumer to one producer session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ToProducer {
    /// The target session. `log` is also needed, since unrelated queues can have equal epochs.
    pub(crate) session: u64,
    pub(crate) log: u64,
    pub(crate) what: Answer,
}

/// The payload of a consumer frame.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Answer {
    Report(Report),
    /// A greater session has taken over, or an equal one of another log that came first.
    Fenced {
        by: u64,
    },
    /// The consumer has terminated.
    Gone,
}

/// The state of a consumer as a whole.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Report {
    /// The consumer's incarnation number, which increases with each incarnation.
    pub(crate) life: u64,
    /// Increases with each report of an incarnation, so that stale reports can be detected.
    pub(crate) serial: u64,
    /// All messages up to and including this one are settled.
    pub(crate) confirmed: u64,
    /// Settled messages above `confirmed`.
    pub(crate) done: Ranges,
    /// Messages that are fully received but not settled.
    pub(crate) held: Ranges,
    /// The first partially received message.
    pub(crate) partial: Option<Partial>,
    /// Rejections that the producer has not acknowledged.
    pub(crate) rejected: Vec<Rejection>,
    /// The last message that may be sent now.
    pub(crate) credit: u64,
}

impl Report {
    /// Returns the highest sequence number the consumer has seen.
    pub(super) fn newest(&self) -> u64 {
        let partial = self.partial.as_ref().map(|partial| partial.seq);
        let beyond = [self.held.last(), self.done.last(), partial];
        let newest = beyond.into_iter().flatten().max();
        newest.map_or(self.confirmed, |newest| newest.max(self.confirmed))
    }
}

/// Which parts of a message are missing, as ranges of their indices.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Partial {
    pub(crate) seq: u64,
    pub(crate) missing: Ranges,
}

/// The record of why a message was rejected, which a durable queue stores with the message.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rejection {
    /// The message's sequence number.
    pub seq: u64,
    /// The number of attempts made.
    pub attempts: u32,
    /// The error from the last attempt.
    pub reason: Arc<str>,
}

impl Rejection {
    /// Creates a rejection.
    #[must_use]
    pub fn new(seq: u64, attempts: u32, reason: Arc<str>) -> Self {
        Self {
            seq,
            attempts,
            reason,
        }
    }
}

/// Cuts bytes into parts of at most `size` bytes, which share the memory of the whole.
pub(crate) fn cut(bytes: &Bytes, size: usize) -> Vec<Bytes> {
    let size = size.max(1);
    let starts = (0..bytes.len()).step_by(size);
    starts
        .map(|start| bytes.slice(start..bytes.len().min(start.saturating_add(size))))
        .collect()
}

/// The reassembly buffer of one message.
#[derive(Debug)]
pub(super) struct Assembly {
    count: u32,
    parts: BTreeMap<u32, Bytes>,
    bytes: usize,
    /// The minimum charge per chunk, so that empty chunks also use buffer space.
    least: usize,
    room: usize,
}

impl Assembly {
    pub(super) fn new(count: u32, least: usize) -> Self {
        Self {
            count,
            parts: BTreeMap::new(),
            bytes: 0,
            least,
            room: 0,
        }
    }

    /// Returns the number of bytes received.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the buffer space charged.
    pub(super) fn room(&self) -> usize {
        self.room
    }

    /// Adds a chunk. Duplicate and inconsistent chunks are not counted.
    pub(super) fn add(&mut self, part: Part) {
        if part.count == self.count && part.index < self.count {
            let bytes = part.bytes.len();
            if self.parts.insert(part.index, part.bytes).is_none() {
                self.bytes += bytes;
                self.room += bytes.max(self.least);
            }
        }
    }

    pub(super) fn missing(&self) -> Ranges {
        let absent = (0..self.count).filter(|index| !self.parts.contains_key(index));
        Ranges::ascending(absent.map(u64::from))
    }

    /// The parts in their order, if all are there.
    pub(super) fn complete(&self) -> Option<Vec<Bytes>> {
        let all = u32::try_from(self.parts.len()) == Ok(self.count);
        all.then(|| self.parts.values().cloned().collect())
    }
}

/// Builds the frame that notifies a session that it is fenced.
pub(crate) fn fenced(session: u64, log: u64, by: u64) -> ToProducer {
    let what = Answer::Fenced { by };
    ToProducer { session, log, what }
}

/// Builds the frame that notifies a session that its consumer has terminated.
pub(crate) fn gone(session: u64, log: u64) -> ToProducer {
    let what = Answer::Gone;
    ToProducer { session, log, what }
}
