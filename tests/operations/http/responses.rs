//! The statuses of handler errors, and the responses of hand-written routes.

use akt::actor::{AskFault, SendFault};
use akt::grain::TransactionError;
use akt::grain::index::IndexError;
use akt::http::{Api, Json, Problem};
use akt::prelude::*;
use akt::saga::SagaError;
use akt_tests::support::Wait;
use axum::extract::{Path, State};
use axum::response::IntoResponse;
use axum::routing::post;
use serde_json::json;

use crate::http::client::{problem, reply};
use crate::http::fixtures::{Server, bare, runtime};

#[message]
#[derive(Debug)]
pub enum Denial {
    #[message(status = 404)]
    #[rename_from = "Absent"]
    Missing,
    #[message(status = 402)]
    Unpaid {
        cents: u64,
    },
    Closed,
}

#[grain(key = u64, name = "Turnstile", durable)]
#[derive(Default)]
pub struct Turnstile;

#[handlers]
impl Turnstile {
    #[handler(http)]
    pub fn enter(&self, ticket: u64) -> Result<u64, Denial> {
        match ticket {
            0 => Err(Denial::Missing),
            1 => Err(Denial::Unpaid { cents: 5 }),
            2 => Err(Denial::Closed),
            _ => Ok(ticket),
        }
    }
}

async fn ask(
    State(system): State<ActorSystem>,
    Path(ticket): Path<u64>,
) -> Result<Json<u64>, Problem> {
    let turnstile = system.grain::<Turnstile>(1);
    Ok(Json(turnstile.enter(ticket).await?))
}

async fn transact(
    State(system): State<ActorSystem>,
    Path(ticket): Path<u64>,
) -> Result<Json<u64>, Problem> {
    let first = system.grain::<Turnstile>(1);
    let second = system.grain::<Turnstile>(2);
    let transaction = system.transaction((first.enter(9), second.enter(ticket)));
    Ok(Json(transaction.await?.1))
}

fn start() -> Server {
    let runtime = runtime();
    let node = runtime.wait(bare().grain::<Turnstile>().start()).unwrap();
    let routes = Api::new(node.system())
        .grain::<Turnstile>()
        .public::<ActorSystem>()
        .route("/ask/{ticket}", post(ask))
        .route("/transact/{ticket}", post(transact))
        .with_state(node.system().clone());
    Server::start(&runtime, node.system(), 0, routes)
}

#[test]
fn variant_chooses_the_status() {
    let server = start();
    let enter = |ticket: u8| {
        let key = format!("Idempotency-Key: {ticket}");
        server.post_with("/Turnstile/1/enter", &[&key], json!({ "ticket": ticket }))
    };
    // The second round gets the stored replies.
    for _ in 0..2 {
        assert_eq!(problem(&enter(0), 404, "handler-error")["error"], "Missing");
        let unpaid = problem(&enter(1), 402, "handler-error");
        assert_eq!(unpaid["error"], json!({ "Unpaid": { "cents": "5" } }));
        problem(&enter(2), 422, "handler-error");
    }

    let document = reply(server.get("/openapi.json"));
    let responses = &document["paths"]["/Turnstile/{key}/enter"]["post"]["responses"];
    let required = |status: &str| {
        let content = &responses[status]["content"]["application/problem+json"];
        content["schema"]["allOf"][1]["required"].clone()
    };
    assert_eq!(required("402"), json!(["error"]));
    assert_eq!(required("422"), json!(["error"]));
    assert_eq!(required("404"), json!([]), "akt's own 404 has no error");
}

#[test]
fn hand_written_routes_respond_like_generated_ones() {
    let server = start();
    for ticket in 0..4 {
        let generated = server.post("/Turnstile/1/enter", json!({ "ticket": ticket }));
        for route in ["ask", "transact"] {
            let own = server.post(&format!("/{route}/{ticket}"), json!({}));
            assert_eq!(own.status, generated.status, "{own:?}");
            assert_eq!(own.body, generated.body);
            assert!(own.head.contains("cache-control: no-store"), "{own:?}");
        }
    }
    assert_eq!(Json(()).into_response().status(), 204);
    let reference = server.system.grain::<Turnstile>(1);
    assert_eq!(Json(reference).into_response().status(), 500);
}

#[test]
fn status_tells_whether_a_retry_is_safe() {
    type Failed = TransactionError<Denial>;
    let aborted = |fault| Problem::from(Failed::Aborted { index: None, fault });
    let cases = [
        (aborted(AskFault::Timeout), 503),
        (aborted(AskFault::Panicked), 500),
        (aborted(SendFault::Unauthorized.into()), 403),
        (Failed::OutcomeUnknown(AskFault::Timeout).into(), 504),
        (Failed::KeyReused.into(), 409),
        (IndexError::Ask(AskFault::Timeout).into(), 503),
        (IndexError::Unauthorized.into(), 403),
        (SagaError::Failed(Denial::Missing).into(), 404),
        (SendFault::MailboxFull.into(), 503),
        (Problem::unauthenticated(), 401),
    ];
    for (problem, status) in cases {
        assert_eq!(problem.status().as_u16(), status, "{problem:?}");
    }
}
