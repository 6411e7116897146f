//! What exists outside the cluster: the true time, the users' knowledge and a fake payment provider.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, SystemTime};

use akt::prelude::*;

use crate::app::{Entry, LabelRequest, Leg, Page};
use crate::catalog_model::Verdict;
use crate::coverage::Rare;
use crate::plan::{Feature, OpId, Plan};

pub const SECOND: Duration = Duration::from_secs(1);

/// How long after its end a fault may still delay calls or end activations. See `docs/failures.md`.
const RECOVERY: Duration = Duration::from_secs(25);

pub struct World {
    pub plan: Plan,
    /// How long anything may take while nothing is wrong.
    pub patience: Duration,
    clock: Box<dyn Fn() -> SystemTime + Send + Sync>,
    start: SystemTime,
    facts: Mutex<Facts>,
}

/// What an operation's caller was told, and so what the ledgers must hold.
#[derive(Debug, Clone, PartialEq)]
pub enum Outcome {
    /// Exactly these entries.
    Posted(Vec<Leg>),
    /// No entry, and no other effect.
    Declined,
    /// Entries that change no balance.
    Undone,
    /// Entries that add up to zero.
    Unknown,
    /// A saga waits for an operator, and may hold money.
    Suspended,
}

impl Outcome {
    pub const NOTHING: Self = Self::Posted(Vec::new());
}

#[derive(Debug, Clone)]
pub struct Violation {
    pub rule: &'static str,
    pub detail: String,
}

/// Something that happened, which a check may depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    Began(OpId),
    Ended(OpId),
    /// A restore may have taken back what the operation was told.
    Lost(OpId),
    Panicked(OpId),
    /// A timer, pipe, tell or task of the operation's handler ran.
    Effect(OpId),
    /// The operation's task reported progress.
    Progress(OpId),
    /// The operation has deleted its own basket.
    BasketDeleted(OpId),
    SignalSent(OpId),
    /// A dependency has been down for the operation.
    Outage(OpId),
    /// A panic or a repair ended the shop's activation.
    ShopReset(u64),
    ShopStopped(u64),
    /// An erasure of the basket began.
    Erasing(u64),
    SensorTick(OpId),
    /// A rebuild of the sales projection began.
    Rebuilding,
}

#[derive(Default)]
pub struct Facts {
    pub outcomes: BTreeMap<OpId, Outcome>,
    pub violations: Vec<Violation>,
    pub history: Vec<String>,
    pub used: BTreeSet<Feature>,
    pub reached: BTreeSet<Rare>,
    /// The idempotency key of each request to the payment provider.
    pub charges: BTreeMap<OpId, Vec<String>>,
    /// The operation that may freeze and thaw each shop.
    pub freezers: BTreeMap<u64, OpId>,
    /// When the last completed erasure of each basket began.
    pub erased: BTreeMap<u64, Duration>,
    /// The members that were purged or erased, with no call to them in flight.
    pub deleted: BTreeSet<OpId>,
    /// The entries that the bank has acknowledged, and whether it has reviewed each.
    pub bank_replies: BTreeMap<OpId, bool>,
    /// What users were told about their changes to the catalog.
    pub verdicts: Vec<Verdict>,
    pub fenced_reads: u32,
    /// The operations whose receipts were acknowledged, by wallet.
    pub receipts: BTreeMap<u64, Vec<OpId>>,
    /// The pages that tasks have begun.
    pub printed: Vec<Page>,
    /// The pages after which a checkpoint was acknowledged.
    pub checkpoints: Vec<Page>,
    pub label_requests: Vec<LabelRequest>,
    /// The entries that users saw in views and broadcasts.
    pub shown: BTreeSet<Entry>,
    /// Until then, the projections hang at the events of the bad neighbor.
    pub neighbor_until: Duration,
    marks: BTreeMap<Mark, Vec<Duration>>,
    healthy_from: Duration,
}

impl World {
    pub fn new(
        plan: Plan,
        patience: Duration,
        clock: impl Fn() -> SystemTime + Send + Sync + 'static,
    ) -> Arc<Self> {
        Arc::new(Self {
            plan,
            patience,
            start: clock(),
            clock: Box::new(clock),
            facts: Mutex::default(),
        })
    }

    pub fn of(system: &ActorSystem) -> Arc<Self> {
        Arc::clone(&system.extension::<crate::app::Process>().unwrap().world)
    }

    pub fn facts(&self) -> MutexGuard<'_, Facts> {
        self.facts.lock().unwrap()
    }

    pub fn now(&self) -> Duration {
        self.since_start((self.clock)())
    }

    pub fn since_start(&self, time: SystemTime) -> Duration {
        time.duration_since(self.start).unwrap_or_default()
    }

    pub fn has(&self, feature: Feature) -> bool {
        self.plan.features.contains(&feature)
    }

    /// Like [`has`](Self::has), but also counts the feature as covered.
    pub fn uses(&self, feature: Feature) -> bool {
        self.facts().used.extend(self.plan.features.get(&feature));
        self.has(feature)
    }

    pub fn reach(&self, rare: Rare) {
        self.facts().reached.insert(rare);
    }

    pub fn log(&self, text: impl Display) {
        let line = format!("{:8.3} {text}", self.now().as_secs_f64());
        self.facts().history.push(line);
    }

    pub fn report(&self, violation: Violation) {
        self.log(format_args!(
            "VIOLATED: {}: {}",
            violation.rule, violation.detail
        ));
        self.facts().violations.push(violation);
    }

    /// Returns the time at which the mark was first made.
    pub fn mark(&self, mark: Mark) -> Duration {
        let now = self.now();
        let mut facts = self.facts();
        let times = facts.marks.entry(mark).or_default();
        times.push(now);
        times[0]
    }

    pub fn is_marked(&self, mark: Mark) -> bool {
        self.is_marked_since(mark, Duration::ZERO)
    }

    pub fn is_marked_since(&self, mark: Mark, since: Duration) -> bool {
        let facts = self.facts();
        facts.marks.get(&mark).and_then(|times| times.last()) >= Some(&since)
    }

    pub fn begin_fault(&self) {
        self.facts().healthy_from = Duration::MAX;
    }

    pub fn end_fault(&self) {
        self.facts().healthy_from = self.now() + RECOVERY;
    }

    pub fn is_healthy_since(&self, time: Duration) -> bool {
        self.facts().healthy_from <= time
    }

    /// Returns `true` if something that began at `since` and takes `length` should have ended.
    pub fn is_overdue(&self, since: Duration, length: Duration) -> bool {
        let since = since.max(self.facts().healthy_from);
        self.now().saturating_sub(since) > length + self.patience
    }

    /// Notes that the store has lost its commits since `backup`.
    pub fn lose_since(&self, backup: Duration) {
        for id in self.plan.operations.iter().map(|operation| operation.id) {
            let is_running = self.is_marked(Mark::Began(id)) && !self.is_marked(Mark::Ended(id));
            if is_running || self.is_marked_since(Mark::Ended(id), backup) {
                self.mark(Mark::Lost(id));
            }
        }
    }

    /// Returns the bank's replies, except those that a restore may have taken back.
    pub fn bank_replies(&self) -> BTreeMap<OpId, bool> {
        let mut replies = self.facts().bank_replies.clone();
        replies.retain(|op, _| !self.is_marked(Mark::Lost(*op)));
        replies
    }

    /// Panics the first time for a third of the operations.
    pub fn maybe_panic(&self, op: OpId) {
        if op.is_multiple_of(3) && !self.is_marked(Mark::Panicked(op)) && self.uses(Feature::Panics)
        {
            self.mark(Mark::Panicked(op));
            self.log(format_args!("#{op} panics"));
            panic!("planned");
        }
    }
}

/// Lets time pass on the node's clock, which is virtual in a simulation.
pub async fn pass(duration: Duration) {
    let _ = tokio::time::timeout(duration, std::future::pending::<()>()).await;
}
