//! The text of a compound key names one grain, in a URL and for a policy.

use std::sync::{Arc, Mutex};

use akt::Client;
use akt::actor::CallInfo;
use akt::http::Api;
use akt::prelude::*;
use akt_tests::support::Wait;
use serde_json::json;

use crate::http::client::{problem, reply};
use crate::http::fixtures::{PHRASE, Server, authenticate, bare, member, runtime};

#[grain(key = (String, String), name = "File")]
#[derive(Default)]
struct File;

#[handlers]
impl File {
    #[handler(http(get))]
    pub fn key(&self, ctx: &Ctx<Self>) -> (String, String) {
        ctx.key().clone()
    }
}

#[test]
fn each_spelling_reaches_its_grain_and_policies_see_one_text() {
    let seen = Arc::new(Mutex::new(String::new()));
    let shared = Arc::clone(&seen);
    let policy = move |call: &CallInfo| {
        call.key().clone_into(&mut shared.lock().unwrap());
        true
    };
    let take_seen = || std::mem::take(&mut *seen.lock().unwrap());
    let runtime = runtime();
    let own = policy.clone();
    let node = member(bare(), None).remote(|remote| remote.authorize_call(own));
    let node = runtime.wait(node.grain::<File>().start()).unwrap();
    let api = Api::new(node.system()).grain::<File>();
    let server = Server::start(
        &runtime,
        node.system(),
        0,
        api.authorize(authenticate, policy),
    );
    let get = |path: &str| {
        server
            .begin("GET", path, &["Authorization: Bearer ada"], "")
            .response()
    };
    let client = Client::builder("shop")
        .contacts([node.cluster().local_node().addr])
        .identity(Identity::development_client(PHRASE, "web").unwrap())
        .remote(|remote| remote.bind("127.0.0.1:0"));
    let client = runtime.wait(client.start()).unwrap();

    for (tenant, name, text) in [
        ("acme", "notes", "acme/notes"),
        ("acme/eu", "notes", "acme%2Feu/notes"),
        ("acme", "eu/notes", "acme/eu%2Fnotes"),
        ("acme%2Feu", "notes", "acme%252Feu/notes"),
        ("/", "50%", "%2F/50%25"),
    ] {
        let whole = text.replace('%', "%25").replace('/', "%2F");
        for path in [
            format!("/File/{text}/key"),
            format!("/File/{whole}/key"),
            format!("/File/-/-/key?akt-key={whole}"),
        ] {
            assert_eq!(reply(get(&path)), json!([tenant, name]), "{path}");
            assert_eq!(take_seen(), text, "{path}");
        }
        let key = (tenant.to_owned(), name.to_owned());
        let file = client.grain::<File>(key.clone());
        assert_eq!(runtime.wait(async { file.key().await }), Ok(key));
        assert_eq!(take_seen(), text);
    }

    for path in [
        "/File/acme/eu/notes/key",
        "/File/acme%2Feu%2Fnotes/key",
        "/File/-/-/key?akt-key=acme/eu/notes",
    ] {
        problem(&get(path), 400, "invalid-input");
    }
}
