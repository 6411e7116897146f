//! Publishes events to Kafka. Requires the `kafka` feature.
//!
//! rskafka encodes the requests and authenticates, but its producer is not used: it sends a batch
//! again if the broker has stored it and asks the client to slow down.

mod connector;
mod leader;
mod producer;

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;

use self::producer::Producer;
use crate::base::time;
use crate::integration::client::broker::Connection;
use crate::integration::{Secret, Tls};
use crate::projection::{BrokerMessage, PublishError, Publisher};

/// The pause before a message's second attempt, in which a new leader can take over.
const RETRY_DELAY: Duration = Duration::from_millis(100);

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
}

/// A [`Publisher`] for an existing Kafka topic. It waits for all in-sync replicas.
///
/// The record's key is the entity's, and its hash selects the partition. The hash differs from that
/// of Kafka's Java client. Consumers can drop repeats by the header `akt-id`.
#[derive(Debug)]
pub struct KafkaPublisher {
    config: KafkaConfig,
    topic: String,
    connection: Connection<Producer>,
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

    async fn send(&self, message: BrokerMessage) -> Result<(), PublishError> {
        let connect = || Producer::connect(self.config.clone(), self.topic.clone()).boxed();
        let send = |producer: Arc<Producer>| async move { producer.send(message).await };
        self.connection.send(connect, send).await
    }
}

impl Publisher for KafkaPublisher {
    async fn publish(&self, message: BrokerMessage) -> Result<(), PublishError> {
        match self.send(message.clone()).await {
            // Brokers routinely close idle connections and move partitions. That is not worth an
            // error in the projection's status, if a new connection succeeds.
            Err(PublishError::Unavailable(_)) => {
                time::sleep(RETRY_DELAY).await;
                self.send(message).await
            }
            result => result,
        }
    }

    fn on_resume(&self) {
        // The next message connects again, and reads the topic's current partitions.
        self.connection.reset();
    }
}
