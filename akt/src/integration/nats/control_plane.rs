//! The NATS control plane: a JetStream key-value bucket whose maximum age is the lease.

use std::fmt::{self, Display};
use std::time::Duration;

use async_nats::ConnectOptions;
use async_nats::jetstream::kv::{
    CreateErrorKind, EntryErrorKind, Operation, Store, UpdateErrorKind,
};
use async_nats::jetstream::{self, stream};
use bytes::Bytes;
use futures_core::future::BoxFuture;
use futures_util::{StreamExt, TryStreamExt};
use parking_lot::Mutex;

use super::NatsConfig;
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
    store: Mutex<Option<Store>>,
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
            store: Mutex::default(),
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

    async fn take_store(&self) -> Result<Store> {
        let kept = self.store.lock().take();
        match kept {
            Some(store) => Ok(store),
            None => Box::pin(self.connect()).await,
        }
    }

    async fn connect(&self) -> Result<Store> {
        check_duration("ttl", self.ttl, 2)?;
        let bucket = &self.bucket;
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        if bucket.is_empty() || !bucket.chars().all(is_allowed) {
            return Err(ControlPlaneError::Config(format!(
                "invalid NATS bucket {bucket:?}"
            )));
        }
        let client = self
            .config
            .connect(ConnectOptions::new().max_reconnects(1))
            .await?;
        let context = jetstream::new(client);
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
        Box::pin(async {
            let store = self.take_store().await?;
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
            *self.store.lock() = Some(store);
            Ok(entries.into_iter().flatten().collect())
        })
    }

    fn put<'a>(
        &'a self,
        name: &'a str,
        value: &'a [u8],
        expected: Option<u64>,
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let store = self.take_store().await?;
            let value = Bytes::copy_from_slice(value);
            let is_written = match expected {
                None => match store.create(name, value).await {
                    Err(error) if error.kind() == CreateErrorKind::AlreadyExists => false,
                    created => created.map(|_| true).map_err(unavailable)?,
                },
                Some(version) => match store.update(name, value, version).await {
                    Err(error) if error.kind() == UpdateErrorKind::WrongLastRevision => false,
                    updated => updated.map(|_| true).map_err(unavailable)?,
                },
            };
            *self.store.lock() = Some(store);
            Ok(is_written)
        })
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
