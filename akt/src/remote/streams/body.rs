//! The body of a stream reply: a batch of values and an optional end marker.
//!
//! ```text
//! body  = entry …                                      each at a multiple of 16
//! entry = type u32 | length u32 | 0 u64 | bytes
//!   1 a value, in the requested encoding   2 the stream is finished
//!   3 sender dropped   4 connection lost: string   5 serialization failed: string
//! ```

use std::sync::Arc;

use crate::actor::{Codec, RemoteYes, StreamError};
use crate::wire::{AlignedBuffer, EncodeError, Encoding, Schema};

const HEAD_BYTES: usize = 16;

const VALUE: u32 = 1;
const FINISHED: u32 = 2;
const UNFINISHED: u32 = 3;
const DISCONNECTED: u32 = 4;
const TRANSFER: u32 = 5;

/// How a stream ended.
pub(super) type End = Result<(), StreamError>;

/// A decoded reply.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Batch<T> {
    pub(super) values: Vec<T>,
    /// Set if nothing comes after these.
    pub(super) end: Option<End>,
}

/// Appends a value.
///
/// # Errors
/// Fails if serialization fails, leaving the buffer unchanged.
pub(super) fn put_value<T: Schema>(
    out: &mut AlignedBuffer,
    value: &T,
    form: Encoding,
) -> Result<(), EncodeError> {
    put(out, VALUE, |out| {
        <RemoteYes as Codec<T>>::encode(value, form, None, out)
    })
}

/// Appends the end marker.
///
/// # Errors
/// Fails if it does not fit, leaving the buffer unchanged.
pub(super) fn put_end(out: &mut AlignedBuffer, end: &End) -> Result<(), EncodeError> {
    let (what, text) = match end {
        Ok(()) => (FINISHED, ""),
        Err(StreamError::Unfinished) => (UNFINISHED, ""),
        Err(StreamError::Disconnected(why)) => (DISCONNECTED, &**why),
        Err(StreamError::Transfer(why)) => (TRANSFER, &**why),
    };
    put(out, what, |out| {
        out.extend_from_slice(text.as_bytes());
        Ok(())
    })
}

fn put(
    out: &mut AlignedBuffer,
    what: u32,
    write: impl FnOnce(&mut AlignedBuffer) -> Result<(), EncodeError>,
) -> Result<(), EncodeError> {
    let before = out.len();
    let head = before.next_multiple_of(HEAD_BYTES);
    let start = head + HEAD_BYTES;
    out.extend_zeroed(start - before);
    let written = write(out).and_then(|()| {
        let bytes = out.len();
        let limit = out.limit();
        if bytes > limit {
            return Err(EncodeError::TooLarge { bytes, limit });
        }
        Ok(bytes - start)
    });
    let length = written.inspect_err(|_| out.rewind(before))?;
    let length = u32::try_from(length).unwrap_or(u32::MAX).to_le_bytes();
    let numbers = what.to_le_bytes().into_iter().chain(length);
    for (place, byte) in out.as_mut_slice().iter_mut().skip(head).zip(numbers) {
        *place = byte;
    }
    Ok(())
}

/// Decodes a reply of up to `most` values. A decoding error ends the stream.
pub(super) fn read<T: Schema>(body: &[u8], most: usize, form: Encoding) -> Batch<T> {
    let mut values = Vec::new();
    let end = read_into(&mut values, body, most, form);
    Batch {
        values,
        end: end.unwrap_or_else(|why| Some(Err(StreamError::Transfer(why)))),
    }
}

fn read_into<T: Schema>(
    values: &mut Vec<T>,
    body: &[u8],
    most: usize,
    form: Encoding,
) -> Result<Option<End>, Arc<str>> {
    let mut at = 0_usize;
    while at < body.len() {
        let (what, bytes) = entry(body, at).ok_or("truncated stream reply")?;
        let text = || Arc::from(String::from_utf8_lossy(bytes));
        let end = match what {
            VALUE if values.len() == most => {
                return Err("received more values than requested".into());
            }
            VALUE => {
                let value = <RemoteYes as Codec<T>>::decode(bytes, form);
                values.push(value.map_err(|error| error.to_string())?);
                at = (at + HEAD_BYTES + bytes.len()).next_multiple_of(HEAD_BYTES);
                continue;
            }
            FINISHED => Ok(()),
            UNFINISHED => Err(StreamError::Unfinished),
            DISCONNECTED => Err(StreamError::Disconnected(text())),
            TRANSFER => Err(StreamError::Transfer(text())),
            other => return Err(format!("unknown entry type {other} in stream reply").into()),
        };
        return Ok(Some(end));
    }
    Ok(None)
}

/// Returns the type and bytes of the entry at `at`.
fn entry(body: &[u8], at: usize) -> Option<(u32, &[u8])> {
    let (head, rest) = body.get(at..)?.split_first_chunk::<HEAD_BYTES>()?;
    let [a, b, c, d, e, f, g, h, ..] = *head;
    let length = u32::from_le_bytes([e, f, g, h]);
    let bytes = rest.get(..usize::try_from(length).ok()?)?;
    Some((u32::from_le_bytes([a, b, c, d]), bytes))
}
