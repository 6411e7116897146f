//! Store failures, fencing and damaged records.

use akt::persistence::store::{LogSync, Snapshot, Write};

use crate::durable::fixtures::*;

#[tokio::test(start_paused = true)]
async fn errors_say_whether_the_write_may_have_happened() {
    for (fault, expected, length) in [
        (Fault::Down, Unavailable, 1),
        (Fault::Full, Unavailable, 1),
        (Fault::LostAck, OutcomeUnknown, 2),
        (Fault::Stalled, OutcomeUnknown, 1),
    ] {
        let (store, _node, a) = start().await;
        store.inject(Fault::Stalled);
        let sent = a.push(1).into_future();
        let behind = a.push(2).into_future();
        pass(1).await;
        store.inject(fault);
        assert_eq!(
            (kind(sent.await), kind(behind.await)),
            (expected, Unavailable),
            "{fault:?}"
        );
        store.heal();
        assert_eq!(a.push(3).await, Ok(length), "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn activation_fails_during_an_outage_and_recovers() {
    let (store, node, _) = start().await;
    for fault in [Fault::Down, Fault::Slow(secs(60))] {
        store.inject(fault);
        for _ in 0..20 {
            assert_eq!(kind(list(&node, "b").items().await), Unavailable);
        }
    }
    store.heal();
    // After such a long outage, a load needs a read of the list of hosts, and the last one is still stuck.
    pass(11).await;
    assert_eq!(list(&node, "b").push(1).await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn superseded_activation_gets_no_write_acknowledged() {
    let (store, _node, old) = start().await;
    let new = list(&node_at(store.clone(), 0).await, "a");
    assert_eq!(new.push(1).await, Ok(1));
    // This would leave the stale state unchanged, but changes the current one.
    run(&old, |list, _| list.items.clear()).await.unwrap();
    assert_eq!(new.items().await, Ok(vec![]));

    let (store, _node, alone) = start().await;
    alone.push(1).await.unwrap();
    supersede(&store, entity("List", "a")).await;
    assert_eq!(kind(alone.push(2).await), Superseded);
    assert_eq!(alone.items().await.unwrap(), [1]);
}

#[tokio::test(start_paused = true)]
async fn undecodable_state_fails_only_its_entity_and_is_kept() {
    for bytes in [&b""[..], b"\x01garbage", b"\x02newer"] {
        let (store, node, a) = start().await;
        let id = entity("List", "bad");
        store
            .activate(vec![id.clone()], LogSync::Awaited)
            .await
            .unwrap();
        let mut write = Write::new(id.clone(), 1, 0);
        let state = Some(bytes.into());
        write.snapshot = Some(Snapshot { state, event: 0 });
        store.commit(vec![write.clone()]).await.unwrap();
        let result = list(&node, "bad").push(1).await;
        assert!(
            format!("{result:?}").contains("/grain/List/bad"),
            "{result:?}"
        );
        assert_eq!(kind(result), Corrupt);
        assert_eq!(a.push(1).await, Ok(1));
        node.shutdown().await;
        assert_eq!(
            Some(
                store
                    .activate(vec![id], LogSync::Awaited)
                    .await
                    .unwrap()
                    .remove(0)
                    .snapshot
            ),
            write.snapshot
        );
    }
}

#[tokio::test(start_paused = true)]
async fn concurrent_recoveries_are_capped() {
    const CONCURRENT_RECOVERIES: usize = 256;
    let (store, node, _) = start().await;
    store.inject(Fault::Slow(secs(1)));
    let began = tokio::time::Instant::now();
    let keys = 0..4 * CONCURRENT_RECOVERIES;
    let replies =
        join_all(keys.map(|key| list(&node, &key.to_string()).items().into_future())).await;
    assert!(replies.iter().all(Result::is_ok));
    assert!(began.elapsed() >= secs(4));
}

#[tokio::test(start_paused = true)]
async fn first_write_of_a_killed_activation_is_seen_or_refused() {
    for delay in [0, 500, 1500] {
        let (store, _node, a) = start().await;
        store.inject(Fault::Slow(secs(1)));
        let write = a.push(1).into_future();
        let _ = tokio::time::timeout(
            std::time::Duration::from_millis(delay + 1),
            std::future::pending::<()>(),
        )
        .await;
        a.kill();
        store.heal();
        let read = a.items().await.unwrap();
        let is_acknowledged = write.await.is_ok();
        assert_eq!(a.items().await.unwrap(), read);
        assert_eq!(read.len(), usize::from(is_acknowledged));
    }
}
