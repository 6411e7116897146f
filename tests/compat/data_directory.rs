//! Starts a node on the control logs and on the snapshots of replicated data that 0.1.5 and 0.2.0 wrote with
//! `.ci/fixtures/compat/files.rs`.

use std::fs;
use std::path::Path;
use std::time::UNIX_EPOCH;

use akt::Node;
use akt::crdt::Consistency::Local;
use akt::crdt::{
    CrdtError, Flag, GCounter, GSet, Key, LWWRegister, MVRegister, ORMap, ORSet, PNCounter,
    Replicator,
};
use akt::node::NodeBuilder;

use super::beacons;
use super::samples::ALL_DUE;

fn unpack(compressed: &[u8], path: &Path) {
    fs::write(path, zstd::decode_all(compressed).unwrap()).unwrap();
}

/// The clock is fixed, because a replica prunes old data.
fn builder() -> NodeBuilder {
    Node::builder("compat")
        .read_env(false)
        .handle_signals(false)
        .system(|system| system.wall_clock_from(UNIX_EPOCH + ALL_DUE))
}

async fn check_control_log(sample: &[u8]) {
    let folder = tempfile::tempdir().unwrap();
    let log = folder.path().join("cluster.redb");
    unpack(sample, &log);

    let builder = beacons::with_beacons(builder()).data_dir(folder.path());
    let node = builder.start().await.unwrap();
    beacons::check_restored(&node).await.unwrap();
    node.shutdown().await;
}

#[tokio::test]
async fn names_schedules_and_kept_grains_are_restored() {
    check_control_log(include_bytes!("cluster-5cc8cb89.redb.zst")).await;
    check_control_log(include_bytes!("cluster-481ba7cf.redb.zst")).await;
}

/// Checks each stored key, and adds one to the visits.
async fn check_replica(data: &Replicator, visits: u64) -> Result<(), CrdtError> {
    let cart = Key::<ORMap<String, PNCounter>>::new("cart");
    let expected = [("tea".to_owned(), 4)].into();
    assert_eq!(data.get(&cart, Local).await?, expected);
    let seen = Key::<GSet<u64>>::new("seen");
    assert_eq!(data.get(&seen, Local).await?, [7].into());
    let online = Key::<ORSet<u64>>::new("online");
    assert_eq!(data.get(&online, Local).await?, [2].into());
    let latest = Key::<LWWRegister<String>>::new("latest");
    assert_eq!(data.get(&latest, Local).await?.as_deref(), Some("tea"));
    let drafts = Key::<MVRegister<String>>::new("drafts");
    assert_eq!(data.get(&drafts, Local).await?, ["milk"]);
    assert!(data.get(&Key::<Flag>::new("open"), Local).await?);
    let deleted = data.get(&Key::<Flag>::new("deleted"), Local).await;
    assert_eq!(deleted, Err(CrdtError::Deleted));

    let counter = Key::<GCounter>::new("visits");
    assert_eq!(data.get(&counter, Local).await?, visits);
    data.update(&counter, Local, |counter| counter.increment(1))
        .await
}

async fn check_snapshot(sample: &[u8]) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("replica.crdt");
    unpack(sample, &path);

    // The second node reads the snapshot as the first one has saved it.
    for visits in [3, 4] {
        let path = path.clone();
        let builder = builder().replicator(|data| data.snapshot_file(path));
        let node = builder.start().await.unwrap();
        let data = node.replicator().unwrap();
        check_replica(&data, visits).await.unwrap();
        node.shutdown().await;
    }
}

#[tokio::test]
async fn replicated_data_is_restored() {
    check_snapshot(include_bytes!("replica-5cc8cb89.crdt.zst")).await;
    check_snapshot(include_bytes!("replica-481ba7cf.crdt.zst")).await;
}
