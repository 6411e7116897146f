//! Nothing leaves a handler before its state is committed.

use crate::durable::fixtures::*;

/// How many outputs may wait for a commit before the grain stops handling messages.
const PENDING_OUTPUTS: usize = 1024;

/// How many outputs a grain holds at most.
const OUTPUTS_MAX: u64 = 65_536;

#[tokio::test(start_paused = true)]
async fn writes_share_commits_and_replies_wait_for_them() {
    let (store, node, a) = start().await;
    store.inject(Fault::Stalled);
    let mut calls: Vec<_> = (0..200)
        .map(|call| {
            list(&node, ["a", "b", "c", "d"][call % 4])
                .push(1)
                .into_future()
        })
        .collect();
    calls.push(a.len_later().into_future());
    let mut read = a.items().into_future();
    pass(1).await;
    assert!(calls.iter_mut().all(|call| call.now_or_never().is_none()));
    assert!((&mut read).now_or_never().is_none());
    store.heal();
    assert!(join_all(calls).await.iter().all(Result::is_ok));
    assert_eq!(read.await.unwrap().len(), 50);
    assert!(store.commits() <= SCHEMA_COMMIT + 4, "{}", store.commits());
}

#[tokio::test(start_paused = true)]
async fn every_kind_of_message_waits_for_the_commit() {
    for commits in [true, false] {
        let (store, node, a) = start().await;
        let log = Log::default();
        let to = node.system().spawn(Recorder(log.clone())).await.unwrap();
        let (sender, mut stream) = Streaming::channel(4);
        store.inject(Fault::Stalled);
        let call = run(&a, move |_, ctx| {
            to.note("tell".into()).tell().unwrap();
            ctx.request(to.note("request".into()))
                .then(|_, _, _| ())
                .unwrap();
            to.note("after".into()).after(secs(1)).unwrap();
            ctx.pipe(to.note("pipe".into()).into_future())
                .then(|_, _, _| ());
            sender.try_send(1).unwrap();
        });
        pass(2).await;
        assert!(log.all().is_empty() && stream.next().now_or_never().is_none());
        if commits {
            store.heal()
        } else {
            store.inject(Fault::Full)
        }
        assert_eq!(call.await.is_ok(), commits);
        assert_eq!(stream.next().await.unwrap().is_ok(), commits);
        pass(2).await;
        for text in ["tell", "request", "after", "pipe"] {
            assert_eq!(log.count(text), usize::from(commits), "{text}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn panic_discards_the_messages_of_its_handler() {
    let (_, node, a) = start().await;
    let b = list(&node, "b");
    let failed = run(&a, move |_, ctx| {
        b.push(1).tell().unwrap();
        ctx.send_durable(b.push(2));
        panic!("planned");
    });
    assert_eq!(failed.await, Err(AskError::Panicked));
    pass(10).await;
    assert_eq!(list(&node, "b").items().await.unwrap(), [0_u64; 0]);
}

#[tokio::test(start_paused = true)]
async fn awaited_ask_waits_for_earlier_handlers() {
    let (store, _node, a) = start().await;
    let (_, _other, b) = start().await;
    store.inject(Fault::Stalled);
    a.push(1).tell().unwrap();
    let relayed = a.relay(vec![b.clone()]).into_future();
    pass(1).await;
    assert_eq!(b.items().await.unwrap(), [0_u64; 0]);
    store.heal();
    assert_eq!(relayed.await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn cycles_are_detected_through_the_gate() {
    let (store, node, a) = start().await;
    store.inject(Fault::Slow(secs(1)));
    a.push(1).tell().unwrap();
    let error = soon(a.relay(vec![a.clone(), list(&node, "b")]))
        .await
        .unwrap_err();
    assert!(error.to_string().contains("deadlock"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn held_messages_wait_for_capacity_in_order() {
    let (_, node, a) = start().await;
    let spawn = node.system().spawn(List::default()).name("small");
    let small = spawn.mailbox(MailboxKind::bounded(2)).await.unwrap();
    a.send_all(small.clone(), 50).await.unwrap();
    assert_eq!(small.items().await.unwrap(), Vec::from_iter(100..150));
}

#[tokio::test(start_paused = true)]
async fn kept_reply_waits_for_the_handler_that_sends_it() {
    let (store, _node, a) = start().await;
    let kept = a.push_and_wait(1).into_future();
    pass(1).await;
    store.inject(Fault::Full);
    let answer = run(&a, |list, _| {
        list.items.push(2);
        list.waiting.take().unwrap().ok(7);
    });
    assert_eq!(kind(answer.await), Unavailable);
    // Its own handler was committed, so "nothing was written" would be false.
    assert_eq!(kind(kept.await), OutcomeUnknown);
}

#[tokio::test(start_paused = true)]
async fn slow_store_applies_backpressure() {
    let (store, _node, a) = start().await;
    let log = Log::default();
    store.inject(Fault::Stalled);
    let calls: Vec<_> = vec![log.clone(); 3000]
        .into_iter()
        .map(|log| run(&a, move |_, _| log.add("ran")))
        .collect();
    pass(1).await;
    assert_eq!(log.count("ran"), PENDING_OUTPUTS);
    store.heal();
    assert!(soon(join_all(calls)).await.iter().all(Result::is_ok));
}

#[tokio::test(start_paused = true)]
async fn tells_to_a_stuck_actor_are_bounded_and_none_is_lost() {
    let (_, node, a) = start().await;
    let log = Log::default();
    let stuck = node
        .system()
        .spawn(Recorder(log.clone()))
        .mailbox(MailboxKind::bounded(1))
        .await
        .unwrap();
    stuck.suspend().unwrap();
    let target = stuck.clone();
    let flood = run(
        &a,
        move |_, _| while target.note(String::new()).tell().is_ok() {},
    );
    assert_eq!(flood.await, Err(AskError::Timeout));
    pass(31).await;
    stuck.reinstate().unwrap();
    assert_eq!(a.items().await, Ok(vec![]));
    stuck.note("last".into()).await.unwrap();
    assert_eq!(log.count("") as u64, OUTPUTS_MAX);
    assert_eq!(node.system().dead_letter_count(), 0);
}

#[tokio::test(start_paused = true)]
async fn forwarded_reply_does_not_deny_the_first_commit() {
    let (_, _node, a) = start().await;
    let (full, _other, b) = start().await;
    full.inject(Fault::Full);
    let forwarded = a.push_and_wait(1).into_future();
    run(&a, move |list, _| {
        b.push(1)
            .reply_to(list.waiting.take().unwrap())
            .tell()
            .unwrap()
    })
    .await
    .unwrap();
    assert_eq!(kind(forwarded.await), OutcomeUnknown);
}
