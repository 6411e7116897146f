//! A deleted grain stays deleted, its senders are told, and its row goes too.

use akt::grain::GrainKind;
use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{EntityId, ListedEntity, Write, WriteOutcome};
use akt::testkit::sim::Simulation;
use akt_tests::support::{Warnings, eventually};
use futures_util::TryStreamExt;

use crate::durable::fixtures::*;

#[grain(key = u64, name = "Member", durable, idle = "1s")]
#[derive(Default)]
struct Member(u64);

#[handlers]
impl Member {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        ctx.reminder("fee").every(secs(10), |me| me.add(1));
    }

    #[handler]
    pub fn add(&mut self, coins: u64) -> Result<u64, String> {
        self.0 += coins;
        Ok(self.0)
    }
}

#[grain(key = u64, name = "Payer", durable(idempotency_max_age = "240h"))]
#[derive(Default)]
struct Payer(i64);

#[handlers]
impl Payer {
    #[handler]
    pub fn pay(&mut self, to: u64, ctx: &mut Ctx<Self>) {
        self.0 -= 30;
        let to = ctx.grain::<Member>(to);
        ctx.send_durable_or(to.add(30), |me| me.add(30));
    }

    #[handler]
    pub fn add(&mut self, coins: i64) -> i64 {
        self.0 += coins;
        self.0
    }
}

fn encrypted(store: impl Into<StoreSource>) -> NodeBuilder {
    builder(store).encryption(Encryption::new(
        MasterKey::new([1; 32]),
        MemoryKeyStore::new(),
    ))
}

async fn rows(store: &dyn Store, kind: &str) -> Vec<ListedEntity> {
    store.list(kind, &[], 1000).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn deletion_runs_no_start_hook_even_if_a_reminder_is_due() {
    let store = MemoryStore::new();
    let node = encrypted(store.clone())
        .grain::<Member>()
        .start()
        .await
        .unwrap();
    store.inject(Fault::Slow(secs(1) / 100));
    let delete = async |key: u32| {
        node.grain::<Member>(key.into()).add(1).await.unwrap();
        let delay = secs(10) - key * secs(1) / 200;
        let _ = tokio::time::timeout(delay, std::future::pending::<()>()).await;
        if key.is_multiple_of(2) {
            node.erase::<Member>(key.into()).await.unwrap();
        } else {
            node.stored::<Member>()
                .entity(&key.into())
                .unwrap()
                .purge()
                .await
                .unwrap();
        }
    };
    join_all((0..40).map(delete)).await;
    pass(30).await;
    let left: Vec<_> = node
        .stored::<Member>()
        .keys("")
        .try_collect()
        .await
        .unwrap();
    assert_eq!(left, [0; 0]);
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Deletion {
    Purge,
    PurgeAfterRelease,
    Erase,
    Reset,
}

impl Deletion {
    async fn apply(self, node: &Node, key: u64) {
        let entity = node.stored::<Member>().entity(&key).unwrap();
        if self == Self::PurgeAfterRelease {
            node.grains()
                .keep_alive::<Member>(&key, false)
                .await
                .unwrap();
        }
        match self {
            Self::Purge | Self::PurgeAfterRelease => drop(entity.purge().await.unwrap()),
            Self::Erase => node.erase::<Member>(key).await.unwrap(),
            Self::Reset => drop(entity.reset().await.unwrap()),
        }
    }
}

/// Starts three nodes, of which the first does not host the members.
fn cluster_with_kept_members(keys: u64) -> Simulation {
    let key_store = MemoryKeyStore::new();
    let mut sim = Simulation::new(1, 3, move |index, node| {
        let encryption = Encryption::new(MasterKey::new([1; 32]), key_store.clone());
        let node = node.data_dir("data").encryption(encryption);
        match index {
            0 => node,
            _ => node.grain_kind(GrainKind::<Member>::default().allow_keep_alive()),
        }
    });
    sim.start_all();
    sim.run_on(1, move |node| async move {
        for key in 0..keys {
            node.grain::<Member>(key).add(1).await.unwrap();
            node.grains()
                .keep_alive::<Member>(&key, true)
                .await
                .unwrap();
        }
    });
    sim.run_for(secs(3));
    sim
}

#[test]
fn purge_and_erasure_end_keep_alive_through_any_node() {
    use Deletion::{Erase, Purge, PurgeAfterRelease, Reset};

    let mut sim = cluster_with_kept_members(12);
    let mut kept = Vec::new();
    let mut key = 0;
    for deletion in [Purge, PurgeAfterRelease, Erase, Reset] {
        for through in 0..3 {
            sim.run_on(through, move |node| async move {
                deletion.apply(&node, key).await
            });
            kept.extend((deletion == Reset).then_some(key));
            key += 1;
        }
    }
    let check = |sim: &mut Simulation| {
        sim.run_for(secs(15));
        let stored: Vec<_> = sim.run_on(1, |node| async move {
            node.stored::<Member>()
                .keys("")
                .try_collect()
                .await
                .unwrap()
        });
        assert_eq!(stored, kept);
        let active = [1, 2].map(|host| sim.node(host).unwrap().grains().count());
        assert_eq!(active.iter().sum::<usize>(), kept.len());
    };
    check(&mut sim);
    (0..3).for_each(|node| sim.crash(node));
    sim.start_all();
    check(&mut sim);
}

#[test]
fn purge_of_a_kept_grain_needs_no_quorum() {
    let mut sim = cluster_with_kept_members(1);
    sim.partition(&[1]);
    sim.run_on(1, |node| async move {
        let kept = node.stored::<Member>().entity(&0).unwrap();
        kept.purge().await.unwrap();
        assert!(!kept.exists().await.unwrap());
    });
}

#[tokio::test(start_paused = true)]
async fn expiry_ends_keep_alive() {
    let kind = GrainKind::<Payer>::default().allow_keep_alive();
    let builder = builder(MemoryStore::new()).grain_kind(kind.expire_after(secs(8)));
    let node = builder.start().await.unwrap();
    node.grains().keep_alive::<Payer>(&0, true).await.unwrap();
    node.grain::<Payer>(0).add(1).await.unwrap();
    pass(15).await;
    assert_eq!(node.grains().count(), 0);
}

#[tokio::test(start_paused = true)]
async fn erasure_keeps_a_transaction_key_for_the_time_of_its_kind() {
    let node = encrypted(MemoryStore::new())
        .grain::<Payer>()
        .start()
        .await
        .unwrap();
    let [erased, other] = [0, 1].map(|key| node.grain::<Payer>(key));
    let transfer = || {
        node.transaction((erased.add(-1), other.add(1)))
            .idempotency_key("a")
    };
    transfer().await.unwrap();
    node.erase::<Payer>(0).await.unwrap();
    tokio::time::advance(secs(200 * 3600)).await;
    pass(120).await;
    transfer().await.unwrap_err();
    assert_eq!(other.add(0).await, Ok(1));
}

/// No node hosts the recipients, so the sends wait.
async fn check_senders_are_told(store: StoreSource) {
    let node = encrypted(store).grain::<Payer>().start().await.unwrap();
    let payer = node.grain::<Payer>(0);
    node.grain::<Payer>(9).pay(1).await.unwrap();
    node.erase::<Payer>(9).await.unwrap();
    for to in [1, 1, 2] {
        payer.pay(to).await.unwrap();
    }
    node.stored::<Member>()
        .entity(&1)
        .unwrap()
        .purge()
        .await
        .unwrap();
    node.erase::<Member>(2).await.unwrap();
    eventually("all are refunded", async || payer.add(0).await == Ok(0)).await;
    assert_eq!(node.grain::<Payer>(9).add(0).await, Ok(0));
    node.shutdown().await;
}

async fn check_rows_are_removed(source: StoreSource) {
    let store = source.open().await.unwrap();
    let kind = GrainKind::<Payer>::default().expire_after(secs(1));
    let node = builder(source).grain_kind(kind).start().await.unwrap();
    let warnings = Warnings::capture();
    let payer = node.grain::<Payer>(0);
    payer.pay(0).await.unwrap();
    let former = rows(&*store, "Payer").await.remove(0);
    join_all((1..300).map(|key| node.grain::<Payer>(key).add(1).into_future())).await;
    eventually("no row is left", async || {
        rows(&*store, "Payer").await.is_empty()
    })
    .await;
    assert!(!rows(&*store, "akt.sweep").await[0].has_records);

    payer.pay(0).await.unwrap();
    let delayed = Write::new(
        EntityId::new("Payer", former.key),
        former.epoch,
        former.sequence,
    );
    assert_eq!(
        store.commit(vec![delayed]).await.unwrap(),
        [WriteOutcome::Conflict]
    );
    let sends: Vec<_> = node.stored::<Member>().calls().try_collect().await.unwrap();
    assert_eq!(
        sends.len(),
        2,
        "the new grain has replaced a send of the old one"
    );
    assert!(!warnings.take().contains("back in time"));
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn deletion_is_complete_in_memory() {
    check_senders_are_told("memory:".into()).await;
    check_rows_are_removed(MemoryStore::new().into()).await;
}

#[tokio::test]
async fn deletion_is_complete_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    check_senders_are_told("sqlite::memory:".into()).await;
    check_rows_are_removed(format!("sqlite:{}/akt.db", folder.path().display()).into()).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn deletion_is_complete_on_postgres() {
    use crate::durable::postgres::database;
    check_senders_are_told(database("deleted_sends").await.into()).await;
    check_rows_are_removed(database("deleted_rows").await.into()).await;
}

#[tokio::test(start_paused = true)]
async fn row_with_events_is_removed_only_if_their_numbers_may_restart() {
    let kind = || GrainKind::<Account>::default().expire_after(secs(8));
    for (kind, expected) in [(kind(), 1), (kind().restart_event_numbers(), 0)] {
        let store = MemoryStore::new();
        let node = builder(store.clone())
            .grain_kind(kind)
            .start()
            .await
            .unwrap();
        node.grain::<Account>("a".into())
            .emit(vec![Change::Deposited(1)])
            .await
            .unwrap();
        pass(30).await;
        assert_eq!(rows(&store, "Account").await.len(), expected);
    }
}

/// The store's own `erase` cannot read the send first, just as if that had raced with it. With
/// `AKT_GOLDEN=write`, this writes the file first.
#[tokio::test]
async fn return_address_of_format_1_tells_the_sender() {
    const GOLDEN: &str = "compat/return-address-1.sqlite";
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("akt.db");
    let writes = std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write");
    if !writes {
        std::fs::copy(GOLDEN, &path).unwrap();
    }
    let keys = akt::persistence::encryption::SqliteKeyStore::open(&path)
        .await
        .unwrap();
    let encryption = Encryption::new(MasterKey::new([1; 32]), keys);
    let source = StoreSource::from(format!("sqlite:{}", path.display()));
    let node = builder(source.clone())
        .encryption(encryption.clone())
        .grain::<Payer>()
        .start()
        .await
        .unwrap();
    let payer = node.grain::<Payer>(0);
    if writes {
        payer.pay(0).await.unwrap();
        rusqlite::Connection::open(path)
            .unwrap()
            .execute("VACUUM INTO ?", [GOLDEN])
            .unwrap();
    }
    assert_eq!(payer.add(0).await, Ok(-30));
    let store = encryption.wrap(source.open().await.unwrap()).await.unwrap();
    store
        .erase(&EntityId::new("Member", vec![0; 8]))
        .await
        .unwrap();
    eventually("the refund", async || payer.add(0).await == Ok(0)).await;
}

#[tokio::test(start_paused = true)]
async fn sends_that_race_with_an_erasure_are_refunded_once() {
    let store = MemoryStore::new();
    let node = encrypted(store.clone())
        .grain::<Payer>()
        .start()
        .await
        .unwrap();
    store.inject(Fault::Slow(secs(1) / 100));
    let payer = node.grain::<Payer>(0);
    let paying = async {
        for _ in 0..30 {
            payer.pay(1).await.unwrap();
        }
    };
    tokio::join!(paying, node.erase::<Member>(1)).1.unwrap();
    node.stored::<Member>()
        .entity(&1)
        .unwrap()
        .purge()
        .await
        .unwrap();
    pass(10).await;
    assert_eq!(payer.add(0).await, Ok(0));
}

#[tokio::test(start_paused = true)]
async fn erased_grain_that_a_restore_brings_back_still_expires() {
    let store = MemoryStore::new();
    let kind = GrainKind::<Payer>::default().expire_after(secs(8));
    let node = encrypted(store.clone())
        .grain_kind(kind)
        .start()
        .await
        .unwrap();
    node.grain::<Payer>(0).add(1).await.unwrap();
    let backup = store.backup();
    node.erase::<Payer>(0).await.unwrap();
    store.restore(&backup);
    assert!(rows(&store, "Payer").await[0].exists());
    pass(20).await;
    assert!(!rows(&store, "Payer").await[0].exists());
}
