//! An HTTP service over durable grains. Balances survive `kill -9`.
//!
//! ```sh
//! cargo run --bin bank --features bank
//! curl -X POST localhost:3000/a/deposit/100 -H 'Idempotency-Key: 1'
//! curl -X POST localhost:3000/a/transfer/b/30 -H 'Idempotency-Key: 2'
//! curl localhost:3000/b
//! ```
//!
//! Those routes are written by hand. The ones under `/api` are generated from the handlers:
//!
//! ```sh
//! curl localhost:3000/api/bank.Account/a/deposit --json '{"amount": 100}' -H 'Idempotency-Key: 3'
//! curl -N localhost:3000/api/bank.Account/a/events
//! curl localhost:3000/api/openapi.json
//! ```
//!
//! The first argument sets the HTTP address. `AKT_STORE` selects a store other than
//! `akt-data/bank.db`, `AKT_ADMIN_LISTEN` starts the admin server, and the other `AKT_*` variables
//! form a cluster. In Kubernetes, `BANK_POD_SELECTOR` finds the other pods; see `deploy/kubernetes`.
#![allow(clippy::print_stdout, unreachable_pub, reason = "an example")]

use akt::Node;
use akt::actor::{SendFault, StoreErrorKind};
use akt::http::Api;
use akt::integration::kubernetes::Kubernetes;
use akt::prelude::*;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};

#[message]
enum Event {
    Deposited(u32),
    Sent { to: String, amount: u32 },
}

#[grain(key = String, name = "bank.Account", durable(events = Event))]
#[derive(Default)]
struct Account {
    balance: u64,
}

#[handlers]
impl Account {
    /// Returns the balance.
    #[handler(http(get))]
    pub fn balance(&self) -> u64 {
        self.balance
    }

    /// Adds to the balance, and returns the new one.
    #[handler(http)]
    pub fn deposit(&self, amount: u32, ctx: &mut Ctx<Self>) -> u64 {
        ctx.emit(Event::Deposited(amount));
        self.balance + u64::from(amount)
    }

    /// Moves money to another account, and returns what is left.
    #[handler(http)]
    pub fn transfer(&self, to: String, amount: u32, ctx: &mut Ctx<Self>) -> Result<u64, String> {
        let left = self
            .balance
            .checked_sub(amount.into())
            .ok_or("insufficient funds")?;
        // The deposit and the event are committed together, so a crash loses no money.
        ctx.send_durable(ctx.grain::<Self>(to.clone()).deposit(amount));
        ctx.emit(Event::Sent { to, amount });
        Ok(left)
    }

    #[on(event)]
    fn apply(&mut self, event: Event) {
        match event {
            Event::Deposited(amount) => self.balance += u64::from(amount),
            Event::Sent { amount, .. } => self.balance -= u64::from(amount),
        }
    }
}

type Response = (StatusCode, String);

fn respond(result: Result<u64, AskError<impl std::fmt::Display>>) -> Response {
    let error = match result {
        Ok(balance) => return (StatusCode::OK, format!("{balance}\n")),
        Err(error) => error,
    };
    let status = match &error {
        // The client may repeat the request with the same key.
        error if error.is_transient() => StatusCode::SERVICE_UNAVAILABLE,
        AskError::Handler(_) | AskError::NotSent(SendFault::GrainKey(_)) => StatusCode::BAD_REQUEST,
        // The idempotency key is missing or too long.
        AskError::Store(error) if error.kind() == StoreErrorKind::Rejected => {
            StatusCode::BAD_REQUEST
        }
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    };
    (status, format!("{error}\n"))
}

fn key(headers: &HeaderMap) -> &[u8] {
    headers.get("idempotency-key").map_or(&[], AsRef::as_ref)
}

async fn balance(node: State<Node>, Path(id): Path<String>) -> Response {
    respond(node.grain::<Account>(id).balance().await)
}

async fn deposit(node: State<Node>, path: Path<(String, u32)>, headers: HeaderMap) -> Response {
    let (id, amount) = path.0;
    let account = node.grain::<Account>(id);
    respond(account.deposit(amount).idempotency_key(key(&headers)).await)
}

async fn transfer(
    node: State<Node>,
    Path((id, to, amount)): Path<(String, String, u32)>,
    headers: HeaderMap,
) -> Response {
    let account = node.grain::<Account>(id);
    let key = key(&headers);
    respond(account.transfer(to, amount).idempotency_key(key).await)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    tracing_subscriber::fmt()
        .with_writer(std::io::stderr)
        .init();
    let mut node = Node::builder("bank").grain::<Account>();
    if let Ok(selector) = std::env::var("BANK_POD_SELECTOR") {
        node = node.discovery(Kubernetes::new(selector).port_name("akt"));
    }
    let node = node.start().await?;
    // Anyone may call this example. A real service uses `authorize` instead of `public`.
    let api = Api::new(node.system())
        .grain::<Account>()
        .events::<Account>();
    let app = axum::Router::new()
        .route("/{id}", get(balance))
        .route("/{id}/deposit/{amount}", post(deposit))
        .route("/{id}/transfer/{to}/{amount}", post(transfer))
        .nest("/api", api.public())
        .with_state(node.clone());
    let address = std::env::args().nth(1).unwrap_or("127.0.0.1:3000".into());
    let listener = tokio::net::TcpListener::bind(address).await?;
    println!("listening on {}", listener.local_addr()?);
    // On SIGTERM, this finishes the requests in progress before the node leaves its cluster.
    node.serve(listener, app).await?;
    Ok(())
}

/// Fails when the calls or the stored events change, so that the change gets a review.
#[test]
fn schema_is_unchanged() {
    let lock = akt::schema::SchemaLock::new().actor::<Account>();
    lock.message::<Event>()
        .check("durable/bank.contracts.txt")
        .unwrap();
}
