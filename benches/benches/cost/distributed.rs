//! Remote and durable workloads, one operation at a time.
//!
//! Both ends of a connection are in this process. The store is in memory, so that only akt's work counts.

use akt::Node;
use akt::grain::MemoryThreshold;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};

use crate::{Workload, without_time_limits, workloads};

pub const WORKLOADS: &[Workload] = workloads! {
    100;
    "remote ask" => remote_ask,
    "durable write" => durable_write,
    "transfer" => transfer,
    "saga of three calls" => saga,
};

#[actor(remote, name = "Echo")]
struct Echo;

#[handlers]
impl Echo {
    #[handler]
    pub fn echo(&self, value: u64) -> u64 {
        value
    }
}

#[grain(key = u32, name = "Account", durable)]
#[derive(Default)]
struct Account(i64);

#[handlers]
impl Account {
    #[handler]
    pub fn change(&mut self, amount: i64) -> i64 {
        self.0 += amount;
        self.0
    }
}

#[message(name = "Deposits")]
struct Deposits;

impl Saga for Deposits {
    const NAME: &'static str = "Deposits";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        for key in 0..3 {
            ctx.call(ctx.grain::<Account>(key).change(1)).await;
        }
        Ok(())
    }
}

async fn listen(system: &ActorSystem) -> Remote {
    let identity = Identity::development("cost").unwrap();
    let builder = Remote::builder().bind("127.0.0.1:0").identity(identity);
    builder.start(system).await.unwrap()
}

async fn remote_ask(client: ActorSystem, times: u64) {
    let server = without_time_limits(ActorSystem::builder("server"));
    let server = server.start().unwrap();
    let address = listen(&server).await.local_addr();
    server.spawn(Echo).name("echo").await.unwrap();
    let remote = listen(&client).await;
    let echo = remote.lookup::<Echo>(address, "echo").await.unwrap();
    for value in 0..times {
        assert_eq!(echo.echo(value).await.unwrap(), value);
    }
    server.shutdown().await;
}

async fn start_node() -> Node {
    let builder = Node::builder("cost").read_env(false);
    let builder = builder
        .system(without_time_limits)
        .store(MemoryStore::new());
    // Memory is read on a timer, so the count would depend on the speed of the machine.
    let builder = builder.grains(|grains| grains.memory_threshold(MemoryThreshold::Off));
    let builder = builder.grain::<Account>().saga::<Deposits>();
    builder.start().await.unwrap()
}

async fn durable_write(_: ActorSystem, times: u64) {
    let node = start_node().await;
    let account = node.grain::<Account>(0);
    for _ in 0..times {
        account.change(1).await.unwrap();
    }
    node.shutdown().await;
}

async fn transfer(_: ActorSystem, times: u64) {
    let node = start_node().await;
    let from = node.grain::<Account>(0);
    let to = node.grain::<Account>(1);
    for _ in 0..times {
        let transfer = node.transaction((from.change(-1), to.change(1)));
        transfer.await.unwrap();
    }
    node.shutdown().await;
}

async fn saga(_: ActorSystem, times: u64) {
    let node = start_node().await;
    for id in 0..times {
        let saga = node.saga(id.to_string());
        saga.start(Deposits).await.unwrap();
        saga.result().await.unwrap();
    }
    node.shutdown().await;
}
