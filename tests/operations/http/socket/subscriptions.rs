//! Views, broadcasts and streams, and readers that are slow or gone.

use std::sync::atomic::Ordering;
use std::time::Duration;

use akt_tests::support::eventually;
use serde_json::json;

use super::fixtures::{Board, Site, assert_error, subscribe, with};

#[tokio::test(start_paused = true)]
async fn equal_views_share_a_read_and_outlive_a_handler_error() {
    let site = Site::start().await;
    let mut pages = [site.open("ada").await, site.open("ada").await];
    for page in &mut pages {
        page.follow(subscribe(1, "Board a latest", json!({}))).await;
        let first = page.receive().await;
        assert_eq!(first["type"], "item");
        assert_eq!(first["problem"]["error"], "empty");
        page.idle(2).await;
    }
    site.shared().produced.store(0, Ordering::SeqCst);
    site.note("one").await;
    for page in &mut pages {
        assert_eq!(
            page.receive().await,
            json!({ "type": "item", "id": 1, "value": "one" })
        );
    }
    assert_eq!(site.shared().produced.load(Ordering::SeqCst), 1);

    let [mut first, mut second] = pages;
    first.send(json!({ "type": "cancel", "id": 1 })).await;
    first.idle(1).await;
    site.note("two").await;
    assert_eq!(second.receive().await["value"], "two");
    first.idle(1).await;
    drop(second);
    eventually("the view to close", async || site.audience().await == 0).await;
}

#[tokio::test(start_paused = true)]
async fn views_of_other_callers_or_arguments_are_separate() {
    let site = Site::start().await;
    let mut pages = Vec::new();
    for (word, user) in [("hi", "ada"), ("hi", "bob"), ("bye", "ada")] {
        let mut page = site.open(user).await;
        page.follow(subscribe(1, "Board a greeting", json!({ "word": word })))
            .await;
        assert_eq!(page.receive().await["value"], format!("{word} {user}"));
        pages.push(page);
    }
    assert_eq!(site.audience().await, 2);
}

#[tokio::test(start_paused = true)]
async fn streams_resume_and_end() {
    let site = Site::start().await;
    let mut page = site.open("ada").await;
    let squares = |until: u8| subscribe(1, "Probe 1/a squares", json!({ "until": until }));
    page.follow(with(squares(3), "last_event_id", "2")).await;
    assert_eq!(
        page.receive().await,
        json!({ "type": "item", "id": 1, "event_id": "3", "value": 9 })
    );
    assert_eq!(page.receive().await, json!({ "type": "end", "id": 1 }));
    assert_error(&page.ask(squares(0)).await, "handler-error");

    page.follow(subscribe(1, "Probe 1/a broken", json!({})))
        .await;
    assert_eq!(page.receive().await["value"], "first");
    assert_error(&page.receive().await, "interrupted");

    site.note("one").await;
    site.note("two").await;
    let events = subscribe(2, "Board a events", json!({}));
    page.follow(with(events, "last_event_id", "1")).await;
    assert_eq!(page.receive().await["value"], "two");
    site.note("three").await;
    assert_eq!(page.receive().await["event_id"], "3");
}

#[tokio::test(start_paused = true)]
async fn slow_readers_skip_values_and_delay_nobody() {
    let site = Site::start().await;
    let shouts = subscribe(1, "Board a broadcasts/shout", json!({}));
    let mut fast = site.open("ada").await;
    fast.follow(shouts.clone()).await;
    let mut listener = site.open("ada").await;
    listener.follow(shouts).await;
    let mut viewer = site.open("ada").await;
    viewer
        .follow(subscribe(1, "Board a latest", json!({})))
        .await;

    // The fragments of these messages end inside a character.
    let text = |number: u32| format!("{}{number}", "é".repeat(25_000));
    for number in 1..=30 {
        site.note(&text(number)).await;
        assert_eq!(fast.receive().await["value"], text(number));
    }
    fast.idle(1).await;

    let mut earlier = 0;
    while viewer.receive().await["value"] != text(30) {
        earlier += 1;
    }
    assert!(earlier <= 2, "{earlier}");
    let gap = json!({ "type": "gap", "id": 1 });
    while listener.receive().await != gap {}
}

#[tokio::test(start_paused = true)]
async fn stalled_reader_holds_back_a_stream_and_is_dropped() {
    let site = Site::start().await;
    let shared = site.shared();
    let mut page = site.open("ada").await;
    page.follow(subscribe(1, "Probe 1/a flood", json!({})))
        .await;
    // The producer opens the gate when its stream is closed.
    let closed = tokio::time::timeout(Duration::from_secs(70), shared.gate.acquire()).await;
    assert!(closed.is_ok());
    assert!(shared.produced.load(Ordering::SeqCst) < 16);
}

#[tokio::test(start_paused = true)]
async fn client_that_ignores_pings_is_dropped() {
    let site = Site::start().await;
    let mut alive = site.open("ada").await;
    let mut gone = site.open("bob").await;
    for page in [&mut alive, &mut gone] {
        page.follow(subscribe(1, "Board a broadcasts/shout", json!({})))
            .await;
    }
    alive.idle(40).await;
    assert_eq!(site.audience().await, 2);
    alive.idle(10).await;
    assert_eq!(site.audience().await, 1);
}

#[tokio::test(start_paused = true)]
async fn joining_a_view_reads_it_again() {
    let site = Site::start().await;
    let mut page = site.open("ada").await;
    for id in 1..=2 {
        site.shared().produced.store(0, Ordering::SeqCst);
        page.follow(subscribe(id, "Board a latest", json!({})))
            .await;
        assert_eq!(page.receive().await["id"], id);
        assert!(site.shared().produced.load(Ordering::SeqCst) > 0);
        page.idle(2).await;
    }
}

#[tokio::test(start_paused = true)]
async fn unsent_results_of_views_count_toward_the_budget() {
    let site = Site::with(|api| api.memory_limit(350_000).public()).await;
    let latest = |id| subscribe(id, "Board a latest", json!({}));
    let mut blocked = site.open("ada").await;
    blocked.follow(latest(1)).await;
    let mut also_blocked = site.open("eve").await;
    also_blocked.follow(latest(1)).await;
    let mut other = site.open("bob").await;
    // A result counts as at most half of the limit, so the two that are being written just fit.
    for letter in ["a", "b"] {
        site.note(&letter.repeat(200_000)).await;
        let silence = tokio::time::timeout(Duration::from_millis(200), other.receive());
        assert!(silence.await.is_err());
    }
    assert_error(&other.ask(latest(2)).await, "overloaded");
}

#[tokio::test(start_paused = true)]
async fn stateless_worker_can_stream() {
    let site = Site::start().await;
    let mut page = site.open("ada").await;
    page.follow(subscribe(1, "Worker a tokens", json!({})))
        .await;
    assert_eq!(page.receive().await["value"], 0);
}

#[tokio::test(start_paused = true)]
async fn refusal_stops_a_stream_while_its_grain_is_busy() {
    let site = Site::start().await;
    let mut page = site.open("ada").await;
    page.follow(subscribe(1, "Board a gated", json!({}))).await;
    let board = site.node.grain::<Board>("a".to_owned());
    let stall = async {
        assert!(board.stall().await.unwrap());
    };
    let release = async {
        for _ in 0..2 {
            page.idle(1).await;
            site.shared().gate.add_permits(1);
        }
    };
    tokio::join!(site.note("ada"), stall, release);
    assert_error(&page.receive().await, "forbidden");
}

#[tokio::test(start_paused = true)]
async fn purge_ends_a_view() {
    let site = Site::start().await;
    site.note("one").await;
    let mut page = site.open("ada").await;
    page.follow(subscribe(1, "Board a latest", json!({}))).await;
    assert_eq!(page.receive().await["value"], "one");
    let boards = site.node.stored::<super::fixtures::Board>();
    let board = boards.entity(&"a".to_owned()).unwrap();
    board.purge().await.unwrap();
    let ended = page.receive().await;
    assert_eq!(ended["type"], "error");
    assert_eq!(ended["problem"]["status"], 404);
}
