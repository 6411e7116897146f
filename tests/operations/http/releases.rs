//! Pages, gateways and hosts of two releases of an application.

use akt::grain::{Grain, GrainSpec};
use akt::http::{Api, HttpHandlers};
use akt::prelude::*;
use akt_tests::support::Wait;
use serde_json::{Value, json};

use crate::admin::http::{Response, eventually};
use crate::http::client::{JSON, problem, reply};
use crate::http::fixtures::{Server, authenticate, bare, member, runtime};

/// Declares a grain with a handler for each change, which returns its argument.
macro_rules! release {
    ($($handler:ident: $ty:ty),*; $($other:tt)*) => {
        #[grain(key = u8, name = "Form", durable)]
        #[derive(Default)]
        pub struct Form {}

        #[handlers]
        impl Form {
            $(#[handler(http)]
            pub fn $handler(&self, value: $ty) -> $ty {
                value
            })*
            $($other)*
        }
    };
}

mod old {
    use super::*;

    /// Each variant stands for a change, so that they share a handler.
    #[message(name = "Change")]
    pub enum Change {
        Add { a: u8 },
        AddRequired { a: u8 },
        Remove { a: u8, b: u8 },
        Drop { a: u8, gone: u8 },
        Rename { a: Option<u8> },
        Replace { a: u8 },
        Widen(u8),
        Before,
        Removed,
    }

    #[message(name = "Price")]
    pub struct Price(pub u32);

    release! {
        echo: Change, price: Price;

        #[handler(http(get))]
        pub fn find(&self, text: Option<String>) -> Option<String> {
            text
        }
    }
}

mod new {
    use super::*;

    #[message(name = "Change", drop_fields("gone"))]
    pub enum Change {
        Add {
            a: u8,
            b: Option<u8>,
        },
        AddRequired {
            a: u8,
            b: u8,
        },
        Remove {
            a: u8,
        },
        Drop {
            a: u8,
        },
        Rename {
            #[rename_from = "a"]
            b: Option<u8>,
        },
        Replace {
            b: u8,
        },
        Widen(u32),
        #[rename_from = "Before"]
        After,
        Added,
    }

    #[message(part, name = "Price")]
    pub struct Euros(pub u32);

    #[message(name = "Price", version = 2, from(Euros))]
    pub struct Price(pub u32);

    impl From<Euros> for Price {
        fn from(euros: Euros) -> Self {
            Self(euros.0 * 100)
        }
    }

    release! {
        echo: Change, price: Price;

        #[handler(http(get), name = "find")]
        pub fn search(&self, #[rename_from = "text"] query: Option<String>) -> Option<String> {
            query
        }
    }
}

struct Cluster {
    host: Server,
    /// Runs the other release, and hosts nothing.
    gateway: Server,
}

impl Cluster {
    fn start<H: Grain + GrainSpec + HttpHandlers, G: Grain + HttpHandlers>() -> Self {
        let runtime = runtime();
        let host = member(bare().grain::<H>(), None);
        let host = runtime.wait(host.start()).unwrap();
        let gateway = runtime.wait(member(bare(), Some(&host)).start()).unwrap();
        let serve = |system: &ActorSystem, add: fn(Api) -> Api| {
            Server::start(&runtime, system, 0, add(Api::new(system)).client().public())
        };
        let host = serve(host.system(), Api::grain::<H>);
        let gateway = serve(gateway.system(), Api::grain::<G>);
        let probe = || gateway.post("/Form/1/echo", json!({ "value": { "Widen": 1 } }));
        eventually(probe, |response| response.status == 200);
        Self { host, gateway }
    }
}

/// Returns the table in the server's generated client.
fn schema(server: &Server) -> Value {
    let client = server.get("/client.js").body;
    let mut lines = client.lines();
    let table = lines.find_map(|line| line.strip_prefix("export const schema = "));
    serde_json::from_str(table.unwrap().trim_end_matches(';')).unwrap()
}

/// Returns the path that a generated client requests.
fn path(schema: &Value, method: &str) -> String {
    let mut routes = schema["kinds"][0]["routes"].as_array().unwrap().iter();
    let route = routes.find(|route| route["method"] == method).unwrap();
    let versions = route["versions"].as_str().unwrap_or_default();
    format!("/Form/1/{method}?akt-versions={versions}")
}

fn outcome(response: Response) -> String {
    match response.status {
        200 => response.body,
        status => status.to_string(),
    }
}

/// The columns are the page's release, the handler, the arguments, the outcome on a node of the other
/// release, and the outcome if a gateway of the page's release calls that node. `typescript/faults.js`
/// covers how a page reads the other release's replies.
const CHANGES: &str = r#"
    old echo   {"value":{"Add":{"a":1}}}               {"Add":{"a":1,"b":null}} {"Add":{"a":1}}
    new echo   {"value":{"Add":{"a":1}}}               {"Add":{"a":1}}          {"Add":{"a":1,"b":null}}
    new echo   {"value":{"Add":{"a":1,"b":2}}}         400                      503
    old echo   {"value":{"AddRequired":{"a":1}}}       400                      500
    new echo   {"value":{"AddRequired":{"a":1,"b":2}}} 400                      503
    old echo   {"value":{"Remove":{"a":1,"b":2}}}      400                      503
    new echo   {"value":{"Remove":{"a":1}}}            400                      500
    old echo   {"value":{"Drop":{"a":1,"gone":2}}}     400                      500
    new echo   {"value":{"Drop":{"a":1}}}              400                      500
    old echo   {"value":{"Rename":{"a":1}}}            {"Rename":{"b":1}}       {"Rename":{"a":1}}
    new echo   {"value":{"Rename":{"b":1}}}            400                      {"Rename":{"b":1}}
    old echo   {"value":{"Replace":{"a":1}}}           400                      500
    new echo   {"value":{"Replace":{"b":1}}}           400                      500
    old echo   {"value":"Before"}                      "After"                  "Before"
    new echo   {"value":"After"}                       400                      "After"
    old echo   {"value":"Removed"}                     400                      500
    new echo   {"value":"Added"}                       400                      500
    old echo   {"value":{"Widen":255}}                 {"Widen":255}            {"Widen":255}
    new echo   {"value":{"Widen":255}}                 {"Widen":255}            {"Widen":255}
    new echo   {"value":{"Widen":256}}                 400                      500
    old price  {"value":7}                             409                      500
    new price  {"value":7}                             409                      500
    old find   {"text":"a"}                            "a"                      "a"
    new search {"query":"a"}                           404                      "a"
"#;

#[test]
fn changed_value_is_read_as_written_or_refused() {
    let old = Cluster::start::<old::Form, new::Form>();
    let new = Cluster::start::<new::Form, old::Form>();
    let mut wrong = Vec::new();
    for (number, row) in CHANGES.trim().lines().enumerate() {
        let cells: Vec<_> = row.split_whitespace().collect();
        let [page, method, arguments, direct, forwarded] = cells.try_into().unwrap();
        let other = if page == "old" { &new } else { &old };
        let path = path(&schema(&other.gateway), method);
        for (via, server, expected) in [
            ("host", &other.host, direct),
            ("gateway", &other.gateway, forwarded),
        ] {
            // A call with a key is forwarded as it was parsed, and any other is encoded again.
            let key = format!("Idempotency-Key: {via}{number}");
            for headers in [&[][..], &[key.as_str()]] {
                let found = outcome(server.post_with(&path, headers, arguments.parse().unwrap()));
                if found != expected {
                    wrong.push(format!("{page} {arguments} at {via} {headers:?}: {found}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));

    let fingerprint = |server| schema(server)["fingerprint"].as_str().unwrap().to_owned();
    assert_eq!(fingerprint(&new.host), fingerprint(&old.gateway));
    assert_ne!(fingerprint(&new.host), fingerprint(&old.host));
    let header = format!("akt-fingerprint: {}", fingerprint(&new.host));
    assert!(new.host.get("/Form/1/missing").head.contains(&header));
}

#[test]
fn former_name_follows_the_rules_of_the_current_one() {
    let server = Cluster::start::<new::Form, old::Form>().host;
    assert_eq!(reply(server.get("/Form/1/find?text=a")), "a");
    for refused in [
        server.get("/Form/1/search?text=a&query=b"),
        server.post("/Form/1/search", json!({ "text": "a", "query": "b" })),
        server.post("/Form/1/search?text=a", json!({})),
    ] {
        assert_eq!(problem(&refused, 400, "invalid-input")["field"], "query");
    }
}

#[test]
fn alias_shares_the_policy_and_keys_of_its_handler() {
    let server = Server::single(|api| {
        api.authorize(authenticate, |call| {
            call.method() != "open" || call.key() == "ada"
        })
    });
    let post = |user: &str, path: &str| {
        let bearer = format!("Authorization: Bearer {user}");
        server.post_with(path, &[&bearer, "Idempotency-Key: 1"], json!({}))
    };
    assert_eq!(reply(post("ada", "/Vault/ada/unseal")), 1);
    assert_eq!(reply(post("ada", "/Vault/ada/open")), 1);
    // The policy refuses the first, and the grain's hook the second.
    problem(&post("bob", "/Vault/bob/unseal"), 403, "forbidden");
    problem(&post("bob", "/Vault/ada/unseal"), 403, "forbidden");
}

#[test]
fn stream_resumes_under_a_former_name() {
    let server = Server::public();
    let body = r#"{"until": 3, "after": 2}"#;
    let stream = server.begin("POST", "/Probe/1/a/squares", &[JSON], body);
    assert_eq!(stream.events().next().unwrap(), "id: 3|data: 9");
}
