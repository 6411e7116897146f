//! Encodes and decodes values in either encoding.

use akt::wire::{AlignedBuffer, DecodeError, Encoding, Wire};

pub fn written<T: Wire>(value: &T, form: Encoding) -> Vec<u8> {
    let mut out = AlignedBuffer::new();
    match form {
        Encoding::Archived => value.encode(&mut out),
        Encoding::Named => value.encode_named(None, &mut out),
    }
    .unwrap();
    out.as_slice().to_vec()
}

pub fn read<T: Wire>(bytes: &[u8], form: Encoding) -> Result<T, DecodeError> {
    match form {
        Encoding::Archived => T::decode(bytes),
        Encoding::Named => T::decode_named(bytes, None),
    }
}
