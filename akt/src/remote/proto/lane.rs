//! One ordered queue of frames to a peer, gathered into batches as it fills.

use std::collections::VecDeque;

use bytes::Bytes;

use crate::base::limits;
use crate::remote::proto::frame::is_tell;

/// Frames from this size on are handed over as they are; smaller ones are copied into the batch.
pub(crate) const LARGE_FRAME_BYTES: usize = 16 * 1024;

/// Copying a batch of up to this size costs less than growing a new buffer for the next.
const COPIED_BYTES: usize = 4 * 1024;

/// An outgoing frame.
#[derive(Debug)]
pub(crate) enum Outgoing<'a> {
    Small(&'a [u8]),
    Large(Bytes),
}

impl Outgoing<'_> {
    pub(crate) fn len(&self) -> usize {
        match self {
            Self::Small(bytes) => bytes.len(),
            Self::Large(bytes) => bytes.len(),
        }
    }
}

#[derive(Debug)]
struct Batch {
    bytes: Bytes,
    frames: u64,
    tells: u64,
}

/// A batch to write.
#[derive(Debug, Default)]
pub(crate) struct Transmit {
    pub(crate) chunks: Vec<Bytes>,
    pub(crate) bytes: usize,
    pub(crate) frames: u64,
    /// The number of frames that are calls without a reply.
    pub(crate) tells: u64,
}

/// The queue.
#[derive(Debug, Default)]
pub(crate) struct Lane {
    sealed: VecDeque<Batch>,
    tail: Vec<u8>,
    tail_frames: u64,
    tail_tells: u64,
    /// The total numbers of frames enqueued and dequeued.
    queued: u64,
    taken: u64,
    /// Whether the writer waits to be woken.
    parked: bool,
    /// The number of the last frame that may be dequeued.
    held_after: Option<u64>,
}

impl Lane {
    /// The number that the next frame gets.
    pub(crate) fn next_sequence(&self) -> u64 {
        self.queued + 1
    }

    /// Frames that wait to be taken out.
    pub(crate) fn backlog(&self) -> u64 {
        self.queued - self.taken
    }

    /// Whether the frame of this number was taken out to be written.
    pub(crate) fn was_taken(&self, sequence: u64) -> bool {
        sequence <= self.taken
    }

    /// Appends a frame; true when the writer has to be woken.
    pub(crate) fn push(&mut self, frame: Outgoing<'_>) -> bool {
        self.queued += 1;
        match frame {
            Outgoing::Small(bytes) => {
                if self.tail.len() + bytes.len() > limits::REMOTE_BATCH_BYTES {
                    self.seal();
                }
                self.tail.extend_from_slice(bytes);
                self.tail_frames += 1;
                self.tail_tells += u64::from(is_tell(bytes));
            }
            Outgoing::Large(bytes) => {
                self.seal();
                let tells = u64::from(is_tell(&bytes));
                self.sealed.push_back(Batch {
                    bytes,
                    frames: 1,
                    tells,
                });
            }
        }
        core::mem::take(&mut self.parked)
    }

    /// Keeps frames that are appended from now on in the queue, until [`release`](Self::release).
    pub(crate) fn hold(&mut self) {
        self.seal();
        self.held_after = Some(self.queued);
    }

    /// Ends a [`hold`](Self::hold). Returns `true` if there was one.
    pub(crate) fn release(&mut self) -> bool {
        self.held_after.take().is_some()
    }

    /// Takes up to one batch, or marks the writer as parked.
    pub(crate) fn take(&mut self) -> Option<Transmit> {
        let mut out = Transmit::default();
        let last = self.held_after.unwrap_or(u64::MAX);
        while out.bytes < limits::REMOTE_BATCH_BYTES && self.taken + out.frames < last {
            if self.sealed.is_empty() {
                self.seal();
            }
            let Some(batch) = self.sealed.pop_front() else {
                break;
            };
            out.bytes += batch.bytes.len();
            out.frames += batch.frames;
            out.tells += batch.tells;
            out.chunks.push(batch.bytes);
        }
        self.taken += out.frames;
        self.parked = out.chunks.is_empty();
        (!out.chunks.is_empty()).then_some(out)
    }

    /// Discards all frames and returns the number of tells among them.
    pub(crate) fn clear(&mut self) -> u64 {
        self.seal();
        self.taken = self.queued;
        self.sealed.drain(..).map(|batch| batch.tells).sum()
    }

    fn seal(&mut self) {
        if !self.tail.is_empty() {
            let bytes = if self.tail.len() <= COPIED_BYTES {
                let copy = Bytes::copy_from_slice(&self.tail);
                self.tail.clear();
                self.tail.shrink_to(2 * COPIED_BYTES);
                copy
            } else {
                let capacity = self.tail.len().next_power_of_two();
                let next = Vec::with_capacity(capacity.min(limits::REMOTE_BATCH_BYTES));
                Bytes::from(core::mem::replace(&mut self.tail, next))
            };
            self.sealed.push_back(Batch {
                bytes,
                frames: core::mem::take(&mut self.tail_frames),
                tells: core::mem::take(&mut self.tail_tells),
            });
        }
    }
}
