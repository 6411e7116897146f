//! Writers announce their events, so a projection on another node needs no frequent polls.

use std::time::Duration;

use akt::projection::{Feed, Projection};
use akt::testkit::sim::Simulation;

use crate::durable::fixtures::*;

/// Returns two nodes of which only the second runs the projection, and only the first hosts its kind.
fn writer_and_reader() -> (Simulation, Log) {
    let log = Log::default();
    let handled = log.clone();
    let mut sim = Simulation::new(1, 2, move |index, node| {
        if index == 0 {
            return node.grain::<Account>();
        }
        let handled = handled.clone();
        let feed = Feed::events::<Account>();
        node.projection(Projection::new("mail", feed, move |event, _| {
            handled.add(event.key);
            async { Ok(()) }
        }))
    });
    sim.start_all();
    sim.run_for(secs(20));
    (sim, log)
}

fn deposit(sim: &mut Simulation, key: usize) {
    sim.run_on(0, move |node| async move {
        let account = node.grain::<Account>(key.to_string());
        account.emit(vec![Change::Deposited(1)]).await.unwrap();
    });
}

#[test]
fn event_after_a_quiet_time_is_handled_at_once() {
    let (mut sim, log) = writer_and_reader();
    for key in 0..5 {
        deposit(&mut sim, key);
        sim.run_for(Duration::from_millis(100));
        assert_eq!(log.all().len(), key + 1);
        sim.run_for(Duration::from_millis(7300));
    }
}

#[test]
fn lost_notice_only_delays_an_event() {
    let (mut sim, log) = writer_and_reader();
    sim.cut(0, 1);
    deposit(&mut sim, 0);
    sim.crash(0);
    sim.run_for(Duration::from_millis(300));
    assert!(log.all().is_empty());
    sim.run_for(Duration::from_millis(2900));
    assert_eq!(log.all(), ["0"]);
}
