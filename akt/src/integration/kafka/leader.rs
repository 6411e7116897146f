//! Batches the messages for one broker, and observes its quota.
//!
//! A task sends one produce request at a time. A broker that enforces a quota stores the records,
//! and says in its response how long it will ignore the connection. The task waits that long before
//! the next request, so that a throttled request never times out and is never repeated.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use rskafka::protocol::error::Error as ErrorCode;
use rskafka::protocol::messages::{
    ProduceRequest, ProduceRequestPartitionData, ProduceRequestTopicData, ProduceResponse,
};
use rskafka::protocol::primitives::{Int16, Int32, NullableString, Records, String_};
use rskafka::protocol::record::{
    ControlBatchOrRecords, Record, RecordBatch, RecordBatchCompression, RecordBatchTimestampType,
    RecordHeader,
};
use tokio::sync::{mpsc, oneshot};

use super::connector::{Channel, Connector};
use crate::base::time::{self, Instant};
use crate::dispatch::task::{self, TaskHandle};
use crate::integration::client::broker::{in_time, unavailable};
use crate::projection::{BoxError, BrokerMessage, PublishError};

/// The number of messages that can be queued, and that a request can hold. A projection publishes
/// no more than this at once.
const MESSAGES: usize = 64;

/// Maximum size of a request with several messages: half of a broker's default limit.
const REQUEST_BYTES: usize = 512 << 10;

/// How long a request waits for the messages of other slices.
const LINGER: Duration = Duration::from_millis(1);

/// The value of `acks` that waits for all in-sync replicas.
const ALL_REPLICAS: Int16 = Int16(-1);

/// How long the broker may wait for them, in milliseconds.
const REPLICATION_TIMEOUT: Int32 = Int32(30_000);

/// The broker that leads some partitions. Dropping it closes the connection.
pub(super) struct Leader {
    queue: mpsc::Sender<Pending>,
    _task: TaskHandle,
}

struct Pending {
    partition: i32,
    message: BrokerMessage,
    /// It was in a batch that the broker rejected, so it must be sent alone.
    is_suspect: bool,
    reply: oneshot::Sender<Result<(), PublishError>>,
}

/// The messages of one request, by partition.
type Batches = BTreeMap<i32, Vec<Pending>>;

struct Writer {
    connector: Connector,
    address: String,
    topic: String,
    channel: Option<Channel>,
    throttled_until: Instant,
    backlog: VecDeque<Pending>,
}

impl Leader {
    /// Starts the task, which connects when it has the first message.
    pub(super) fn start(connector: Connector, address: String, topic: String) -> Self {
        let (queue, received) = mpsc::channel(MESSAGES);
        let writer = Writer {
            connector,
            address,
            topic,
            channel: None,
            throttled_until: time::now(),
            backlog: VecDeque::new(),
        };
        Self {
            queue,
            _task: TaskHandle::new(&task::spawn(writer.run(received))),
        }
    }

    pub(super) async fn send(
        &self,
        partition: i32,
        message: BrokerMessage,
    ) -> Result<(), PublishError> {
        let (reply, outcome) = oneshot::channel();
        let pending = Pending {
            partition,
            message,
            is_suspect: false,
            reply,
        };
        // If the task is gone, this drops `reply`, which is reported below.
        drop(self.queue.send(pending).await);
        let closed = |_| unavailable("the connection was closed");
        outcome.await.map_err(closed)?
    }
}

impl Writer {
    async fn run(mut self, mut queue: mpsc::Receiver<Pending>) {
        loop {
            if self.backlog.is_empty() {
                let Some(first) = queue.recv().await else {
                    return;
                };
                self.backlog.push_back(first);
                time::sleep(LINGER).await;
            }
            let throttle = self.throttled_until.saturating_duration_since(time::now());
            if !throttle.is_zero() {
                time::sleep(throttle).await;
            }
            while self.backlog.len() < MESSAGES
                && let Ok(next) = queue.try_recv()
            {
                self.backlog.push_back(next);
            }
            // A caller that has given up publishes its message again, so this copy would be a repeat.
            self.backlog.retain(|pending| !pending.reply.is_closed());
            let batches = self.take_batches();
            if !batches.is_empty() {
                self.produce(batches).await;
            }
        }
    }

    fn take_batches(&mut self) -> Batches {
        let mut batches = Batches::new();
        let mut bytes = 0;
        while let Some(next) = self.backlog.front() {
            let is_suspect = next.is_suspect;
            bytes += next.message.key.len() + next.message.payload.len();
            if !batches.is_empty() && (is_suspect || bytes > REQUEST_BYTES) {
                break;
            }
            let batch = batches.entry(next.partition).or_default();
            batch.extend(self.backlog.pop_front());
            if is_suspect {
                break;
            }
        }
        batches
    }

    async fn produce(&mut self, batches: Batches) {
        let request = request(&self.topic, &batches);
        let response = match in_time(self.exchange(request)).await.flatten() {
            Ok(response) => response,
            Err(error) => {
                let reason = format!("{}: {error}", self.address);
                // Otherwise each queued message would wait for a timeout of its own.
                let queued = self.backlog.drain(..);
                for pending in batches.into_values().flatten().chain(queued) {
                    drop(pending.reply.send(Err(unavailable(reason.as_str()))));
                }
                return;
            }
        };
        let throttle = response.throttle_time_ms.map_or(0, |millis| millis.0);
        let throttle = Duration::from_millis(throttle.try_into().unwrap_or(0));
        self.throttled_until = time::later(time::now(), throttle);
        for (partition, batch) in batches {
            // The broker rejects a whole batch, so only a message that fails on its own is at fault.
            let is_rejected = matches!(
                outcome(&response, partition),
                Err(PublishError::Rejected(_))
            );
            let needs_split = is_rejected && batch.len() > 1;
            for mut pending in batch {
                if needs_split {
                    pending.is_suspect = true;
                    self.backlog.push_back(pending);
                } else {
                    drop(pending.reply.send(outcome(&response, partition)));
                }
            }
        }
    }

    /// Keeps the connection only if the broker responds.
    async fn exchange(&mut self, request: ProduceRequest) -> Result<ProduceResponse, BoxError> {
        let channel = match self.channel.take() {
            Some(channel) => channel,
            None => self.connector.connect(&self.address).await?,
        };
        let response = channel.request(request).await?;
        self.channel = Some(channel);
        Ok(response)
    }
}

fn outcome(response: &ProduceResponse, partition: i32) -> Result<(), PublishError> {
    use ErrorCode::{InvalidRecord, MessageTooLarge, RecordListTooLarge};
    let topics = response.responses.iter();
    let mut partitions = topics.flat_map(|topic| &topic.partition_responses);
    let Some(found) = partitions.find(|found| found.index.0 == partition) else {
        return Err(unavailable(format!(
            "no response for partition {partition}"
        )));
    };
    match found.error {
        None => Ok(()),
        Some(code @ (InvalidRecord | MessageTooLarge | RecordListTooLarge)) => {
            Err(PublishError::Rejected(code.into()))
        }
        Some(code) => Err(unavailable(format!("partition {partition}: {code}"))),
    }
}

fn request(topic: &str, batches: &Batches) -> ProduceRequest {
    let partitions = batches
        .iter()
        .map(|(partition, batch)| ProduceRequestPartitionData {
            index: Int32(*partition),
            records: Records(vec![record_batch(batch)]),
        });
    ProduceRequest {
        transactional_id: NullableString(None),
        acks: ALL_REPLICAS,
        timeout_ms: REPLICATION_TIMEOUT,
        topic_data: vec![ProduceRequestTopicData {
            name: String_(topic.to_owned()),
            partition_data: partitions.collect(),
        }],
    }
}

fn record_batch(batch: &[Pending]) -> RecordBatch {
    let header = |(name, value): (&str, String)| RecordHeader {
        key: name.to_owned(),
        value: value.into_bytes(),
    };
    let record = |(offset_delta, Pending { message, .. }): (i32, &Pending)| Record {
        timestamp_delta: 0,
        offset_delta,
        key: Some(message.key.clone().into_bytes()),
        value: Some(message.payload.to_vec()),
        headers: message.headers().map(header).into(),
    };
    let records: Vec<_> = (0..).zip(batch).map(record).collect();
    // With the event's own time, the topic's retention could delete it before it is consumed.
    let timestamp = time::unix_millis().cast_signed();
    RecordBatch {
        base_offset: 0,
        partition_leader_epoch: 0,
        last_offset_delta: records.last().map_or(0, |last| last.offset_delta),
        first_timestamp: timestamp,
        max_timestamp: timestamp,
        timestamp_type: RecordBatchTimestampType::CreateTime,
        // These mark a producer that is neither idempotent nor transactional.
        producer_id: -1,
        producer_epoch: -1,
        base_sequence: -1,
        is_transactional: false,
        compression: RecordBatchCompression::NoCompression,
        records: ControlBatchOrRecords::Records(records),
    }
}
