//! Whole clusters in the simulator, and the same consistency check on real processes.

use std::time::Duration;

use akt::testkit::sim::Simulation;

mod attached_streams;
mod bootstrap;
mod clocks;
mod consistency;
mod control;
mod crashed_subscribers;
mod crashes;
mod data_dir;
mod deploys;
mod disk;
mod durable;
mod graceful_stop;
mod handoff;
mod keep_alive;
mod lease;
mod live;
mod liveness;
mod many_residents;
mod migrated_fields;
mod moving_timers;
mod names;
mod partial_faults;
mod pending_work;
mod placement;
mod private_handlers;
#[cfg(unix)]
mod processes;
mod references;
mod register;
mod relocation;
mod replication;
mod residents;
mod seeds;
mod slices;
mod start_hooks;
mod stores;
mod subscribers;
mod transactions;
mod wakeups;
mod weights;

const SECOND: Duration = Duration::from_secs(1);

/// Prints the nodes' logs if `AKT_TEST_LOG` is set to a level, such as `info`.
fn init_log() {
    if let Ok(level) = std::env::var("AKT_TEST_LOG") {
        let _ = tracing_subscriber::fmt()
            .with_max_level(level.parse::<tracing::Level>().unwrap())
            .with_test_writer()
            .try_init();
    }
}

/// Returns a random seed, and calls [`init_log`].
fn seed() -> u64 {
    init_log();
    std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), ())
}

/// Waits until the control log has `count` voters, all of them live. Returns them, the leader first.
fn voters(sim: &mut Simulation, from: usize, count: usize) -> Vec<usize> {
    let mut quorum = sim.run_on(from, move |node| async move {
        let mut ticks = tokio::time::interval(SECOND / 4);
        loop {
            ticks.tick().await;
            if let Ok(Some(quorum)) = node.cluster().quorum().await
                && (quorum.voters.len(), quorum.missing) == (count, 0)
            {
                return quorum;
            }
        }
    });
    quorum.voters.sort_by_key(|voter| *voter != quorum.leader);
    quorum
        .voters
        .iter()
        .map(|voter| sim.index(voter.addr))
        .collect()
}
