//! Asks between actors: reentrant and exclusive requests, deferred replies and deadlock detection.
//!
//! ```sh
//! cargo run --bin reentrancy
//! ```
//!
//! It prints:
//!
//! ```text
//! a customer is greeted
//! a request: 3 pens are left
//! customers so far: 1
//! an exclusive request: 3 pens are left
//! a customer is greeted
//! deferred reply: 3 pens, and 2 customers when it began
//! deadlock: /user/ben → /user/ann → /user/ben
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::error::Error;

use akt::prelude::*;

/// Defers its replies until it is open.
#[actor]
#[derive(Default)]
struct Store {
    open: bool,
    asked: Vec<Reply<u32>>,
}

#[handlers]
impl Store {
    #[handler]
    pub fn pens(&mut self, reply: Reply<u32>) {
        if self.open {
            reply.ok(3);
        } else {
            self.asked.push(reply);
        }
    }

    #[handler]
    pub fn set_open(&mut self, open: bool) {
        self.open = open;
        if open {
            self.asked.drain(..).for_each(|reply| reply.ok(3));
        }
    }
}

/// Handles other messages while a request is pending, unless the request is exclusive.
#[actor(reentrancy = all)]
struct Shop {
    store: StoreRef,
    customers: u32,
}

#[handlers]
impl Shop {
    #[handler]
    pub fn greet(&mut self) {
        self.customers += 1;
        println!("a customer is greeted");
    }

    /// Runs even during an exclusive request.
    #[handler(reentrant)]
    pub fn customers(&self) -> u32 {
        self.customers
    }

    /// The callback runs in the actor between messages, with mutable access to its state.
    #[handler]
    pub fn ask(&mut self, exclusive: bool, reply: Reply<u32>, ctx: &mut Ctx<Self>) {
        let mut request = ctx.request(self.store.pens());
        if exclusive {
            request = request.exclusive(); // other messages wait for the reply
        }
        let sent = request.then(move |_, _, pens| {
            let kind = if exclusive { "an exclusive" } else { "a" };
            if let Ok(pens) = pens {
                println!("{kind} request: {pens} pens are left");
                reply.ok(pens);
            }
        });
        if let Err(too_many) = sent {
            println!("{too_many}"); // `reply` was dropped, so the caller gets `NoReply`
        }
    }

    /// Reads the state, then returns a future that runs while the actor handles other messages.
    #[handler]
    pub fn report(&mut self) -> impl Future<Output = Result<String, AskError>> + Send + use<> {
        let customers = self.customers;
        let store = self.store.clone();
        async move {
            let pens = store.pens().await?;
            Ok(format!(
                "{pens} pens, and {customers} customers when it began"
            ))
        }
    }
}

/// Forwards a call and waits for the reply.
#[actor]
struct Phone;

#[handlers]
impl Phone {
    #[handler]
    pub async fn call(&self, mut others: Vec<PhoneRef>) -> Result<(), String> {
        let Some(next) = others.pop() else {
            return Ok(());
        };
        next.call(others).await.map_err(|error| match error {
            AskError::Handler(further) => further,
            AskError::Deadlock(cycle) => cycle.to_string(),
            other => other.to_string(),
        })
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let system = ActorSystem::builder("street").start()?;
    let store = system.spawn(Store::default()).await?;
    let shop = Shop {
        store: store.clone(),
        customers: 0,
    };
    let shop = system.spawn(shop).await?;

    let pens = shop.ask(false).into_future();
    shop.greet().await?; // handled while the request is in flight
    store.set_open(true).await?;
    pens.await?;

    store.set_open(false).await?;
    let pens = shop.ask(true).into_future();
    let greeted = shop.greet().into_future(); // waits for the request to complete
    println!("customers so far: {}", shop.customers().await?);
    store.set_open(true).await?;
    pens.await?;
    greeted.await?;

    println!("deferred reply: {}", shop.report().await?);

    let ann = system.spawn(Phone).name("ann").await?;
    let ben = system.spawn(Phone).name("ben").await?;
    if let Err(AskError::Handler(cycle)) = ann.call(vec![ann.clone(), ben]).await {
        println!("deadlock: {cycle}");
    }
    system.shutdown().await;
    Ok(())
}
