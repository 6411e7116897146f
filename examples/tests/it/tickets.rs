//! Uses the tutorial's shop over HTTP, as its customers, its staff and its payment provider do.
#![cfg(test)]
#![allow(clippy::disallowed_methods, reason = "deadlines in real time")]

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use ring::hmac;
use serde_json::{Value, json};

const STAFF: &str = "Authorization: Bearer staff-secret\r\n";
const WEBHOOK_SECRET: &str = "webhook-secret";

/// A `tickets` process. Dropping it sends `SIGKILL`.
struct Shop {
    process: Child,
    address: String,
}

#[derive(Debug, PartialEq)]
struct Response {
    status: u16,
    body: String,
}

impl Shop {
    fn start(folder: &Path) -> Self {
        let log = folder.join("log");
        let process = Command::new(env!("CARGO_BIN_EXE_tickets"))
            .current_dir(folder)
            .env("HTTP_LISTEN", "127.0.0.1:0")
            .env("RUST_LOG", "info")
            .env("STAFF_TOKEN", "staff-secret")
            .env("WEBHOOK_SECRET", WEBHOOK_SECRET)
            .stdout(File::create(&log).unwrap())
            .spawn();
        let mut shop = Self {
            process: process.unwrap(),
            address: String::new(),
        };
        shop.address = wait_for("the shop's URL in its log", || {
            let text = fs::read_to_string(&log).unwrap();
            let (_, url) = text.split_once("http://")?;
            let end = url.find(|c: char| !c.is_ascii_digit() && c != '.' && c != ':')?;
            Some(url[..end].to_owned())
        });
        shop
    }

    /// Each line of `headers` ends with CRLF.
    fn send(&self, method: &str, path: &str, headers: &str, body: &str) -> Response {
        let request = format!(
            "{method} /api/{path} HTTP/1.0\r\n{headers}Content-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        let mut stream = TcpStream::connect(&self.address).unwrap();
        stream.write_all(request.as_bytes()).unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        Response {
            status: response[9..12].parse().unwrap(),
            body: response.split_once("\r\n\r\n").unwrap().1.to_owned(),
        }
    }

    fn get(&self, path: &str, headers: &str) -> Value {
        serde_json::from_str(&self.send("GET", path, headers, "").body).unwrap()
    }

    fn submit(&self, form: &str, email: &str, password: &str) -> Response {
        let body = json!({ "email": email, "password": password });
        self.send("POST", form, "", &body.to_string())
    }

    /// Signs a user up, and returns the header with their token.
    fn customer(&self, email: &str) -> String {
        assert_eq!(self.submit("sign-up", email, "right").status, 200);
        let token = self.submit("login", email, "right").body;
        format!("Authorization: Bearer {token}\r\n")
    }

    fn order(&self, customer: &str, seat: u16, key: &str) -> Response {
        let headers = format!("{customer}Idempotency-Key: {key}\r\n");
        let ticket = json!({ "show": "hamlet", "seat": seat });
        self.send("POST", "orders", &headers, &ticket.to_string())
    }

    fn pay(&self, order: &str, secret: &str) -> u16 {
        let body = json!({ "order": order }).to_string();
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
        let signature = hex::encode(hmac::sign(&key, body.as_bytes()));
        let headers = format!("Signature: {signature}\r\n");
        self.send("POST", "webhook", &headers, &body).status
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn wait_for<T>(what: &str, mut attempt: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        if let Some(value) = attempt() {
            return value;
        }
        assert!(Instant::now() < deadline, "timed out waiting for {what}");
        std::thread::park_timeout(Duration::from_millis(20));
    }
}

fn open_shop(folder: &Path) -> Shop {
    let shop = Shop::start(folder);
    let opened = shop.send("POST", "Show/hamlet/open", STAFF, r#"{"seats": 3}"#);
    assert_eq!(opened.status, 204);
    shop
}

#[test]
fn an_order_is_placed_and_paid_once_across_a_kill() {
    let folder = tempfile::tempdir().unwrap();
    let shop = open_shop(folder.path());
    let ada = shop.customer("ada@example.com");
    let placed = shop.order(&ada, 2, "first");
    let id = &placed.body;
    let details = format!("Order/{id}/details");
    assert_eq!(shop.get(&details, &ada)["status"], "Unpaid");

    drop(shop);
    let shop = Shop::start(folder.path());
    assert_eq!(shop.order(&ada, 2, "first"), placed);
    assert_eq!(shop.order(&ada, 2, "second").status, 409);
    assert_eq!(shop.order(&ada, 1, "third").status, 200);
    assert_eq!(shop.get("Show/hamlet/free_seats", ""), json!([3]));
    wait_for("the payment page", || {
        shop.get(&details, &ada)["payment_url"].as_str().map(drop)
    });

    assert_eq!(shop.pay(id, "wrong"), 401);
    assert_eq!(shop.pay("unknown", WEBHOOK_SECRET), 404);
    assert_eq!(shop.get(&details, &ada)["status"], "Unpaid");
    assert_eq!(shop.pay(id, WEBHOOK_SECRET), 200);
    let paid = shop.get(&details, &ada);
    assert_eq!(paid["status"], "Paid");
    assert_eq!(shop.pay(id, WEBHOOK_SECRET), 200);

    let orders = shop.get("orders", &ada);
    assert_eq!(orders[0]["ticket"]["seat"], 1);
    assert_eq!(orders.as_array().unwrap()[1..], [paid]);
    wait_for("the report", || {
        (shop.get("sales", STAFF) == json!({ "hamlet": "1" })).then_some(())
    });
}

#[test]
fn users_reach_only_their_own_data_until_they_are_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let shop = open_shop(folder.path());
    let ada = shop.customer("ada@example.com");
    let bob = shop.customer("bob@example.com");
    assert_eq!(shop.submit("sign-up", "Ada@example.com", "x").status, 409);
    assert_eq!(shop.submit("login", "ada@example.com", "x").status, 401);

    let details = format!("Order/{}/details", shop.order(&ada, 1, "first").body);
    let forged = format!("{}.forged\r\n", ada.split_once('.').unwrap().0);
    for (method, path, headers, status) in [
        ("GET", details.as_str(), ada.as_str(), 200),
        ("GET", &details, &bob, 403),
        ("GET", &details, "", 403),
        ("GET", &details, &forged, 401),
        ("GET", "sales", &ada, 403),
        ("POST", "Show/hamlet/open", &ada, 403),
        ("POST", "Show/hamlet/hold", &ada, 404),
        ("DELETE", "me", "", 403),
        ("DELETE", "me", &ada, 200),
        ("GET", &details, &ada, 401),
    ] {
        let response = shop.send(method, path, headers, "");
        assert_eq!(response.status, status, "{method} {path}: {response:?}");
    }

    assert_eq!(shop.get("orders", &bob), json!([]));
    assert_eq!(shop.submit("login", "ada@example.com", "right").status, 401);
    let successor = shop.customer("ada@example.com");
    assert_eq!(shop.get("orders", &successor), json!([]));
}
