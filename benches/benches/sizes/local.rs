//! Streams, topics, routers and the stash, on one thread.

use std::time::{Duration, Instant};

use akt::actor::MessageContext;
use akt::pattern::router::{Group, Router};
use akt::prelude::*;
use akt::stream::{Source, sink};
use futures_util::{FutureExt, StreamExt, stream};
use tokio::sync::mpsc;

use crate::Workload;

pub(crate) const WORKLOADS: &[Workload] = &[
    Workload::new("stream_merge_all_quiet", 100, merge_all_quiet),
    Workload::new("stream_flat_map_merge_quiet", 100, flat_map_merge_quiet),
    Workload::new("stream_merge_sequence", 100, merge_sequence),
    Workload::new("stream_zip_all", 100, zip_all),
    Workload::new("topic_wildcard_last", 5_000, |topics| {
        wildcard(topics, |id| format!("room.{id}.*"))
    }),
    Workload::new("topic_wildcard_first", 5_000, |topics| {
        wildcard(topics, |id| format!("*.{id}.posts"))
    }),
    Workload::new("topic_wildcard_middle", 5_000, |topics| {
        wildcard(topics, |_| "room.*.alerts".to_owned())
    }),
    Workload::new("topic_group_change", 1_000, topic_group_change),
    Workload::new("router_change", 100, |routees| {
        router_change(routees, |system| Router::group(system).build())
    }),
    Workload::new("router_change_hashed", 100, |routees| {
        router_change(routees, |system| {
            Router::group(system).consistent_hash().build()
        })
    }),
    Workload::new("stash_plain", 100, |stashed| {
        state_change(stashed, |lock| lock.acquire().tell().unwrap())
    }),
    Workload::new("stash_traced", 100, |stashed| {
        state_change(stashed, |lock| {
            let context = MessageContext::new().with_trace("00-4bf92f35-01");
            context.enter(|| lock.acquire().tell().unwrap());
        })
    }),
    Workload::new("stash_expiring", 100, |stashed| {
        state_change(stashed, |lock| {
            let hour = Duration::from_secs(3600);
            lock.acquire().expires_in(hour).tell().unwrap();
        })
    }),
];

/// The number of elements that a stream reads.
const ELEMENTS: u32 = 20_000;

/// The number of changes to a topic or an actor's state.
const CHANGES: u32 = 500;

#[actor(states(Held, Free))]
struct Lock;

#[handlers]
impl Lock {
    #[handler(in = Free)]
    pub fn acquire(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(LockState::Held);
    }

    #[handler]
    pub fn release(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(LockState::Free);
    }

    #[handler]
    pub fn waiting(&mut self, ctx: &mut Ctx<Self>) -> usize {
        ctx.stashed()
    }
}

#[actor]
struct Listener;

#[handlers]
impl Listener {
    #[handler(message)]
    pub fn hear(&mut self, _value: u64) {}
}

fn on_system(workload: impl AsyncFnOnce(&ActorSystem) -> Duration) -> Duration {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().build().unwrap().block_on(async {
        let system = ActorSystem::new("sizes").unwrap();
        let time = workload(&system).await;
        system.shutdown().await;
        time
    })
}

async fn listeners(system: &ActorSystem, count: u32) -> Vec<ListenerRef> {
    let mut all = Vec::new();
    for _ in 0..count {
        all.push(system.spawn(Listener).await.unwrap());
    }
    all
}

/// Returns the time per element of a source that has at least `ELEMENTS`.
fn read(source: Source<u32>) -> Duration {
    on_system(async |system| {
        let count = sink::fold(0, |count: u32, _: u32| count + 1);
        let start = Instant::now();
        let read = source.take(ELEMENTS as _).run(system, count).await;
        assert_eq!(read.unwrap(), ELEMENTS);
        start.elapsed() / ELEMENTS
    })
}

/// Returns sources of which only the last has elements.
fn all_but_one_quiet(count: u32) -> Vec<Source<u32>> {
    let quiet = (1..count).map(|_| Source::from_stream(stream::pending()).boxed());
    quiet.chain([Source::iter(0..ELEMENTS).boxed()]).collect()
}

fn merge_all_quiet(inputs: u32) -> Duration {
    read(Source::merge_all(all_but_one_quiet(inputs)))
}

fn flat_map_merge_quiet(inputs: u32) -> Duration {
    let sources = Source::iter(all_but_one_quiet(inputs));
    let merged = sources.flat_map_merge(inputs as usize, |source| source);
    read(merged.boxed())
}

fn merge_sequence(inputs: u32) -> Duration {
    let share = |first| Source::iter((first..ELEMENTS).step_by(inputs as usize));
    let merged = Source::merge_sequence((0..inputs).map(share), |number| u64::from(*number));
    read(merged)
}

/// The inputs get their elements one at a time. An operation is one such element.
fn zip_all(inputs: u32) -> Duration {
    let mut senders = Vec::new();
    let mut sources = Vec::new();
    for _ in 0..inputs {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        let elements = stream::poll_fn(move |cx| receiver.poll_recv(cx));
        senders.push(sender);
        sources.push(Source::from_stream(elements).boxed());
    }
    let mut zipped = Source::zip_all(sources);

    let elements = 2_000;
    let mut rows = 0;
    let start = Instant::now();
    for (element, sender) in (0..elements).zip(senders.iter().cycle()) {
        sender.send(element).unwrap();
        rows += u32::from(zipped.next().now_or_never().is_some());
    }
    assert_eq!(rows, elements / inputs);
    start.elapsed() / elements
}

/// An actor subscribes to a pattern that matches at most one topic, and unsubscribes.
fn wildcard(topics: u32, pattern: fn(u32) -> String) -> Duration {
    on_system(async |system| {
        let topic = |id| system.topic::<u64>(&format!("room.{id}.posts")).unwrap();
        let _topics: Vec<_> = (0..topics).map(topic).collect();
        let listener = system.spawn(Listener).await.unwrap();

        let changes = 50;
        let start = Instant::now();
        for id in (0..topics).step_by((topics / changes) as usize) {
            let pattern = system.topics::<u64>(&pattern(id)).unwrap();
            pattern.subscribe(&listener).unwrap();
            assert!(pattern.unsubscribe(&listener));
        }
        start.elapsed() / changes
    })
}

/// A member joins a topic's group and leaves it, and a message is published.
fn topic_group_change(members: u32) -> Duration {
    on_system(async |system| {
        let topic = system.topic::<u64>("jobs").unwrap();
        let members = listeners(system, members).await;
        for member in &members {
            topic.subscribe_group("workers", member).unwrap();
        }
        let visitor = system.spawn(Listener).await.unwrap();

        let start = Instant::now();
        for _ in 0..CHANGES {
            topic.subscribe_group("workers", &visitor).unwrap();
            assert!(topic.unsubscribe(&visitor));
            topic.publish(0);
        }
        start.elapsed() / CHANGES
    })
}

/// The oldest routee leaves a group router, and joins it again.
fn router_change(routees: u32, build: fn(&ActorSystem) -> Router<Listener, Group>) -> Duration {
    on_system(async |system| {
        let router = build(system);
        let routees = listeners(system, routees).await;
        for routee in &routees {
            router.add(routee).unwrap();
        }

        let changes = 50;
        let start = Instant::now();
        for routee in routees.iter().take(changes as usize) {
            assert!(router.remove(routee));
            assert!(router.add(routee).unwrap());
        }
        start.elapsed() / changes
    })
}

/// A lock passes to the oldest of its stashed requests, and `request` sends a new one.
fn state_change(stashed: u32, request: fn(&LockRef)) -> Duration {
    on_system(async |system| {
        let lock = system.spawn(Lock).await.unwrap();
        (0..stashed).for_each(|_| request(&lock));
        assert_eq!(lock.waiting().await, Ok(stashed as usize));

        let start = Instant::now();
        for _ in 0..CHANGES {
            lock.release().tell().unwrap();
            request(&lock);
        }
        assert_eq!(lock.waiting().await, Ok(stashed as usize));
        start.elapsed() / CHANGES
    })
}
