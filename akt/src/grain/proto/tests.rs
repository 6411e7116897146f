//! Tests of the roster, the layout and the message format.

use std::collections::BTreeSet;
use std::time::Duration;

use xxhash_rust::xxh3::xxh3_64;

use super::{Request, Response, Roster, Status};
use crate::cluster::{
    Placements, group_marker, shard_of, slice_marker, strict_kind, weight_marker,
};
use crate::remote::{NodeId, hash_of};
use crate::wire::{KeyField, KindId};

const KIND: KindId = KindId(7);
const NOW: Duration = Duration::ZERO;
const DOWN_AFTER: Duration = Duration::from_secs(6);

fn node(port: u16) -> NodeId {
    NodeId {
        addr: ([127, 0, 0, 1], port).into(),
        incarnation: 1,
    }
}

fn nodes(ports: &[u16]) -> Vec<NodeId> {
    ports.iter().copied().map(node).collect()
}

fn roster(me: u16, members: &[u16]) -> Roster {
    let mut roster = Roster::new(node(me), vec![KIND], DOWN_AFTER);
    roster.handle_members(NOW, &nodes(members));
    for port in members.iter().filter(|port| **port != me) {
        roster.handle_status(NOW, node(*port), Status::Ready(vec![KIND]));
    }
    roster
}

fn owners(roster: &Roster) -> Vec<u16> {
    let layout = roster.layout();
    let owners = (0..=255).filter_map(|key| layout.owner(KIND, &[key]));
    let ports: BTreeSet<_> = owners.map(|owner| owner.addr.port()).collect();
    ports.into_iter().collect()
}

#[test]
fn only_ready_hosts_own_a_kind() {
    let mut roster = roster(1, &[1, 2, 3]);
    roster.handle_members(NOW, &nodes(&[1, 2, 3, 4, 5, 6]));
    roster.handle_status(NOW, node(3), Status::Draining(vec![KIND]));
    roster.handle_status(NOW, node(4), Status::Ready(vec![KindId(8)]));
    roster.handle_status(NOW, node(5), Status::Absent);
    assert_eq!(owners(&roster), [1, 2]);
}

/// Returns a roster of three members, in which two host the kind by slice and announce `extra`.
fn roster_by_slice(extra: KindId) -> Roster {
    let kinds = vec![KIND, weight_marker(1), slice_marker(KIND), extra];
    let mut roster = Roster::new(node(1), kinds.clone(), DOWN_AFTER);
    roster.handle_members(NOW, &nodes(&[1, 2, 3]));
    roster.handle_status(NOW, node(2), Status::Ready(kinds));
    roster
}

#[test]
fn slices_apply_only_if_all_hosts_of_the_kind_ask() {
    let is_by_slice_on_clients =
        |roster: &Roster| Placements::new(&roster.layout().hosts()).is_by_slice(KIND);
    let mut roster = roster_by_slice(KindId(9));
    let by_key = vec![KIND, weight_marker(1)];
    roster.handle_status(NOW, node(3), Status::Ready(by_key.clone()));
    assert!(!roster.layout().placements.is_by_slice(KIND));
    assert!(!is_by_slice_on_clients(&roster));
    roster.handle_status(NOW, node(3), Status::Draining(by_key));
    assert!(roster.layout().placements.is_by_slice(KIND));
    assert!(is_by_slice_on_clients(&roster));
}

#[test]
fn groups_take_precedence_over_slices() {
    let layout = roster_by_slice(group_marker(KIND, KeyField::Fixed(1))).layout();
    assert!(layout.placements.is_grouped(KIND));
    assert!(!layout.placements.is_by_slice(KIND));
}

#[test]
fn strict_shards_follow_their_slice() {
    let layout = roster_by_slice(strict_kind(KIND)).layout();
    assert!(layout.placements.is_by_slice(KIND));
    for key in 0..=255 {
        let shard = shard_of(hash_of(KIND, &[key]));
        assert_eq!(
            layout.owner(KIND, &[key]),
            layout.owner_of_group(KIND, shard)
        );
    }
}

#[test]
fn late_report_does_not_revive_a_node() {
    let mut roster = roster(1, &[1, 2]);
    roster.handle_status(NOW, node(2), Status::Gone);
    roster.handle_contact(NOW, node(2));
    roster.handle_status(NOW, node(2), Status::Ready(vec![KIND]));
    assert_eq!(owners(&roster), [1]);
}

#[test]
fn contact_expires_unless_gossip_confirms_it() {
    let mut roster = roster(1, &[1]);
    for port in [2, 3] {
        roster.handle_contact(NOW, node(port));
        roster.handle_status(NOW, node(port), Status::Ready(vec![KIND]));
    }
    assert_eq!(owners(&roster), [1, 2, 3]);
    roster.handle_members(DOWN_AFTER, &nodes(&[1, 2]));
    assert_eq!(owners(&roster), [1, 2]);
}

#[test]
fn returning_node_owns_nothing_until_readmitted() {
    let mut roster = roster(1, &[1, 2]);
    roster.handle_members(NOW, &nodes(&[1]));
    roster.handle_members(NOW, &nodes(&[1, 2]));
    assert_eq!(owners(&roster), [1]);
    assert!(
        !roster.was_replaced(node(2)),
        "no other node has served its grains"
    );
    roster.commit();
    assert!(roster.was_replaced(node(2)));
    roster.readmit(node(2));
    assert_eq!(owners(&roster), [1, 2]);
}

#[test]
fn larger_side_then_lowest_id_keeps_its_activations() {
    let mut paused = roster(1, &[1, 2]);
    paused.is_discarded = true;
    for (keeps, discards) in [
        (roster(2, &[2, 3]), roster(1, &[1])),
        (roster(4, &[1, 4]), roster(2, &[2, 3])),
        (roster(2, &[2]), paused),
    ] {
        assert!(keeps.outranks(&discards.side()));
        assert!(!discards.outranks(&keeps.side()));
    }
    // Only the isolated node noticed the partition.
    assert!(roster(2, &[1, 2, 3]).outranks(&roster(1, &[1]).side()));
}

#[test]
fn wire_format_is_stable() {
    let digest = roster(1, &[1, 2]).layout().digest;
    assert_eq!(digest, roster(2, &[1, 2]).layout().digest);
    let kind = KIND;
    let key = || vec![1, 2];
    let requests = [
        Request::Probe {
            status: Status::Ready(vec![KIND]),
            partition: Some(vec![(node(1).addr, 1)]),
        },
        Request::Claim {
            digest,
            kind,
            key: key(),
        },
        Request::Transfer {
            digest,
            kind,
            key: key(),
            fields: Some(vec![3]),
            timers: Vec::new(),
        },
        Request::Stop {
            kind,
            key: key(),
            how: 2,
        },
        Request::Discard { kind, key: key() },
    ];
    let probed = Response::Probed {
        status: Status::Gone,
        digest,
        clean: true,
        discard: false,
    };
    let mut all = Vec::new();
    for request in requests {
        let bytes = request.encode();
        assert_eq!(Request::decode(&bytes[..3]), None);
        assert_eq!(Request::decode(&bytes), Some(request));
        all.extend_from_slice(&bytes);
    }
    for response in [probed, Response::Done, Response::Retry] {
        all.extend_from_slice(&response.encode());
    }
    assert_eq!(xxh3_64(&all), 13_945_445_965_089_815_423);
}
