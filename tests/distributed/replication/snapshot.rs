//! Snapshots of replicated data.
//!
//! The `.bin` files are never regenerated. For a new format, add a file: `reads_what_it_wrote`
//! copies one to the path in `AKT_GOLDEN_CRDT`.

use std::fs;
use std::path::Path;
use std::time::Duration;

use akt::crdt::Consistency::Local;
use akt::crdt::{
    CrdtError, Flag, Key, LWWRegister, ORMap, ORSet, PNCounter, Replicator, ReplicatorError,
    SnapshotError,
};
use akt::prelude::*;
use akt_tests::nodes::{PATIENCE, until};

use crate::replication::pubsub::{Order, OrderV2};

const GOLDEN: &[u8] = include_bytes!("snapshot-v1.bin");

/// Version 1 with the tags that release 0.1.2 added, and a discarded tombstone.
const GOLDEN_WITH_ORIGINS: &[u8] = include_bytes!("snapshot-v1-origins.bin");

type Cart = ORMap<String, PNCounter>;

async fn open(path: &Path) -> Result<(ActorSystem, Replicator), SnapshotError> {
    let cluster = super::single_node().await;
    match Replicator::builder(&cluster)
        .snapshot_file(path)
        .max_keys(4)
        .anti_entropy_interval(Duration::from_millis(10))
        .start()
        .await
    {
        Ok(data) => Ok((cluster.system().clone(), data)),
        Err(ReplicatorError::Snapshot(error)) => Err(error),
        Err(error) => panic!("{error}"),
    }
}

async fn add_tea(data: &Replicator) -> Result<(), CrdtError> {
    data.update(&Key::<Cart>::new("cart"), Local, |cart| {
        cart.entry(&"tea".into()).increment(2)
    })
    .await
}

async fn check(path: &Path) -> Result<(), CrdtError> {
    let (_, data) = open(path).await.unwrap();
    add_tea(&data).await?;
    assert_eq!(
        data.get(&Key::<Cart>::new("cart"), Local).await?,
        [("tea".into(), 4)].into()
    );
    assert_eq!(
        data.get(&Key::<ORSet<(u8, bool)>>::new("set"), Local)
            .await?,
        [(1, true)].into()
    );
    let order = data
        .get(&Key::<LWWRegister<OrderV2>>::new("order"), Local)
        .await?;
    assert_eq!(order.map(|order| (order.id, order.count)), Some((7, 1)));
    assert_eq!(
        data.get(&Key::<Flag>::new("gone"), Local).await,
        Err(CrdtError::Deleted)
    );
    Ok(())
}

#[tokio::test]
async fn reads_what_it_wrote() -> Result<(), CrdtError> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("new/data");
    let (system, data) = open(&path).await.unwrap();
    assert!(matches!(open(&path).await, Err(SnapshotError::InUse(_))));
    add_tea(&data).await?;
    data.update(&Key::<ORSet<(u8, bool)>>::new("set"), Local, |set| {
        set.insert(&(1, true))
    })
    .await?;
    data.update(&Key::<LWWRegister<Order>>::new("order"), Local, |order| {
        order.set(&Order { id: 7 })
    })
    .await?;
    for name in ["a", "b", "c", "d", "e", "gone"] {
        data.delete(&Key::<Flag>::new(name), Local).await?;
    }
    let mut ticks = tokio::time::interval(Duration::from_millis(10));
    let discarded = async {
        while data.stats().tombstones > 4 {
            ticks.tick().await;
        }
    };
    tokio::time::timeout(PATIENCE, discarded).await.unwrap();
    system.shutdown().await;
    if let Some(golden) = std::env::var_os("AKT_GOLDEN_CRDT") {
        fs::copy(&path, golden).unwrap();
    }
    check(&path).await
}

#[tokio::test]
async fn reads_version_1() -> Result<(), CrdtError> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("data");
    fs::write(&path, GOLDEN).unwrap();
    check(&path).await
}

#[tokio::test]
async fn reads_version_1_with_origins() -> Result<(), CrdtError> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("data");
    fs::write(&path, GOLDEN_WITH_ORIGINS).unwrap();
    check(&path).await
}

#[tokio::test]
async fn unreadable_file_is_reported_and_kept() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("data");
    for index in (0..GOLDEN.len()).step_by(8) {
        let mut flipped = GOLDEN.to_vec();
        flipped[index] ^= 2;
        for bytes in [&flipped, &GOLDEN[..index]] {
            fs::write(&path, bytes).unwrap();
            let error = open(&path).await.unwrap_err();
            if bytes.get(8) == Some(&3) {
                assert!(matches!(
                    error,
                    SnapshotError::UnsupportedVersion { version: 3, .. }
                ));
            } else {
                assert!(matches!(error, SnapshotError::Damaged(_)), "{error}");
            }
            assert_eq!(fs::read(&path).unwrap(), bytes);
        }
    }
}

#[tokio::test]
async fn failed_save_keeps_the_previous_file() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("data");
    fs::write(&path, GOLDEN).unwrap();
    fs::create_dir(directory.path().join("data.tmp")).unwrap();
    let (_, data) = open(&path).await.unwrap();
    add_tea(&data).await.unwrap();
    assert!(matches!(
        data.snapshot().await,
        Err(SnapshotError::Io { .. })
    ));
    assert_eq!(fs::read(&path).unwrap(), GOLDEN);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn saves_periodically() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("data");
    let builder = Replicator::builder(&super::single_node().await);
    let builder = builder
        .snapshot_file(&path)
        .snapshot_interval(Duration::from_millis(5));
    add_tea(&builder.start().await.unwrap()).await.unwrap();
    until("the update is saved", || {
        fs::read(&path).is_ok_and(|bytes| bytes.windows(3).any(|text| text == b"tea"))
    });
}
