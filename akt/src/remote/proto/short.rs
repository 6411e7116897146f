//! The short form of small calls, replies and contexts, which omits padding and repeated header fields.
//!
//! ```text
//! tag u8 | changed words | key | body | zeros, if the frame would have fewer than 16 bytes
//! ```
//!
//! A [header](super::frame) consists of six words of 8 bytes. Each end of a stream remembers the header of the last
//! short call, reply and context, in the slots 1, 2 and 3. The slots start as zeros. The two high bits of the tag name
//! a slot, and bit `n` is set if word `n` differs from that slot and follows the tag. A full frame starts with its
//! kind, whose high bits are 0, and changes no slot.
//!
//! The short form exists only on a stream. The writer shortens frames last, and the reader restores them first. So
//! frames that are queued, retried, compressed or parked are always full, and depend on no other frame.

use bytes::Bytes;

use crate::remote::proto::frame::{FrameError, HEADER_BYTES, Header, Kind};

/// The least size of a short frame. It bounds the number of calls in a read and in a flow-control window.
pub(super) const MIN_SHORT_BYTES: usize = 16;
/// The greatest full size of a frame that is shortened. A larger one would gain too little to be worth a copy.
pub(super) const MAX_SHORTENED_BYTES: usize = 2048;

const WORD_BYTES: usize = 8;
/// The position of the slot in a tag.
const SLOT_SHIFT: u32 = 6;

/// The header of a received frame, and the offsets of its parts from its first byte on the stream.
#[derive(Debug, Clone, Copy)]
pub(super) struct Layout {
    pub(super) header: Header,
    pub(super) key_at: usize,
    pub(super) body_at: usize,
    pub(super) end: usize,
    /// 0 for a full frame.
    slot: u8,
}

/// The slots of one end of a stream.
#[derive(Debug)]
pub(crate) struct ShortHeaders([[u8; HEADER_BYTES]; 3]);

impl ShortHeaders {
    pub(crate) const fn new() -> Self {
        Self([[0; HEADER_BYTES]; 3])
    }

    /// Shortens the small frames of a batch. The caller must write each result to the stream, in order.
    pub(crate) fn shorten(&mut self, frames: Bytes) -> Bytes {
        // A small context alone is no reason to copy the large call behind it.
        let mut rest = frames.as_ref();
        let has_small_message = std::iter::from_fn(|| split(&mut rest))
            .any(|(header, _)| header.kind != Kind::Context && slot_of(&header) != 0);
        if !has_small_message {
            return frames;
        }

        let mut out = Vec::with_capacity(frames.len());
        let mut rest = frames.as_ref();
        while let Some((header, frame)) = split(&mut rest) {
            self.append(&header, frame, &mut out);
        }
        out.extend_from_slice(rest);

        // QUIC keeps the buffer until it is acknowledged, and its windows do not count spare capacity.
        out.into_boxed_slice().into()
    }

    #[inline]
    fn append(&mut self, header: &Header, frame: &[u8], out: &mut Vec<u8>) {
        let slot = slot_of(header);
        let Some(previous) = self.slot_mut(slot) else {
            return out.extend_from_slice(frame);
        };

        let start = out.len();
        let mut tag = slot << SLOT_SHIFT;
        out.push(tag);
        let (old_words, _) = previous.as_chunks_mut::<WORD_BYTES>();
        let (new_words, _) = frame.as_chunks::<WORD_BYTES>();
        for (index, (old, new)) in old_words.iter_mut().zip(new_words).enumerate() {
            if old != new {
                *old = *new;
                tag |= 1 << index;
                out.extend_from_slice(new);
            }
        }
        if let Some(place) = out.get_mut(start) {
            *place = tag;
        }

        out.extend_from_slice(part(frame, HEADER_BYTES, header.key_bytes()));
        out.extend_from_slice(part(frame, header.body_at(), header.body_bytes()));
        if out.len() < start + MIN_SHORT_BYTES {
            out.resize(start + MIN_SHORT_BYTES, 0);
        }
    }

    /// Reads the header at the start of `bytes`, in either form, or returns `None` if it is incomplete. The caller
    /// must [`remember`](Self::remember) it before it reads the next one.
    #[inline]
    pub(super) fn peek(&self, bytes: &[u8]) -> Result<Option<Layout>, FrameError> {
        let Some((&tag, mut rest)) = bytes.split_first() else {
            return Ok(None);
        };
        let slot = tag >> SLOT_SHIFT;
        let Some(mut encoded) = self.slot(slot).copied() else {
            let header = bytes.first_chunk().map(Header::decode).transpose()?;
            return Ok(header.map(|header| Layout {
                header,
                key_at: HEADER_BYTES,
                body_at: header.body_at(),
                end: header.frame_bytes(),
                slot,
            }));
        };

        let (words, _) = encoded.as_chunks_mut::<WORD_BYTES>();
        for (index, word) in words.iter_mut().enumerate() {
            if tag & (1 << index) != 0 {
                let Some((changed, after)) = rest.split_first_chunk() else {
                    return Ok(None);
                };
                *word = *changed;
                rest = after;
            }
        }
        let header = Header::decode(&encoded)?;
        if slot_of(&header) != slot {
            return Err(FrameError::Short {
                kind: header.kind,
                bytes: header.frame_bytes(),
            });
        }

        let key_at = bytes.len() - rest.len();
        let body_at = key_at + header.key_bytes();
        Ok(Some(Layout {
            header,
            key_at,
            body_at,
            end: MIN_SHORT_BYTES.max(body_at + header.body_bytes()),
            slot,
        }))
    }

    /// Records that the reader has taken or skipped a frame.
    #[inline]
    pub(super) fn remember(&mut self, layout: &Layout) {
        if let Some(previous) = self.slot_mut(layout.slot) {
            *previous = layout.header.encode();
        }
    }

    #[inline]
    fn slot(&self, slot: u8) -> Option<&[u8; HEADER_BYTES]> {
        self.0.get(usize::from(slot).checked_sub(1)?)
    }

    #[inline]
    fn slot_mut(&mut self, slot: u8) -> Option<&mut [u8; HEADER_BYTES]> {
        self.0.get_mut(usize::from(slot).checked_sub(1)?)
    }
}

/// Returns the slot of a frame, or 0 if the frame has no short form.
#[inline]
fn slot_of(header: &Header) -> u8 {
    if header.frame_bytes() > MAX_SHORTENED_BYTES {
        return 0;
    }
    match header.kind {
        Kind::Call | Kind::GrainCall => 1,
        Kind::Reply => 2,
        Kind::Context => 3,
        _ => 0,
    }
}

/// Splits off the first full frame, if `frames` starts with a complete and valid one.
#[inline]
fn split<'a>(frames: &mut &'a [u8]) -> Option<(Header, &'a [u8])> {
    let header = Header::decode(frames.first_chunk()?).ok()?;
    Some((header, frames.split_off(..header.frame_bytes())?))
}

/// Returns the key or the body of a complete frame.
#[inline]
pub(super) fn part(bytes: &[u8], at: usize, len: usize) -> &[u8] {
    bytes.get(at..at + len).unwrap_or_default()
}
