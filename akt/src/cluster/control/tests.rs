//! Tests of the state machine, the choice of voters and the stored format.

use std::time::Duration;

use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};
use serde::{Deserialize, Serialize};

use super::LeaseLength;
use super::ids::{SessionId, Shard, TermNumber};
use super::raft::Types;
use super::state::{Catalog, Command, NameSpec, Op, Placement, Rejection, State};
use super::storage::{LogStore, Machine};
use super::voters::plan;
use crate::actor::grant::Epoch;
use crate::cluster::disk::{Disk, DiskError, VoterId};
use crate::remote::{NodeId, cbor};
use crate::wire::KindId;

struct OnDisk;

impl StoreBuilder<Types, LogStore, Machine, tempfile::TempDir> for OnDisk {
    async fn build(&self) -> Result<(tempfile::TempDir, LogStore, Machine), StorageError<Types>> {
        let folder = tempfile::tempdir().unwrap();
        let disk = Disk::open(folder.path().into(), "test".into())
            .await
            .unwrap();
        Ok((
            folder,
            LogStore::load(&disk).unwrap(),
            Machine::load(&disk).unwrap(),
        ))
    }
}

#[tokio::test]
async fn storage_passes_the_openraft_suite() {
    Box::pin(Suite::test_all(OnDisk)).await.unwrap();
}

#[test]
fn shard_moves_only_after_release_or_expiry_in_same_term() {
    let mut state = State::default();
    let mut indexes = 0..;
    let mut apply = |command| state.apply(TermNumber(7), indexes.next().unwrap(), command);
    let open = |port, generation| Command::Open {
        node: NodeId {
            addr: ([127, 0, 0, 1], port).into(),
            incarnation: 1,
        },
        generation,
        lease: LeaseLength::default(),
    };
    let batch = |session, number, op| Command::Batch {
        session,
        number,
        ops: vec![op],
    };
    let shard = Shard {
        kind: KindId(1),
        number: 2,
    };
    let conflict = [Err(Rejection::Conflict)];
    apply(Command::Init {
        base: Epoch(100),
        catalog: Catalog::default(),
    });
    let a = SessionId(apply(open(1, 1))[0].unwrap());
    let b = SessionId(apply(open(2, 1))[0].unwrap());
    for _retry in 0..2 {
        assert_eq!(apply(batch(a, 1, Op::Acquire(shard))), [Ok(Epoch(103))]);
    }
    assert_eq!(
        apply(batch(
            a,
            2,
            Op::Release {
                shard,
                epoch: Epoch(102)
            }
        )),
        conflict
    );
    assert_eq!(apply(open(1, 0)), conflict);
    apply(Command::Close {
        session: a,
        term: Some(TermNumber(6)),
    });
    assert_eq!(apply(batch(b, 1, Op::Acquire(shard))), conflict);
    apply(Command::Close {
        session: a,
        term: Some(TermNumber(7)),
    });
    assert_eq!(apply(batch(a, 3, Op::Acquire(shard))), []);
    assert_eq!(apply(batch(b, 2, Op::Acquire(shard))), [Ok(Epoch(111))]);
}

#[test]
fn split_shard_is_acquired_grain_by_grain() {
    let mut state = State::default();
    let mut indexes = 3..;
    let catalog = Catalog::default();
    state.apply(
        TermNumber(1),
        0,
        Command::Init {
            base: Epoch(0),
            catalog,
        },
    );
    let [a, b] = [1, 2].map(|port| {
        let node = NodeId {
            addr: ([127, 0, 0, 1], port).into(),
            incarnation: 1,
        };
        let open = Command::Open {
            node,
            generation: 1,
            lease: LeaseLength::default(),
        };
        SessionId(state.apply(TermNumber(1), port.into(), open)[0].unwrap())
    });
    let mut run = |session, op| {
        let number = indexes.next().unwrap();
        let ops = vec![op];
        let batch = Command::Batch {
            session,
            number,
            ops,
        };
        state.apply(TermNumber(1), number, batch)[0]
    };
    let shard = Shard {
        kind: KindId(1),
        number: 2,
    };
    let conflict = Err(Rejection::Conflict);
    let kept = shard.grain(7);
    let moved = shard.grain(8);
    let epoch = run(a, Op::Acquire(shard)).unwrap();
    // Two keys can have the same hash.
    run(a, Op::KeepGrain(kept)).unwrap();
    run(a, Op::KeepGrain(kept)).unwrap();
    assert_eq!(run(b, Op::AcquireGrain(moved)), conflict);
    run(a, Op::Release { shard, epoch }).unwrap();
    assert!(run(b, Op::AcquireGrain(moved)).unwrap() > epoch);
    for _lock in 0..2 {
        assert_eq!(run(b, Op::Acquire(shard)), Err(Rejection::Split));
        assert_eq!(run(b, Op::AcquireGrain(kept)), conflict);
        assert_eq!(run(b, Op::ReleaseGrain(kept)), conflict);
        run(a, Op::ReleaseGrain(kept)).unwrap();
    }
    assert_eq!(run(a, Op::Acquire(shard)), Err(Rejection::Split));
    run(b, Op::Acquire(shard)).unwrap();
}

#[test]
fn lease_that_0_1_1_stored_is_the_longest() {
    /// The command as version 0.1.1 defines it.
    #[derive(Serialize, Deserialize)]
    enum Released {
        Open { node: NodeId, generation: u64 },
    }

    let open = |lease| Command::Open {
        node: NodeId {
            addr: ([127, 0, 0, 1], 1).into(),
            incarnation: 1,
        },
        generation: 2,
        lease,
    };
    let short = open(LeaseLength::new(Duration::from_secs(1)).unwrap());
    let longest = open(LeaseLength::new(Duration::from_secs(5)).unwrap());
    let sent = cbor::encode(&short);
    assert_eq!(cbor::decode::<Command>(&sent).unwrap(), short);
    let stored = cbor::encode(&cbor::decode::<Released>(&sent).unwrap());
    assert_eq!(cbor::decode::<Command>(&stored).unwrap(), longest);
}

#[test]
fn identifiers_are_encoded_as_integers() {
    let grain = Shard {
        kind: KindId(1),
        number: 2,
    }
    .grain(3);
    let typed = (SessionId(Epoch(4)), TermNumber(5), VoterId(6), grain);
    let released = cbor::encode(&(4, 5, 6, ((1, 2), 3)));
    assert_eq!(cbor::encode(&typed), released);
    assert_eq!(cbor::decode(&released).ok(), Some(typed));
}

#[tokio::test]
async fn deleted_file_is_not_reopened_as_the_same_voter() {
    let folder = tempfile::tempdir().unwrap();
    let disk = Disk::open(folder.path().into(), "test".into())
        .await
        .unwrap();
    let full = DiskError("full".into());
    disk.fail(&full);
    disk.reopen().await.unwrap();
    assert!(disk.failure().is_none());
    disk.fail(&full);
    std::fs::remove_file(folder.path().join("cluster.redb")).unwrap();
    assert!(disk.reopen().await.is_err());
    assert!(disk.write(Vec::new()).await.is_err());
}

#[test]
fn voters_are_one_three_or_five() {
    let plan = |current: &[u64], candidates: &[u64]| {
        let current = current.iter().copied().map(VoterId).collect();
        let candidates: Vec<_> = candidates.iter().copied().map(VoterId).collect();
        Vec::from_iter(plan(&current, &candidates).iter().map(|voter| voter.0))
    };
    assert_eq!(plan(&[1], &[1, 2]), [1]);
    assert_eq!(plan(&[1], &[1, 2, 3, 4]), [1, 2, 3]);
    assert_eq!(plan(&[1, 2, 3], &[1, 3]), [1, 2, 3]);
    assert_eq!(plan(&[1, 2, 3], &[1, 3, 4, 5, 6, 7]), [1, 3, 4, 5, 6]);
    assert_eq!(plan(&[1, 2, 3], &[3]), [3]);
    assert_eq!(plan(&[1, 2, 3], &[]), [1, 2, 3]);
}

#[test]
fn adoption_that_0_1_3_stored_without_a_placement_applies() {
    /// The record of 0.1.3.
    #[derive(Serialize, Deserialize)]
    struct Released {
        kind: String,
        args: bytes::Bytes,
        role: Option<String>,
        is_relocatable: bool,
    }

    let node = NodeId {
        addr: ([127, 0, 0, 1], 1).into(),
        incarnation: 1,
    };
    let stored = NameSpec {
        kind: "kind".into(),
        args: "args".into(),
        role: None,
        is_relocatable: true,
        placement: Placement::Node(node),
    };
    let released: Released = cbor::decode(&cbor::encode(&stored)).unwrap();
    let spec: NameSpec = cbor::decode(&cbor::encode(&released)).unwrap();
    assert_eq!(spec.placement, Placement::RoundRobin);

    let mut catalog = Catalog::default();
    catalog.names.insert("a".into(), stored);
    let mut state = State::default();
    let commands = [
        Command::Init {
            base: Epoch(0),
            catalog,
        },
        Command::Open {
            node,
            generation: 1,
            lease: LeaseLength::default(),
        },
        Command::Batch {
            session: SessionId(Epoch(1)),
            number: 1,
            ops: vec![Op::Adopt {
                name: "a".into(),
                spec,
            }],
        },
    ];
    for (index, command) in (0..).zip(commands) {
        state.apply(TermNumber(1), index, command);
    }
    assert_eq!(state.host("a"), Some(node));
}
