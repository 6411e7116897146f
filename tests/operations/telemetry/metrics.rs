//! The metrics of a plain actor system.

use akt::actor::MessageContext;
use akt::prelude::*;
use akt::telemetry::{Metrics, Value};
use akt_tests::support::Wait;
use akt_tests::support::*;

use crate::ALLOCATOR;
use crate::telemetry::fixtures::*;

/// The number of actors up to which a scrape counts them itself.
const METRIC_INLINE_SCAN: u64 = 20_000;

#[test]
fn every_message_is_counted_once() {
    on_every_runtime(async |system| {
        let earlier = system.spawn(Desk::default()).await.unwrap();
        earlier.work().await.unwrap();
        let metrics = Metrics::of(&system);
        let later = system.spawn(Desk::default()).await.unwrap();
        for desk in [earlier, later] {
            (0..500).for_each(|_| desk.work().tell().unwrap());
            // A blocking handler's message is deferred before it runs.
            desk.block().await.unwrap();
            let context = MessageContext::new().with("tenant", "acme");
            context.scope(async { desk.work().await }).await.unwrap();
        }
        let count = |method| number(&metrics, "akt_messages_total", &["Desk", method]);
        assert_eq!((count("work"), count("block")), (Some(1002), Some(2)));
    });
}

#[test]
fn slow_handlers_are_always_timed_and_fast_ones_are_estimated() {
    in_virtual_time(async |system| {
        let metrics = Metrics::of(&system);
        let desk = system.spawn(Desk::default()).await.unwrap();
        (0..3200).for_each(|_| desk.work().tell().unwrap());
        for _ in 0..100 {
            desk.nap(30).await.unwrap();
        }
        let name = "akt_handler_duration_seconds";
        let estimate = number(&metrics, name, &["Desk", "work"]).unwrap();
        assert!(estimate.abs_diff(3200) <= 64, "{estimate}");

        let naps = value(&metrics, name, &["Desk", "nap"]).unwrap();
        let Value::Histogram {
            buckets,
            sum,
            count,
        } = naps
        else {
            panic!("{naps:?}");
        };
        assert_eq!(count, 100);
        assert!((3.0..3.2).contains(&sum), "{sum}");
        for (bound, below) in buckets {
            assert_eq!(below, if bound < 0.03 { 0 } else { 100 }, "{bound}");
        }
        let text = metrics.prometheus();
        for line in [
            "# TYPE akt_handler_duration_seconds histogram",
            r#"akt_handler_duration_seconds_bucket{kind="Desk",method="nap",le="0.05"} 100"#,
            r#"akt_handler_duration_seconds_bucket{kind="Desk",method="nap",le="+Inf"} 100"#,
            r#"akt_handler_duration_seconds_count{kind="Desk",method="nap"} 100"#,
            "akt_actors_spawned_total 1",
        ] {
            assert!(text.lines().any(|own| own == line), "{line} in {text}");
        }
    });
}

#[test]
fn backlogs_failures_and_dead_letters_are_reported() {
    quiet_planned_panics();
    in_virtual_time(async |system| {
        let metrics = Metrics::of(&system);
        let latch = Latch::default();
        let of_desks = |name| number(&metrics, name, &["Desk"]).unwrap();
        let stuck = system.spawn(Desk(latch.clone())).await.unwrap();
        stuck.wait().tell().unwrap();
        latch.reached().await;
        let flaky = system.spawn_with(Desk::default).await.unwrap();
        assert_eq!(of_desks("akt_actor_restarts_total"), 0);
        flaky.crash().await.unwrap_err();
        flaky.work().await.unwrap();
        assert_eq!(of_desks("akt_actor_failures_total"), 1);
        assert_eq!(of_desks("akt_actor_restarts_total"), 1);

        flaky.suspend().unwrap();
        settle().await;
        (0..7).for_each(|_| stuck.work().tell().unwrap());
        (0..2).for_each(|_| flaky.work().tell().unwrap());
        assert_eq!(of_desks("akt_actors"), 2);
        assert_eq!(of_desks("akt_actors_suspended"), 1);
        assert_eq!(of_desks("akt_mailbox_messages"), 9);
        assert_eq!(of_desks("akt_mailbox_max_messages"), 7);

        flaky.reinstate().unwrap();
        flaky.drain();
        stuck.kill();
        tokio::join!(flaky.stopped(), stuck.stopped());
        assert_eq!(of_desks("akt_actor_reinstatements_total"), 1);
        assert_eq!(of_desks("akt_actors"), 0);
        let letters = |reason| number(&metrics, "akt_dead_letters_total", &[reason]);
        assert_eq!(letters("left_in_mailbox"), Some(7));
        assert_eq!(letters("expired"), Some(0));
    });
}

#[tokio::test]
async fn large_systems_are_scanned_in_the_background() {
    let system = ActorSystem::new("test").unwrap();
    let metrics = Metrics::of(&system);
    let actors = || number(&metrics, "akt_actors", &["Desk"]);
    let parent = system.spawn(Desk::default()).await.unwrap();
    assert_eq!(actors(), Some(1));
    parent.hire(METRIC_INLINE_SCAN as u32).await.unwrap();
    assert_eq!(actors(), Some(1), "a scrape reports the previous scan");
    until("scanned", || actors() == Some(METRIC_INLINE_SCAN + 1)).await;
    system.shutdown().await;
}

/// Runs in its own process, where nothing else allocates.
#[test]
fn metrics_do_not_enlarge_idle_actors() {
    const ACTORS: usize = 2000;
    if role().is_none() {
        return Process::start("measure", "", &[]).finish();
    }
    virtual_time().wait(async {
        let bytes_per_actor = async |has_metrics: bool| {
            let system = ActorSystem::new("test").unwrap();
            let _metrics = has_metrics.then(|| Metrics::of(&system));
            let before = ALLOCATOR.allocated();
            for _ in 0..ACTORS {
                let desk = system.spawn(Desk::default()).await.unwrap();
                desk.nap(1).await.unwrap();
            }
            // The actors keep running, so that the next ones cannot reuse their pooled memory.
            (ALLOCATOR.allocated() - before) / ACTORS
        };
        let off = bytes_per_actor(false).await;
        let on = bytes_per_actor(true).await;
        assert!(on <= off + 16, "{off} bytes without metrics, {on} with");
    });
}
