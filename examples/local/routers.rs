//! Routers: round-robin, consistent-hash and scatter-gather routing, groups, pool resizing and
//! replacement of stopped routees.
//!
//! ```sh
//! cargo run --bin routers
//! ```
//!
//! It prints:
//!
//! ```text
//! round-robin: cooks 0, 1, 2, 0, 1, 2
//! consistent hash: table 7 has the same cook 10 times out of 10
//! consistent hash: a fourth cook takes over some tables; no others move
//! scatter-gather: cook 2 replied first
//! scatter-gather: timed out without a reply
//! group: anna stopped, so berta handled 2 of 2
//! pool: 5 cooks, then 2; 30 of 30 dishes are done
//! pool: cook 0 was killed and replaced by kitchen-2
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use akt::pattern::router::{Router, RouterEvent};
use akt::prelude::*;
use akt::system::Subscribe;

type Outcome = Result<(), Box<dyn Error>>;

#[actor]
struct Cook {
    number: u64,
    dishes: Arc<AtomicU64>,
}

#[handlers]
impl Cook {
    /// Returns the number of the cook that handled the message.
    #[handler]
    pub fn cook(&mut self) -> u64 {
        self.dishes.fetch_add(1, Ordering::Relaxed);
        self.number
    }

    /// Cooks with higher numbers reply sooner. None replies for the secret recipe.
    #[allow(clippy::disallowed_methods, reason = "simulates slow work")]
    #[handler]
    pub async fn find(&mut self, recipe: String) -> u64 {
        if recipe == "secret" {
            std::future::pending::<()>().await;
        }
        let left = 2_u64.saturating_sub(self.number);
        tokio::time::sleep(Duration::from_millis(100 * left)).await;
        self.number
    }
}

/// Returns a factory of cooks numbered from 0, and their shared dish counter.
fn factory() -> (impl Fn() -> Cook + Send + Sync + 'static, Arc<AtomicU64>) {
    let next = AtomicU64::new(0);
    let dishes = Arc::new(AtomicU64::new(0));
    let done = Arc::clone(&dishes);
    let cook = move || Cook {
        number: next.fetch_add(1, Ordering::Relaxed),
        dishes: Arc::clone(&done),
    };
    (cook, dishes)
}

async fn round_robin(system: &ActorSystem) -> Outcome {
    let pool = Router::<Cook>::pool(system).size(3).round_robin();
    let kitchen = pool.spawn_with(factory().0).await?;
    let mut cooks = Vec::new();
    for _ in 0..6 {
        // The router has the methods of its routees.
        cooks.push(kitchen.cook().await?.to_string());
    }
    println!("round-robin: cooks {}", cooks.join(", "));
    Ok(())
}

async fn consistent_hash(system: &ActorSystem) -> Outcome {
    let pool = Router::<Cook>::pool(system).size(3).consistent_hash();
    let kitchen = pool.spawn_with(factory().0).await?;
    let table: CookRef = kitchen.keyed("table 7");
    let first = table.cook().await?;
    let mut same = 0;
    for _ in 0..10 {
        same += u32::from(table.cook().await? == first);
    }
    println!("consistent hash: table 7 has the same cook {same} times out of 10");
    let mut before = Vec::new();
    for table in 0..100 {
        before.push(kitchen.keyed(&table).cook().await?);
    }
    kitchen.resize(4).await?;
    for (table, before) in before.into_iter().enumerate() {
        let after = kitchen.keyed(&i32::try_from(table)?).cook().await?;
        assert!(
            after == before || after == 3,
            "only the new cook takes over"
        );
    }
    println!("consistent hash: a fourth cook takes over some tables; no others move");
    Ok(())
}

async fn scatter_gather(system: &ActorSystem) -> Outcome {
    let within = Duration::from_secs(1);
    let pool = Router::<Cook>::pool(system).size(3).scatter_gather(within);
    let kitchen = pool.spawn_with(factory().0).await?;
    let first = kitchen.find("soup".to_owned()).await?;
    println!("scatter-gather: cook {first} replied first");
    let nobody = kitchen.find("secret".to_owned()).await;
    assert_eq!(nobody, Err(AskError::Timeout));
    println!("scatter-gather: timed out without a reply");
    // Do not wait for the handlers that are still pending.
    kitchen.kill();
    Ok(())
}

async fn group(system: &ActorSystem) -> Outcome {
    let factory = factory().0;
    let group = Router::<Cook, _>::group(system).build();
    let anna = system.spawn(factory()).name("anna").await?;
    let berta = system.spawn(factory()).name("berta").await?;
    group.add(&anna)?;
    group.add(&berta)?;
    anna.stop();
    anna.stopped().await;
    let mut by_berta = 0;
    for _ in 0..2 {
        by_berta += group.cook().await?;
    }
    println!("group: anna stopped, so berta handled {by_berta} of 2");
    Ok(())
}

async fn changing(system: &ActorSystem) -> Outcome {
    let (factory, dishes) = factory();
    let pool = Router::<Cook>::pool(system).name("kitchen").size(2);
    let kitchen = pool.spawn_with(factory).await?;
    let small = 2;
    let large = 5;
    for size in [large, small] {
        for _ in 0..15 {
            kitchen.cook().tell()?;
        }
        kitchen.resize(size).await?;
    }
    kitchen.drain();
    kitchen.stopped().await;
    let dishes = dishes.load(Ordering::Relaxed);
    println!("pool: {large} cooks, then {small}; {dishes} of 30 dishes are done");
    Ok(())
}

async fn replacing(system: &ActorSystem) -> Outcome {
    let pool = Router::<Cook>::pool(system).name("kitchen").size(2);
    let kitchen = pool.spawn_with(factory().0).await?;
    let events = system.events().subscribe(Subscribe::lossless(16));
    for cook in kitchen.routees().iter().take(1) {
        cook.kill();
    }
    loop {
        if let RouterEvent::Replaced { routee, .. } = events.recv().await? {
            let name = routee.name();
            println!("pool: cook 0 was killed and replaced by {name}");
            return Ok(());
        }
    }
}

#[akt::main]
async fn main() -> Outcome {
    let system = ActorSystem::builder("routers").start()?;
    round_robin(&system).await?;
    consistent_hash(&system).await?;
    scatter_gather(&system).await?;
    group(&system).await?;
    changing(&system).await?;
    replacing(&system).await?;
    system.shutdown().await;
    Ok(())
}
