//! Sagas and durable sends whose recipient has its home in another datacenter.

use std::time::Duration;

use akt::base::backoff::Backoff;
use akt::grain::GrainKind;
use akt::persistence::{Fault, MemoryStore};
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use akt_tests::harness::Network;

use crate::datacenter::fixtures::*;

/// Remembers only its last key, except for those of sagas.
#[grain(key = u64, name = "Wallet", durable)]
#[derive(Default)]
struct Wallet(u64);

#[handlers]
impl Wallet {
    #[handler]
    pub fn credit(&mut self, amount: u64) -> u64 {
        self.0 += amount;
        self.0
    }

    #[handler]
    pub fn pass_on(&self, to: u64, ctx: &mut Ctx<Self>) {
        ctx.send_durable(ctx.grain::<Self>(to).credit(1));
    }
}

#[message(name = "Pay")]
struct Pay;

impl Saga for Pay {
    const NAME: &'static str = "Pay";
    const ATTEMPTS: u32 = 2;
    const BACKOFF: Backoff = Backoff::fixed(Duration::from_millis(50));
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        Ok(ctx.call(ctx.grain::<Wallet>(1).credit(1)).await)
    }
}

#[tokio::test]
async fn saga_calls_once_through_lost_outcomes_and_a_cut() {
    let plane = plane();
    let network = Network::default();
    let foreign_store = MemoryStore::new();
    let node = |local, index, store| {
        let builder = relayed(builder(local, &plane), &network, index).store(store);
        let wallets = GrainKind::<Wallet>::default().home(home);
        builder.grain_kind(wallets).saga::<Pay>()
    };
    let eu = node("eu", 0, MemoryStore::new());
    let (eu, us) = pair(eu, node("us", 1, foreign_store.clone())).await;
    let error = eu.grain::<Wallet>(0).pass_on(1).await.unwrap_err();
    assert!(error.to_string().contains("another datacenter"), "{error}");

    // The calls take effect, but their callers are told that the outcome is unknown.
    us.grain::<Wallet>(1).credit(0).await.unwrap();
    let commits = foreign_store.commits();
    foreign_store.inject(Fault::LostAck);
    let sagas = Vec::from_iter((0..10).map(|id| eu.saga::<Pay>(id.to_string())));
    for saga in &sagas {
        saga.start(Pay).await.unwrap();
    }
    until("a commit", || foreign_store.commits() > commits).await;
    network.isolate(&[0]);
    reaches(&eu, "us", 0).await;
    foreign_store.heal();
    network.isolate(&[]);

    let mut totals = Vec::new();
    for saga in &sagas {
        totals.push(within(saga.result()).await.unwrap());
    }
    totals.sort_unstable();
    assert_eq!(totals, Vec::from_iter(1..=10));
    assert_eq!(us.grain::<Wallet>(1).credit(0).await, Ok(10));
}
