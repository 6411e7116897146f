//! Routes each message to the leader of its partition.

use std::collections::BTreeMap;
use std::sync::Arc;

use rskafka::protocol::error::Error::{TopicAuthorizationFailed, UnknownTopicOrPartition};
use rskafka::protocol::messages::{MetadataRequest, MetadataRequestTopic, MetadataResponse};
use rskafka::protocol::primitives::{Boolean, String_};

use super::KafkaConfig;
use super::connector::Connector;
use super::leader::Leader;
use crate::cluster::discovery::DiscoveryError;
use crate::integration::client::broker::{in_time, unavailable};
use crate::integration::client::check_no_credentials;
use crate::integration::client::servers::{cause, connect_to_any};
use crate::projection::{BoxError, BrokerMessage, PublishError};
use crate::wire::stable_id;

/// The partitions of a topic and their leaders, as they were when it connected.
pub(super) struct Producer {
    /// Sorted by ID.
    partitions: Vec<Partition>,
}

struct Partition {
    id: i32,
    leader: Option<Arc<Leader>>,
}

impl Producer {
    pub(super) async fn connect(config: KafkaConfig, topic: String) -> Result<Self, BoxError> {
        if config.brokers.is_empty() {
            return Err("no Kafka broker given".into());
        }
        for broker in &config.brokers {
            check_no_credentials(broker)?;
        }
        let connector = Connector::load(&config).await?;
        let mut requests = Vec::new();
        for broker in &config.brokers {
            let request = metadata(&connector, broker, &topic);
            requests.push(async move {
                let named = |error| DiscoveryError::unavailable(format!("{broker}: {error}"));
                in_time(request).await.flatten().map_err(named)
            });
        }
        let metadata = connect_to_any(requests).await.map_err(cause)?;
        Self::new(&connector, &topic, &metadata)
    }

    fn new(
        connector: &Connector,
        name: &str,
        metadata: &MetadataResponse,
    ) -> Result<Self, BoxError> {
        let missing = || format!("the topic {name:?} does not exist, or access to it is denied");
        let topic = metadata.topics.first().ok_or_else(missing)?;
        match topic.error {
            Some(UnknownTopicOrPartition | TopicAuthorizationFailed) => Err(missing())?,
            Some(error) => Err(format!("the topic {name:?} is not available: {error}"))?,
            None => {}
        }
        let mut leaders = BTreeMap::new();
        let mut partitions = Vec::new();
        for partition in &topic.partitions {
            let mut brokers = metadata.brokers.iter();
            let broker = brokers.find(|broker| broker.node_id == partition.leader_id);
            let leader = broker.map(|broker| {
                let address = format!("{}:{}", broker.host.0, broker.port.0);
                let start = || Arc::new(Leader::start(connector.clone(), address, name.to_owned()));
                Arc::clone(leaders.entry(broker.node_id.0).or_insert_with(start))
            });
            // A partition without a leader still counts, or keys would move during an outage.
            partitions.push(Partition {
                id: partition.partition_index.0,
                leader,
            });
        }
        partitions.sort_by_key(|partition| partition.id);
        Ok(Self { partitions })
    }

    pub(super) async fn send(&self, message: BrokerMessage) -> Result<(), PublishError> {
        // The order of an entity's events depends on all releases selecting the same partition.
        let index = stable_id(&message.key).checked_rem(self.partitions.len() as u64);
        let partition = index.and_then(|index| self.partitions.get(usize::try_from(index).ok()?));
        let Some(Partition { id, leader }) = partition else {
            return Err(unavailable("the topic has no partitions"));
        };
        match leader {
            Some(leader) => leader.send(*id, message).await,
            None => Err(unavailable(format!("partition {id} has no leader"))),
        }
    }
}

async fn metadata(
    connector: &Connector,
    broker: &str,
    topic: &str,
) -> Result<MetadataResponse, BoxError> {
    let name = String_(topic.to_owned());
    let request = MetadataRequest {
        topics: Some(vec![MetadataRequestTopic { name }]),
        allow_auto_topic_creation: Some(Boolean(false)),
    };
    let channel = connector.connect(broker).await?;
    Ok(channel.request(request).await?)
}
