//! Starting, pausing, rebuilding and stopping.

use akt::node::NodeError;

use crate::projection::fixtures::*;

/// Returns a projection that logs its setup and each amount, and waits at `latch` for the amount 2.
fn logging(log: &Log, latch: &Latch) -> Projection<String, Change> {
    let setup_log = log.clone();
    let log = log.clone();
    let latch = latch.clone();
    let projection = Projection::new("p", accounts(), move |event, _| {
        let log = log.clone();
        let latch = latch.clone();
        async move {
            if amount(&event) == 2 {
                latch.wait().await;
            }
            log.add(amount(&event).to_string());
            Ok(())
        }
    });
    projection.setup(move |_| {
        setup_log.add("setup");
        async { Ok(()) }
    })
}

#[tokio::test(start_paused = true)]
async fn a_late_commit_does_not_undo_a_rebuild() {
    let log = Log::default();
    let latch = Latch::default();
    let (node, projection) = start("memory:", logging(&log, &latch)).await;
    deposit(&node, "a", [1, 2]).await;
    latch.reached().await;
    // The offset is 0 both before and after this, so only the version can reject the commit.
    projection.rebuild().await.unwrap();
    pass(secs(5)).await;
    latch.open(2);
    caught_up(&projection).await;
    assert_eq!(log.all(), ["setup", "1", "2", "setup", "1", "2"]);
}

async fn check_rebuild_from(store: impl Into<akt::persistence::StoreSource>) {
    let log = Log::default();
    let (node, projection) = start(store, logging(&log, &Latch::default())).await;
    let written = async |key: &str| {
        let events = accounts().entity_history(node.system(), &key.to_owned(), 0);
        let events: Vec<_> = events.try_collect().await.unwrap();
        events.last().unwrap().time
    };
    deposit(&node, "a", [1, 3]).await;
    deposit(&node, "b", [4]).await;
    let time = written("b").await + Duration::from_millis(1);
    pass(Duration::from_millis(5)).await;
    deposit(&node, "a", [10, 11]).await;
    deposit(&node, "c", [12]).await;
    let end = written("c").await + secs(1);

    let rebuild = async |time| {
        projection.rebuild_from(time).await.unwrap();
        caught_up(&projection).await;
        let all = log.all();
        let build = all.rsplit(|line| line == "setup").next().unwrap();
        build
            .iter()
            .map(|line| line.parse::<u64>().unwrap())
            .sum::<u64>()
    };
    assert_eq!(rebuild(time).await, 33);
    projection.pause().await.unwrap();
    assert_eq!(rebuild(std::time::UNIX_EPOCH).await, 41);
    assert_eq!(rebuild(end).await, 0);
    let status = projection.status().await.unwrap();
    assert_eq!(
        (status.state, status.is_incomplete),
        (State::Running, false)
    );
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn rebuilds_from_a_time_in_memory() {
    check_rebuild_from(MemoryStore::new()).await;
}

#[tokio::test]
async fn rebuilds_from_a_time_on_sqlite() {
    let (_folder, url) = sqlite();
    check_rebuild_from(url).await;
}

#[tokio::test(start_paused = true)]
async fn pause_waits_for_the_batch_and_survives_a_restart() {
    let store = MemoryStore::new();
    let log = Log::default();
    let latch = Latch::default();
    let (node, projection) = start(store.clone(), logging(&log, &latch)).await;
    deposit(&node, "a", [1, 2, 3]).await;
    latch.reached().await;
    let finish_late = async {
        pass(secs(5)).await;
        assert_eq!(projection.status().await.unwrap().state, State::Pausing);
        latch.open(1);
    };
    let pause = async {
        soon(projection.pause()).await.unwrap();
        assert_eq!(log.all(), ["setup", "1", "2"], "a slow batch ends early");
    };
    tokio::join!(pause, finish_late);
    node.shutdown().await;

    let (node, projection) = start(store, logging(&log, &latch)).await;
    pass(secs(5)).await;
    let paused = projection.status().await.unwrap();
    assert_eq!((paused.state, paused.lag), (State::Paused, 1));
    assert_eq!(metric(&node, "lag_events"), 1);
    projection.resume().await.unwrap();
    caught_up(&projection).await;
    assert_eq!(log.all(), ["setup", "1", "2", "3"]);
}

#[tokio::test(start_paused = true)]
async fn shutdown_commits_the_batch_or_cancels_it() {
    let store = MemoryStore::new();
    let log = Log::default();
    let latch = Latch::default();
    for (delay, expected) in [(20, vec!["setup"]), (2, vec!["setup", "2"])] {
        let (node, _) = start(store.clone(), logging(&log, &latch)).await;
        deposit(&node, "a", [2]).await;
        latch.reached().await;
        tokio::join!(node.shutdown(), async {
            pass(secs(delay)).await;
            latch.open((delay == 2).into());
        });
        assert_eq!(log.all(), expected);
        let late = logging(&log, &latch).start(node.cluster()).await;
        assert!(late.is_err());
    }
    let node = builder(store).start().await.unwrap();
    let stopped = node.projection("p").status().await.unwrap();
    assert_eq!((stopped.state, stopped.lag), (State::Stopped, 1));
}

#[tokio::test(start_paused = true)]
async fn start_at_end_and_filter_select_events() {
    let seen = Seen::default();
    let node = builder("memory:").start().await.unwrap();
    deposit(&node, "a", [1, 2]).await;
    let even = seen
        .projection()
        .filter(|event| amount(event).is_multiple_of(2));
    let projection = even.start_at_end().start(node.cluster()).await.unwrap();
    deposit(&node, "a", [3, 4]).await;
    caught_up(&projection).await;
    projection.force_rebuild().await.unwrap();
    caught_up(&projection).await;
    assert_eq!(seen.of("a"), [4, 2, 4]);
}

#[tokio::test(start_paused = true)]
async fn invalid_projections_do_not_start() {
    let (node, projection) = start("memory:", Seen::default().projection()).await;
    let named = |name| Projection::new(name, accounts(), |_, _| async { Ok(()) });
    for name in ["", "a b", "a\0", "x".repeat(129).leak()] {
        let error = named(name).start(node.cluster()).await.unwrap_err();
        assert_eq!(error, ProjectionError::InvalidName(name.into()));
        let error = node.projection(name).pause().await.unwrap_err();
        assert_eq!(error, ProjectionError::NotFound(name.into()));
    }
    let error = named("p").start(node.cluster()).await.unwrap_err();
    assert_eq!(error, ProjectionError::Duplicate("p".into()));
    let labels = Projection::new("p", Feed::states::<Label>(), |_, _| async { Ok(()) });
    let error = labels.start(node.cluster()).await.unwrap_err();
    assert!(error.to_string().contains("reads `Account`"), "{error}");
    let in_use = ProjectionError::InUse("p".into());
    assert_eq!(projection.remove().await, Err(in_use));
    assert_eq!(node.projections().list().await.unwrap().len(), 1);

    let without_sql = builder("memory:").projection(balances()).start().await;
    let Err(NodeError::Projection(ProjectionError::Store(error))) = without_sql else {
        panic!("{without_sql:?}");
    };
    assert!(error.to_string().contains("`Projection::new`"), "{error}");
    assert_eq!(error.kind(), StoreErrorKind::Config);
}
