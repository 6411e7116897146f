//! The NATS control plane: a JetStream key-value bucket whose maximum age is the lease.

use std::error::Error;
use std::fmt::{self, Display};
use std::time::Duration;

use async_nats::ConnectOptions;
use async_nats::jetstream::kv::{CreateErrorKind, EntryErrorKind, Operation, Store};
use async_nats::jetstream::{self, ErrorCode, stream};
use bytes::Bytes;
use futures_core::future::BoxFuture;
use futures_util::{StreamExt, TryStreamExt};
use parking_lot::Mutex;

use super::NatsConfig;
use super::connection::Connection;
use crate::base::join::try_join_all;
use crate::base::limits::DATACENTERS;
use crate::datacenter::{ControlPlane, ControlPlaneError, Entry};
use crate::integration::provider::check_duration;

type Result<T> = std::result::Result<T, ControlPlaneError>;

/// Stores the record of each datacenter under its name in a JetStream key-value bucket, which is
/// created if it does not exist.
#[must_use]
pub struct NatsControlPlane {
    config: NatsConfig,
    bucket: String,
    ttl: Duration,
    replicas: usize,
    /// Kept only after a success, so that a failure reconnects with fresh credentials.
    session: Mutex<Option<Session>>,
}

/// A connection, and its handle for the bucket.
struct Session {
    connection: Connection,
    store: Store,
}

fn unavailable(error: impl Display) -> ControlPlaneError {
    ControlPlaneError::Unavailable(format!("NATS: {error}"))
}

impl NatsControlPlane {
    /// Creates a control plane that connects with `config`.
    pub fn new(config: NatsConfig) -> Self {
        Self {
            config,
            bucket: "akt_datacenters".to_owned(),
            ttl: Duration::from_secs(15),
            replicas: 1,
            session: Mutex::default(),
        }
    }

    /// Sets the bucket. Defaults to `akt_datacenters`.
    pub fn bucket(mut self, bucket: impl Into<String>) -> Self {
        self.bucket = bucket.into();
        self
    }

    /// Sets how long a record outlasts its datacenter, from 2 seconds to 1 hour. Defaults to 15
    /// seconds. An existing bucket must have a TTL, and not a shorter one.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl = ttl;
        self
    }

    /// Sets the number of servers that hold a new bucket. Defaults to 1.
    pub fn replicas(mut self, replicas: usize) -> Self {
        self.replicas = replicas;
        self
    }

    /// Runs `requests` on the kept connection, or on a new one.
    async fn with_store<T, F>(&self, requests: impl FnOnce(Store) -> F) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let kept = self.session.lock().take();
        let session = match kept {
            Some(session) => session,
            None => Box::pin(self.connect()).await?,
        };
        let requests = Box::pin(requests(session.store.clone()));
        let output = session.connection.unless_denied(requests).await??;
        *self.session.lock() = Some(session);
        Ok(output)
    }

    async fn connect(&self) -> Result<Session> {
        check_duration("ttl", self.ttl, 2)?;
        let bucket = &self.bucket;
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        if bucket.is_empty() || !bucket.chars().all(is_allowed) {
            return Err(ControlPlaneError::Config(format!(
                "invalid NATS bucket {bucket:?}"
            )));
        }
        let connection = self.config.connect(ConnectOptions::new()).await?;
        let context = jetstream::new(connection.client.clone());
        let opened = Box::pin(self.open_bucket(context));
        let store = connection.unless_denied(opened).await??;
        Ok(Session { connection, store })
    }

    async fn open_bucket(&self, context: jetstream::Context) -> Result<Store> {
        let bucket = &self.bucket;
        // `create_key_value` does not work with NATS 2.9, and would allow stale reads from replicas.
        let stream = context.get_or_create_stream(stream::Config {
            name: format!("KV_{bucket}"),
            subjects: vec![format!("$KV.{bucket}.>")],
            max_messages_per_subject: 1,
            max_age: self.ttl,
            num_replicas: self.replicas,
            allow_rollup: true,
            deny_delete: true,
            discard: stream::DiscardPolicy::New,
            ..stream::Config::default()
        });
        let max_age = stream
            .await
            .map_err(unavailable)?
            .cached_info()
            .config
            .max_age;
        if max_age < self.ttl {
            return Err(ControlPlaneError::Config(format!(
                "the NATS bucket {bucket:?} has a TTL of {max_age:?}, but needs at least {:?}",
                self.ttl
            )));
        }
        context.get_key_value(bucket).await.map_err(unavailable)
    }
}

impl ControlPlane for NatsControlPlane {
    fn ttl(&self) -> Duration {
        self.ttl
    }

    fn list(&self) -> BoxFuture<'_, Result<Vec<Entry>>> {
        Box::pin(self.with_store(|store| async move {
            // Unlike `keys`, this creates no consumer.
            let subjects = store
                .stream
                .info_with_subjects(format!("{}>", store.prefix))
                .await;
            let subjects = subjects.map_err(unavailable)?.take(DATACENTERS + 1);
            let subjects: Vec<(String, usize)> =
                subjects.try_collect().await.map_err(unavailable)?;
            let mut reads = Vec::new();
            for (subject, _) in subjects {
                reads.push(read(&store, subject.replacen(&store.prefix, "", 1)));
            }
            let entries = try_join_all(reads).await?;
            Ok(entries.into_iter().flatten().collect())
        }))
    }

    fn put<'a>(
        &'a self,
        name: &'a str,
        value: &'a [u8],
        expected: Option<u64>,
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(self.with_store(move |store| async move {
            let value = Bytes::copy_from_slice(value);
            match expected {
                None => match store.create(name, value).await {
                    Err(error) if error.kind() == CreateErrorKind::AlreadyExists => Ok(false),
                    created => is_written(created),
                },
                Some(version) => is_written(store.update(name, value, version).await),
            }
        }))
    }
}

/// Returns `false` if another write has come first. A replicated bucket has a second code for that,
/// which the library does not recognize, and uses it while the other write is in progress.
fn is_written(result: std::result::Result<u64, impl Error + 'static>) -> Result<bool> {
    const LOST_RACE: [ErrorCode; 2] = [
        ErrorCode::STREAM_WRONG_LAST_SEQUENCE,
        ErrorCode::STREAM_WRONG_LAST_SEQUENCE_CONSTANT,
    ];
    let Err(error) = result else {
        return Ok(true);
    };
    let mut causes = std::iter::successors(error.source(), |&cause| cause.source());
    match causes.find_map(|cause| cause.downcast_ref::<jetstream::Error>()) {
        Some(reported) if LOST_RACE.contains(&reported.error_code()) => Ok(false),
        _ => Err(unavailable(&error)),
    }
}

async fn read(store: &Store, name: String) -> Result<Option<Entry>> {
    match store.entry(name.clone()).await {
        Ok(entry) => Ok(entry
            .filter(|entry| entry.operation == Operation::Put)
            .map(|entry| Entry::new(name, entry.revision, entry.value))),
        // An invalid key in the bucket is reported as a malformed record.
        Err(error) if error.kind() == EntryErrorKind::InvalidKey => {
            Ok(Some(Entry::new(name, 0, [])))
        }
        Err(error) => Err(unavailable(error)),
    }
}

impl fmt::Debug for NatsControlPlane {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NatsControlPlane")
            .field("config", &self.config)
            .field("bucket", &self.bucket)
            .finish_non_exhaustive()
    }
}
