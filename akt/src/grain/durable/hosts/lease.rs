//! The lease that lets a cluster answer from memory while it cannot read the list of hosts.
//!
//! To a second cluster, one that is cut off from the store looks the same as one that has crashed. So each second in
//! which reads outlast an outage is a second for which a start after a crash may have to wait. The lease bounds both.
//!
//! A host announces its lease in its record. Each read that shows that record and no other cluster renews the lease.
//! A node that lists itself beside such a record of another cluster takes over no grain until one of these happens:
//!
//! - The record is removed, or no longer has a lease. A host gives up its lease when it reads of another cluster.
//! - The host becomes a member, or a later process at its address does.
//! - The lease has run out.
//!
//! A host of the node's own cluster needs the promise of each host that it has read of, so its lease usually delays
//! nothing. But it may have joined while the node's record was missing. So the node also waits for the hosts of its
//! cluster that are not members, if it has had to list itself again, or if it is new and no member is past that wait.
//!
//! A single node has no lease. Nothing proves its death to its successor, since it may have no address, or one that is
//! valid only on its machine. Nor has a cluster on an embedded store, which has no outages that a lease would bridge.

use super::list::HostRecord;
use crate::base::is_simulated;
use crate::cluster::Cluster;
use crate::persistence::store::Store;

/// Covers a usual failover of a database.
const LEASE_SECONDS: u32 = 60;

/// Returns `true` if the clusters on `store` have leases.
pub(super) fn applies_to(store: &dyn Store) -> bool {
    // A simulation's store stands for a database server.
    store.profile().is_remote || is_simulated()
}

/// Returns the lease, in seconds, that a host announces if its grains could answer under it.
pub(super) fn seconds_for(cluster: &Cluster, own: &HostRecord, store: &dyn Store) -> u32 {
    // Without the origins, a new member would take the record for one of another cluster.
    if applies_to(store) && cluster.members().len() > 1 && !own.origins.is_empty() {
        LEASE_SECONDS
    } else {
        0
    }
}
