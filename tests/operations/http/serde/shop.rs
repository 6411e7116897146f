//! A durable grain whose types were written for serde, on every way in and out of an API.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use akt::http::{Api, Json, Problem};
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt_tests::support::{Wait, Warnings};
use axum::Router;
use axum::response::IntoResponse;
use axum::routing::{get, post};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::oracle::{Hex, Level, Page, Positive};
use crate::http::client::{JSON, problem, reply};
use crate::http::fixtures::{Server, bare, runtime};

#[message]
#[derive(Serialize, Deserialize, Clone, Default)]
#[serde(rename_all = "camelCase")]
struct User {
    user_id: u64,
    #[serde(skip_serializing)]
    password_hash: String,
    #[serde(skip_deserializing)]
    role: String,
}

#[message(serde)]
#[derive(Serialize, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
struct Id(u64);

#[message]
#[derive(Serialize)]
#[serde(tag = "code", rename_all = "snake_case")]
enum Refusal {
    #[message(status = 402)]
    NoFunds { missing: u64 },
}

#[message]
#[derive(Deserialize)]
struct Draft {
    #[serde(default = "next_number")]
    number: u64,
    title: String,
}

fn next_number() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

#[message(serde = false)]
#[derive(Serialize)]
#[serde(rename_all = "UPPERCASE")]
struct Never {
    id: u64,
}

#[message(codec = json)]
#[derive(Serialize, Deserialize)]
struct Sku(String);

#[message(codec = json)]
#[derive(Serialize, Deserialize)]
struct Huge(u128);

#[grain(key = u8, name = "Roster", durable(events = User))]
#[derive(Default)]
struct Roster {
    users: Vec<User>,
}

#[handlers]
impl Roster {
    #[handler(http)]
    pub fn register(&self, user: User, ctx: &mut Ctx<Self>) {
        ctx.emit(user);
    }

    #[handler(http(get))]
    pub fn page(&self) -> Page<User> {
        let items = self.users.clone();
        Page { items }
    }

    #[handler]
    pub fn secrets(&self) -> Vec<(String, String)> {
        let users = self.users.iter().cloned();
        users.map(|user| (user.password_hash, user.role)).collect()
    }

    #[handler(http)]
    pub fn withdraw(&self, amounts: Vec<Positive>) -> Result<(), Refusal> {
        let missing = amounts.len() as u64;
        Err(Refusal::NoFunds { missing })
    }

    #[handler(http(get))]
    pub fn chosen(&self) -> (Never, Id) {
        (Never { id: 2 }, Id(3))
    }

    #[handler(http(get))]
    pub fn find(
        &self,
        id: Id,
        levels: Vec<Level>,
        hex: Option<Hex>,
    ) -> (Id, Vec<Level>, Option<Hex>) {
        (id, levels, hex)
    }

    #[handler(http)]
    pub fn keyed(&self, map: BTreeMap<Id, u8>) -> BTreeMap<Id, u8> {
        map
    }

    #[handler(http(get))]
    pub fn coded(&self, sku: Option<Sku>, huge: Huge) -> (String, Huge) {
        (sku.map(|sku| sku.0).unwrap_or_default(), huge)
    }

    #[handler(http)]
    pub fn submit(&self, draft: Draft) -> String {
        format!("{} {}", draft.number, draft.title)
    }

    #[on(event)]
    fn apply(&mut self, user: User) {
        self.users.push(user);
    }
}

#[message]
#[derive(Serialize)]
struct List<T> {
    items: Vec<T>,
}

/// The alias hides the type argument, without which akt cannot find the impl of a type without attributes.
type Users = List<User>;

#[grain(key = u8, name = "Archive")]
#[derive(Default)]
struct Archive;

#[handlers]
impl Archive {
    #[handler(http(get))]
    pub fn users(&self) -> Users {
        List { items: Vec::new() }
    }
}

/// The bound lets akt find the impls anywhere.
#[message]
#[derive(Serialize, Deserialize)]
struct Bounded<T: Serialize + DeserializeOwned>(T);

#[message(serde = false)]
#[derive(Serialize)]
struct Declined<T>(T);

#[message]
struct NotSerde(u64);

async fn echo(user: Json<User>) -> Result<Json<User>, Problem> {
    Ok(user)
}

fn node() -> NodeBuilder {
    bare().grain::<Roster>()
}

fn start(node: NodeBuilder) -> Server {
    let runtime = runtime();
    let node = runtime.wait(node.start()).unwrap();
    let api = Api::new(node.system()).grain::<Roster>().events::<Roster>();
    let api = api.public_route("/echo", post(echo)).public();
    let outside = Router::new().route("/outside", post(echo));
    Server::start(&runtime, node.system(), 0, api.merge(outside))
}

fn user() -> Value {
    json!({ "userId": 7, "passwordHash": "h", "role": "admin" })
}

#[test]
fn hidden_field_is_stored_and_never_served() {
    let folder = tempfile::tempdir().unwrap();
    let store = format!("sqlite:{}", folder.path().join("users.db").display());
    let server = start(node().store(store.as_str()));
    let registered = server.post("/Roster/1/register", json!({ "user": user() }));
    assert_eq!(registered.status, 204, "{registered:?}");
    server.stop();

    let server = start(node().store(store.as_str()));
    let served = r#"{"userId":7,"role":""}"#;
    let page = server.get("/Roster/1/page");
    assert_eq!(page.body, format!(r#"{{"Items":[{served}]}}"#));
    let mut events = server.begin("GET", "/Roster/1/events", &[], "").events();
    assert!(events.next().unwrap().ends_with(served));
    for route in ["/echo", "/outside"] {
        assert_eq!(server.post(route, user()).body, served, "{route}");
    }

    let users = server.system.grain::<Roster>(1);
    let secrets = server.runtime.wait(async { users.secrets().await });
    assert_eq!(secrets.unwrap(), [("h".to_owned(), String::new())]);
}

#[test]
fn refused_value_names_its_field_and_errors_keep_their_status() {
    let server = start(node());
    let refused = server.post("/Roster/1/withdraw", json!({ "amounts": [1, -500] }));
    let refused = problem(&refused, 400, "invalid-input");
    assert_eq!(refused["field"], "amounts[1]");
    assert_eq!(refused["detail"], "`amounts[1]`: must be positive");

    let nested = server.post("/Roster/1/register", json!({ "user": { "userId": "7" } }));
    assert_eq!(
        problem(&nested, 400, "invalid-input")["field"],
        "user.userId"
    );
    assert_eq!(server.activations(), 0);

    let failed = server.post("/Roster/1/withdraw", json!({ "amounts": [1] }));
    let failed = problem(&failed, 402, "handler-error");
    assert_eq!(failed["error"], json!({ "code": "no_funds", "missing": 1 }));
}

#[test]
fn retry_is_compared_by_its_json() {
    let server = start(node());
    let submit = |title: &str| {
        let body = json!({ "draft": { "title": title } });
        server.post_with("/Roster/1/submit", &["Idempotency-Key: 1"], body)
    };
    assert_eq!(reply(submit("a")), reply(submit("a")));
    problem(&submit("b"), 409, "key-reused");
}

#[tokio::test]
async fn response_outside_of_a_request_follows_serde() {
    let body = Json(User::default()).into_response().into_body();
    let body = axum::body::to_bytes(body, usize::MAX).await.unwrap();
    assert_eq!(body, r#"{"userId":0,"role":""}"#);
}

#[test]
fn type_can_decline_its_serde_impls() {
    let server = start(node());
    assert_eq!(
        reply(server.get("/Roster/1/chosen")),
        json!([{ "id": "2" }, 3])
    );
}

#[test]
fn queries_and_keys_have_the_plain_form() {
    let server = start(node());
    let found = server.get("/Roster/1/find?id=5&levels=high&levels=verylow&hex=10");
    assert_eq!(found.body, r#"[5,["high","verylow"],"10"]"#);
    assert_eq!(server.get("/Roster/1/find?id=5").body, "[5,[],null]");
    let refused = server.get("/Roster/1/find?id=5&levels=High");
    assert_eq!(
        problem(&refused, 400, "invalid-input")["field"],
        "levels[0]"
    );

    let map = json!({ "18446744073709551615": 1 });
    assert_eq!(
        reply(server.post("/Roster/1/keyed", json!({ "map": map }))),
        map
    );
}

#[test]
fn json_codec_accepts_the_plain_form_and_is_exact() {
    const HUGE: &str = "25000000000000000001";
    let server = start(node());
    let expected = |sku: &str| format!(r#"["{sku}",{HUGE}]"#);
    for (given, sku) in [("ab", "ab"), ("12", "12"), ("%22ab%22", "ab"), ("null", "")] {
        let response = server.get(&format!("/Roster/1/coded?huge={HUGE}&sku={given}"));
        assert_eq!(response.body, expected(sku), "{given}");
    }
    for given in [r#""ab""#, r#"{"Some":"ab"}"#] {
        let body = format!(r#"{{"sku":{given},"huge":{HUGE}}}"#);
        let response = server.begin("POST", "/Roster/1/coded", &[JSON], &body);
        assert_eq!(response.response().body, expected("ab"), "{given}");
    }
}

#[tokio::test]
#[should_panic(expected = "give the type's parameters the bound `Serialize`")]
async fn api_refuses_a_generic_type_whose_impl_it_cannot_find() {
    let node = node().start().await.unwrap();
    let warnings = Warnings::capture();
    let _router: Router = Api::new(node.system()).grain::<Roster>().public();
    assert_eq!(warnings.take(), "");

    let _router: Router = Api::new(node.system()).grain::<Archive>().public();
}

#[test]
fn route_serves_a_generic_type_in_the_form_that_it_declares_or_fails() {
    const LARGE: u64 = 1 << 60;
    fn list<T>(item: T) -> List<T> {
        List { items: vec![item] }
    }
    let runtime = runtime();
    let node = runtime.wait(bare().start()).unwrap();
    let api = Api::new(node.system())
        .public_route("/unbounded", get(async || Json(list(LARGE))))
        .public_route("/nested", get(async || Json(Declined(list(Id(LARGE))))))
        .public_route("/bounded", get(async || Json(Bounded(LARGE))))
        .public_route("/declined", get(async || Json(Declined(LARGE))))
        .public_route("/not-serde", get(async || Json(list(NotSerde(LARGE)))));
    let server = Server::start(&runtime, node.system(), 0, api.public());

    for path in ["/unbounded", "/nested"] {
        problem(&server.get(path), 500, "internal");
    }
    let in_akt_form = json!(LARGE.to_string());
    for (path, expected) in [
        ("/bounded", json!(LARGE)),
        ("/not-serde", json!({ "items": [&in_akt_form] })),
        ("/declined", in_akt_form),
    ] {
        assert_eq!(reply(server.get(path)), expected, "{path}");
    }
}

/// Its attribute also concerns requests, but it can only be written.
#[message]
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Receipt {
    line_count: u8,
}

#[test]
fn route_refuses_a_type_whose_serde_attribute_it_would_ignore() {
    let runtime = runtime();
    let node = runtime.wait(bare().start()).unwrap();
    let api = Api::new(node.system())
        .public_route("/read", post(async |_: Json<Receipt>| ()))
        .public_route("/write", get(async || Json(Receipt { line_count: 1 })))
        .public_route("/declined", post(async |_: Json<Never>| ()));
    let server = Server::start(&runtime, node.system(), 0, api.public());

    let refused = server.post("/read", json!({ "line_count": 1 }));
    problem(&refused, 500, "internal");
    assert_eq!(reply(server.get("/write")), json!({ "lineCount": 1 }));
    assert_eq!(server.post("/declined", json!({ "id": "2" })).status, 200);
}
