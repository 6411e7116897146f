//! Disconnects from a replica set that has become one of several shards.
//!
//! Such a server has only a part of the data. A grain that has moved away would start empty, and its
//! writes would be deleted as orphans. MongoDB refuses the connection itself, but not without
//! authentication, nor for the role `root`. In both cases, the client may read the flag polled here.

use std::time::Duration;

use akt::persistence::StoreError;
use mongodb::Client;
use mongodb::bson::{Bson, doc};
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep_until};

use crate::error::{ONE_SHARD, UNAUTHORIZED, cause, code, read_error};
use crate::layout;
use crate::operation::spawn;
use crate::setup::is_shard;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The task that polls one client's server. Dropping this stops it.
pub(crate) struct ShardWatch(AbortHandle);

impl ShardWatch {
    pub(crate) fn start(client: Client) -> Self {
        Self(spawn(watch(client)).abort_handle())
    }
}

impl Drop for ShardWatch {
    fn drop(&mut self) {
        self.0.abort();
    }
}

async fn watch(client: Client) {
    loop {
        sleep_until(Instant::now() + POLL_INTERVAL).await;
        match Box::pin(is_one_of_several_shards(&client)).await {
            Ok(true) => break,
            Ok(false) => {}
            Err(error) if cause(&error).and_then(code) == Some(UNAUTHORIZED) => return,
            Err(error) => tracing::debug!(%error, "failed to check for new MongoDB shards"),
        }
    }
    tracing::error!("disconnecting from MongoDB: {ONE_SHARD}");
    // From here on, every clone of the client fails, so no read or write needs a check of its own.
    Box::pin(client.shutdown().immediate(true).into_future()).await;
}

async fn is_one_of_several_shards(client: &Client) -> Result<bool, StoreError> {
    // MongoDB moves no data before it has set this parameter.
    let command = doc! { "getClusterParameter": "shardedClusterCardinalityForDirectConns" };
    let admin = client.database("admin");
    let reply = admin.run_command(command).await.map_err(read_error)?;
    let parameters = reply.get_array("clusterParameters").into_iter().flatten();
    let has_grown = parameters
        .filter_map(Bson::as_document)
        .any(|parameter| layout::flag(parameter, "hasTwoOrMoreShards"));
    // A former shard that is a plain replica set again may still have the parameter.
    Ok(has_grown && is_shard(client).await?)
}
