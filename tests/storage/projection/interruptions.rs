//! Rebuilds whose caller fails between two writes.

use std::collections::BTreeSet;
use std::time::SystemTime;

use crate::projection::fixtures::*;

const WRITE: Duration = Duration::from_millis(10);

/// More than a rebuild needs.
const WRITES: u32 = 12;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Interruption {
    Canceled,
    StoreFails,
    NodeRestarts,
}

/// Returns a projection whose setup, root and part all write to `log`.
fn logging(log: &Log) -> Projection<String, Change> {
    let [root, part, setup] = [(); 3].map(|()| log.clone());
    Projection::new("p", accounts(), move |event, _| {
        root.add(format!("root {}", amount(&event)));
        async { Ok(()) }
    })
    .and("part", accounts(), move |event, _| {
        part.add(format!("part {}", amount(&event)));
        async { Ok(()) }
    })
    .setup(move |_| {
        setup.add("setup");
        async { Ok(()) }
    })
}

/// Deposits 1 and 2, and returns a time between them.
async fn deposit_twice(node: &Node) -> SystemTime {
    deposit(node, "a", [1]).await;
    let history = accounts().history(node.system(), Offset::START);
    let written: Vec<_> = history.try_collect().await.unwrap();
    pass(secs(2)).await;
    deposit(node, "a", [2]).await;
    written[0].time + secs(1)
}

/// Interrupts `command` after `delay`, and resumes the projection. Returns what that has added to the log.
async fn interrupt(
    command: &impl AsyncFn(&ProjectionHandle, SystemTime) -> Result<(), ProjectionError>,
    interruption: Interruption,
    delay: Duration,
) -> BTreeSet<String> {
    let store = MemoryStore::new();
    let log = Log::default();
    let (mut node, mut projection) = start(store.clone(), logging(&log)).await;
    let time = deposit_twice(&node).await;
    caught_up(&projection).await;
    let earlier = log.all().len();

    store.inject(Fault::SlowCommits(WRITE));
    let mut call = Box::pin(command(&projection, time));
    let is_unfinished = tokio::time::timeout(delay, &mut call).await.is_err();
    if is_unfinished && interruption == Interruption::StoreFails {
        store.inject(Fault::Down);
        let _ = call.as_mut().await;
    }
    drop(call);
    store.heal();
    if interruption == Interruption::NodeRestarts {
        node.shutdown().await;
        (node, projection) = start(store, logging(&log)).await;
    }

    projection.resume().await.unwrap();
    caught_up(&projection).await;
    node.shutdown().await;
    log.all().into_iter().skip(earlier).collect()
}

async fn check_all_or_nothing(
    command: impl AsyncFn(&ProjectionHandle, SystemTime) -> Result<(), ProjectionError>,
    rebuilt: &[&str],
) {
    use Interruption::{Canceled, NodeRestarts, StoreFails};
    for interruption in [Canceled, StoreFails, NodeRestarts] {
        for writes in 0..=WRITES {
            let added = interrupt(&command, interruption, WRITE * writes + WRITE / 2).await;
            let is_unchanged = added.is_empty() && writes < WRITES;
            assert!(
                is_unchanged || added.iter().eq(rebuilt),
                "{interruption:?} after {writes} writes: {added:?}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn interrupted_rebuild_from_a_time_handles_no_earlier_event() {
    check_all_or_nothing(
        async |projection, time| projection.rebuild_from(time).await,
        &["part 2", "root 2", "setup"],
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn interrupted_rebuild_covers_all_parts_or_none() {
    check_all_or_nothing(
        async |projection, _| projection.rebuild().await,
        &["part 1", "part 2", "root 1", "root 2", "setup"],
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn start_time_applies_only_to_the_stored_events_of_its_build() {
    let log = Log::default();
    let (node, projection) = start("memory:", logging(&log)).await;
    let time = deposit_twice(&node).await;
    let last_build = async || {
        caught_up(&projection).await;
        let all = log.all();
        let mut build = all.rsplit(|line| line == "setup").next().unwrap().to_vec();
        build.sort();
        build
    };

    projection.rebuild_from(time + secs(3600)).await.unwrap();
    deposit(&node, "a", [3]).await;
    assert_eq!(last_build().await, ["part 3", "root 3"]);

    projection.rebuild_from(time).await.unwrap();
    projection.rebuild().await.unwrap();
    let all = ["part 1", "part 2", "part 3", "root 1", "root 2", "root 3"];
    assert_eq!(last_build().await, all);
}
