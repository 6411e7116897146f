//! The wakeups that announce durable sends to a node that has been killed.

use akt::prelude::*;
use akt::testkit::sim::Simulation;

use crate::simulation::{SECOND, seed};

const SENDS: u64 = 10;

#[grain(key = u64, name = "wakeups.Tally", durable)]
#[derive(Default)]
struct Tally {
    count: u64,
}

#[handlers]
impl Tally {
    #[handler]
    pub fn add(&mut self) {
        self.count += 1;
    }

    #[handler]
    pub fn add_to(&mut self, other: TallyRef, ctx: &mut Ctx<Self>) {
        ctx.send_durable(other.add());
    }

    #[handler]
    pub fn count(&self) -> u64 {
        self.count
    }
}

#[test]
fn durable_send_to_a_killed_node_does_not_count_as_lost() {
    let mut sim = Simulation::new(seed(), 3, |_, node| node.grain::<Tally>());
    sim.start_all();
    sim.run_for(3 * SECOND);
    let [sender, recipient] = [0, 2].map(|index| {
        let node = sim.node(index).unwrap();
        let local = Some(node.cluster().local_node());
        let is_local = |key: &u64| node.grains().explain::<Tally>(key).unwrap().owner == local;
        (0..1000).find(is_local).unwrap()
    });
    let send = move |node: akt::Node| async move {
        let recipient = node.grain::<Tally>(recipient);
        node.grain::<Tally>(sender).add_to(recipient).await.unwrap();
    };
    sim.run_on(0, send);
    sim.run_for(SECOND);

    sim.kill(2);
    for _ in 1..SENDS {
        sim.run_on(0, send);
        sim.run_for(SECOND / 10);
    }
    sim.start_all();
    sim.run_for(60 * SECOND);

    let count = sim.run_on(0, move |node| {
        node.grain::<Tally>(recipient).count().into_future()
    });
    assert_eq!(count, Ok(SENDS));
    let node = sim.node(0).unwrap();
    assert_eq!(node.system().dead_letter_count(), 0);
    assert_eq!(node.cluster().remote().unwrap().stats().messages_lost, 0);
}
