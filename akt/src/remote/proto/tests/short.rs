//! The short form of frames, from a writer's batches to a reader.

use bytes::Bytes;

use super::call;
use super::fuzz::{below, random_bytes};
use crate::base::limits;
use crate::base::rng::Rng;
use crate::remote::proto::compression::Compression;
use crate::remote::proto::frame::{FRAME_ALIGN, FrameError, HEADER_BYTES, Header, Kind, frame};
use crate::remote::proto::reader::{FrameReader, Read};
use crate::remote::proto::short::{MAX_SHORTENED_BYTES, ShortHeaders};

/// Reads a stream in pieces of at most `piece` bytes, and returns the frames that are within `limit`.
fn read(mut stream: &[u8], piece: usize, limit: usize) -> Result<Vec<Bytes>, FrameError> {
    let mut reader = FrameReader::new(limit);
    let mut frames = Vec::new();
    while !stream.is_empty() {
        let space = reader.space();
        let count = piece.min(space.len()).min(stream.len());
        assert!(count > 0);
        space[..count].copy_from_slice(&stream[..count]);
        reader.filled(count);
        stream = &stream[count..];

        while let Some(next) = reader.next()? {
            if let Read::Frame(frame) = next {
                assert!(frame.body().as_ptr().addr().is_multiple_of(FRAME_ALIGN));
                frames.push(frame.bytes);
            }
        }
    }
    Ok(frames)
}

/// Changes some fields of `header`, and returns a frame with it.
fn next_frame(rng: &mut Rng, header: &mut Header) -> Vec<u8> {
    const KINDS: [Kind; 6] = [
        Kind::Call,
        Kind::GrainCall,
        Kind::Reply,
        Kind::Context,
        Kind::Ping,
        Kind::Fault,
    ];
    for _ in 0..below(rng, 8) {
        let wide = rng.next_u64();
        let narrow = u32::try_from(wide >> 32).unwrap();
        match below(rng, 9) {
            0 => header.kind = KINDS[below(rng, KINDS.len())],
            1 => header.hops = wide.to_le_bytes()[0] % limits::REMOTE_HOPS,
            2 => header.target = wide,
            3 => header.correlation = wide,
            4 => header.incarnation = wide,
            5 => header.method = narrow,
            6 => header.fingerprint = narrow,
            7 => header.timeout_ms = narrow,
            _ => header.code = narrow,
        }
    }
    let body_len = match below(rng, 100) {
        0 => 70_000,
        1..10 => MAX_SHORTENED_BYTES - below(rng, 100),
        10..50 => 0,
        _ => below(rng, 150),
    };
    let key_len = below(rng, 3) * 9;
    let key = random_bytes(rng, key_len);
    let mut body = random_bytes(rng, body_len.min(150));
    body.resize(body_len, 7);
    frame(*header, &key, &body)
}

#[test]
fn short_frames_round_trip_with_any_batches_fragmentation_and_limit() {
    for seed in 0..40 {
        let mut rng = Rng::seeded(seed);
        let mut writer = ShortHeaders::new();
        let mut header = Header::new(Kind::Call);
        let mut sent = Vec::new();
        let mut stream = Vec::new();
        for _ in 0..8 {
            let count = 1 + below(&mut rng, 20);
            let batch: Vec<_> = (0..count)
                .map(|_| next_frame(&mut rng, &mut header))
                .collect();
            stream.extend_from_slice(&writer.shorten(batch.concat().into()));
            sent.extend(batch);
        }

        // Frames over the limit are skipped, and later headers still depend on theirs.
        let limit = [100, 1 << 20][below(&mut rng, 2)];
        sent.retain(|frame| {
            let header = Header::decode(frame.first_chunk().unwrap()).unwrap();
            !header.kind.carries_message() || header.body_bytes() <= limit
        });
        let piece = [7, 100, 5_000, 100_000][below(&mut rng, 4)];
        assert!(read(&stream, piece, limit).unwrap() == sent, "seed {seed}");
    }
}

#[test]
fn short_layout_is_stable() {
    let ask = |correlation| Header {
        target: 5,
        correlation,
        ..Header::new(Kind::GrainCall)
    };
    let reply = Header {
        correlation: 9,
        ..Header::new(Kind::Reply)
    };
    let word = u64::to_le_bytes;
    let ping = frame(Header::new(Kind::Ping), &[], &[]);
    let cases = [
        (
            frame(ask(1), b"key", b"hi"),
            [
                &[0b0100_0111, 2, 0, 3, 0, 2, 0, 0, 0][..],
                &word(5),
                &word(1),
                b"keyhi",
            ]
            .concat(),
        ),
        (
            frame(reply, &[], b"ok"),
            [&[0b1000_0101, 3, 0, 0, 0, 2, 0, 0, 0][..], &word(9), b"ok"].concat(),
        ),
        (ping.clone(), ping),
        (
            frame(ask(2), b"key", b"ho"),
            [&[0b0100_0100][..], &word(2), b"keyho", &[0; 2]].concat(),
        ),
        (
            frame(Header::new(Kind::Context), &[], b"context"),
            [&[0b1100_0001, 18, 0, 0, 0, 7, 0, 0, 0][..], b"context"].concat(),
        ),
        (
            frame(ask(2), b"key", b"ha"),
            [&[0b0100_0000][..], b"keyha", &[0; 10]].concat(),
        ),
    ];
    let (full, short): (Vec<_>, Vec<_>) = cases.into_iter().unzip();
    let stream = ShortHeaders::new().shorten(full.concat().into());
    assert_eq!(stream, short.concat());
    assert_eq!(read(&stream, 1, 100).unwrap(), full);
}

#[test]
fn repeated_tell_adds_one_byte_to_its_body_in_a_later_batch() {
    let tell = Bytes::from(call(1, &[7; 72]));
    let mut writer = ShortHeaders::new();
    writer.shorten(tell.clone());
    assert_eq!(writer.shorten(tell).len(), 1 + 72);
}

#[test]
fn batch_without_a_small_message_is_not_copied() {
    let context = frame(Header::new(Kind::Context), &[], b"context");
    let large = call(1, &[7; MAX_SHORTENED_BYTES]);
    let small_calls = call(1, b"small").repeat(100);
    for batch in [
        Bytes::from([context, large].concat()),
        Compression::Lz4.pack(small_calls.into()),
    ] {
        let written = ShortHeaders::new().shorten(batch.clone());
        assert_eq!(written.as_ptr_range(), batch.as_ptr_range());
    }
}

#[test]
fn malformed_short_frames_are_refused() {
    // A frame in the slot of calls that changes the first word.
    let short = |header: Header| [&[0b0100_0001][..], &header.encode()[..8], &[0; 7]].concat();
    let of_kind = |kind| {
        let bytes = HEADER_BYTES;
        (short(Header::new(kind)), FrameError::Short { kind, bytes })
    };
    let plain = Header::new(Kind::Call);
    let large = Header {
        body_len: 1 << 20,
        ..plain
    };
    let cases = [
        // The slot is still empty.
        (vec![0b0100_0000; 16], FrameError::Kind(0)),
        of_kind(Kind::Reply),
        of_kind(Kind::Hello),
        of_kind(Kind::Compressed),
        (
            short(large),
            FrameError::Short {
                kind: Kind::Call,
                bytes: large.frame_bytes(),
            },
        ),
        (
            short(Header {
                key_len: 1,
                ..plain
            }),
            FrameError::Key {
                kind: Kind::Call,
                bytes: 1,
            },
        ),
        (short(Header { hops: 200, ..plain }), FrameError::Hops(200)),
    ];
    for (stream, error) in cases {
        assert_eq!(read(&stream, 1, 1 << 20), Err(error));
    }
    assert_eq!(read(&short(plain), 1, 100).unwrap(), [call(0, &[])]);
}
