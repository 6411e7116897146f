//! Stops the replica when the disk fails, and restarts it once the disk can be written again.
//!
//! To Raft, this is a crash and a restart: the new replica loads only what the disk holds, and
//! nothing was acknowledged before it was stored. Meanwhile the node keeps its lease and its grains.

use std::sync::{Arc, Weak};
use std::time::Duration;

use super::{Control, KNOWN, Local};
use crate::base::time;
use crate::cluster::disk::{Disk, DiskError};

/// How often a replica tests its disk, so that an idle voter finds a failure before it is needed.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);
const REOPEN_INTERVAL: Duration = Duration::from_secs(1);

pub(super) async fn run(control: Weak<Control>, disk: Disk) {
    loop {
        time::within(PROBE_INTERVAL, disk.until_failed_is(true)).await;
        let Some(control) = control.upgrade() else {
            return;
        };
        if let Some(error) = disk.failure() {
            tracing::error!(%error, "the data directory has failed; this node cannot vote until it recovers");
            control.repair().await;
            tracing::info!("the data directory has recovered");
        } else if control.local.lock().await.replica.is_some() {
            disk.probe().await;
        }
    }
}

impl Control {
    async fn repair(self: &Arc<Self>) {
        // The stopped replica stays in place, so that a recovery can still export its state.
        if let Some(running) = &self.local.lock().await.replica {
            running.replica.stop().await;
            self.leading.send_replace(None);
        }
        loop {
            time::sleep(REOPEN_INTERVAL).await;
            // The lock keeps requests from starting a replica before `Known` matches the disk.
            let mut local = self.local.lock().await;
            let Err(error) = self.reload(&mut local).await else {
                return;
            };
            tracing::debug!(%error, "the data directory is still failing");
            self.disk.fail(&error);
        }
    }

    async fn reload(self: &Arc<Self>, local: &mut Local) -> Result<(), DiskError> {
        self.disk.reopen().await?;
        self.stop_replica(local).await;
        if local.is_unsaved {
            self.save_new_log(&local.known).await?;
            local.is_unsaved = false;
        }
        local.known = self.disk.get(KNOWN)?.unwrap_or_default();
        self.resume_replica(local).await
    }
}
