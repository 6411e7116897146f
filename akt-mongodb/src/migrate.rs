//! Raises the version of a store with layout 1, once no node of akt 0.1 uses it.
//!
//! Such a node reads the version only when it connects. Two checks find it:
//!
//! - The server lists the connections of this user, including those of an idle or paused node.
//! - A node that has another user or router is not in that list. But it adds its record to the store's list
//!   of hosts within a second of its removal. So this removes the records, and waits for one to return.
//!
//! The documents are the same in both layouts, and the last step is one update. So an interrupted migration
//! starts again at the next connection.

use std::time::Duration;

use akt::persistence::StoreError;
use akt::persistence::store::EntityId;
use futures_util::TryStreamExt;
use mongodb::bson::{Document, doc};
use mongodb::options::{ReadConcern, ReturnDocument};
use tokio::time::{Instant, sleep_until};

use crate::error::{code, invalid, read_error, unavailable};
use crate::layout;
use crate::setup::Deployment;

/// The name by which akt 0.1 identifies its connections, before the database's name.
pub(crate) const EARLIER_DRIVER_NAME: &str = "akt";

/// The kind of the entity whose records are the list of hosts.
const HOSTS_KIND: &str = "akt.hosts";

/// How long the connections of nodes that are stopping may take to close.
const CLOSE_WAIT: Duration = Duration::from_secs(3);

/// How long the list of hosts must stay empty.
const SILENCE: Duration = Duration::from_secs(3);

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Migrates the store. Fails with a transient error if another node's migration has interfered.
pub(crate) async fn run(deployment: &Deployment) -> Result<(), StoreError> {
    let deadline = Instant::now() + CLOSE_WAIT;
    while let Some(client) = earlier_connection(deployment).await? {
        if Instant::now() >= deadline {
            return Err(in_use(&format!("a node is connected to it from {client}")));
        }
        sleep_until(Instant::now() + POLL_INTERVAL).await;
    }

    let Some(removals) = remove_hosts(deployment).await? else {
        return Ok(());
    };
    let deadline = Instant::now() + SILENCE;
    while Instant::now() < deadline {
        sleep_until(Instant::now() + POLL_INTERVAL).await;
        // The version is read last, because a node that has migrated the store then lists itself.
        let has_hosts = !hosts(deployment).await?.is_empty();
        let Some(current) = removal_count(deployment).await? else {
            return Ok(());
        };
        if current != removals {
            return Err(unavailable("another node is migrating the store"));
        }
        if has_hosts {
            return Err(in_use("a node is in its list of hosts"));
        }
    }

    // Another node's removal could have hidden a record that returned.
    let mut unchanged = unmigrated();
    unchanged.insert("host_removals", removals);
    let raise = doc! {
        "$set": { "version": layout::int(layout::VERSION) },
        "$unset": { "host_removals": "" },
    };
    let meta = deployment.database.collection::<Document>(layout::META);
    let updated = meta.update_one(unchanged, raise).await;
    match updated.map_err(read_error)?.matched_count {
        0 => Err(unavailable("another node is migrating the store")),
        _ => Ok(()),
    }
}

fn in_use(evidence: &str) -> StoreError {
    invalid(format!(
        "the store must be migrated, but {evidence}; stop every node and client of akt 0.1, and start again \
         (see docs/upgrading.md)"
    ))
}

/// Selects the document of [`layout::META`] until the store is migrated.
fn unmigrated() -> Document {
    doc! { "_id": layout::META_ID, "version": { "$lt": layout::int(layout::VERSION) } }
}

/// Returns the address of a connection of akt 0.1 to this database.
async fn earlier_connection(deployment: &Deployment) -> Result<Option<String>, StoreError> {
    let database = hex::encode(deployment.database.name());
    let driver = format!(r"\|{EARLIER_DRIVER_NAME}/{database}$");
    let pipeline = [
        // The open transaction of a killed node is an idle session until the server aborts it.
        doc! { "$currentOp": { "idleConnections": true, "idleSessions": false, "localOps": true } },
        doc! { "$match": { "clientMetadata.driver.name": { "$regex": driver } } },
        doc! { "$limit": 1 },
    ];
    let admin = deployment.client.database("admin");
    let list = admin.aggregate(pipeline).read_concern(ReadConcern::local());
    let connection = match list.await {
        Ok(mut cursor) => cursor.try_next().await.map_err(read_error)?,
        // Some hosted servers refuse the stage. The list of hosts remains.
        Err(error) if code(&error).is_some() => None,
        Err(error) => return Err(read_error(error)),
    };
    let address = |found: Document| found.get_str("client").unwrap_or("elsewhere").to_owned();
    Ok(connection.map(address))
}

async fn hosts(deployment: &Deployment) -> Result<Vec<Document>, StoreError> {
    let prefix = layout::record_id(&EntityId::new(HOSTS_KIND, ""), b"");
    let data = deployment.database.collection::<Document>(layout::DATA);
    let find = data.find(doc! { "_id": layout::starts_with(&prefix) });
    let cursor = find.projection(doc! { "data": 1 }).await;
    let hosts = cursor.map_err(read_error)?.try_collect().await;
    hosts.map_err(read_error)
}

/// Returns how often the list of hosts was emptied, or `None` if the store is migrated.
async fn removal_count(deployment: &Deployment) -> Result<Option<i64>, StoreError> {
    let meta = deployment.database.collection::<Document>(layout::META);
    let found = meta.find_one(unmigrated()).await.map_err(read_error)?;
    Ok(found.as_ref().map(removals_in))
}

fn removals_in(meta: &Document) -> i64 {
    meta.get_i64("host_removals").unwrap_or(0)
}

/// Empties the list of hosts, and returns what [`removal_count`] then does.
async fn remove_hosts(deployment: &Deployment) -> Result<Option<i64>, StoreError> {
    let hosts = hosts(deployment).await?;
    // The count rises before the removal, so that a node which is watching the list starts again.
    let count = doc! { "$inc": { "host_removals": i64::from(!hosts.is_empty()) } };
    let meta = deployment.database.collection::<Document>(layout::META);
    let update = meta.find_one_and_update(unmigrated(), count);
    let counted = update.return_document(ReturnDocument::After).await;
    let Some(counted) = counted.map_err(read_error)? else {
        return Ok(None);
    };

    let data = deployment.database.collection::<Document>(layout::DATA);
    for host in hosts {
        // The filter includes the data, so it spares a record that has returned since it was read.
        data.delete_one(host).await.map_err(read_error)?;
    }
    Ok(Some(removals_in(&counted)))
}
