//! The rule for every client of an outside service: it works while any one of its servers does, and
//! otherwise fails with an error that names the cause.

use std::future::ready;
use std::rc::Rc;

use akt::cluster::discovery::Discovery;
use akt::datacenter::ControlPlane;
use akt::integration::etcd::{Etcd, EtcdConfig, EtcdControlPlane};
use akt::integration::kafka::{KafkaConfig, KafkaPublisher};
use akt::integration::nats::{JetStreamPublisher, Nats, NatsConfig, NatsControlPlane};
use akt::prelude::*;
use akt::projection::{BrokerMessage, Feed, Payload, Projection, PublishError, Publisher};
use async_nats::ConnectOptions;
use async_nats::jetstream::{self, stream};
use futures_util::FutureExt;
use futures_util::future::{LocalBoxFuture, join_all};
use serde_json::{Value, json};
use tokio::sync::mpsc;

use crate::discovery::server::{Server, eventually, free_port, tls};
use crate::discovery::watch::{address, first, within};
use crate::discovery::{etcd, tls_proxy};

/// A client picks its first server at random, so each test uses this many of every type.
const COPIES: usize = 8;

/// A client of any type, and one use of it.
pub struct Client {
    name: &'static str,
    run: Box<dyn Fn() -> LocalBoxFuture<'static, Result<(), String>>>,
}

impl Client {
    fn new<C: 'static, F>(client: C, run: impl Fn(Rc<C>) -> F + 'static) -> Self
    where
        F: Future<Output = Result<(), String>> + 'static,
    {
        let client = Rc::new(client);
        Self {
            name: std::any::type_name::<C>(),
            run: Box::new(move || run(Rc::clone(&client)).boxed_local()),
        }
    }

    /// Any list but that of the local node fails the test.
    pub fn discovery(provider: impl Discovery) -> Self {
        Self::new(provider, |provider| async move {
            let list = first(&*provider).await.map_err(|error| error.to_string())?;
            assert_eq!(list, [address(1)]);
            Ok(())
        })
    }

    fn control_plane(plane: impl ControlPlane) -> Self {
        Self::new(plane, |plane| async move {
            let listed = async {
                plane.put("eu", b"record", None).await?;
                plane.list().await
            };
            assert_eq!(listed.await.map_err(|error| error.to_string())?.len(), 1);
            Ok(())
        })
    }

    fn publisher(publisher: impl Publisher, message: BrokerMessage) -> Self {
        Self::new(publisher, move |publisher| {
            let message = message.clone();
            async move {
                publisher
                    .publish(message)
                    .await
                    .map_err(|error| error.to_string())
            }
        })
    }
}

async fn expect_success(clients: &[Client]) {
    join_all(clients.iter().map(|client| async {
        assert_eq!((client.run)().await, Ok(()), "{}", client.name);
    }))
    .await;
}

pub async fn expect_failure(clients: &[Client], causes: &[impl AsRef<str>]) {
    join_all(clients.iter().map(|client| async {
        let error = (client.run)().await.expect_err(client.name);
        let is_named = causes.iter().all(|cause| error.contains(cause.as_ref()));
        assert!(is_named, "{}: {error}", client.name);
    }))
    .await;
}

/// Checks the clients that `clients` returns, which list all `servers`. Errors call those `names`.
pub async fn check_failover(
    servers: [Server; 3],
    names: [String; 3],
    clients: impl Fn() -> Vec<Client>,
) {
    let [mut down, mut frozen, mut healthy] = servers;
    down.kill();
    frozen.signal("STOP");
    let running: Vec<_> = (0..COPIES).flat_map(|_| clients()).collect();
    expect_success(&running).await;

    // A client may need a failure to notice that its server is gone.
    frozen.signal("CONT");
    healthy.kill();
    join_all(
        running
            .iter()
            .map(|client| eventually(async || (client.run)().await.is_ok())),
    )
    .await;

    frozen.kill();
    expect_failure(&clients(), &names).await;
}

#[grain(key = u64, name = "Ticker", durable(events = u64))]
#[derive(Default)]
struct Ticker;

#[handlers]
impl Ticker {
    #[on(event)]
    fn apply(&mut self, _event: u64) {}

    #[handler]
    pub fn tick(&self, ctx: &mut Ctx<Self>) {
        ctx.emit(1);
    }
}

struct FakeBroker(mpsc::UnboundedSender<BrokerMessage>);

impl Publisher for FakeBroker {
    fn publish(
        &self,
        message: BrokerMessage,
    ) -> impl Future<Output = Result<(), PublishError>> + Send {
        ready(
            self.0
                .send(message)
                .map_err(|error| PublishError::Unavailable(error.into())),
        )
    }
}

/// Only a projection can make a message.
async fn message() -> BrokerMessage {
    let (sender, mut messages) = mpsc::unbounded_channel();
    let payload = Payload::json(|event| event.value);
    let projection =
        Projection::publish("p", Feed::events::<Ticker>(), FakeBroker(sender), payload);
    let node = akt::Node::builder("shop")
        .read_env(false)
        .handle_signals(false);
    let node = node
        .store("memory:")
        .grain::<Ticker>()
        .projection(projection);
    let node = node.start().await.unwrap();
    node.grain::<Ticker>(1).tick().await.unwrap();
    let message = within(messages.recv()).await.unwrap();
    node.shutdown().await;
    message
}

fn nats_clients(config: &NatsConfig, message: &BrokerMessage) -> Vec<Client> {
    let publisher = JetStreamPublisher::new(config.clone(), "shop.ticks");
    vec![
        Client::discovery(Nats::new(config.clone())),
        Client::control_plane(NatsControlPlane::new(config.clone())),
        Client::publisher(publisher, message.clone()),
    ]
}

fn etcd_clients(config: &EtcdConfig) -> Vec<Client> {
    vec![
        Client::discovery(Etcd::new(config.clone())),
        Client::control_plane(EtcdControlPlane::new(config.clone())),
    ]
}

/// Starts a server with the publisher's stream, and returns its address. `admin` can do anything.
async fn start_nats(settings: Value) -> (Server, String) {
    let port = free_port();
    let mut server = Server::new(format!(
        "nats-server -a 127.0.0.1 -p {port} -js -sd data -c config"
    ));
    server.write("config", &format!("{settings:#}"));
    server.start("Server is ready").await;
    let address = format!("127.0.0.1:{port}");
    let admin = ConnectOptions::with_user_and_password("admin".into(), "secret".into());
    let context = jetstream::new(admin.tls_optional().connect(&address).await.unwrap());
    let stream = stream::Config {
        name: "shop".into(),
        subjects: vec!["shop.>".into()],
        ..Default::default()
    };
    context.create_stream(stream).await.unwrap();
    (server, address)
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn nats_needs_one_server() {
    let start = || start_nats(json!({ "debug": false }));
    let (a, b, c, message) = tokio::join!(start(), start(), start(), message());
    let names = [a.1, b.1, c.1];
    let config = NatsConfig::new(&names);
    check_failover([a.0, b.0, c.0], names, || nats_clients(&config, &message)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn etcd_needs_one_server() {
    let start = || etcd::start("http", "");
    let (a, b, c) = tokio::join!(start(), start(), start());
    let names = [a.1, b.1, c.1];
    let config = EtcdConfig::new(&names);
    check_failover([a.0, b.0, c.0], names, || etcd_clients(&config)).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn other_servers_do_not_hide_a_rejected_certificate() {
    let down = format!("127.0.0.1:{}", free_port());
    // The handshake fails before the proxy needs its target.
    let untrusted = tls_proxy::start(down.parse().unwrap()).await.to_string();
    let message = message().await;
    let mut clients = Vec::new();
    for servers in [[&down, &untrusted], [&untrusted, &down]] {
        clients.extend(nats_clients(
            &NatsConfig::new(servers).tls_first(),
            &message,
        ));
        clients.extend(etcd_clients(&EtcdConfig::new(
            servers.map(|at| format!("https://{at}")),
        )));
        let kafka = KafkaConfig::new(servers).tls(akt::integration::Tls::new());
        clients.push(Client::publisher(
            KafkaPublisher::new(kafka, "ticks"),
            message.clone(),
        ));
    }
    expect_failure(&clients, &["UnknownIssuer", &untrusted, &down]).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn nats_can_begin_with_the_tls_handshake() {
    let ((_server, plain), message) =
        tokio::join!(start_nats(json!({ "debug": false })), message());
    let proxy = tls_proxy::start(plain.parse().unwrap()).await;
    let config = NatsConfig::new([proxy.to_string()]).tls(tls());
    let clients = nats_clients(&config, &message);
    let failure = expect_failure(&clients, &["tls_first"]);
    let clients = nats_clients(&config.tls_first(), &message);
    tokio::join!(failure, expect_success(&clients));
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn nats_names_a_missing_permission() {
    // These are the permissions that the manual lists.
    let publish = json!([
        "akt.discovery.*",
        "shop.ticks",
        "$KV.akt_datacenters.>",
        "$JS.API.STREAM.CREATE.KV_akt_datacenters",
        "$JS.API.STREAM.INFO.KV_akt_datacenters",
        "$JS.API.STREAM.MSG.GET.KV_akt_datacenters",
    ]);
    let subscribe = json!(["akt.discovery.*", "_INBOX.>"]);
    let other = json!("other");
    let user = |name: &str, publish: &Value, subscribe: &Value| {
        let permissions = json!({ "publish": publish, "subscribe": subscribe });
        json!({ "user": name, "password": "secret", "permissions": permissions })
    };
    let users = json!([
        { "user": "admin", "password": "secret" },
        user("akt", &publish, &subscribe),
        user("mute", &other, &subscribe),
        user("deaf", &publish, &other),
    ]);
    let settings = json!({ "authorization": { "users": users, "timeout": 30 } });
    let ((_server, at), message) = tokio::join!(start_nats(settings), message());
    let down = format!("127.0.0.1:{}", free_port());
    let clients = |name| {
        nats_clients(
            &NatsConfig::new([&down, &at]).user(name, "secret"),
            &message,
        )
    };

    expect_success(&clients("akt")).await;
    expect_failure(&clients("mute"), &["Permissions Violation for Publish"]).await;
    expect_failure(
        &clients("deaf"),
        &["Permissions Violation for Subscription"],
    )
    .await;
    expect_failure(&clients("unknown"), &["authorization violation"]).await;
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn etcd_names_a_missing_permission() {
    let (_server, url) = etcd::start("http", "").await;
    for command in [
        "user add root:admin",
        "user grant-role root root",
        "user add akt:secret",
        "auth enable",
    ] {
        etcd::etcdctl(&url, command);
    }
    let config = |name, password| EtcdConfig::new([&url]).user(name, password);
    expect_failure(
        &etcd_clients(&config("akt", "secret")),
        &["denied access", "permission"],
    )
    .await;
    expect_success(&etcd_clients(&config("root", "admin"))).await;
}
