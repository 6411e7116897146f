//! Reports entries that should outlive their nodes, but that voters keep only in memory.

use std::time::Duration;

use super::Control;
use super::leader::Leader;
use crate::base::time;
use crate::cluster::Misconfigurations;

const INTERVAL: Duration = Duration::from_secs(1);
const SUBJECT: &str = "The control log";
const PROBLEM: &str = "a voter has no data directory, so a restart of the cluster can lose its \
    kept grains, schedules and relocatable names; set `data_dir` or AKT_DATA_DIR";

/// Leaves the report to the next leader when a term ends.
struct ClearOnDrop<'a>(&'a Misconfigurations);

impl Drop for ClearOnDrop<'_> {
    fn drop(&mut self) {
        self.0.clear(SUBJECT);
    }
}

impl Leader {
    pub(super) async fn check_durability(&self, control: &Control) {
        let misconfigurations = &control.membership.misconfigurations;
        let _guard = ClearOnDrop(misconfigurations);
        loop {
            time::sleep(INTERVAL).await;
            if self.can_lose_entries(control) {
                misconfigurations.report(SUBJECT, PROBLEM);
            } else {
                misconfigurations.clear(SUBJECT);
            }
        }
    }

    fn can_lose_entries(&self, control: &Control) -> bool {
        let voters = self.quorum(control).voters;
        let members = control.members();
        // One is enough: if it stops last, the others have handed their votes to it.
        let lacks_disk = members
            .iter()
            .any(|member| !member.has_disk() && voters.contains(&member.node));
        let applied = self.replica.machine.applied.borrow();
        let catalog = &applied.state.catalog;
        // Kept grains are stored as schedules. A name that is not relocatable ends with its node.
        lacks_disk
            && (!catalog.schedules.is_empty()
                || catalog.names.values().any(|spec| spec.is_relocatable))
    }
}
