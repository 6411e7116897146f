//! An application in which some tenants misbehave wherever their code runs.

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use akt::actor::StartError;
use akt::grain::{Finished, Task, TaskContext};
use akt::node::NodeBuilder;
use akt::persistence::store::EntityId;
use akt::projection::{BrokerMessage, Feed, Payload, Projection, PublishError, Publisher};
use akt::saga::{Saga, SagaCtx};
use akt::wire::KeyBytes;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::durable::fixtures::*;

/// The tenant that gets into trouble.
pub const BAD: u64 = 0;

/// The tenants of a bulk job have this key or a larger one, and get into the same trouble.
pub const BULK: u64 = 1_000_000;

/// The time that each item of a flood takes.
const FLOOD_COST: Duration = Duration::from_millis(50);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trouble {
    Slow,
    Stuck,
    Failing,
    /// The code is fine, but there is much work.
    Flooded,
}

/// Where a tenant's code runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    StartHook,
    Handler,
    Task,
    Projection,
    Publisher,
}

/// How often the tenants' code has completed. A bulk job counts as the tenant [`BULK`].
pub type Completions = BTreeMap<(Place, u64), usize>;

#[derive(Clone, Default)]
pub struct World {
    pub trouble: Arc<watch::Sender<Option<(Place, Trouble)>>>,
    pub completions: Arc<watch::Sender<Completions>>,
}

impl World {
    pub fn of(system: &ActorSystem) -> Self {
        Self::clone(&system.extension().unwrap())
    }

    pub fn host(&self, node: NodeBuilder) -> NodeBuilder {
        let node = node.system(|system| system.extension(self.clone()));
        let node = node.grain::<Tenant>().grain::<List>();
        node.task::<Export>().saga::<Visit>()
    }

    pub fn webhooks() -> Projection<u64, u64> {
        Projection::new(
            "webhooks",
            Feed::events::<Tenant>(),
            |event, system| async move {
                Ok(Self::of(&system).run(Place::Projection, event.key).await?)
            },
        )
    }

    pub fn publisher(&self) -> Projection<u64, u64> {
        let payload = Payload::new("text/plain", |_| Ok(Vec::new()));
        Projection::publish("broker", Feed::events::<Tenant>(), self.clone(), payload)
    }

    pub fn count(&self, place: Place, key: u64) -> usize {
        let completions = self.completions.borrow();
        completions.get(&(place, key)).copied().unwrap_or(0)
    }

    pub async fn completed(&self, place: Place, key: u64, count: usize) {
        let mut completions = self.completions.subscribe();
        let has_completed = |all: &Completions| all.get(&(place, key)) >= Some(&count);
        completions.wait_for(has_completed).await.unwrap();
    }

    async fn run(&self, place: Place, key: u64) -> Result<(), &'static str> {
        let trouble = *self.trouble.borrow();
        if let Some((troubled, trouble)) = trouble
            && troubled == place
            && (key == BAD || key >= BULK)
        {
            match trouble {
                Trouble::Slow => pass(2).await,
                Trouble::Stuck => drop(self.trouble.subscribe().wait_for(Option::is_none).await),
                Trouble::Failing => return Err("planned"),
                Trouble::Flooded => drop(timeout(FLOOD_COST, pending::<()>()).await),
            }
        }
        self.completions
            .send_modify(|all| *all.entry((place, key.min(BULK))).or_default() += 1);
        Ok(())
    }
}

/// A fake broker.
impl Publisher for World {
    async fn publish(&self, message: BrokerMessage) -> Result<(), PublishError> {
        let result = self.run(Place::Publisher, message.key.parse().unwrap());
        let unavailable = |error: &str| PublishError::Unavailable(error.into());
        result.await.map_err(unavailable)
    }
}

pub fn row_of(key: u64) -> EntityId {
    EntityId::new("Tenant", KeyBytes::of(&key).unwrap().as_slice().to_vec())
}

/// Returns tenants that share nothing with the bad one, not even a slice.
pub fn bystanders() -> impl Iterator<Item = u64> {
    (1..BULK).filter(|key| row_of(*key).slice() != row_of(BAD).slice())
}

#[grain(key = u64, name = "Tenant", durable(events = u64))]
#[derive(Default)]
pub struct Tenant {
    total: u64,
}

#[handlers]
impl Tenant {
    #[on(start)]
    async fn start(&self, ctx: &Ctx<Self>) -> Result<(), StartError> {
        let world = World::of(&ctx.system());
        let result = world.run(Place::StartHook, *ctx.key::<u64>()).await;
        result.map_err(|error| std::io::Error::other(error).into())
    }

    #[on(event)]
    fn apply(&mut self, amount: u64) {
        self.total += amount;
    }

    #[handler(http)]
    pub async fn work(&self, ctx: &mut Ctx<Self>) {
        let world = World::of(&ctx.system());
        if world.run(Place::Handler, *ctx.key::<u64>()).await.is_err() {
            panic!("planned");
        }
        ctx.emit(1);
    }

    #[handler]
    pub async fn delegate(&self, to: u64, ctx: &Ctx<Self>) {
        ctx.grain::<Self>(to).work().await.unwrap();
    }

    #[handler]
    pub fn remind(&self, count: usize, ctx: &mut Ctx<Self>) {
        for number in 0..count {
            ctx.reminder(&number.to_string())
                .once(Duration::from_millis(100), |this| this.work());
        }
    }

    #[handler]
    pub fn send_work(&self, to: u64, count: usize, ctx: &mut Ctx<Self>) {
        for _ in 0..count {
            ctx.send_durable(ctx.grain::<Self>(to).work());
        }
    }

    #[handler]
    pub fn export(&self, count: usize, ctx: &mut Ctx<Self>) {
        for number in 0..count {
            ctx.start_task(&number.to_string(), Export(*ctx.key::<u64>()));
        }
    }

    #[handler]
    pub fn exported(&self) {}

    #[handler]
    pub fn total(&self) -> u64 {
        self.total
    }
}

#[message]
pub struct Export(u64);

impl Task for Export {
    type Owner = Tenant;
    const NAME: &'static str = "Export";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        World::of(task.system()).run(Place::Task, self.0).await?;
        task.finish(|tenant| tenant.exported())
    }
}

#[message]
pub struct Visit(pub u64);

impl Saga for Visit {
    const NAME: &'static str = "Visit";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let tenant = ctx.grain::<Tenant>(self.0);
        ctx.call(tenant.work()).await;
        Ok(())
    }
}
