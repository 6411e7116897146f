//! Extends the [workload](super::workload) with what the control log holds: a cluster-wide name,
//! schedules and kept grains.
//!
//! Do not change the types or the names: they describe data that is already on disk.

use std::collections::BTreeSet;
use std::error::Error;
use std::time::Duration;

use akt::Node;
use akt::cron::Cron;
use akt::grain::GrainKind;
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::remote::{ActorKind, Spawnable};
use tokio::time::timeout;

use super::workload::{DEADLINE, poll_timer, retry, wait_for};

const KEEPER: &str = "keeper";

/// The argument with which the keeper was spawned.
const STATION: &str = "north cape";

const KEPT: [u64; 2] = [1, 2];

/// This beacon was kept, and then released.
const RELEASED: u64 = 3;

/// Has a cluster-wide name, and receives the ticks of the schedules.
#[actor(remote, name = "compat.Keeper")]
struct Keeper {
    station: String,
    heard: BTreeSet<String>,
}

impl Spawnable for Keeper {
    type Args = String;
}

#[handlers]
impl Keeper {
    #[handler]
    pub fn station(&self) -> String {
        self.station.clone()
    }

    #[handler]
    pub fn tick(&mut self, schedule: String) {
        self.heard.insert(schedule);
    }

    #[handler]
    pub fn heard(&self) -> BTreeSet<String> {
        self.heard.clone()
    }
}

#[grain(key = u64, name = "compat.Beacon")]
#[derive(Default)]
struct Beacon;

#[handlers]
impl Beacon {
    #[handler]
    pub async fn keep(&mut self, is_kept: bool, ctx: &mut Ctx<Self>) -> Result<(), String> {
        let kept = ctx.keep_alive(is_kept).await;
        kept.map_err(|error| error.to_string())
    }
}

pub fn with_beacons(node: NodeBuilder) -> NodeBuilder {
    let keepers = ActorKind::new(|station: &String| Keeper {
        station: station.clone(),
        heard: BTreeSet::new(),
    });
    let beacons = GrainKind::<Beacon>::default().allow_keep_alive();
    node.actor(keepers).grain_kind(beacons)
}

/// Enters the name, the schedules and the kept grains in the control log.
#[allow(dead_code, reason = "the data directory of the tests holds them")]
pub async fn register(node: &Node) -> Result<(), Box<dyn Error>> {
    let spawn = node.spawn_global::<Keeper>(STATION.to_owned());
    let keeper = spawn.name(KEEPER).relocatable().await?;
    let second = Duration::from_secs(1);
    for name in ["interval", "paused"] {
        let tick = keeper.tick(name.to_owned());
        node.schedule(name).every(second, tick).await?;
    }
    node.schedule("paused").pause().await?;
    let each_second = Cron::parse("* * * * * *", "UTC")?;
    let tick = keeper.tick("cron".to_owned());
    node.schedule("cron").cron(&each_second, tick).await?;

    for key in KEPT.into_iter().chain([RELEASED]) {
        node.grain::<Beacon>(key).keep(true).await?;
    }
    node.grain::<Beacon>(RELEASED).keep(false).await?;
    Ok(())
}

/// Checks that a cluster has restored what was registered before its full stop, and resumes the paused
/// schedule.
pub async fn check_restored(node: &Node) -> Result<(), Box<dyn Error>> {
    let keeper = node.lookup_global::<Keeper>(KEEPER).await?;
    assert_eq!(retry(|| keeper.station()).await, STATION);

    // No call has reached a beacon since the stop.
    let all_kept = async {
        let mut timer = poll_timer();
        for key in KEPT {
            while !matches!(node.is_active::<Beacon>(&key).await, Ok(true)) {
                timer.tick().await;
            }
        }
    };
    let activated = timeout(DEADLINE, all_kept).await;
    activated.map_err(|_| "a kept grain was not activated")?;
    assert!(!node.is_active::<Beacon>(&RELEASED).await?);

    let mut expected = BTreeSet::from(["cron", "interval"].map(str::to_owned));
    wait_for("the schedules that tick", &expected, || keeper.heard()).await;
    let schedules = node.grains().schedules().await?;
    let states = schedules.iter().map(|it| (&*it.name, it.is_paused));
    let stored = [("cron", false), ("interval", false), ("paused", true)];
    assert_eq!(Vec::from_iter(states), stored);

    assert!(node.schedule("paused").resume().await?);
    expected.insert("paused".to_owned());
    wait_for("the schedules that tick", &expected, || keeper.heard()).await;
    Ok(())
}
