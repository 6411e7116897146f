//! Removing and replacing a stored field over several releases, as the manual describes it.

use akt::grain::GrainSpec;
use akt::node::NodeBuilder;
use akt::persistence::{Durable, DurableLog};
use akt::testkit::sim::Simulation;
use akt_tests::support::Warnings;

use crate::durable::fixtures::*;

const GRAINS: u64 = 60;

trait Release: GrainSpec<Key = u64> + Durable {
    async fn write(node: &Node, key: u64);

    fn on(store: &MemoryStore) -> NodeBuilder {
        builder(store.clone()).grain::<Self>()
    }

    async fn deploy(store: &MemoryStore) -> Node {
        Self::on(store).start().await.unwrap()
    }

    async fn filled(count: u64) -> MemoryStore {
        let store = MemoryStore::new();
        let node = Self::deploy(&store).await;
        for key in 0..count {
            Self::write(&node, key).await;
        }
        node.shutdown().await;
        store
    }

    /// Returns the error of `check_schema`, or an empty string.
    async fn problem(store: &MemoryStore) -> String {
        let error = Self::on(store).check_schema().await.err();
        error.map(|it| it.to_string()).unwrap_or_default()
    }
}

/// Declares a release of the kind, with the body of its handler `save` and its other methods.
macro_rules! release {
    ($name:ident, ($($option:tt)*), $fields:tt, |$this:pat_param, $key:pat_param| $body:expr $(, $($method:tt)*)?) => {
        #[grain(key = u64, name = "Price", $($option)*)]
        #[derive(Default)]
        struct $name $fields

        #[handlers]
        impl $name {
            #[handler]
            pub fn save(&mut self, key: u64) {
                let $this = self;
                let $key = key;
                $body;
            }

            $($($method)*)?
        }

        impl Release for $name {
            async fn write(node: &Node, key: u64) {
                node.grain::<Self>(key).save(key).await.unwrap();
            }
        }
    };
}

release!(Euros, (durable), { euros: u64 }, |price, key| price.euros = key,
    #[handler]
    pub fn euros(&self) -> u64 {
        self.euros
    }
);
release!(Defaulted, (durable), { #[default] euros: u64 }, |price, key| price.euros = key);
// The hook changes nothing in grain 0, which must count as migrated all the same.
release!(Both, (durable), { #[default(u64::MAX, only_if_missing)] euros: u64, #[default] #[index] cents: u64, log: DurableLog<u8> },
    |price, key| {
        price.euros = key;
        price.cents = key * 100;
    },
    #[on(start)]
    fn fill_cents(&mut self) {
        if self.euros != u64::MAX {
            self.cents = self.euros * 100;
        }
    }
);
release!(Cents, (durable(drop_fields("euros"))), { #[default] cents: u64 }, |price, key| price.cents = key * 100,
    #[handler]
    pub fn cents(&self) -> u64 {
        self.cents
    }
);
release!(Fussy, (durable), { euros: u64, cents: Option<u64> }, |price, key| price.euros = key,
    #[on(start)]
    fn fill_cents(&mut self, ctx: &mut Ctx<Self>) {
        assert!(self.euros != 1, "planned");
        if self.euros == 2 {
            ctx.delete_state();
        }
    }
);

async fn assert_euros_kept(store: &MemoryStore) {
    let node = Euros::deploy(store).await;
    for key in 0..GRAINS {
        assert_eq!(node.grain::<Euros>(key).euros().await, Ok(key));
    }
}

async fn pending(node: &Node) -> Vec<String> {
    let fields = node.stored::<Cents>().dropped_fields().await.unwrap();
    let lines = fields
        .iter()
        .map(|it| format!("{} in {}, {} unmigrated", it.name, it.values, it.unmigrated));
    lines.collect()
}

#[tokio::test(start_paused = true)]
async fn deploy_reads_and_listing_erase_nothing() {
    let store = Euros::filled(GRAINS).await;
    Defaulted::deploy(&store).await.shutdown().await;
    let node = Cents::deploy(&store).await;
    node.grain::<Cents>(1).cents().await.unwrap();
    pass(2 * 3600).await;
    assert_eq!(pending(&node).await, ["euros in 60, 60 unmigrated"]);
    node.shutdown().await;
    assert_euros_kept(&store).await;
}

#[tokio::test(start_paused = true)]
async fn replaced_field_keeps_the_values_of_idle_grains() {
    // The grains fill more than one page of keys.
    let count = 300;
    let store = Euros::filled(count).await;
    let node = Both::deploy(&store).await;
    for key in 0..6 {
        Both::write(&node, key * 10 + 1).await;
    }
    let problem = Cents::problem(&store).await;
    assert!(
        problem.contains("has `euros`, but not yet `cents`"),
        "{problem}"
    );
    assert_eq!(node.stored::<Both>().migrate().await.unwrap(), count);
    assert_eq!(Cents::problem(&store).await, "");
    // This also compares the index with the states.
    assert_eq!(Both::problem(&store).await, "");
    node.shutdown().await;
    assert_euros_kept(&store.backup()).await;

    let warnings = Warnings::capture();
    let node = Cents::deploy(&store).await;
    assert!(!warnings.take().contains("drop"));
    assert_eq!(pending(&node).await, ["euros in 300, 0 unmigrated"]);
    node.stored::<Cents>().erase_dropped_fields().await.unwrap();
    assert!(pending(&node).await.is_empty());
    for key in 0..count {
        assert_eq!(node.grain::<Cents>(key).cents().await, Ok(key * 100));
    }
    node.shutdown().await;

    // After a rollback, the hook finds no euros, and keeps the cents.
    let node = Both::deploy(&store).await;
    node.stored::<Both>().migrate().await.unwrap();
    node.shutdown().await;
    let node = Cents::deploy(&store).await;
    assert_eq!(node.grain::<Cents>(7).cents().await, Ok(700));
}

release!(OnlyCents, (durable), { #[default] cents: u64 }, |price, key| price.cents = key * 100);

async fn assert_refused<R: Release>(store: &MemoryStore, reason: &str) {
    let error = R::on(store).start().await.unwrap_err().to_string();
    assert!(error.contains(reason), "{error}");
}

async fn migrate(store: &MemoryStore) {
    let node = Both::deploy(store).await;
    node.stored::<Both>().migrate().await.unwrap();
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn deleting_or_dropping_a_field_is_refused_until_the_migration_has_run() {
    let store = Euros::filled(GRAINS).await;
    Both::deploy(&store).await.shutdown().await;
    assert_refused::<Cents>(&store, "but not yet `cents`").await;
    assert_refused::<OnlyCents>(&store, "but not yet `cents`").await;
    migrate(&store).await;
    Cents::deploy(&store.backup()).await;
    OnlyCents::deploy(&store).await;
}

#[tokio::test(start_paused = true)]
async fn value_that_an_old_node_changed_during_the_deploy_needs_the_migration() {
    let store = Euros::filled(1).await;
    let old = Euros::deploy(&store).await;
    let new = overlapping(store.clone())
        .grain::<Both>()
        .start()
        .await
        .unwrap();
    Both::write(&new, 0).await;
    old.grain::<Euros>(0).save(7).await.unwrap();
    old.shutdown().await;
    new.shutdown().await;

    assert_refused::<Cents>(&store, "has run since the last migration").await;
    migrate(&store).await;
    let node = Cents::deploy(&store).await;
    assert_eq!(node.grain::<Cents>(0).cents().await, Ok(700));
}

#[tokio::test(start_paused = true)]
async fn rollback_after_a_migration_needs_another_one() {
    let store = Euros::filled(GRAINS).await;
    migrate(&store).await;
    let node = Euros::deploy(&store).await;
    node.grain::<Euros>(1).save(7).await.unwrap();
    node.shutdown().await;

    Both::deploy(&store).await.shutdown().await;
    assert_refused::<Cents>(&store, "has run since the last migration").await;
    migrate(&store).await;
    let node = Cents::deploy(&store).await;
    assert_eq!(node.grain::<Cents>(1).cents().await, Ok(700));
}

#[tokio::test(start_paused = true)]
async fn start_that_reads_only_a_sample_relies_on_the_recorded_migration() {
    let slow = || Fault::Slow(std::time::Duration::from_millis(20));
    let count = 400;
    let store = Euros::filled(count).await;
    // Only a grain that the sample does not reach is left unmigrated.
    let node = Both::deploy(&store).await;
    for key in 0..count - 1 {
        Both::write(&node, key).await;
    }
    node.shutdown().await;
    store.inject(slow());
    assert_refused::<Cents>(&store, "run `akt data migrate`").await;

    store.heal();
    migrate(&store).await;
    store.inject(slow());
    let node = Cents::deploy(&store).await;
    assert_eq!(
        node.grain::<Cents>(count - 1).cents().await,
        Ok((count - 1) * 100)
    );
}

#[tokio::test(start_paused = true)]
async fn only_force_erases_unmigrated_values() {
    let store = Euros::filled(GRAINS).await;
    let node = Both::deploy(&store).await;
    Both::write(&node, GRAINS).await;
    node.shutdown().await;

    let node = Cents::on(&store)
        .accept_schema("Price")
        .start()
        .await
        .unwrap();
    let stored = node.stored::<Cents>();
    let error = stored.migrate().await.unwrap_err().to_string();
    assert!(error.contains("would erase `euros`"), "{error}");
    assert_eq!(pending(&node).await, ["euros in 61, 60 unmigrated"]);
    let error = stored.erase_dropped_fields().await.unwrap_err().to_string();
    assert!(error.contains("failures: 60, grains: 61"), "{error}");
    assert_eq!(pending(&node).await, ["euros in 60, 60 unmigrated"]);
    assert_euros_kept(&store.backup()).await;

    stored.force_erase_dropped_fields().await.unwrap();
    assert!(pending(&node).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn report_of_a_required_field_follows_the_release_that_started_last() {
    let report = "cannot read a value without `Self::euros`";
    let store = Euros::filled(1).await;
    assert!(Cents::problem(&store).await.contains(report));
    Cents::on(&store)
        .accept_schema("Price")
        .check_schema()
        .await
        .unwrap();
    Defaulted::deploy(&store).await.shutdown().await;
    assert_eq!(Cents::problem(&store).await, "");

    Euros::deploy(&store).await.shutdown().await;
    assert_refused::<Cents>(&store, report).await;
    Defaulted::deploy(&store).await.shutdown().await;
    Cents::deploy(&store).await.shutdown().await;
    assert_eq!(Cents::problem(&store).await, "");

    // A node of a release that has run can restart, even after an old node has.
    Euros::deploy(&store).await.shutdown().await;
    assert!(Cents::problem(&store).await.contains(report));
    Cents::deploy(&store).await.shutdown().await;
}

#[message(part, name = "Line")]
enum Line {
    Sale {
        required: u8,
        optional: Option<u8>,
        #[default]
        defaulted: u8,
    },
}

#[message(part, name = "Line", drop_fields("optional", "defaulted"))]
enum ShortLine {
    Sale { required: u8 },
}

#[message(part, name = "Line", drop_fields("required"))]
enum BrokenLine {
    Sale { optional: Option<u8> },
}

release!(Lines, (durable), { lines: DurableLog<Line> }, |price, _| {
    price.lines.push(Line::Sale { required: 1, optional: None, defaulted: 1 })
});
release!(ShortLines, (durable), { lines: DurableLog<ShortLine> }, |price, _| price.lines.push(ShortLine::Sale { required: 1 }));
release!(BrokenLines, (durable), { lines: DurableLog<BrokenLine> }, |price, _| price.lines.push(BrokenLine::Sale { optional: None }));

#[tokio::test(start_paused = true)]
async fn nested_field_is_reported_only_without_a_default() {
    let store = Lines::filled(1).await;
    assert_eq!(ShortLines::problem(&store).await, "");
    let problem = BrokenLines::problem(&store).await;
    assert!(problem.contains("`Line::Sale::required`"), "{problem}");
}

#[tokio::test(start_paused = true)]
async fn migration_passes_a_failing_grain_and_revives_no_deleted_one() {
    let store = Euros::filled(4).await;
    let node = Fussy::deploy(&store).await;
    let stored = node.stored::<Fussy>();
    let error = stored.migrate().await.unwrap_err().to_string();
    assert!(error.starts_with("/grain/Price/1: "), "{error}");
    assert!(error.contains("failures: 1, grains: 4"), "{error}");
    assert!(!stored.entity(&2).unwrap().exists().await.unwrap());
}

#[tokio::test(start_paused = true)]
async fn migration_leaves_an_event_sourced_grain_as_it_is() {
    let (_store, node, _) = start().await;
    let account = node.grain::<Account>("a".to_owned());
    account.emit(vec![Change::Deposited(5)]).await.unwrap();
    let stored = node.stored::<Account>();
    assert_eq!(stored.migrate().await.unwrap(), 1);
    stored.force_erase_dropped_fields().await.unwrap_err();
    assert_eq!(account.read().await, Ok((5, 1)));
}

#[tokio::test(start_paused = true)]
async fn migration_saves_nothing_of_an_aborted_transaction() {
    let (store, node, _) = start().await;
    let [first, second] = ["a", "b"].map(|key| list(&node, key));
    first.push(1).await.unwrap();
    second.push(1).await.unwrap();
    store.inject(Fault::Slow(secs(1) / 100));
    let transactions = join_all((0..30).map(async |round| {
        tokio::time::sleep(secs(round) / 140).await;
        let aborted = node.transaction((first.push(2), second.push_and_err(2)));
        assert!(aborted.await.is_err());
        let committed = node.transaction((first.push(1), second.push(1)));
        committed.await.unwrap();
    }));
    let migrations = async {
        for _ in 0..5 {
            assert_eq!(node.stored::<List>().migrate().await.unwrap(), 2);
        }
    };
    tokio::join!(transactions, migrations);
    node.shutdown().await;

    let node = node_at(store, 0).await;
    for key in ["a", "b"] {
        assert_eq!(list(&node, key).items().await, Ok(vec![1; 1 + 30]));
    }
}

#[test]
fn migration_fails_until_the_last_old_host_has_left() {
    let mut sim = Simulation::new(1, 3, |index, node| match index {
        2 => node.grain::<Euros>(),
        _ => node.grain::<Both>(),
    });
    sim.start_all();
    sim.run_on(2, |node| async move {
        for key in 0..GRAINS {
            Euros::write(&node, key).await;
        }
    });
    let migrate = |node: Node| async move { node.stored::<Both>().migrate().await };
    let error = sim.run_on(0, migrate).unwrap_err().to_string();
    assert!(error.contains("finish the deploy"), "{error}");
    sim.shutdown(2);
    sim.run_for(secs(20));
    assert_eq!(sim.run_on(0, migrate).unwrap(), GRAINS);
}
