//! Starting, signaling and awaiting sagas.

use std::time::Duration;

use akt::http::Api;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx, SagaError};
use akt::testkit::TestKit;
use akt_tests::nodes::until;
use akt_tests::support::{Wait, Warnings};
use serde_json::json;

use crate::admin::http::eventually;
use crate::http::client::{problem, reply};
use crate::http::fixtures::{Approval, Review, Server, bare, member, runtime};

#[test]
fn saga_is_started_signaled_and_awaited() {
    let server = Server::public();
    assert_eq!(reply(server.get("/Review/1/status")), "NotStarted");
    for is_new in [true, false] {
        assert_eq!(
            reply(server.post("/Review/1/start", json!({ "pages": 3 }))),
            is_new
        );
    }
    let result = server.begin("GET", "/Review/1/result", &[], "");
    let signal = |id: &str, key: &str, is_granted: bool| {
        let path = format!("/Review/{id}/signals/approval");
        server.post_with(
            &path,
            &[&format!("Idempotency-Key: {key}")],
            // Each request decodes the map in another order.
            json!({ "is_granted": is_granted, "notes": { "a": 1, "b": 2, "c": 3, "d": 4, "e": 5 } }),
        )
    };
    assert_eq!(signal("1", "a", true).status, 204);
    assert_eq!(reply(result.response()), "3");
    assert_eq!(signal("1", "a", true).status, 204);
    problem(&signal("1", "a", false), 409, "key-reused");
    assert_eq!(
        problem(&signal("1", "b", true), 422, "handler-error")["error"],
        "Ended"
    );

    let invalid = server.post("/Review/2/start", json!({ "pages": -1 }));
    assert_eq!(problem(&invalid, 400, "invalid-input")["field"], "pages");
    server.post("/Review/2/start", json!({ "pages": 1 }));
    signal("2", "a", false);
    assert_eq!(
        problem(&server.get("/Review/2/result"), 422, "handler-error")["error"],
        "denied"
    );
}

#[test]
fn result_that_does_not_exist_yet_is_pending() {
    let server = Server::single(|api| api.timeout(Duration::from_millis(50)).public());
    server.post("/Review/1/start", json!({ "pages": 1 }));
    assert_eq!(server.get("/Review/1/result").status, 202);
}

#[test]
fn missing_saga_is_not_found() {
    let server = Server::public();
    let approve = || server.post("/Review/1/signals/approval", json!({ "is_granted": true }));
    problem(&server.get("/Review/1/result"), 404, "not-found");
    problem(&approve(), 404, "not-found");
    server.post("/Review/1/start", json!({ "pages": 3 }));
    assert_eq!(approve().status, 204);
    assert_eq!(reply(server.get("/Review/1/result")), "3");
}

#[test]
fn missing_saga_is_signaled_and_awaited_if_the_api_allows_it() {
    let server = Server::single(|api| api.allow_missing_sagas().public());
    let result = server.begin("GET", "/Review/1/result", &["Akt-Timeout: 50"], "");
    assert_eq!(result.response().status, 202);
    let approved = server.post("/Review/1/signals/approval", json!({ "is_granted": true }));
    assert_eq!(approved.status, 204);
    server.post("/Review/1/start", json!({ "pages": 3 }));
    assert_eq!(reply(server.get("/Review/1/result")), "3");
}

#[message]
struct Doomed;

impl Saga for Doomed {
    const NAME: &'static str = "Doomed";
    type Output = ();
    type Error = String;

    async fn run(self, _: &mut SagaCtx) -> Result<(), String> {
        panic!("db.internal is down");
    }
}

#[test]
fn status_hides_why_a_saga_is_suspended() {
    let runtime = runtime();
    let node = runtime.wait(bare().saga::<Doomed>().start()).unwrap();
    let api = Api::new(node.system()).saga::<Doomed>().public();
    let server = Server::start(&runtime, node.system(), 0, api);
    server.post("/Doomed/1/start", json!({}));
    let status = || server.get("/Doomed/1/status").body;
    until("the saga is suspended", || status().contains("Suspended"));
    assert!(!status().contains("db.internal"));
}

#[test]
fn saga_times_out_in_virtual_time() {
    TestKit::builder().saga::<Review>().run(async |kit| {
        let saga = kit.saga::<Review>("1");
        saga.start(Review { pages: 1 }).await.unwrap();
        kit.time().jump(Duration::from_secs(86_400)).await;
        assert_eq!(
            saga.result().await,
            Err(SagaError::Failed("too late".into()))
        );
    });
}

#[message]
struct Print(String);

impl Saga for Print {
    const NAME: &'static str = "Print";
    const XXH3_KEYS: bool = true;
    type Output = ();
    type Error = String;

    async fn run(self, _: &mut SagaCtx) -> Result<(), String> {
        Ok(())
    }
}

#[test]
fn oversized_input_or_signal_is_refused_on_any_node() {
    let runtime = runtime();
    let host = member(bare().saga::<Print>(), None);
    let host = runtime.wait(host.start()).unwrap();
    let gateway = runtime.wait(member(bare(), Some(&host)).start()).unwrap();
    let text = "x".repeat(900_000);
    let signal = json!({ "is_granted": true, "notes": { &text: 1 } });
    for node in [&host, &gateway] {
        let api = Api::new(node.system()).saga::<Print>();
        let api = api
            .signal::<Print, Approval>()
            .allow_missing_sagas()
            .public();
        let server = Server::start(&runtime, node.system(), 0, api);
        eventually(|| server.get("/Print/1/status"), |it| it.status == 200);
        for (route, body) in [("start", &json!(text)), ("signals/approval", &signal)] {
            for headers in [&[][..], &["Idempotency-Key: 1"]] {
                let response =
                    server.post_with(&format!("/Print/1/{route}"), headers, body.clone());
                let refusal = problem(&response, 413, "too-large-to-store");
                assert!(refusal["detail"].as_str().unwrap().contains("limit 262144"));
            }
        }
        assert_eq!(reply(server.get("/Print/1/status")), "NotStarted");
    }
}

#[tokio::test]
async fn saga_with_xxh3_keys_is_reported_once() {
    let warnings = Warnings::capture();
    let node = bare().saga::<Print>().start().await.unwrap();
    for _ in 0..2 {
        drop(Api::new(node.system()).saga::<Print>().saga::<Review>());
    }
    assert_eq!(warnings.take().matches("XXH3_KEYS").count(), 1);
}
