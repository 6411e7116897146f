//! The program of the soak test: a fixed rate of work, most of it under names that never repeat.

use std::error::Error;
use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use akt::Node;
use akt::crdt::{Consistency, Key, ORSet, Replicator};
use akt::prelude::*;
use akt::pubsub::PubSub;
use akt::saga::{Saga, SagaCtx};
use tokio::time::{MissedTickBehavior, interval, timeout};

use crate::ALLOCATOR;

const ROUND_INTERVAL: Duration = Duration::from_millis(250);
const ROUND_TIMEOUT: Duration = Duration::from_secs(20);

/// The store keeps a row for each key that was ever written, so those keys come from a fixed set.
const STORED_KEYS: u64 = 600;

static COMPLETED: AtomicU64 = AtomicU64::new(0);
static FAILED: AtomicU64 = AtomicU64::new(0);
static REMINDERS: AtomicU64 = AtomicU64::new(0);

#[grain(key = u64, idle = "2s")]
#[derive(Default)]
struct Session {
    text: String,
}

#[handlers]
impl Session {
    #[handler]
    pub fn write(&mut self, text: String) {
        self.text = text;
    }
}

#[grain(key = u64, name = "akt-tests.Basket", durable, idle = "2s")]
#[derive(Default)]
struct Basket {
    items: u64,
}

#[handlers]
impl Basket {
    #[handler]
    pub fn items(&self) -> u64 {
        self.items
    }

    #[handler]
    pub fn add(&mut self, ctx: &mut Ctx<Self>) {
        self.items += 1;
        ctx.reminder("expiry")
            .once(Duration::from_secs(3), |me| me.expire());
    }

    #[handler]
    pub fn expire(&mut self, ctx: &mut Ctx<Self>) {
        REMINDERS.fetch_add(1, Relaxed);
        ctx.delete_state();
    }
}

#[message]
struct Checkout {
    basket: u64,
}

impl Saga for Checkout {
    const NAME: &'static str = "soak.Checkout";
    const RETENTION: Option<Duration> = Some(Duration::from_secs(5));
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        let basket = ctx.grain::<Basket>(self.basket);
        ctx.call(basket.add()).await;
        Ok(ctx.call(basket.items()).await)
    }
}

#[actor]
struct Listener;

#[handlers]
impl Listener {
    #[handler(message)]
    pub fn on_number(&self, _number: u64) {}
}

#[derive(Clone)]
struct Services {
    node: Node,
    pubsub: PubSub,
    data: Replicator,
}

impl Services {
    async fn round(&self, id: u64) -> Result<(), Box<dyn Error + Send + Sync>> {
        let node = &self.node;
        node.grain::<Session>(id).write("x".repeat(1024)).await?;
        node.grain::<Basket>(id).items().await?;

        let listener = node.system().spawn(Listener).await?;
        let topic = self.pubsub.topic::<u64>(&format!("round.{id}"))?;
        topic.subscribe(&listener)?;
        let published = topic.publish_acked(id).await;
        listener.stop();
        published?;

        let key = Key::<ORSet<u64>>::new(id.to_string());
        self.data
            .update(&key, Consistency::Local, |set| set.insert(&id))
            .await?;
        self.data.delete(&key, Consistency::Majority).await?;

        if id.is_multiple_of(2) {
            let basket = id / 2 % STORED_KEYS;
            let saga = node.saga::<Checkout>(basket.to_string());
            saga.start(Checkout { basket }).await?;
        }
        Ok(())
    }

    /// Prints the fields of `Sample` in their order, except those of the store.
    fn report(&self) {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let line = status.lines().find(|line| line.starts_with("VmRSS:"));
        let resident = line.and_then(|line| line.split_whitespace().nth(1));
        println!(
            "sample {} {} {} {} {} {}",
            ALLOCATOR.allocated() / 1024,
            resident.unwrap_or("0"),
            self.node.remote().unwrap().stats().connections,
            COMPLETED.load(Relaxed),
            FAILED.load(Relaxed),
            REMINDERS.load(Relaxed),
        );
    }
}

#[tokio::main(worker_threads = 2)]
pub async fn run(folder: &Path) {
    tracing_subscriber::fmt()
        .with_max_level(tracing::Level::WARN)
        .init();
    let builder =
        Node::builder("soak").store(format!("sqlite://{}", folder.join("store.db").display()));
    let builder = builder
        .grain::<Session>()
        .grain::<Basket>()
        .saga::<Checkout>();
    let node = builder.start().await.unwrap();
    let pubsub = PubSub::builder(node.cluster()).start().await.unwrap();
    // Every node has this subscription, so each message also crosses to the others.
    let listener = node.system().spawn(Listener).await.unwrap();
    pubsub
        .topics::<u64>("round.*")
        .unwrap()
        .subscribe(&listener)
        .unwrap();
    let data = Replicator::builder(node.cluster())
        .max_keys(200)
        .start()
        .await
        .unwrap();
    println!("ready");
    std::thread::spawn(|| {
        std::io::stdin().lines().for_each(drop);
        // The test has died.
        std::process::exit(1);
    });
    let services = Services {
        node: node.clone(),
        pubsub,
        data,
    };
    tokio::select! {
        () = drive(services) => {}
        _ = node.terminated() => {}
    }
}

async fn drive(services: Services) {
    let mut ticks = interval(ROUND_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let started = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    for id in u64::try_from(started.as_nanos()).unwrap()..u64::MAX {
        ticks.tick().await;
        if id.is_multiple_of(4) {
            services.report();
        }
        let services = services.clone();
        tokio::spawn(async move {
            match timeout(ROUND_TIMEOUT, services.round(id)).await {
                Ok(Ok(())) => COMPLETED.fetch_add(1, Relaxed),
                _ => FAILED.fetch_add(1, Relaxed),
            }
        });
    }
}
