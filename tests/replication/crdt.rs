//! Consistency levels, membership changes, subscriptions and errors of replicated data.

use std::panic::AssertUnwindSafe;
use std::time::Duration;

use akt::crdt::Consistency::{All, AtLeast, Local, Majority};
use akt::crdt::{
    Change, CrdtError, GCounter, Key, LWWRegister, ORMap, ORSet, Replicator, ReplicatorBuilder,
    ReplicatorError,
};
use akt::prelude::*;
use akt_tests::nodes::{Node, PATIENCE, three, until};
use futures_util::FutureExt;
use tokio::sync::mpsc;

fn builder(node: &Node) -> ReplicatorBuilder {
    Replicator::builder(&node.cluster).timeout(PATIENCE)
}

fn start(node: &Node) -> Replicator {
    node.run(builder(node).start()).unwrap()
}

fn single_node() -> Cluster {
    Cluster::single_node(&ActorSystem::new("test").unwrap())
}

#[test]
fn member_counts_once_it_starts_a_replicator_and_loads_everything() {
    let [a, b, c] = three(|grains| grains);
    let (first, second) = (start(&a), start(&b));
    assert_eq!(first.replicas().len(), 2);
    let (set, gone) = (Key::<ORSet<u64>>::new("set"), Key::<GCounter>::new("gone"));
    let (large, text) = (
        Key::<LWWRegister<String>>::new("large"),
        "x".repeat(1 << 20),
    );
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
    let (key, crashed) = (Key::<GCounter>::new("count"), c.remote.node());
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

#[test]
fn only_selected_members_are_replicas() {
    let [a, b, c] = three(|grains| grains);
    let start = |node: &Node| {
        node.run(
            builder(node)
                .replicas(|member| &*member.name != "three")
                .start(),
        )
    };
    assert!(matches!(start(&c), Err(ReplicatorError::NotAReplica)));
    c.kill();
    let (first, second) = (start(&a).unwrap(), start(&b).unwrap());
    assert_eq!(first.replicas().len(), 2);
    a.run(first.delete(&Key::<GCounter>::new("key"), Local))
        .unwrap();
    until("the deletion arrives", || second.stats().tombstones == 1);
}

#[tokio::test(start_paused = true)]
async fn unreached_level_fails_but_keeps_the_write() {
    let data = Replicator::builder(&single_node())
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
    let cluster = single_node();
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
    let huge = "x".repeat(akt::base::limits::CRDT_VALUE_BYTES);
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
async fn invalid_settings_and_second_start_fail() {
    let cluster = single_node();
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
    let cluster = single_node();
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

#[message]
struct Page<T> {
    items: Vec<T>,
}

#[tokio::test(start_paused = true)]
async fn type_arguments_are_part_of_the_key_type() {
    let cluster = single_node();
    let data = Replicator::builder(&cluster).start().await.unwrap();
    let numbers = Key::<LWWRegister<Page<u8>>>::new("page");
    data.update(&numbers, Local, |page| page.set(&Page { items: vec![1] }))
        .await
        .unwrap();
    let texts = Key::<LWWRegister<Page<String>>>::new("page");
    let result = data
        .update(&texts, Local, |page| page.set(&Page { items: Vec::new() }))
        .await;
    assert!(matches!(result, Err(CrdtError::WrongType { .. })));
}

#[tokio::test]
async fn replicas_are_selected_by_role() {
    let node = akt::Node::builder("test")
        .roles(["data"])
        .start()
        .await
        .unwrap();
    let start = |role: &'static str| Replicator::builder(node.cluster()).role(role).start();
    assert!(matches!(
        start("web").await,
        Err(ReplicatorError::NotAReplica)
    ));
    start("data").await.unwrap();
    node.shutdown().await;
}

#[test]
fn update_made_after_leaving_is_replicated() {
    let [a, b, _c] = three(|grains| grains);
    let (first, second, key) = (start(&a), start(&b), || Key::<GCounter>::new("count"));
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
