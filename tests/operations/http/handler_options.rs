//! A call has the options of its handler, with or without an idempotency key, whichever way it comes in.

use std::sync::atomic::Ordering;

use akt::actor::AskError;
use akt::grain::TransactionError;
use akt::http::Api;
use akt::prelude::*;
use akt::{Client, Node};
use akt_tests::nodes::PATIENCE;
use akt_tests::support::{Wait, eventually, soon, until};
use tokio::task::JoinHandle;

use crate::http::client::JSON;
use crate::http::fixtures::{PHRASE, Server, Shared, bare, member, runtime};

#[grain(key = u32, name = "Desk", durable, mailbox = priority, states(Open, Closed), reentrancy = exclusive)]
#[derive(Default)]
struct Desk {
    handled: Vec<String>,
    #[transient(keep)]
    unanswered: Vec<Reply<()>>,
}

#[handlers]
impl Desk {
    #[handler(http)]
    pub fn file(&mut self) {
        self.handled.push("file".into());
    }

    #[handler(http, priority = 1)]
    pub fn escalate(&mut self) {
        self.handled.push("escalate".into());
    }

    #[handler(http, in = Closed, otherwise = reject)]
    pub fn clean(&mut self) {}

    #[handler(http, in = Closed)]
    pub fn count(&mut self) {
        self.handled.push("count".into());
    }

    #[handler(http, reentrant)]
    pub fn interrupt(&mut self) {}

    #[handler(http, timeout = "50ms")]
    pub fn ignore(&mut self, reply: Reply<()>) {
        self.unanswered.push(reply);
    }

    #[handler(http, commit_on_error)]
    pub fn refuse(&mut self) -> Result<(), String> {
        self.handled.push("refuse".into());
        Err("no".into())
    }

    #[handler]
    pub fn close(&mut self, ctx: &mut Ctx<Self>) {
        self.handled.push("close".into());
        ctx.become_(DeskState::Closed);
    }

    /// Keeps the grain busy until the test lets it go on.
    #[handler]
    pub async fn hold(&self, ctx: &Ctx<Self>) {
        let shared = ctx.extension::<Shared>().unwrap();
        shared.started.fetch_add(1, Ordering::SeqCst);
        shared.gate.acquire().await.unwrap().forget();
    }

    /// Makes an exclusive request that lasts as long as the other grain is held.
    #[handler]
    pub fn consult(&mut self, other: u32, ctx: &mut Ctx<Self>) {
        let other = ctx.grain::<Self>(other);
        ctx.request(other.hold()).then(|_, _, _| {}).unwrap();
    }

    #[handler]
    pub fn send_all(&mut self, to: u32, ctx: &mut Ctx<Self>) {
        let to = ctx.grain::<Self>(to);
        ctx.send_durable(to.count());
        ctx.send_durable(to.file());
        ctx.send_durable(to.escalate());
        ctx.send_durable(to.close());
    }

    #[handler]
    pub fn handled(&self) -> Vec<String> {
        self.handled.clone()
    }

    #[handler(priority = 1)]
    pub fn glance(&self) -> u64 {
        self.handled.len() as u64
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Sender {
    Host,
    Member,
    Client,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Entrance {
    Ask,
    Http,
    Transaction,
}

#[derive(Debug, Clone, Copy)]
struct Way {
    sender: Sender,
    entrance: Entrance,
    is_keyed: bool,
}

/// Returns each way with the key of a grain of its own.
fn ways(entrances: &[Entrance]) -> impl Iterator<Item = (u32, Way)> {
    let mut ways = Vec::new();
    for sender in [Sender::Host, Sender::Member, Sender::Client] {
        for &entrance in entrances {
            ways.extend([false, true].map(|is_keyed| Way {
                sender,
                entrance,
                is_keyed,
            }));
        }
    }
    (1..).zip(ways)
}

const ALL: [Entrance; 3] = [Entrance::Ask, Entrance::Http, Entrance::Transaction];

/// A transaction has its own timeout, and is always undone by an error.
const SINGLE_CALLS: [Entrance; 2] = [Entrance::Ask, Entrance::Http];

#[derive(Debug, PartialEq)]
enum Outcome {
    Replied,
    HandlerError,
    WrongState,
    TimedOut,
}

fn outcome_of<E: std::fmt::Debug>(result: Result<(), AskError<E>>) -> Outcome {
    match result {
        Ok(()) => Outcome::Replied,
        Err(AskError::Handler(_)) => Outcome::HandlerError,
        Err(AskError::Rejected(_)) => Outcome::WrongState,
        Err(AskError::Timeout) => Outcome::TimedOut,
        Err(other) => panic!("{other:?}"),
    }
}

struct Cluster {
    host: Node,
    /// In the order of [`Sender`]. Only the first one's node hosts the grains.
    servers: [Server; 3],
    _member: Node,
    _client: Client,
}

impl Cluster {
    fn start() -> Self {
        let runtime = runtime();
        let host = member(bare().grain::<Desk>(), None);
        let host = runtime.wait(host.start()).unwrap();
        let member = runtime.wait(member(bare(), Some(&host)).start()).unwrap();
        let client = Client::builder("shop")
            .contacts([host.cluster().local_node().addr])
            .identity(Identity::development_client(PHRASE, "web").unwrap())
            .remote(|remote| remote.bind("127.0.0.1:0"));
        let client = runtime.wait(client.start()).unwrap();
        let servers = [host.system(), member.system(), client.system()].map(|system| {
            let desk = system.grain::<Desk>(0);
            let is_reached = async || desk.handled().await.is_ok();
            runtime.wait(eventually("the host is known", is_reached));
            let api = Api::new(system).grain::<Desk>().public();
            Server::start(&runtime, system, 0, api)
        });
        Self {
            host,
            servers,
            _member: member,
            _client: client,
        }
    }

    fn run(&self, test: impl Future<Output = ()>) {
        self.servers[0].runtime.wait(test);
    }

    fn desk(&self, id: u32) -> DeskRef {
        self.host.grain::<Desk>(id)
    }

    fn send(&self, way: Way, id: u32, handler: &'static str) -> JoinHandle<Outcome> {
        let server = &self.servers[way.sender as usize];
        if way.entrance != Entrance::Http {
            return tokio::spawn(call(server.system.clone(), way, id, handler));
        }
        let headers = [JSON, "Idempotency-Key: k"];
        let headers = &headers[..=usize::from(way.is_keyed)];
        let pending = server.begin("POST", &format!("/Desk/{id}/{handler}"), headers, "{}");
        tokio::task::spawn_blocking(move || match pending.response() {
            response if response.status == 204 => Outcome::Replied,
            response => match response.json()["type"].as_str().unwrap() {
                "urn:akt:handler-error" => Outcome::HandlerError,
                "urn:akt:wrong-state" => Outcome::WrongState,
                "urn:akt:outcome-unknown" => Outcome::TimedOut,
                _ => panic!("{way:?}: {response:?}"),
            },
        })
    }

    /// Returns once `start` has made a grain run `hold`.
    async fn hold(&self, start: impl FnOnce()) {
        let shared = self.servers[0].shared();
        let before = shared.started.load(Ordering::SeqCst);
        start();
        let is_held = || shared.started.load(Ordering::SeqCst) > before;
        until("the grain is busy", is_held).await;
    }

    fn release(&self) {
        self.servers[0].shared().gate.add_permits(1);
    }

    async fn until_stats(&self, id: u32, holds: impl Fn(akt::remote::RemoteActorStats) -> bool) {
        let desk = self.desk(id);
        let remote = self.host.remote().unwrap();
        let has_arrived = async || holds(remote.actor_stats(&desk).await.unwrap());
        eventually("the call arrives", has_arrived).await;
    }
}

async fn call(system: ActorSystem, way: Way, id: u32, handler: &str) -> Outcome {
    let desk = system.grain::<Desk>(id);
    let call = match handler {
        "refuse" if way.is_keyed => return outcome_of(desk.refuse().idempotency_key("k").await),
        "refuse" => return outcome_of(desk.refuse().await),
        "file" => desk.file(),
        "escalate" => desk.escalate(),
        "clean" => desk.clean(),
        "count" => desk.count(),
        "interrupt" => desk.interrupt(),
        "ignore" => desk.ignore(),
        _ => panic!("{handler}"),
    };
    if way.entrance == Entrance::Ask {
        return outcome_of(match way.is_keyed {
            true => call.idempotency_key("k").await,
            false => call.await,
        });
    }
    let mut transaction = system.transaction(vec![call]);
    if way.is_keyed {
        transaction = transaction.idempotency_key(handler);
    }
    outcome_of(match transaction.await {
        Ok(_) => Ok(()),
        Err(TransactionError::Aborted { fault, .. }) => Err(fault),
        Err(other) => panic!("{way:?}: {other:?}"),
    })
}

async fn ended(call: JoinHandle<Outcome>) -> Outcome {
    // This is shorter than the default timeout of an ask.
    let outcome = tokio::time::timeout(PATIENCE, call).await;
    outcome.expect("the call ends").unwrap()
}

#[test]
fn call_keeps_its_priority() {
    let cluster = Cluster::start();
    cluster.run(async {
        for (id, way) in ways(&ALL) {
            let desk = cluster.desk(id);
            cluster.hold(|| desk.hold().tell().unwrap()).await;
            let first = cluster.send(way, id, "file");
            cluster.until_stats(id, |stats| stats.mailbox == 1).await;
            let second = cluster.send(way, id, "escalate");
            cluster.until_stats(id, |stats| stats.mailbox == 2).await;
            cluster.release();

            assert_eq!(ended(first).await, Outcome::Replied, "{way:?}");
            assert_eq!(ended(second).await, Outcome::Replied, "{way:?}");
            let handled = desk.handled().await.unwrap();
            assert_eq!(handled, ["escalate", "file"], "{way:?}");
        }
    });
}

#[test]
fn call_is_handled_only_in_its_states() {
    let cluster = Cluster::start();
    cluster.run(async {
        for (id, way) in ways(&ALL) {
            let rejected = ended(cluster.send(way, id, "clean")).await;
            assert_eq!(rejected, Outcome::WrongState, "{way:?}");

            let stashed = cluster.send(way, id, "count");
            cluster.until_stats(id, |stats| stats.stashed == 1).await;
            cluster.desk(id).close().await.unwrap();
            assert_eq!(ended(stashed).await, Outcome::Replied, "{way:?}");
            let handled = cluster.desk(id).handled().await.unwrap();
            assert_eq!(handled, ["close", "count"], "{way:?}");
        }
    });
}

#[test]
fn reentrant_call_passes_an_exclusive_request() {
    let cluster = Cluster::start();
    cluster.run(async {
        for (id, way) in ways(&ALL) {
            let desk = cluster.desk(id);
            cluster.hold(|| desk.consult(0).tell().unwrap()).await;
            let outcome = ended(cluster.send(way, id, "interrupt")).await;
            assert_eq!(outcome, Outcome::Replied, "{way:?}");
            cluster.release();
        }
    });
}

#[test]
fn call_keeps_its_timeout_and_commits_on_error() {
    let cluster = Cluster::start();
    cluster.run(async {
        for (id, way) in ways(&SINGLE_CALLS) {
            let refused = ended(cluster.send(way, id, "refuse")).await;
            assert_eq!(refused, Outcome::HandlerError, "{way:?}");
            let handled = cluster.desk(id).handled().await.unwrap();
            assert_eq!(handled, ["refuse"], "{way:?}");

            let ignored = ended(cluster.send(way, id, "ignore")).await;
            assert_eq!(ignored, Outcome::TimedOut, "{way:?}");
        }
    });
}

#[test]
fn read_of_a_view_keeps_its_priority() {
    let cluster = Cluster::start();
    cluster.run(async {
        for (id, server) in (1..).zip(&cluster.servers) {
            let mut view = server.system.grain::<Desk>(id).glance().watch();
            assert_eq!(soon(view.recv()).await, Some(Ok(0)));

            // The first change makes the view read while the second waits in the mailbox.
            let desk = cluster.desk(id);
            let changes = || {
                desk.file().tell().unwrap();
                desk.hold().tell().unwrap();
                desk.file().tell().unwrap();
            };
            cluster.hold(|| desk.hold().tell().unwrap()).await;
            changes();
            cluster.hold(|| cluster.release()).await;
            let read = tokio::spawn(async move { view.recv().await });
            cluster.until_stats(id, |stats| stats.mailbox == 2).await;
            cluster.release();
            assert_eq!(soon(read).await.unwrap(), Some(Ok(1)));
        }
    });
}

#[test]
fn stored_calls_wait_for_their_states_and_otherwise_keep_their_order() {
    let cluster = Cluster::start();
    cluster.run(async {
        cluster.desk(0).send_all(1).await.unwrap();
        let desk = cluster.desk(1);
        let are_handled = async || desk.handled().await.unwrap().len() == 4;
        eventually("the sends are handled", are_handled).await;
        let handled = desk.handled().await.unwrap();
        assert_eq!(handled, ["file", "escalate", "close", "count"]);
    });
}
