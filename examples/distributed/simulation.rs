//! A strict, durable grain during a network partition, in a simulated three-node cluster.
//!
//! ```sh
//! cargo run --bin simulation --features testkit
//! ```
//!
//! ```text
//! node 0: count 1
//! node 0 is cut off
//! node 0: no quorum
//! node 1: count 2
//! the partition heals
//! node 0: count 3
//! ```
#![allow(clippy::print_stdout, unreachable_pub, reason = "an example")]

use std::time::Duration;

use akt::actor::SendFault;
use akt::prelude::*;
use akt::testkit::sim::Simulation;

const SEED: u64 = 1;

#[grain(key = u64, name = "simulation.Counter", consistency = strict, durable)]
#[derive(Default)]
struct Counter {
    count: u64,
}

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.count += 1;
        self.count
    }
}

/// Calls the counter from one node, and prints the result.
fn add(sim: &mut Simulation, from: usize) {
    let result: Result<u64, AskError> =
        sim.run_on(from, |node| node.grain::<Counter>(7).add().into_future());
    match result {
        Ok(count) => println!("node {from}: count {count}"),
        Err(AskError::NotSent(SendFault::NoQuorum)) => println!("node {from}: no quorum"),
        Err(error) => println!("node {from}: {error}"),
    }
}

// The simulation creates a runtime for each node, so `main` is not async.
fn main() {
    let mut sim = Simulation::new(SEED, 3, |_, node| node.grain::<Counter>());
    sim.start_all();
    add(&mut sim, 0);
    // The control log starts with one voter and then adds the others.
    sim.run_for(Duration::from_secs(5));

    println!("node 0 is cut off");
    sim.partition(&[0]);
    sim.run_for(Duration::from_secs(15));
    add(&mut sim, 0);
    add(&mut sim, 1);

    println!("the partition heals");
    sim.heal();
    sim.run_for(Duration::from_secs(20));
    add(&mut sim, 0);
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use akt::schema::SchemaLock;

    #[test]
    fn schema_matches_the_lock() {
        let file =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("distributed/simulation.contracts.txt");
        SchemaLock::new()
            .actor::<super::Counter>()
            .check(file)
            .unwrap_or_else(|error| panic!("{error}"));
    }
}
