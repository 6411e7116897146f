//! Publishers: a fake, and real NATS and Kafka servers.

use akt::projection::{BrokerMessage, Payload, PublishError, Publisher};

use crate::fixtures::*;

#[derive(Clone, Default)]
struct FakeBroker {
    attempts: Arc<AtomicU64>,
    stored: Arc<Mutex<Vec<BrokerMessage>>>,
}

impl Publisher for FakeBroker {
    async fn publish(&self, message: BrokerMessage) -> Result<(), PublishError> {
        match self.attempts.fetch_add(1, SeqCst) {
            0 => std::future::pending().await,
            1..4 => Err(PublishError::Unavailable("down".into())),
            _ if message.payload.len() > 100 => Err(PublishError::Rejected("too large".into())),
            _ => {
                self.stored.lock().unwrap().push(message);
                Ok(())
            }
        }
    }
}

#[derive(prost::Message)]
struct LabelChanged {
    #[prost(string, optional, tag = "1")]
    text: Option<String>,
}

#[tokio::test(start_paused = true)]
async fn only_rejected_messages_are_skipped() {
    let broker = FakeBroker::default();
    let payload = Payload::protobuf(|event: Event<u64, Option<Label>>| LabelChanged {
        text: event.value.map(|label| label.text),
    });
    let publisher = Projection::publish("p", Feed::states::<Label>(), broker.clone(), payload);
    let publisher = publisher.on_error(OnError::Skip { retries: 0 });
    let node = builder("memory:").projection(publisher).start().await;
    let node = node.unwrap();
    for text in [Some("a".into()), Some("x".repeat(200)), None] {
        node.grain::<Label>(7).set(text).await.unwrap();
    }
    caught_up(&node.projection("p")).await;
    let stored = broker.stored.lock().unwrap();
    let fields = stored
        .iter()
        .map(|m| (m.kind, &*m.key, m.number, &*m.payload));
    let expected = [("Label", "7", 1, &b"\x0a\x01a"[..]), ("Label", "7", 3, b"")];
    assert_eq!(fields.collect::<Vec<_>>(), expected);
    assert_eq!(stored[0].content_type, "application/protobuf");
    assert_eq!(metric(&node, "skipped_total"), 1);
}

/// A server process with its own directory. Dropping it kills the process.
struct Server {
    folder: tempfile::TempDir,
    child: Option<std::process::Child>,
}

impl Server {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let child = None;
        Self { folder, child }
    }

    /// Runs a shell script, which must `exec` the server, until it logs `ready`.
    async fn start(&mut self, script: &str, ready: &str) {
        let path = self.folder.path().join("log");
        let log = std::fs::File::create(&path).unwrap();
        let mut command = std::process::Command::new("sh");
        command.args(["-ec", script]).current_dir(&self.folder);
        command.stderr(log.try_clone().unwrap()).stdout(log);
        let child = self.child.insert(command.spawn().unwrap());
        let log = || std::fs::read_to_string(&path).unwrap();
        let started = async {
            while !log().contains(ready) {
                assert_eq!(child.try_wait().unwrap(), None, "{}", log());
                pass(Duration::from_millis(100)).await;
            }
        };
        tokio::time::timeout(secs(300), started).await.unwrap();
    }

    fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Returns an unused port below the ephemeral range, so that it stays free during a restart.
fn free_port(first: u16) -> u16 {
    let is_free = |port: &u16| std::net::TcpListener::bind(("127.0.0.1", *port)).is_ok();
    (first..first + 100).find(is_free).unwrap()
}

/// A key that would inject a header if it were not escaped.
const KEY: &str = "é %\r\nakt-id: 1";
const ESCAPED_KEY: &str = "%C3%A9%20%25%0D%0Aakt-id:%201";

/// The servers accept messages of up to 100,000 bytes.
async fn publish_json(publisher: impl Publisher) -> (Node, ProjectionHandle) {
    let payload = Payload::json(|event: AccountEvent| match event.value {
        Change::Deposited(amount) => serde_json::json!(amount),
        Change::Noted(text) => serde_json::json!(text),
    });
    let projection = Projection::publish("p", accounts(), publisher, payload);
    start("memory:", projection.on_error(OnError::Skip { retries: 0 })).await
}

async fn deposit_to_all(node: &Node, amounts: std::ops::Range<u64>) {
    let keys = (0..19).map(|key| key.to_string()).chain([KEY.into()]);
    join_all(keys.map(|key| deposit(node, key, amounts.clone()))).await;
}

async fn failure(projection: &ProjectionHandle, text: &str) {
    status(projection, |status| {
        status.state == State::Retrying && last_error(status).contains(text)
    })
    .await;
}

async fn emit_oversized(node: &Node) {
    let note = vec![Change::Noted("x".repeat(200_000))];
    node.grain::<Account>("0".into()).emit(note).await.unwrap();
}

/// Checks pairs of the header `akt-key` and the payload.
fn check_received(messages: impl IntoIterator<Item = (String, Vec<u8>)>) {
    let mut amounts = std::collections::BTreeMap::<_, Vec<u64>>::new();
    for (key, payload) in messages {
        let amount = serde_json::from_slice(&payload).unwrap();
        amounts.entry(key).or_default().push(amount);
    }
    assert!(amounts.len() == 20 && amounts.contains_key(ESCAPED_KEY));
    for amounts in amounts.into_values() {
        assert_eq!(amounts, Vec::from_iter(0..20));
    }
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn jetstream_gets_each_event_once_despite_an_outage() {
    use akt::integration::nats::{JetStreamPublisher, NatsConfig};
    use async_nats::jetstream::{self, stream};

    let (port, mut server) = (free_port(9200), Server::new());
    let script = format!("exec nats-server -a 127.0.0.1 -p {port} -js -sd .");
    let url = format!("nats://127.0.0.1:{port}");
    let publisher = JetStreamPublisher::new(NatsConfig::new([&url]), "bank.accounts");
    let (node, projection) = publish_json(publisher).await;
    deposit_to_all(&node, 0..10).await;
    failure(&projection, &url).await;
    server.start(&script, "Server is ready").await;
    failure(&projection, "no stream").await;
    let options = async_nats::ConnectOptions::new().tls_optional();
    let context = jetstream::new(options.connect(&url).await.unwrap());
    let config = stream::Config {
        name: "bank".into(),
        subjects: vec!["bank.>".into()],
        max_message_size: 100_000,
        duplicate_window: secs(600),
        ..Default::default()
    };
    let stream = context.create_stream(config).await.unwrap();
    caught_up(&projection).await;

    server.kill();
    emit_oversized(&node).await;
    deposit_to_all(&node, 10..20).await;
    failure(&projection, "cannot publish").await;
    server.start(&script, "Server is ready").await;
    caught_up(&projection).await;
    assert_eq!(metric(&node, "skipped_total"), 1);
    projection.rebuild().await.unwrap();
    caught_up(&projection).await;

    assert_eq!(stream.get_info().await.unwrap().state.messages, 400);
    let mut messages = Vec::new();
    for sequence in 1..=400 {
        let message = stream.get_raw_message(sequence).await.unwrap();
        let key = message.headers.get("akt-key").unwrap().to_string();
        messages.push((key, message.payload.to_vec()));
    }
    check_received(messages);
}

/// Returns a script that starts a broker with a plain port, and one with TLS and SASL after it.
fn kafka_script(port: u16) -> String {
    let (secure, controller) = (free_port(port + 1), free_port(9400));
    assert_eq!(secure, port + 1);
    let (plain, login) = (
        format!("PLAINTEXT://127.0.0.1:{port},SASL_SSL://127.0.0.1:{secure}"),
        "listener.name.sasl_ssl",
    );
    format!(
        r#"
        cat "$AKT_TEST_CERTIFICATES/server.key" "$AKT_TEST_CERTIFICATES/server.crt" >server.pem
        echo 'process.roles=broker,controller
            node.id=1
            log.dirs=data
            listeners={plain},CONTROLLER://127.0.0.1:{controller}
            advertised.listeners={plain}
            controller.listener.names=CONTROLLER
            controller.quorum.voters=1@127.0.0.1:{controller}
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT
            message.max.bytes=100000
            ssl.keystore.type=PEM
            ssl.keystore.location=server.pem
            sasl.enabled.mechanisms=SCRAM-SHA-512
            {login}.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
        ' >config
        java="java -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=info -cp $AKT_TEST_KAFKA"
        set -f
        $java kafka.tools.StorageTool format -g -c config -t MkU3OEVBNTcwNTJENDM2Qk \
            --add-scram 'SCRAM-SHA-512=[name=akt,password=secret]'
        exec $java kafka.Kafka config"#
    )
}

#[tokio::test]
#[ignore = "needs .ci/services"]
async fn kafka_gets_each_event_in_order_despite_an_outage() {
    use akt::integration::kafka::{KafkaConfig, KafkaPublisher, Sasl};
    use akt::integration::{Secret, Tls};
    use rskafka::client::ClientBuilder;
    use rskafka::client::partition::UnknownTopicHandling;

    let (port, mut server) = (free_port(9300), Server::new());
    let (script, ready) = (kafka_script(port), "Kafka Server started");
    server.start(&script, ready).await;
    let password = server.folder.path().join("password");
    std::fs::write(&password, "wrong").unwrap();
    let ca = std::env::var("AKT_TEST_CERTIFICATES").unwrap() + "/ca.crt";
    let config = KafkaConfig::new([format!("127.0.0.1:{}", port + 1)])
        .tls(Tls::new().ca_file(ca))
        .sasl(Sasl::ScramSha512, "akt", Secret::file(&password));
    let (node, projection) = publish_json(KafkaPublisher::new(config, "accounts")).await;
    deposit_to_all(&node, 0..10).await;
    failure(&projection, "SaslAuthenticationFailed").await;
    std::fs::write(&password, "secret").unwrap();
    failure(&projection, "does not exist").await;
    let connect = || ClientBuilder::new(vec![format!("127.0.0.1:{port}")]).build();
    let controller = connect().await.unwrap().controller_client().unwrap();
    let created = controller.create_topic("accounts", 3, 1, 30_000);
    created.await.unwrap();
    caught_up(&projection).await;

    server.kill();
    emit_oversized(&node).await;
    deposit_to_all(&node, 10..20).await;
    failure(&projection, "cannot publish").await;
    server.start(&script, ready).await;
    caught_up(&projection).await;
    assert_eq!(metric(&node, "skipped_total"), 1);

    let client = connect().await.unwrap();
    let (mut ids, mut messages) = (std::collections::BTreeSet::new(), Vec::new());
    for partition in 0..3 {
        let partition = client.partition_client("accounts", partition, UnknownTopicHandling::Retry);
        let partition = partition.await.unwrap();
        let (records, _) = partition.fetch_records(0, 1..1 << 20, 1000).await.unwrap();
        assert!(!records.is_empty());
        for mut record in records.into_iter().map(|found| found.record) {
            if ids.insert(record.headers.remove("akt-id").unwrap()) {
                let key = String::from_utf8(record.headers.remove("akt-key").unwrap());
                messages.push((key.unwrap(), record.value.unwrap()));
            }
        }
    }
    check_received(messages);
}
