//! Keeps a build that starts during a rolling upgrade on one `app_version`.
//!
//! The version is pinned before the setup. A node with another version removes itself from the
//! runners, so slices are assigned by the same rule in every release.

use std::collections::BTreeMap;

use super::Runner;
use crate::cluster::Member;
use crate::persistence::journal::{bounded, unix_millis};
use crate::projection::build::{AppVersion, VersionPin};
use crate::projection::record::{Control, Mode, StoredError};
use crate::projection::{BoxError, page};
use crate::wire::stable_id;

const ABANDONED: &str = "no node runs the `app_version` that began this build; rebuild the \
    projection, or resume it to let other versions finish the build";

fn version(member: &Member) -> AppVersion {
    AppVersion(stable_id(member.app_version().unwrap_or_default()))
}

/// Versions have no order, so this returns the one whose oldest runner started last.
fn last_deployed(members: &[Member], control: &Control) -> Option<AppVersion> {
    let mut deployed = BTreeMap::<AppVersion, u64>::new();
    for member in members {
        if control.runners.contains(&member.node.to_string()) {
            let since = deployed.entry(version(member)).or_insert(u64::MAX);
            *since = member.node.incarnation.min(*since);
        }
    }
    let last = deployed.into_iter().max_by_key(|(_, since)| *since);
    last.map(|(version, _)| version)
}

impl Runner {
    /// Pins a build that is about to start, and withdraws this node from one of another version.
    pub(super) fn apply_version_pin(&self, control: &mut Control) {
        let members = self.cluster.members();
        if !control.is_set_up
            && control.mode == Mode::Running
            && control.pin().is_none()
            && let Some(chosen) = last_deployed(&members, control)
            && members.iter().any(|member| version(member) != chosen)
        {
            control.set_pin(Some(VersionPin {
                version: chosen,
                time: unix_millis(self.cluster.system().wall_time()),
            }));
        }
        if control.pin().is_some_and(|pin| self.has_other_version(pin)) {
            control.runners.remove(&self.node);
        }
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
