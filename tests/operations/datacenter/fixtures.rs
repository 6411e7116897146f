//! The actors under test, and nodes that host them.

use std::time::Duration;

use akt::Node;
use akt::datacenter::{DatacenterConfig, Datacenters, InMemory, Record};
use akt::grain::GrainKind;
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::remote::{ActorKind, Spawnable};
use akt_tests::harness::Network;
pub use akt_tests::support::eventually;

pub const PATIENCE: Duration = Duration::from_secs(60);
pub const PHRASE: &str = "datacenters";

pub fn datacenter_of(system: &ActorSystem) -> String {
    Datacenters::of(system).unwrap().local().name().to_owned()
}

/// Exists once in each datacenter.
#[grain(key = u64)]
#[derive(Default)]
pub struct Counter(u64);

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self, ctx: &Ctx<Self>) -> (String, u64) {
        self.0 += 1;
        (datacenter_of(&ctx.system()), self.0)
    }

    #[handler]
    pub fn get(&self) -> u64 {
        self.0
    }

    #[handler]
    pub async fn add_to(&self, other: CounterRef) -> Result<(String, u64), String> {
        other.add().await.map_err(|error| error.to_string())
    }

    #[handler]
    pub fn echo(&self, other: CounterRef) -> CounterRef {
        other
    }
}

/// Has a home for each key.
#[grain(key = u64)]
#[derive(Default)]
pub struct Account(u64);

#[handlers]
impl Account {
    #[handler]
    pub fn add(&mut self, ctx: &Ctx<Self>) -> (String, u64) {
        self.0 += 1;
        (datacenter_of(&ctx.system()), self.0)
    }

    #[handler]
    pub fn print(&self, id: u64, ctx: &Ctx<Self>) {
        println!("handled {} {id}", ctx.key());
    }
}

pub fn home(key: &u64) -> &'static str {
    if key.is_multiple_of(2) { "eu" } else { "us" }
}

#[actor(remote)]
pub struct Worker(pub u64);

impl Spawnable for Worker {
    type Args = u64;
}

#[handlers]
impl Worker {
    /// Returns the datacenter, the name of the node and the argument.
    #[handler]
    pub fn describe(&self, ctx: &Ctx<Self>) -> (String, String, u64) {
        let node = Grains::of(&ctx.system())
            .unwrap()
            .cluster()
            .name()
            .to_owned();
        (datacenter_of(&ctx.system()), node, self.0)
    }
}

pub fn plane() -> InMemory {
    InMemory::new(Duration::from_secs(60))
}

pub fn config(local: impl Into<Record>, plane: &InMemory) -> DatacenterConfig {
    DatacenterConfig::new(local, plane.clone()).refresh_interval(Duration::from_millis(100))
}

/// Returns a node that hosts nothing.
pub fn bare(config: DatacenterConfig) -> NodeBuilder {
    Node::builder("shop")
        .listen("127.0.0.1:0")
        .identity(Identity::development(PHRASE).unwrap())
        .read_env(false)
        .handle_signals(false)
        .datacenter(config)
}

pub fn hosting(node: NodeBuilder) -> NodeBuilder {
    node.grain::<Counter>()
        .grain_kind(GrainKind::<Account>::default().home(home))
        .actor(ActorKind::<Worker>::new(|arg| Worker(*arg)))
}

/// Returns a node of `eu` or `us`, which trust each other.
pub fn builder(local: impl Into<Record>, plane: &InMemory) -> NodeBuilder {
    hosting(bare(config(local, plane).trust(["eu", "us"])))
}

/// Connects a node through the relay, as its node `index`.
pub fn relayed(node: NodeBuilder, network: &Network, index: usize) -> NodeBuilder {
    let (listen, advertise) = network.addresses(index);
    node.listen(listen).advertise(advertise)
}

pub async fn start(node: NodeBuilder) -> Node {
    within(node.start()).await.unwrap()
}

pub async fn join(node: NodeBuilder, seed: &Node) -> Node {
    start(node.seeds([seed.cluster().local_node().addr])).await
}

pub fn all(node: &Node) -> &Datacenters {
    node.datacenters().unwrap()
}

/// Waits until `node` can call exactly this many members of a datacenter.
pub async fn reaches(node: &Node, datacenter: &str, members: usize) {
    until(&format!("{members} members of {datacenter}"), || {
        all(node)
            .table()
            .get(datacenter)
            .is_some_and(|info| info.members == members)
    })
    .await;
}

/// Starts `eu` and `us` with one node each, and connects them.
pub async fn pair(eu: NodeBuilder, us: NodeBuilder) -> (Node, Node) {
    let eu = start(eu).await;
    let us = start(us).await;
    for (node, other) in [(&eu, "us"), (&us, "eu")] {
        reaches(node, other, 1).await;
        until("the record", || {
            all(node).table().get(other).unwrap().version.is_some()
        })
        .await;
    }
    (eu, us)
}

pub async fn within<F: IntoFuture>(future: F) -> F::Output {
    tokio::time::timeout(PATIENCE, future)
        .await
        .expect("timed out")
}

pub async fn until(what: &str, holds: impl Fn() -> bool) {
    eventually(what, async || holds()).await;
}

pub fn at(datacenter: &str, count: u64) -> (String, u64) {
    (datacenter.to_owned(), count)
}
