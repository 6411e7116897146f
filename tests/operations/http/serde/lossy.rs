//! Fields that serde does not write reach the handler, and do not change how calls are compared.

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

#[grain(key = u8, name = "Door", durable)]
#[derive(Default)]
struct Door;

#[handlers]
impl Door {
    #[handler(http, via(Login = serde))]
    pub fn one(&mut self, #[default(2)] times: u8, login: Login) -> String {
        login.password.repeat(times.into())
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
