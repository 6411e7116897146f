//! Tell throughput for each kind of mailbox.
//!
//! The sender is one task, or four actors for the fair mailbox. The rate counts handled messages,
//! or sent messages if the mailbox drops on overflow.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use akt::actor::{Overflow, SendFault};
use akt::prelude::*;
use akt_benches::now;
use akt_benches::suite::fill::fill;

use crate::workload::{Bench, Results, Workload, rate, workload};

pub(crate) fn workloads() -> Vec<Workload> {
    vec![
        workload("mailbox: unbounded", |b| {
            run(b, "mailbox: unbounded", MailboxKind::Unbounded)
        }),
        workload("mailbox: bounded, send waits", |b| {
            let kind = MailboxKind::bounded(CAPACITY);
            run(b, "mailbox: bounded, send waits", kind)
        }),
        workload("mailbox: reject", |b| {
            run(b, "mailbox: reject", bounded(Overflow::Reject))
        }),
        workload("mailbox: drop newest", |b| {
            run(b, "mailbox: drop newest", bounded(Overflow::DropNewest))
        }),
        workload("mailbox: drop oldest", |b| {
            run(b, "mailbox: drop oldest", bounded(Overflow::DropOldest))
        }),
        workload("mailbox: priority, stable", |b| {
            run(b, "mailbox: priority, stable", priority(true))
        }),
        workload("mailbox: priority, unstable", |b| {
            run(b, "mailbox: priority, unstable", priority(false))
        }),
        workload("mailbox: fair, one sender", |b| {
            let kind = MailboxKind::Fair { capacity: None };
            run(b, "mailbox: fair, one sender", kind)
        }),
        workload("mailbox: fair, four senders", |b| {
            fair(b, "mailbox: fair, four senders")
        }),
    ]
}

/// The capacity of bounded mailboxes.
const CAPACITY: usize = 1024;

const fn bounded(overflow: Overflow) -> MailboxKind {
    MailboxKind::Bounded {
        capacity: CAPACITY,
        overflow,
    }
}

const fn priority(stable: bool) -> MailboxKind {
    MailboxKind::Priority {
        capacity: None,
        stable,
    }
}

/// Publishes its count through an atomic, because an ask would need mailbox capacity.
#[actor(mailbox = priority)]
struct Receiver {
    seen: u64,
    shown: Arc<AtomicU64>,
}

#[handlers]
impl Receiver {
    #[handler]
    pub fn common(&mut self, _value: u64) {
        self.seen += 1;
        self.shown.store(self.seen, Ordering::Release);
    }

    #[handler(priority = 200)]
    pub fn urgent(&mut self, value: u64) {
        self.common(value);
    }
}

/// Sends batches of tells with itself as the sender.
#[actor]
struct Teller(ReceiverRef);

#[handlers]
impl Teller {
    #[handler]
    pub fn tell(&mut self, messages: u64) {
        for value in 0..messages {
            self.0.common(value).tell().unwrap();
        }
    }
}

/// The senders are actors so that the mailbox can distinguish them.
fn fair(bench: &Bench, name: &str) -> Results {
    const TELLERS: u64 = 4;
    /// Consecutive tells per sender.
    const ROW: u64 = 1000;
    let per_second = fill(bench.time, TELLERS * ROW, |messages| {
        let system = bench.system().clone();
        bench.finish(async move {
            let shown = Arc::<AtomicU64>::default();
            let receiver = Receiver {
                seen: 0,
                shown: Arc::clone(&shown),
            };
            let kind = MailboxKind::Fair { capacity: None };
            let receiver = system.spawn(receiver).mailbox(kind).await.unwrap();
            let mut tellers = Vec::new();
            for _ in 0..TELLERS {
                tellers.push(system.spawn(Teller(receiver.clone())).await.unwrap());
            }
            let start = now();
            for _ in 0..messages / (TELLERS * ROW) {
                for teller in &tellers {
                    teller.tell(ROW).tell().unwrap();
                }
            }
            while shown.load(Ordering::Acquire) < messages {
                tokio::task::yield_now().await;
            }
            let took = start.elapsed();
            receiver.stop();
            tellers.iter().for_each(|teller| teller.stop());
            took
        })
    });
    rate(name, per_second)
}

fn run(bench: &Bench, name: &str, kind: MailboxKind) -> Results {
    let per_second = fill(bench.time, 2, |messages| {
        let system = bench.system().clone();
        bench.finish(async move {
            let shown = Arc::<AtomicU64>::default();
            let receiver = Receiver {
                seen: 0,
                shown: Arc::clone(&shown),
            };
            let receiver = system.spawn(receiver).mailbox(kind).await.unwrap();
            let dropped = system.dead_letter_count();
            let start = now();
            send(&receiver, kind, messages).await;
            // Every message was handled or is a dead letter.
            while shown.load(Ordering::Acquire) + system.dead_letter_count() - dropped < messages {
                tokio::task::yield_now().await;
            }
            let took = start.elapsed();
            receiver.stop();
            receiver.stopped().await;
            let seen = shown.load(Ordering::Acquire);
            assert_eq!(seen + system.dead_letter_count() - dropped, messages);
            if !drops(kind) {
                assert_eq!(seen, messages);
            }
            took
        })
    });
    rate(name, per_second)
}

fn drops(kind: MailboxKind) -> bool {
    let MailboxKind::Bounded { overflow, .. } = kind else {
        return false;
    };
    matches!(overflow, Overflow::DropNewest | Overflow::DropOldest)
}

async fn send(receiver: &ReceiverRef, kind: MailboxKind, messages: u64) {
    if kind == MailboxKind::bounded(CAPACITY) {
        for value in 0..messages {
            receiver.common(value).send().await.unwrap();
        }
        return;
    }
    for value in 0..messages / 2 {
        offer(|| receiver.common(value).tell()).await;
        offer(|| receiver.urgent(value).tell()).await;
    }
}

/// Retries a tell until it is accepted, yielding between attempts.
async fn offer<P>(mut tell: impl FnMut() -> Result<(), TellError<P>>) {
    while let Err(refused) = tell() {
        assert_eq!(refused.fault(), &SendFault::MailboxFull);
        tokio::task::yield_now().await;
    }
}
