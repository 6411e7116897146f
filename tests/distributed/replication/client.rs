//! Replicated data on members that are not replicas.

use std::sync::mpsc;
use std::time::Duration;

use akt::crdt::Consistency::{All, Local, Majority};
use akt::crdt::{Change, CrdtError, GCounter, Key, ORSet, Replicator, ReplicatorBuilder};
use akt_tests::nodes::{Node, PATIENCE, three, until};
use akt_tests::support::soon;
use futures_util::FutureExt;

/// Makes the node named "three" a client.
fn builder(node: &Node) -> ReplicatorBuilder {
    Replicator::builder(&node.cluster)
        .replicas(|member| &*member.name != "three")
        .anti_entropy_interval(Duration::from_millis(10))
        .timeout(PATIENCE)
}

fn start(node: &Node) -> Replicator {
    node.run(builder(node).start()).unwrap()
}

#[test]
fn client_reads_and_writes_through_the_replicas() {
    let [a, b, c] = three(|grains| grains);
    let first = start(&a);
    let client = start(&c);
    let second = start(&b);
    until("the client knows both replicas", || {
        client.replicas().len() == 2
    });
    assert_eq!(client.replicas(), first.replicas());
    let set = Key::<ORSet<u64>>::new("set");
    let unused = Key::<GCounter>::new("unused");
    c.run(soon(async {
        first.update(&unused, All, |count| count.increment(1)).await?;
        for (n, level) in (0..).zip([Local, Majority, All]) {
            first.update(&set, All, |set| set.insert(&n)).await?;
            assert_eq!(client.get(&set, level).await?, (0..=n).collect());
        }
        assert_eq!(client.stats().keys, 1);

        // An update sees what the client has never read.
        first.update(&set, All, |set| set.insert(&3)).await?;
        assert!(client.update(&set, All, |set| set.remove(&3)).await?);
        assert_eq!(second.get(&set, Local).await?, (0..3).collect());
        let wrong = client.delete(&Key::<ORSet<u64>>::new("unused"), All).await;
        assert!(matches!(wrong, Err(CrdtError::WrongType { .. })));
        client.delete(&unused, All).await?;
        assert_eq!(second.get(&unused, Local).await, Err(CrdtError::Deleted));

        let mut changes = client.subscribe(&set)?;
        assert!(matches!(changes.recv().await, Some(Ok(Change::Updated { value, .. })) if value.len() == 3));
        first.delete(&set, Local).await?;
        assert!(matches!(changes.recv().await, Some(Ok(Change::Deleted { .. }))));
        Ok::<_, CrdtError>(())
    }))
    .unwrap();

    c.kill();
    assert_eq!(a.run(first.get(&Key::<GCounter>::new("new"), All)), Ok(0));
}

#[tokio::test(start_paused = true)]
async fn client_without_replicas_fails_and_keeps_nothing() {
    let cluster = super::single_node().await;
    let client = Replicator::builder(&cluster)
        .role("data")
        .start()
        .await
        .unwrap();
    let key = Key::<GCounter>::new("count");
    for level in [Local, Majority, All] {
        let error = CrdtError::NotReached {
            acknowledged: 0,
            required: 1,
        };
        assert_eq!(client.get(&key, level).await, Err(error));
        let updated = client.update(&key, level, |count| count.increment(1));
        assert_eq!(updated.await, Err(CrdtError::NoReplica));
        assert_eq!(client.delete(&key, level).await, Err(CrdtError::NoReplica));
    }
    assert_eq!((client.stats().keys, client.stats().tombstones), (0, 0));
}

#[test]
fn eviction_loses_no_update() {
    let [a, b, c] = three(|grains| grains);
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("data");
    let start_saving = |node: &Node| {
        node.run(builder(node).max_keys(1).snapshot_file(&path).start())
            .unwrap()
    };
    let first = start_saving(&a);
    let client = c
        .run(builder(&c).cache_for(Duration::ZERO).start())
        .unwrap();
    let key = Key::<GCounter>::new("count");
    let add = |amount| {
        c.run(client.update(&key, Local, |count| count.increment(amount)))
            .unwrap();
        until("the key is evicted", || client.stats().keys == 0);
    };
    let size_after_update = || {
        add(1);
        a.run(first.snapshot()).unwrap();
        std::fs::metadata(&path).unwrap().len()
    };
    // The client remains one writer, so the metadata does not grow.
    assert_eq!(
        [size_after_update(), size_after_update()],
        [size_after_update(); 2]
    );
    let other = Key::<GCounter>::new("other");
    let refused = c.run(client.update(&other, Local, |count| count.increment(1)));
    assert!(matches!(refused, Err(CrdtError::TooManyKeys(_))));

    // The next update starts from a replica that lacks the earlier ones.
    a.run(a.system.shutdown());
    let _second = start(&b);
    add(10);
    let d = Node::start("four", &[b.addr()], |grains| grains);
    d.sees(3);
    assert_eq!(d.run(start_saving(&d).get(&key, Local)), Ok(13));
}

#[test]
fn unacknowledged_write_is_kept_until_a_replica_has_it() {
    let [a, b, c] = three(|grains| grains);
    let _first = start(&a);
    let client = c
        .run(builder(&c).cache_for(Duration::ZERO).start())
        .unwrap();
    let key = Key::<GCounter>::new("count");
    // The only replica stops between the client's read and its write.
    let mut update = Box::pin(client.update(&key, Local, |count| count.increment(1)));
    // Blocking the client's only runtime thread keeps the first poll from getting the reply.
    let (resume, resumed) = mpsc::channel::<()>();
    let (pause, paused) = mpsc::channel();
    c.spawn(async move {
        pause.send(()).unwrap();
        resumed.recv().unwrap_err();
    });
    paused.recv().unwrap();
    assert!(c.run(async { (&mut update).now_or_never() }).is_none());
    drop(resume);
    // Replies arrive in order, so the update's read has completed after this one.
    c.run(client.get(&key, All)).unwrap();
    a.run(a.system.shutdown());
    assert!(c.run(async { (&mut update).now_or_never() }).is_none());
    drop(update);
    assert_eq!(client.stats().keys, 1);

    let second = start(&b);
    until("the write arrives", || {
        b.run(second.get(&key, Local)) == Ok(1)
    });
    until("the key is evicted", || client.stats().keys == 0);
}
