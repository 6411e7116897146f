//! Only a failure that is the message's own counts against its attempts.

use std::time::Duration;

use akt::Node;
use akt::actor::{ActorPath, RefTarget, SendFault, StopKind, Unsent};
use akt::pattern::delivery::{Delivery, DeliveryFault, MemoryQueue, WorkPool};
use akt::persistence::{Fault, MemoryStore, StoreError, StoreErrorKind};
use akt::prelude::*;
use akt::supervision::Restart;
use akt_tests::support::{Latch, Log, Warnings, in_virtual_time, pass, quiet_planned_panics, soon};
use tokio::time::{Instant, sleep, timeout};

use super::{Depot, Plan, RETRY, depot, parcel};

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3600);

/// A worker that takes a second for a job, or fails it at once.
#[actor]
struct Mill {
    fails: Box<dyn Fn(u64) -> bool + Send + Sync>,
    done: Log,
}

#[handlers]
impl Mill {
    #[handler(message)]
    async fn grind(&mut self, job: Delivery<u64>) -> Result<(), &'static str> {
        if (self.fails)(*job) {
            return Err("jammed");
        }
        pass(SECOND).await;
        self.done.add(job.to_string());
        Ok(())
    }
}

async fn add_mill(
    system: &ActorSystem,
    pool: &WorkPool<u64>,
    done: &Log,
    fails: impl Fn(u64) -> bool + Send + Sync + 'static,
) {
    let mill = Mill {
        fails: Box::new(fails),
        done: done.clone(),
    };
    pool.add(&system.spawn(mill).await.unwrap()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn broken_workers_cause_no_rejection_of_good_jobs() {
    for (healthy, broken) in [(3, 1), (1, 1), (1, 8), (3, 0), (1, 0)] {
        for bad_jobs in [0, 1, 20] {
            let case = format!("{healthy} healthy, {broken} broken, {bad_jobs} bad jobs");
            let warnings = Warnings::capture();
            let system = ActorSystem::new("mills").unwrap();
            let pool = WorkPool::named("jobs").start(&system).await.unwrap();
            let done = Log::default();
            let is_bad = move |job| (50..50 + bad_jobs).contains(&job);
            for _ in 0..broken {
                add_mill(&system, &pool, &done, |_| true).await;
            }
            for _ in 0..healthy {
                add_mill(&system, &pool, &done, is_bad).await;
            }

            let run = async {
                for job in 0..200 {
                    pool.send(job).await.unwrap();
                }
                pool.flush().await
            };
            let flushed = timeout(HOUR, run).await.expect(&case);

            assert_eq!(done.all().len() as u64, 200 - bad_jobs, "{case}");
            assert_eq!(flushed.is_ok(), bad_jobs == 0, "{case}");
            if bad_jobs == 0 {
                assert_eq!(warnings.take().contains("pausing"), broken > 0, "{case}");
            }
            system.shutdown().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn repaired_worker_gets_its_share_again() {
    let system = ActorSystem::new("mills").unwrap();
    let pool = WorkPool::named("jobs").start(&system).await.unwrap();
    let repaired_at = Instant::now() + 30 * SECOND;
    let done = Log::default();
    add_mill(&system, &pool, &done, move |_| Instant::now() < repaired_at).await;
    add_mill(&system, &pool, &Log::default(), |_| false).await;
    for job in 0..200 {
        pool.send(job).await.unwrap();
    }
    timeout(HOUR, pool.flush()).await.unwrap().unwrap();
    // The other worker does 40 jobs during the fault and the longest pause. They share the rest.
    assert!(done.all().len() >= 79, "{:?}", done.all());
}

#[test]
fn broken_worker_rejects_no_job_while_the_healthy_one_is_unreachable() {
    let mut sim = akt::testkit::sim::Simulation::new(1, 2, |_, node| node);
    sim.start_all();
    let done = Log::default();
    let log = done.clone();
    let _fuse = sim.run_on(1, |node| async move {
        fuse(node.system(), &log, Restart::default()).await
    });
    let addr = sim.addr(1);
    let pool = sim.run_on(0, move |node| async move {
        let pool = WorkPool::named("jobs").start(node.system()).await.unwrap();
        let healthy = node.remote().unwrap().lookup::<Fuse>(addr, "fuse").await;
        pool.add(&healthy.unwrap()).await.unwrap();
        add_mill(node.system(), &pool, &Log::default(), |_| true).await;
        pool
    });

    sim.run_for(SECOND);
    sim.kill(1);
    sim.run_for(30 * SECOND);
    let pool = sim.run_on(0, move |_| async move {
        for job in 1..=4 {
            pool.send(job).await.unwrap();
        }
        pool
    });
    sim.run_for(10 * SECOND);

    sim.run_on(0, move |node| async move {
        let replacement = fuse(node.system(), &done, Restart::default()).await;
        pool.add(&replacement).await.unwrap();
        assert_eq!(pool.flush().await, Ok(()));
        assert_eq!(done.all().len(), 4);
    });
}

#[test]
fn retry_does_not_wait_for_a_hung_worker() {
    in_virtual_time(|system| async move {
        let latch = Latch::default();
        let pool = WorkPool::named("jobs").start(&system).await.unwrap();
        let hung = depot(&system, &Plan::waiting(&latch)).await;
        pool.add_with(&hung, 1).await.unwrap();
        pool.send(parcel(1)).await.unwrap();
        latch.reached().await;

        let plan = Plan::failing(2, 3, false);
        let worker = depot(&system, &plan).await;
        pool.add(&worker).await.unwrap();
        let receipt = pool.send(parcel(2)).await.unwrap();
        receipt.confirmed().await.unwrap();
        assert_eq!(plan.log.count("try 2.4"), 1, "each run has its own number");
        latch.open(1);
    });
}

const ENDLESS_ORDER: u32 = 13;

#[grain(key = u64, name = "delivery.OrderBook", durable)]
#[derive(Default)]
struct OrderBook {
    orders: Vec<u64>,
}

#[handlers]
impl OrderBook {
    #[handler(message)]
    pub fn take(&mut self, order: Delivery<u64>) {
        if !self.orders.contains(&*order) {
            self.orders.push(*order);
        }
    }

    #[handler(message, timeout = "2s")]
    pub async fn take_urgent(&mut self, order: Delivery<u32>) {
        if *order == ENDLESS_ORDER {
            sleep(HOUR).await;
        }
        self.orders.push(u64::from(*order));
    }

    #[handler]
    pub fn orders(&self) -> Vec<u64> {
        self.orders.clone()
    }
}

#[tokio::test(start_paused = true)]
async fn store_outage_costs_no_attempt() {
    for fault in [Fault::Down, Fault::Full, Fault::LostAck, Fault::Unreachable] {
        let warnings = Warnings::capture();
        let store = MemoryStore::new();
        let node = Node::builder("shop").read_env(false).handle_signals(false);
        let node = node.store(store.clone()).grain::<OrderBook>();
        let node = node.start().await.unwrap();
        let books = [node.grain::<OrderBook>(1), node.grain::<OrderBook>(2)];
        let producer = Delivery::to(&books[0]).durable(MemoryQueue::new());
        let producer = producer.attempts(1).start(node.system()).await.unwrap();
        let pool = WorkPool::named("orders").attempts(1);
        let pool = pool.start(node.system()).await.unwrap();
        pool.add(&books[1]).await.unwrap();
        assert_eq!(books[0].orders().await, Ok(Vec::new()));

        store.inject(fault);
        for order in 0..30_u64 {
            producer.send(order).await.unwrap();
            pool.send(order).await.unwrap();
            pass(3 * SECOND).await;
        }
        store.heal();
        timeout(HOUR, producer.flush()).await.unwrap().unwrap();
        timeout(HOUR, pool.flush()).await.unwrap().unwrap();

        let all: Vec<u64> = (0..30).collect();
        assert_eq!(books[0].orders().await.unwrap(), all, "{fault:?}");
        assert_eq!(books[1].orders().await.unwrap().len(), 30, "{fault:?}");
        assert!(
            warnings.take().contains("consumer is unavailable"),
            "{fault:?}"
        );
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn handler_timeout_rejects_for_a_hung_handler_but_not_for_a_hung_store() {
    let store = MemoryStore::new();
    let node = Node::builder("shop").read_env(false).handle_signals(false);
    let node = node.store(store.clone()).grain::<OrderBook>();
    let node = node.start().await.unwrap();
    let book = node.grain::<OrderBook>(1);
    // The write that is pending when the outage begins can outlast the first attempt.
    let producer = Delivery::to(&book).attempts(2);
    let producer = producer.start(node.system()).await.unwrap();
    assert_eq!(book.orders().await, Ok(Vec::new()));

    store.inject(Fault::Unreachable);
    producer.send(1_u32).await.unwrap();
    sleep(90 * SECOND).await;
    store.heal();
    assert_eq!(producer.flush().await, Ok(()));

    let producer = Delivery::to(&book).attempts(1);
    let producer = producer.start(node.system()).await.unwrap();
    let sent = Instant::now();
    producer.send_confirmed(ENDLESS_ORDER).await.unwrap_err();
    assert_eq!(sent.elapsed().as_secs(), 30);
}

/// Panics on every fifth message.
#[actor(remote, name = "delivery.Fuse")]
struct Fuse(Log);

#[handlers]
impl Fuse {
    #[handler(message)]
    pub async fn carry(&mut self, load: Delivery<u64>) {
        let load = load.into_message();
        if load.is_multiple_of(2) {
            tokio::task::yield_now().await;
        }
        assert!(!load.is_multiple_of(5), "planned: overload");
        self.0.add(load.to_string());
    }

    #[handler]
    pub fn blow(&mut self) {
        panic!("planned: not a delivery");
    }
}

async fn fuse(system: &ActorSystem, done: &Log, restart: Restart) -> FuseRef {
    let done = done.clone();
    let fuse = system.spawn_with(move || Fuse(done.clone())).name("fuse");
    let fuse = fuse.mailbox(MailboxKind::bounded(2));
    fuse.restart(restart).await.unwrap()
}

/// Sends 50 messages through a producer and 50 through a pool, and expects the good ones in `done`.
async fn assert_survives_panics(
    system: &ActorSystem,
    fuse: &FuseRef,
    done: &Log,
    in_flight: usize,
) {
    let producer = Delivery::to(fuse).in_flight(in_flight).retry(RETRY);
    let producer = producer.start(system).await.unwrap();
    let pool = WorkPool::named("loads").retry(RETRY);
    let pool = pool.start(system).await.unwrap();
    pool.add_with(fuse, in_flight).await.unwrap();
    for load in 1..=50_u64 {
        producer.send(load).await.unwrap();
        pool.send(load).await.unwrap();
    }
    assert!(soon(producer.flush()).await.is_err());
    assert!(soon(pool.flush()).await.is_err());
    assert_eq!(done.all().len(), 2 * 40);
}

#[test]
fn panicking_messages_use_up_no_restarts() {
    for in_flight in [1, 16] {
        for restart in [Restart::default(), Restart::limit(1, HOUR)] {
            in_virtual_time(|system| async move {
                let done = Log::default();
                let fuse = fuse(&system, &done, restart).await;
                assert_survives_panics(&system, &fuse, &done, in_flight).await;
            });
        }
    }
}

#[test]
fn panicking_messages_use_up_no_restarts_on_another_node() {
    quiet_planned_panics();
    let mut sim = akt::testkit::sim::Simulation::new(1, 2, |_, node| node);
    sim.start_all();
    let done = Log::default();
    let log = done.clone();
    let _fuse = sim.run_on(1, |node| async move {
        fuse(node.system(), &log, Restart::default()).await
    });
    let addr = sim.addr(1);
    sim.run_on(0, move |node| async move {
        let fuse = node.remote().unwrap().lookup::<Fuse>(addr, "fuse").await;
        assert_survives_panics(node.system(), &fuse.unwrap(), &done, 1).await;
    });
}

/// Sends 50 messages on which the consumer panics, and expects it to stop long before the last.
async fn assert_stops_when_every_message_panics(system: &ActorSystem, fuse: &FuseRef) {
    let rejected = Log::default();
    let log = rejected.clone();
    let producer = Delivery::to(fuse).retry(RETRY);
    let producer = producer.on_rejected(move |_| log.add("rejected"));
    let producer = producer.start(system).await.unwrap();
    for load in 1..=50_u64 {
        producer.send(5 * load).await.unwrap();
    }
    assert_eq!(producer.flush().await, Err(DeliveryFault::ConsumerStopped));
    assert!(rejected.all().len() <= 10, "{:?}", rejected.all());
}

#[test]
fn consumer_that_panics_on_every_message_uses_up_its_restarts() {
    quiet_planned_panics();
    for consumer_node in [0, 1] {
        let mut sim = akt::testkit::sim::Simulation::new(1, 2, |_, node| node);
        sim.start_all();
        let fuse = sim.run_on(consumer_node, |node| async move {
            fuse(node.system(), &Log::default(), Restart::limit(3, HOUR)).await
        });
        let addr = sim.addr(1);
        sim.run_on(0, move |node| async move {
            let fuse = if consumer_node == 0 {
                fuse
            } else {
                let found = node.remote().unwrap().lookup::<Fuse>(addr, "fuse").await;
                found.unwrap()
            };
            assert_stops_when_every_message_panics(node.system(), &fuse).await;
        });
    }
}

#[test]
fn other_panics_of_a_consumer_still_use_up_its_restarts() {
    in_virtual_time(|system| async move {
        let fuse = fuse(&system, &Log::default(), Restart::limit(1, HOUR)).await;
        let producer = Delivery::to(&fuse).start(&system).await.unwrap();
        for _ in 0..2 {
            producer.send_confirmed(5_u64).await.unwrap_err();
            producer.send_confirmed(1).await.unwrap();
            assert_eq!(fuse.blow().await, Err(AskError::Panicked));
        }
        assert_eq!(producer.ended().await, DeliveryFault::ConsumerStopped);
    });
}

#[test]
fn consumer_that_must_never_restart_stops() {
    in_virtual_time(|system| async move {
        let fuse = fuse(&system, &Log::default(), Restart::never()).await;
        let producer = Delivery::to(&fuse).start(&system).await.unwrap();
        producer.send(5_u64).await.unwrap();
        assert_eq!(producer.flush().await, Err(DeliveryFault::ConsumerStopped));
    });
}

type DepotMessage = <Depot as Actor>::Protocol;

/// A fake route to a consumer, which fails every message for a while.
struct FaultyRoute {
    consumer: ActorRef<DepotMessage>,
    fault: SendFault,
    until: Instant,
}

impl RefTarget<DepotMessage> for FaultyRoute {
    fn deliver(&self, message: DepotMessage) -> Result<(), Unsent<DepotMessage>> {
        if Instant::now() < self.until {
            let fault = self.fault.clone();
            return Err(Unsent { fault, message });
        }
        self.consumer.deliver(message)
    }

    fn path(&self) -> ActorPath {
        self.consumer.path()
    }

    fn identity(&self) -> u64 {
        self.consumer.uid()
    }

    fn stop(&self, _: StopKind) {
        self.consumer.stop();
    }
}

#[test]
fn only_a_fault_of_the_message_rejects_it() {
    let store = |kind| SendFault::Store(StoreError::new(kind, "planned"));
    let own = [
        SendFault::TooLarge { bytes: 2, limit: 1 },
        SendFault::Unauthorized,
        store(StoreErrorKind::Rejected),
        store(StoreErrorKind::Taken),
        store(StoreErrorKind::KeyReused),
    ];
    let outages = [
        SendFault::Unreachable("planned".into()),
        SendFault::GrainNotStarted("planned".into()),
        SendFault::WrongDatacenter("west".into()),
        SendFault::GrainMoving,
        SendFault::NoGrains,
        SendFault::NoSuchGrainKind,
        SendFault::NoQuorum,
        SendFault::Overloaded,
        store(StoreErrorKind::Unavailable),
        store(StoreErrorKind::OutcomeUnknown),
        store(StoreErrorKind::Superseded),
        store(StoreErrorKind::IndexIncomplete),
        store(StoreErrorKind::Corrupt),
        store(StoreErrorKind::Config),
        store(StoreErrorKind::NewerRelease),
        store(StoreErrorKind::Rewound),
    ];
    for fault in own.iter().chain(&outages) {
        let is_own = own.contains(fault);
        in_virtual_time(|system| async move {
            // After the fault, the message needs all its attempts.
            let route = async || {
                let depot = depot(&system, &Plan::failing(1, 4, false)).await;
                ActorRef::from_target(std::sync::Arc::new(FaultyRoute {
                    consumer: depot.as_actor_ref().clone(),
                    fault: fault.clone(),
                    until: Instant::now() + SECOND,
                }))
            };
            let routes = [route().await, route().await];
            let producer = Delivery::to(&routes[0]).retry(RETRY);
            let producer = producer.start(&system).await.unwrap();
            let pool = WorkPool::named("jobs").retry(RETRY);
            let pool = pool.start(&system).await.unwrap();
            pool.add(&routes[1]).await.unwrap();

            for sent in [producer.send(parcel(1)).await, pool.send(parcel(1)).await] {
                let outcome = sent.unwrap().confirmed().await;
                assert_eq!(outcome.is_err(), is_own, "{fault:?}: {outcome:?}");
            }
        });
    }
}
