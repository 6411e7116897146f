//! Messages, handler errors and durable queues that panic when dropped. A second panic during unwinding
//! would abort the process.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use akt::pattern::delivery::{
    Batch, Delivery, DeliveryFault, DurableQueue, Loaded, MemoryQueue, QueueError, WorkPool,
};
use akt::prelude::*;
use akt_tests::support::{Latch, in_virtual_time, on_every_runtime, soon, until};

/// Counts the drops that panic.
#[derive(Clone)]
struct Count(Arc<AtomicUsize>);

impl Count {
    fn new() -> Self {
        Self(Arc::default())
    }

    fn is(&self, count: usize) -> bool {
        self.0.load(Ordering::Relaxed) == count
    }

    fn end(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
        panic!("planned: dropped");
    }
}

struct Shell(Count);

impl Drop for Shell {
    fn drop(&mut self) {
        self.0.end();
    }
}

struct Dud(Count);

impl std::fmt::Display for Dud {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a dud")
    }
}

impl Drop for Dud {
    fn drop(&mut self) {
        self.0.end();
    }
}

/// Rejects the first few messages.
#[actor]
struct Range {
    duds: usize,
    errors: Count,
    latch: Option<Latch>,
}

#[handlers]
impl Range {
    #[handler(message)]
    async fn on_shell(&mut self, shell: Delivery<Shell>) -> Result<(), Dud> {
        assert!(shell.attempt() > 0);
        if let Some(latch) = &self.latch {
            latch.wait().await;
        }
        if self.duds == 0 {
            return Ok(());
        }
        self.duds -= 1;
        Err(Dud(self.errors.clone()))
    }
}

fn range(duds: usize, errors: &Count) -> Range {
    Range {
        duds,
        errors: errors.clone(),
        latch: None,
    }
}

#[test]
fn panics_in_message_and_error_drops_keep_delivery_running() {
    on_every_runtime(|system| async move {
        let shells = Count::new();
        let errors = Count::new();
        let range = system.spawn(range(3, &errors)).await.unwrap();
        let queue = MemoryQueue::new();
        let delivery = Delivery::to(&range).in_flight(4).durable(queue.clone());
        let delivery = delivery.start(&system).await.unwrap();
        for _ in 0..20 {
            delivery.send(Shell(shells.clone())).await.unwrap();
        }
        soon(delivery.flush()).await.unwrap();
        until("nobody keeps a message", || shells.is(20)).await;
        assert!(errors.is(3) && queue.is_empty());
        soon(delivery.send_confirmed(Shell(shells.clone())))
            .await
            .unwrap();
    });
}

#[test]
fn panics_in_error_drops_keep_workers_running() {
    on_every_runtime(|system| async move {
        let shells = Count::new();
        let errors = Count::new();
        let jobs = WorkPool::named("jobs").start(&system).await.unwrap();
        let range = system.spawn(range(3, &errors)).await.unwrap();
        jobs.add_with(&range, 3).await.unwrap();
        for _ in 0..6 {
            jobs.send(Shell(shells.clone())).await.unwrap();
        }
        soon(jobs.flush()).await.unwrap();
        until("nobody keeps a job", || shells.is(6)).await;
        assert!(errors.is(3));
    });
}

/// Panics at its second write, and when it is dropped.
struct Mine {
    queue: MemoryQueue<Shell>,
    writes: usize,
    dropped: Count,
}

impl DurableQueue<Shell> for Mine {
    async fn load(&mut self, at_least: u64) -> Result<Loaded<Shell>, QueueError> {
        self.queue.load(at_least).await
    }

    async fn write(&mut self, epoch: u64, batch: &Batch<Shell>) -> Result<(), QueueError> {
        self.writes += 1;
        assert!(self.writes < 2, "planned: the second write");
        // The messages are not stored, so the producer drops them last.
        self.queue
            .write(epoch, &Batch::new(Vec::new(), batch.confirmed.clone()))
            .await
    }
}

impl Drop for Mine {
    fn drop(&mut self) {
        self.dropped.end();
    }
}

#[test]
fn store_and_message_panics_stop_only_their_delivery() {
    in_virtual_time(|system| async move {
        let shells = Count::new();
        let stores = Count::new();
        let latch = Latch::default();
        let mut range = range(0, &Count::new());
        range.latch = Some(latch.clone());
        let range = system.spawn(range).await.unwrap();
        let queue = Mine {
            queue: MemoryQueue::new(),
            writes: 0,
            dropped: stores.clone(),
        };
        let delivery = Delivery::to(&range).durable(queue);
        let delivery = delivery.start(&system).await.unwrap();
        delivery.send(Shell(shells.clone())).await.unwrap();
        latch.reached().await;
        let late = || delivery.send(Shell(shells.clone()));
        let (one, two, three) = soon(async { tokio::join!(late(), late(), late()) }).await;
        for refused in [one, two, three] {
            assert_eq!(refused.unwrap_err().fault(), &DeliveryFault::Panicked);
        }
        assert!(
            stores.is(1) && shells.is(3),
            "the first one is being handled"
        );
        latch.open(1);
        let other = Delivery::to(&range).start(&system).await.unwrap();
        latch.open(1);
        soon(other.send_confirmed(Shell(shells.clone())))
            .await
            .unwrap();
        until("nobody keeps a message", || shells.is(5)).await;
    });
}
