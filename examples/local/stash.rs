//! A bounded stash. An actor defers messages until it is ready, then handles them in order
//! before any newer ones.
//!
//! ```sh
//! cargo run --bin stash
//! ```
//!
//! It prints:
//!
//! ```text
//! ann waits
//! bob waits
//! cid is sent away
//! the kitchen is ready, 2 were waiting
//! soup for ann
//! soup for bob
//! soup for dan
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::error::Error;

use akt::prelude::*;

#[actor(stash = 2)]
#[derive(Default)]
struct Kitchen {
    ready: bool,
}

#[handlers]
impl Kitchen {
    /// The reply handle is stashed with the message, so the caller keeps waiting.
    #[handler]
    pub fn order(&mut self, guest: String, reply: Reply<String>, ctx: &mut Ctx<Self>) {
        if self.ready {
            println!("soup for {guest}");
            return reply.ok(format!("{guest} is happy"));
        }
        let me = ctx.this();
        match ctx.stash(me.order(guest.clone()).reply_to(reply)) {
            Ok(()) => println!("{guest} waits"),
            // The error contains the message; dropping it fails the ask with `NoReply`.
            Err(_full) => println!("{guest} is sent away"),
        }
    }

    #[handler]
    pub fn light_the_fire(&mut self, ctx: &mut Ctx<Self>) {
        self.ready = true;
        println!("the kitchen is ready, {} were waiting", ctx.unstash_all());
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let system = ActorSystem::builder("inn").start()?;
    let kitchen = system.spawn(Kitchen::default()).await?;
    let order = |guest: &str| kitchen.order(guest.to_owned()).into_future();
    let ann = order("ann");
    let bob = order("bob");
    assert_eq!(order("cid").await, Err(AskError::NoReply));
    kitchen.light_the_fire().tell()?;
    let dan = order("dan");
    assert_eq!(dan.await?, "dan is happy");
    assert_eq!(
        (ann.await?, bob.await?),
        ("ann is happy".into(), "bob is happy".into())
    );
    system.shutdown().await;
    Ok(())
}
