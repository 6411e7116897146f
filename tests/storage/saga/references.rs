//! Calls through a protocol reference, on a node that does not know the grain's kind.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use akt::base::backoff::Backoff;
use akt::testkit::sim::Simulation;
use akt_tests::ledger::{BankError, Ledger, LedgerRef};

use crate::saga::fixtures::*;

const SAGA_NODE: usize = 0;
const GRAIN_NODE: usize = 1;

macro_rules! ledger {
    ($name:ident) => {
        #[handlers(Ledger)]
        impl $name {
            #[handler]
            pub fn post(&mut self, amount: i64) -> Result<u64, BankError> {
                self.total += amount.unsigned_abs();
                Ok(self.total)
            }

            #[handler]
            pub fn total(&self) -> u64 {
                self.total
            }

            #[handler]
            pub fn note(&mut self, _line: String, _times: u8) {}
        }
    };
}

#[grain(key = u64, name = "references.Book", durable)]
#[derive(Default)]
struct Book {
    total: u64,
}

#[grain(key = u64, name = "references.Notepad")]
#[derive(Default)]
struct Notepad {
    total: u64,
}

ledger!(Book);
ledger!(Notepad);

#[message(name = "references.Post")]
struct Post(LedgerRef);

impl Saga for Post {
    const NAME: &'static str = "references.Post";
    const ATTEMPTS: u32 = 10;
    const BACKOFF: Backoff = Backoff::fixed(Duration::from_secs(1));
    type Output = u64;
    type Error = BankError;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, BankError> {
        ctx.call(self.0.post(1)).await
    }
}

fn cluster() -> Simulation {
    let seed = RandomState::new().hash_one(());
    let mut sim = Simulation::new(seed, 2, |index, node| match index {
        SAGA_NODE => node.saga::<Post>(),
        _ => node.grain::<Book>().grain::<Notepad>(),
    });
    sim.start_all();
    sim
}

fn start(sim: &mut Simulation, ledger: fn(&Node) -> LedgerRef) {
    let started = sim.run_on(SAGA_NODE, move |node| async move {
        node.saga::<Post>("a").start(Post(ledger(&node))).await
    });
    assert_eq!(started, Ok(true));
}

fn result(sim: &mut Simulation) -> Result<u64, SagaError<BankError>> {
    sim.run_on(SAGA_NODE, |node| async move {
        node.saga::<Post>("a").result().await
    })
}

#[test]
fn durable_grain_is_called_once_although_its_outcome_is_lost() {
    let mut sim = cluster();
    let post = |node: Node| async move { node.grain::<Book>(1).post(10).await };
    assert_eq!(sim.run_on(GRAIN_NODE, post), Ok(10));
    sim.store(GRAIN_NODE).inject(Fault::LostAck);
    start(&mut sim, |node| node.grain::<Book>(1).narrow());
    sim.run_for(secs(1) / 2);
    sim.store(GRAIN_NODE).heal();
    assert_eq!(result(&mut sim), Ok(11));
    assert_eq!(sim.run_on(GRAIN_NODE, post), Ok(21));
}

#[test]
fn plain_grain_is_called_without_a_key() {
    let mut sim = cluster();
    start(&mut sim, |node| node.grain::<Notepad>(1).narrow());
    assert_eq!(result(&mut sim), Ok(1));
}

#[test]
fn call_that_is_never_delivered_runs_out_of_attempts() {
    let mut sim = cluster();
    sim.shutdown(GRAIN_NODE);
    sim.run_for(secs(30));
    start(&mut sim, |node| node.grain::<Notepad>(1).narrow());
    sim.run_for(secs(120));
    let Err(SagaError::Suspended(reason)) = result(&mut sim) else {
        panic!("the saga was not suspended");
    };
    assert!(reason.contains("failed 10 times"), "{reason}");
}
