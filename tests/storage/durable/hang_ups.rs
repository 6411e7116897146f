//! HTTP clients that give up. Requests go straight to the router, on virtual time, and a client
//! hangs up by dropping its future, as a server does when the connection closes.

use std::ops::Range;
use std::time::Duration;

use akt::http::Api;
use akt::testkit::sim::Simulation;
use akt_tests::support::Warnings;
use axum::body::Body;
use axum::http::Request;
use axum::{Router, ServiceExt};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::durable::fakes::throttled;
use crate::durable::fixtures::*;

const SECOND: Duration = Duration::from_secs(1);
const WORK: Duration = Duration::from_millis(20);
/// Of one grain, in calls per second.
const CAPACITY: u32 = 50;

/// These grains have a slow start hook.
const SLOW_KEYS: Range<u64> = 1..2000;
const START: Duration = Duration::from_millis(500);

async fn pause(duration: Duration) {
    let _ = timeout(duration, std::future::pending::<()>()).await;
}

macro_rules! counter {
    ($name:ident, $kind:literal $(, $durable:ident)?) => {
        #[grain(key = u64, name = $kind, in_flight = 1 $(, $durable)?)]
        #[derive(Default)]
        struct $name(u32);

        #[handlers]
        impl $name {
            #[on(start)]
            async fn start(&mut self, ctx: &mut Ctx<Self>) {
                if SLOW_KEYS.contains(ctx.key()) {
                    pause(START).await;
                }
            }

            #[handler]
            pub async fn stall(&mut self, duration: Duration) {
                pause(duration).await;
            }

            #[handler(http)]
            pub async fn add(&mut self) -> u32 {
                pause(WORK).await;
                self.0 += 1;
                self.0
            }

            #[handler(http)]
            pub fn add_later(&mut self) -> impl Future<Output = u32> + use<> {
                self.0 += 1;
                let count = self.0;
                pause(WORK).map(move |()| count)
            }
        }
    };
}
counter!(Stored, "Stored", durable);
counter!(Volatile, "Volatile");

#[derive(Debug, Clone, Copy, PartialEq)]
enum Route {
    Durable,
    Keyed,
    NotDurable,
    /// Calls wait for the limit on futures, outside the mailbox.
    Deferred,
}

const ROUTES: [Route; 4] = [
    Route::Durable,
    Route::Keyed,
    Route::NotDurable,
    Route::Deferred,
];

struct Service {
    node: Node,
    router: Router,
    route: Route,
    requests: u64,
}

#[derive(Debug, Clone, Copy)]
struct Client {
    address: &'static str,
    patience: Duration,
    header: Option<&'static str>,
    key: u64,
}

const CLIENT: Client = Client {
    address: "192.0.2.1",
    patience: SECOND,
    header: None,
    key: 0,
};
const PATIENT: Client = Client {
    patience: Duration::from_secs(60),
    ..CLIENT
};
const HASTY: Client = Client {
    patience: Duration::from_millis(200),
    ..CLIENT
};

/// The statuses. A client that hung up has none.
type Calls = JoinSet<Option<u16>>;

async fn count(calls: Calls, status: u16) -> u32 {
    let statuses = calls.join_all().await.into_iter();
    statuses.map(|own| u32::from(own == Some(status))).sum()
}

/// The bound makes `call` available without a dependency on tower.
fn call<S: ServiceExt<Request<Body>>>(router: &mut S, request: Request<Body>) -> S::Future {
    router.call(request)
}

impl Service {
    async fn start(route: Route) -> Self {
        let node = builder(MemoryStore::new())
            .grain::<Stored>()
            .grain::<Volatile>();
        Self::on(node.start().await.unwrap(), route)
    }

    fn on(node: Node, route: Route) -> Self {
        let api = Api::new(node.system())
            .grain::<Stored>()
            .grain::<Volatile>();
        Self {
            router: api.public(),
            node,
            route,
            requests: 0,
        }
    }

    fn post(&mut self, client: Client) -> impl Future<Output = Option<u16>> + use<> {
        let key = client.key;
        let mut request = Request::post(match self.route {
            Route::Durable | Route::Keyed => format!("/Stored/{key}/add"),
            Route::NotDurable => format!("/Volatile/{key}/add"),
            Route::Deferred => format!("/Stored/{key}/add_later"),
        });
        request = request.header("x-forwarded-for", client.address);
        self.requests += 1;
        if self.route == Route::Keyed {
            request = request.header("idempotency-key", self.requests);
        }
        if let Some(millis) = client.header {
            request = request.header("akt-timeout", millis);
        }
        let response = call(&mut self.router, request.body(Body::empty()).unwrap());
        timeout(client.patience, response).map(|it| Some(it.ok()?.unwrap().status().as_u16()))
    }

    fn burst(&mut self, client: Client, calls: u32) -> Calls {
        (0..calls).map(|_| self.post(client)).collect()
    }

    /// Sends requests on a fixed schedule, from each client in turn.
    async fn offer(&mut self, clients: &[Client], rate: u32, seconds: u32) -> Calls {
        let mut calls = Calls::new();
        let mut ticks = tokio::time::interval(SECOND / rate);
        for (_, client) in (0..rate * seconds).zip(clients.iter().cycle()) {
            ticks.tick().await;
            calls.spawn(self.post(*client));
        }
        calls
    }

    /// Returns how many calls have run, once the queue has drained.
    async fn handled(&self) -> u32 {
        let count = match self.route {
            Route::NotDurable => self.node.grain::<Volatile>(0).add().await,
            Route::Deferred => self.node.grain::<Stored>(0).add_later().await,
            _ => self.node.grain::<Stored>(0).add().await,
        };
        count.unwrap() - 1
    }

    async fn survives_overload(&mut self, clients: &[Client], percent: u32) {
        let mut phases = Vec::new();
        for rate in [CAPACITY * 6 / 5, 2 * CAPACITY, 5 * CAPACITY] {
            phases.push(self.offer(clients, rate, 8).await);
        }
        let _recovery = self.offer(clients, CAPACITY / 2, 2).await;
        let after = self.offer(clients, CAPACITY / 2, 2).await;
        let served = join_all(phases.into_iter().map(|calls| count(calls, 200))).await;
        let case = format!("{:?}, {clients:?}: {served:?}", self.route);
        println!("{case}");
        let least = CAPACITY * 8 * percent / 100;
        assert!(served.iter().all(|calls| *calls >= least), "{case}");
        assert_eq!(count(after, 200).await, CAPACITY, "{case}");
        let burst = self.burst(PATIENT, 3 * CAPACITY);
        assert_eq!(count(burst, 200).await, 3 * CAPACITY, "{case}");
    }
}

#[tokio::test(start_paused = true)]
async fn overload_keeps_its_goodput_and_ends_with_the_load() {
    let other = Client {
        address: "192.0.2.2",
        ..CLIENT
    };
    let with_header = Client {
        header: Some("1000"),
        ..PATIENT
    };
    for route in ROUTES {
        for clients in [&[CLIENT, CLIENT, other][..], &[with_header]] {
            let mut service = Service::start(route).await;
            service.survives_overload(clients, 85).await;
        }
    }
}

/// Offers twice the capacity of a fake store that takes 8 ms per entity. No mailbox has a backlog.
async fn check_overloaded_store(route: Route, are_grains_new: bool) {
    // A new grain needs a load as well as a write.
    let capacity = if are_grains_new { 62 } else { 125 };
    let store = throttled(MemoryStore::new(), Duration::from_millis(8));
    let node = builder(store).grain::<Stored>().grain::<Volatile>();
    let mut service = Service::on(node.start().await.unwrap(), route);
    let mut clients = (SLOW_KEYS.end..).map(|key| Client { key, ..CLIENT });
    let mut phase: Vec<_> = clients.by_ref().take(1250).collect();
    if !are_grains_new {
        service.offer(&phase, 50, 25).await.join_all().await;
    }

    let onset = service.offer(&phase, 2 * capacity, 10).await;
    if are_grains_new {
        phase = clients.take(2000).collect();
    }
    let steady = service.offer(&phase, 2 * capacity, 16).await;
    let _recovery = service.offer(&phase, capacity / 2, 2).await;
    let slow_start = Client {
        key: SLOW_KEYS.start,
        ..PATIENT
    };
    assert_eq!(count(service.burst(slow_start, 50), 200).await, 50);

    let onset = count(onset, 200).await;
    let steady = count(steady, 200).await;
    println!("{route:?} at a capacity of {capacity}: {onset} in 10 s, then {steady} in 16 s");
    // Batches form in slices of real time, so the share varies between about 84% and 98%. It is
    // about half at the onset, before admission control has adapted.
    assert!(steady >= capacity * 16 * 70 / 100);
}

#[tokio::test(start_paused = true)]
async fn overloaded_store_keeps_its_goodput_for_new_grains() {
    check_overloaded_store(Route::Durable, true).await;
}

#[tokio::test(start_paused = true)]
async fn overloaded_store_keeps_its_goodput_for_async_handlers() {
    check_overloaded_store(Route::Durable, false).await;
}

#[tokio::test(start_paused = true)]
async fn overloaded_store_keeps_its_goodput_for_sync_handlers() {
    check_overloaded_store(Route::Deferred, false).await;
}

#[test]
fn hang_ups_reach_a_grain_on_another_node() {
    let mut sim = Simulation::new(1, 2, |index, node| match index {
        0 => node,
        _ => node.grain::<Stored>().grain::<Volatile>(),
    });
    sim.start_all();
    sim.run_for(2 * SECOND);
    for route in ROUTES {
        sim.run_on(0, move |node| async move {
            let mut service = Service::on(node, route);
            let before = service.handled().await + 1;
            let ahead = service.burst(PATIENT, CAPACITY);
            pause(WORK).await;
            assert_eq!(service.post(HASTY).await, None);
            assert_eq!(count(ahead, 200).await, CAPACITY);
            assert_eq!(service.handled().await - before, CAPACITY, "{route:?}");
            service.survives_overload(&[CLIENT], 85).await;
        });
    }
}

#[tokio::test(start_paused = true)]
async fn only_queued_calls_are_skipped_after_a_hang_up() {
    for route in ROUTES {
        // Calls run during the first 100 ms in any case. The eleventh has begun at 210 ms.
        for (millis, expected) in [(1, 5), (210, 11)] {
            let mut service = Service::start(route).await;
            let patience = Duration::from_millis(millis);
            service
                .burst(Client { patience, ..CLIENT }, 50)
                .join_all()
                .await;
            assert_eq!(service.handled().await, expected, "{route:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn impatient_client_does_not_decide_for_others() {
    let elsewhere = Client {
        address: "192.0.2.2",
        ..PATIENT
    };
    let with_header = Client {
        header: Some("8000"),
        ..PATIENT
    };
    for route in ROUTES {
        // An equal client is protected by its numbers, and any other even during a flood.
        for (patient, rate) in [(PATIENT, 45), (elsewhere, 200), (with_header, 200)] {
            let mut service = Service::start(route).await;
            let _before = service.offer(&[HASTY], rate, 1).await;
            let burst = service.burst(patient, 2 * CAPACITY);
            let _during = service.offer(&[HASTY], rate, 3).await;
            assert_eq!(
                count(burst, 200).await,
                2 * CAPACITY,
                "{route:?}, {patient:?}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn stated_timeouts_do_not_decide_for_clients_without_one() {
    let stating = Client {
        header: Some("200"),
        ..PATIENT
    };
    for route in ROUTES {
        let mut service = Service::start(route).await;
        let _flood = service.offer(&[stating], 4 * CAPACITY, 1).await;
        let burst = service.burst(PATIENT, CAPACITY);
        assert_eq!(count(burst, 200).await, CAPACITY, "{route:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn header_can_only_shorten_the_timeout() {
    let mut service = Service::start(Route::Durable).await;
    let stating = |millis| Client {
        header: Some(millis),
        ..PATIENT
    };
    for invalid in ["", "0", "-1", "1.5", "1s", "99999999999999999999"] {
        assert_eq!(service.post(stating(invalid)).await, Some(400));
    }
    for _ in 0..20 * CAPACITY {
        service.node.grain::<Stored>(0).add().tell().unwrap();
    }
    for (millis, expected) in [("2000", 2), ("18446744073709551615", 8)] {
        let sent = Instant::now();
        assert_eq!(service.post(stating(millis)).await, Some(504));
        assert_eq!(sent.elapsed().as_secs(), expected);
    }
    assert_eq!(service.handled().await, 20 * CAPACITY);
}

/// A reason for visitors to hang up.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Trouble {
    /// Eight requests are abandoned just before their grain has started.
    SlowStart,
    /// That happens to one grain after another.
    ManySlowStarts,
    /// A grain with steady traffic stalls once.
    Stall,
    /// A grain gets twice its capacity.
    Overload,
}

impl Trouble {
    async fn cause(self, service: &mut Service) {
        let visitors = |key, patience| {
            ["192.0.2.8", "192.0.2.9"].map(|address| Client {
                address,
                patience,
                key,
                ..CLIENT
            })
        };
        let almost = START * 9 / 10;
        let calls = match self {
            Self::SlowStart => {
                let visits = visitors(SLOW_KEYS.start, almost).repeat(4).into_iter();
                visits.map(|visitor| service.post(visitor)).collect()
            }
            Self::ManySlowStarts => {
                let visits: Vec<_> = (1000..1100).flat_map(|key| visitors(key, almost)).collect();
                service.offer(&visits, 40, 5).await
            }
            Self::Stall => {
                service
                    .node
                    .grain::<Stored>(0)
                    .stall(3 * SECOND)
                    .tell()
                    .unwrap();
                service
                    .node
                    .grain::<Volatile>(0)
                    .stall(3 * SECOND)
                    .tell()
                    .unwrap();
                service.offer(&visitors(0, SECOND), CAPACITY / 3, 5).await
            }
            Self::Overload => {
                let [one, other] = visitors(0, almost);
                service.offer(&[one, one, other], 2 * CAPACITY, 5).await
            }
        };
        calls.join_all().await;
    }
}

#[tokio::test(start_paused = true)]
async fn call_is_shed_only_if_its_own_queue_is_overloaded() {
    use Trouble::*;
    for route in ROUTES {
        for trouble in [SlowStart, ManySlowStarts, Stall, Overload] {
            let log = Warnings::capture_from(tracing::Level::INFO);
            let mut troubled = Service::start(route).await;
            let mut bystanders = Service {
                node: troubled.node.clone(),
                router: troubled.router.clone(),
                route,
                requests: 1 << 32,
            };

            // Each waits for a start hook, except that half share the grain that stalls.
            let visitors = (SLOW_KEYS.start..=140).map(|key| match trouble {
                Stall if key % 2 == 0 => PATIENT,
                _ => Client { key, ..PATIENT },
            });
            let visitors: Vec<_> = visitors.collect();
            let visits = bystanders.offer(&visitors, 10, 14);
            let ((), visits) = tokio::join!(trouble.cause(&mut troubled), visits);
            assert_eq!(count(visits, 200).await, 140, "{route:?}, {trouble:?}");

            pause(30 * SECOND).await;
            let log = log.take();
            for line in ["started to refuse calls", "stopped refusing calls"] {
                let expected = usize::from(trouble == Overload);
                assert_eq!(
                    log.matches(line).count(),
                    expected,
                    "{route:?}, {trouble:?}: {log}"
                );
            }
        }
    }
}
