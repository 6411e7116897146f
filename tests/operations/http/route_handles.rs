//! Each handle that a hand-written route gets from its system carries the request into a task, and nowhere else.

use std::net::SocketAddr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use akt::actor::{AnyRef, Owned, WeakActorRef};
use akt::datacenter::{DatacenterConfig, Datacenters, InMemory};
use akt::http::{Api, Json};
use akt::pattern::router::Router;
use akt::prelude::*;
use akt::remote::{ActorKind, Spawnable};
use akt_tests::nodes::PATIENCE;
use akt_tests::support::Wait;
use axum::extract::{Path, State};
use axum::routing::post;
use serde_json::json;

use crate::http::fixtures::{Server, bare, member, runtime};
use crate::http::route_repeats::{Basket, items};

#[protocol(remote)]
pub trait Filler {
    fn fill(&self, basket: String);
}

/// Relays its calls to a durable grain, which refuses those of a retry.
#[actor(remote, name = "Agent")]
pub struct Agent;

impl Spawnable for Agent {
    type Args = ();
}

#[handlers(Filler)]
impl Agent {
    #[handler]
    pub async fn fill(&mut self, basket: String, ctx: &Ctx<Self>) {
        let _ = ctx.grain::<Basket>(basket).add(1).await;
    }

    #[handler(message)]
    pub async fn on_order(&mut self, basket: String, ctx: &Ctx<Self>) {
        self.fill(basket, ctx).await;
    }

    #[handler]
    pub fn flush(&self) {}

    #[handler(local)]
    pub async fn delegate(&mut self, to: AgentRef, basket: String) {
        to.fill(basket).await.unwrap();
    }
}

/// The public ways from a system to a reference to an actor. `route_repeats` has those to grains, topics and events.
const WAYS: [&str; 25] = [
    "find",
    "spawn",
    "spawn-with",
    "start",
    "reactivating",
    "any",
    "any-clone",
    "any-parent",
    "any-child",
    "weak",
    "pool",
    "keyed-router",
    "routee",
    "cluster-system",
    "cluster-spawn",
    "cluster-lookup",
    "remote-lookup",
    "remote-lookup-host",
    "remote-spawn",
    "remote-spawn-child",
    "remote-parent",
    "remote-child",
    "datacenter-spawn",
    "datacenter-lookup",
    "datacenter-member",
];

/// The handles that are made from a reference, and cannot be converted back.
const CONVERSIONS: [&str; 3] = ["narrow", "recipient", "owned"];

async fn agent_by(way: &str, system: &ActorSystem) -> AgentRef {
    let any = |name: &str| system.find_any(name).unwrap();
    let typed = |actor: &AnyRef| AgentRef::from_actor_ref(actor.downcast().unwrap());
    let pool = || Router::<Agent>::pool(system).size(1).spawn_with(|| Agent);
    let found = system.find::<Agent>("agent").unwrap();
    match way {
        "find" | "narrow" | "recipient" => found,
        "spawn" | "owned" => system.spawn(Agent).await.unwrap(),
        "spawn-with" => system.spawn_with(|| Agent).await.unwrap(),
        "start" => system.spawn(Agent).start().unwrap(),
        "reactivating" => {
            static SPAWNED: AtomicU32 = AtomicU32::new(0);
            let name = format!("agent-{}", SPAWNED.fetch_add(1, Ordering::Relaxed));
            let spawn = system.spawn_with(|| Agent).name(name);
            spawn.reactivate().await.unwrap()
        }
        "any" => typed(&any("agent")),
        "any-clone" => typed(&[any("agent")].to_vec()[0]),
        "any-parent" => typed(&any("agent/child").parent().unwrap()),
        "any-child" => typed(&any("agent").children()[0]),
        "weak" => {
            let weak = [found.downgrade().unwrap()].to_vec();
            AgentRef::from_actor_ref(weak[0].upgrade().unwrap())
        }
        "pool" => pool().await.unwrap().reference(),
        "keyed-router" => pool().await.unwrap().keyed("a"),
        "routee" => pool().await.unwrap().routees().remove(0),
        way => agent_in_cluster(way, system).await,
    }
}

fn other_member(cluster: &Cluster) -> SocketAddr {
    let members = cluster.members();
    let other = members.iter().find(|it| it.node != cluster.local_node());
    other.unwrap().node.addr
}

async fn agent_in_cluster(way: &str, system: &ActorSystem) -> AgentRef {
    let grains = Grains::of(system).unwrap();
    let cluster = grains.cluster();
    let remote = cluster.remote().unwrap();
    let other = other_member(cluster);
    let lookup = |name: &'static str| remote.lookup::<Agent>(other, name);
    let datacenter = Datacenters::of(system).unwrap().local();
    match way {
        "cluster-system" => cluster.system().find::<Agent>("agent").unwrap(),
        "cluster-spawn" => grains.spawn::<Agent>(()).await.unwrap(),
        "cluster-lookup" => grains.lookup::<Agent>("global").await.unwrap(),
        "remote-lookup" => lookup("agent").await.unwrap(),
        "remote-lookup-host" => {
            let host = other.to_string();
            remote.lookup_host::<Agent>(&host, "agent").await.unwrap()
        }
        "remote-spawn" => remote.spawn::<Agent>(other, ()).await.unwrap(),
        "remote-spawn-child" => {
            let parent = lookup("agent").await.unwrap();
            remote.spawn_child::<Agent>(&parent, ()).await.unwrap()
        }
        "remote-parent" => {
            let child = lookup("agent/child").await.unwrap();
            remote.parent::<Agent>(&child).await.unwrap().unwrap()
        }
        "remote-child" => {
            let parent = system.find::<Agent>("agent").unwrap();
            remote.children::<Agent>(&parent).await.unwrap().remove(0)
        }
        "datacenter-spawn" => datacenter.spawn::<Agent>(()).await.unwrap(),
        "datacenter-lookup" => datacenter.lookup::<Agent>("global").await.unwrap(),
        "datacenter-member" => {
            let found = datacenter.lookup_on_members::<Agent>("agent");
            found.await.unwrap()
        }
        other => panic!("unknown way `{other}`"),
    }
}

/// The reference that the latest attempt has used.
static KEPT: Mutex<Option<AgentRef>> = Mutex::new(None);

/// A task fills the basket. It gets its reference from the route if `place` is `route`, and otherwise finds it itself.
async fn fill(
    State(system): State<ActorSystem>,
    Path((way, place)): Path<(String, String)>,
) -> Json<()> {
    let given = match place.as_str() {
        "route" => Some(agent_by(&way, &system).await),
        _ => None,
    };
    let task = tokio::spawn(async move {
        let agent = match given {
            Some(agent) => agent,
            None => agent_by(&way, &system).await,
        };
        let basket = format!("{way}-{place}");
        match way.as_str() {
            "narrow" => agent.narrow::<FillerRef>().fill(basket).await.unwrap(),
            "recipient" => {
                agent.recipient::<String>().tell(basket).unwrap();
                agent.flush().await.unwrap();
            }
            "owned" => Owned::new(agent.clone()).fill(basket).await.unwrap(),
            _ => agent.fill(basket).await.unwrap(),
        }
        *KEPT.lock().unwrap() = Some(agent);
    });
    task.await.unwrap();
    Json(())
}

/// The weak reference that the first request has left for all later ones.
static CACHE: Mutex<Option<WeakActorRef<<Agent as Actor>::Protocol>>> = Mutex::new(None);

async fn fill_through_cache(State(system): State<ActorSystem>) -> Json<()> {
    let find = || system.find::<Agent>("agent").unwrap().downgrade().unwrap();
    let agent = CACHE.lock().unwrap().get_or_insert_with(find).upgrade();
    let agent = AgentRef::from_actor_ref(agent.unwrap());
    let task = tokio::spawn(async move { agent.fill("cached".to_owned()).await });
    task.await.unwrap().unwrap();
    Json(())
}

/// Each node has an `agent` with a `child`, and the cluster has a `global` one.
fn start() -> (Server, [akt::Node; 2]) {
    let runtime = runtime();
    let plane = InMemory::new(Duration::from_secs(60));
    let builder = || {
        let node = bare().datacenter(DatacenterConfig::new("eu", plane.clone()));
        node.actor(ActorKind::<Agent>::new(|()| Agent))
    };
    let nodes = runtime.wait(async {
        let host = member(builder().grain::<Basket>(), None);
        let host = host.start().await.unwrap();
        let other = member(builder(), Some(&host)).start().await.unwrap();
        for node in [&host, &other] {
            node.cluster().wait_for_members(2, PATIENCE).await.unwrap();
            node.grains().ready().await;
            let agent = node.system().spawn(Agent).name("agent").await.unwrap();
            let child = node.remote().unwrap().spawn_child::<Agent>(&agent, ());
            child.name("child").await.unwrap();
        }
        host.spawn_global::<Agent>(()).name("global").await.unwrap();
        [host, other]
    });
    let system = nodes[0].system();
    let api = Api::new(system)
        .route("/fill/{way}/{place}", post(fill))
        .route("/cached", post(fill_through_cache));
    (Server::start(&runtime, system, 0, api.public()), nodes)
}

fn send(server: &Server, path: &str, key: Option<&str>) {
    let header = key.map(|key| format!("Idempotency-Key: {key}"));
    let headers = Vec::from_iter(header.as_deref());
    let response = server.post_with(path, &headers, json!({}));
    assert_eq!(response.status, 204, "{path}");
}

/// Fills the basket through an actor and through a subscription that have kept the reference of a retry.
fn use_kept_reference(server: &Server, basket: &str) {
    let kept = KEPT.lock().unwrap().take().unwrap();
    server.runtime.wait(async {
        let keeper = server.system.spawn(Agent).await.unwrap();
        let delegated = keeper.delegate(kept.clone(), basket.to_owned());
        delegated.await.unwrap();

        let topic = server.system.topic::<String>(basket).unwrap();
        topic.subscribe(kept.as_actor_ref()).unwrap();
        assert_eq!(topic.publish(basket.to_owned()).taken, 1, "{basket}");
        kept.flush().await.unwrap();
    });
}

#[test]
fn retry_repeats_no_call_of_a_task_however_that_gets_its_reference() {
    let (server, _nodes) = start();
    let mut wrong = Vec::new();
    for way in WAYS.into_iter().chain(CONVERSIONS) {
        for place in ["route", "task"] {
            let basket = format!("{way}-{place}");
            let count_after = |key| {
                send(&server, &format!("/fill/{way}/{place}"), key);
                items(&server, &basket).len()
            };
            let counts = [None, None, Some("1"), Some("2"), Some("1")].map(count_after);
            if counts != [1, 2, 3, 4, 4] {
                wrong.push(format!("{basket}: {counts:?}"));
            } else if WAYS.contains(&way) {
                use_kept_reference(&server, &basket);
                assert_eq!(items(&server, &basket).len(), 6, "{basket}");
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn cached_weak_reference_belongs_to_the_route_that_upgrades_it() {
    let (server, _nodes) = start();
    let count_after = |key| {
        send(&server, "/cached", key);
        items(&server, "cached").len()
    };
    let keys = [Some("1"), Some("1"), Some("2"), Some("2"), None];
    assert_eq!(keys.map(count_after), [1, 1, 2, 2, 3]);
}
