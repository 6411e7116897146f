//! Durable signals that do not fit in a saga's state keep their order and their times.

use std::ops::Range;
use std::time::UNIX_EPOCH;

use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt_tests::support::eventually;

use crate::saga::fixtures::*;

/// Ten signals of this size fit in the state.
const BYTES: usize = 200_000;
const PARTS: u64 = 14;

#[message(name = "Part")]
struct Part {
    number: u64,
    data: String,
}

impl SagaSignal for Part {
    const NAME: &'static str = "part";
}

#[message(name = "Manifest")]
struct Manifest(String);

impl SagaSignal for Manifest {
    const NAME: &'static str = "manifest";
}

/// Waits for the manifest, and returns the numbers of the parts that have arrived.
#[message(name = "Upload")]
struct Upload(Vec<u64>);

impl Saga for Upload {
    const NAME: &'static str = "Upload";
    type Output = Vec<u64>;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<Vec<u64>, String> {
        let mut numbers = self.0;
        if numbers.is_empty() {
            ctx.receive_within::<Manifest>(secs(1000))
                .await
                .ok_or("late")?;
        }
        let Some(part) = ctx.receive_within::<Part>(secs(0)).await else {
            return Ok(numbers);
        };
        assert_eq!(part.data.len(), BYTES);
        numbers.push(part.number);
        ctx.continue_as(Self(numbers)).await
    }
}

#[grain(key = u64, name = "Uploader", durable)]
#[derive(Default)]
struct Uploader;

#[handlers]
impl Uploader {
    #[handler]
    pub fn send_part(&self, number: u64, ctx: &mut Ctx<Self>) {
        let data = "x".repeat(BYTES);
        ctx.send_durable_ignoring_refusal(ctx.saga::<Upload>("a").signal(Part { number, data }));
    }

    #[handler]
    pub fn send_manifest(&self, ctx: &mut Ctx<Self>) {
        ctx.send_durable_ignoring_refusal(
            ctx.saga::<Upload>("a").signal(Manifest("x".repeat(BYTES))),
        );
    }
}

fn at(store: &StoreSource, seconds: u64) -> NodeBuilder {
    let now = UNIX_EPOCH + secs(seconds);
    builder(store.clone())
        .system(|system| system.wall_clock_from(now))
        .grain::<Uploader>()
}

async fn send_parts(node: &Node, numbers: Range<u64>) {
    for number in numbers {
        node.grain::<Uploader>(0).send_part(number).await.unwrap();
    }
}

/// Starts an upload, and sends just enough parts for a page.
async fn begin(builder: NodeBuilder) -> Node {
    let node = builder.saga::<Upload>().start().await.unwrap();
    let saga = node.saga::<Upload>("a");
    saga.start(Upload(Vec::new())).await.unwrap();
    send_parts(&node, 0..11).await;
    eventually("a page is written", async || {
        let unread = saga.history().await.unwrap().unread_signals();
        unread
            .iter()
            .any(|signal| signal.result.as_deref() == Some("a group of 2"))
    })
    .await;
    node
}

async fn assert_no_records(node: &Node) {
    let kinds = node.grains().stored_kinds().await.unwrap();
    let uploads = kinds.iter().find(|usage| usage.kind == "Upload").unwrap();
    assert_eq!(uploads.records, 0);
}

/// Sends the rest in time, while the saga has no host until after its timeout.
async fn finish(store: &StoreSource) {
    let sender = at(store, 500).start().await.unwrap();
    send_parts(&sender, 11..PARTS).await;
    sender.grain::<Uploader>(0).send_manifest().await.unwrap();
    sender.shutdown().await;

    let node = at(store, 2000).saga::<Upload>().start().await.unwrap();
    let numbers = soon(node.saga::<Upload>("a").result()).await;
    assert_eq!(numbers, Ok(Vec::from_iter(0..PARTS)));
    assert_no_records(&node).await;
    node.shutdown().await;
}

/// With `AKT_GOLDEN=write`, it writes the file first.
#[tokio::test]
async fn pages_of_format_1_are_read_on_sqlite() {
    const GOLDEN: &str = "compat/signal-pages-1.sqlite";
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("akt.db");
    let store: StoreSource = format!("sqlite:{}", path.display()).into();
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") {
        begin(at(&store, 0)).await.shutdown().await;
        let db = rusqlite::Connection::open(path).unwrap();
        db.execute("VACUUM INTO ?", [GOLDEN]).unwrap();
    } else {
        std::fs::copy(GOLDEN, path).unwrap();
    }
    finish(&store).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn signals_are_received_in_order_and_in_time_on_postgres() {
    let store: StoreSource = database("signal_pages").await.into();
    begin(at(&store, 0)).await.shutdown().await;
    finish(&store).await;
}

#[tokio::test(start_paused = true)]
async fn unread_pages_are_counted_and_deleted() {
    let node = begin(at(&MemoryStore::new().into(), 0)).await;
    let count = || crate::durable::fixtures::metric(&node, "akt_saga_unread_signals_total");
    assert_eq!(count(), 0);
    assert_eq!(
        node.saga::<Upload>("a").cancel().await,
        Ok(SagaStatus::Compensated)
    );
    pass(1).await;
    assert_eq!(count(), 11);
    assert_no_records(&node).await;
}
