//! Consistency levels, membership changes, subscriptions and errors of replicated data.

use std::marker::PhantomData;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use akt::crdt::Consistency::{All, AtLeast, Local, Majority};
use akt::crdt::{
    Change, CrdtError, GCounter, Key, LWWRegister, ORMap, ORSet, Replicator, ReplicatorBuilder,
    ReplicatorError,
};
use akt::prelude::*;
use akt::wire::Wire;
use akt_tests::nodes::{Node, PATIENCE, three};
use futures_util::FutureExt;
use tokio::sync::mpsc;

use crate::replication::pubsub::{Order, OrderV2};
use crate::replication::single_node;

/// The largest value of a key.
const VALUE_BYTES: usize = 32 << 20;

fn builder(node: &Node) -> ReplicatorBuilder {
    Replicator::builder(&node.cluster).timeout(PATIENCE)
}

fn start(node: &Node) -> Replicator {
    node.run(builder(node).start()).unwrap()
}

#[test]
fn member_counts_once_it_starts_a_replicator_and_loads_everything() {
    let [a, b, c] = three(|grains| grains);
    let first = start(&a);
    let second = start(&b);
    assert_eq!(first.replicas().len(), 2);
    let set = Key::<ORSet<u64>>::new("set");
    let gone = Key::<GCounter>::new("gone");
    let large = Key::<LWWRegister<String>>::new("large");
    let text = "x".repeat(1 << 20);
    a.run(async {
        for n in 0..20 {
            assert_eq!(
                first.update(&set, All, |set| set.insert(&n)).await,
                Ok(true)
            );
            assert_eq!(
                second.read(&set, Local, |set| set.contains(&n)).await,
                Ok(true)
            );
        }
        first
            .update(&large, All, |value| value.set(&text))
            .await
            .unwrap();
        first.delete(&gone, All).await.unwrap();
    });

    let third = start(&c);
    assert_eq!(third.stats().digest, first.stats().digest);
    assert_eq!(first.replicas().len(), 3);
    assert_eq!(c.run(third.get(&set, Local)), Ok((0..20).collect()));
    assert_eq!(c.run(third.get(&large, Local)), Ok(Some(text)));
    assert_eq!(c.run(third.get(&gone, Local)), Err(CrdtError::Deleted));

    c.run(third.update(&set, Local, |set| set.clear())).unwrap();
    c.run(c.system.shutdown());
    assert_eq!(a.run(first.get(&set, All)), Ok([].into()));
    assert_eq!(first.replicas().len(), 2);
}

#[test]
fn crashed_replica_blocks_all_but_not_majority() {
    let [a, b, c] = three(|grains| grains);
    let [first, second, _] = [&a, &b, &c].map(start);
    let key = Key::<GCounter>::new("count");
    let crashed = c.remote.node();
    assert!(!first.forget(crashed));
    c.kill();
    // `kill` does not wait for the runtime, so the node could still acknowledge a write.
    a.run(async {
        let mut events = a.cluster.events();
        while a.cluster.members().len() > 2 {
            tokio::time::timeout(PATIENCE, events.recv()).await.unwrap();
        }
    });
    assert_eq!(first.replicas().len(), 3);
    let mut all = Box::pin(first.update(&key, All, |count| count.increment(1)));
    assert!(a.run(akt_tests::is_pending(&mut all)));
    a.run(first.update(&key, Majority, |count| count.increment(1)))
        .unwrap();
    assert_eq!(b.run(second.get(&key, Local)), Ok(2));
    assert!(a.run(akt_tests::is_pending(&mut all)));
    assert!(first.forget(crashed));
    assert_eq!(a.run(all), Ok(()));
}

#[tokio::test(start_paused = true)]
async fn unreached_level_fails_but_keeps_the_write() {
    let data = Replicator::builder(&single_node().await)
        .min_replicas(3)
        .start()
        .await
        .unwrap();
    let key = Key::<GCounter>::new("count");
    for (level, required) in [(Majority, 2), (All, 3), (AtLeast(5), 5)] {
        let error = CrdtError::NotReached {
            acknowledged: 1,
            required,
        };
        assert_eq!(data.get(&key, level).await, Err(error.clone()));
        assert_eq!(
            data.update(&key, level, |count| count.increment(1)).await,
            Err(error)
        );
    }
    assert_eq!(data.get(&key, AtLeast(1)).await, Ok(3));
}

#[tokio::test(start_paused = true)]
async fn failed_updates_change_nothing() {
    let cluster = single_node().await;
    let data = Replicator::builder(&cluster)
        .max_keys(1)
        .start()
        .await
        .unwrap();
    let key = Key::<ORMap<String, GCounter>>::new("map");
    let add = async |name: String, amount| {
        data.update(&key, Local, |map| map.entry(&name).increment(amount))
            .await
    };
    add("a".into(), 1).await.unwrap();
    let before = data.stats();

    assert_eq!(add("a".into(), u64::MAX).await, Err(CrdtError::Overflow));
    let huge = "x".repeat(VALUE_BYTES);
    assert!(matches!(
        add(huge, 1).await,
        Err(CrdtError::TooLarge { .. })
    ));
    let panicking = data.update(&key, Local, |map| {
        map.clear();
        panic!("planned")
    });
    assert!(AssertUnwindSafe(panicking).catch_unwind().await.is_err());
    let wrong_type = CrdtError::WrongType {
        expected: "GCounter".into(),
        found: "ORMap<string, GCounter>".into(),
    };
    for (name, error) in [
        ("map", wrong_type),
        ("", CrdtError::InvalidKey),
        ("more", CrdtError::TooManyKeys(1)),
    ] {
        let key = Key::<GCounter>::new(name);
        assert_eq!(data.delete(&key, Local).await, Err(error.clone()));
        assert_eq!(
            data.update(&key, Local, |count| count.increment(1)).await,
            Err(error)
        );
    }
    assert_eq!(
        data.read(&key, Local, |map| map.get(&"a".into())).await,
        Ok(Some(1))
    );
    cluster.system().shutdown().await;
    assert_eq!(add("a".into(), 1).await, Err(CrdtError::ShutDown));
    assert_eq!(data.stats(), before);
}

#[tokio::test(start_paused = true)]
async fn deleted_keys_free_capacity() -> Result<(), CrdtError> {
    let builder = Replicator::builder(&single_node().await).max_keys(200);
    let data = builder.start().await.unwrap();
    let key = |number: u32| Key::<GCounter>::new(number.to_string());
    let mut first = data.subscribe(&key(0))?;
    for number in 0..1000 {
        data.update(&key(number), Local, |count| count.increment(1))
            .await?;
        data.delete(&key(number), Local).await?;
    }
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!((data.stats().keys, data.stats().tombstones), (0, 200));
    assert_eq!(data.get(&key(800), Local).await, Err(CrdtError::Deleted));
    assert!(matches!(
        first.recv().await,
        Some(Ok(Change::Deleted { .. }))
    ));
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn invalid_settings_and_second_start_fail() {
    let cluster = single_node().await;
    let builder = || Replicator::builder(&cluster);
    let invalid = builder().prune_after(Duration::ZERO).start().await;
    assert!(matches!(
        invalid,
        Err(ReplicatorError::InvalidSetting { .. })
    ));
    builder().start().await.unwrap();
    assert!(matches!(
        builder().start().await,
        Err(ReplicatorError::Spawn(_))
    ));
}

#[actor]
struct Watcher(mpsc::UnboundedSender<Change<GCounter>>);

#[handlers]
impl Watcher {
    #[handler(message)]
    pub fn on_change(&self, change: Change<GCounter>) {
        self.0.send(change).unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn subscribers_get_the_latest_value_and_the_deletion() {
    let cluster = single_node().await;
    let data = Replicator::builder(&cluster).start().await.unwrap();
    let key = Key::<GCounter>::new("count");
    let mut changes = data.subscribe(&key).unwrap();
    drop(data.subscribe(&key));
    assert!(changes.recv().now_or_never().is_none());
    for _ in 0..3 {
        data.update(&key, Local, |count| count.increment(1))
            .await
            .unwrap();
    }
    let mut next = || changes.recv().now_or_never().unwrap();
    assert!(matches!(next(), Some(Ok(Change::Updated { value: 3, .. }))));

    let (sender, mut forwarded) = mpsc::unbounded_channel();
    let watcher = cluster.system().spawn(Watcher(sender)).await.unwrap();
    data.subscribe(&key).unwrap().forward_to(&watcher);
    let first = tokio::time::timeout(PATIENCE, forwarded.recv()).await;
    assert!(matches!(first, Ok(Some(Change::Updated { value: 3, .. }))));

    data.delete(&key, Local).await.unwrap();
    assert!(matches!(next(), Some(Ok(Change::Deleted { key: deleted })) if deleted == key));
    assert!(next().is_none());
}

#[message(name = "test.Page")]
struct Page<T> {
    items: Vec<T>,
}

#[message(name = "test.Id")]
struct Id<T: Send + Sync + 'static>(u64, PhantomData<T>);

mod other {
    #[akt::message(name = "test.OtherOrder")]
    pub struct Order(u8);
}

#[tokio::test(start_paused = true)]
async fn type_arguments_are_part_of_the_key_type() {
    fn key<T: Wire>() -> String {
        format!("{:?}", Key::<LWWRegister<T>>::new("key"))
    }
    let cluster = single_node().await;
    let data = Replicator::builder(&cluster).start().await.unwrap();
    let numbers = Key::<LWWRegister<Vec<Page<u8>>>>::new("pages");
    data.update(&numbers, Local, |pages| pages.set(&Vec::new()))
        .await
        .unwrap();
    let texts = Key::<LWWRegister<Vec<Page<String>>>>::new("pages");
    let error = CrdtError::WrongType {
        expected: "LWWRegister<list<test.Page<string>>>".into(),
        found: "LWWRegister<list<test.Page<u8>>>".into(),
    };
    assert_eq!(data.get(&texts, Local).await.err(), Some(error));

    // These names are stored in snapshots.
    for (key, name) in [
        (key::<Page<Order>>(), "test.Page<test.Order>"),
        (key::<Page<OrderV2>>(), "test.Page<test.Order>"),
        (key::<Page<other::Order>>(), "test.Page<test.OtherOrder>"),
        (
            key::<Option<Page<(u8, Page<[u8; 4]>)>>>(),
            "option<test.Page<tuple<u8, test.Page<array<u8, 4>>>>>",
        ),
        (key::<Vec<Id<Duration>>>(), "list<test.Id<Duration>>"),
    ] {
        assert_eq!(key, format!("Key<LWWRegister<{name}>>(key)"));
    }
}

#[tokio::test]
async fn replicas_are_selected_by_role() {
    for (role, is_client) in [("data", false), ("web", true)] {
        let node = akt::Node::builder("test")
            .roles(["data"])
            .start()
            .await
            .unwrap();
        let data = Replicator::builder(node.cluster()).role(role).start();
        assert_eq!(data.await.unwrap().is_client(), is_client);
        node.shutdown().await;
    }
}

#[test]
fn update_made_after_leaving_is_replicated() {
    let [a, b, _c] = three(|grains| grains);
    let first = start(&a);
    let second = start(&b);
    let key = || Key::<GCounter>::new("count");
    b.system
        .on_shutdown(akt::system::Phase::DRAIN, "update", move || async move {
            second
                .update(&key(), Local, |count| count.increment(1))
                .await
                .unwrap();
        })
        .unwrap();
    assert!(b.run(b.system.shutdown()).is_clean());
    assert_eq!(a.run(first.get(&key(), Local)), Ok(1));
}
