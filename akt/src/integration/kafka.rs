//! Publishes events to Kafka.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::try_join_all;
use rskafka::BackoffConfig;
use rskafka::chrono::DateTime;
use rskafka::client::error::{Error, ProtocolError};
use rskafka::client::partition::{Compression, PartitionClient, UnknownTopicHandling};
use rskafka::client::producer::aggregator::RecordAggregator;
use rskafka::client::producer::{self, BatchProducer, BatchProducerBuilder};
use rskafka::client::{ClientBuilder, Credentials, SaslConfig};
use rskafka::record::Record;

use crate::base::time;
use crate::integration::client::broker::{Connection, unavailable};
use crate::integration::client::check_no_credentials;
use crate::integration::{Secret, Tls};
use crate::projection::{BoxError, BrokerMessage, PublishError, Publisher};
use crate::wire::stable_id;

/// Half of a broker's default limit.
const BATCH_BYTES: usize = 512 << 10;

/// How long a batch waits for the messages of other slices.
const LINGER: Duration = Duration::from_millis(1);

/// The client retries only briefly, so that its errors reach the projection.
const RETRY_DEADLINE: Duration = Duration::from_secs(2);

/// The brokers and credentials of a Kafka cluster.
#[derive(Clone, Debug)]
#[must_use]
pub struct KafkaConfig {
    brokers: Vec<String>,
    tls: Option<Tls>,
    sasl: Option<(Sasl, String, Secret)>,
}

/// A SASL mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Sasl {
    /// `PLAIN`, which sends the password as it is. Use it only with TLS.
    Plain,
    /// `SCRAM-SHA-256`.
    ScramSha256,
    /// `SCRAM-SHA-512`.
    ScramSha512,
}

impl KafkaConfig {
    /// Takes the bootstrap brokers, as `host:port`.
    pub fn new(brokers: impl IntoIterator<Item: Into<String>>) -> Self {
        Self {
            brokers: brokers.into_iter().map(Into::into).collect(),
            tls: None,
            sasl: None,
        }
    }

    /// Connects with TLS.
    pub fn tls(mut self, tls: Tls) -> Self {
        self.tls = Some(tls);
        self
    }

    /// Authenticates with a user name and password.
    pub fn sasl(
        mut self,
        mechanism: Sasl,
        user: impl Into<String>,
        password: impl Into<Secret>,
    ) -> Self {
        self.sasl = Some((mechanism, user.into(), password.into()));
        self
    }

    async fn into_builder(self) -> Result<ClientBuilder, BoxError> {
        if self.brokers.is_empty() {
            return Err("no Kafka broker given".into());
        }
        for broker in &self.brokers {
            check_no_credentials(broker)?;
        }
        let backoff = BackoffConfig {
            deadline: Some(RETRY_DEADLINE),
            ..BackoffConfig::default()
        };
        let builder = ClientBuilder::new(self.brokers).client_id("akt");
        let mut builder = builder.backoff_config(backoff);
        if let Some(tls) = self.tls {
            builder = builder.tls_config(Arc::new(tls.load().await?));
        }
        if let Some((mechanism, user, password)) = self.sasl {
            let credentials = Credentials::new(user, password.read().await?);
            builder = builder.sasl_config(match mechanism {
                Sasl::Plain => SaslConfig::Plain(credentials),
                Sasl::ScramSha256 => SaslConfig::ScramSha256(credentials),
                Sasl::ScramSha512 => SaslConfig::ScramSha512(credentials),
            });
        }
        Ok(builder)
    }
}

/// A [`Publisher`] for an existing Kafka topic. It waits for all in-sync replicas.
///
/// The record's key is the entity's, and its hash selects the partition. The hash differs from that
/// of Kafka's Java client. Consumers can drop repeats by the header `akt-id`.
#[derive(Debug)]
pub struct KafkaPublisher {
    config: KafkaConfig,
    topic: String,
    connection: Connection<Vec<Partition>>,
}

struct Partition {
    client: Arc<PartitionClient>,
    batches: BatchProducer<RecordAggregator>,
}

impl KafkaPublisher {
    /// Creates a publisher, which connects when it has the first message.
    pub fn new(config: KafkaConfig, topic: impl Into<String>) -> Self {
        Self {
            config,
            topic: topic.into(),
            connection: Connection::new(),
        }
    }
}

async fn connect(config: KafkaConfig, name: String) -> Result<Vec<Partition>, BoxError> {
    let builder = config.into_builder().await?;
    let client = builder.build().await?;
    let mut topics = client.list_topics().await?.into_iter();
    let Some(topic) = topics.find(|topic| topic.name == name) else {
        return Err(format!("the topic {name:?} does not exist, or access to it is denied").into());
    };
    let mut clients = Vec::new();
    for partition in topic.partitions {
        clients.push(client.partition_client(name.clone(), partition, UnknownTopicHandling::Retry));
    }
    let clients = try_join_all(clients).await?;
    Ok(clients.into_iter().map(Partition::new).collect())
}

impl Publisher for KafkaPublisher {
    async fn publish(&self, message: BrokerMessage) -> Result<(), PublishError> {
        let headers = message.headers();
        let headers = headers.map(|(name, value)| (name.to_owned(), value.into_bytes()));
        let hash = stable_id(&message.key);
        let record = Record {
            key: Some(message.key.into_bytes()),
            value: Some(message.payload.into()),
            headers: headers.into(),
            // With the event's own time, the topic's retention could delete it before it is consumed.
            timestamp: DateTime::UNIX_EPOCH + Duration::from_millis(time::unix_millis()),
        };
        let send = |partitions: Arc<Vec<Partition>>| async move {
            let index = hash.checked_rem(partitions.len() as u64);
            match index.and_then(|index| partitions.get(usize::try_from(index).ok()?)) {
                Some(partition) => partition.send(record).await,
                None => Err(unavailable("the topic has no partitions")),
            }
        };
        let connect = || connect(self.config.clone(), self.topic.clone()).boxed();
        self.connection.send(connect, send).await
    }
}

impl Partition {
    fn new(client: PartitionClient) -> Self {
        let client = Arc::new(client);
        let builder = BatchProducerBuilder::new(Arc::clone(&client)).with_linger(LINGER);
        let batches = builder.build(RecordAggregator::new(BATCH_BYTES));
        Self { client, batches }
    }

    async fn send(&self, record: Record) -> Result<(), PublishError> {
        // The broker rejects a whole batch, so only a record that fails on its own is at fault.
        match self.batches.produce(record.clone()).await {
            Ok(_) => return Ok(()),
            Err(producer::Error::TooLarge) => {}
            Err(producer::Error::Client(error)) if is_rejection(&error) => {}
            Err(error) => return Err(unavailable(error)),
        }
        let alone = self
            .client
            .produce(vec![record], Compression::NoCompression);
        match alone.await {
            Ok(_) => Ok(()),
            Err(error) if is_rejection(&error) => Err(PublishError::Rejected(error.into())),
            Err(error) => Err(unavailable(error)),
        }
    }
}

fn is_rejection(error: &Error) -> bool {
    use ProtocolError::{InvalidRecord, MessageTooLarge, RecordListTooLarge};
    matches!(
        error,
        Error::ServerError {
            protocol_error: InvalidRecord | MessageTooLarge | RecordListTooLarge,
            ..
        }
    )
}
