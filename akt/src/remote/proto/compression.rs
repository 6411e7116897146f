//! Compression of a large frame, or of a batch of small ones.

use bytes::Bytes;

use crate::remote::proto::frame::{FRAME_ALIGN, Frame, HEADER_BYTES, Header, Kind, frame};
use crate::wire::AlignedBuffer;

/// A compression algorithm for outgoing messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Compression {
    /// LZ4, which is the faster one.
    Lz4 = 1,
    /// Zstandard at level 1, which compresses better.
    Zstd = 2,
}

impl Compression {
    /// Returns a `Compressed` frame, or `frames` if that would not be smaller.
    pub(crate) fn pack(self, frames: Bytes) -> Bytes {
        let body = match self {
            Self::Lz4 => Some(lz4_flex::block::compress(&frames)),
            Self::Zstd => zstd::bulk::compress(&frames, 1).ok(),
        };
        match (body, u32::try_from(frames.len())) {
            (Some(body), Ok(method)) if body.len() + HEADER_BYTES + FRAME_ALIGN < frames.len() => {
                frame(
                    Header {
                        code: self as u32,
                        method,
                        ..Header::new(Kind::Compressed)
                    },
                    &[],
                    &body,
                )
                .into()
            }
            _ => frames,
        }
    }
}

/// Returns the aligned contents of a `Compressed` frame. Allocates at most `limit` bytes.
pub(crate) fn unpack(frame: &Frame, limit: usize) -> Result<Bytes, String> {
    let size = frame.header.method as usize;
    if size > limit {
        return Err(format!(
            "compressed frame expands to {size} bytes, limit {limit}"
        ));
    }
    let mut out = AlignedBuffer::new();
    out.extend_zeroed(size);
    let written = match frame.header.code {
        code if code == Compression::Lz4 as u32 => {
            lz4_flex::block::decompress_into(frame.body(), out.as_mut_slice()).ok()
        }
        code if code == Compression::Zstd as u32 => {
            zstd::bulk::decompress_to_buffer(frame.body(), out.as_mut_slice()).ok()
        }
        _ => None,
    };
    if written == Some(size) {
        Ok(out.into_bytes())
    } else {
        Err("invalid compressed frame".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::{Bytes, Compression, Frame, unpack};

    #[test]
    fn output_is_bounded_by_the_limit_and_the_declared_size() {
        for compression in [Compression::Lz4, Compression::Zstd] {
            let plain = Bytes::from(vec![7; 100_000]);
            let mut frame = Frame::split(&mut compression.pack(plain.clone())).unwrap();
            assert_eq!(unpack(&frame, 100_000), Ok(plain));
            assert!(unpack(&frame, 99_999).is_err());
            frame.header.method = 100;
            assert!(unpack(&frame, 100_000).is_err());
        }
    }
}
