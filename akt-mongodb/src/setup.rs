//! Checks the URL and the server, and creates and shards the collections.

use std::sync::Arc;
use std::time::Duration;

use akt::persistence::StoreError;
use akt::persistence::store::SLICES;
use futures_util::TryStreamExt;
use mongodb::bson::{Bson, Document, doc};
use mongodb::options::{
    Acknowledgment, ClientOptions, ConnectionString, DriverInfo, ReadConcern, ReadPreference,
    SelectionCriteria, WriteConcern,
};
use mongodb::{Client, Collection, Database};
use tokio::time::{Instant, sleep_until};

use crate::error::{
    NAMESPACE_NOT_FOUND, ONE_SHARD, UNAUTHORIZED, code, corrupt, invalid, is_expired, read_error,
    unavailable,
};
use crate::routing::sharded_uuid;
use crate::shard_watch::ShardWatch;
use crate::{layout, migrate};

/// Identifies akt's sessions to the server. It names the layout, so that a [migration](migrate) can tell them
/// from those of an earlier release.
pub(crate) const DRIVER_NAME: &str = "akt-2";

/// MongoDB 8.0, which added the `bulkWrite` command.
const MIN_WIRE_VERSION: u64 = 25;

/// The driver's default of 10 would make reads wait for commits.
const POOL_SIZE: u32 = 64;

/// Exceeds what the [operations](crate::operation) that wait for one shard can occupy.
const ROUTER_POOL_SIZE: u32 = 256;

/// The driver interrupts the commands on a silent server after the sum of these. That must be less than
/// MongoDB's election timeout of 10 seconds, so that no command waits for a replaced primary.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A check of an existing store is skipped after this time, since it may need a shard that is down.
const CHECK_TIME: Duration = Duration::from_secs(5);

/// How long setup is retried. The server refuses a range move while another node's is running.
const RETRY_TIME: Duration = Duration::from_secs(60);
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// A connection to a suitable server, with a majority write concern and no default read concern.
pub(crate) struct Deployment {
    pub(crate) client: Client,
    /// For routers, this has other connections than `client`.
    pub(crate) monitor_client: Client,
    pub(crate) database: Database,
    pub(crate) is_sharded: bool,
    /// Must live as long as `client`. It is `None` for a connection to routers.
    pub(crate) shard_watch: Option<Arc<ShardWatch>>,
}

impl Deployment {
    /// Connects without writing anything.
    pub(crate) async fn connect(url: &str) -> Result<Self, StoreError> {
        let mut options = ClientOptions::parse(url).await.map_err(url_error)?;
        let Some(name) = options.default_database.clone() else {
            return Err(invalid(
                "the MongoDB URL names no database; add one, as in `mongodb://host/shop`",
            ));
        };
        check_options(&options)?;
        check_timeouts(&ConnectionString::parse(url).map_err(url_error)?)?;
        options.write_concern = Some(majority());
        // The driver would let a default override the level of a snapshot session.
        options.read_concern = None;
        options.heartbeat_freq.get_or_insert(HEARTBEAT_INTERVAL);
        options.connect_timeout.get_or_insert(CONNECT_TIMEOUT);
        let driver = format!("{DRIVER_NAME}/{}", hex::encode(name.as_bytes()));
        options.driver_info = Some(DriverInfo::builder().name(driver).build());
        let monitor_client = client(options.clone(), POOL_SIZE)?;
        let hello = monitor_client
            .database(&name)
            .run_command(doc! { "hello": 1 })
            .await
            .map_err(read_error)?;
        check_server(&hello)?;
        let is_sharded = is_router(&hello);
        let client = if is_sharded {
            client(options, ROUTER_POOL_SIZE)?
        } else {
            monitor_client.clone()
        };
        if !is_sharded && is_shard(&client).await? {
            return Err(invalid(ONE_SHARD));
        }
        let shard_watch = (!is_sharded).then(|| Arc::new(ShardWatch::start(client.clone())));
        Ok(Self {
            database: client.database(&name),
            client,
            monitor_client,
            is_sharded,
            shard_watch,
        })
    }

    /// Returns the document of [`layout::META`], if the store exists. Fails if its layout is newer.
    pub(crate) async fn meta(&self) -> Result<Option<Document>, StoreError> {
        let collection = self.database.collection::<Document>(layout::META);
        let meta = collection
            .find_one(doc! { "_id": layout::META_ID })
            .read_concern(ReadConcern::majority())
            .await
            .map_err(read_error)?;
        if let Some(meta) = &meta {
            let version = layout::number(meta, "version")?;
            if version > layout::VERSION {
                return Err(invalid(format!(
                    "the store has layout version {version}, but this build supports up to {}; upgrade akt",
                    layout::VERSION
                )));
            }
        }
        Ok(meta)
    }

    /// Fails if one of `collections` would not compare IDs byte by byte.
    pub(crate) async fn check_collation(&self, collections: &[&str]) -> Result<(), StoreError> {
        let filter =
            doc! { "name": { "$in": collections }, "options.collation": { "$exists": true } };
        let list = self.database.list_collection_names().filter(filter);
        match list.await.map_err(read_error)?.first() {
            Some(name) => Err(invalid(format!(
                "the collection `{name}` has a collation, which changes the order of its IDs; create it without one"
            ))),
            None => Ok(()),
        }
    }

    /// Returns `true` if routers have the collection, but not as a sharded one.
    pub(crate) async fn lacks_sharding(&self, name: &str) -> bool {
        if !self.is_sharded {
            return false;
        }
        if let Ok(uuid) = sharded_uuid(&self.database.collection(name)).await {
            return uuid.is_none();
        }
        // This needs all shards, but only the role `readWrite`.
        let command = doc! { "collStats": name, "maxTimeMS": layout::int(CHECK_TIME.as_millis()) };
        let stats = self.database.run_command(command).await;
        stats.is_ok_and(|stats| !layout::flag(&stats, "sharded"))
    }

    pub(crate) async fn administer(&self, command: Document) -> Result<Document, StoreError> {
        let admin = self.client.database("admin");
        match admin.run_command(command).await {
            Err(error) if code(&error) == Some(UNAUTHORIZED) => {
                let detail = "the MongoDB user may not shard collections; connect once with the role `clusterManager`, or `atlasAdmin` on Atlas";
                Err(invalid(detail).with_source(error))
            }
            result => result.map_err(read_error),
        }
    }

    /// Gives each shard an equal range of slices. The balancer would wait for hundreds of megabytes.
    async fn distribute(&self, namespace: &str) -> Result<(), StoreError> {
        let reply = self.administer(doc! { "listShards": 1 }).await?;
        let mut shards = Vec::new();
        for shard in reply.get_array("shards").map_err(|_| corrupt("shards"))? {
            let shard = shard.as_document().ok_or_else(|| corrupt("shards"))?;
            if !layout::flag(shard, "draining") {
                shards.push(layout::text(shard, "_id")?);
            }
        }
        // Nodes that start together must agree.
        shards.sort_unstable();
        let count = u16::try_from(shards.len()).unwrap_or(SLICES).min(SLICES);
        let bound = |number: u16| match number * SLICES / count {
            0 => Bson::MinKey,
            SLICES => Bson::MaxKey,
            slice => Bson::String(layout::slice_prefix(slice)),
        };
        for (number, shard) in (0..count).zip(shards) {
            let command = doc! {
                "moveRange": namespace,
                "min": { "_id": bound(number) },
                "max": { "_id": bound(number + 1) },
                "toShard": shard,
            };
            self.administer(command).await?;
        }
        Ok(())
    }
}

fn client(mut options: ClientOptions, pool_size: u32) -> Result<Client, StoreError> {
    options.max_pool_size = options
        .max_pool_size
        .or(options.min_pool_size.max(Some(pool_size)));
    Client::with_options(options).map_err(read_error)
}

fn url_error(error: mongodb::error::Error) -> StoreError {
    // Another crate may enable the driver's feature, so only its error tells that it is off.
    if error.kind.to_string().contains("'dns-resolver' feature") {
        return invalid("a `mongodb+srv://` URL needs the feature `srv` of `akt-mongodb`");
    }
    read_error(error)
}

/// Logs an attempt to shard a restored collection. The store also works if that has failed.
pub(crate) fn report_sharding(collection: &str, result: Result<(), StoreError>) {
    match result {
        Ok(()) => tracing::warn!(
            collection,
            "sharded a MongoDB collection that had lost its sharding"
        ),
        Err(error) => tracing::error!(collection, %error, "a MongoDB collection is not sharded"),
    }
}

async fn shard(deployment: &Deployment, data: &Collection<Document>) -> Result<(), StoreError> {
    let command = doc! { "shardCollection": data.namespace().to_string(), "key": { "_id": 1 } };
    deployment.administer(command).await.map(drop)
}

async fn lacks_indexes(data: &Collection<Document>) -> Result<bool, StoreError> {
    let found: Vec<_> = match data.list_indexes().max_time(CHECK_TIME).await {
        Ok(cursor) => cursor.try_collect().await.map_err(read_error)?,
        Err(error) if code(&error) == Some(NAMESPACE_NOT_FOUND) => Vec::new(),
        Err(error) if is_expired(&error) => return Ok(false),
        Err(error) => return Err(read_error(error)),
    };
    let name = |index: mongodb::IndexModel| index.options?.name;
    let found: Vec<_> = found.into_iter().map(name).collect();
    Ok(layout::indexes()
        .into_iter()
        .any(|index| !found.contains(&name(index))))
}

pub(crate) async fn repair_indexes(data: &Collection<Document>) -> Result<(), StoreError> {
    tracing::warn!("an index of the MongoDB store is missing; creating it");
    let created = data.create_indexes(layout::indexes()).await;
    created.map(drop).map_err(read_error)
}

pub(crate) fn majority() -> WriteConcern {
    let mut concern = WriteConcern::majority();
    concern.journal = Some(true);
    concern
}

/// The store replaces the write concern with its own, and the driver does not limit the wait for a connection.
fn check_timeouts(url: &ConnectionString) -> Result<(), StoreError> {
    if url
        .write_concern
        .as_ref()
        .is_some_and(|concern| concern.w_timeout.is_some())
    {
        return Err(invalid(
            "the store sets its own time limits; remove `wtimeoutMS` from the URL",
        ));
    }
    if url.wait_queue_timeout().is_some() {
        return Err(invalid(
            "the store sets its own time limits; remove `waitQueueTimeoutMS` from the URL",
        ));
    }
    Ok(())
}

fn check_options(options: &ClientOptions) -> Result<(), StoreError> {
    if let Some(concern) = &options.write_concern
        && (!matches!(concern.w, None | Some(Acknowledgment::Majority))
            || concern.journal == Some(false))
    {
        return Err(invalid(
            "the URL's write concern can lose acknowledged writes; use `w=majority` without `journal=false`",
        ));
    }
    if options
        .read_concern
        .as_ref()
        .is_some_and(|concern| *concern != ReadConcern::majority())
    {
        return Err(invalid(
            "the store needs the read concern `majority`; remove `readConcernLevel` from the URL",
        ));
    }
    match options.selection_criteria {
        None | Some(SelectionCriteria::ReadPreference(ReadPreference::Primary)) => Ok(()),
        Some(_) => Err(invalid(
            "the store must read from the primary; remove `readPreference` from the URL",
        )),
    }
}

fn is_router(hello: &Document) -> bool {
    matches!(hello.get_str("msg"), Ok("isdbgrid"))
}

/// Returns `false` if the server refuses to tell, as it does for a user without `clusterMonitor`.
pub(crate) async fn is_shard(client: &Client) -> Result<bool, StoreError> {
    let admin = client.database("admin");
    match admin.run_command(doc! { "shardingState": 1 }).await {
        Ok(state) => Ok(layout::flag(&state, "enabled")),
        Err(error) if code(&error).is_some() => Ok(false),
        Err(error) => Err(read_error(error)),
    }
}

fn check_server(hello: &Document) -> Result<(), StoreError> {
    if layout::number(hello, "maxWireVersion")? < MIN_WIRE_VERSION {
        return Err(invalid(
            "the server is too old; the store needs MongoDB 8.0 or later",
        ));
    }
    if !is_router(hello) && !hello.contains_key("setName") {
        return Err(invalid(
            "a standalone MongoDB server has no transactions; make it a replica set with `--replSet` and `rs.initiate()`",
        ));
    }
    Ok(())
}

/// Creates the store if necessary, and returns the document of [`layout::META`].
pub(crate) async fn prepare(deployment: &Deployment) -> Result<Document, StoreError> {
    let deadline = Instant::now() + RETRY_TIME;
    loop {
        match Box::pin(try_prepare(deployment)).await {
            Err(error) if error.is_transient() && Instant::now() < deadline => {
                tracing::debug!(%error, "failed to set up the MongoDB store; retrying");
            }
            result => return result,
        }
        sleep_until(Instant::now() + RETRY_DELAY).await;
    }
}

/// Each step can be repeated, and the last one marks the store as ready.
async fn try_prepare(deployment: &Deployment) -> Result<Document, StoreError> {
    deployment
        .check_collation(&[layout::DATA, layout::PROJECTIONS])
        .await?;
    let mut meta = deployment.meta().await?;
    if let Some(found) = &meta
        && layout::number(found, "version")? < layout::VERSION
    {
        Box::pin(migrate::run(deployment)).await?;
        meta = deployment.meta().await?;
    }
    let data = deployment.database.collection::<Document>(layout::DATA);
    let is_new = match meta {
        // A replica set has become the first shard of a cluster. The balancer moves its data.
        Some(meta) if deployment.is_sharded && !layout::flag(&meta, "is_sharded") => false,
        // A restore can bring back the documents without the indexes or the sharding.
        Some(meta) => {
            if lacks_indexes(&data).await? {
                repair_indexes(&data).await?;
            }
            if deployment.lacks_sharding(layout::DATA).await {
                report_sharding(layout::DATA, shard(deployment, &data).await);
            }
            return Ok(meta);
        }
        None => true,
    };
    data.create_indexes(layout::indexes())
        .await
        .map_err(read_error)?;
    if deployment.is_sharded {
        shard(deployment, &data).await?;
        if is_new {
            deployment.distribute(&data.namespace().to_string()).await?;
        }
    }
    let id = getrandom::u64().map_err(unavailable)?;
    let update = doc! {
        "$set": { "is_sharded": deployment.is_sharded },
        "$setOnInsert": { "version": layout::int(layout::VERSION), "id": id.cast_signed() },
    };
    let meta = deployment.database.collection::<Document>(layout::META);
    meta.update_one(doc! { "_id": layout::META_ID }, update)
        .upsert(true)
        .await
        .map_err(read_error)?;
    deployment
        .meta()
        .await?
        .ok_or_else(|| unavailable("the database was dropped during its setup"))
}

#[cfg(test)]
mod tests {
    use super::{check_server, doc};

    #[test]
    fn old_and_standalone_servers_are_refused() {
        assert!(check_server(&doc! { "maxWireVersion": 25, "setName": "a" }).is_ok());
        assert!(check_server(&doc! { "maxWireVersion": 25, "msg": "isdbgrid" }).is_ok());
        assert!(check_server(&doc! { "maxWireVersion": 21, "setName": "a" }).is_err());
        assert!(check_server(&doc! { "maxWireVersion": 25 }).is_err());
    }
}
