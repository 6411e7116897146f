//! The durable tasks.

use akt::grain::{Finished, Task, TaskContext};
use akt::prelude::*;
use tokio::sync::Semaphore;

use super::{Basket, Wallet};
use crate::plan::OpId;
use crate::world::{Mark, SECOND, World, pass};

pub const PAGES: u32 = 3;

/// Has a wallet's statement printed by the provider, a page at a time.
#[message]
pub struct Statement {
    pub op: OpId,
    pub next_page: u32,
}

/// A page that one attempt at a statement has worked on.
#[derive(Debug, Clone, Copy)]
pub struct Page {
    pub op: OpId,
    pub attempt: u32,
    pub number: u32,
}

/// The system extension that counts a node's running statements.
pub struct Printers(Semaphore);

impl Printers {
    pub fn new() -> Self {
        Self(Semaphore::new(Statement::LIMIT))
    }
}

fn print(world: &World, page: Page, key: &str) {
    world.log(format_args!("#{} prints {page:?}", page.op));
    world.mark(Mark::Effect(page.op));
    let mut facts = world.facts();
    facts.printed.push(page);
    facts
        .charges
        .entry(page.op)
        .or_default()
        .push(key.to_owned());
}

impl Task for Statement {
    type Owner = Wallet;
    const NAME: &'static str = "market.Statement";
    const LIMIT: usize = 2;

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        let op = self.op;
        let attempt = task.attempt();
        let world = World::of(task.system());
        let printers = task.system().extension::<Printers>().unwrap();
        let _printer = printers
            .0
            .try_acquire()
            .expect("a node exceeds its limit of tasks");
        for number in self.next_page..PAGES {
            let page = Page {
                op,
                attempt,
                number,
            };
            print(&world, page, task.key());
            pass(SECOND).await;
            task.progress(|wallet| wallet.page_printed(op)).await;
            let next_page = number + 1;
            if task.checkpoint(&Self { op, next_page }).await.is_ok() {
                world.facts().checkpoints.push(page);
                // For the other operations, the result's handler panics instead.
                if op.is_multiple_of(2) {
                    world.maybe_panic(op);
                }
            }
        }
        task.finish(|wallet| wallet.statement_printed(op))
    }
}

/// A payment that is confirmed only after its basket has been deleted.
#[message]
pub struct LatePayment {
    pub op: OpId,
}

impl Task for LatePayment {
    type Owner = Basket;
    const NAME: &'static str = "market.LatePayment";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        let op = self.op;
        let world = World::of(task.system());
        while !world.is_marked(Mark::BasketDeleted(op)) && !world.is_marked(Mark::Lost(op)) {
            pass(SECOND / 4).await;
        }
        task.finish(|basket| basket.mark_paid(op))
    }
}
