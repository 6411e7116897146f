//! Entry points to the private decoders, for the targets in `fuzz/`.

use crate::remote::call::context::Body;
use crate::remote::call::error_code::fault_of;
use crate::remote::call::kind;
use crate::remote::proto::compression::unpack;
use crate::remote::proto::frame::{Frame, Kind};
use crate::remote::proto::handshake::{Hello, Refusal};
use crate::remote::proto::reader::{FrameReader, Read};
use crate::remote::proto::short::ShortHeaders;
use crate::remote::proto::{cbor, protocols};
use crate::wire::{Encoding, MethodId};

const LIMIT: usize = 100_000;

/// Reads frames in pieces whose size is given by the first byte, and checks that they survive being shortened.
pub fn frames(input: &[u8]) {
    let Some((&piece, input)) = input.split_first() else {
        return;
    };
    let full = read_frames(input, piece);
    let short = ShortHeaders::new().shorten(full.clone().into());
    assert_eq!(read_frames(&short, piece), full);
}

/// Decodes the frames up to the first error, and returns them in their full form.
fn read_frames(mut input: &[u8], piece: u8) -> Vec<u8> {
    let mut full = Vec::new();
    let mut reader = FrameReader::new(LIMIT);
    while let Ok(read) = reader.next() {
        match read {
            Some(Read::Frame(frame)) => {
                assert_eq!(frame.bytes.len(), frame.header.frame_bytes());
                assert!(frame.body().len() <= LIMIT && frame.body().as_ptr().addr() % 16 == 0);
                full.extend_from_slice(&frame.bytes);
                match frame.header.kind {
                    Kind::Compressed => {
                        let mut frames = unpack(&frame, LIMIT).unwrap_or_default();
                        assert!(frames.len() <= LIMIT);
                        while Frame::split(&mut frames).is_some() {}
                    }
                    Kind::Call | Kind::GrainCall => {
                        let method = MethodId(frame.header.method);
                        drop(kind::decode(
                            &mut frame.into_body(),
                            method,
                            Encoding::Named,
                        ));
                    }
                    Kind::Refuse => drop(Refusal::decode(&frame)),
                    Kind::Context => drop(cbor::decode::<Body>(frame.body())),
                    Kind::Found => drop(protocols::Found::decode(frame.body())),
                    Kind::Protocols => drop(protocols::decode(frame.body())),
                    _ => drop(fault_of(&frame)),
                }
            }
            Some(Read::Oversized(header)) => assert!(header.body_bytes() > LIMIT),
            None if input.is_empty() => break,
            None => {
                let space = reader.space();
                let count = space
                    .len()
                    .min(input.len())
                    .min(usize::from(piece).pow(2) + 1);
                assert!(count > 0);
                space[..count].copy_from_slice(&input[..count]);
                input = &input[count..];
                reader.filled(count);
            }
        }
    }
    full
}

/// Checks that a hello which decodes also survives a round trip.
pub fn handshake(input: &[u8]) {
    if let Some(hello) = Hello::decode(input) {
        assert_eq!(Hello::decode(&hello.encode()), Some(hello));
    }
}
