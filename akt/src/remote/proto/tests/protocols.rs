//! Tests for protocol announcements, fingerprints and mismatch reporting.

use crate::base::limits;
use crate::remote::proto::protocols::{self, Announced, Difference, Found, Theirs};

pub(super) fn announced(pairs: impl IntoIterator<Item = (u64, u64)>) -> Vec<Announced> {
    let protocol = |(id, fingerprint)| Announced { id, fingerprint };
    pairs.into_iter().map(protocol).collect()
}

#[test]
fn lookup_replies_round_trip_and_truncated_ones_are_rejected() {
    let found = Found {
        protocol: "bank.Account".into(),
        methods: vec![(1, 2), (3, 4)],
        timeouts: vec![(3, 50)],
        path: "/user/account".into(),
    };
    let bytes = found.encode();
    assert_eq!(Found::decode(&bytes).as_ref(), Some(&found));
    let head = bytes.len() - found.path.len();
    for len in 0..head {
        assert_eq!(Found::decode(&bytes[..len]), None);
    }
    let long = Found {
        methods: vec![(0, 0); limits::REMOTE_METHODS + 1],
        path: "/user".into(),
        ..found
    };
    let read = Found::decode(&long.encode()).unwrap();
    assert_eq!(read.methods.len(), limits::REMOTE_METHODS);
    assert_eq!(read.path, long.path);
}

#[test]
fn lists_of_protocols_are_bounded() {
    let mut bytes = Vec::new();
    let list = announced((0..limits::REMOTE_PROTOCOLS as u64 + 1).map(|id| (id, 1)));
    protocols::encode(&list, &mut bytes);
    assert_eq!(
        protocols::decode(&bytes).as_deref(),
        list.get(..limits::REMOTE_PROTOCOLS)
    );
    assert_eq!(protocols::decode(&bytes[..bytes.len() - 1]), None);
    bytes[..2].copy_from_slice(&u16::MAX.to_le_bytes());
    bytes.resize(usize::from(u16::MAX) * 16 + 2, 0);
    assert_eq!(protocols::decode(&bytes), None);
}

#[test]
fn the_fingerprint_of_a_protocol_covers_every_method_in_any_order() {
    let one = protocols::fingerprint([(1, 10), (2, 20), (3, 30)]);
    assert_eq!(one, protocols::fingerprint([(3, 30), (1, 10), (2, 20)]));
    for other in [
        vec![(1, 10), (2, 20)],
        vec![(1, 10), (2, 20), (3, 31)],
        vec![(1, 20), (2, 10), (3, 30)],
        vec![(1, 10), (2, 20), (3, 30), (4, 40)],
    ] {
        assert_ne!(one, protocols::fingerprint(other));
    }
}

#[test]
fn a_difference_is_reported_once_for_each_version() {
    let ours = |id| (id < 3).then_some(id * 10);
    let mut theirs = Theirs::default();
    theirs.greeted(announced([(1, 10), (2, 99), (7, 1)]));
    let difference = Difference {
        id: 2,
        ours: 20,
        theirs: 99,
    };
    assert_eq!(theirs.differing(ours), [difference]);
    assert_eq!(theirs.differing(ours), []);
    theirs.announced(announced([(1, 11), (2, 98), (0, 5)]));
    let added = Difference {
        id: 0,
        ours: 0,
        theirs: 5,
    };
    assert_eq!(
        theirs.differing(ours),
        [added],
        "what a run said first stays"
    );
    theirs.greeted(announced([(1, 11), (2, 99)]));
    let restarted = Difference {
        id: 1,
        ours: 10,
        theirs: 11,
    };
    assert_eq!(theirs.differing(ours), [restarted], "another run");
    theirs.announced(announced((100..10_000).map(|id| (id, 0))));
    assert_eq!(theirs.served(), limits::REMOTE_PROTOCOLS);
}
