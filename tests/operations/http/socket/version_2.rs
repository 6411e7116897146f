//! Acknowledgments, patches, staleness, and replies that wait for views.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use akt_tests::support::{pass, soon, task};
use axum::http::request::Parts;
use futures_util::StreamExt;
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;

use super::fixtures::{Board, Page, Site, assert_error, call, hello, subscribe};
use crate::http::fixtures::authenticate;

async fn open(site: &Site) -> Page {
    let mut page = site.upgrade(&[]).await.unwrap();
    let mut hello = hello("ada");
    hello["protocol"] = 2.into();
    assert_eq!(page.ask(hello).await["type"], "ready");
    page
}

/// Joins the parts of the next message.
async fn receive_text(page: &mut Page) -> String {
    let mut bytes = Vec::new();
    loop {
        match soon(page.0.next()).await.unwrap().unwrap() {
            Message::Binary(part) => bytes.extend(part),
            Message::Text(last) => return String::from_utf8(bytes).unwrap() + last.as_str(),
            _ => {}
        }
    }
}

async fn acknowledge(page: &mut Page, bytes: usize) {
    page.send(json!({ "type": "ack", "bytes": bytes })).await;
}

/// In the file, `>` marks the client's messages, `<` the server's, and `!` an event.
#[tokio::test(start_paused = true)]
async fn messages_match_the_golden_file() {
    let is_valid = Arc::new(AtomicBool::new(true));
    let flag = Arc::clone(&is_valid);
    let look_up =
        move |request: &Parts| authenticate(request).filter(|_| flag.load(Ordering::SeqCst));
    let age = Duration::from_secs(5);
    let site = Site::with(|api| api.reauthenticate_after(age).authorize(look_up, |_| true)).await;
    let mut page = site.upgrade(&[]).await.unwrap();
    for line in include_str!("../../../compat/socket-2.txt").lines() {
        match line.split_once(' ').unwrap() {
            (">", message) => page.send(message).await,
            ("<", message) => assert_eq!(receive_text(&mut page).await, message),
            ("!", "the grain stalls") => {
                let board = site.node.grain::<Board>("a".to_owned());
                drop(task(async move { board.stall().await }));
                page.idle(1).await;
            }
            ("!", "the grain continues") => site.shared().gate.add_permits(2),
            ("!", "the session expires") => is_valid.store(false, Ordering::SeqCst),
            _ => panic!("{line}"),
        }
    }
    assert_eq!(page.receive().await["close"], 4401);
}

#[tokio::test(start_paused = true)]
async fn edit_of_one_card_costs_a_fraction_of_the_result() {
    fn card(id: u32) -> Value {
        json!({ "id": id, "title": format!("The title of card {id}"), "column": "open", "labels": ["bug"] })
    }

    let site = Site::start().await;
    let mut cards: Vec<_> = (0..500).map(card).collect();
    site.note(&json!(cards).to_string()).await;
    let mut old = site.open("ada").await;
    let mut new = open(&site).await;
    for page in [&mut old, &mut new] {
        page.follow(subscribe(1, "Board a document", json!({})))
            .await;
        receive_text(page).await;
    }
    for edit in ["change", "insert", "remove", "move", "scroll"] {
        match edit {
            "change" => cards[250]["column"] = "done".into(),
            "insert" => cards.insert(3, card(500)),
            "remove" => drop(cards.remove(7)),
            "move" => cards[10..400].rotate_left(1),
            _ => cards = [&cards[1..], &[card(501)]].concat(),
        }
        site.note(&json!(cards).to_string()).await;
        let whole = receive_text(&mut old).await.len();
        let patch = receive_text(&mut new).await.len();
        println!("{edit}: {patch} of {whole} bytes");
        assert!(patch * 100 <= whole, "{edit}");
    }
}

#[tokio::test(start_paused = true)]
async fn congested_socket_skips_results_and_still_replies() {
    let site = Site::start().await;
    site.note(&"é".repeat(40_000)).await;
    let mut page = open(&site).await;
    page.follow(subscribe(1, "Board a latest", json!({}))).await;
    let bytes = receive_text(&mut page).await.len();
    for text in ["one", "two", "three"] {
        site.note(text).await;
        pass(Duration::from_secs(1)).await;
    }
    page.send(call(2, "Board a note", json!({ "text": "four" })))
        .await;
    for expected in ["stale", "result"] {
        assert_eq!(page.receive().await["type"], expected);
    }
    acknowledge(&mut page, bytes).await;
    assert_eq!(page.receive().await["value"], "four");
    assert_eq!(page.receive().await["type"], "current");
}

#[tokio::test(start_paused = true)]
async fn congested_socket_is_dropped_if_its_memory_is_needed() {
    let site = Site::with(|api| api.memory_limit(350_000).public()).await;
    let mut page = open(&site).await;
    for id in 0..4 {
        page.follow(subscribe(id, &format!("Board {id} latest"), json!({})))
            .await;
        page.receive().await;
    }
    for id in 0..4 {
        let board = site.node.grain::<Board>(id.to_string());
        board.note("a".repeat(150_000)).await.unwrap();
    }
    soon(async { while let Some(Ok(_)) = page.0.next().await {} }).await;
}

#[tokio::test(start_paused = true)]
async fn excess_subscription_is_not_to_be_retried() {
    let site = Site::start().await;
    let mut page = open(&site).await;
    let shouts = |id| subscribe(id, "Board a broadcasts/shout", json!(" ".repeat(60_000)));
    for id in 0..4 {
        page.follow(shouts(id)).await;
    }
    assert_error(&page.ask(shouts(4)).await, "too-large");
}

#[tokio::test(start_paused = true)]
async fn view_is_stale_while_acknowledgments_are_late() {
    let site = Site::start().await;
    site.note(&"a".repeat(20_000)).await;
    let mut page = open(&site).await;
    page.follow(subscribe(1, "Board a latest", json!({}))).await;
    let bytes = receive_text(&mut page).await.len();
    pass(Duration::from_secs(3)).await;
    site.note("late").await;
    assert_eq!(page.receive().await["value"], "late");
    assert_eq!(page.receive().await["type"], "stale");
    acknowledge(&mut page, bytes).await;
    assert_eq!(page.receive().await["type"], "current");
}
