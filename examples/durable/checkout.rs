//! A checkout as a saga: it reserves an item, charges a card, waits for a person's approval, and ships.
//! If any of that fails, it undoes the rest.
//!
//! ```sh
//! cargo run --bin checkout --features saga
//! ```
//!
//! ```text
//! order 1: shipped
//! order 2: canceled (the order was rejected)
//! order 3: canceled (no approval came in time)
//! order 4: canceled (the card was declined)
//! 9 items are left, and the provider has kept 30
//! ```
#![allow(clippy::print_stdout, unreachable_pub, reason = "an example")]

use std::collections::HashMap;
use std::error::Error;
use std::sync::Mutex;
use std::time::Duration;

use akt::Node;
use akt::prelude::*;
use akt::saga::{FinalError, Saga, SagaCtx, SagaError, SagaSignal, SignalType, StepError};

#[grain(key = String, name = "checkout.Stock", durable)]
#[derive(Default)]
struct Stock {
    available: u32,
    shipped: u32,
}

#[handlers]
impl Stock {
    #[handler]
    pub fn add(&mut self, count: u32) -> u32 {
        self.available += count;
        self.available
    }

    #[handler]
    pub fn reserve(&mut self) -> Result<(), String> {
        self.available = self.available.checked_sub(1).ok_or("out of stock")?;
        Ok(())
    }

    #[handler]
    pub fn ship(&mut self) {
        self.shipped += 1;
    }
}

/// A fake payment provider. Like a real one, it charges once for each idempotency key.
#[derive(Default)]
struct Provider {
    charges: Mutex<HashMap<String, Charge>>,
}

struct Charge {
    order: String,
    amount: u32,
}

impl Provider {
    fn charge(&self, key: String, charge: Charge) -> Result<(), StepError> {
        if charge.amount > 100 {
            return Err(FinalError::new("the card was declined").into());
        }
        let mut charges = self.charges.lock().map_err(|error| error.to_string())?;
        charges.entry(key).or_insert(charge);
        Ok(())
    }

    fn refund(&self, order: &str) -> Result<(), StepError> {
        let mut charges = self.charges.lock().map_err(|error| error.to_string())?;
        charges.retain(|_, charge| charge.order != order);
        Ok(())
    }
}

#[message(name = "checkout.Decision")]
struct Decision {
    is_approved: bool,
}

impl SagaSignal for Decision {
    const NAME: &'static str = "decision";
}

#[message(name = "checkout.Checkout")]
struct Checkout {
    item: String,
    amount: u32,
    patience: Duration,
}

impl Saga for Checkout {
    const NAME: &'static str = "checkout.Checkout";
    // An order's ID is never reused, so the provider recognizes it even after a restore.
    const STABLE_KEYS: bool = true;
    const SHA256_KEYS: bool = true;
    // An operator can decide too, with `akt sagas signal`.
    const SIGNALS: &'static [SignalType] = &[SignalType::of::<Decision>()];
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let stock = ctx.grain::<Stock>(self.item);
        ctx.call(stock.reserve()).await?;
        ctx.compensate(stock.add(1));

        // The refund comes first, because an attempt that times out may still have charged.
        let provider = ctx.system().extension::<Provider>().ok_or("no provider")?;
        let refunder = provider.clone();
        let order = ctx.id().to_owned();
        let charge = Charge {
            order: order.clone(),
            amount: self.amount,
        };
        ctx.compensate_with("refund", move |_| async move { refunder.refund(&order) });
        let charged = ctx.try_step("charge", |key| async move { provider.charge(key, charge) });
        charged.await.map_err(|failure| failure.reason)?;

        ctx.set_progress("waiting for approval");
        let decision = ctx.receive_within::<Decision>(self.patience).await;
        if !decision.ok_or("no approval came in time")?.is_approved {
            return Err("the order was rejected".into());
        }
        ctx.call(stock.ship()).await;
        Ok(())
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let builder = Node::builder("checkout").store("memory:");
    let builder = builder.system(|system| system.extension(Provider::default()));
    let node = builder.grain::<Stock>().saga::<Checkout>().start().await?;
    let stock = node.grain::<Stock>("lamp".into());
    stock.add(10).await?;

    let day = Duration::from_hours(24);
    let moment = Duration::from_millis(200);
    let orders = [
        ("1", 30, day),
        ("2", 40, day),
        ("3", 50, moment),
        ("4", 500, day),
    ];
    for (id, amount, patience) in orders {
        let checkout = Checkout {
            item: "lamp".into(),
            amount,
            patience,
        };
        node.saga(id).start(checkout).await?;
    }

    // A webhook would do this. The key makes it safe for its sender to retry.
    for (id, is_approved) in [("1", true), ("2", false)] {
        let saga = node.saga::<Checkout>(id);
        let decision = saga.signal(Decision { is_approved });
        decision.idempotency_key("review").await?;
    }

    for (id, ..) in orders {
        match node.saga::<Checkout>(id).result().await {
            Ok(()) => println!("order {id}: shipped"),
            Err(SagaError::Failed(reason)) => println!("order {id}: canceled ({reason})"),
            Err(error) => return Err(error.into()),
        }
    }
    let left = stock.add(0).await?;
    let provider = node.system().extension::<Provider>().ok_or("no provider")?;
    let kept: u32 = {
        let charges = provider.charges.lock().map_err(|error| error.to_string())?;
        charges.values().map(|charge| charge.amount).sum()
    };
    println!("{left} items are left, and the provider has kept {kept}");
    node.shutdown().await;
    Ok(())
}

/// Fails when the calls or the stored types change, so that the change gets a review.
#[test]
fn schema_is_unchanged() {
    let lock = akt::schema::SchemaLock::new().actor::<Stock>();
    let lock = lock.message::<Checkout>().message::<Decision>();
    lock.check("durable/checkout.contracts.txt").unwrap();
}
