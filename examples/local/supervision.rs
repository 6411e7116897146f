//! Supervision: resume, restart or escalate, chosen by an exhaustive match on the actor's error
//! type.
//!
//! ```sh
//! cargo run --bin supervision
//! ```
//!
//! It prints:
//!
//! ```text
//! the desk opens
//! resumed after a bad line: 2 lines read
//! restarted after a disk error: 0 lines read
//! restarted after a panic: 0 lines read
//! a fire is escalated to the desk
//! the desk opens
//! new reader: 0 lines read
//! ```
#![expect(clippy::print_stdout, unreachable_pub, reason = "example program")]

use std::error::Error;
use std::time::Duration;

use akt::prelude::*;
use akt::supervision::{Directive, Failure, Restart};

#[derive(Debug, Clone, Copy, thiserror::Error)]
enum Fault {
    #[error("a bad line")]
    BadLine,
    #[error("a bad disk")]
    BadDisk,
    #[error("a fire")]
    Fire,
}

#[actor(fails = Fault)]
#[derive(Default)]
struct Reader {
    lines: u32,
}

#[handlers]
impl Reader {
    #[handler]
    pub fn read(&mut self) -> u32 {
        self.lines += 1;
        self.lines
    }

    #[handler]
    pub fn lines(&self) -> u32 {
        self.lines
    }

    #[handler]
    pub fn fail(&mut self, fault: Fault, ctx: &mut Ctx) {
        ctx.fail(fault);
    }

    #[handler]
    pub fn average(&self, days: u32) -> u32 {
        self.lines / days // panics if `days` is 0
    }
}

fn decide(failure: &Failure<Fault>) -> Directive {
    match failure {
        Failure::Error(fault) => match **fault {
            Fault::BadLine => Directive::Resume,  // keep the current state
            Fault::BadDisk => Directive::Restart, // start again with fresh state
            Fault::Fire => Directive::Escalate,   // let the parent decide
        },
        Failure::Panic(_) | Failure::Start(_) => Directive::Restart,
        Failure::Other(_) | Failure::Child(_) => Directive::Stop,
    }
}

#[actor]
struct Desk {
    reader: Option<ReaderRef>,
}

#[handlers]
impl Desk {
    #[on(start)]
    async fn open(&mut self, ctx: &mut Ctx) -> Result<(), StartError> {
        println!("the desk opens");
        let reader = ctx
            .spawn_with(Reader::default)
            .restart(Restart::limit(5, Duration::from_secs(60)))
            .decide(decide);
        self.reader = Some(reader.await?);
        Ok(())
    }

    #[handler]
    pub fn reader(&self) -> Option<ReaderRef> {
        self.reader.clone()
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn Error>> {
    std::panic::set_hook(Box::new(|_| {})); // silence the intentional panic below
    let system = ActorSystem::builder("library").start()?;
    let desk = system.spawn_with(|| Desk { reader: None }).await?;
    let reader = desk.reader().await?.ok_or("the desk has no reader")?;
    reader.read().await?;
    reader.read().await?;
    reader.fail(Fault::BadLine).await?;
    println!(
        "resumed after a bad line: {} lines read",
        reader.lines().await?
    );
    reader.fail(Fault::BadDisk).await?;
    println!(
        "restarted after a disk error: {} lines read",
        reader.lines().await?
    );
    reader.read().await?;
    assert_eq!(reader.average(0).await, Err(AskError::Panicked));
    println!(
        "restarted after a panic: {} lines read",
        reader.lines().await?
    );
    println!("a fire is escalated to the desk");
    reader.fail(Fault::Fire).await?;
    reader.stopped().await; // by default, the desk restarts and spawns a new child
    let reader = desk.reader().await?.ok_or("the desk has no reader")?;
    println!("new reader: {} lines read", reader.lines().await?);
    system.shutdown().await;
    Ok(())
}
