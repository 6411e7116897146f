//! Fuzzes the handshake decoder.

#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| akt::remote::fuzz::handshake(input));
