//! Finds what the bytes of a codec do not show about the messages inside it: their internal errors, and
//! their fields with `skip_serializing`.
//!
//! The messages are visited as for a [check](super::check), by writing them into a buffer that keeps no bytes.

use crate::wire::{AlignedBuffer, CodedOrder, NamedWriter, Purpose};
#[cfg(feature = "http")]
use crate::wire::{Causes, Wire, fingerprint::has_codec};

fn inspection() -> AlignedBuffer {
    AlignedBuffer::with_limit(0).with_purpose(Purpose::Inspection)
}

/// Returns the causes of a value that has a codec at any depth. Types without one cost nothing.
#[cfg(feature = "http")]
pub(crate) fn causes_inside_codecs<T: Wire>(value: &T) -> Causes {
    if !has_codec::<T>() {
        return Causes::None;
    }
    let mut discarded = inspection();
    // The size always exceeds the limit, and the encoding that is sent reports any other error.
    drop(value.encode_named(None, &mut discarded));
    discarded.causes
}

/// Returns the encodings of the fields with `skip_serializing` that `visit` writes. They are sorted,
/// because a copy of a hash table has another order.
pub(super) fn secret_fields(visit: impl FnOnce(&mut NamedWriter<'_>)) -> Vec<Vec<u8>> {
    let mut discarded = inspection();
    let mut out = NamedWriter::new(&mut discarded, None);
    out.inside_codec(visit);
    out.secret_fields.sort_unstable();
    out.secret_fields
}

/// Returns bytes that are equal for equal values, whatever the order of their maps and sets.
pub(super) fn comparable(write: impl FnOnce(&mut NamedWriter<'_>)) -> Vec<u8> {
    let mut buffer = AlignedBuffer::new().with_purpose(Purpose::Comparison(CodedOrder::Ignored));
    write(&mut NamedWriter::new(&mut buffer, None));
    buffer.as_slice().to_vec()
}
