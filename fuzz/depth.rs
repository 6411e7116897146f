//! Fuzzes the encoders and decoders with deep values, which mutation alone would rarely produce.
//!
//! The first two bytes give a number of levels, and the rest is the innermost value.

#![no_main]

use akt::wire::{AlignedBuffer, EncodeError, Wire};

#[akt::message]
struct Comment {
    replies: Vec<Comment>,
}

/// The derived `Drop` would overflow the stack.
impl Drop for Comment {
    fn drop(&mut self) {
        while let Some(mut reply) = self.replies.pop() {
            self.replies.append(&mut reply.replies);
        }
    }
}

#[akt::message]
#[derive(Debug, PartialEq)]
struct Document(serde_json::Value);

/// Checks that both encodings refuse the value as too deep, or that both read it back.
fn is_carried<T: Wire>(value: &T) -> bool {
    let mut archived = AlignedBuffer::new();
    let mut named = AlignedBuffer::new();
    let outcome = value.encode(&mut archived);
    assert_eq!(outcome, value.encode_named(None, &mut named));
    if matches!(outcome, Err(EncodeError::TooDeep { .. })) {
        return false;
    }
    T::decode(archived.as_slice()).unwrap();
    T::decode_named(named.as_slice(), None).unwrap();
    true
}

/// Returns the named encoding of `levels` comments, around the bytes of one more.
fn named_thread(levels: u32, innermost: &[u8]) -> Vec<u8> {
    const HEAD: &[u8] = b"\x0c\x01\0\0\0\x01\0\0\0\x07\0replies";
    const LIST_OF_ONE: &[u8] = b"\x08\x01\0\0\0";
    let level_bytes = HEAD.len() + size_of::<u32>() + LIST_OF_ONE.len();
    let mut bytes = Vec::new();
    for inner in (0..levels as usize).rev() {
        let length = (LIST_OF_ONE.len() + inner * level_bytes + innermost.len()) as u32;
        bytes.extend([HEAD, &length.to_le_bytes(), LIST_OF_ONE].concat());
    }
    [&bytes, innermost].concat()
}

/// Returns the archive of as many comments. Each is a list of one element, which precedes it.
fn archived_thread(levels: u32, innermost: &[u8]) -> Vec<u8> {
    let level = [(-8_i32).to_le_bytes(), 1_u32.to_le_bytes()].concat();
    [innermost, &level.repeat(levels as usize)].concat()
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let Some((levels, innermost)) = input.split_first_chunk() else {
        return;
    };
    let levels = u32::from(u16::from_le_bytes(*levels));

    let comment = |replies| Comment { replies };
    let thread = (0..levels).fold(comment(vec![]), |reply, _| comment(vec![reply]));
    assert_eq!(is_carried(&thread), levels < 96);

    let named = Comment::decode_named(&named_thread(levels, innermost), None);
    let archived = Comment::decode(&archived_thread(levels, innermost));
    for thread in [named, archived].iter().flatten() {
        is_carried(thread);
    }

    let [open, close] = [b"[", b"]"].map(|bracket| bracket.repeat(levels as usize));
    if let Ok(value) = akt::__private::read_json(&[&open, innermost, &close].concat()) {
        is_carried(&Document(value));
    }
});
