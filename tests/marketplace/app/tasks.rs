//! The durable tasks.

use std::sync::{Arc, Weak};
use std::time::Duration;

use akt::base::backoff::Backoff;
use akt::grain::{Finished, Task, TaskCall, TaskContext, TaskError, TaskLimit};
use akt::prelude::*;
use tokio::sync::Semaphore;

use super::{Basket, Wallet};
use crate::plan::{Feature, OpId};
use crate::world::{Mark, SECOND, Violation, World, pass};

pub const PAGES: u32 = 3;

/// Has a wallet's statement printed by the provider, a page at a time.
#[message]
pub struct Statement {
    pub op: OpId,
    pub next_page: u32,
}

/// A page that one attempt at a statement has worked on.
#[derive(Debug, Clone, Copy)]
pub struct Page {
    pub op: OpId,
    pub attempt: u32,
    pub number: u32,
}

/// The system extension that counts a node's running statements.
pub struct Printers(Semaphore);

impl Printers {
    pub fn new() -> Self {
        Self(Semaphore::new(Statement::LIMIT))
    }
}

fn print(world: &World, page: Page, key: &str) {
    world.log(format_args!("#{} prints {page:?}", page.op));
    world.mark(Mark::Effect(page.op));
    let mut facts = world.facts();
    facts.printed.push(page);
    facts
        .charges
        .entry(page.op)
        .or_default()
        .push(key.to_owned());
}

impl Task for Statement {
    type Owner = Wallet;
    const NAME: &'static str = "market.Statement";
    const LIMIT: usize = 2;

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        let op = self.op;
        let attempt = task.attempt();
        let world = World::of(task.system());
        let printers = task.system().extension::<Printers>().unwrap();
        let _printer = printers
            .0
            .try_acquire()
            .expect("a node exceeds its limit of tasks");
        for number in self.next_page..PAGES {
            let page = Page {
                op,
                attempt,
                number,
            };
            print(&world, page, task.key());
            pass(SECOND).await;
            task.progress(|wallet| wallet.page_printed(op)).await;
            let next_page = number + 1;
            if task.checkpoint(&Self { op, next_page }).await.is_ok() {
                world.facts().checkpoints.push(page);
                // For the other operations, the result's handler panics instead.
                if op.is_multiple_of(2) {
                    world.maybe_panic(op);
                }
            }
        }
        task.finish(|wallet| wallet.statement_printed(op))
    }
}

/// A payment that is confirmed only after its basket has been deleted.
#[message]
pub struct LatePayment {
    pub op: OpId,
}

impl Task for LatePayment {
    type Owner = Basket;
    const NAME: &'static str = "market.LatePayment";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        let op = self.op;
        let world = World::of(task.system());
        while !world.is_marked(Mark::BasketDeleted(op)) && !world.is_marked(Mark::Lost(op)) {
            pass(SECOND / 4).await;
        }
        task.finish(|basket| basket.mark_paid(op))
    }
}

/// What the carrier does with a request. Each operation ships one parcel of each kind.
#[message]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Parcel {
    Accepted,
    ThrottledOnce,
    Refused,
    Ignored,
}

pub const PARCELS: [Parcel; 4] = [
    Parcel::Accepted,
    Parcel::ThrottledOnce,
    Parcel::Refused,
    Parcel::Ignored,
];

/// The carrier's limits for one operation. Those for all are twice as high.
const OPEN_REQUESTS: usize = 2;
const REQUESTS_PER_PERIOD: usize = 3;
const CARRIER_PERIOD: Duration = Duration::from_secs(3);

/// Asks a fake carrier for a shipping label.
#[message]
pub struct Label {
    pub op: OpId,
    pub parcel: Parcel,
}

pub struct LabelRequest {
    op: OpId,
    time: Duration,
    open: Weak<()>,
}

/// Checks the limits. The request is open until the result is dropped.
fn request_label(world: &World, op: OpId) -> Arc<()> {
    use Feature::{BrokenLink, ClockJump, PacketLoss, Partition, Pause, Restore};
    let open = Arc::new(());
    let time = world.now();
    world.log(format_args!("#{op} requests a label"));
    let faults = |kinds: &[Feature]| {
        world
            .plan
            .faults
            .iter()
            .filter(|fault| !world.is_healthy_since(time) && kinds.contains(&fault.kind))
            .count()
    };
    // Each side of a partition has its own limits. A restore or a clock that is ahead loses recent starts.
    let sides = 1 + faults(&[Partition, Pause, BrokenLink, PacketLoss]);
    let periods = sides + faults(&[Restore, ClockJump]);
    let mut facts = world.facts();
    let is_within = |limit: usize, counts: &dyn Fn(&LabelRequest) -> bool| {
        let counted = facts.label_requests.iter().filter(|other| counts(other));
        counted.clone().count() < 2 * limit
            && counted.filter(|other| other.op == op).count() < limit
    };
    let has_capacity = is_within(sides * OPEN_REQUESTS, &|other| {
        other.open.strong_count() > 0
    });
    let is_recent = |other: &LabelRequest| other.time + CARRIER_PERIOD.mul_f64(0.9) > time;
    let keeps_rate = is_within(periods * REQUESTS_PER_PERIOD, &is_recent);
    facts.label_requests.push(LabelRequest {
        op,
        time,
        open: Arc::downgrade(&open),
    });
    drop(facts);
    if !has_capacity || !keeps_rate {
        world.report(Violation {
            rule: "tasks keep their cluster-wide limits",
            detail: format!("#{op}: has capacity: {has_capacity}, keeps rate: {keeps_rate}"),
        });
    }
    open
}

const fn carrier_limit(factor: usize) -> TaskLimit {
    TaskLimit::new()
        .running(factor * OPEN_REQUESTS)
        .rate(factor * REQUESTS_PER_PERIOD, CARRIER_PERIOD)
}

impl Label {
    pub fn name(&self) -> String {
        format!("{} {:?}", self.op, self.parcel)
    }
}

impl Task for Label {
    type Owner = Wallet;
    const NAME: &'static str = "market.Label";
    const CLUSTER_LIMIT: TaskLimit = carrier_limit(2);
    const KEY_LIMIT: TaskLimit = carrier_limit(1);
    const BACKOFF: Backoff = Backoff::fixed(SECOND);
    const MAX_FAILURES: Option<u32> = Some(2);
    const TIMEOUT: Option<Duration> = Some(Duration::from_secs(2));

    fn limit_key(&self) -> Option<String> {
        Some(self.op.to_string())
    }

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        let _open = request_label(&World::of(task.system()), self.op);
        pass(SECOND).await;
        match self.parcel {
            Parcel::ThrottledOnce if task.failures() == 0 => task.retry_after(SECOND, "429"),
            Parcel::Refused => task.retry("500"),
            Parcel::Ignored => std::future::pending().await,
            _ => task.finish(|wallet| wallet.label_ended(format!("{}: printed", self.name()))),
        }
    }

    fn on_failure(wallet: &super::WalletRef, error: TaskError) -> Option<TaskCall<Self>> {
        Some(
            wallet
                .label_ended(format!("{}: {:?}", error.name(), error.kind()))
                .into(),
        )
    }
}
