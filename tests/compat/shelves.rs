//! Extends the [workload](super::workload) with collections, indexes, durable tasks, views and broadcasts.
//!
//! Do not change the types, the indexed method or what a round does: they describe data that is already
//! on disk.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use akt::Node;
use akt::grain::index::IndexQuery;
use akt::grain::live::{Broadcast, Broadcasts, LiveView, Received};
use akt::grain::{Finished, Task, TaskContext};
use akt::node::NodeBuilder;
use akt::persistence::{DurableLog, DurableMap, OrderedKey};
use akt::prelude::*;
use futures_util::future::join_all;
use tokio::sync::Mutex;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

use super::workload::{DEADLINE, poll_timer, retry, wait_for};

/// Tries to claim the codes of other shelves, and so never has a stored state.
const RIVAL_KEY: u64 = 999;

/// Audits use the keys from here on, and rounds those below [`RIVAL_KEY`].
const FIRST_AUDIT_KEY: u64 = 1000;

/// A round whose number is a multiple of this clears the map.
const CLEAR_EVERY: u64 = 4;

/// How often an audit asks for its approval.
const AUDIT_PERIOD: Duration = Duration::from_millis(500);

/// Above the length of any collection or query result.
const LIMIT: usize = 1000;

const NO_KEYS: [u64; 0] = [];

#[message(name = "compat.Item")]
#[derive(Debug, Clone, PartialEq)]
struct Item {
    shelf: u64,
    round: u64,
}

#[message(name = "compat.Contents")]
#[derive(Debug, PartialEq)]
struct Contents {
    recent: BTreeMap<String, Item>,
    /// The collections store their lengths apart from their entries.
    recent_length: u64,
    history: BTreeMap<u64, Item>,
    history_length: u64,
}

#[message(name = "compat.AuditState")]
#[derive(Debug, Clone, Default, PartialEq)]
struct AuditState {
    is_approved: bool,
    /// Each attempt reports the first one. So there is one entry, unless the checkpoint was lost.
    first_attempts: BTreeSet<u32>,
    /// For each result, whether the last attempt had the idempotency key of the first.
    results: Vec<bool>,
}

#[message(name = "compat.Announcement")]
struct Announcement(u64);

impl Broadcast for Announcement {
    const NAME: &'static str = "announcement";
}

#[grain(key = u64, name = "compat.Shelf", durable)]
#[derive(Default)]
struct Shelf {
    /// Changes in each round.
    #[index(unique)]
    code: Option<String>,
    recent: DurableMap<String, Item>,
    history: DurableLog<Item>,
    audit: AuditState,
}

#[handlers]
impl Shelf {
    /// Returns the item's position in the history.
    #[handler]
    pub async fn stock(&mut self, item: Item) -> u64 {
        self.code = Some(code(item.shelf, item.round));
        if item.round.is_multiple_of(CLEAR_EVERY) {
            self.recent.clear();
        }
        self.recent.insert(label(item.round), item.clone()).await;
        // The second round leaves a gap at the first position.
        self.history.remove(0).await;
        self.history.push(item)
    }

    #[handler]
    pub fn claim(&mut self, code: String) {
        self.code = Some(code);
    }

    #[handler]
    pub async fn contents(&self) -> Contents {
        Contents {
            recent: BTreeMap::from_iter(self.recent.range(.., LIMIT).await),
            recent_length: self.recent.len(),
            history: BTreeMap::from_iter(self.history.range(.., LIMIT).await),
            history_length: self.history.len(),
        }
    }

    #[handler]
    pub fn stocked(&self) -> u64 {
        self.history.next_position()
    }

    #[handler]
    pub fn announce(&self, ctx: &Ctx<Self>) -> bool {
        ctx.broadcast(&Announcement(self.history.next_position()))
            .is_ok()
    }

    #[handler]
    pub fn start_audit(&mut self, ctx: &mut Ctx<Self>) {
        ctx.start_task("audit", Audit::default());
    }

    #[handler]
    pub fn note_attempt(&mut self, first_attempt: u32) {
        self.audit.first_attempts.insert(first_attempt);
    }

    #[handler]
    pub fn approve_audit(&mut self) {
        self.audit.is_approved = true;
    }

    #[handler]
    pub fn end_audit(&mut self, first_attempt: u32, has_same_key: bool) {
        self.audit.first_attempts.insert(first_attempt);
        self.audit.results.push(has_same_key);
    }

    #[handler]
    pub fn audit(&self) -> AuditState {
        self.audit.clone()
    }

    /// Has no `version`, so that the stored index also depends on how akt hashes this body.
    #[index]
    fn rounds(&self) -> u64 {
        self.history.next_position()
    }
}

fn code(shelf: u64, round: u64) -> String {
    format!("{shelf}/{round}")
}

fn label(round: u64) -> String {
    format!("round-{round}")
}

/// Stores a checkpoint, and then runs until its shelf has approved it.
#[message(name = "compat.Audit")]
#[derive(Default)]
struct Audit {
    first_attempt: u32,
    first_key: String,
}

impl Task for Audit {
    type Owner = Shelf;
    const NAME: &'static str = "Audit";
    // An audit cannot end by itself, so a grace period would only delay each stop.
    const GRACE_PERIOD: Duration = Duration::ZERO;

    async fn run(mut self, task: TaskContext<Self>) -> Finished<Self> {
        if self.first_attempt == 0 {
            self.first_attempt = task.attempt();
            self.first_key = task.key().to_owned();
            task.checkpoint(&self).await.expect("the value is small");
        }
        let mut timer = interval(AUDIT_PERIOD);
        timer.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            match task.owner().audit().await {
                Ok(audit) if audit.is_approved => break,
                // Progress can be dropped, so it is repeated until it has arrived.
                Ok(audit) if !audit.first_attempts.contains(&self.first_attempt) => {
                    task.progress(|shelf| shelf.note_attempt(self.first_attempt))
                        .await;
                }
                _ => {}
            }
            timer.tick().await;
        }
        let has_same_key = task.key() == self.first_key;
        task.finish(|shelf| shelf.end_audit(self.first_attempt, has_same_key))
    }
}

pub fn with_shelves(node: NodeBuilder) -> NodeBuilder {
    node.grain::<Shelf>().task::<Audit>()
}

/// Runs and checks the shelves through one node. A failed check panics.
pub struct Shelves<'a> {
    node: &'a Node,
    /// The number of shelves that take part in rounds.
    keys: u64,
    /// These stay open between checks, so that they follow their grains from one node to another.
    views: Mutex<BTreeMap<u64, View>>,
}

/// The number of rounds that a shelf has seen.
struct View {
    updates: LiveView<u64>,
    latest: u64,
}

impl<'a> Shelves<'a> {
    pub fn new(node: &'a Node, keys: u64) -> Self {
        Self {
            node,
            keys,
            views: Mutex::default(),
        }
    }

    /// Runs a round, counted from 1. Repeating one must give the same replies and change nothing.
    pub async fn round(&self, round: u64) {
        let id = &label(round);
        let calls = (0..self.keys).map(|key| async move {
            let shelf = self.node.grain::<Shelf>(key);
            let stock = || shelf.stock(Item { shelf: key, round });
            let position = retry(|| stock().idempotency_key(id)).await;
            assert_eq!(position, round - 1, "shelf {key} in {id}");
        });
        join_all(calls).await;
    }

    /// Checks that each of the first `rounds` rounds has taken effect exactly once. There must be
    /// at least two.
    pub async fn check(&self, rounds: u64) {
        for key in 0..self.keys {
            self.check_collections(key, rounds).await;
            self.check_code(key, rounds).await;
            self.check_view(key, rounds).await;
            self.check_broadcast(key, rounds).await;
        }
        let index = self.node.index(Shelf::by_rounds());
        let all = Vec::from_iter(0..self.keys);
        assert_eq!(find(index.equal(&rounds)).await, all);
        assert_eq!(find(index.equal(&(rounds - 1))).await, NO_KEYS);
    }

    async fn check_collections(&self, key: u64, rounds: u64) {
        let item = |round| Item { shelf: key, round };
        let first_recent = (rounds - rounds % CLEAR_EVERY).max(1);
        let recent = (first_recent..=rounds).map(|round| (label(round), item(round)));
        let history = (2..=rounds).map(|round| (round - 1, item(round)));
        let expected = Contents {
            recent: recent.collect(),
            recent_length: rounds - first_recent + 1,
            history: history.collect(),
            history_length: rounds - 1,
        };
        let shelf = self.node.grain::<Shelf>(key);
        assert_eq!(retry(|| shelf.contents()).await, expected, "shelf {key}");
    }

    async fn check_code(&self, key: u64, rounds: u64) {
        let index = self.node.index(Shelf::by_code());
        let current = code(key, rounds);
        assert_eq!(find(index.equal(&current)).await, [key]);
        assert_eq!(find(index.equal(&code(key, rounds - 1))).await, NO_KEYS);

        let rival = self.node.grain::<Shelf>(RIVAL_KEY);
        let is_taken = retry(|| async {
            match rival.claim(current.clone()).await {
                Err(fault) if fault.taken_index() == Some("code") => Ok(true),
                outcome => outcome.map(|()| false),
            }
        });
        assert!(is_taken.await, "a second shelf has claimed {current}");
    }

    async fn check_view(&self, key: u64, rounds: u64) {
        let mut views = self.views.lock().await;
        let view = views.entry(key).or_insert_with(|| View {
            updates: self.node.grain::<Shelf>(key).stocked().watch(),
            latest: 0,
        });
        while view.latest != rounds {
            let update = timeout(DEADLINE, view.updates.recv()).await;
            let Ok(Some(Ok(latest))) = update else {
                panic!("the view of shelf {key} is at {}: {update:?}", view.latest);
            };
            view.latest = latest;
        }
    }

    async fn check_broadcast(&self, key: u64, rounds: u64) {
        let shelf = self.node.grain::<Shelf>(key);
        let mut broadcasts = retry(|| Broadcasts::<Announcement>::subscribe(&shelf)).await;
        loop {
            assert!(retry(|| shelf.announce()).await);
            let received = timeout(DEADLINE, broadcasts.recv()).await;
            let received = received.expect("a broadcast or a gap arrives");
            // A gap means that the shelf has moved meanwhile.
            if let Received::Value(announced) = received.unwrap().unwrap() {
                assert_eq!(announced.0, rounds, "the broadcast of shelf {key}");
                return;
            }
        }
    }

    /// Starts an audit, and waits until it has stored its checkpoint.
    #[allow(dead_code, reason = "the stores of the tests hold started audits")]
    pub async fn start_audit(&self, number: u32) {
        let shelf = self.audited(number);
        retry(|| shelf.start_audit().idempotency_key("audit")).await;
        let reports = || async { Ok(shelf.audit().await?.first_attempts.len()) };
        wait_for("the number of reported attempts", &1, reports).await;
    }

    /// Approves a running audit, and checks that it ends once, and from its checkpoint.
    pub async fn finish_audit(&self, number: u32) {
        let shelf = self.audited(number);
        let running = retry(|| shelf.audit()).await;
        assert_eq!(running.first_attempts.len(), 1, "audit {number}");
        assert!(running.results.is_empty(), "audit {number} has ended");

        retry(|| shelf.approve_audit()).await;
        let ended = AuditState {
            is_approved: true,
            results: vec![true],
            ..running
        };
        wait_for(&format!("audit {number}"), &ended, || shelf.audit()).await;
    }

    fn audited(&self, number: u32) -> ShelfRef {
        let key = FIRST_AUDIT_KEY + u64::from(number);
        self.node.grain::<Shelf>(key)
    }
}

/// Returns the keys that a query finds, in ascending order.
async fn find<V: OrderedKey>(query: IndexQuery<u64, V>) -> Vec<u64> {
    let deadline = Instant::now() + DEADLINE;
    let mut timer = poll_timer();
    loop {
        match query.page(LIMIT).await {
            Ok(page) => {
                let mut keys: Vec<u64> = page.entries.iter().map(|entry| entry.key).collect();
                keys.sort_unstable();
                return keys;
            }
            Err(error) => assert!(
                error.is_transient() && Instant::now() < deadline,
                "a query failed: {error}"
            ),
        }
        timer.tick().await;
    }
}
