//! Error policies, and outages of the store.

use akt::base::backoff::Backoff;

use crate::projection::fixtures::*;

#[tokio::test(start_paused = true)]
async fn a_failing_event_is_retried_and_holds_up_only_its_slice() {
    assert_ne!(entity("a").slice(), entity("b").slice());
    let seen = Seen::default();
    let is_broken = Arc::new(AtomicBool::new(true));
    let broken = is_broken.clone();
    let projection = seen.unless(move |event| amount(event) == 13 && broken.load(SeqCst));
    let (node, projection) = start("memory:", projection).await;
    deposit(&node, "a", [1, 13, 2]).await;
    pass(secs(30)).await;
    deposit(&node, "b", [3]).await;
    let stuck = status(&projection, |status| status.lag == 2).await;
    assert_eq!((stuck.state, stuck.failing_slices), (State::Retrying, 1));
    assert_eq!(last_error(&stuck), "event 2 of Account \"a\": bad luck");
    assert!(stuck.delay.unwrap() >= secs(29));
    assert_eq!((seen.of("a"), seen.of("b")), (vec![1], vec![3]));
    let metrics = ["events_total", "lag_events", "failing_slices"];
    assert_eq!(metrics.map(|name| metric(&node, name)), [2, 2, 1]);
    assert_eq!(metric(&node, "errors_total"), 9, "the delay doubles");
    assert!(metric(&node, "last_error_timestamp_seconds") > 0);

    is_broken.store(false, SeqCst);
    caught_up(&projection).await;
    assert_eq!(seen.of("a"), [1, 13, 2]);
    assert_eq!(projection.status().await.unwrap().state, State::Running);
    assert_eq!(metrics.map(|name| metric(&node, name)), [4, 0, 0]);
}

#[tokio::test(start_paused = true)]
async fn any_failure_is_skipped_once_hook_accepts_it() {
    let store = MemoryStore::new();
    let calls = Log::default();
    let letters = Log::default();
    let log = calls.clone();
    let hook_calls = calls.clone();
    let hook_letters = letters.clone();
    let projection = Projection::new("p", accounts(), move |event, _| {
        log.add(event.number.to_string());
        assert!(event.number != 1, "planned early");
        async move {
            match event.number {
                2 => panic!("planned late"),
                3 => std::future::pending().await,
                4 => Err("é".repeat(100_000).into()),
                _ => Ok(()),
            }
        }
    });
    let projection = projection
        .on_error(OnError::Skip { retries: 2 })
        .backoff(Backoff::none())
        .timeout(secs(1))
        .dead_letter(move |letter| {
            hook_calls.add("hook");
            let is_ready = hook_calls.count("hook") > 5;
            if is_ready {
                hook_letters.add(format!("{} {:.50}", letter.event.is_some(), letter.error));
            }
            async move { Ok(is_ready.then_some(()).ok_or("not yet")?) }
        });
    let (node, projection) = start(store.clone(), projection).await;
    deposit(&node, "a", 1..=5).await;
    append_raw(&store, "a", b"").await;
    append_raw(&store, "a", b"\x09").await;
    caught_up(&projection).await;
    let expected = [
        "true event 1 of Account \"a\": panicked: planned early",
        "true event 2 of Account \"a\": panicked: planned late",
        "true event 3 of Account \"a\": timed out after 1s",
        "true event 4 of Account \"a\": éé",
        "false event 7 of Account \"a\": cannot decode it",
    ];
    assert_eq!(letters.all().len(), expected.len());
    for (letter, expected) in letters.all().iter().zip(expected) {
        assert!(letter.starts_with(expected), "{letter}");
    }
    let attempts = ["1", "2", "3", "4", "5"].map(|number| calls.count(number));
    assert_eq!(attempts, [3, 3, 3, 3, 1]);
    assert_eq!(metric(&node, "skipped_total"), 5);
}

#[tokio::test(start_paused = true)]
async fn a_halt_survives_a_restart_until_an_operator_skips_the_event() {
    let seen = Seen::default();
    let store = MemoryStore::new();
    let letters = Log::default();
    let halting = || {
        let letters = letters.clone();
        let projection = seen.unless(|event| amount(event) == 13);
        let projection = projection.on_error(OnError::Halt { retries: 1 });
        projection.dead_letter(move |letter| {
            letters.add(letter.stored.number.to_string());
            async { Ok(()) }
        })
    };
    let (node, projection) = start(store.clone(), halting()).await;
    let nothing = ProjectionError::NothingToSkip("p".into());
    assert_eq!(projection.skip().await, Err(nothing));
    deposit(&node, "a", [1, 13, 2]).await;
    let halted = Err(ProjectionError::Halted(
        "event 2 of Account \"a\": bad luck".into(),
    ));
    assert_eq!(soon(projection.caught_up()).await, halted);
    node.shutdown().await;

    let (node, projection) = start(store, halting()).await;
    deposit(&node, "b", [3]).await;
    pass(secs(10)).await;
    assert_eq!((seen.of("b"), metric(&node, "halted")), (vec![], 1));
    projection.resume().await.unwrap();
    assert_eq!(soon(projection.caught_up()).await, halted);
    assert_eq!(metric(&node, "errors_total"), 2);
    projection.skip().await.unwrap();
    caught_up(&projection).await;
    assert_eq!((seen.of("a"), seen.of("b")), (vec![1, 2], vec![3]));
    assert_eq!(letters.all(), ["2"]);
}

#[tokio::test(start_paused = true)]
async fn store_outages_are_reported_and_never_halt_or_skip() {
    for fault in [Fault::Down, Fault::Full, Fault::Stalled, Fault::LostAck] {
        let seen = Seen::default();
        let store = MemoryStore::new();
        let failing = store.clone();
        let has_failed = AtomicBool::new(false);
        let projection = seen.unless(move |event| {
            if event.number == 2 && !has_failed.swap(true, SeqCst) {
                failing.inject(fault);
            }
            false
        });
        let projection = projection.on_error(OnError::Halt { retries: 0 });
        let (node, projection) = start(store.clone(), projection).await;
        deposit(&node, "a", [1, 2]).await;
        pass(secs(30)).await;
        assert!(metric(&node, "errors_total") > 0, "{fault:?}");
        store.heal();
        deposit(&node, "a", [3]).await;
        caught_up(&projection).await;
        let mut delivered = seen.of("a");
        assert_eq!(delivered.last(), Some(&3));
        delivered.sort_unstable();
        delivered.dedup();
        assert_eq!(delivered, [1, 2, 3]);
        let recovered = projection.status().await.unwrap();
        assert_eq!(recovered.state, State::Running);
        assert!(recovered.last_error.is_some(), "{fault:?}");
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn no_event_is_handled_until_the_setup_succeeds() {
    let seen = Seen::default();
    let attempts = AtomicU64::new(0);
    let projection = seen.projection().setup(move |_| {
        let is_ready = attempts.fetch_add(1, SeqCst) >= 5;
        async move { Ok(is_ready.then_some(()).ok_or("no index")?) }
    });
    let (node, projection) = start("memory:", projection).await;
    deposit(&node, "a", [1]).await;
    let failed = status(&projection, |status| status.last_error.is_some()).await;
    assert_eq!(last_error(&failed), "setup failed: no index");
    assert_eq!((failed.state, seen.of("a")), (State::Starting, vec![]));
    caught_up(&projection).await;
    assert_eq!(seen.of("a"), [1]);
}

#[tokio::test(start_paused = true)]
async fn no_progress_is_reported() {
    let latch = Latch::default();
    let blocking = latch.clone();
    let projection = Projection::new("p", accounts(), move |_, _| {
        let latch = blocking.clone();
        async move {
            latch.wait().await;
            Ok(())
        }
    });
    let (node, projection) = start("memory:", projection.timeout(secs(600))).await;
    let check = async |state: State, stalled_slices: u64| {
        assert_eq!(projection.status().await.unwrap().state, state);
        assert_eq!(metric(&node, "stalled_slices"), stalled_slices);
    };
    // Neither idle time nor the age of the next event counts.
    pass(secs(100)).await;
    deposit(&node, "a", [1, 2, 3]).await;
    for _ in 0..2 {
        pass(secs(50)).await;
        check(State::Running, 0).await;
        latch.open(1);
    }
    pass(secs(70)).await;
    check(State::Stalled, 1).await;
    latch.open(1);
    caught_up(&projection).await;
    check(State::Running, 0).await;
}
