//! Idempotency keys are deleted at their maximum age, and never earlier.

use std::convert::Infallible;
use std::time::{Duration, UNIX_EPOCH};

use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::EntityId;
use akt::saga::{Saga, SagaCtx, SagaSignal};
use akt::wire::KeyBytes;
use akt_tests::support::eventually;

use crate::durable::fixtures::*;
use crate::durable::old_forms::{named, rewrite_records, stored_value};

macro_rules! profile {
    ($name:ident, $kind:tt, $($option:tt)*) => {
        #[grain(key = u64, name = $kind, durable($($option)*))]
        #[derive(Default)]
        struct $name {
            visits: u64,
        }

        #[handlers]
        impl $name {
            #[handler]
            pub fn visit(&mut self) -> u64 {
                self.visits += 1;
                self.visits
            }

            #[handler]
            pub fn delete(&mut self, ctx: &mut Ctx<Self>) {
                ctx.delete_state();
            }
        }
    };
}

profile!(Profile, "Profile",);
profile!(Brief, "Brief", idempotency_max_age = "1s");
profile!(Lasting, "Lasting", idempotency_max_age = "forever");
// A release of `Profile` without a maximum age. It stores its keys as akt 0.1 did by default.
profile!(AgelessProfile, "Profile", idempotency_max_age = "forever");
profile!(Patient, "Patient", idempotency_max_age = "2400h");

fn on_day(store: impl Into<StoreSource>, day: u64) -> NodeBuilder {
    let clock = UNIX_EPOCH + Duration::from_hours(24 * day);
    builder(store).system(move |system| system.wall_clock_from(clock))
}

fn host(store: impl Into<StoreSource>, day: u64) -> NodeBuilder {
    on_day(store, day).grain::<Profile>()
}

/// Runs a node until its first sweep has ended.
async fn sweep(host: NodeBuilder) {
    let node = host.start().await.unwrap();
    pass(12).await;
    assert_eq!(node.grains().count(), 0);
    node.shutdown().await;
}

/// Visits a profile on a new node, and returns the reply.
async fn visit(host: NodeBuilder, key: &str) -> u64 {
    let node = host.start().await.unwrap();
    let visits = node.grain::<Profile>(1).visit().idempotency_key(key).await;
    node.shutdown().await;
    visits.unwrap()
}

/// Visits a profile on a node of the release without a maximum age, after its time for a sweep.
async fn visit_ageless(store: &MemoryStore, day: u64, key: &str) -> u64 {
    let host = on_day(store.clone(), day).grain::<AgelessProfile>();
    let node = host.start().await.unwrap();
    pass(12).await;
    let profile = node.grain::<AgelessProfile>(1);
    let visits = profile.visit().idempotency_key(key).await;
    node.shutdown().await;
    visits.unwrap()
}

async fn records(store: &MemoryStore, kind: &str) -> u64 {
    let usage = store.usage().await.unwrap();
    let usage = usage.iter().find(|usage| usage.kind == kind);
    usage.map_or(0, |usage| usage.records)
}

#[tokio::test(start_paused = true)]
async fn keys_of_idle_and_deleted_grains_are_deleted_after_30_days() {
    // More than one page of a sweep.
    const PROFILES: u64 = 300;
    for is_encrypted in [false, true] {
        let store = MemoryStore::new();
        let encryption = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
        let on = |day| match host(store.clone(), day) {
            host if is_encrypted => host.encryption(encryption.clone()),
            host => host,
        };
        let node = on(0).start().await.unwrap();
        join_all((0..PROFILES).map(async |key: u64| {
            let profile = node.grain::<Profile>(key);
            profile.visit().idempotency_key("old").await.unwrap();
            if key.is_multiple_of(2) {
                profile.delete().await.unwrap();
            }
        }))
        .await;
        node.shutdown().await;
        assert_eq!(visit(on(20), "young").await, 2);
        let stored = records(&store, "Profile").await;

        sweep(on(29)).await;
        assert_eq!(records(&store, "Profile").await, stored);
        sweep(on(33)).await;
        assert_eq!(records(&store, "Profile").await, stored - PROFILES);
        assert_eq!(visit(on(33), "young").await, 2);
        assert_eq!(visit(on(33), "old").await, 3);

        // The grain recognizes new keys after it has lost all others.
        sweep(on(180)).await;
        assert_eq!(records(&store, "Profile").await, stored - PROFILES - 1);
        for _ in 0..2 {
            assert_eq!(visit(on(180), "young").await, 4);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn kind_sets_its_own_maximum_age() {
    const KINDS: [&str; 4] = ["Profile", "Brief", "Lasting", "Patient"];
    let store = MemoryStore::new();
    let on = |day| {
        let host = host(store.clone(), day);
        host.grain::<Brief>().grain::<Lasting>().grain::<Patient>()
    };
    let node = on(0).start().await.unwrap();
    let visits = join_all([
        node.grain::<Profile>(1)
            .visit()
            .idempotency_key("k")
            .into_future(),
        node.grain::<Brief>(1)
            .visit()
            .idempotency_key("k")
            .into_future(),
        node.grain::<Lasting>(1)
            .visit()
            .idempotency_key("k")
            .into_future(),
        node.grain::<Patient>(1)
            .visit()
            .idempotency_key("k")
            .into_future(),
    ]);
    assert_eq!(visits.await, [Ok(1), Ok(1), Ok(1), Ok(1)]);
    node.shutdown().await;
    for (day, expected) in [(90, [0, 0, 1, 1]), (110, [0, 0, 1, 0])] {
        sweep(on(day)).await;
        let left = join_all(KINDS.map(|kind| records(&store, kind))).await;
        assert_eq!(left, expected, "day {day}");
    }
}

/// Checks that the key `k`, which is long past its maximum age, lasts for 30 days from the adoption.
async fn check_grace(store: MemoryStore) {
    // A canary is rolled back, and its time does not count toward the next adoption.
    sweep(host(store.clone(), 100)).await;
    for day in (200..230).step_by(7) {
        sweep(host(store.clone(), day)).await;
    }
    assert_eq!(visit(host(store.clone(), 229), "k").await, 1);
    sweep(host(store.clone(), 232)).await;
    assert_eq!(records(&store, "Profile").await, 0);
}

#[tokio::test(start_paused = true)]
async fn key_without_a_maximum_age_begins_to_age_with_the_adoption() {
    let store = MemoryStore::new();
    assert_eq!(visit_ageless(&store, 0, "k").await, 1);
    check_grace(store).await;
}

/// akt 0.1.1 stored only a key's number and its reply, without the time or a hash of the arguments.
#[tokio::test(start_paused = true)]
async fn key_without_notes_is_honored_and_begins_to_age_with_the_adoption() {
    let store = MemoryStore::new();
    assert_eq!(visit_ageless(&store, 0, "k").await, 1);
    let id = EntityId::new("Profile", KeyBytes::of(&1_u64).unwrap().as_slice().to_vec());
    rewrite_records(&store, id, |_| {
        let reply = named(&Ok::<u64, Infallible>(1), None);
        stored_value(&(0_u64, Some(reply)))
    })
    .await;
    check_grace(store).await;
}

#[tokio::test(start_paused = true)]
async fn rollback_ends_the_deletions() {
    let store = MemoryStore::new();
    assert_eq!(visit(host(store.clone(), 0), "k").await, 1);
    sweep(host(store.clone(), 0)).await;
    assert_eq!(visit_ageless(&store, 180, "k").await, 1);
}

#[tokio::test(start_paused = true)]
async fn transaction_is_not_repeated_while_its_key_is_kept() {
    let store = MemoryStore::new();
    for (day, visits) in [(0, 1), (29, 1), (33, 2)] {
        sweep(host(store.clone(), day)).await;
        let node = host(store.clone(), day).start().await.unwrap();
        let [first, second] = [1, 2].map(|key| node.grain::<Profile>(key));
        let both = node.transaction((first.visit(), second.visit()));
        assert_eq!(both.idempotency_key("k").await, Ok((visits, visits)));
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn key_of_a_sagas_call_outlasts_its_repeats_at_any_maximum_age() {
    let store = MemoryStore::new();
    let on = |day| host(store.clone(), day).grain::<Brief>();
    let node = on(0).start().await.unwrap();
    pass(1).await;
    let brief = node.grain::<Brief>(1);
    brief.visit().idempotency_key("akt.saga/1").await.unwrap();
    node.shutdown().await;
    for (day, left) in [(2, 1), (4, 0)] {
        sweep(on(day)).await;
        assert_eq!(records(&store, "Brief").await, left);
    }
}

#[message]
struct Nudge;

impl SagaSignal for Nudge {
    const NAME: &'static str = "nudge";
}

#[message]
struct Waiter;

impl Saga for Waiter {
    const NAME: &'static str = "key_age.Waiter";
    type Output = bool;
    type Error = String;

    /// Returns whether a second signal has arrived within 200 days.
    async fn run(self, ctx: &mut SagaCtx) -> Result<bool, String> {
        ctx.receive::<Nudge>().await;
        let second = ctx.receive_within::<Nudge>(Duration::from_hours(200 * 24));
        Ok(second.await.is_some())
    }
}

#[tokio::test(start_paused = true)]
async fn running_saga_keeps_the_keys_of_its_signals() {
    let store = MemoryStore::new();
    let on = |day| host(store.clone(), day).saga::<Waiter>();
    for day in [0, 180] {
        let node = on(day).start().await.unwrap();
        pass(12).await;
        let saga = node.saga::<Waiter>("a");
        saga.start(Waiter).await.unwrap();
        saga.signal(Nudge).idempotency_key("k").await.unwrap();
        pass(1).await;
        node.shutdown().await;
    }
    let node = on(201).start().await.unwrap();
    assert_eq!(node.saga::<Waiter>("a").result().await, Ok(false));
}

#[actor(remote, name = "akt-tests.Door", durable(idempotency_max_age = "1m"))]
#[derive(Default)]
struct Door {
    visits: u64,
}

#[handlers]
impl Door {
    #[handler]
    pub fn visit(&mut self) -> u64 {
        self.visits += 1;
        self.visits
    }
}

#[tokio::test(start_paused = true)]
async fn keys_of_an_actor_expire() {
    let node = host(MemoryStore::new(), 0).start().await.unwrap();
    let door = node.system().spawn(Door::default()).name("door");
    let door = door.await.unwrap();
    for (seconds, visits) in [(0, 1), (59, 1), (13, 2), (59, 2)] {
        pass(seconds).await;
        assert_eq!(door.visit().idempotency_key("k").await, Ok(visits));
    }
}

#[tokio::test(start_paused = true)]
async fn sweeps_continue_after_an_outage() {
    let store = MemoryStore::new();
    let node = host(store.clone(), 0).grain::<Brief>();
    let node = node.start().await.unwrap();
    let brief = node.grain::<Brief>(1);
    brief.visit().idempotency_key("k").await.unwrap();
    store.inject(Fault::Down);
    pass(5).await;
    store.heal();
    pass(5).await;
    assert_eq!(records(&store, "Brief").await, 0);
}

async fn check_in_real_time(url: String) {
    let node = builder(url).grain::<Brief>().start().await.unwrap();
    let brief = node.grain::<Brief>(1);
    assert_eq!(brief.visit().idempotency_key("k").await, Ok(1));
    eventually("the deletion", async || {
        let kinds = node.grains().stored_kinds().await.unwrap();
        kinds.iter().all(|kind| kind.records == 0)
    })
    .await;
    assert_eq!(brief.visit().idempotency_key("k").await, Ok(2));
    node.shutdown().await;
}

#[tokio::test]
async fn keys_expire_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    check_in_real_time(format!("sqlite:{}/akt.db", folder.path().display())).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn keys_expire_on_postgres() {
    check_in_real_time(crate::durable::postgres::database("key_age").await).await;
}
