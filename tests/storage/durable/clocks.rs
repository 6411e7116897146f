//! Reminders keep their times on both databases, and a store's clock checks a node's.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::UNIX_EPOCH;

use akt::cron::Cron;
use akt::node::NodeBuilder;
use akt::persistence::PostgresStore;
use akt_tests::support::eventually;

use crate::durable::cluster::identity;
use crate::durable::fakes::with_clock;
use crate::durable::fixtures::*;
use crate::durable::postgres::database;

const NEW_YEAR_2100: u64 = 4_102_444_800;

/// Makes the next tick panic.
struct FailsOnce(AtomicBool);

#[grain(key = u64, name = "Bell", durable)]
#[derive(Default)]
struct Bell {
    rings: u64,
}

#[handlers]
impl Bell {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        if let Some(cron) = ctx.system().extension::<Cron>() {
            ctx.reminder("ring").cron(&cron, |me| me.ring());
        }
    }

    #[handler]
    pub fn set(&self, seconds: u64, ctx: &mut Ctx<Self>) {
        ctx.reminder("ring").every(secs(seconds), |me| me.ring());
    }

    #[handler]
    pub fn ring(&mut self, ctx: &mut Ctx<Self>) {
        if let Some(fails) = ctx.system().extension::<FailsOnce>() {
            assert!(!fails.0.swap(false, Ordering::Relaxed), "planned");
        }
        self.rings += 1;
    }

    #[handler]
    pub fn rings(&self) -> u64 {
        self.rings
    }

    #[handler]
    pub fn seconds(&self, ctx: &Ctx<Self>) -> u64 {
        ctx.now().duration_since(UNIX_EPOCH).unwrap().as_secs()
    }
}

fn at(url: &str, seconds: u64) -> NodeBuilder {
    let now = UNIX_EPOCH + secs(seconds);
    builder(url)
        .system(|system| system.wall_clock_from(now))
        .grain::<Bell>()
}

async fn await_rings(node: &Node, key: u64, count: u64) {
    let bell = node.grain::<Bell>(key);
    eventually("the bell has rung", async || {
        bell.rings().await == Ok(count)
    })
    .await;
}

async fn check_failed_tick(url: &str) {
    let node = at(url, 0).start().await.unwrap();
    node.grain::<Bell>(0).set(1000).await.unwrap();
    node.shutdown().await;

    let failing = at(url, 1400).system(|system| system.extension(FailsOnce(AtomicBool::new(true))));
    let node = failing.start().await.unwrap();
    let fails = node.system().extension::<FailsOnce>().unwrap();
    eventually("the tick has failed", async || {
        !fails.0.load(Ordering::Relaxed)
    })
    .await;
    await_rings(&node, 0, 0).await;
    node.shutdown().await;

    // A series that the retry had shifted would continue after 2,400 seconds.
    for (count, seconds) in (1..).zip([1600, 2100]) {
        let node = at(url, seconds).start().await.unwrap();
        await_rings(&node, 0, count).await;
        node.shutdown().await;
    }
}

async fn check_clock_that_is_ahead(url: &str) {
    let member = |seconds| at(url, seconds).listen("127.0.0.1:0").identity(identity());
    let right = member(2200).start().await.unwrap();
    let ahead = member(5800).seeds([right.cluster().local_node().addr]);
    let ahead = ahead.start().await.unwrap();
    let mut key = 100;
    while ahead.grains().count() == 0 {
        assert!(ahead.grain::<Bell>(key).seconds().await.unwrap() < 3000);
        key += 1;
    }
    assert_eq!(ahead.grain::<Bell>(0).rings().await, Ok(2));
    ahead.shutdown().await;
    right.shutdown().await;
}

/// Bell 0 has a due tick of an older schedule, bell 1 a later one, and bell 2 the cron's last tick.
async fn check_ended_cron(url: &str) {
    let with_cron = |seconds| {
        let cron = Cron::parse_quartz("0 0 0 1 1 ? 2100", "UTC").unwrap();
        at(url, seconds).system(|system| system.extension(cron))
    };
    let node = with_cron(2300).start().await.unwrap();
    node.grain::<Bell>(1).set(2 * NEW_YEAR_2100).await.unwrap();
    await_rings(&node, 2, 0).await;
    node.shutdown().await;

    for seconds in [100, 200] {
        let node = with_cron(NEW_YEAR_2100 + seconds).start().await.unwrap();
        for (key, count) in (0..).zip([2, 0, 1]) {
            await_rings(&node, key, count).await;
        }
        eventually("no reminder is left", async || {
            let kinds = node.grains().stored_kinds().await.unwrap();
            kinds
                .iter()
                .any(|usage| usage.kind == "Bell" && usage.records == 0)
        })
        .await;
        node.shutdown().await;
    }
}

async fn check(url: &str) {
    check_failed_tick(url).await;
    check_clock_that_is_ahead(url).await;
    check_ended_cron(url).await;
}

#[tokio::test]
async fn reminders_keep_their_times_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    check(&format!("sqlite:{}/akt.db", folder.path().display())).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn reminders_keep_their_times_on_postgres() {
    check(&database("reminder_times").await).await;
}

fn machine_seconds() -> u64 {
    UNIX_EPOCH.elapsed().unwrap().as_secs()
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_reports_its_time() {
    let store = PostgresStore::connect(&database("server_time").await)
        .await
        .unwrap();
    let millis = store.server_time().await.unwrap().unwrap();
    assert!((millis / 1000).abs_diff(machine_seconds()) < 60);
}

#[tokio::test(start_paused = true)]
async fn only_node_uses_the_earlier_of_its_clock_and_the_stores() {
    let own = machine_seconds();
    for shown in [own - 3600, own + 3600] {
        let reads = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&reads);
        let store = with_clock(move || {
            counter.fetch_add(1, Ordering::Relaxed);
            shown * 1000
        });

        let node = builder(store).grain::<Bell>().start().await.unwrap();
        let used = node.grain::<Bell>(0).seconds().await.unwrap();
        assert!(used.abs_diff(own.min(shown)) < 600, "{used}");
        pass(60).await;
        assert!(reads.load(Ordering::Relaxed) <= 8);
        node.shutdown().await;
    }
}
