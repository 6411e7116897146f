//! Workloads of the local runtime.

use std::time::Duration;

use akt::actor::Overflow;
use akt::prelude::*;
use akt::telemetry::Metrics;
use tokio::sync::{mpsc, oneshot};

use crate::{Workload, workloads};

/// Holds all tells between two asks.
const CAPACITY: usize = 1024;

pub const WORKLOADS: &[Workload] = workloads! {
    10_000;
    "tell" => tell,
    "tell, with metrics" => tell_with_metrics,
    "tell, bounded mailbox" => tell_bounded,
    "tell, drop-oldest mailbox" => tell_drop_oldest,
    "tell, priority mailbox" => tell_priority,
    "tell, fair mailbox" => tell_fair,
    "ask" => ask,
    "ask, tokio baseline" => ask_tokio,
    "ask, async handler" => ask_async,
    "ask between actors" => ask_between,
    "ask between actors, inline" => ask_between_inline,
    "ping-pong hop" => hop,
    "spawn" => spawn,
    "spawn named" => spawn_named,
    "spawn and stop" => spawn_and_stop,
    "spawn, and stop later" => spawn_then_stop,
    "timer set and cancelled" => timer,
};

#[actor]
struct Counter {
    sum: u64,
}

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self, value: u64) {
        self.sum += value;
    }

    #[handler]
    pub fn sum(&self) -> u64 {
        self.sum
    }

    #[handler]
    pub async fn sum_later(&self) -> u64 {
        self.sum
    }

    #[handler(inline)]
    pub fn sum_inline(&self) -> u64 {
        self.sum
    }
}

/// Asks a counter repeatedly from a handler.
#[actor]
struct Requester {
    counter: CounterRef,
}

#[handlers]
impl Requester {
    #[handler]
    pub async fn ask(&mut self, times: u64) -> u64 {
        let mut last = 0;
        for _ in 0..times {
            last = self.counter.sum().await.unwrap();
        }
        last
    }

    #[handler]
    pub async fn ask_inline(&mut self, times: u64) -> u64 {
        let mut last = 0;
        for _ in 0..times {
            last = self.counter.sum_inline().await.unwrap();
        }
        last
    }
}

#[actor]
struct Player {
    done: Option<oneshot::Sender<()>>,
}

#[handlers]
impl Player {
    #[handler]
    pub fn ball(&mut self, back: PlayerRef, hops: u64, ctx: &mut Ctx<Self>) {
        if hops > 0 {
            back.ball(ctx.this(), hops - 1).tell().unwrap();
        } else if let Some(done) = self.done.take() {
            done.send(()).unwrap();
        }
    }
}

async fn counter(system: &ActorSystem) -> CounterRef {
    system.spawn(Counter { sum: 0 }).await.unwrap()
}

async fn tell(system: ActorSystem, times: u64) {
    tell_all(counter(&system).await, times).await;
}

async fn tell_with_metrics(system: ActorSystem, times: u64) {
    drop(Metrics::of(&system));
    tell(system, times).await;
}

async fn tell_bounded(system: ActorSystem, times: u64) {
    tell_to(system, MailboxKind::bounded(CAPACITY), times).await;
}

async fn tell_drop_oldest(system: ActorSystem, times: u64) {
    let mailbox = MailboxKind::Bounded {
        capacity: CAPACITY,
        overflow: Overflow::DropOldest,
    };
    tell_to(system, mailbox, times).await;
}

async fn tell_priority(system: ActorSystem, times: u64) {
    let mailbox = MailboxKind::Priority {
        capacity: None,
        stable: true,
    };
    tell_to(system, mailbox, times).await;
}

async fn tell_fair(system: ActorSystem, times: u64) {
    tell_to(system, MailboxKind::Fair { capacity: None }, times).await;
}

async fn tell_to(system: ActorSystem, mailbox: MailboxKind, times: u64) {
    let counter = system.spawn(Counter { sum: 0 }).mailbox(mailbox);
    tell_all(counter.await.unwrap(), times).await;
}

async fn tell_all(counter: CounterRef, times: u64) {
    for _ in 0..times / 1000 {
        for value in 0..1000 {
            counter.add(value).tell().unwrap();
        }
        counter.sum().await.unwrap();
    }
}

async fn ask(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    for _ in 0..times {
        counter.sum().await.unwrap();
    }
}

/// The baseline for `ask`: a task with a channel, and a `oneshot` for each reply.
#[allow(
    clippy::disallowed_methods,
    reason = "the baseline is a plain tokio task"
)]
async fn ask_tokio(_: ActorSystem, times: u64) {
    let (sender, mut requests) = mpsc::unbounded_channel::<oneshot::Sender<u64>>();
    tokio::spawn(async move {
        while let Some(reply) = requests.recv().await {
            reply.send(0).unwrap();
        }
    });
    for _ in 0..times {
        let (reply, response) = oneshot::channel();
        sender.send(reply).unwrap();
        response.await.unwrap();
    }
}

async fn ask_async(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    for _ in 0..times {
        counter.sum_later().await.unwrap();
    }
}

async fn ask_between(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    let requester = system.spawn(Requester { counter }).await.unwrap();
    requester.ask(times).await.unwrap();
}

async fn ask_between_inline(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    let requester = system.spawn(Requester { counter }).await.unwrap();
    requester.ask_inline(times).await.unwrap();
}

async fn hop(system: ActorSystem, times: u64) {
    let (done, finished) = oneshot::channel();
    let one = system.spawn(Player { done: Some(done) }).await.unwrap();
    let other = system.spawn(Player { done: None }).await.unwrap();
    // After an even number of hops, the ball is back at the first actor.
    one.ball(other.clone(), times).tell().unwrap();
    finished.await.unwrap();
}

async fn spawn(system: ActorSystem, times: u64) {
    let mut kept = Vec::with_capacity(usize::try_from(times).unwrap());
    for _ in 0..times {
        kept.push(counter(&system).await);
    }
    // Exit now to exclude teardown from the cost of a spawn.
    std::process::exit(0);
}

async fn spawn_named(system: ActorSystem, times: u64) {
    let mut kept = Vec::with_capacity(usize::try_from(times).unwrap());
    for number in 0..times {
        let named = system.spawn(Counter { sum: 0 }).name(number.to_string());
        kept.push(named.await.unwrap());
    }
    std::process::exit(0);
}

async fn spawn_and_stop(system: ActorSystem, times: u64) {
    for _ in 0..times {
        let counter = counter(&system).await;
        counter.stop();
        counter.stopped().await;
    }
}

/// Waits only for the last actor to stop.
async fn spawn_then_stop(system: ActorSystem, times: u64) {
    let mut counters = Vec::with_capacity(usize::try_from(times).unwrap());
    for _ in 0..times {
        counters.push(counter(&system).await);
    }
    let last = counters.last().unwrap().clone();
    counters.into_iter().for_each(|counter| counter.stop());
    last.stopped().await;
}

async fn timer(system: ActorSystem, times: u64) {
    let counter = counter(&system).await;
    let scheduler = system.scheduler();
    for _ in 0..times {
        let hour = Duration::from_secs(3600);
        scheduler
            .once(hour, counter.add(1))
            .start()
            .unwrap()
            .cancel();
    }
}
