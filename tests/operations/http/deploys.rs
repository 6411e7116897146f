//! Routes and clients that call a host with another release, in which a handler is new, has a new
//! argument or is private.

use akt::actor::{Caller, MessageContext, SendFault};
use akt::http::Api;
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::{Client, Node};
use akt_tests::support::Wait;
use serde_json::json;

use crate::admin::http::eventually;
use crate::http::client::{problem, reply};
use crate::http::fixtures::{PHRASE, Server, bare, member, runtime};
use crate::http::socket::fixtures::{Page, assert_error, subscribe};

/// The host's release.
#[allow(
    dead_code,
    reason = "only the other release calls the private handlers"
)]
mod hosted {
    use super::*;

    #[message(name = "Payment")]
    pub struct Payment {
        #[message(codec = json)]
        tags: Vec<String>,
    }

    #[grain(key = u8, name = "Card", durable)]
    #[derive(Default)]
    pub struct Card(u64);

    #[handlers]
    impl Card {
        #[handler]
        pub fn pay(&mut self, payments: Vec<Payment>) -> u64 {
            self.0 += payments.len() as u64;
            self.0
        }

        #[handler]
        pub fn charge(&mut self, amount: u64) -> u64 {
            self.0 += amount;
            self.0
        }

        #[handler]
        pub fn total(&self) -> u64 {
            self.0
        }

        #[handler]
        fn reset(&mut self) {
            self.0 = 0;
        }

        #[handler]
        fn secret(&self) -> u64 {
            self.0
        }

        #[handler]
        fn secrets(&self) -> Streaming<u64> {
            Streaming::from_stream(futures_util::stream::iter([self.0]))
        }

        /// Makes internal calls to private handlers while it handles a route's call.
        #[handler]
        pub async fn peek(&self, other: u8, ctx: &mut Ctx<Self>) -> u64 {
            ctx.grain::<Self>(other).secret().await.unwrap()
        }
    }

    /// Calls a private handler on behalf of a user, as a hand-written route may.
    pub async fn secret_for_user(node: &Node) -> Result<u64, AskError> {
        let card = node.grain::<Card>(1);
        let context = MessageContext::new().with_caller(Caller::new("ada"));
        context.scope(card.secret()).await
    }
}

/// The release of the node that serves the routes.
mod served {
    use super::*;

    /// Its JSON value makes the gateway pass the request's own encoding on.
    #[message(name = "Payment")]
    pub struct Payment {
        #[message(codec = json)]
        tags: Vec<String>,
        #[default]
        dry_run: bool,
    }

    #[grain(key = u8, name = "Card", durable)]
    #[derive(Default)]
    pub struct Card {}

    #[handlers]
    impl Card {
        #[handler(http)]
        pub fn pay(&mut self, payments: Vec<Payment>) -> u64 {
            payments.len() as u64
        }

        #[handler(http)]
        pub fn charge(&mut self, amount: u64, #[default(false)] dry_run: bool) -> u64 {
            amount + u64::from(dry_run)
        }

        #[handler(http(get, watch))]
        pub fn total(&self, currency: Option<String>) -> u64 {
            currency.map_or(0, |_| 1)
        }

        #[handler(http)]
        pub fn refund(&mut self) {}

        #[handler(http)]
        pub fn reset(&mut self) {}

        #[handler(http(get, watch))]
        pub fn secret(&self) -> u64 {
            0
        }

        #[handler(http(get))]
        pub fn secrets(&self) -> Streaming<u64> {
            Streaming::from_stream(futures_util::stream::empty())
        }

        #[handler(http)]
        pub fn peek(&self, other: u8) -> u64 {
            other.into()
        }
    }
}

const KEYED: [&[&str]; 2] = [&[], &["Idempotency-Key: k"]];

struct Cluster {
    host: Node,
    /// Hosts nothing.
    member: Node,
    gateway: Server,
}

impl Cluster {
    fn start(host: NodeBuilder) -> Self {
        let runtime = runtime();
        let host = runtime
            .wait(member(host.grain::<hosted::Card>(), None).start())
            .unwrap();
        let member = member(bare(), Some(&host));
        let member = runtime.wait(member.start()).unwrap();
        let api = Api::new(member.system())
            .grain::<served::Card>()
            .websocket()
            .public();
        let gateway = Server::start(&runtime, member.system(), 0, api);
        eventually(
            || gateway.get("/Card/1/total"),
            |response| response.status == 200,
        );
        Self {
            host,
            member,
            gateway,
        }
    }

    fn client(&self) -> Client {
        let identity = Identity::development_client(PHRASE, "web").unwrap();
        let client = Client::builder("shop").identity(identity);
        let client = client.contacts([self.host.cluster().local_node().addr]);
        let client = client.remote(|remote| remote.bind("127.0.0.1:0"));
        self.gateway.runtime.wait(client.start()).unwrap()
    }
}

#[test]
fn unknown_argument_is_unavailable() {
    let cluster = Cluster::start(bare());
    let gateway = &cluster.gateway;
    for headers in KEYED {
        let charge = |input| gateway.post_with("/Card/1/charge", headers, input);
        problem(
            &charge(json!({ "amount": 5, "dry_run": true })),
            503,
            "not-delivered",
        );
        reply(charge(json!({ "amount": 1, "dry_run": false })));
    }
    assert_eq!(
        reply(gateway.post("/Card/1/charge", json!({ "amount": 1 }))),
        "3"
    );
    problem(
        &gateway.get("/Card/1/total?currency=EUR"),
        503,
        "not-delivered",
    );

    let client = cluster.client();
    gateway.runtime.wait(async {
        let card = client.grain::<served::Card>(1);
        let plain = card.charge(5, true).await;
        let keyed = card.charge(5, true).idempotency_key("c").await;
        for result in [plain, keyed] {
            let is_refused = matches!(
                result,
                Err(AskError::NotSent(SendFault::UnknownArgument(_)))
            );
            assert!(is_refused, "{result:?}");
        }
        assert_eq!(card.charge(1, false).await, Ok(4));
    });
}

#[test]
fn unknown_field_is_unavailable_only_if_it_is_set() {
    let cluster = Cluster::start(bare());
    for (headers, total) in KEYED.into_iter().zip(["1", "2"]) {
        let pay = |dry_run: bool| {
            let input = json!({ "payments": [{ "tags": ["a"], "dry_run": dry_run }] });
            cluster.gateway.post_with("/Card/1/pay", headers, input)
        };
        problem(&pay(true), 503, "not-delivered");
        assert_eq!(reply(pay(false)), total);
    }
}

#[test]
fn new_handler_is_unavailable() {
    let host = bare().remote(|remote| remote.authorize_call(|call| call.method() != "charge"));
    let cluster = Cluster::start(host);
    for headers in KEYED {
        let response = cluster
            .gateway
            .post_with("/Card/1/refund", headers, json!({}));
        problem(&response, 503, "not-delivered");
    }

    // The policy cannot name the new handler, but its own refusals are final.
    let client = cluster.client();
    cluster.gateway.runtime.wait(async {
        let card = client.grain::<served::Card>(1);
        assert!(card.refund().await.unwrap_err().is_transient());
        let denied = card.charge(1, false).await;
        assert_eq!(denied, Err(SendFault::Unauthorized.into()));
    });
}

#[test]
fn host_refuses_a_route_to_its_private_handler() {
    let cluster = Cluster::start(bare());
    let gateway = &cluster.gateway;
    reply(gateway.post("/Card/1/charge", json!({ "amount": 7 })));

    for headers in KEYED {
        problem(
            &gateway.post_with("/Card/1/reset", headers, json!({})),
            403,
            "forbidden",
        );
    }
    for path in ["/Card/1/secret", "/Card/1/secrets"] {
        problem(&gateway.get(path), 403, "forbidden");
    }
    gateway.runtime.wait(async {
        let mut page = Page::connect(gateway.address, "ada").await;
        let refusal = page.ask(subscribe(1, "Card 1 secret", json!({}))).await;
        assert_error(&refusal, "forbidden");
    });

    assert_eq!(
        reply(gateway.post("/Card/2/peek", json!({ "other": 1 }))),
        "7"
    );
    gateway.runtime.wait(async {
        assert_eq!(
            cluster.member.grain::<served::Card>(1).secret().await,
            Ok(7)
        );
        assert_eq!(hosted::secret_for_user(&cluster.member).await, Ok(7));
    });
}
