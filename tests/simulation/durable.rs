//! Durable grains in a simulated cluster.

use akt::prelude::*;
use akt::testkit::sim::Simulation;

use crate::simulation::{SECOND, seed};

#[grain(key = u64, name = "Meter", durable, consistency = strict)]
#[derive(Default)]
pub struct Meter(u64);

#[handlers]
impl Meter {
    #[handler]
    pub async fn add(&mut self, millis: u32) -> u64 {
        self.0 += 1;
        tokio::time::sleep(SECOND / 1000 * millis).await;
        self.0
    }
}

#[test]
fn write_whose_lease_expires_in_its_handler_can_be_retried() {
    let mut sim = Simulation::new(seed(), 3, |_, node| node.data_dir("data").grain::<Meter>());
    sim.start_all();
    sim.run_on(0, |node| async move {
        while node.grain::<Meter>(0).add(0).await.is_err() {}
    });
    let grains = sim.node(0).unwrap().grains().explain::<Meter>(&0).unwrap();
    let owner = sim.index(grains.owner.unwrap().addr);
    let add = |node: akt::Node| async move {
        let call = node.grain::<Meter>(0).add(1000).idempotency_key("k");
        call.timeout(60 * SECOND).await
    };
    let first = sim.spawn(owner, add);
    sim.run_for(SECOND / 2);
    sim.pause(owner);
    sim.run_for(5 * SECOND);
    sim.resume(owner);
    assert!(sim.join(first).unwrap().unwrap_err().is_transient());
    sim.run_for(20 * SECOND);
    assert_eq!(sim.run_on(owner, add), Ok(2));
}
