//! The default timeout of an ask to a grain on the caller's node.

use std::time::Duration;

use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use akt::stream::{Source, sink};
use akt_tests::nodes::alone;
use akt_tests::support::{Wait, threads};
use futures_util::FutureExt;
use tokio::time::{Instant, sleep};

const DEFAULT: Duration = Duration::from_secs(30);
const SLOW: Duration = Duration::from_secs(100);

#[protocol]
trait Slow {
    fn work(&self);
}

#[grain(key = u64, name = "akt-tests.Worker", durable)]
#[derive(Default)]
struct Worker {}

#[handlers(Slow)]
impl Worker {
    #[handler]
    pub async fn work(&self) {
        sleep(SLOW).await;
    }

    #[handler(timeout = "2m")]
    pub async fn work_with_timeout(&self) {
        sleep(SLOW).await;
    }

    #[handler]
    pub async fn next_item(&self) -> Option<u8> {
        sleep(SLOW).await;
        Some(1)
    }
}

#[grain(key = u64, reentrancy = all)]
#[derive(Default)]
struct Manager;

#[handlers]
impl Manager {
    /// Replies whether its request timed out.
    #[handler]
    pub fn delegate(&self, other: u64, ctx: &mut Ctx<Self>, reply: Reply<bool>) {
        let other = ctx.grain::<Worker>(other);
        let request = ctx.request(other.work());
        let sent = request.then(|_, _, result| reply.ok(result == Err(AskError::Timeout)));
        sent.unwrap();
    }
}

#[message]
struct Nap;

impl Saga for Nap {
    const NAME: &'static str = "Nap";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let worker = ctx.grain::<Worker>(100);
        ctx.call(worker.work()).await;
        Ok(())
    }
}

fn node() -> NodeBuilder {
    alone("timeouts")
        .store("memory:")
        .grain::<Worker>()
        .grain::<Manager>()
        .saga::<Nap>()
}

/// Returns the time after which the ask timed out, or `None` if it got its reply.
async fn timeout_of(ask: impl IntoFuture<Output = Result<(), AskError>>) -> Option<Duration> {
    let began = Instant::now();
    let error = ask.await.err()?;
    assert_eq!(error, AskError::Timeout);
    Some(Duration::from_secs(began.elapsed().as_secs()))
}

#[tokio::test(start_paused = true)]
async fn local_ask_has_the_remote_timeout_unless_it_has_its_own() {
    let node = node().start().await.unwrap();
    let [plain, keyed, narrowed, long, short, declared] =
        [1, 2, 3, 4, 5, 6].map(|key| node.grain::<Worker>(key));

    assert_eq!(timeout_of(plain.work()).await, Some(DEFAULT));
    assert_eq!(
        timeout_of(keyed.work().idempotency_key("k")).await,
        Some(DEFAULT)
    );
    assert_eq!(
        timeout_of(narrowed.narrow::<SlowRef>().work()).await,
        Some(DEFAULT)
    );
    let is_late = node.grain::<Manager>(1).delegate(7).timeout(2 * SLOW).await;
    assert_eq!(is_late, Ok(true));

    let limit = Duration::from_secs(1);
    assert_eq!(timeout_of(short.work().timeout(limit)).await, Some(limit));
    assert_eq!(timeout_of(long.work().timeout(2 * SLOW)).await, None);
    assert_eq!(timeout_of(declared.work_with_timeout()).await, None);
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn streams_and_sagas_wait_for_longer() {
    let node = node().start().await.unwrap();
    let worker = node.grain::<Worker>(1);

    let pulled = Source::pull(worker.clone(), |worker| worker.next_item());
    assert_eq!(
        pulled.run(node.system(), sink::first()).await.unwrap(),
        Some(1)
    );
    let asked = Source::iter([()]).ask(1, worker, |worker, ()| worker.next_item());
    assert_eq!(
        asked.run(node.system(), sink::collect()).await.unwrap(),
        [Some(1)]
    );

    let saga = node.saga::<Nap>("nap");
    saga.start(Nap).await.unwrap();
    assert_eq!(saga.result().await, Ok(()));
    node.shutdown().await;
}

#[test]
fn configured_timeout_applies_outside_a_runtime() {
    let runtime = threads(1);
    let node = node().listen("127.0.0.1:0");
    let node = node.identity(Identity::development("timeouts").unwrap());
    let node = node.remote(|remote| remote.ask_timeout(Duration::from_millis(200)));
    let node = runtime.wait(node.start()).unwrap();

    let began = std::time::Instant::now();
    let mut ask = node.grain::<Worker>(1).work().into_future();
    let result = loop {
        if let Some(result) = (&mut ask).now_or_never() {
            break result;
        }
        assert!(began.elapsed() < DEFAULT / 2);
        std::thread::yield_now();
    };
    assert_eq!(result, Err(AskError::Timeout));
}
