//! Keeps a build that starts during a rolling upgrade on one `app_version`.
//!
//! The version is pinned before the setup. A node with another version removes itself from the
//! runners, so the assignment of slices need not know the pin.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use super::Runner;
use crate::base::time;
use crate::cluster::Member;
use crate::persistence::store::{bounded, unix_millis};
use crate::projection::build::{AppVersion, VersionPin};
use crate::projection::record::{Control, Mode, StoredError};
use crate::projection::{BoxError, page};
use crate::wire::stable_id;

/// How long a build waits for a runner of the newest version, which may not have the projection.
const RUNNER_WAIT: Duration = Duration::from_secs(10);

const ABANDONED: &str = "no node runs the `app_version` that began this build; rebuild the \
    projection, or resume it to let other versions finish the build";

fn version(member: &Member) -> AppVersion {
    AppVersion(stable_id(member.app_version().unwrap_or_default()))
}

/// Returns the members' versions, newest first. Versions have no order of their own, so the newest is
/// the one whose oldest member started last.
fn deployed_versions(members: &[Member]) -> Vec<AppVersion> {
    let mut deployed = BTreeMap::<AppVersion, u64>::new();
    for member in members {
        let since = deployed.entry(version(member)).or_insert(u64::MAX);
        *since = member.node.incarnation.min(*since);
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
        let mut versions = deployed_versions(&members);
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
                version(member) == *candidate && control.runners.contains(&member.node.to_string())
            })
        })
    }

    fn has_other_version(&self, pin: VersionPin) -> bool {
        let local = self.cluster.local_node();
        let members = self.cluster.members();
        members
            .iter()
            .any(|member| member.node == local && version(member) != pin.version)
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
            && members.iter().all(|member| version(member) == pin.version);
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
