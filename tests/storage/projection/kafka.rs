//! The Kafka publisher, against real brokers. `.ci/kafka` runs these tests one at a time.

use std::collections::BTreeSet;
use std::env;
use std::time::Instant;

use akt::integration::kafka::{KafkaConfig, KafkaPublisher, Sasl};
use akt::integration::{Secret, Tls};
use rskafka::client::partition::UnknownTopicHandling;
use rskafka::client::{Client, ClientBuilder};

use crate::projection::brokers::{
    Server, check_received, deposit_to_all, emit_oversized, failure, free_port, publish_json,
};
use crate::projection::fixtures::*;

const TOPIC: &str = "accounts";

/// A broker with a plain port, and one with TLS and SASL. Broker 1 is also the controller.
struct Broker {
    server: Server,
    id: u16,
    plain: String,
    secure: String,
    controller: String,
}

/// A record as a consumer reads it.
struct Stored {
    partition: i32,
    key: String,
    id: Vec<u8>,
    escaped_key: String,
    payload: Vec<u8>,
}

fn address(first_port: u16) -> String {
    format!("127.0.0.1:{}", free_port(first_port))
}

impl Broker {
    async fn first() -> Self {
        Self::start(1, address(9500)).await
    }

    async fn start(id: u16, controller: String) -> Self {
        let mut broker = Self {
            server: Server::new(),
            id,
            plain: address(9300),
            secure: address(9400),
            controller,
        };
        broker.restart().await;
        broker
    }

    async fn restart(&mut self) {
        self.server.kill();
        let script = self.script();
        self.server.start(&script, "Kafka Server started").await;
    }

    fn script(&self) -> String {
        let id = self.id;
        let controller = &self.controller;
        let clients = format!("PLAINTEXT://{},SASL_SSL://{}", self.plain, self.secure);
        let roles = match id {
            1 => format!("broker,controller\nlisteners={clients},CONTROLLER://{controller}"),
            _ => format!("broker\nlisteners={clients}"),
        };
        let login = "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config";
        format!(
            r#"
            cat "$AKT_TEST_CERTIFICATES/server.key" "$AKT_TEST_CERTIFICATES/server.crt" >server.pem
            echo 'process.roles={roles}
                node.id={id}
                log.dirs=data
                advertised.listeners={clients}
                controller.listener.names=CONTROLLER
                controller.quorum.voters=1@{controller}
                listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT
                message.max.bytes=100000
                ssl.keystore.type=PEM
                ssl.keystore.location=server.pem
                sasl.enabled.mechanisms=SCRAM-SHA-512
                {login}=org.apache.kafka.common.security.scram.ScramLoginModule required;
            ' >config
            java="java -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=info -cp $AKT_TEST_KAFKA"
            set -f
            $java kafka.tools.StorageTool format -g -c config -t MkU3OEVBNTcwNTJENDM2Qk \
                --add-scram 'SCRAM-SHA-512=[name=akt,password=secret]'
            exec $java kafka.Kafka config"#
        )
    }

    /// Runs a command of `KafkaAdmin.java`.
    async fn admin(&self, command: &str) {
        let mut java = tokio::process::Command::new("java");
        java.args(["-XX:TieredStopAtLevel=1", "-cp"])
            .arg(env::var("AKT_TEST_KAFKA").unwrap())
            .args(["storage/projection/KafkaAdmin.java", &self.plain])
            .args(command.split(' '));
        let output = java.output().await.unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{errors}");
    }

    async fn publish(&self) -> (Node, ProjectionHandle) {
        publish_json(KafkaPublisher::new(KafkaConfig::new([&self.plain]), TOPIC)).await
    }

    /// Reads the topic, one partition after another.
    async fn records(&self, partitions: i32) -> Vec<Stored> {
        let client = ClientBuilder::new(vec![self.plain.clone()]).build();
        let client = client.await.unwrap();
        let mut records = Vec::new();
        for partition in 0..partitions {
            records.extend(read_partition(&client, partition).await);
        }
        records
    }
}

async fn read_partition(client: &Client, partition: i32) -> Vec<Stored> {
    let reader = client.partition_client(TOPIC, partition, UnknownTopicHandling::Retry);
    let reader = reader.await.unwrap();
    let mut records = Vec::new();
    loop {
        let fetch = reader.fetch_records(records.len() as i64, 1..1 << 20, 100);
        let (found, end) = fetch.await.unwrap();
        for mut record in found.into_iter().map(|found| found.record) {
            records.push(Stored {
                partition,
                key: String::from_utf8(record.key.unwrap()).unwrap(),
                id: record.headers.remove("akt-id").unwrap(),
                escaped_key: String::from_utf8(record.headers.remove("akt-key").unwrap()).unwrap(),
                payload: record.value.unwrap(),
            });
        }
        if records.len() as i64 >= end {
            return records;
        }
    }
}

/// Checks the order of each key's events, after dropping repeats as a consumer does.
fn check_order(records: Vec<Stored>) {
    let mut ids = BTreeSet::new();
    let firsts = records
        .into_iter()
        .filter(|record| ids.insert(record.id.clone()));
    check_received(firsts.map(|record| (record.escaped_key, record.payload)));
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn events_arrive_in_order_despite_an_outage() {
    let mut broker = Broker::first().await;
    let password = broker.server.folder.path().join("password");
    std::fs::write(&password, "wrong").unwrap();
    let ca = env::var("AKT_TEST_CERTIFICATES").unwrap() + "/ca.crt";
    let config = KafkaConfig::new([&broker.secure])
        .tls(Tls::new().ca_file(ca))
        .sasl(Sasl::ScramSha512, "akt", Secret::file(&password));
    let (node, projection) = publish_json(KafkaPublisher::new(config, TOPIC)).await;
    deposit_to_all(&node, 0..10).await;
    failure(&projection, "SaslAuthenticationFailed").await;
    std::fs::write(&password, "secret").unwrap();
    failure(&projection, "does not exist").await;
    broker.admin("create 3 1").await;
    caught_up(&projection).await;

    broker.server.kill();
    emit_oversized(&node).await;
    deposit_to_all(&node, 10..20).await;
    failure(&projection, "cannot publish").await;
    broker.restart().await;
    caught_up(&projection).await;
    assert_eq!(metric(&node, "skipped_total"), 1);
    check_order(broker.records(3).await);
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn publisher_follows_a_change_of_leader() {
    let first = Broker::first().await;
    let mut second = Broker::start(2, first.controller.clone()).await;
    first.admin("create 4 2").await;
    // One listed broker is down, and one accepts connections but never replies.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let silent_address = silent.local_addr().unwrap().to_string();
    let config = KafkaConfig::new([&address(9600), &silent_address, &second.plain, &first.plain]);
    let (node, projection) = publish_json(KafkaPublisher::new(config, TOPIC)).await;
    deposit_to_all(&node, 0..10).await;
    caught_up(&projection).await;

    second.server.kill();
    deposit_to_all(&node, 10..20).await;
    caught_up(&projection).await;
    check_order(first.records(4).await);
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn resume_uses_added_partitions() {
    let broker = Broker::first().await;
    broker.admin("create 3 1").await;
    let (node, projection) = broker.publish().await;
    deposit_to_all(&node, 0..1).await;
    caught_up(&projection).await;

    projection.pause().await.unwrap();
    broker.admin("partitions 7").await;
    projection.resume().await.unwrap();
    deposit_to_all(&node, 1..2).await;
    caught_up(&projection).await;

    let records = broker.records(7).await;
    let partitions = |payload: &[u8]| {
        let of_key = |key: u32| {
            let mut all = records.iter();
            let found =
                all.find(|record| record.key == key.to_string() && record.payload == payload);
            found.unwrap().partition
        };
        (0..12).map(of_key).collect::<Vec<_>>()
    };
    // These are the partitions that akt 0.1.1 selects. They must never change.
    assert_eq!(partitions(b"0"), [0, 0, 1, 2, 1, 2, 0, 0, 0, 0, 1, 1]);
    assert_eq!(partitions(b"1"), [3, 6, 2, 5, 1, 4, 1, 5, 3, 0, 0, 3]);
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn quota_causes_no_repeats() {
    const EVENTS_PER_KEY: usize = 30;
    let broker = Broker::first().await;
    broker.admin("create 3 1").await;
    broker.admin("quota 100000").await;
    let (node, projection) = broker.publish().await;
    let began = Instant::now();
    for key in 0..100 {
        let notes = (0..EVENTS_PER_KEY).map(|_| Change::Noted("x".repeat(600)));
        let account = node.grain::<Account>(key.to_string());
        account.emit(notes.collect()).await.unwrap();
    }
    let published = tokio::time::timeout(secs(120), projection.caught_up());
    published.await.unwrap().unwrap();

    // The broker accepts 1 MB of the 2.2 MB before it enforces the quota.
    assert!(began.elapsed() > secs(5), "the broker did not throttle");
    assert_eq!(broker.records(3).await.len(), 100 * EVENTS_PER_KEY);
    assert_eq!(metric(&node, "errors_total"), 0);
}
