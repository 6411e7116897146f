//! Fields that serde does not write reach the handler, and do not change how calls are compared.

use std::collections::BTreeMap;

use akt::http::Api;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx, SagaSignal};
use akt_tests::support::Wait;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::http::client::{problem, reply};
use crate::http::fixtures::{Server, bare, member, runtime};

/// Stands for a type of another crate that never writes its secret.
#[derive(Serialize, Deserialize)]
pub struct Login {
    user: String,
    #[serde(default, skip_serializing)]
    password: String,
}

#[message]
pub struct Logins {
    #[message(codec = json)]
    all: Vec<Login>,
}

/// Stands for a type of another crate that reads more names than it writes, but loses nothing.
#[derive(Serialize, Deserialize, Default)]
pub struct Profile {
    #[serde(alias = "nick", alias = "zone")]
    name: String,
    #[serde(default, alias = "mail", skip_serializing_if = "Vec::is_empty")]
    emails: Vec<String>,
    #[serde(skip)]
    _cache: u8,
    size: Size,
}

#[derive(Serialize, Deserialize, Default)]
#[serde(from = "AnySize")]
struct Size {
    cm: u32,
}

#[derive(Deserialize)]
struct AnySize {
    cm: Option<u32>,
    meters: Option<u32>,
}

impl From<AnySize> for Size {
    fn from(size: AnySize) -> Self {
        let cm = size.cm.or(size.meters.map(|meters| meters * 100));
        Self {
            cm: cm.unwrap_or(0),
        }
    }
}

#[derive(Serialize, Deserialize)]
pub enum Visitor {
    Anonymous,
    Known(Profile),
    Pair(u8, Login),
    Guest {
        #[serde(default, skip_serializing)]
        password: String,
    },
}

#[message(codec = json)]
#[derive(Serialize, Deserialize)]
pub struct Session(Option<Login>);

/// None of these has `PartialEq`.
#[message]
pub enum Uncompared {
    Via(#[message(via(Login = serde))] Login),
    Whole(Session),
    Json(#[message(codec = json)] BTreeMap<u8, Vec<Visitor>>),
    Cbor(#[message(codec = cbor)] Visitor),
}

#[grain(key = u8, name = "Door", durable)]
#[derive(Default)]
struct Door(Option<Uncompared>);

#[handlers]
impl Door {
    #[handler(http, via(Login = serde))]
    pub fn one(&mut self, #[default(2)] times: u8, login: Login) -> String {
        login.password.repeat(times.into())
    }

    #[handler(http, via(Login = serde))]
    pub fn echo(&mut self, login: Login) -> Login {
        login
    }

    #[handler]
    pub fn keep(&mut self, value: Uncompared) {
        self.0 = Some(value);
    }

    #[handler(http)]
    pub fn many(&mut self, logins: Logins) -> String {
        logins.all.into_iter().map(|login| login.password).collect()
    }
}

#[test]
fn password_reaches_the_handler_on_every_node_with_or_without_a_key() {
    let runtime = runtime();
    let store = MemoryStore::new();
    let host = member(bare(), None).store(store.clone()).grain::<Door>();
    let host = runtime.wait(host.start()).unwrap();
    let other = runtime
        .wait(member(bare(), Some(&host)).store(store).start())
        .unwrap();
    let login = |password: &str| json!({ "user": "sam", "password": password });

    for (number, node) in [&host, &other].into_iter().enumerate() {
        let api = Api::new(node.system()).grain::<Door>().public();
        let server = Server::start(&runtime, node.system(), 0, api);
        for (method, body) in [
            ("one", json!({ "login": login("tea") })),
            (
                "many",
                json!({ "logins": { "all": [login("tea"), login("tea")] } }),
            ),
        ] {
            let path = format!("/Door/{number}/{method}");
            let key = format!("Idempotency-Key: {method}");
            for headers in [&[][..], &[&*key], &[&*key]] {
                let response = server.post_with(&path, headers, body.clone());
                assert_eq!(reply(response), "teatea", "{path} {headers:?}");
            }
        }

        let path = format!("/Door/{number}/echo");
        for headers in [
            &[][..],
            &["Idempotency-Key: echo"],
            &["Idempotency-Key: echo"],
        ] {
            let response = server.post_with(&path, headers, json!({ "login": login("tea") }));
            assert_eq!(reply(response), json!({ "user": "sam" }), "{headers:?}");
        }

        let path = format!("/Door/{number}/one");
        let another = json!({ "login": login("coffee") });
        problem(
            &server.post_with(&path, &["Idempotency-Key: one"], another),
            409,
            "key-reused",
        );
        problem(
            &server.post(&path, json!({ "login": 1 })),
            400,
            "invalid-input",
        );
    }
}

#[tokio::test]
async fn field_that_is_never_written_is_refused_if_the_value_cannot_be_compared() {
    fn login() -> Login {
        Login {
            user: "sam".into(),
            password: "tea".into(),
        }
    }
    fn nested(visitor: Visitor) -> Uncompared {
        let known = Visitor::Known(Profile::default());
        Uncompared::Json([(1, vec![Visitor::Anonymous, known, visitor])].into())
    }
    let refused: [fn() -> Uncompared; 5] = [
        || Uncompared::Via(login()),
        || Uncompared::Whole(Session(Some(login()))),
        || nested(Visitor::Pair(1, login())),
        || {
            nested(Visitor::Guest {
                password: "tea".into(),
            })
        },
        || Uncompared::Cbor(Visitor::Pair(1, login())),
    ];
    let accepted: [fn() -> Uncompared; 3] = [
        || Uncompared::Whole(Session(None)),
        || nested(Visitor::Anonymous),
        || Uncompared::Cbor(Visitor::Known(Profile::default())),
    ];

    let store = MemoryStore::new();
    let host = member(bare(), None).store(store.clone()).grain::<Door>();
    let host = host.start().await.unwrap();
    let other = member(bare(), Some(&host)).store(store);
    let other = other.start().await.unwrap();
    for node in [&host, &other] {
        let door = node.grain::<Door>(1);
        for value in refused {
            let error = door.keep(value()).await.unwrap_err().to_string();
            assert!(error.contains("never writes `password`"), "{error}");
        }
        for value in accepted {
            door.keep(value()).await.unwrap();
        }
    }
}

/// Declares a grain and a saga that take a user, whose field has these attributes.
macro_rules! release {
    ($release:ident $(, #[$mark:meta])?) => {
        mod $release {
            use super::*;

            #[message]
            #[derive(Serialize)]
            pub struct User {
                $(#[$mark])?
                pub hash: String,
            }

            #[message]
            pub struct Users(pub Vec<Option<User>>);

            impl SagaSignal for Users {
                const NAME: &'static str = "users";
            }

            #[grain(key = u8, name = "Register", durable)]
            #[derive(Default)]
            pub struct Register(u32);

            #[handlers]
            impl Register {
                #[handler]
                pub fn add(&mut self, users: Users) -> u32 {
                    self.0 += u32::from(!users.0.is_empty());
                    self.0
                }
            }

            #[message]
            pub struct Wait;

            impl Saga for Wait {
                const NAME: &'static str = "Wait";
                type Output = ();
                type Error = String;

                async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
                    loop {
                        ctx.receive::<Users>().await;
                    }
                }
            }

            pub async fn call_with_keys(store: MemoryStore) -> u32 {
                let node = bare().store(store).grain::<Register>().saga::<Wait>();
                let node = node.start().await.unwrap();
                let users = || Users(vec![Some(User { hash: "h".into() })]);
                let saga = node.saga::<Wait>("1");
                saga.start(Wait).await.unwrap();
                saga.signal(users()).idempotency_key("k").await.unwrap();
                let register = node.grain::<Register>(1);
                let count = register.add(users()).idempotency_key("k").await.unwrap();
                node.shutdown().await;
                count
            }
        }
    };
}

release!(unmarked);
release!(marked, #[serde(skip_serializing)]);

/// akt 0.1 encoded a field with `skip_serializing` like any other, and stored hashes of that.
#[tokio::test]
async fn stored_keys_match_a_value_whose_field_is_hidden() {
    let store = MemoryStore::new();
    assert_eq!(unmarked::call_with_keys(store.clone()).await, 1);
    assert_eq!(marked::call_with_keys(store).await, 1);
}
