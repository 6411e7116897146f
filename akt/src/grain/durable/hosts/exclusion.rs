//! Refuses the start of a node whose kinds another cluster hosts on the same store.
//!
//! A record in the list may be left from a crash or come from a backup, so it refuses nothing. A running
//! host proves itself with a heartbeat, which it writes as soon as it reads the record of the starting
//! node. The starting node waits for that, and then treats each host according to its [`Standing`].
//!
//! If the answer is in doubt, the node starts, because refusing a healthy restart is an outage. Both
//! nodes still report a conflict that appears later.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::watch;

use super::{ADVICE, Conflict, Findings, HEARTBEAT_TIMEOUT, Latest, READ_INTERVAL};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::limits::STORE_TIMEOUT;
use crate::base::time;
use crate::persistence::store::{unavailable, unix_millis};
use crate::system::ActorSystem;

/// The time that a host has for its heartbeat, besides its next read and the latency of the store.
const HEARTBEAT_MARGIN: Duration = Duration::from_millis(500);

/// How long a start waits for a running host to join its cluster, or to begin a shutdown. It exceeds
/// [`HEARTBEAT_TIMEOUT`], so a host that crashes right after its first heartbeat refuses nothing.
const RUNNING_WAIT: Duration = Duration::from_secs(8);

/// How long a start waits for a host that is shutting down.
const STOPPING_WAIT: Duration = Duration::from_secs(60);

/// The extension with the program's choice of whether a conflict refuses the start.
pub(crate) struct ExclusiveStore(pub(crate) bool);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Exclusion {
    Off,
    /// The program has made no choice. It refuses only a node that would bring an unrelated cluster to
    /// the store, and no node for lack of an answer.
    ByDefault,
    /// The program has asked for it, so the start also fails if the check cannot be made.
    Required,
}

/// What a host of another cluster means for a start. The highest one decides.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Standing {
    /// It writes no heartbeats.
    Silent,
    /// Its start began after this node's. It may have passed its check already, and then soon says so.
    StartingLater,
    Stopping,
    /// It serves grains, or its start began before this node's.
    Running,
}

/// A host of another cluster that may refuse this node's start.
#[derive(Clone)]
pub(super) struct Rival {
    pub(super) standing: Standing,
    pub(super) conflict: Conflict,
}

/// The check of one start. The monitor finds it as an extension.
pub(in crate::grain) struct StartCheck {
    pub(super) exclusion: Exclusion,
    /// In milliseconds since the Unix epoch. Clock skew only changes which of two starts goes first.
    began: u64,
    has_passed: AtomicBool,
}

impl StartCheck {
    /// Must precede the start of the monitor, whose first record says that this node is starting.
    pub(in crate::grain) fn begin(system: &ActorSystem) -> Arc<Self> {
        let exclusion = match system.extension::<ExclusiveStore>().as_deref() {
            Some(ExclusiveStore(true)) => Exclusion::Required,
            None => Exclusion::ByDefault,
            Some(ExclusiveStore(false)) => Exclusion::Off,
        };
        system.extension_or(|| Self {
            exclusion,
            began: unix_millis(system.wall_time()),
            has_passed: AtomicBool::new(exclusion == Exclusion::Off),
        })
    }

    /// Returns when the start began, unless it can no longer be refused.
    pub(super) fn pending_since(&self) -> Option<u64> {
        (!self.has_passed.load(Ordering::Relaxed)).then_some(self.began)
    }

    /// Gives this node time to list itself and to wait for leases, and fails if it is refused.
    pub(in crate::grain) async fn finish(&self, system: &ActorSystem) -> Result<(), StoreError> {
        let Some(latest) = system.extension::<Latest>() else {
            return Ok(());
        };
        let mut latest = latest.0.clone();
        if self.exclusion == Exclusion::Off {
            let listed = async { latest.wait_for(Option::is_some).await.is_ok() };
            time::within(READ_INTERVAL, listed).await;
            return wait_for_leases(system, &mut latest).await;
        }

        match self.lasting_conflict(&mut latest).await {
            Ok(None) => {}
            Ok(Some(conflict)) => {
                let detail = format!(
                    "{conflict}; {ADVICE}. To replace a single node, stop it first or set \
                     `exclusive_store(false)`"
                );
                return Err(StoreError::new(StoreErrorKind::Config, detail));
            }
            Err(error) if self.exclusion == Exclusion::Required || system.is_shutting_down() => {
                return Err(error);
            }
            Err(error) => {
                tracing::warn!(%error, "failed to list this node in the store; its durable grains are unavailable until that succeeds");
            }
        }
        self.has_passed.store(true, Ordering::Relaxed);
        wait_for_leases(system, &mut latest).await
    }

    /// Follows the list until no rival is left, or its time has passed.
    async fn lasting_conflict(
        &self,
        latest: &mut watch::Receiver<Option<Findings>>,
    ) -> Result<Option<Conflict>, StoreError> {
        let began = time::now();
        let mut findings = next_findings(latest).await?;
        let listed = time::now();
        // A heartbeat takes about the same operations of the store as the listing of this node did.
        let heartbeat_wait = match self.exclusion {
            Exclusion::Required => HEARTBEAT_TIMEOUT,
            _ => (READ_INTERVAL + HEARTBEAT_MARGIN + 2 * (listed - began)).min(RUNNING_WAIT),
        };

        let mut is_logged = false;
        while let Some(Rival { standing, conflict }) = findings.rival {
            let wait = match standing {
                Standing::Silent => heartbeat_wait,
                Standing::StartingLater | Standing::Running => RUNNING_WAIT,
                Standing::Stopping => STOPPING_WAIT,
            };
            // Only a read that began after the wait shows all that happened during it.
            if findings.read >= listed + wait {
                return Ok(match standing {
                    Standing::Silent | Standing::StartingLater => None,
                    Standing::Stopping | Standing::Running => Some(conflict),
                });
            }
            if !std::mem::replace(&mut is_logged, true) {
                let host = conflict.host;
                tracing::info!(
                    host,
                    "waiting to see whether another cluster uses the store"
                );
            }
            findings = next_findings(latest).await?;
        }
        Ok(None)
    }
}

/// Waits until no [lease](super::lease) keeps this node from loading grains. A call would fail long before that.
async fn wait_for_leases(
    system: &ActorSystem,
    latest: &mut watch::Receiver<Option<Findings>>,
) -> Result<(), StoreError> {
    let mut findings = latest.borrow_and_update().clone();
    let mut is_logged = false;
    while let Some(Findings {
        read,
        lease_end: Some(end),
        ..
    }) = findings
    {
        if !std::mem::replace(&mut is_logged, true) {
            let seconds = end.saturating_duration_since(read).as_secs();
            tracing::info!(
                seconds,
                "waiting for the lease of an earlier cluster on this store"
            );
        }
        findings = match next_findings(latest).await {
            Ok(next) => Some(next),
            Err(error) if system.is_shutting_down() => return Err(error),
            // A failing store does not hold up the start. The grains still wait for the lease.
            Err(_) => None,
        };
        // The round of that read has removed the silent records by now, so the next process does not wait again.
        if read >= end {
            break;
        }
    }
    Ok(())
}

/// Waits for the monitor's next read of the list.
async fn next_findings(
    latest: &mut watch::Receiver<Option<Findings>>,
) -> Result<Findings, StoreError> {
    let changed = time::within(STORE_TIMEOUT, latest.changed())
        .await
        .ok_or_else(|| unavailable("this node cannot update the store's list of hosts"))?;
    match (changed, latest.borrow_and_update().clone()) {
        (Ok(()), Some(findings)) => Ok(findings),
        _ => Err(unavailable("the node is shutting down")),
    }
}
