//! Durable sends and reminders.

use crate::durable::fixtures::*;
use akt::persistence::store::LogSync;

#[tokio::test(start_paused = true)]
async fn sends_arrive_promptly_and_in_order() {
    let (_, node, a) = start().await;
    let b = list(&node, "b");
    (100..1100).for_each(|item| a.forward(b.clone(), item).tell().unwrap());
    pass(1).await;
    assert_eq!(b.items().await.unwrap(), Vec::from_iter(100..1100));
}

#[tokio::test(start_paused = true)]
async fn send_is_not_read_again_before_its_deletion_is_written() {
    let (store, node, a) = start().await;
    let b = list(&node, "b");
    store.inject(Fault::SlowCommits(secs(2)));
    for item in 0..10 {
        a.forward(b.clone(), item).tell().unwrap();
        // The store refuses a write that handles a send twice, which would lose these.
        b.push(100 + item).tell().unwrap();
        pass(1).await;
    }
    pass(20).await;
    let mut items = b.items().await.unwrap();
    items.sort_unstable();
    assert_eq!(items, Vec::from_iter((0..10).chain(100..110)));
}

#[tokio::test(start_paused = true)]
async fn send_resumes_without_its_sender() {
    let (store, node, a) = start().await;
    store.inject(Fault::LostAck);
    assert_eq!(kind(a.forward(list(&node, "b"), 1).await), OutcomeUnknown);
    node.shutdown().await;
    store.heal();
    let node = node_at(store, 0).await;
    pass(20).await;
    assert_eq!(node.grains().count(), 1);
    assert_eq!(list(&node, "b").items().await.unwrap(), [1]);
}

#[tokio::test(start_paused = true)]
async fn sends_take_effect_once_under_random_faults_on_two_nodes() {
    let mut random = akt_tests::support::Seeded::new();
    let store = MemoryStore::new();
    let nodes = [
        node_at(store.clone(), 0).await,
        node_at(store.clone(), 0).await,
    ];
    let faults = [
        Fault::Down,
        Fault::Full,
        Fault::LostAck,
        Fault::Slow(secs(1)),
        Fault::Slow(secs(0)),
    ];
    for item in 100..300_u64 {
        loop {
            store.inject(faults[random.below(5) as usize]);
            let node = &nodes[random.below(2) as usize];
            match list(node, "a")
                .forward(list(node, "b"), item)
                .idempotency_key(item.to_string())
                .await
            {
                Ok(()) => break,
                Err(error) => assert!(error.is_transient(), "{error}"),
            }
        }
    }
    store.heal();
    pass(60).await;
    assert_eq!(stored(&store, "b").await, Vec::from_iter(100..300));
}

#[tokio::test(start_paused = true)]
async fn failing_send_is_kept_and_does_not_block_others() {
    let (store, node, a) = start().await;
    let b = list(&node, "b");
    for item in [1, 13, 2] {
        a.forward(b.clone(), item).tell().unwrap();
    }
    pass(100).await;
    assert_eq!(b.items().await.unwrap(), [1, 2]);
    assert_eq!(
        store
            .due(&entity("List", "b"), u64::MAX, 9)
            .await
            .unwrap()
            .len(),
        1
    );
}

#[tokio::test(start_paused = true)]
async fn unstorable_call_fails_its_handler() {
    let (_, node, a) = start().await;
    let plain = node.system().spawn(Recorder(Log::default())).await.unwrap();
    let scripts: [Script; 3] = [
        Box::new(move |_, ctx| ctx.send_durable(plain.note("x".into()))),
        Box::new(|_, ctx| {
            ctx.reminder("r")
                .once(secs(1), |me| me.script(Box::new(|_, _| ())))
        }),
        Box::new(|_, ctx| ctx.reminder("").once(secs(1), |me| me.push(1))),
    ];
    for script in scripts {
        assert_eq!(
            kind(
                run(&a, |list, ctx| {
                    list.items.push(1);
                    script(list, ctx);
                })
                .await
            ),
            Rejected
        );
    }
    assert_eq!(a.items().await.unwrap(), [0_u64; 0]);
}

#[tokio::test(start_paused = true)]
async fn reminders_fire_on_time_and_activate_their_grain() {
    let (_, _node, a) = start().await;
    run(&a, |_, ctx| {
        ctx.reminder("once").once(secs(10), |me| me.push(1));
        ctx.reminder("every").every(secs(50), |me| me.push(2));
        ctx.reminder("cron").cron(&every_minute(), |me| me.push(3));
        ctx.reminder("at")
            .at(std::time::UNIX_EPOCH + secs(70), |me| me.push(4));
        ctx.reminder("never")
            .once(std::time::Duration::MAX, |me| me.push(5));
        ctx.stop();
    })
    .await
    .unwrap();
    let mut now = 0;
    for (fired, due) in [10, 50, 60, 70, 100, 120].into_iter().enumerate() {
        pass(due - 1 - now).await;
        assert_eq!(a.items().await.unwrap().len(), fired);
        ActorRef::stop(&a);
        pass(2).await;
        assert_eq!(a.items().await.unwrap().len(), fired + 1);
        now = due + 1;
    }
    assert_eq!(a.items().await.unwrap(), [1, 2, 3, 4, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn reminders_missed_in_an_outage_fire_once() {
    let (store, node, _) = start().await;
    for key in 0..300 {
        run(&list(&node, &key.to_string()), |_, ctx| {
            ctx.reminder("a").once(secs(10), |me| me.push(1));
            ctx.reminder("b").every(secs(100), |me| me.push(2));
        })
        .await
        .unwrap();
    }
    node.shutdown().await;
    let node = node_at(store, 1050).await;
    pass(1).await;
    assert_eq!(node.grains().count(), 300);
    assert_eq!(list(&node, "7").items().await.unwrap(), [1, 2]);
    pass(50).await;
    assert_eq!(list(&node, "7").items().await.unwrap(), [1, 2, 2]);
}

#[tokio::test(start_paused = true)]
async fn canceled_or_replaced_reminder_does_not_fire_even_if_due() {
    let (_, _node, a) = start().await;
    run(&a, |_, ctx| {
        ctx.become_(ListState::Closed);
        ctx.reminder("a").every(secs(1), |me| me.push(1));
        ctx.reminder("b").once(secs(1), |me| me.push(2));
        ctx.reminder("c").once(secs(1), |me| me.push(3));
    })
    .await
    .unwrap();
    pass(20).await;
    run(&a, |_, ctx| {
        ctx.become_(ListState::Open);
        ctx.cancel_reminder("a");
        ctx.reminder("b").once(secs(1), |me| me.push(4));
    })
    .await
    .unwrap();
    pass(20).await;
    assert_eq!(a.items().await.unwrap(), [3, 4]);
}

#[tokio::test(start_paused = true)]
async fn full_store_is_retried_at_the_redelivery_interval() {
    let (store, _node, a) = start().await;
    run(&a, |_, ctx| {
        (0..200).for_each(|name| {
            ctx.reminder(&name.to_string())
                .once(secs(1), |me| me.push(1))
        })
    })
    .await
    .unwrap();
    store.inject(Fault::Full);
    pass(20).await;
    let epoch = store
        .activate(vec![entity("List", "a")], LogSync::Awaited)
        .await
        .unwrap()[0]
        .epoch;
    assert!(epoch <= 10, "{epoch} activations");
    store.heal();
    pass(20).await;
    assert_eq!(a.items().await.unwrap().len(), 200);
}
