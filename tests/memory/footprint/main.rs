//! Checks that an idle actor uses at most 256 bytes, or 400 if named, including the system's
//! bookkeeping, that a durable grain uses about 1,200, and that the memory of a burst is released.
//!
//! This is the only test in its binary, because it measures the resident memory of the process,
//! which grows only when fresh pages are used.

#![allow(
    unreachable_pub,
    missing_docs,
    reason = "a test binary has no public interface; handlers are `pub` by their meaning"
)]
#![allow(
    clippy::print_stdout,
    reason = "whoever runs it wants to see the figures"
)]
#![cfg(target_os = "linux")]

use akt::prelude::*;
use akt_tests::support::{Wait, until};

const ACTORS: usize = 200_000;

/// Two words of state.
#[actor]
struct Idle(u64, u64);

#[handlers]
impl Idle {
    #[handler]
    pub fn take(&mut self, payload: [u64; 12]) {
        self.0 += payload[0];
    }

    #[handler]
    pub fn get(&self) -> u64 {
        self.0 + self.1
    }
}

/// Like `Idle`, with a start hook.
#[actor]
struct Greeted(u64, u64);

#[handlers]
impl Greeted {
    #[on(start)]
    fn greet(&mut self) {
        self.0 += self.1;
    }

    #[handler]
    pub fn get(&self) -> u64 {
        self.0 + self.1
    }
}

#[grain(key = u64, name = "Counter", durable)]
#[derive(Default)]
struct Counter(u64);

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self) {
        self.0 += 1;
    }
}

/// Returns the bytes per active grain that has written its state.
async fn bytes_of_a_durable_grain() -> usize {
    const GRAINS: u64 = 20_000;
    const BATCH: u64 = 250;
    let folder = tempfile::tempdir().expect("a folder");
    let node = akt::Node::builder("footprint")
        .read_env(false)
        .handle_signals(false);
    let node = node.store(format!("sqlite:{}/akt.db", folder.path().display()));
    let node = node.grain::<Counter>().start().await.expect("it starts");
    let mut before = 0;
    // The first half fills the caches of the store and the allocator.
    for first in (0..2 * GRAINS).step_by(BATCH as usize) {
        if first == GRAINS {
            before = resident();
        }
        let calls =
            (first..first + BATCH).map(|key| node.grain::<Counter>(key).add().into_future());
        futures_util::future::try_join_all(calls)
            .await
            .expect("they are stored");
    }
    let bytes = (resident() - before) / GRAINS as usize;
    std::mem::forget(node);
    bytes
}

/// Resident memory of this process, in bytes.
fn resident() -> usize {
    let statm = std::fs::read_to_string("/proc/self/statm").expect("Linux has it");
    let pages: usize = statm
        .split_whitespace()
        .nth(1)
        .and_then(|pages| pages.parse().ok())
        .expect("the second number");
    pages * 4096
}

/// Returns the bytes per spawned actor, excluding its reference.
async fn bytes_of_each<R>(spawn: impl AsyncFn(u64) -> Result<R, SpawnError>) -> usize {
    let mut kept = Vec::with_capacity(ACTORS);
    // Allocate and touch the storage for the references before measuring.
    kept.resize_with(ACTORS, || None);
    let before = resident();
    let mut numbers = 0..;
    // Waiting for each start separately would wake two threads per actor.
    for places in kept.chunks_mut(25) {
        let starts = numbers
            .by_ref()
            .take(places.len())
            .map(|number| spawn(number));
        let started = futures_util::future::join_all(starts).await;
        for (place, actor) in places.iter_mut().zip(started) {
            *place = Some(actor.expect("it starts"));
        }
    }
    let after = resident();
    // Keep the actors alive so that the next measurement cannot reuse their memory.
    std::mem::forget(kept);
    (after - before) / ACTORS
}

async fn a_burst_is_released(system: &ActorSystem) {
    const MEGABYTE: usize = 1 << 20;
    let mut actors = Vec::new();
    for _ in 0..100 {
        let actor = system.spawn(Idle(0, 0)).await.expect("it starts");
        actor.suspend().expect("it is local");
        until("it is suspended", || actor.is_suspended()).await;
        actors.push(actor);
    }
    let before = resident();
    // The backlogs are interleaved in memory.
    for actor in actors.iter().cycle().take(400_000) {
        actor.take([0; 12]).tell().expect("it is alive");
    }
    assert!(resident() > before + 40 * MEGABYTE);
    for actor in &actors {
        actor.reinstate().expect("it is local");
    }
    until("the memory is released", || {
        resident() < before + 5 * MEGABYTE
    })
    .await;
}

#[test]
fn an_idle_actor_is_small() {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build();
    runtime.expect("a runtime").wait(async {
        let system = ActorSystem::new("footprint").expect("a system");
        let unnamed = bytes_of_each(async |number| system.spawn(Idle(number, number)).await).await;
        let named = bytes_of_each(async |number| {
            let name = format!("idle-{number}");
            system.spawn(Idle(number, number)).name(name).await
        });
        let named = named.await;
        let greeted = async |number| system.spawn(Greeted(number, number)).await;
        let greeted = bytes_of_each(greeted).await;
        println!("{unnamed} bytes without a name, {named} with one, {greeted} with a start hook");
        assert!(unnamed <= 256, "{unnamed} bytes without a name");
        assert!(named <= 400, "{named} bytes with a name");
        assert!(greeted <= 256, "{greeted} bytes with a start hook");
        let durable = bytes_of_a_durable_grain().await;
        println!("{durable} bytes for a durable grain");
        // The directory doubles its table, which adds up to 100 bytes for each grain that is measured.
        assert!(durable <= 1400, "{durable} bytes for a durable grain");
        a_burst_is_released(&system).await;
    });
}
