//! Fuzzes the decoder that matches fields by name.

#![no_main]

use std::collections::BTreeMap;
use std::time::Duration;

use akt::wire::{AlignedBuffer, Wire};

#[akt::message]
#[derive(Debug, PartialEq)]
enum Choice {
    A,
    B(i128, char),
    C { d: Option<Duration> },
}

#[akt::message]
#[derive(Debug, PartialEq)]
struct Record {
    a: Option<u16>,
    #[default]
    b: Vec<Choice>,
    #[default]
    c: BTreeMap<String, Vec<u8>>,
    d: Option<Result<[bool; 2], (i8, String)>>,
}

fn round_trip<T: Wire + PartialEq + std::fmt::Debug>(input: &[u8]) {
    if let Ok(value) = T::decode_named(input, None) {
        let mut out = AlignedBuffer::new();
        value.encode_named(None, &mut out).unwrap();
        assert_eq!(T::decode_named(out.as_slice(), None).unwrap(), value);
    }
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    round_trip::<Record>(input);
    round_trip::<Choice>(input);
    round_trip::<Vec<BTreeMap<u64, Option<String>>>>(input);
});
