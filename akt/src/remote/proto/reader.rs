//! Splits a byte stream into aligned frames.
//!
//! Bytes arrive in a reused buffer. Complete frames are copied out in segments of a few kilobytes,
//! so a retained frame pins at most one segment. That copy also restores the header and the padding
//! of a [short frame](super::short). A frame larger than the buffer gets its own allocation, which
//! grows with the bytes received rather than the declared length.

use std::collections::VecDeque;

use bytes::Bytes;

use crate::{
    remote::proto::frame::{Frame, FrameError, Header},
    remote::proto::short::{Layout, ShortHeaders, part},
    wire::AlignedBuffer,
};

/// The maximum size of the reused buffer.
const BUFFER_BYTES: usize = 64 * 1024;
/// The initial buffer size.
const FIRST_BUFFER_BYTES: usize = 4 * 1024;
/// The growth factor when a read fills the buffer.
const GROWTH: usize = 4;
/// The maximum size of a multi-frame segment.
const SEGMENT_BYTES: usize = 8 * 1024;

/// The result of a read.
#[derive(Debug)]
pub(crate) enum Read {
    Frame(Frame),
    /// A frame over the size limit, whose bytes are skipped.
    Oversized(Header),
}

#[derive(Debug)]
enum Mode {
    /// Frames are in the buffer.
    Buffered,
    /// One frame is gathered in its own memory.
    Large {
        header: Header,
        bytes: AlignedBuffer,
        filled: usize,
    },
    /// This many bytes are still to be thrown away.
    Skipping(usize),
}

/// Reads frames. Feed it through [`space`](Self::space) and [`filled`](Self::filled), then call
/// [`next`](Self::next) until there is nothing.
#[derive(Debug)]
pub(crate) struct FrameReader {
    buffer: AlignedBuffer,
    start: usize,
    end: usize,
    /// Parsed frames. A segment is split all at once to avoid contending on its reference count
    /// with receivers on other cores.
    ready: VecDeque<Frame>,
    /// The offsets in the buffer of each key and body of the segment that is being cut.
    offsets: Vec<(usize, usize)>,
    headers: ShortHeaders,
    mode: Mode,
    /// Whether the last read completed a large frame.
    follows_large: bool,
    message_limit: usize,
}

impl FrameReader {
    pub(crate) fn new(message_limit: usize) -> Self {
        Self {
            buffer: AlignedBuffer::new(),
            start: 0,
            end: 0,
            ready: VecDeque::new(),
            offsets: Vec::new(),
            headers: ShortHeaders::new(),
            mode: Mode::Buffered,
            follows_large: false,
            message_limit,
        }
    }

    /// Returns the buffer to read into. Never empty after [`next`](Self::next) returns `None`.
    pub(crate) fn space(&mut self) -> &mut [u8] {
        if let Mode::Large {
            header,
            bytes,
            filled,
        } = &mut self.mode
        {
            let left = header.frame_bytes() - *filled;
            if *filled == bytes.len() {
                // Grow with the received bytes, since the header may lie about the size.
                let more = left.min((*filled).max(BUFFER_BYTES));
                bytes.reserve_exact(more);
                bytes.extend_zeroed(more);
            }
            return bytes.as_mut_slice().get_mut(*filled..).unwrap_or_default();
        }
        if self.end == self.buffer.len() && self.buffer.len() < BUFFER_BYTES {
            // Grow only after a full read, so that quiet streams stay small.
            let grown = (self.buffer.len() * GROWTH).clamp(FIRST_BUFFER_BYTES, BUFFER_BYTES);
            self.buffer.extend_zeroed(grown - self.buffer.len());
        }
        if self.start > 0 {
            self.buffer
                .as_mut_slice()
                .copy_within(self.start..self.end, 0);
            self.end -= self.start;
            self.start = 0;
        }
        // Another large frame is likely to follow one, and what is read of it here is copied twice.
        let end = if std::mem::take(&mut self.follows_large) {
            self.buffer.len().min(self.end + FIRST_BUFFER_BYTES)
        } else {
            self.buffer.len()
        };
        self.buffer
            .as_mut_slice()
            .get_mut(self.end..end)
            .unwrap_or_default()
    }

    /// Records how many bytes were written to [`space`](Self::space).
    pub(crate) fn filled(&mut self, count: usize) {
        if let Mode::Large { filled, .. } = &mut self.mode {
            *filled += count;
        } else {
            self.end = (self.end + count).min(self.buffer.len());
        }
    }

    /// The next frame, when all of it has arrived.
    pub(crate) fn next(&mut self) -> Result<Option<Read>, FrameError> {
        loop {
            if let Some(frame) = self.ready.pop_front() {
                return Ok(Some(Read::Frame(frame)));
            }
            match &mut self.mode {
                Mode::Large {
                    header,
                    bytes,
                    filled,
                } => {
                    if *filled < header.frame_bytes() {
                        return Ok(None);
                    }
                    let frame = Frame {
                        header: *header,
                        bytes: core::mem::take(bytes).into_bytes(),
                    };
                    self.mode = Mode::Buffered;
                    self.follows_large = true;
                    return Ok(Some(Read::Frame(frame)));
                }
                Mode::Skipping(left) => {
                    let skipped = (*left).min(self.end - self.start);
                    self.start += skipped;
                    *left -= skipped;
                    if *left > 0 {
                        return Ok(None);
                    }
                    self.mode = Mode::Buffered;
                }
                Mode::Buffered => {
                    if self.cut_segment()? {
                        continue;
                    }
                    let Some(layout) = self.layout_at(self.start)? else {
                        return Ok(None);
                    };
                    let header = layout.header;
                    if self.oversized(&header) {
                        self.headers.remember(&layout);
                        self.mode = Mode::Skipping(layout.end);
                        return Ok(Some(Read::Oversized(header)));
                    }
                    if header.frame_bytes() <= BUFFER_BYTES {
                        return Ok(None);
                    }
                    self.begin_large(header);
                }
            }
        }
    }

    #[inline]
    fn layout_at(&self, at: usize) -> Result<Option<Layout>, FrameError> {
        let arrived = self.buffer.as_slice().get(at..self.end).unwrap_or_default();
        self.headers.peek(arrived)
    }

    fn oversized(&self, header: &Header) -> bool {
        header.kind.carries_message() && header.body_bytes() > self.message_limit
    }

    /// Splits off complete, valid frames, or returns `false` if there are none. An invalid header
    /// is reported after the frames that precede it.
    fn cut_segment(&mut self) -> Result<bool, FrameError> {
        let mut size = 0;
        loop {
            let at = self.start;
            let layout = match self.layout_at(at) {
                Ok(Some(layout)) => layout,
                Err(error) if size == 0 => return Err(error),
                Ok(None) | Err(_) => break,
            };
            let header = layout.header;
            let too_much = size > 0 && size + header.frame_bytes() > SEGMENT_BYTES;
            if at + layout.end > self.end || too_much || self.oversized(&header) {
                break;
            }
            self.headers.remember(&layout);
            self.start += layout.end;
            size += header.frame_bytes();
            self.offsets.push((at + layout.key_at, at + layout.body_at));
            self.ready.push_back(Frame {
                header,
                bytes: Bytes::new(),
            });
        }

        let received = self.buffer.as_slice();
        let mut segment = AlignedBuffer::new();
        segment.reserve_exact(size);
        for ((key_at, body_at), Frame { header, .. }) in self.offsets.drain(..).zip(&self.ready) {
            segment.extend_from_slice(&header.encode());
            if header.key_len > 0 {
                segment.extend_from_slice(part(received, key_at, header.key_bytes()));
                segment.align();
            }
            segment.extend_from_slice(part(received, body_at, header.body_bytes()));
            segment.align();
        }

        let mut segment = segment.into_bytes();
        for frame in &mut self.ready {
            frame.bytes = segment.split_to(frame.header.frame_bytes().min(segment.len()));
        }
        Ok(!self.ready.is_empty())
    }

    /// Gathers a frame that does not fit the buffer in memory of its own.
    fn begin_large(&mut self, header: Header) {
        let mut bytes = AlignedBuffer::new();
        bytes.extend_from_slice(
            self.buffer
                .as_slice()
                .get(self.start..self.end)
                .unwrap_or_default(),
        );
        let filled = bytes.len();
        self.start = 0;
        self.end = 0;
        self.mode = Mode::Large {
            header,
            bytes,
            filled,
        };
    }
}
