//! HTTP requests and calls with idempotency keys, which have finished or which the outage has interrupted.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use akt::Node;
use akt::actor::Caller;
use akt::http::{Api, Json, Problem};
use akt::persistence::StoreErrorKind;
use akt::prelude::*;
use axum::extract::{Path, State};
use axum::routing::post;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use super::super::workload::{DEADLINE, retry};
use super::{Booking, Health, Supplier, assert_log, payee_of};

/// The booking whose checkout has finished.
const FINISHED: u32 = 20;

/// The booking whose checkout lacks its last call.
const HALF_DONE: u32 = 21;

/// The booking that has made a call for a route, which then failed.
const RELAYED: u32 = 22;

/// The booking whose password was set by a call, and then by a generated route.
const PROTECTED: u32 = 23;

const PASSWORD: &str = "correct horse battery staple";

/// The log of a booking after its checkout.
const CHECKED_OUT: [&str; 4] = ["seat", "seat", "debited", "checked out"];

/// Makes two equal calls, a transaction, and a last call after that of the supplier. Returns their replies.
async fn check_out(
    State(system): State<ActorSystem>,
    Path(key): Path<u32>,
    Json(item): Json<String>,
) -> Result<Json<Vec<u32>>, Problem> {
    let booking = system.grain::<Booking>(key);
    let payee = system.grain::<Booking>(payee_of(key));
    let mut replies = Vec::new();
    for _ in 0..2 {
        replies.push(booking.note(item.clone()).await?);
    }
    let payment = vec![
        booking.note("debited".to_owned()),
        payee.note("credited".to_owned()),
    ];
    replies.extend(system.transaction(payment).await?);

    call_supplier(&system).await?;
    replies.push(booking.note("checked out".to_owned()).await?);
    Ok(Json(replies))
}

/// The payee gets its call from another grain, so it stores a note of the attempt, and no reply.
async fn relay(
    State(system): State<ActorSystem>,
    Path(key): Path<u32>,
) -> Result<Json<()>, Problem> {
    let booking = system.grain::<Booking>(key);
    booking.relay_credit(payee_of(key)).await?;
    call_supplier(&system).await?;
    Ok(Json(()))
}

async fn call_supplier(system: &ActorSystem) -> Result<(), Problem> {
    let called = Supplier::of(system).call().await;
    called.map_err(|_| Problem::unavailable())
}

/// Sends the requests of one user. Each has its path as its idempotency key.
#[derive(Clone, Copy)]
struct User {
    server: SocketAddr,
}

impl User {
    async fn exchange(self, request: &str) -> io::Result<String> {
        let mut stream = TcpStream::connect(self.server).await?;
        stream.write_all(request.as_bytes()).await?;
        let mut response = String::new();
        stream.read_to_string(&mut response).await?;
        Ok(response)
    }

    /// Returns the status and the body of the response.
    async fn post(self, path: &str, body: &str) -> (u16, String) {
        let length = body.len();
        let request = format!(
            "POST {path} HTTP/1.0\r\nIdempotency-Key: {path}\r\nContent-Type: application/json\r\n\
             Content-Length: {length}\r\n\r\n{body}"
        );
        let response = timeout(DEADLINE, self.exchange(&request)).await;
        let response = response.expect("the server responds in time");
        let response = response.expect("the connection works");

        let (head, body) = response.split_once("\r\n\r\n").expect("the head ends");
        let status = head.split(' ').nth(1).and_then(|code| code.parse().ok());
        (status.expect("the head has a status"), body.to_owned())
    }

    async fn check_out(self, key: u32, item: &str) -> (u16, String) {
        let path = format!("/bookings/{key}/checkout");
        self.post(&path, &format!("\"{item}\"")).await
    }

    async fn relay(self) -> (u16, String) {
        self.post(&format!("/bookings/{RELAYED}/relay"), "").await
    }

    async fn set_password(self, password: &str) -> (u16, String) {
        let path = format!("/compat.Booking/{PROTECTED}/set_password");
        let body = format!(r#"{{"password":"{password}"}}"#);
        self.post(&path, &body).await
    }
}

/// Serves the API on loopback while `requests` runs.
async fn with_server(node: &Node, requests: impl AsyncFnOnce(User)) {
    let app = Api::new(node.system())
        .timeout(DEADLINE)
        .grain::<Booking>()
        .route("/bookings/{key}/checkout", post(check_out))
        .route("/bookings/{key}/relay", post(relay))
        .authorize(|_| Some(Caller::new("traveler")), |_| true);
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await;
    let listener = listener.expect("loopback has a free port");
    let server = listener.local_addr().expect("the listener has an address");
    tokio::select! {
        ended = node.serve(listener, app) => unreachable!("the server has ended: {ended:?}"),
        () = requests(User { server }) => {}
    }
}

pub(super) async fn start(node: &Node) {
    let supplier = Supplier::of(node.system());
    with_server(node, async |user| {
        supplier.set(Health::Up);
        set_passwords(node, user).await;
        complete_checkout(node, user, FINISHED).await;

        supplier.set(Health::Down);
        let checkout = user.check_out(HALF_DONE, "seat").await;
        assert_problem(&checkout, 504, "outcome-unknown");
        assert_problem(&user.relay().await, 504, "outcome-unknown");
    })
    .await;
    check_stored_logs(node).await;
}

/// Repeats each request. The supplier must be up.
pub(super) async fn finish(node: &Node) {
    check_stored_logs(node).await;
    with_server(node, async |user| {
        // The payee refuses the repeat with `KeyReused`, which the relaying handler returns as an internal error.
        assert_problem(&user.relay().await, 500, "internal");

        // A repeat with other arguments must not run.
        for key in [FINISHED, HALF_DONE] {
            assert_problem(&user.check_out(key, "cabin").await, 409, "key-reused");
        }
        assert_problem(&user.set_password("guess").await, 409, "key-reused");
        let booking = node.grain::<Booking>(PROTECTED);
        let guess = booking.set_password("guess".to_owned());
        let reused = guess.idempotency_key("password").await;
        assert!(
            matches!(&reused, Err(AskError::Store(error)) if error.kind() == StoreErrorKind::KeyReused),
            "{reused:?}"
        );

        set_passwords(node, user).await;
        complete_checkout(node, user, FINISHED).await;
        check_stored_logs(node).await;

        // The first retry makes the missing call, and the second one makes none.
        for _ in 0..2 {
            complete_checkout(node, user, HALF_DONE).await;
        }
    })
    .await;
}

/// Makes or repeats both calls that have a redacted argument.
async fn set_passwords(node: &Node, user: User) {
    let booking = node.grain::<Booking>(PROTECTED);
    let call = || booking.set_password(PASSWORD.to_owned());
    assert_eq!(retry(|| call().idempotency_key("password")).await, 1);
    assert_eq!(user.set_password(PASSWORD).await, (200, "2".to_owned()));
}

/// Makes or repeats a checkout, and checks that each of its calls has taken effect once.
async fn complete_checkout(node: &Node, user: User, key: u32) {
    // Each reply is the length of a log. The fourth is that of the payee.
    let expected = (200, "[1,2,3,1,4]".to_owned());
    assert_eq!(user.check_out(key, "seat").await, expected, "booking {key}");
    assert_log(node, key, &CHECKED_OUT).await;
    assert_log(node, payee_of(key), &["credited"]).await;
}

/// Checks the logs as the outage has left them.
async fn check_stored_logs(node: &Node) {
    let [before_outage @ .., _] = CHECKED_OUT;
    assert_log(node, HALF_DONE, &before_outage).await;
    assert_log(node, FINISHED, &CHECKED_OUT).await;
    for key in [FINISHED, HALF_DONE, RELAYED] {
        assert_log(node, payee_of(key), &["credited"]).await;
    }
    let entry = format!("password of {} bytes", PASSWORD.len());
    assert_log(node, PROTECTED, &[&entry, &entry]).await;
}

#[track_caller]
fn assert_problem((status, body): &(u16, String), expected_status: u16, kind: &str) {
    assert!(
        *status == expected_status && body.contains(&format!("urn:akt:{kind}")),
        "the response is {status} {body}, expected {expected_status} {kind}"
    );
}
