//! `#[message(check = …)]` runs on every way into a cluster, and on no value that is already inside.

use akt::http::{Api, Json};
use akt::prelude::*;
use akt::remote::Identity;
use akt::saga::{Saga, SagaCtx, SagaSignal, SignalType};
use akt::{Client, Node};
use akt_tests::support::Wait;
use axum::routing::post;
use futures_util::StreamExt;
use serde_json::json;

use crate::http::client::problem;
use crate::http::fixtures::{PHRASE, Server, bare, member, runtime};

const REASON: &str = "must be at most 100";

#[message(check = Self::validate)]
#[derive(Debug, Clone, Copy, PartialEq)]
struct Percent(u8);

impl Percent {
    fn validate(&self) -> Result<(), &'static str> {
        if self.0 > 100 { Err(REASON) } else { Ok(()) }
    }
}

impl SagaSignal for Percent {
    const NAME: &'static str = "percent";
}

#[message]
struct Offer {
    discounts: Vec<Option<Percent>>,
}

fn offer(percent: u8) -> Offer {
    let discounts = vec![None, Some(Percent(percent))];
    Offer { discounts }
}

impl Saga for Offer {
    const NAME: &'static str = "Offer";
    const SIGNALS: &'static [SignalType] = &[SignalType::of::<Percent>()];
    type Output = u8;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u8, String> {
        Ok(ctx.receive::<Percent>().await.0)
    }
}

#[grain(key = u8, name = "Sale", durable)]
#[derive(Default)]
struct Sale {
    discounts: Vec<Option<Percent>>,
}

#[handlers]
impl Sale {
    #[handler(http)]
    pub fn set(&mut self, offer: Offer) {
        self.discounts = offer.discounts;
    }

    #[handler(http(get))]
    pub fn latest(&self) -> Option<Percent> {
        self.discounts.last().copied().flatten()
    }

    #[handler]
    pub async fn drain(&self, stream: Streaming<Percent>) -> Vec<Result<u8, String>> {
        let values = stream.map(|value| value.map(|it| it.0).map_err(|error| error.to_string()));
        values.collect().await
    }
}

async fn cluster() -> [Node; 2] {
    let host = || bare().grain::<Sale>().saga::<Offer>();
    let store = akt::persistence::MemoryStore::new();
    let first = member(host().store(store.clone()), None);
    let first = first.start().await.unwrap();
    let second = member(host().store(store), Some(&first));
    [second.start().await.unwrap(), first]
}

pub async fn client(identity: Identity, contact: &Node) -> Client {
    let client = Client::builder("shop").contacts([contact.cluster().local_node().addr]);
    let client = client.identity(identity);
    let client = client.remote(|remote| remote.bind("127.0.0.1:0"));
    client.start().await.unwrap()
}

#[track_caller]
fn assert_refused<T: std::fmt::Debug>(result: Result<T, impl std::fmt::Display>) {
    let error = result.map_err(|error| error.to_string()).unwrap_err();
    assert!(error.contains(REASON), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn client_cannot_send_a_refused_value() {
    let nodes = cluster().await;
    let restricted = Identity::development_client(PHRASE, "web").unwrap();
    for identity in [restricted, Identity::development(PHRASE).unwrap()] {
        let client = client(identity, &nodes[0]).await;
        let sale = |key| client.grain::<Sale>(key);
        // Some of the grains are on another node than their transaction's first one.
        for key in 1..8 {
            assert_refused(sale(key).set(offer(200)).await);
            assert_refused(sale(key).set(offer(200)).idempotency_key("k").await);
            for [valid, invalid] in [[sale(0), sale(key)], [sale(key), sale(0)]] {
                let calls = (valid.set(offer(1)), invalid.set(offer(200)));
                assert_refused(client.system().transaction(calls).await);
            }
            assert_eq!(sale(key).latest().await, Ok(None));
        }

        let (sender, stream) = Streaming::channel(4);
        for percent in [1, 200, 2] {
            sender.try_send(Percent(percent)).unwrap();
        }
        sender.finish();
        let mut values = sale(0).drain(stream).await.unwrap();
        assert_refused(values.pop().unwrap());
        assert_eq!(values, [Ok(1)]);

        // A refusal has not used up the key.
        let accepted = sale(0).set(offer(100)).idempotency_key("k").await;
        assert_eq!(accepted, Ok(()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn client_cannot_give_a_refused_value_to_a_saga() {
    let nodes = cluster().await;
    let identity = Identity::development_client(PHRASE, "web").unwrap();
    let client = client(identity, &nodes[0]).await;
    let saga = client.system().saga::<Offer>("a");
    assert_refused(saga.start(offer(200)).await);
    assert_eq!(saga.start(offer(5)).await, Ok(true));
    assert_refused(saga.signal(Percent(200)).await);
    saga.signal(Percent(7)).await.unwrap();
    assert_eq!(saga.result().await.unwrap(), 7);
}

#[tokio::test(flavor = "multi_thread")]
async fn value_inside_the_cluster_stays_usable() {
    let [stays, leaves] = cluster().await;
    for key in 0..8 {
        let sale = stays.grain::<Sale>(key);
        sale.set(offer(200)).await.unwrap();
        sale.set(offer(201)).idempotency_key("k").await.unwrap();
    }
    leaves.shutdown().await;

    let identity = Identity::development_client(PHRASE, "web").unwrap();
    let client = client(identity, &stays).await;
    for key in 0..8 {
        let latest = client.grain::<Sale>(key).latest().await;
        assert_eq!(latest, Ok(Some(Percent(201))));
    }
}

#[test]
fn request_cannot_contain_a_refused_value() {
    let runtime = runtime();
    let node = bare().grain::<Sale>().saga::<Offer>();
    let node = runtime.wait(node.start()).unwrap();
    let api = Api::new(node.system()).grain::<Sale>().saga::<Offer>();
    let api = api.signal::<Offer, Percent>();
    let api = api.public_route("/own", post(async |_: Json<Offer>| Json(())));
    let server = Server::start(&runtime, node.system(), 0, api.public());

    for percent in [200, 100] {
        let offer = json!({ "discounts": [percent] });
        let keyed: &[&str] = &["Idempotency-Key: 1"];
        let requests = [
            (
                "/Sale/1/set",
                &[][..],
                json!({ "offer": offer }),
                Some("offer.discounts"),
            ),
            (
                "/Sale/1/set",
                keyed,
                json!({ "offer": offer }),
                Some("offer.discounts"),
            ),
            ("/own", &[], offer.clone(), Some("discounts")),
            ("/Offer/1/start", &[], offer, Some("discounts")),
            ("/Offer/1/signals/percent", &[], json!(percent), None),
        ];
        for (route, headers, body, field) in requests {
            let response = server.post_with(route, headers, body);
            if percent == 100 {
                assert!(response.status < 300, "{response:?}");
                continue;
            }
            let problem = problem(&response, 400, "invalid-input");
            assert_eq!(problem["field"].as_str(), field, "{route}");
            assert!(problem["detail"].as_str().unwrap().ends_with(REASON));
            assert_eq!(server.activations(), 0);
        }
    }
}
