//! Loading, saving and deleting state.

use akt::persistence::store::LogSync;
use akt_tests::durable::*;

/// How long a grain stays active without a message, by default.
const GRAIN_IDLE_SECONDS: u64 = 300;

#[tokio::test(start_paused = true)]
async fn acknowledged_writes_survive_and_transient_fields_do_not() {
    let (store, _node, a) = start().await;
    assert_eq!(a.push(1).await, Ok(1));
    let refused = Err(AskError::Handler("no".into()));
    assert_eq!(a.push_despite_err(2).await, refused);
    assert_eq!(a.push_and_err(3).await, refused);
    run(&a, |list, _| list.on_stop = Some(9)).await.unwrap();
    let again = list(&node_at(store, 0).await, "a");
    run(&again, |list, _| {
        assert_eq!((&list.items[..], list.on_stop), (&[1, 2][..], None))
    })
    .await
    .unwrap();
}

#[tokio::test(start_paused = true)]
async fn reads_and_hooks_that_change_nothing_write_nothing() {
    let (store, node, a) = start().await;
    assert_eq!(a.len_later().await, Ok(0));
    node.shutdown().await;
    assert_eq!(store.commits(), SCHEMA_COMMIT);
}

#[tokio::test(start_paused = true)]
async fn shutdown_commits_tells_and_the_stop_hook() {
    let (store, node, a) = start().await;
    store.inject(Fault::Slow(secs(1)));
    drop(run(&a, |list, _| list.on_stop = Some(2)));
    a.push(1).tell().unwrap();
    settle().await;
    node.shutdown().await;
    store.heal();
    assert_eq!(stored(&store, "a").await, [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn passivation_keeps_the_state() {
    let (_, node, a) = start().await;
    a.push(1).await.unwrap();
    pass(2 * GRAIN_IDLE_SECONDS).await;
    assert_eq!(node.grains().count(), 0);
    assert_eq!(a.push(2).await, Ok(2));
}

#[tokio::test(start_paused = true)]
async fn deletion_resets_the_state() {
    let (store, node, a) = start().await;
    a.push(1).await.unwrap();
    run(&a, |_, ctx| ctx.delete_state()).await.unwrap();
    assert_eq!(a.items().await.unwrap(), [0_u64; 0]);
    node.shutdown().await;
    assert_eq!(
        store
            .activate(vec![entity("List", "a")], LogSync::Awaited)
            .await
            .unwrap()[0]
            .snapshot
            .state,
        None
    );
}

#[tokio::test(start_paused = true)]
async fn panic_and_fail_roll_back_only_their_own_handler() {
    let (store, _node, a) = start().await;
    store.inject(Fault::Slow(secs(1)));
    let replies = join_all([1, 2, 13, 3].map(|item| a.push(item).into_future())).await;
    assert_eq!(replies, [Ok(1), Ok(2), Err(AskError::Panicked), Ok(3)]);
    let failed = run(&a, |list, ctx| {
        list.items.clear();
        ctx.fail("planned");
    });
    assert_eq!(failed.await, Err(AskError::NoReply));
    assert_eq!(a.items().await.unwrap(), [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn timer_callbacks_are_saved() {
    let (store, _node, a) = start().await;
    run(&a, |_, ctx| {
        ctx.timer("t")
            .run_once(secs(1), |list, _| list.items.push(1))
    })
    .await
    .unwrap();
    pass(2).await;
    assert_eq!(stored(&store, "a").await, [1]);
}

#[tokio::test(start_paused = true)]
async fn oversized_state_is_rejected() {
    let (_, _node, a) = start().await;
    a.push(1).await.unwrap();
    let error = run(&a, |list, _| list.text = "x".repeat(5 << 20))
        .await
        .unwrap_err();
    assert!(
        error.to_string().contains("state too large") && !error.is_transient(),
        "{error}"
    );
    assert_eq!(a.push(2).await, Ok(2));
}

#[actor(name = "akt-tests.Total", durable)]
struct Total(u64, #[transient] Log);

#[handlers]
impl Total {
    #[on(start)]
    fn start(&mut self) {
        self.1.add(self.0.to_string());
    }

    #[handler]
    fn add(&mut self, amount: u64) -> u64 {
        self.0 += amount;
        assert!(amount != 13, "planned");
        self.0
    }
}

#[tokio::test(start_paused = true)]
async fn named_actor_loads_before_its_start_hook() {
    let (store, node, _) = start().await;
    let log = Log::default();
    let first = node
        .system()
        .spawn(Total(5, log.clone()))
        .name("total")
        .await
        .unwrap();
    assert_eq!(first.add(1).await, Ok(6));
    let other = node_at(store, 0).await;
    let second = other
        .system()
        .spawn(Total(5, log.clone()))
        .name("total")
        .await
        .unwrap();
    assert_eq!(log.all(), ["5", "6"]);
    assert_eq!(kind(first.add(1).await), Superseded);
    assert_eq!(first.stopped().await.reason, StopReason::Failed);
    assert_eq!(second.add(1).await, Ok(7));

    let unnamed = node.system().spawn(Total(0, log)).await.unwrap_err();
    assert!(unnamed.to_string().contains(".name("), "{unnamed}");
}

#[tokio::test(start_paused = true)]
async fn named_actor_reloads_after_a_resume_and_outlasts_an_outage() {
    let (store, node, _) = start().await;
    let spawn = node.system().spawn(Total(5, Log::default())).name("total");
    let total = spawn
        .decide(|_| akt::supervision::DirectiveOnce::Resume)
        .await
        .unwrap();
    assert_eq!(total.add(13).await, Err(AskError::Panicked));
    assert_eq!(total.add(1).await, Ok(6));
    store.inject(Fault::Down);
    assert_eq!(kind(total.add(1).await), OutcomeUnknown);
    for _ in 0..30 {
        assert_eq!(kind(total.add(1).await), Unavailable);
        pass(1).await;
    }
    store.heal();
    pass(3).await;
    assert_eq!(total.add(1).await, Ok(8));
}

#[tokio::test(start_paused = true)]
async fn message_after_a_resumed_failure_sees_reloaded_state() {
    let (_, node, _) = start().await;
    let spawn = node.system().spawn(List::default()).name("list");
    let list = spawn
        .decide(|_| akt::supervision::DirectiveOnce::Resume)
        .await
        .unwrap();
    for length in 1..50 {
        drop(run(&list, |list, ctx| {
            list.items.push(0);
            ctx.fail("planned");
        }));
        assert_eq!(list.push(1).await, Ok(length));
    }
}
