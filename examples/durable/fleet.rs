//! Devices that keep a window of readings in memory, store their totals, and raise an alarm when they fall silent.
//! A simulated cluster runs them through a rolling restart, an outage of the store and a kill.
//!
//! ```sh
//! cargo run --bin fleet --features testkit
//! ```
//!
//! ```text
//! rolling restart: 60 of 60 devices are exact
//! outage of the store: 60 of 60 devices are exact
//! kill: 60 of 60 devices are exact, apart from the windows of the lost node
//! ```
#![allow(clippy::print_stdout, unreachable_pub, reason = "an example")]

use std::time::Duration;

use akt::grain::GrainKind;
use akt::prelude::*;
use akt::testkit::sim::Simulation;

const DEVICES: u64 = 60;
const NODES: usize = 3;
const WINDOW: usize = 5;
const SILENCE: Duration = Duration::from_secs(30);

#[message(name = "fleet.Report")]
#[derive(Debug, Default, Clone, PartialEq)]
struct Report {
    peaks: u64,
    alarms: u64,
    window: Vec<u64>,
}

#[grain(key = u64, name = "fleet.Device", durable)]
#[derive(Default)]
struct Device {
    /// The sum of the highest reading of each full window.
    peaks: u64,
    alarms: u64,
    is_online: bool,
    #[transient(keep)]
    window: Vec<u64>,
}

#[handlers]
impl Device {
    /// After a crash, the silence counts from the new activation.
    #[on(start)]
    fn start(&self, ctx: &mut Ctx<Self>) {
        if self.is_online {
            ctx.timer("silence").after(SILENCE, |me| me.raise_alarm());
        }
    }

    /// Writes only when the device comes online, or fills its window.
    #[handler]
    pub fn reading(&mut self, value: u64, ctx: &mut Ctx<Self>) {
        ctx.timer("silence").after(SILENCE, |me| me.raise_alarm());
        self.set_online(true, ctx);
        self.window.push(value);
        if self.window.len() == WINDOW {
            self.peaks += self.window.drain(..).max().unwrap_or_default();
        }
    }

    #[handler]
    fn raise_alarm(&mut self, ctx: &mut Ctx<Self>) {
        self.alarms += 1;
        self.set_online(false, ctx);
    }

    #[handler]
    pub fn report(&self) -> Report {
        Report {
            peaks: self.peaks,
            alarms: self.alarms,
            window: self.window.clone(),
        }
    }

    fn set_online(&mut self, is_online: bool, ctx: &Ctx<Self>) {
        self.is_online = is_online;
        // For a durable grain, this is part of the commit, so there is nothing to wait for.
        drop(ctx.keep_alive(is_online));
    }
}

fn devices() -> GrainKind<Device> {
    GrainKind::<Device>::default().migrate(|device| &mut device.window)
}

/// The cluster, and what its devices must report, which is computed without it.
struct Fleet {
    sim: Simulation,
    /// The readings of each device, without those that a kill has lost.
    readings: Vec<Vec<u64>>,
    silences: u64,
}

impl Fleet {
    fn send_readings(&mut self, from: usize) {
        for (key, readings) in (0..).zip(&mut self.readings) {
            let value = self.sim.random(100) as u64;
            readings.push(value);
            self.sim.run_on(from, move |node| async move {
                if let Err(error) = node.grain::<Device>(key).reading(value).tell() {
                    println!("device {key}: {error}");
                }
            });
        }
        self.sim.run_for(Duration::from_secs(1));
    }

    /// Lets all devices fall silent, and counts those that then report what is expected.
    fn count_exact(&mut self) -> usize {
        self.sim.run_for(2 * SILENCE);
        self.silences += 1;
        let mut exact = 0;
        for (key, readings) in (0..).zip(&self.readings) {
            let (full, rest) = readings.as_chunks::<WINDOW>();
            let expected = Report {
                peaks: full.iter().filter_map(|window| window.iter().max()).sum(),
                alarms: self.silences,
                window: rest.to_vec(),
            };
            let report = move |node: akt::Node| node.grain::<Device>(key).report().into_future();
            exact += usize::from(self.sim.run_on(0, report) == Ok(expected));
        }
        exact
    }

    fn forget_windows_on(&mut self, lost: usize) {
        let (Some(node), addr) = (self.sim.node(lost), self.sim.addr(lost)) else {
            return;
        };
        for (key, readings) in (0..).zip(&mut self.readings) {
            let owner = node
                .grains()
                .explain::<Device>(&key)
                .ok()
                .and_then(|it| it.owner);
            if owner.is_some_and(|owner| owner.addr == addr) {
                readings.truncate(readings.len() / WINDOW * WINDOW);
            }
        }
    }
}

// The simulation creates a runtime for each node, so `main` is not async.
fn main() {
    let mut fleet = Fleet {
        sim: Simulation::new(1, NODES, |_, node| node.grain_kind(devices())),
        readings: (0..DEVICES).map(|_| Vec::new()).collect(),
        silences: 0,
    };
    fleet.sim.start_all();

    for node in 0..NODES {
        (0..4).for_each(|_| fleet.send_readings(node));
        fleet.sim.shutdown(node);
        fleet.sim.start_all();
    }
    println!(
        "rolling restart: {} of {DEVICES} devices are exact",
        fleet.count_exact()
    );

    // The windows fill and the alarms are due while no write succeeds.
    fleet.send_readings(0);
    (0..NODES).for_each(|node| fleet.sim.cut_store(node));
    (0..4).for_each(|_| fleet.send_readings(0));
    fleet.sim.run_for(2 * SILENCE);
    fleet.sim.heal();
    println!(
        "outage of the store: {} of {DEVICES} devices are exact",
        fleet.count_exact()
    );

    (0..4).for_each(|_| fleet.send_readings(0));
    fleet.forget_windows_on(1);
    fleet.sim.kill(1);
    println!(
        "kill: {} of {DEVICES} devices are exact, apart from the windows of the lost node",
        fleet.count_exact()
    );
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    #[tokio::test]
    async fn schema_matches_the_lock() {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("durable/fleet.contracts.txt");
        let node = akt::Node::builder("fleet").grain_kind(super::devices());
        let lock = node.schema_lock().await.unwrap();
        lock.check(file).unwrap_or_else(|error| panic!("{error}"));
    }
}
