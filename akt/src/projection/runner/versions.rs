//! Keeps a build that starts during a rolling upgrade on one version.
//!
//! A node's version is its `app_version`. A node without one enters its executable in the projection's record
//! instead, so the executable of a program that lacks the projection does not count.
//!
//! The version is pinned before the setup. A node with another version removes itself from the
//! runners, so the assignment of slices need not know the pin.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use super::Runner;
use crate::base::{is_simulated, time};
use crate::cluster::{Cluster, Member};
use crate::grain::executable;
use crate::persistence::store::{bounded, unix_millis};
use crate::projection::build::{AppVersion, VersionPin};
use crate::projection::record::{Control, Mode, StoredError};
use crate::projection::{BoxError, page};
use crate::wire::stable_id;

/// How long a build waits for a runner of the newest version, which may not have the projection.
const RUNNER_WAIT: Duration = Duration::from_secs(10);

const ABANDONED: &str = "no node runs the `app_version` or executable that began this build; \
    rebuild the projection, or resume it to let other versions finish the build";

/// Returns this node's entry in [`Control::executables`], or `None` if it needs none.
pub(in crate::projection) async fn local_executable(cluster: &Cluster) -> Option<AppVersion> {
    let local = cluster.local_node();
    let states_version = |member: &Member| member.node == local && member.app_version().is_some();
    if cluster.remote().is_none() || is_simulated() || cluster.members().iter().any(states_version)
    {
        return None;
    }
    // An executable that cannot be read may differ from every other one.
    let id = executable::id().await;
    Some(AppVersion(
        id.unwrap_or_else(|| stable_id(&local.to_string())),
    ))
}

/// Returns `None` for a member that states no version, and does not have the projection.
fn version(member: &Member, executable: Option<AppVersion>) -> Option<AppVersion> {
    match member.app_version() {
        Some(stated) => Some(AppVersion(stable_id(stated))),
        // The nodes of a simulation share one executable, on which the run must not depend.
        None if executable.is_none() && is_simulated() => Some(AppVersion(stable_id(""))),
        None => executable,
    }
}

fn recorded_version(member: &Member, control: &Control) -> Option<AppVersion> {
    let executable = control.executables.get(&member.node.to_string());
    version(member, executable.copied())
}

/// Returns the members' versions, newest first. Versions have no order of their own, so the newest is
/// the one whose oldest member started last.
fn deployed_versions(members: &[Member], control: &Control) -> Vec<AppVersion> {
    let mut deployed = BTreeMap::<AppVersion, u64>::new();
    for member in members {
        if let Some(version) = recorded_version(member, control) {
            let since = deployed.entry(version).or_insert(u64::MAX);
            *since = member.node.incarnation.min(*since);
        }
    }
    let mut versions: Vec<_> = deployed.keys().copied().collect();
    versions.sort_by_key(|version| Reverse(deployed.get(version).copied()));
    versions
}

impl Runner {
    /// Pins a build that is about to start, and withdraws this node from one of another version.
    pub(super) fn apply_version_pin(&mut self, control: &mut Control) {
        if control.is_set_up || control.mode != Mode::Running || control.pin().is_some() {
            self.pin_deadline = None;
        } else if let Some(version) = self.choose_version(control) {
            let time = unix_millis(self.cluster.system().wall_time());
            control.set_pin(Some(VersionPin { version, time }));
        }
        if control.pin().is_some_and(|pin| self.has_other_version(pin)) {
            control.runners.remove(&self.node);
        }
    }

    /// Returns `None` if the build needs no pin, or must wait for one.
    fn choose_version(&mut self, control: &Control) -> Option<AppVersion> {
        let members = self.cluster.members();
        let mut versions = deployed_versions(&members, control);
        if versions.len() < 2 {
            self.pin_deadline = None;
            return None;
        }
        // A node is no runner while it starts, or while the previous build's pin excludes it. An older
        // version is about to be replaced, which would halt its build.
        let now = time::now();
        if now < *self.pin_deadline.get_or_insert(now + RUNNER_WAIT) {
            versions.truncate(1);
        }
        versions.into_iter().find(|candidate| {
            members.iter().any(|member| {
                recorded_version(member, control) == Some(*candidate)
                    && control.runners.contains(&member.node.to_string())
            })
        })
    }

    fn has_other_version(&self, pin: VersionPin) -> bool {
        let local = self.cluster.local_node();
        let members = self.cluster.members();
        members.iter().any(|member| {
            member.node == local && version(member, self.executable) != Some(pin.version)
        })
    }

    /// Removes the pin once the build and the upgrade are complete, or its version is gone.
    pub(super) async fn release_version_pin(&mut self) -> Result<(), BoxError> {
        let control = &self.record.control;
        let Some(pin) = control.pin().filter(|_| control.mode == Mode::Running) else {
            return Ok(());
        };
        let is_abandoned = control.runners.is_empty() && self.has_other_version(pin);
        let members = self.cluster.members();
        let is_upgraded = control.is_set_up
            && control.owns(&self.node, 0)
            && deployed_versions(&members, control) == [pin.version];
        if !is_abandoned && !is_upgraded {
            return Ok(());
        }
        let mut control = control.clone();
        if control.is_set_up {
            let kind = &self.record.kind;
            let heads = bounded(self.store.projections().heads(kind)).await?;
            let unread = page::unread(&self.record.offsets, &heads);
            let next = bounded(self.store.slice_events(kind, &unread, 1)).await?;
            // The build is complete once it has passed the events that existed at its start.
            if next.iter().any(|event| event.time <= pin.time) {
                if !is_abandoned {
                    return Ok(());
                }
                tracing::warn!(projection = %self.record.name, "{ABANDONED}");
                control.mode = Mode::Halted;
                control.last_error = Some(StoredError {
                    time: unix_millis(self.cluster.system().wall_time()),
                    message: ABANDONED.to_owned(),
                });
            }
        }
        control.set_pin(None);
        self.replace(control, Vec::new()).await.map(drop)
    }
}

#[cfg(test)]
#[cfg(feature = "testkit")]
mod tests {
    #![allow(unreachable_pub, reason = "other nodes can only call a `pub` handler")]

    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};

    use akt_macros::{grain, handlers};

    use super::*;
    use crate::projection::{Feed, Projection};
    use crate::testkit::sim::Simulation;

    const KEYS: u64 = 20;
    const SETTLE: Duration = Duration::from_secs(3);

    #[grain(key = u64, name = "test.Lamp", durable(changes))]
    #[derive(Default)]
    struct Lamp {
        is_on: bool,
    }

    #[handlers]
    impl Lamp {
        #[handler]
        pub fn switch_on(&mut self) {
            self.is_on = true;
        }
    }

    /// Starts a node, and runs the projection there as if with `executable`. Returns its count of events.
    fn start(sim: &mut Simulation, node: usize, executable: u64) -> Arc<AtomicU64> {
        let handled = Arc::new(AtomicU64::new(0));
        let count = Arc::clone(&handled);
        sim.start(node);
        sim.run_on(node, move |node| async move {
            let projection = Projection::new("p", Feed::states::<Lamp>(), move |_, _| {
                count.fetch_add(1, Ordering::Relaxed);
                std::future::ready(Ok(()))
            });
            let definition = projection.into_definitions().remove(0);
            let registered = definition.register(node.cluster(), Some(AppVersion(executable)));
            registered.await.unwrap().start().unwrap();
        });
        sim.run_for(SETTLE);
        handled
    }

    #[test]
    fn rebuild_runs_on_the_nodes_of_the_newest_executable() {
        for second_executable in [1, 2] {
            let mut sim = Simulation::new(1, 2, |_, node| {
                node.grain::<Lamp>().seeds(["10.0.0.1:7000"])
            });
            let first = start(&mut sim, 0, 1);
            sim.run_on(0, |node| async move {
                for key in 0..KEYS {
                    node.grain::<Lamp>(key).switch_on().await.unwrap();
                }
                node.projection("p").caught_up().await.unwrap();
            });
            let second = start(&mut sim, 1, second_executable);
            first.store(0, Ordering::Relaxed);

            sim.run_on(0, |node| async move {
                node.projection("p").force_rebuild().await.unwrap();
                node.projection("p").caught_up().await.unwrap();
            });
            let [first, second] = [first, second].map(|count| count.load(Ordering::Relaxed));
            assert_eq!(first + second, KEYS);
            assert_eq!(first == 0, second_executable == 2, "{first} and {second}");
        }
    }
}
