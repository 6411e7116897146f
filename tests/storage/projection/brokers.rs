//! Publishers: a fake and a real NATS server, and the helpers that the Kafka tests share.

use akt::projection::{BrokerMessage, Payload, PublishError, Publisher};

use crate::projection::fixtures::*;

#[derive(Clone, Default)]
struct FakeBroker {
    attempts: Arc<AtomicU64>,
    resumes: Arc<AtomicU64>,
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

    fn on_resume(&self) {
        self.resumes.fetch_add(1, SeqCst);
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

#[tokio::test(start_paused = true)]
async fn publisher_is_notified_of_each_resume() {
    let broker = FakeBroker::default();
    let (node, projection) = publish_json(broker.clone()).await;
    for resumes in 1..=3 {
        for amount in 0..2 {
            deposit(&node, "a", [amount]).await;
            caught_up(&projection).await;
            assert_eq!(broker.resumes.load(SeqCst), resumes);
        }
        projection.pause().await.unwrap();
        projection.resume().await.unwrap();
    }
}

/// A server process with its own directory. Dropping it kills the process.
pub struct Server {
    pub folder: tempfile::TempDir,
    child: Option<std::process::Child>,
}

impl Server {
    pub fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let child = None;
        Self { folder, child }
    }

    /// Runs a shell script, which must `exec` the server, until it logs `ready`.
    pub async fn start(&mut self, script: &str, ready: &str) {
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

    pub fn kill(&mut self) {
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
pub fn free_port(first: u16) -> u16 {
    let is_free = |port: &u16| std::net::TcpListener::bind(("127.0.0.1", *port)).is_ok();
    (first..first + 100).find(is_free).unwrap()
}

/// A key that would inject a header if it were not escaped.
const KEY: &str = "é %\r\nakt-id: 1";
const ESCAPED_KEY: &str = "%C3%A9%20%25%0D%0Aakt-id:%201";

/// The servers accept messages of up to 100,000 bytes.
pub async fn publish_json(publisher: impl Publisher) -> (Node, ProjectionHandle) {
    let payload = Payload::json(|event: AccountEvent| match event.value {
        Change::Deposited(amount) => serde_json::json!(amount),
        Change::Noted(text) => serde_json::json!(text),
    });
    let projection = Projection::publish("p", accounts(), publisher, payload);
    start("memory:", projection.on_error(OnError::Skip { retries: 0 })).await
}

pub async fn deposit_to_all(node: &Node, amounts: std::ops::Range<u64>) {
    let keys = (0..19).map(|key| key.to_string()).chain([KEY.into()]);
    join_all(keys.map(|key| deposit(node, key, amounts.clone()))).await;
}

pub async fn failure(projection: &ProjectionHandle, text: &str) {
    status(projection, |status| {
        status.state == State::Retrying && last_error(status).contains(text)
    })
    .await;
}

pub async fn emit_oversized(node: &Node) {
    let note = vec![Change::Noted("x".repeat(200_000))];
    node.grain::<Account>("0".into()).emit(note).await.unwrap();
}

/// Checks pairs of the header `akt-key` and the payload.
pub fn check_received(messages: impl IntoIterator<Item = (String, Vec<u8>)>) {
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

    let port = free_port(9200);
    let mut server = Server::new();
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
    projection.force_rebuild().await.unwrap();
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
