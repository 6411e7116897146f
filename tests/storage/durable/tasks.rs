//! Durable tasks: results, progress, cancellation, limits and failures.

use std::time::Duration;

use akt::grain::{Finished, Task, TaskContext};
use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::data::{StoredEntity, WaitingCall};
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{LogSync, Record, Write};
use akt::testkit::TestKit;
use akt::testkit::sim::Simulation;
use akt_tests::support::{OnDrop, eventually};
use futures_util::TryStreamExt;

use crate::durable::fixtures::*;
use crate::durable::postgres::database;

#[message]
#[derive(Default)]
struct Count {
    next: u64,
    end: u64,
    /// How long each number takes.
    seconds: u64,
    /// How many attempts panic.
    panics: u32,
}

fn count(end: u64, seconds: u64) -> Count {
    Count {
        end,
        seconds,
        ..Count::default()
    }
}

impl Task for Count {
    type Owner = Tally;
    const NAME: &'static str = "Count";
    const LIMIT: usize = 2;
    const GRACE_PERIOD: Duration = Duration::from_secs(40);

    async fn run(mut self, task: TaskContext<Self>) -> Finished<Self> {
        let log = Log::clone(&task.system().extension::<Log>().unwrap_or_default());
        log.add(format!("attempt {} from {}", task.attempt(), self.next));
        log.add(format!("key {}", task.key()));
        let _end = OnDrop(log, "ended");
        assert!(task.attempt() > self.panics, "planned");
        while self.next < self.end {
            pass(self.seconds).await;
            task.progress(|tally| tally.counted(self.next)).await;
            self.next += 1;
            task.checkpoint(&self).await.unwrap();
        }
        task.finish(|tally| tally.done(self.end))
    }
}

#[grain(key = String, name = "Tally", durable)]
#[derive(Default)]
struct Tally {
    numbers: Vec<u64>,
    totals: Vec<u64>,
}

/// The first call of `done` with this total panics.
const PANICS_ONCE: u64 = 7;

#[handlers]
impl Tally {
    #[handler]
    pub fn begin(&mut self, name: String, work: Count, ctx: &mut Ctx<Self>) {
        ctx.start_task(&name, work);
    }

    /// Reports pile up in the mailbox during the delay.
    #[handler]
    pub async fn cancel_after(&mut self, seconds: u64, ctx: &mut Ctx<Self>) {
        pass(seconds).await;
        ctx.cancel_task("t");
    }

    #[handler]
    pub fn remind(&mut self, name: String, ctx: &mut Ctx<Self>) {
        ctx.reminder(&name).once(secs(1), |tally| tally.done(0));
    }

    #[handler]
    pub fn drop_reminder(&mut self, name: String, ctx: &mut Ctx<Self>) {
        ctx.cancel_reminder(&name);
    }

    #[handler]
    pub fn vote(&mut self, agrees: bool) -> Result<(), String> {
        agrees.then_some(()).ok_or_else(|| "no".to_owned())
    }

    #[handler]
    pub fn counted(&mut self, number: u64) {
        self.numbers.push(number);
    }

    #[handler]
    pub fn done(&mut self, total: u64, ctx: &mut Ctx<Self>) {
        self.totals.push(total);
        if total == PANICS_ONCE {
            let log = ctx.system().extension::<Log>().unwrap();
            log.add("done");
            assert!(log.count("done") > 1, "planned");
        }
    }

    #[handler]
    pub fn numbers(&self) -> Vec<u64> {
        self.numbers.clone()
    }

    #[handler]
    pub fn totals(&self) -> Vec<u64> {
        self.totals.clone()
    }
}

fn hosting(node: NodeBuilder, log: &Log) -> NodeBuilder {
    node.system(|system| system.extension(log.clone()))
        .grain::<Tally>()
        .task::<Count>()
}

/// Returns the rest of each entry that starts with `prefix`.
fn logged(log: &Log, prefix: &str) -> Vec<String> {
    let rest = |entry: String| entry.strip_prefix(prefix).map(str::to_owned);
    log.all().into_iter().filter_map(rest).collect()
}

struct Host {
    node: Node,
    tally: TallyRef,
    log: Log,
}

impl Host {
    async fn on(store: impl Into<StoreSource>) -> Self {
        Self::start(builder(store)).await
    }

    async fn start(node: NodeBuilder) -> Self {
        let log = Log::default();
        let node = hosting(node, &log).start().await.unwrap();
        let tally = node.grain::<Tally>("a".to_owned());
        Self { node, tally, log }
    }

    async fn begin(&self, work: Count) {
        self.tally.begin("t".to_owned(), work).await.unwrap();
    }

    async fn totals(&self) -> Vec<u64> {
        self.tally.totals().await.unwrap()
    }

    fn attempts(&self) -> Vec<String> {
        logged(&self.log, "attempt ")
    }

    fn stored(&self) -> StoredEntity {
        self.node.stored::<Tally>().entity(&"a".to_owned()).unwrap()
    }

    async fn calls(&self) -> Vec<WaitingCall> {
        self.stored().calls().try_collect().await.unwrap()
    }
}

async fn check_result(host: Host) {
    host.begin(count(3, 0)).await;
    eventually("the result arrives", async || host.totals().await == [3]).await;
    assert_eq!(host.tally.numbers().await.unwrap(), [0, 1, 2]);
    assert_eq!(host.attempts(), ["1 from 0"]);
    host.node.shutdown().await;
}

#[tokio::test]
async fn result_follows_progress_on_each_store() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}", folder.path().join("tasks.db").display());
    check_result(Host::on(url.as_str()).await).await;
    check_result(Host::on(MemoryStore::new()).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn result_follows_progress_on_postgres() {
    check_result(Host::on(database("tasks").await.as_str()).await).await;
}

#[message]
struct Fetch {
    items: u64,
}

impl Task for Fetch {
    type Owner = Feed;
    const NAME: &'static str = "Fetch";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        task.finish(|feed| feed.fetched(self.items))
    }
}

/// Only the feed with this key notes that its task has started.
const NOTES_START: u64 = 0;

#[grain(key = u64, name = "Feed", durable)]
#[derive(Default)]
struct Feed {
    has_started: bool,
    items: u64,
}

#[handlers]
impl Feed {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        if !self.has_started {
            self.has_started = *ctx.key() == NOTES_START;
            ctx.start_task("fetch", Fetch { items: 3 });
        }
    }

    #[handler]
    pub fn fetched(&mut self, items: u64) {
        self.items = items;
    }

    #[handler]
    pub fn items(&self) -> u64 {
        self.items
    }
}

#[tokio::test(start_paused = true)]
async fn start_hook_starts_a_task() {
    let node = builder(MemoryStore::new()).grain::<Feed>().task::<Fetch>();
    let node = node.start().await.unwrap();
    for key in [NOTES_START, 1] {
        let feed = node.grain::<Feed>(key);
        feed.items().await.unwrap();
        pass(2).await;
        assert_eq!(feed.items().await, Ok(3), "feed {key}");
    }
}

#[test]
fn test_kit_runs_tasks() {
    TestKit::builder()
        .grain::<Tally>()
        .task::<Count>()
        .run(async |kit| {
            let tally = kit.grain::<Tally>("a".to_owned());
            tally.begin("t".to_owned(), count(1, 1)).await.unwrap();
            pass(2).await;
            assert_eq!(tally.totals().await.unwrap(), [1]);
        });
}

#[tokio::test(start_paused = true)]
async fn task_outlasts_its_activation() {
    let host = Host::on(MemoryStore::new()).await;
    host.begin(count(3, 8)).await;
    pass(10).await;
    host.tally.stop();
    pass(60).await;
    assert_eq!(host.tally.numbers().await.unwrap(), [0, 1, 2]);
    assert_eq!(host.totals().await, [3]);
    assert_eq!(host.attempts(), ["1 from 0"]);
    assert!(host.calls().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn cancel_drops_the_future_and_queued_progress() {
    let host = Host::on(MemoryStore::new()).await;
    host.begin(count(9, 2)).await;
    pass(3).await;
    host.tally.cancel_after(2).await.unwrap();
    pass(1).await;
    assert_eq!(host.log.count("ended"), 1);
    pass(60).await;
    assert_eq!(host.tally.numbers().await.unwrap(), [0]);
    assert!(host.totals().await.is_empty());
    assert!(host.calls().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn queued_progress_does_not_count_for_the_next_task() {
    let host = Host::on(MemoryStore::new()).await;
    host.begin(count(1, 2)).await;
    pass(1).await;
    host.tally.cancel_after(2).tell().unwrap();
    host.begin(count(1, 60)).await;
    pass(1).await;
    assert_eq!(host.tally.numbers().await, Ok(Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn same_name_replaces_the_task() {
    let host = Host::on(MemoryStore::new()).await;
    host.begin(count(1, 3)).await;
    pass(1).await;
    host.begin(count(2, 3)).await;
    pass(60).await;
    assert_eq!(host.totals().await, [2]);
    let keys = logged(&host.log, "key ");
    assert_ne!(keys.first(), keys.last());
}

/// Returns the largest number of tasks whose futures existed at once.
fn most_at_once(log: &Log) -> usize {
    let mut running = 0;
    let mut most = 0;
    for entry in log.all() {
        running += usize::from(entry.starts_with("attempt "));
        running -= usize::from(entry == "ended");
        most = most.max(running);
    }
    most
}

#[tokio::test(start_paused = true)]
async fn replacement_begins_after_the_old_future_is_dropped() {
    #[derive(Debug, Clone, Copy)]
    enum Way {
        Start,
        CancelAndStart,
        Transaction,
    }

    for way in [Way::Start, Way::CancelAndStart, Way::Transaction] {
        for latency in [0, 10, 200].map(Duration::from_millis) {
            let store = MemoryStore::new();
            let host = Host::on(store.clone()).await;
            let voter = host.node.grain::<Tally>("b".to_owned());
            store.inject(Fault::Slow(latency));
            let mut ticks = tokio::time::interval(Duration::from_millis(50));
            for _ in 0..20 {
                ticks.tick().await;
                let begin = host.tally.begin("t".to_owned(), count(1, 3));
                match way {
                    Way::Start => begin.await.unwrap(),
                    Way::CancelAndStart => {
                        tokio::try_join!(biased; host.tally.cancel_after(0), begin).unwrap();
                    }
                    Way::Transaction => {
                        let calls = (begin, voter.vote(true));
                        host.node.transaction(calls).await.unwrap();
                    }
                }
            }
            pass(6).await;
            assert_eq!(most_at_once(&host.log), 1, "{way:?}, {latency:?}");
            assert_eq!(host.totals().await, [1], "{way:?}, {latency:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn task_does_not_wait_for_another_name_or_grain() {
    for (key, name) in [("a", "s"), ("a", "u"), ("b", "t")] {
        let host = Host::on(MemoryStore::new()).await;
        host.begin(count(1, 3)).await;
        let other = host.node.grain::<Tally>(key.to_owned());
        other.begin(name.to_owned(), count(1, 3)).await.unwrap();
        pass(1).await;
        assert_eq!(most_at_once(&host.log), 2, "{key}, {name}");
    }
}

#[tokio::test(start_paused = true)]
async fn aborted_transaction_neither_starts_nor_replaces_a_task() {
    let host = Host::on(MemoryStore::new()).await;
    let voter = host.node.grain::<Tally>("b".to_owned());
    for end in 1..=3 {
        let begin = host.tally.begin("t".to_owned(), count(end, 5));
        let outcome = host.node.transaction((begin, voter.vote(end == 2))).await;
        assert_eq!(outcome.is_ok(), end == 2);
        pass(1).await;
    }
    pass(60).await;
    assert_eq!(host.totals().await, [2]);
    assert_eq!(host.attempts(), ["1 from 0"]);
}

#[tokio::test(start_paused = true)]
async fn limit_makes_tasks_wait() {
    let host = Host::on(MemoryStore::new()).await;
    for name in 0..5 {
        host.tally
            .begin(name.to_string(), count(1, 8))
            .await
            .unwrap();
    }
    pass(1).await;
    for started in [2, 4, 5] {
        assert_eq!(host.attempts().len(), started);
        pass(8).await;
    }
    assert_eq!(host.totals().await, [1; 5]);
}

#[tokio::test(start_paused = true)]
async fn replaced_tasks_leave_the_queue() {
    let store = MemoryStore::new();
    let host = Host::on(store.clone()).await;
    for name in 0..Count::LIMIT {
        host.tally
            .begin(name.to_string(), count(1, 8))
            .await
            .unwrap();
    }
    pass(1).await;
    for _ in 0..200 {
        host.begin(count(1, 1)).await;
    }
    // A read for each replaced task would delay the last one by 10 seconds.
    store.inject(Fault::Slow(Duration::from_millis(100)));
    pass(11).await;
    assert_eq!(host.attempts().len(), Count::LIMIT + 1);
}

#[tokio::test(start_paused = true)]
async fn outage_around_the_claim_skips_no_attempt() {
    const OPERATION: Duration = Duration::from_millis(100);
    for completed in 0..4 {
        let store = MemoryStore::new();
        let host = Host::on(store.clone()).await;
        store.inject(Fault::Slow(OPERATION));
        host.begin(count(1, 2)).await;
        let delay = OPERATION * completed + OPERATION / 2;
        let _ = tokio::time::timeout(delay, std::future::pending::<()>()).await;
        store.inject(Fault::Down);
        pass(1).await;
        store.heal();
        pass(60).await;
        assert_eq!(host.attempts(), ["1 from 0"]);
    }
}

#[tokio::test(start_paused = true)]
async fn canceled_reminder_does_not_fire_from_the_mailbox() {
    let host = Host::on(MemoryStore::new()).await;
    host.tally.remind("r".to_owned()).await.unwrap();
    // The wakeup arrives during the first delay, and the reminder is read during the second.
    host.tally.cancel_after(3).tell().unwrap();
    pass(2).await;
    host.tally.cancel_after(2).tell().unwrap();
    host.tally.drop_reminder("r".to_owned()).tell().unwrap();
    pass(2).await;
    assert_eq!(host.tally.totals().await, Ok(Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn reminder_names_are_reserved_only_in_kinds_with_tasks() {
    let name = || "akt.task/t".to_owned();
    let host = Host::on(MemoryStore::new()).await;
    host.begin(count(1, 20)).await;
    pass(1).await;
    assert_eq!(kind(host.tally.remind(name()).await), Rejected);
    pass(1).await;
    host.tally.drop_reminder(name()).await.unwrap();
    pass(60).await;
    assert_eq!(host.totals().await, [1]);

    let without_tasks = builder(MemoryStore::new()).grain::<Tally>();
    let node = without_tasks.start().await.unwrap();
    let tally = node.grain::<Tally>("a".to_owned());
    tally.remind(name()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn panic_is_listed_and_retried_with_the_same_key() {
    let host = Host::on(MemoryStore::new()).await;
    host.begin(Count {
        panics: 2,
        ..count(1, 1)
    })
    .await;
    pass(80).await;
    let call = host.calls().await.remove(0);
    assert_eq!(call.task.unwrap(), "task Count, waiting for attempt 3");
    assert_eq!(call.failures, 2);
    assert_eq!(call.error, None);
    pass(20).await;
    assert_eq!(host.totals().await, [1]);
    let keys = logged(&host.log, "key ");
    assert_eq!(keys.first(), keys.get(2));
}

#[tokio::test(start_paused = true)]
async fn stored_result_is_retried_unless_canceled() {
    for cancels in [false, true] {
        let host = Host::on(MemoryStore::new()).await;
        host.begin(count(PANICS_ONCE, 0)).await;
        pass(10).await;
        if cancels {
            host.tally.cancel_after(0).await.unwrap();
        }
        pass(60).await;
        assert_eq!(host.totals().await.len(), usize::from(!cancels));
        assert_eq!(host.attempts(), ["1 from 0"]);
    }
}

#[tokio::test(start_paused = true)]
async fn store_faults_repeat_neither_work_nor_result() {
    for fault in [Fault::Down, Fault::LostAck] {
        let store = MemoryStore::new();
        let host = Host::on(store.clone()).await;
        host.begin(count(1, 2)).await;
        pass(1).await;
        store.inject(fault);
        pass(12).await;
        store.heal();
        pass(60).await;
        assert_eq!(host.totals().await, [1]);
        assert_eq!(host.attempts(), ["1 from 0"]);
    }
}

#[tokio::test(start_paused = true)]
async fn restore_that_takes_back_a_claim_restarts_the_task() {
    let store = MemoryStore::new();
    let host = Host::on(store.clone()).await;
    host.begin(Count {
        panics: 1,
        ..count(1, 20)
    })
    .await;
    pass(1).await;
    let backup = store.backup();
    pass(36).await;
    store.restore(&backup);
    pass(120).await;
    assert_eq!(host.totals().await, [1]);
}

#[tokio::test(start_paused = true)]
async fn purge_and_erasure_end_the_task() {
    for erases in [false, true] {
        let encryption = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
        let host = Host::start(builder(MemoryStore::new()).encryption(encryption)).await;
        host.begin(count(1, 50)).await;
        pass(1).await;
        if erases {
            host.node.erase::<Tally>("a".to_owned()).await.unwrap();
        } else {
            let _repaired = host.stored().purge().await.unwrap();
        }
        pass(6).await;
        assert_eq!(host.log.count("ended"), 1);
        pass(60).await;
        assert!(host.totals().await.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn invalid_start_fails_the_handler() {
    let host = Host::on(MemoryStore::new()).await;
    assert_eq!(
        kind(host.tally.begin(String::new(), count(1, 1)).await),
        Rejected
    );

    let unregistered = builder(MemoryStore::new()).grain::<Tally>();
    let node = unregistered.start().await.unwrap();
    let tally = node.grain::<Tally>("a".to_owned());
    assert_eq!(kind(tally.begin("t".to_owned(), count(1, 1)).await), Config);
}

#[tokio::test(start_paused = true)]
async fn shutdown_waits_only_for_the_grace_period() {
    let store = MemoryStore::new();
    let host = Host::on(store.clone()).await;
    host.begin(count(1, 35)).await;
    host.tally
        .begin("long".to_owned(), count(2, 30))
        .await
        .unwrap();
    pass(1).await;
    host.node.shutdown().await;
    assert_eq!(host.log.count("ended"), 2);

    let host = Host::on(store).await;
    pass(120).await;
    assert_eq!(host.totals().await, [1, 2]);
    assert_eq!(host.attempts(), ["2 from 1"]);
}

/// Declares another release of `Count`.
macro_rules! release {
    ($name:ident, $owner:ident, { $($fields:tt)* }) => {
        #[message]
        struct $name { $($fields)* }

        impl Task for $name {
            type Owner = $owner;
            const NAME: &'static str = "Count";

            async fn run(self, _: TaskContext<Self>) -> Finished<Self> {
                std::future::pending().await
            }
        }
    };
}

release!(Extended, Tally, { next: u64, step: u64 });
release!(Careless, Tally, { position: Option<u64> });
release!(Careful, Tally, { #[rename_from = "next"] position: u64 });
release!(TextCount, TextTally, { next: u64 });

/// A release of `Tally` that takes another result.
#[grain(key = String, name = "Tally", durable)]
#[derive(Default)]
struct TextTally {
    last: Option<String>,
}

#[handlers]
impl TextTally {
    #[handler]
    pub fn done(&mut self, total: String) {
        self.last = Some(total);
    }
}

/// Returns the store of a node that was stopped after it had begun `work`.
async fn stopped_during(work: Count) -> MemoryStore {
    let store = MemoryStore::new();
    let host = Host::on(store.clone()).await;
    host.begin(work).await;
    pass(10).await;
    host.node.shutdown().await;
    store
}

async fn assert_refused(node: NodeBuilder, reason: &str) {
    let error = node.start().await.map(drop).unwrap_err().to_string();
    assert!(error.contains("task `t`"), "{error}");
    assert!(error.contains(reason), "{error}");
}

#[tokio::test(start_paused = true)]
async fn schema_check_covers_inputs_and_checkpoints() {
    // The slower task reaches no checkpoint.
    for seconds in [8, 1000] {
        let store = stopped_during(count(100, seconds)).await;
        let release = || builder(store.backup()).grain::<Tally>();
        assert_refused(release(), "`Count` is not registered").await;
        assert_refused(release().task::<Extended>(), "`step` is missing").await;
        assert_refused(release().task::<Careless>(), "rename_from").await;
        release()
            .task::<Extended>()
            .check_schema()
            .await
            .unwrap_err();
        release().task::<Count>().check_schema().await.unwrap();
        release().task::<Careful>().start().await.unwrap();
        release().accept_schema("Tally").start().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn schema_check_covers_stored_results() {
    let store = stopped_during(count(PANICS_ONCE, 0)).await;
    let changed = builder(store.clone())
        .grain::<TextTally>()
        .task::<TextCount>();
    assert_refused(changed, "arguments of `done`").await;
    // The result has replaced the task's value.
    let extended = builder(store).grain::<Tally>().task::<Extended>();
    extended.start().await.unwrap();
}

/// A release of `Count` that has another name, and knows only one of its fields.
#[message]
struct Skip {
    next: u64,
}

impl Task for Skip {
    type Owner = Tally;
    const NAME: &'static str = "Skip";
    const ALIASES: &'static [&'static str] = &["Count"];

    async fn run(mut self, task: TaskContext<Self>) -> Finished<Self> {
        for _ in 0..2 {
            self.next += 1;
            task.checkpoint(&self).await.unwrap();
        }
        std::future::pending().await
    }
}

#[tokio::test(start_paused = true)]
async fn checkpoint_of_another_release_keeps_the_name_and_unknown_fields() {
    let store = stopped_during(count(3, 100)).await;
    let other = builder(store.clone()).grain::<Tally>().task::<Skip>();
    let other = other.start().await.unwrap();
    pass(120).await;
    other.shutdown().await;

    let host = Host::on(store).await;
    pass(240).await;
    assert_eq!(host.attempts(), ["3 from 2"]);
    assert_eq!(host.totals().await, [3]);
}

#[tokio::test(start_paused = true)]
async fn alias_cannot_name_another_task_type() {
    let node = || builder(MemoryStore::new()).grain::<Tally>();
    for node in [
        node().task::<Count>().task::<Skip>(),
        node().task::<Skip>().task::<Count>(),
    ] {
        let error = node.start().await.map(drop).unwrap_err().to_string();
        assert!(error.contains("the same `NAME` or alias"), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn task_of_an_unknown_type_is_listed_as_failing() {
    let store = stopped_during(count(3, 100)).await;
    let other = builder(store).grain::<Tally>().accept_schema("Tally");
    let other = other.start().await.unwrap();
    let stored = other.stored::<Tally>().entity(&"a".to_owned()).unwrap();
    let call = stored.calls().try_next().await.unwrap().unwrap();
    assert!(call.is_failing());
    assert!(call.error.unwrap().contains("`Count` is not registered"));
}

fn position(bytes: &[u8], text: &str) -> usize {
    let mut parts = bytes.windows(text.len());
    parts.position(|part| part == text.as_bytes()).unwrap()
}

/// Version 0.1.3 stored format 1, and version 0.1.4 format 2.
#[tokio::test(start_paused = true)]
async fn tasks_of_all_formats_finish() {
    for format in 1..=3 {
        finish_golden_task(&format!("compat/durable-task-{format}.bin")).await;
    }
}

async fn finish_golden_task(file: &str) {
    const NAME: &str = "akt.task/t";
    let mut name = std::fs::read(file).unwrap();
    let data = name.split_off(position(&name, NAME) + NAME.len());
    let store = MemoryStore::new();
    let owner = entity("Tally", "a");
    let row = store
        .activate(vec![owner.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(owner.clone(), row.epoch, row.sequence);
    write.put.push(Record {
        entity: owner,
        name: name.into(),
        data: data.into(),
        due: Some(1),
    });
    store.commit(vec![write]).await.unwrap();

    let host = Host::on(store).await;
    pass(20).await;
    assert_eq!(host.totals().await, [3], "{file}");
    assert_eq!(host.attempts(), ["2 from 0"], "{file}");
}

/// With `AKT_GOLDEN=write`, it writes the file first.
#[tokio::test(start_paused = true)]
async fn task_record_has_format_3() {
    const GOLDEN: &str = "compat/durable-task-3.bin";
    let store = MemoryStore::new();
    let host = Host::on(store.clone()).await;
    host.begin(Count {
        panics: 1,
        ..count(3, 2)
    })
    .await;
    pass(1).await;
    let owner = entity("Tally", "a");
    let record = store.due(&owner, 1 << 56, 1).await.unwrap().remove(0);
    let mut bytes = [record.name, record.data].concat();
    // The key is random.
    let key = logged(&host.log, "key ").remove(0);
    let at = position(&bytes, &key);
    bytes.get_mut(at..at + key.len()).unwrap().fill(b'0');
    // The last bytes of the field before `place` depend on the time.
    let end = position(&bytes, "place") - 2;
    bytes.get_mut(end - 6..end).unwrap().fill(0);
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") {
        std::fs::write(GOLDEN, &bytes).unwrap();
    }
    assert_eq!(bytes, std::fs::read(GOLDEN).unwrap());
}

fn owner_seen_by(sim: &Simulation, node: usize) -> usize {
    let node = sim.node(node).unwrap();
    let placed = node.grains().explain::<Tally>(&"a".to_owned());
    sim.index(placed.unwrap().owner.unwrap().addr)
}

/// Three simulated nodes.
struct Hosts {
    sim: Simulation,
    log: Log,
    /// The owner of the grain while all nodes are up.
    owner: usize,
    other: usize,
}

impl Hosts {
    fn start() -> Self {
        let log = Log::default();
        let shared = log.clone();
        let mut sim = Simulation::new(1, 3, move |_, node| hosting(node, &shared));
        sim.start_all();
        sim.run_for(secs(2));
        let owner = owner_seen_by(&sim, 0);
        Self {
            sim,
            log,
            owner,
            other: (owner + 1) % 3,
        }
    }

    fn begin(&mut self, name: &'static str, work: Count) {
        self.sim.run_on(self.other, move |node| async move {
            let tally = node.grain::<Tally>("a".to_owned());
            tally.begin(name.to_owned(), work).await.unwrap();
        });
        self.sim.run_for(secs(1));
    }

    /// Restarts `other` until it owns the grain, since each run of a node gets different keys.
    fn swap_owner(&mut self) {
        for _ in 0..20 {
            self.sim.shutdown(self.other);
            self.sim.start_all();
            self.sim.run_for(secs(1));
            if owner_seen_by(&self.sim, self.other) == self.other {
                std::mem::swap(&mut self.owner, &mut self.other);
                return;
            }
        }
        panic!("the grain did not move");
    }

    /// Returns the results, once this many attempts have ended.
    fn totals_after(&mut self, attempts: usize) -> Vec<u64> {
        self.sim
            .run_until("the attempts end", |_| self.log.count("ended") >= attempts);
        self.sim.run_for(secs(6));
        self.sim.run_on(self.other, |node| async move {
            let tally = node.grain::<Tally>("a".to_owned());
            tally.totals().await.unwrap()
        })
    }
}

#[test]
fn crash_restarts_the_task_from_its_checkpoint() {
    let mut hosts = Hosts::start();
    hosts.begin("t", count(2, 2));
    hosts.sim.run_for(secs(2));
    hosts.sim.crash(hosts.owner);
    assert_eq!(hosts.totals_after(2), [2]);
    assert_eq!(logged(&hosts.log, "attempt "), ["1 from 0", "2 from 1"]);
}

#[test]
fn attempt_of_a_paused_node_is_ignored() {
    let mut hosts = Hosts::start();
    hosts.begin("t", count(1, 4));
    hosts.sim.pause(hosts.owner);
    hosts
        .sim
        .run_until("it restarts", |_| hosts.log.count("attempt 2 from 0") > 0);
    hosts.sim.resume(hosts.owner);
    assert_eq!(hosts.totals_after(2), [1]);
}

#[test]
fn task_of_an_unreachable_withdrawn_node_restarts() {
    let mut hosts = Hosts::start();
    // The younger node withdraws, and the grain returns to its previous owner.
    hosts.swap_owner();
    hosts.begin("t", count(1, 15));
    hosts.sim.cut(hosts.owner, hosts.other);
    hosts.sim.cut(hosts.other, hosts.owner);
    assert_eq!(hosts.totals_after(2), [1]);
}

#[test]
fn cancel_ends_a_task_whose_node_has_lost_the_store() {
    let mut hosts = Hosts::start();
    hosts.begin("t", count(1000, 1));
    hosts.sim.cut_store(hosts.owner);
    hosts.sim.run_on(hosts.other, |node| async move {
        let tally = node.grain::<Tally>("a".to_owned());
        // This succeeds once the grain has moved.
        while tally.cancel_after(0).await.is_err() {
            pass(1).await;
        }
    });
    assert!(hosts.totals_after(1).is_empty());
}

#[test]
fn task_stays_when_its_grain_moves_to_a_new_node() {
    let mut hosts = Hosts::start();
    hosts.begin("t", count(2, 20));
    hosts.swap_owner();
    assert_eq!(hosts.log.count("ended"), 0);
    assert_eq!(hosts.totals_after(1), [2]);
    assert_eq!(hosts.sim.node(hosts.owner).unwrap().grains().count(), 1);
    assert_eq!(logged(&hosts.log, "attempt "), ["1 from 0"]);
}

#[test]
fn stopping_node_finishes_its_tasks_and_passes_on_new_ones() {
    for only_leaves in [false, true] {
        let mut hosts = Hosts::start();
        hosts.begin("old", count(1, 5));
        let stop = hosts.sim.spawn(hosts.owner, move |node| async move {
            if only_leaves {
                node.cluster().leave().await;
            } else {
                node.shutdown().await;
            }
        });
        hosts.sim.run_for(secs(1));
        hosts.begin("new", count(2, 6));
        assert_eq!(hosts.log.count("attempt 1 from 0"), 2);
        hosts.sim.join(stop);
        assert_eq!(hosts.log.count("ended"), 1);
        assert_eq!(hosts.totals_after(2), [1, 2]);
        assert_eq!(logged(&hosts.log, "attempt ").len(), 2);
    }
}
