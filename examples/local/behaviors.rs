//! An actor as a state machine. Each handler declares the states in which it runs and what happens
//! to its message in other states.
//!
//! ```sh
//! cargo run --bin behaviors
//! ```
//!
//! It prints:
//!
//! ```text
//! a visitor knocks and waits
//! the door is Locked: lock rejected
//! the door is unlocked
//! come in, Ada
//! come in, Ben
//! alarm on: the door is Blocked
//! Cleo: rejected in state Blocked
//! alarm off: the door is Open
//! come in, Cleo
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::error::Error;

use akt::actor::StackFull;
use akt::prelude::*;

/// The first state listed is the initial state.
#[actor(states(Locked, Open, Blocked))]
struct Door;

#[handlers]
impl Door {
    #[handler(in = Locked)]
    pub fn unlock(&mut self, ctx: &mut Ctx<Self>) {
        println!("the door is unlocked");
        ctx.become_(DoorState::Open);
    }

    #[handler(in = Open, otherwise = reject)]
    pub fn lock(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(DoorState::Locked);
    }

    /// In other states, the message is stashed until the state changes.
    #[handler(in = Open)]
    pub fn knock(&mut self, who: String) {
        println!("come in, {who}");
    }

    /// In other states, the ask fails immediately.
    #[handler(in = Open, otherwise = reject)]
    pub fn hurry(&mut self, who: String) {
        println!("come in, {who}");
    }

    /// Without `in`, a handler runs in every state. `become_stacked` saves the previous state.
    #[handler]
    pub fn alarm(&mut self, ctx: &mut Ctx<Self>) -> Result<(), StackFull> {
        ctx.become_stacked(DoorState::Blocked)?;
        println!("alarm on: the door is {:?}", ctx.state());
        Ok(())
    }

    #[handler(in = Blocked, otherwise = dead_letter)]
    pub fn all_clear(&mut self, ctx: &mut Ctx<Self>) {
        ctx.unbecome();
        println!("alarm off: the door is {:?}", ctx.state());
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let system = ActorSystem::builder("house").start()?;
    let door = system.spawn(Door).await?;
    let ada = door.knock("Ada".into()).into_future(); // sent now; handled once the door is open
    println!("a visitor knocks and waits");
    if let Err(AskError::Rejected(state)) = door.lock().await {
        println!("the door is {state}: lock rejected");
    }
    door.unlock().await?;
    ada.await?;
    door.knock("Ben".into()).await?;
    door.alarm().await?;
    if let Err(AskError::Rejected(state)) = door.hurry("Cleo".into()).await {
        println!("Cleo: rejected in state {state}");
    }
    door.all_clear().await?;
    door.hurry("Cleo".into()).await?;
    system.shutdown().await;
    Ok(())
}
