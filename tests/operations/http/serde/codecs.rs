//! A codec never drops a field silently, whichever path the value takes.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};

use akt::http::{Api, Json};
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt_tests::support::Wait;
use axum::routing::get;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::http::client::{problem, reply};
use crate::http::fixtures::{Server, bare, member, runtime};
use crate::http::socket::fixtures::{Page, subscribe};

/// Stands for a type of another crate that never writes its secret.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Login {
    user: String,
    #[serde(default, skip_serializing)]
    password: String,
}

fn login(password: &str) -> Login {
    Login {
        user: "sam".into(),
        password: password.into(),
    }
}

/// Stands for a type of another crate that never reads its ID, and has no `PartialEq`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Receipt {
    #[serde(skip_deserializing)]
    id: usize,
    lines: HashMap<u8, u8>,
}

fn receipt(id: usize) -> Receipt {
    let lines = (0..20).map(|line| (line, 1)).collect();
    Receipt { id, lines }
}

/// Stands for a type of another crate that gets a new ID whenever it is read.
#[derive(Serialize, Deserialize)]
pub struct Ticket {
    #[serde(skip_deserializing, default = "new_id")]
    id: u64,
}

/// Like [`Ticket`], with `PartialEq`.
#[derive(PartialEq, Serialize, Deserialize)]
pub struct Stamp(#[serde(skip, default = "new_id")] u64, u8);

fn new_id() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

#[message]
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Account {
    #[serde(default, skip_serializing)]
    hash: String,
    #[serde(skip)]
    cache: u8,
}

/// Its `PartialEq` ignores the account.
#[message]
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Row(u8, Account);

impl PartialEq for Row {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

#[message(codec = json)]
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Accounts(HashMap<u8, Account>);

#[message]
#[derive(Debug, Clone)]
pub enum Coded {
    Compared(#[message(via(Login = serde))] Login),
    Unread(#[message(via(Receipt = serde))] Receipt),
    Json(#[message(codec = json)] Vec<Account>),
    Cbor(#[message(codec = cbor)] Account),
    Whole(Accounts),
    ById(#[message(codec = json)] Row),
}

/// Each has the secret in a field that its codec would drop.
fn values(secret: &str) -> [Coded; 6] {
    let account = Account {
        hash: secret.into(),
        cache: 1,
    };
    let accounts = (0..20).map(|key| (key, account.clone())).collect();
    [
        Coded::Compared(login(secret)),
        Coded::Unread(receipt(secret.len())),
        Coded::Json(vec![account.clone()]),
        Coded::ById(Row(1, account.clone())),
        Coded::Cbor(account),
        Coded::Whole(Accounts(accounts)),
    ]
}

#[message]
#[derive(Serialize, Deserialize)]
pub struct Signup {
    #[message(via(Login = serde))]
    login: Login,
    #[message(via(Ticket = serde))]
    ticket: Ticket,
    #[message(via(Stamp = serde))]
    stamp: Stamp,
}

#[grain(key = u8, name = "Locker", durable)]
#[derive(Default)]
struct Locker {
    kept: Option<Coded>,
}

#[handlers]
impl Locker {
    #[handler]
    pub fn take(&self, value: Coded) {
        drop(value);
    }

    #[handler]
    pub fn make(&self, index: usize, secret: String) -> Coded {
        values(&secret)[index].clone()
    }

    #[handler]
    pub fn keep(&mut self, value: Coded) {
        self.kept = Some(value);
    }

    #[handler(http(watch), via(Login = serde))]
    pub fn echo(&self, login: Login) -> (String, Login) {
        (login.password.clone(), login)
    }

    #[handler(http(get), via(Receipt = serde))]
    pub fn receipt(&self, id: usize) -> Receipt {
        receipt(id)
    }

    #[handler(http)]
    pub fn sign_up(&self, signup: Signup) -> String {
        signup.login.user
    }
}

#[tokio::test]
async fn dropped_field_is_refused_on_every_path_unless_it_has_its_default() {
    let store = MemoryStore::new();
    let host = member(bare(), None).store(store.clone()).grain::<Locker>();
    let host = host.start().await.unwrap();
    let other = member(bare(), Some(&host)).store(store);
    let other = other.start().await.unwrap();
    let [local, remote] = [&host, &other].map(|node| node.grain::<Locker>(1));

    for secret in ["tea", ""] {
        for (index, value) in values(secret).into_iter().enumerate() {
            let key = |path: &str| format!("{path} {index} {secret}");
            let keyed = local.take(value.clone()).idempotency_key(key("take"));
            let stored_reply = local.make(index, secret.into());
            let stored_reply = stored_reply.idempotency_key(key("make"));
            let remote_reply = remote.make(index, secret.into());
            let outcomes = [
                ("key", keyed.await),
                ("stored reply", stored_reply.await.map(drop)),
                ("other node", remote.take(value.clone()).await),
                ("other node's reply", remote_reply.await.map(drop)),
                ("store", local.keep(value.clone()).await),
            ];
            for (path, outcome) in outcomes {
                let is_right = match &outcome {
                    Ok(()) => secret.is_empty(),
                    Err(error) => !secret.is_empty() && error.to_string().contains("would change"),
                };
                assert!(is_right, "{path}, {value:?}: {outcome:?}");
            }
        }
    }
}

/// The store would refuse its initial state.
#[grain(key = u8, name = "Terminal", durable)]
struct Terminal {
    #[message(via(Login = serde))]
    login: Login,
}

impl Default for Terminal {
    fn default() -> Self {
        Self {
            login: login("factory"),
        }
    }
}

#[handlers]
impl Terminal {
    #[handler]
    pub fn rename(&mut self, user: String) -> String {
        self.login.password.clear();
        std::mem::replace(&mut self.login.user, user)
    }

    #[handler]
    pub fn wipe(&mut self, ctx: &mut Ctx<Self>) {
        ctx.delete_state();
    }
}

#[tokio::test]
async fn deletion_restores_an_initial_state_that_cannot_be_stored() {
    let node = bare().grain::<Terminal>().start().await.unwrap();
    let terminal = node.grain::<Terminal>(1);
    assert_eq!(terminal.rename("ada".into()).await.unwrap(), "sam");
    terminal.wipe().await.unwrap();
    assert_eq!(terminal.rename("bob".into()).await.unwrap(), "sam");
}

fn locker() -> Server {
    let runtime = runtime();
    let node = runtime.wait(bare().grain::<Locker>().start()).unwrap();
    let api = Api::new(node.system()).grain::<Locker>().websocket();
    let show = async || Json(Coded::Compared(login("tea")));
    let api = api.public_route("/login", get(show));
    Server::start(&runtime, node.system(), 0, api.public())
}

#[test]
fn http_passes_a_password_in_and_leaves_it_out_of_the_response() {
    let server = locker();
    let input = json!({ "login": { "user": "sam", "password": "tea" } });
    let expected = json!(["tea", { "user": "sam" }]);
    let response = server.post("/Locker/1/echo", input.clone());
    assert_eq!(reply(response), expected);
    let shown = reply(server.get("/login"));
    assert_eq!(shown, json!({ "Compared": { "user": "sam" } }));

    let view = server.runtime.wait(async {
        let mut page = Page::connect(server.address, "ada").await;
        page.follow(subscribe(1, "Locker 1 echo", input)).await;
        page.receive().await
    });
    assert!(view.to_string().contains(&expected.to_string()), "{view}");
}

#[test]
fn http_refuses_what_it_would_change() {
    let server = locker();
    assert_eq!(reply(server.get("/Locker/1/receipt?id=0"))["id"], 0);
    problem(&server.get("/Locker/1/receipt?id=7"), 500, "internal");

    let sign_up = |password: &str| {
        let login = json!({ "user": "sam", "password": password });
        let signup = json!({ "login": login, "ticket": {}, "stamp": [1] });
        server.post("/Locker/1/sign_up", json!({ "signup": signup }))
    };
    assert_eq!(reply(sign_up("")), "sam");
    problem(&sign_up("tea"), 400, "invalid-input");
}

#[test]
fn request_with_a_new_id_reaches_another_node() {
    let runtime = runtime();
    let store = MemoryStore::new();
    let host = member(bare(), None).store(store.clone()).grain::<Locker>();
    let host = runtime.wait(host.start()).unwrap();
    let other = member(bare(), Some(&host)).store(store);
    let other = runtime.wait(other.start()).unwrap();
    let api = Api::new(other.system()).grain::<Locker>().public();
    let server = Server::start(&runtime, other.system(), 0, api);

    let signup = json!({ "login": { "user": "sam" }, "ticket": {}, "stamp": [1] });
    for headers in [&[][..], &["Idempotency-Key: sign-up"]] {
        let response = server.post_with("/Locker/1/sign_up", headers, json!({ "signup": signup }));
        assert_eq!(reply(response), "sam", "{headers:?}");
    }
}
