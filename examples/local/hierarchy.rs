//! Parent and child actors. An office spawns and watches desks, which stop when it stops.
//!
//! ```sh
//! cargo run --bin hierarchy
//! ```
//!
//! It prints:
//!
//! ```text
//! /user/office/alice takes a call
//! the name alice is already in use
//! bob has left: stopped
//! at work: alice, carol
//! carol has left: killed
//! alice goes home
//! the office closes
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::error::Error;

use akt::prelude::*;

#[actor]
struct Desk;

#[handlers]
impl Desk {
    #[handler]
    pub fn call(&self, ctx: &Ctx) {
        println!("{} takes a call", ctx.path());
    }

    #[on(stop)]
    fn lock(&mut self, ctx: &mut Ctx) {
        if ctx.path().name() == "alice" {
            println!("alice goes home");
        }
    }
}

#[actor]
struct Office;

#[handlers]
impl Office {
    #[on(start)]
    async fn open(&mut self, ctx: &mut Ctx) -> Result<(), StartError> {
        for name in ["alice", "bob", "carol"] {
            let desk = ctx.spawn(Desk).name(name).await?;
            ctx.watch(&desk)?;
        }
        Ok(())
    }

    #[handler]
    pub async fn hire(&mut self, name: String, ctx: &mut Ctx) -> Result<DeskRef, SpawnError> {
        ctx.spawn(Desk).name(name).await
    }

    #[handler]
    pub fn at_work(&self, ctx: &Ctx) -> Vec<String> {
        let children = ctx.children();
        children
            .iter()
            .map(|desk| desk.path().name().to_owned())
            .collect()
    }

    /// Runs once per watched desk, after that desk's last message.
    #[on(terminated)]
    fn left(&mut self, desk: Terminated) {
        println!("{} has left: {}", desk.path.name(), desk.reason);
    }

    /// Runs after all children have stopped.
    #[on(stop)]
    fn close(&mut self) {
        println!("the office closes");
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let system = ActorSystem::builder("town").start()?;
    let office = system.spawn(Office).name("office").await?;
    let find = |name: &str| system.find::<Desk>(name).ok_or("no such desk");
    find("office/alice")?.call().await?;
    if let Err(AskError::Handler(SpawnError::NameTaken(name))) = office.hire("alice".into()).await {
        println!("the name {name} is already in use");
    }
    let bob = find("office/bob")?;
    let carol = find("office/carol")?;
    bob.stop();
    bob.stopped().await;
    println!("at work: {}", office.at_work().await?.join(", "));
    carol.kill(); // stops immediately and skips the stop hook
    carol.stopped().await;
    office.at_work().await?;
    office.stop();
    office.stopped().await;
    system.shutdown().await;
    Ok(())
}
