//! Admission control, on virtual time with a slow fake store.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use akt::Client;
use akt::actor::{MessageContext, SendFault};
use akt::http::Api;
use akt::persistence::StoreSource;
use akt::saga::{Saga, SagaCtx};
use akt_tests::support::eventually;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior};

use crate::durable::fakes::throttled;
use crate::durable::fixtures::*;

const TIMEOUT: Duration = Duration::from_secs(1);

/// The store takes this long for each entity that it loads or writes.
const COST: Duration = Duration::from_millis(2);

/// Calls per second to new grains, which need a load and a write, and to active ones.
const COLD_CAPACITY: u64 = 250;
const WARM_CAPACITY: u64 = 500;

#[grain(key = u64, name = "Counter", durable, factory)]
struct Counter {
    count: u64,
    #[transient(keep)]
    handled: Arc<AtomicU64>,
}

#[handlers]
impl Counter {
    #[handler(http)]
    pub fn add(&mut self) -> u64 {
        self.handled.fetch_add(1, Ordering::Relaxed);
        self.count += 1;
        self.count
    }

    #[handler]
    pub async fn add_slowly(&mut self) -> u64 {
        work().await;
        self.add()
    }

    #[handler(http)]
    pub fn get(&self) -> u64 {
        self.count
    }

    #[handler]
    pub fn has_context(&self, ctx: &Ctx<Self>) -> bool {
        ctx.context().is_some()
    }

    #[handler]
    pub fn add_later(&mut self, delay: Duration, ctx: &mut Ctx<Self>) {
        ctx.reminder("add").once(delay, |me| me.add());
        ctx.stop();
    }
}

#[grain(key = u64, name = "Bounded", durable, mailbox = bounded(8))]
#[derive(Default)]
struct Bounded(u64);

#[handlers]
impl Bounded {
    #[handler]
    pub async fn add_slowly(&mut self) -> u64 {
        work().await;
        self.0 += 1;
        self.0
    }
}

/// Takes as long as a call to a new grain.
async fn work() {
    let _ = tokio::time::timeout(2 * COST, std::future::pending::<()>()).await;
}

/// Adds to three new counters.
#[message]
struct AddThree(u64);

impl Saga for AddThree {
    const NAME: &'static str = "AddThree";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        for key in 3 * self.0..3 * self.0 + 3 {
            let counter = ctx.grain::<Counter>(key);
            ctx.call(counter.add()).await;
        }
        Ok(())
    }
}

struct Fixture {
    node: Node,
    store: MemoryStore,
    /// The number of times that a handler has added.
    handled: Arc<AtomicU64>,
}

/// The calls that were sent in one phase of a test.
#[derive(Debug, Default)]
struct Tally {
    succeeded: u64,
    refused_at_once: u64,
    refused_later: u64,
    timed_out: u64,
}

type Calls = JoinSet<(Result<u64, AskError>, Duration)>;

impl Fixture {
    async fn start() -> Self {
        let store = MemoryStore::new();
        Self::on(throttled(store.clone(), COST), store).await
    }

    async fn on(source: impl Into<StoreSource>, store: MemoryStore) -> Self {
        let handled = Arc::default();
        let node = with_counters(builder(source), &handled)
            .start()
            .await
            .unwrap();
        let _enabled = akt::telemetry::Metrics::of(node.system());
        Self {
            node,
            store,
            handled,
        }
    }

    fn counter(&self, key: u64) -> CounterRef {
        self.node.grain::<Counter>(key)
    }

    fn handled(&self) -> u64 {
        self.handled.load(Ordering::Relaxed)
    }
}

fn with_counters(
    builder: akt::node::NodeBuilder,
    handled: &Arc<AtomicU64>,
) -> akt::node::NodeBuilder {
    let handled = Arc::clone(handled);
    builder
        .grain::<Bounded>()
        .saga::<AddThree>()
        .grain_with(move |_| Counter {
            count: 0,
            handled: Arc::clone(&handled),
        })
}

/// Makes `rate` calls a second on a fixed schedule, without waiting for their results.
async fn offer<F>(rate: u64, seconds: u64, mut call: impl FnMut() -> F) -> Calls
where
    F: Future<Output = Result<u64, AskError>> + Send + 'static,
{
    let mut calls = JoinSet::new();
    let mut ticks = tokio::time::interval(Duration::from_micros(1_000_000 / rate));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
    for _ in 0..rate * seconds {
        ticks.tick().await;
        let sent = Instant::now();
        calls.spawn(call().map(move |result| (result, sent.elapsed())));
    }
    calls
}

async fn tally(calls: Calls) -> Tally {
    let mut tally = Tally::default();
    for (result, latency) in calls.join_all().await {
        match result {
            Ok(_) => tally.succeeded += 1,
            Err(AskError::Timeout) => tally.timed_out += 1,
            Err(error) => {
                assert_eq!(error, AskError::NotSent(SendFault::Overloaded));
                assert!(error.is_transient() && error.not_delivered());
                if latency.is_zero() {
                    tally.refused_at_once += 1;
                } else {
                    tally.refused_later += 1;
                }
            }
        }
    }
    tally
}

/// Checks goodput at twice and five times `capacity`, and the recovery afterwards.
async fn survives_a_spike<F>(fixture: &Fixture, capacity: u64, mut call: impl FnMut() -> F)
where
    F: Future<Output = Result<u64, AskError>> + Send + 'static,
{
    let handled_before = fixture.handled();
    let before = offer(capacity / 2, 2, &mut call).await;
    // The limit has to adapt to the store, which takes some seconds of an overload.
    let onset = offer(2 * capacity, 15, &mut call).await;
    let double = offer(2 * capacity, 8, &mut call).await;
    let fivefold = offer(5 * capacity, 4, &mut call).await;
    let recovery = offer(capacity / 2, 2, &mut call).await;
    let after = offer(capacity / 2, 4, &mut call).await;
    let mut tallies = Vec::new();
    for calls in [before, onset, double, fivefold, recovery, after] {
        tallies.push(tally(calls).await);
    }
    let [before, onset, double, fivefold, _, after] = &tallies[..] else {
        unreachable!()
    };
    assert!(metric(&fixture.node, "akt_admission_refusals_total") >= double.refused_at_once);
    assert_eq!(before.succeeded, capacity / 2 * 2, "{tallies:#?}");
    assert!(onset.succeeded >= capacity * 15 * 4 / 10, "{tallies:#?}");
    assert!(double.succeeded >= capacity * 8 * 8 / 10, "{tallies:#?}");
    assert!(fivefold.succeeded >= capacity * 4 / 2, "{tallies:#?}");
    assert!(
        double.refused_at_once > double.refused_later + double.timed_out,
        "{tallies:#?}"
    );
    assert_eq!(after.succeeded, capacity / 2 * 4, "{tallies:#?}");
    let unrefused = tallies
        .iter()
        .map(|tally| tally.succeeded + tally.timed_out);
    assert!(
        fixture.handled() - handled_before <= unrefused.sum(),
        "a refused call ran"
    );
}

#[tokio::test(start_paused = true)]
async fn spike_of_new_grains() {
    let fixture = Fixture::start().await;
    let mut keys = 0..;
    let call = || {
        fixture
            .counter(keys.next().unwrap())
            .add()
            .timeout(TIMEOUT)
            .into_future()
    };
    survives_a_spike(&fixture, COLD_CAPACITY, call).await;
}

#[tokio::test(start_paused = true)]
async fn spike_on_active_grains() {
    const KEYS: u64 = 5000;
    let fixture = Fixture::start().await;
    join_all((0..KEYS).map(|key| fixture.counter(key).get().into_future())).await;
    let mut keys = (0..KEYS).cycle();
    let call = || {
        fixture
            .counter(keys.next().unwrap())
            .add()
            .timeout(TIMEOUT)
            .into_future()
    };
    survives_a_spike(&fixture, WARM_CAPACITY, call).await;
}

#[tokio::test(start_paused = true)]
async fn spike_on_one_grain() {
    let fixture = Fixture::start().await;
    let call = || {
        fixture
            .counter(0)
            .add_slowly()
            .timeout(TIMEOUT)
            .into_future()
    };
    survives_a_spike(&fixture, COLD_CAPACITY, call).await;
}

#[tokio::test(start_paused = true)]
async fn spike_on_a_bounded_mailbox() {
    let fixture = Fixture::start().await;
    let grain = fixture.node.grain::<Bounded>(0);
    let mut call = || grain.add_slowly().timeout(TIMEOUT).into_future();
    let _onset = offer(2 * COLD_CAPACITY, 4, &mut call).await;
    let spike = tally(offer(2 * COLD_CAPACITY, 4, &mut call).await).await;
    assert!(spike.succeeded >= COLD_CAPACITY * 4 * 8 / 10, "{spike:?}");
}

#[tokio::test(start_paused = true)]
async fn cold_restart_under_full_load() {
    const KEYS: u64 = 2000;
    // The store can serve this only once most grains are active again.
    const RATE: u64 = WARM_CAPACITY * 8 / 10;
    let stopped = Fixture::start().await;
    join_all((0..KEYS).map(|key| stopped.counter(key).add().into_future())).await;
    stopped.node.shutdown().await;
    let store = stopped.store;
    let fixture = Fixture::on(throttled(store.clone(), COST), store).await;
    let mut keys = (0..KEYS).cycle();
    let mut call = || {
        fixture
            .counter(keys.next().unwrap())
            .add()
            .timeout(TIMEOUT)
            .into_future()
    };
    let warming = offer(RATE, 30, &mut call).await;
    let warm = tally(offer(RATE, 5, &mut call).await).await;
    let warming = tally(warming).await;
    assert!(
        warming.succeeded >= COLD_CAPACITY * 30 * 8 / 10,
        "{warming:?}"
    );
    assert_eq!(warm.succeeded, RATE * 5, "{warm:?}");
}

#[tokio::test(start_paused = true)]
async fn spike_with_idempotency_keys() {
    let fixture = Fixture::start().await;
    let mut keys = 0..;
    let call = || {
        fixture
            .counter(keys.next().unwrap())
            .add()
            .idempotency_key("k")
            .timeout(TIMEOUT)
    };
    survives_a_spike(&fixture, COLD_CAPACITY, call).await;
}

#[tokio::test(start_paused = true)]
async fn spike_of_saga_starts_lets_started_sagas_finish() {
    let fixture = Fixture::start().await;
    let mut ids = 0..;
    let mut start = || {
        let id = ids.next().unwrap();
        let saga = fixture.node.saga::<AddThree>(id.to_string());
        let started = saga.start(AddThree(id)).timeout(TIMEOUT).into_future();
        started.map(|result| result.map(u64::from))
    };
    // A saga takes 14 store operations, so this is about four times the capacity.
    let spike = tally(offer(150, 60, &mut start).await).await;
    let finished = fixture.handled() / 3;
    assert!(finished > 60 * 25, "{finished} finished, {spike:?}");
    pass(30).await;
    assert!(fixture.handled() / 3 >= spike.succeeded, "{spike:?}");
    assert_eq!(tally(offer(10, 2, &mut start).await).await.succeeded, 20);
}

#[tokio::test(start_paused = true)]
async fn distant_store_regains_its_throughput_after_a_stall() {
    let store = MemoryStore::new();
    let fixture = Fixture::on(store.clone(), store).await;
    let distant = Fault::Slow(Duration::from_millis(100));
    let mut keys = 0..;
    let mut call = || {
        fixture
            .counter(keys.next().unwrap())
            .add()
            .timeout(TIMEOUT)
            .into_future()
    };
    fixture.store.inject(Fault::Unreachable);
    let _stalled = offer(500, 3, &mut call).await;
    fixture.store.inject(distant);
    let _recovery = offer(500, 15, &mut call).await;
    assert_eq!(tally(offer(500, 3, &mut call).await).await.succeeded, 1500);
}

#[tokio::test(start_paused = true)]
async fn burst_that_fits_its_timeout_completes() {
    let fixture = Fixture::start().await;
    let calls = (0..5000).map(|key| fixture.counter(key).add().timeout(secs(21)).into_future());
    assert!(join_all(calls).await.iter().all(|result| *result == Ok(1)));
}

#[tokio::test(start_paused = true)]
async fn expired_calls_activate_nothing() {
    let fixture = Fixture::start().await;
    for key in 0..3000 {
        fixture.counter(key).add().tell().unwrap();
    }
    let calls = (3000..6000).map(|key| fixture.counter(key).add().timeout(TIMEOUT).into_future());
    assert!(join_all(calls).await.iter().all(Result::is_err));
    pass(60).await;
    assert_eq!(fixture.handled(), 3000);
    assert_eq!(fixture.node.grains().count(), 3000);
}

#[tokio::test(start_paused = true)]
async fn waiting_grain_keeps_its_other_messages_in_order() {
    let fixture = Fixture::start().await;
    for key in 0..3000 {
        fixture.counter(key).add().tell().unwrap();
    }
    for (key, calls) in [(3000, 5), (3001, 5000)] {
        let counter = fixture.counter(key);
        let expiring = counter
            .add()
            .timeout(Duration::from_millis(1))
            .into_future();
        let replies: Vec<_> = (0..calls).map(|_| counter.add().into_future()).collect();
        assert!(expiring.await.is_err());
        assert_eq!(
            join_all(replies).await,
            (1..=calls).map(Ok).collect::<Vec<_>>()
        );
    }
}

#[tokio::test(start_paused = true)]
async fn waiting_grain_can_be_stopped() {
    let fixture = Fixture::start().await;
    for key in 0..3003 {
        fixture.counter(key).add().tell().unwrap();
    }
    fixture.counter(3000).stop();
    fixture.counter(3001).drain();
    fixture.counter(3002).kill();
    pass(60).await;
    assert_eq!(fixture.handled(), 3002);
    assert_eq!(fixture.node.grains().count(), 3000);
}

#[tokio::test(start_paused = true)]
async fn send_waits_for_the_store() {
    let fixture = Fixture::start().await;
    for key in 0..12_000 {
        fixture.counter(key).add().send().await.unwrap();
        assert!(
            key < fixture.handled() + 4096,
            "{key} sent, {} handled",
            fixture.handled()
        );
    }
    pass(60).await;
    assert_eq!(fixture.handled(), 12_000);
}

#[tokio::test(start_paused = true)]
async fn backlog_of_new_grains_starves_no_other_work() {
    let fixture = Fixture::start().await;
    let active = fixture.counter(0);
    active.add().await.unwrap();
    fixture.counter(1).add_later(secs(1)).await.unwrap();
    let flood = Instant::now();
    // This takes a minute.
    for key in 2..15_000 {
        fixture.counter(key).add().tell().unwrap();
    }
    pass(1).await;
    assert_eq!(active.get().timeout(COST).await, Ok(1));
    assert_eq!(active.add().await, Ok(2));
    pass(15).await;
    assert_eq!(fixture.counter(1).get().timeout(COST).await, Ok(1));
    assert!(flood.elapsed() < secs(40));
    pass(60).await;
    assert_eq!(fixture.handled(), 15_001);
}

#[tokio::test(start_paused = true)]
async fn waiting_calls_fail_when_the_store_stays_silent() {
    let fixture = Fixture::start().await;
    fixture.counter(0).add().await.unwrap();
    fixture.store.inject(Fault::Unreachable);
    let began = Instant::now();
    // The default timeout would end the calls first.
    let add = |key| fixture.counter(key).add().timeout(secs(3600)).into_future();
    for result in join_all((1..5000).map(add)).await {
        assert_eq!(kind(result), Unavailable);
    }
    assert!(began.elapsed() < secs(75), "{:?}", began.elapsed());
}

#[tokio::test(start_paused = true)]
async fn timeout_gives_the_handler_no_context() {
    let fixture = Fixture::start().await;
    let counter = fixture.counter(0);
    assert_eq!(counter.has_context().timeout(TIMEOUT).await, Ok(false));
    let with_tenant = MessageContext::new().with("tenant", "a");
    let asked = with_tenant.scope(async { counter.has_context().timeout(TIMEOUT).await });
    assert_eq!(asked.await, Ok(true));
}

#[tokio::test(start_paused = true)]
async fn keyed_call_with_a_context_finds_its_stored_key() {
    let store = MemoryStore::new();
    for _activation in 0..2 {
        let fixture = Fixture::on(store.clone(), store.clone()).await;
        let counter = fixture.counter(0);
        let with_tenant = MessageContext::new().with("tenant", "a");
        let asked = with_tenant.scope(async { counter.add().idempotency_key("k").await });
        assert_eq!(asked.await, Ok(1));
        fixture.node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_grains_move_to_a_new_node_and_remote_calls_expire() {
    const KEYS: u64 = 4000;
    let store = MemoryStore::new();
    let handled = Arc::default();
    let identity = Identity::development("overload").unwrap();
    let join = |seed: Option<&Node>| {
        let builder = builder(store.clone())
            .listen("127.0.0.1:0")
            .identity(identity.clone());
        let seeds = seed.map(|seed| seed.cluster().local_node().addr);
        with_counters(builder.seeds(seeds), &handled).start()
    };
    let first = join(None).await.unwrap();
    first.grain::<Counter>(KEYS).get().await.unwrap();
    store.inject(Fault::Slow(Duration::from_millis(200)));
    let add = |key| first.grain::<Counter>(key).add().into_future();
    let replies: Vec<_> = (0..KEYS).chain(0..KEYS).map(add).collect();
    let second = join(Some(&first)).await.unwrap();

    // No load ends within this timeout, on either node.
    let expiring = (KEYS + 1..KEYS + 100).map(|key| {
        let counter = second.grain::<Counter>(key);
        counter
            .add()
            .timeout(Duration::from_millis(20))
            .into_future()
    });
    assert!(join_all(expiring).await.iter().all(Result::is_err));
    for (number, reply) in (0..).zip(join_all(replies).await) {
        assert_eq!(reply, Ok(1 + number / KEYS));
    }
    let counts = (KEYS + 1..KEYS + 100).map(|key| second.grain::<Counter>(key).get().into_future());
    assert!(join_all(counts).await.iter().all(|count| *count == Ok(0)));
}

/// Posts a body that is not JSON, and returns `true` if it is refused for overload instead.
async fn is_refused_unparsed(server: SocketAddr, path: &str) -> bool {
    let mut stream = TcpStream::connect(server).await.unwrap();
    let headers = "Content-Type: application/json\r\nContent-Length: 1";
    let request = format!("POST /Counter/{path} HTTP/1.0\r\n{headers}\r\n\r\n?");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response.contains("urn:akt:overloaded")
}

/// Returns a connection whose next request the server is waiting for.
async fn idle_connection(server: SocketAddr) -> TcpStream {
    let mut stream = TcpStream::connect(server).await.unwrap();
    let request = b"GET /missing HTTP/1.1\r\nHost: localhost\r\n\r\n";
    stream.write_all(request).await.unwrap();
    let mut response = Vec::new();
    while !response.ends_with(b"\r\n\r\n") {
        response.push(stream.read_u8().await.unwrap());
    }
    stream
}

async fn read_status(mut stream: TcpStream) -> String {
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response.split(' ').nth(1).unwrap().to_owned()
}

#[tokio::test]
async fn timeout_counts_the_wait_for_the_server_but_not_for_the_client() {
    // To the other connections, this route seems to occupy the only thread.
    let stall = axum::routing::get(|| async {
        tokio::time::pause();
        tokio::time::advance(TIMEOUT).await;
        tokio::time::resume();
    });
    let handled = Arc::<AtomicU64>::default();
    let node = with_counters(builder(MemoryStore::new()), &handled);
    let node = node.start().await.unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = listener.local_addr().unwrap();
    let app: axum::Router = Api::new(node.system()).grain::<Counter>().public();
    let app = app.route("/stall", stall);
    let mut serving = JoinSet::new();
    let own = node.clone();
    serving.spawn(async move { own.serve(listener, app).await });

    let mut slow = idle_connection(server).await;
    let mut stalling = idle_connection(server).await;
    let mut late = idle_connection(server).await;
    let mut patient = idle_connection(server).await;
    let head = |timeout: Duration| {
        format!(
            "POST /Counter/0/add HTTP/1.0\r\nAkt-Timeout: {}\r\n\
             Content-Type: application/json\r\nContent-Length: 2\r\n\r\n",
            timeout.as_millis()
        )
    };
    // No write waits, so the server's tasks are woken together, and in this order.
    for (stream, request) in [
        (&mut slow, head(TIMEOUT)),
        (&mut stalling, "GET /stall HTTP/1.0\r\n\r\n".to_owned()),
        (&mut late, head(TIMEOUT) + "{}"),
        (&mut patient, head(8 * TIMEOUT) + "{}"),
    ] {
        stream.write_all(request.as_bytes()).await.unwrap();
    }
    assert_eq!(read_status(late).await, "503");
    assert_eq!(read_status(patient).await, "200");

    // A node counts as behind for 10 ms after its last late request.
    tokio::time::pause();
    tokio::time::advance(Duration::from_millis(20)).await;
    tokio::time::resume();
    slow.write_all(b"{}").await.unwrap();
    assert_eq!(read_status(slow).await, "200");
    assert_eq!(handled.load(Ordering::Relaxed), 2);
}

#[tokio::test]
async fn refusals_precede_decoding_and_spare_reads() {
    let timeout = TIMEOUT / 4;
    let store = MemoryStore::new();
    let identity = Identity::development("overload").unwrap();
    let node = builder(store.clone()).listen("127.0.0.1:0");
    let node = with_counters(node.identity(identity.clone()), &Arc::default());
    let node = node.start().await.unwrap();
    let client = Client::builder(node.system().name()).contacts([node.cluster().local_node().addr]);
    let client = client.remote(|remote| remote.bind("127.0.0.1:0"));
    let client = client.identity(identity).start().await.unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = listener.local_addr().unwrap();
    let api = Api::new(node.system()).grain::<Counter>().timeout(timeout);
    let mut serving = JoinSet::new();
    let own = node.clone();
    let app = api.public();
    serving.spawn(async move { own.serve(listener, app).await });
    for key in 0..2 {
        node.grain::<Counter>(key).get().await.unwrap();
    }
    assert!(!is_refused_unparsed(server, "9000/add").await);

    // The new grains take all permits, so the active grain 0 then waits to write.
    store.inject(Fault::Slow(Duration::from_secs(60)));
    for key in (2..2200).chain([0]) {
        node.grain::<Counter>(key).add().tell().unwrap();
    }
    for path in ["9000/add", "1/add"] {
        eventually(path, async || is_refused_unparsed(server, path).await).await;
    }
    assert!(!is_refused_unparsed(server, "1/get").await);
    // Grain 0 takes no message while it waits, so a call that reached its mailbox would time out.
    for key in [9000, 0] {
        let result = client.grain::<Counter>(key).add().timeout(timeout).await;
        assert_eq!(result, Err(AskError::NotSent(SendFault::Overloaded)));
    }
    assert_eq!(
        client.grain::<Counter>(1).get().timeout(timeout).await,
        Ok(0)
    );
}
