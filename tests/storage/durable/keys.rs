//! Idempotency keys.

use crate::durable::fixtures::*;

#[tokio::test(start_paused = true)]
async fn retry_after_an_unknown_outcome_takes_effect_once() {
    for fault in [Fault::LostAck, Fault::Stalled] {
        let (store, _node, a) = start().await;
        store.inject(fault);
        assert_eq!(kind(a.push(1).idempotency_key("k").await), OutcomeUnknown);
        store.heal();
        assert_eq!(a.push(1).idempotency_key("k").timeout(secs(1)).await, Ok(1));
        assert_eq!(a.items().await.unwrap(), [1]);
    }
}

#[tokio::test(start_paused = true)]
async fn aliased_result_is_stored_and_repeated() {
    let (store, _node, a) = start().await;
    let failed = Ok(Err("empty".to_owned()));
    assert_eq!(a.take_last().idempotency_key("early").await, failed);
    a.push(7).await.unwrap();
    assert_eq!(a.take_last().idempotency_key("late").await, Ok(Ok(7)));

    let a = list(&node_at(store, 0).await, "a");
    a.push(8).await.unwrap();
    assert_eq!(a.take_last().idempotency_key("early").await, failed);
    assert_eq!(a.take_last().idempotency_key("late").await, Ok(Ok(7)));
}

#[tokio::test(start_paused = true)]
async fn duplicate_waits_for_the_commit_of_the_original() {
    let (store, _node, a) = start().await;
    store.inject(Fault::Stalled);
    a.push(1).idempotency_key("k").tell().unwrap();
    let duplicate = a.push(1).idempotency_key("k").into_future();
    pass(1).await;
    store.inject(Fault::LostAck);
    assert_eq!(kind(duplicate.await), OutcomeUnknown);
}

#[tokio::test(start_paused = true)]
async fn unwritten_key_outlasts_an_earlier_commit() {
    let (store, _node, a) = start().await;
    a.push(1).await.unwrap();
    store.inject(Fault::SlowCommits(secs(2)));
    a.push(2).tell().unwrap();
    pass(1).await;
    a.push(3).idempotency_key("k").tell().unwrap();
    // The commit of 2 ends, and that of 3 begins.
    pass(2).await;
    assert_eq!(a.push(3).idempotency_key("k").await, Ok(3));
}

#[tokio::test(start_paused = true)]
async fn key_does_not_count_as_new_after_a_failed_lookup() {
    let (store, _node, a) = start().await;
    a.push(1).idempotency_key("k").await.unwrap();
    store.inject(Fault::Down);
    // If the handler ran, it would panic before its write could fail.
    assert_eq!(kind(a.push(13).idempotency_key("k").await), Unavailable);
}

#[tokio::test(start_paused = true)]
async fn errors_references_and_late_replies_are_stored() {
    let (store, _node, a) = start().await;
    let kept = a.push_and_wait(1).idempotency_key("k").into_future();
    assert_eq!(
        a.push_and_wait(1).idempotency_key("k").await,
        Err(AskError::NoReply)
    );
    run(&a, |list, _| list.waiting.take().unwrap().ok(7))
        .await
        .unwrap();
    assert_eq!(kept.await, Ok(7));
    for a in [a, list(&node_at(store, 0).await, "a")] {
        assert_eq!(a.push_and_wait(1).idempotency_key("k").await, Ok(7));
        assert_eq!(
            a.push_despite_err(2).idempotency_key("k").await,
            Err(AskError::Handler("no".into()))
        );
        assert_eq!(
            a.this()
                .idempotency_key("k")
                .await
                .unwrap()
                .items()
                .await
                .unwrap(),
            [1, 2]
        );
    }
}

#[tokio::test(start_paused = true)]
async fn key_is_stored_with_its_arguments_before_a_deferred_reply() {
    let (store, _node, a) = start().await;
    let _waiting = a.push_and_wait(1).idempotency_key("k").into_future();
    assert_eq!(a.items().await.unwrap(), [1]);

    let a = list(&node_at(store, 0).await, "a");
    let other = a.push_and_wait(2).idempotency_key("k").await;
    assert_eq!(kind(other), KeyReused);
    let repeat = a.push_and_wait(1).idempotency_key("k").await;
    assert!(
        matches!(repeat, Err(AskError::ReplyNotSent(_))),
        "{repeat:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn stashed_duplicates_run_once() {
    let (_, _node, a) = start().await;
    run(&a, |_, ctx| ctx.become_(ListState::Closed))
        .await
        .unwrap();
    let calls = [(); 2].map(|()| a.push(1).idempotency_key("k").into_future());
    assert_eq!(a.items().await.unwrap(), [0_u64; 0]);
    run(&a, |_, ctx| ctx.become_(ListState::Open))
        .await
        .unwrap();
    assert_eq!(join_all(calls).await, [Ok(1), Ok(1)]);
}

#[tokio::test(start_paused = true)]
async fn panic_does_not_use_up_the_key() {
    let (_, _node, a) = start().await;
    assert_eq!(
        a.push(13).idempotency_key("k").await,
        Err(AskError::Panicked)
    );
    assert_eq!(a.push(1).idempotency_key("k").await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn invalid_keys_and_targets_are_rejected() {
    let (_, node, a) = start().await;
    let log = Log::default();
    for length in [0, 257] {
        assert_eq!(
            kind(a.push(1).idempotency_key(vec![0; length]).await),
            Rejected
        );
    }
    let plain = node.system().spawn(Recorder(log.clone())).await.unwrap();
    let error = plain
        .note("x".into())
        .idempotency_key("k")
        .await
        .unwrap_err();
    assert!(error.to_string().contains("requires a durable actor") && log.all().is_empty());
}

#[tokio::test(start_paused = true)]
async fn deadlocked_call_is_withdrawn() {
    let (_, _node, a) = start().await;
    assert_eq!(soon(a.ask_itself()).await, Ok(true));
    assert_eq!(a.items().await.unwrap(), [0_u64; 0]);
}

#[tokio::test(start_paused = true)]
async fn unstashed_message_precedes_those_behind_a_key_lookup() {
    let (store, node, a) = start().await;
    a.push(1).idempotency_key("first").await.unwrap();
    node.shutdown().await;
    let node = node_at(store, 0).await;
    let a = list(&node, "a");
    a.items().await.unwrap();
    let keyed = a.push(2).idempotency_key("second").into_future();
    let stash = run(&a, |_, ctx| {
        let this = ctx.this();
        assert!(ctx.stash(this.push(3)).is_ok());
    });
    let unstash = run(&a, |_, ctx| assert_eq!(ctx.unstash_all(), 1));
    assert_eq!(a.push(4).await, Ok(4));
    assert_eq!(keyed.await, Ok(2));
    assert_eq!(join_all([stash, unstash]).await, [Ok(()), Ok(())]);
    assert_eq!(a.items().await.unwrap(), [1, 2, 3, 4]);
}

#[tokio::test(start_paused = true)]
async fn call_waits_for_a_lookup_that_outlasts_a_write() {
    let (store, node, a) = start().await;
    a.push(1).idempotency_key("first").await.unwrap();
    node.shutdown().await;

    // This activation has not written the keys, so it must look each one up.
    let node = node_at(store.clone(), 0).await;
    let a = list(&node, "a");
    a.items().await.unwrap();
    store.inject(Fault::Slow(secs(2)));
    let write = tokio::spawn(a.push(2).into_future());
    pass(1).await;
    let keyed = tokio::spawn(a.push(3).idempotency_key("second").into_future());
    assert_eq!(write.await.unwrap(), Ok(2));
    // This wakes the grain during the lookup.
    let read = a.items().await;
    assert_eq!(keyed.await.unwrap(), Ok(3));
    assert_eq!(read, Ok(vec![1, 2, 3]));
}
