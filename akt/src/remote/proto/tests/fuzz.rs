//! Fuzzes frames and handshakes with arbitrary read boundaries and invalid bytes.

use super::{call, node};
use crate::base::limits;
use crate::base::rng::Rng;
use crate::remote::proto::frame::{
    FRAME_ALIGN, FrameError, HEADER_BYTES, Header, Kind, frame, set_correlation,
};
use crate::remote::proto::handshake::{Hello, Refusal, RefusalReason, Terms, VERSIONS, format_id};
use crate::remote::proto::reader::{FrameReader, Read};
use crate::remote::proto::short::{MIN_SHORT_BYTES, ShortHeaders};

const SEED: u64 = 0x00a4_7f4a_3e00_0001;

pub(super) fn below(rng: &mut Rng, limit: usize) -> usize {
    usize::try_from(rng.next_u64() % limit as u64).unwrap()
}

pub(super) fn random_bytes(rng: &mut Rng, len: usize) -> Vec<u8> {
    (0..len).map(|_| rng.next_u64().to_le_bytes()[0]).collect()
}

#[allow(clippy::disallowed_methods, reason = "an origin for made-up times")]
/// Header, key and body.
type Parts = (Header, Vec<u8>, Vec<u8>);

/// Reads everything in pieces of random sizes; gives frames as (header, key, body) and the first
/// error.
fn read_all(rng: &mut Rng, bytes: &[u8], limit: usize) -> (Vec<Parts>, usize, Option<FrameError>) {
    let mut reader = FrameReader::new(limit);
    let mut rest = bytes;
    let mut frames = Vec::new();
    let mut oversized = 0;
    loop {
        loop {
            match reader.next() {
                Ok(Some(Read::Frame(frame))) => {
                    let body = frame.body();
                    assert!(body.is_empty() || body.as_ptr().addr().is_multiple_of(FRAME_ALIGN));
                    frames.push((frame.header, frame.key().to_vec(), body.to_vec()));
                }
                Ok(Some(Read::Oversized(_))) => oversized += 1,
                Ok(None) => break,
                Err(error) => return (frames, oversized, Some(error)),
            }
        }
        if rest.is_empty() {
            return (frames, oversized, None);
        }
        let space = reader.space();
        assert!(!space.is_empty());
        let count = (1 + below(rng, 100_000)).min(space.len()).min(rest.len());
        space[..count].copy_from_slice(&rest[..count]);
        reader.filled(count);
        rest = &rest[count..];
    }
}

#[test]
fn header_layout_is_stable() {
    let header = Header {
        hops: 2,
        key_len: 0x0102,
        body_len: 0x0304_0506,
        target: 0x1112_1314_1516_1718,
        correlation: 0x2122_2324_2526_2728,
        incarnation: 0x3132_3334_3536_3738,
        method: 0x4142_4344,
        fingerprint: 0x5152_5354,
        timeout_ms: 0x6162_6364,
        code: 0x7172_7374,
        ..Header::new(Kind::GrainCall)
    };
    let header = Header {
        body_len: 0x0003_0405,
        ..header
    };
    let bytes = header.encode();
    assert_eq!(bytes[..8], [2, 2, 0x02, 0x01, 0x05, 0x04, 0x03, 0x00]);
    assert_eq!(bytes[8], 0x18);
    assert_eq!(bytes[16], 0x28);
    assert_eq!(bytes[24], 0x38);
    assert_eq!(
        [bytes[32], bytes[36], bytes[40], bytes[44]],
        [0x44, 0x54, 0x64, 0x74]
    );
    assert_eq!(Header::decode(&bytes), Ok(header));
    let mut patched = bytes;
    set_correlation(&mut patched, 9);
    assert_eq!(
        Header::decode(&patched),
        Ok(Header {
            correlation: 9,
            ..header
        })
    );
}

#[test]
fn frames_round_trip_with_any_fragmentation() {
    let mut rng = Rng::seeded(SEED);
    for _ in 0..200 {
        let mut stream = Vec::new();
        let mut sent = Vec::new();
        for _ in 0..1 + below(&mut rng, 60) {
            let len = match below(&mut rng, 20) {
                0 => below(&mut rng, 300_000),
                1..4 => below(&mut rng, 9_000),
                _ => below(&mut rng, 200),
            };
            let key_len = below(&mut rng, 40);
            let key = random_bytes(&mut rng, key_len);
            let body = vec![7; len];
            let header = Header {
                target: rng.next_u64(),
                ..Header::new(Kind::GrainCall)
            };
            stream.extend_from_slice(&frame(header, &key, &body));
            sent.push((key, body));
        }
        let (frames, oversized, error) = read_all(&mut rng, &stream, 1 << 20);
        assert_eq!((oversized, error), (0, None), "seed {SEED:#x}");
        let got: Vec<_> = frames
            .into_iter()
            .map(|(_, key, body)| (key, body))
            .collect();
        assert!(got == sent, "seed {SEED:#x}");
    }
}

#[test]
fn oversized_frames_are_skipped_and_their_neighbors_arrive() {
    let mut rng = Rng::seeded(SEED);
    let mut stream = call(1, &[1; 100]);
    stream.extend_from_slice(&call(2, &[2; 500_000]));
    stream.extend_from_slice(&call(3, &[3; 2_000]));
    stream.extend_from_slice(&call(4, &[4; 999]));
    let (frames, oversized, error) = read_all(&mut rng, &stream, 1_000);
    assert_eq!((oversized, error), (2, None));
    assert_eq!(
        frames
            .iter()
            .map(|(header, ..)| header.target)
            .collect::<Vec<_>>(),
        [1, 4]
    );
}

#[test]
fn hostile_streams_neither_panic_nor_make_the_reader_grow() {
    let mut rng = Rng::seeded(SEED);
    for round in 0..100_000 {
        let mut bytes = if round % 2 == 0 {
            let len = below(&mut rng, 200);
            random_bytes(&mut rng, len)
        } else {
            let len = below(&mut rng, 100);
            let mut bytes = frame(Header::new(Kind::GrainCall), b"key", &vec![1; len]);
            bytes.extend_from_slice(&call(5, b"body"));
            if round % 4 == 1 {
                bytes = ShortHeaders::new().shorten(bytes.into()).into();
            }
            for _ in 0..1 + below(&mut rng, 6) {
                let at = below(&mut rng, bytes.len());
                bytes[at] = rng.next_u64().to_le_bytes()[0];
            }
            bytes
        };
        bytes.truncate(200);
        let (frames, ..) = read_all(&mut rng, &bytes, 1 << 16);
        assert!(
            frames.len() <= bytes.len() / MIN_SHORT_BYTES,
            "seed {SEED:#x} round {round}"
        );
        let _ = Hello::decode(&bytes);
    }
}

#[test]
fn a_declared_size_costs_nothing_before_the_bytes_arrive() {
    let mut reader = FrameReader::new(limits::WIRE_MESSAGE_BYTES);
    let limit = u32::try_from(limits::WIRE_MESSAGE_BYTES).unwrap();
    let header = Header {
        body_len: limit,
        ..Header::new(Kind::Call)
    }
    .encode();
    reader.space()[..HEADER_BYTES].copy_from_slice(&header);
    reader.filled(HEADER_BYTES);
    assert!(matches!(reader.next(), Ok(None)));
    assert!(reader.space().len() <= 64 * 1024);
    let beyond = Header {
        body_len: limit + 1,
        ..Header::new(Kind::Call)
    }
    .encode();
    assert!(matches!(
        Header::decode(&beyond),
        Err(FrameError::Body { .. })
    ));
    let text = Header {
        body_len: 1 << 20,
        ..Header::new(Kind::Fault)
    }
    .encode();
    assert!(matches!(
        Header::decode(&text),
        Err(FrameError::Body { .. })
    ));
    let key = Header {
        key_len: 5_000,
        ..Header::new(Kind::GrainCall)
    }
    .encode();
    assert!(matches!(Header::decode(&key), Err(FrameError::Key { .. })));
    let hops = Header {
        hops: 200,
        ..Header::new(Kind::GrainCall)
    }
    .encode();
    assert_eq!(Header::decode(&hops), Err(FrameError::Hops(200)));
}

fn hello(port: u16) -> Hello {
    Hello {
        terms: Terms::default(),
        versions: VERSIONS,
        format: format_id(),
        node: node(port, 77),
        cluster: "flights".into(),
        protocols: super::protocols::announced([(1, 2), (3, 4)]),
    }
}

#[test]
fn handshakes_round_trip_and_are_validated() {
    let ours = hello(1);
    let mut v6 = hello(2);
    v6.node.addr = "[::1]:9000".parse().unwrap();
    for hello in [&ours, &v6] {
        let mut bytes = hello.encode();
        assert_eq!(Hello::decode(&bytes).as_ref(), Some(hello));
        bytes.extend_from_slice(b"what a later release adds");
        assert_eq!(Hello::decode(&bytes).as_ref(), Some(hello));
        for len in 0..hello.encode().len() {
            assert_eq!(Hello::decode(&bytes[..len]), None);
        }
    }
    let theirs = hello(2);
    assert_eq!(ours.judge(&theirs), Ok(()));
    let reason = |theirs: Hello| ours.judge(&theirs).unwrap_err().reason;
    assert_eq!(
        reason(Hello {
            versions: (3, 4),
            ..theirs.clone()
        }),
        RefusalReason::Version
    );
    assert_eq!(
        reason(Hello {
            cluster: "boats".into(),
            ..theirs.clone()
        }),
        RefusalReason::Cluster
    );
    assert_eq!(
        reason(Hello {
            format: 1,
            ..theirs.clone()
        }),
        RefusalReason::Format
    );
    assert_eq!(
        reason(Hello {
            node: node(1, 78),
            ..theirs
        }),
        RefusalReason::SelfConnect
    );
    assert_eq!(
        RefusalReason::from_code(RefusalReason::Cluster.code()),
        RefusalReason::Cluster
    );
    assert_eq!(RefusalReason::from_code(999), RefusalReason::Malformed);
}

/// Returns a hello of node 127.0.0.1:1 in the cluster `flights`, in the layout of akt 0.1.
fn hello_in_the_first_layout(version: u8, features: u8, terms: &[u8]) -> Vec<u8> {
    [
        &[version, 0, version, 0][..],
        &[features, 0, 0, 0, 0, 0, 0, 0],
        &format_id().to_le_bytes(),
        &[4, 127, 0, 0, 1, 1, 0],
        &77_u64.to_le_bytes(),
        b"\x07\0flights",
        &[0, 0],
        terms,
    ]
    .concat()
}

#[test]
fn hello_keeps_the_layout_that_0_1_reads() {
    let mut ours = hello(1);
    ours.node.addr = ([127, 0, 0, 1], 1).into();
    ours.protocols.clear();
    assert!(
        ours.encode()
            .starts_with(&hello_in_the_first_layout(2, 0, &[]))
    );
}

#[test]
fn hello_of_0_1_is_refused_for_its_version() {
    let mut ours = hello(2);
    ours.terms.datacenter = Some("east".into());
    let terms = |datacenter: Option<&str>| {
        crate::remote::cbor::encode(&Terms {
            datacenter: datacenter.map(str::to_owned),
            ..Terms::default()
        })
    };
    for (sender, features, terms, is_of_same_cluster) in [
        ("0.1.0", 0, Vec::new(), true),
        ("0.1.5", 63, terms(None), true),
        ("0.1.5 in this datacenter", 63, terms(Some("east")), true),
        (
            "0.1.5 in another datacenter",
            63,
            terms(Some("west")),
            false,
        ),
    ] {
        let theirs = Hello::decode(&hello_in_the_first_layout(1, features, &terms)).expect(sender);
        let refusal = ours.judge(&theirs).unwrap_err();
        assert_eq!(refusal.reason, RefusalReason::Version, "{sender}");
        assert!(
            refusal.text.starts_with("the peer runs akt 0.1;"),
            "{sender}"
        );
        assert_eq!(
            ours.is_of_same_cluster(&theirs),
            is_of_same_cluster,
            "{sender}"
        );
    }
}

#[test]
fn refusal_for_a_later_version_does_not_name_0_1() {
    let later = Hello {
        versions: (3, 3),
        ..hello(2)
    };
    let refusal = later.judge(&hello(1)).unwrap_err();
    let frame = crate::remote::proto::frame::Frame::split(&mut refusal.encode().into()).unwrap();
    assert_eq!(Refusal::decode(&frame), refusal);
    assert!(
        refusal.text.contains("3..=3, the peer 2..=2"),
        "{}",
        refusal.text
    );
}
