//! Tests of the state machine, the choice of voters and the stored format.

use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};

use super::raft::Types;
use super::state::{Catalog, Command, Op, Rejection, State};
use super::storage::{LogStore, Machine};
use super::voters::plan;
use crate::cluster::disk::Disk;
use crate::remote::NodeId;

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
fn shard_moves_only_after_a_release_or_an_expiry_in_the_same_term() {
    let (mut state, mut indexes) = (State::default(), 0..);
    let mut apply = |command| state.apply(7, indexes.next().unwrap(), command);
    let open = |port, generation| Command::Open {
        node: NodeId {
            addr: ([127, 0, 0, 1], port).into(),
            incarnation: 1,
        },
        generation,
    };
    let batch = |session, number, op| Command::Batch {
        session,
        number,
        ops: vec![op],
    };
    let (shard, conflict) = ((1, 2), [Err(Rejection::Conflict)]);
    apply(Command::Init {
        base: 100,
        catalog: Catalog::default(),
    });
    let (a, b) = (apply(open(1, 1))[0].unwrap(), apply(open(2, 1))[0].unwrap());
    for _retry in 0..2 {
        assert_eq!(apply(batch(a, 1, Op::Acquire(shard))), [Ok(103)]);
    }
    assert_eq!(
        apply(batch(a, 2, Op::Release { shard, epoch: 102 })),
        conflict
    );
    assert_eq!(apply(open(1, 0)), conflict);
    apply(Command::Close {
        session: a,
        term: Some(6),
    });
    assert_eq!(apply(batch(b, 1, Op::Acquire(shard))), conflict);
    apply(Command::Close {
        session: a,
        term: Some(7),
    });
    assert_eq!(apply(batch(a, 3, Op::Acquire(shard))), []);
    assert_eq!(apply(batch(b, 2, Op::Acquire(shard))), [Ok(111)]);
}

#[test]
fn split_shard_is_acquired_grain_by_grain() {
    let (mut state, mut indexes) = (State::default(), 3..);
    let catalog = Catalog::default();
    state.apply(1, 0, Command::Init { base: 0, catalog });
    let [a, b] = [1, 2].map(|port| {
        let node = NodeId {
            addr: ([127, 0, 0, 1], port).into(),
            incarnation: 1,
        };
        let generation = 1;
        state.apply(1, port.into(), Command::Open { node, generation })[0].unwrap()
    });
    let mut run = |session, op| {
        let (number, ops) = (indexes.next().unwrap(), vec![op]);
        let batch = Command::Batch {
            session,
            number,
            ops,
        };
        state.apply(1, number, batch)[0]
    };
    let (shard, conflict) = ((1, 2), Err(Rejection::Conflict));
    let (kept, moved) = ((shard, 7), (shard, 8));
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
fn voters_are_one_three_or_five() {
    let plan = |current: &[u64], candidates| {
        Vec::from_iter(plan(&current.iter().copied().collect(), candidates))
    };
    assert_eq!(plan(&[1], &[1, 2]), [1]);
    assert_eq!(plan(&[1], &[1, 2, 3, 4]), [1, 2, 3]);
    assert_eq!(plan(&[1, 2, 3], &[1, 3]), [1, 2, 3]);
    assert_eq!(plan(&[1, 2, 3], &[1, 3, 4, 5, 6, 7]), [1, 3, 4, 5, 6]);
    assert_eq!(plan(&[1, 2, 3], &[3]), [3]);
    assert_eq!(plan(&[1, 2, 3], &[]), [1, 2, 3]);
}
