//! Delegated replies, and detecting that a caller has stopped waiting.

use std::future::Future;
use std::time::Duration;

use akt::prelude::*;
use akt_tests::support::{Latch, Log, in_virtual_time, on_every_runtime, settle, soon, task};

/// Defers or delegates its replies in every supported way.
#[actor]
#[derive(Default)]
struct Clerk {
    kept: Vec<Reply<String>>,
    latch: Latch,
}

#[handlers]
impl Clerk {
    /// Stores the reply handle until `call`.
    #[handler]
    pub fn keep(&mut self, reply: Reply<String>) {
        self.kept.push(reply);
    }

    /// Like `keep`, but does not return immediately.
    #[handler]
    pub async fn keep_slowly(&mut self, reply: Reply<String>) {
        self.kept.push(reply);
        tokio::task::yield_now().await;
    }

    /// Delegates the reply to `other`.
    #[handler]
    pub fn pass_on(&mut self, other: ClerkRef, reply: Reply<String>) {
        other.keep().reply_to(reply).tell().expect("alive");
    }

    /// Delegates the reply to `other`, whole or in `parts`, then asks `friend`.
    #[handler]
    pub async fn pass_on_and_ask(
        &mut self,
        other: ClerkRef,
        friend: FriendRef,
        parts: usize,
        mut reply: Reply<String>,
    ) {
        for _ in 1..parts {
            let part = reply.split();
            other.keep().reply_to(part).tell().expect("alive");
        }
        other.keep().reply_to(reply).tell().expect("alive");
        let answer = friend.hello().await;
        other.call(format!("{answer:?}")).tell().expect("alive");
    }

    /// Replies from a future that does not hold up the mailbox.
    #[handler]
    pub fn later(&mut self) -> impl Future<Output = String> + Send + use<> {
        let latch = self.latch.clone();
        async move {
            latch.wait().await;
            "later".into()
        }
    }

    /// Stashes the message until `call`.
    #[handler]
    pub fn stashed(&mut self, reply: Reply<String>, ctx: &mut Ctx<Self>) {
        let me = ctx.this();
        ctx.stash(me.keep().reply_to(reply)).expect("room");
    }

    /// Asks `friend` while holding the reply handle.
    #[handler]
    pub async fn ask_first(&mut self, friend: FriendRef, reply: Reply<String>) {
        reply.ok(format!("{:?}", friend.hello().await));
    }

    #[handler]
    pub async fn ask(&mut self, friend: FriendRef) -> String {
        format!("{:?}", friend.hello().await)
    }

    #[handler]
    pub fn call(&mut self, answer: String) {
        for reply in self.kept.drain(..) {
            reply.ok(answer.clone());
        }
    }

    #[handler]
    pub fn kept(&self) -> usize {
        self.kept.len()
    }
}

/// Waits for a clerk's reply.
#[actor(reentrancy = exclusive)]
struct Friend {
    log: Log,
}

#[derive(Clone, Copy, Debug)]
enum How {
    Kept,
    KeptSlowly,
    PassedOn,
    Later,
    Stashed,
}

#[handlers]
impl Friend {
    #[handler]
    pub async fn wait(&mut self, how: How, clerk: ClerkRef, other: ClerkRef) -> String {
        let answer = match how {
            How::Kept => clerk.keep().await,
            How::KeptSlowly => clerk.keep_slowly().await,
            How::PassedOn => clerk.pass_on(other).await,
            How::Later => clerk.later().await,
            How::Stashed => clerk.stashed().await,
        };
        format!("{answer:?}")
    }

    #[handler]
    pub async fn wait_for_both(
        &mut self,
        clerk: ClerkRef,
        other: ClerkRef,
        parts: usize,
        ctx: &mut Ctx<Self>,
    ) -> String {
        let answer = clerk.pass_on_and_ask(other, ctx.this(), parts).await;
        format!("{answer:?}")
    }

    #[handler]
    pub async fn wait_for_first(&mut self, clerk: ClerkRef, ctx: &mut Ctx<Self>) -> String {
        format!("{:?}", clerk.ask_first(ctx.this()).await)
    }

    /// Makes an exclusive request.
    #[handler]
    pub fn request(&mut self, clerk: ClerkRef, ctx: &mut Ctx<Self>) {
        let sent = ctx.request(clerk.keep());
        let sent = sent.then(|this: &mut Self, _, answer| this.log.add(format!("{answer:?}")));
        sent.expect("room");
    }

    #[handler]
    pub fn hello(&mut self) -> String {
        "hello".into()
    }
}

async fn people(system: &ActorSystem) -> (FriendRef, ClerkRef, ClerkRef, Latch, Log) {
    let latch = Latch::default();
    let log = Log::default();
    let clerk = Clerk {
        latch: latch.clone(),
        ..Clerk::default()
    };
    let friend = Friend { log: log.clone() };
    (
        system.spawn(friend).await.unwrap(),
        system.spawn(clerk).await.unwrap(),
        system.spawn(Clerk::default()).await.unwrap(),
        latch,
        log,
    )
}

#[test]
fn drain_waits_for_deferred_replies() {
    on_every_runtime(|system| async move {
        let (friend, clerk, other, latch, log) = people(&system).await;
        let asks = task(clerk.later().into_future());
        latch.reached().await;
        clerk.drain();
        settle().await;
        assert!(!clerk.is_stopped());
        latch.open(1);
        assert_eq!(soon(asks).await, Ok("later".into()));
        soon(clerk.stopped()).await;
        // Draining also waits for replies to the actor's own requests.
        soon(friend.request(other.clone())).await.unwrap();
        friend.drain();
        settle().await;
        while soon(other.kept()).await != Ok(1) {}
        soon(other.call("heard".into())).await.unwrap();
        soon(friend.stopped()).await;
        assert_eq!(log.all(), [r#"Ok("heard")"#]);
    });
}

#[test]
fn ask_after_giving_reply_away_is_not_a_deadlock() {
    on_every_runtime(|system| async move {
        for how in [How::Kept, How::KeptSlowly, How::PassedOn, How::Later] {
            let (friend, clerk, other, latch, _) = people(&system).await;
            let waits = task(friend.wait(how, clerk.clone(), other.clone()).into_future());
            match how {
                How::Later => latch.reached().await,
                How::PassedOn => while soon(other.kept()).await != Ok(1) {},
                _ => while soon(clerk.kept()).await != Ok(1) {},
            }
            // This waits until the friend gets its reply, which another actor can send.
            let asks = task(clerk.ask(friend.clone()).into_future());
            settle().await;
            if matches!(how, How::Kept | How::KeptSlowly) {
                // Only the clerk holds the reply handle, so this is a real deadlock that goes
                // undetected.
                friend.kill();
                assert_eq!(soon(asks).await, Ok("Err(Stopped)".into()), "{how:?}");
                continue;
            }
            latch.open(1);
            other.call("called".into()).tell().unwrap();
            assert!(soon(waits).await.unwrap().starts_with("Ok("), "{how:?}");
            assert_eq!(soon(asks).await, Ok(r#"Ok("hello")"#.into()), "{how:?}");
        }
    });
}

#[test]
fn ask_after_forwarding_reply_is_not_a_deadlock() {
    on_every_runtime(|system| async move {
        for parts in 1..=2 {
            let (friend, clerk, other, _, _) = people(&system).await;
            let waits = friend.wait_for_both(clerk, other.clone(), parts);
            let waits = task(waits.into_future());
            while soon(other.kept()).await != Ok(parts) {}
            settle().await;
            other.call("called".into()).tell().unwrap();
            assert_eq!(soon(waits).await, Ok(r#"Ok("called")"#.into()), "{parts}");
        }
    });
}

#[test]
fn ask_while_holding_or_stashing_reply_is_a_deadlock() {
    on_every_runtime(|system| async move {
        let (friend, clerk, other, _, _) = people(&system).await;
        let told = soon(friend.wait_for_first(clerk.clone())).await.unwrap();
        assert!(told.contains("Deadlock"), "{told}");
        let waits = friend.wait(How::Stashed, clerk.clone(), other);
        let waits = task(waits.into_future());
        while !clerk.stats().is_ok_and(|stats| stats.stashed == 1) {
            tokio::task::yield_now().await;
        }
        settle().await;
        let told = soon(clerk.ask(friend)).await.unwrap();
        assert!(told.contains("Deadlock"), "{told}");
        clerk.stop();
        assert_eq!(soon(waits).await, Ok("Err(Stopped)".into()));
    });
}

#[test]
fn holder_of_exclusive_requests_reply_may_ask() {
    on_every_runtime(|system| async move {
        let (friend, clerk, _, _, log) = people(&system).await;
        soon(friend.request(clerk.clone())).await.unwrap();
        while soon(clerk.kept()).await != Ok(1) {}
        let asks = task(clerk.ask(friend.clone()).into_future());
        settle().await;
        friend.kill();
        assert_eq!(soon(asks).await, Ok("Err(Stopped)".into()));
        assert!(log.all().is_empty());
    });
}

/// Checks whether its caller is still waiting.
#[actor]
struct Diligent {
    latch: Latch,
    log: Log,
}

#[handlers]
impl Diligent {
    #[handler]
    pub async fn work(&mut self, ctx: &mut Ctx) -> Result<(), String> {
        for _ in 0..2 {
            self.log.add(format!("{}", ctx.is_abandoned()));
            self.latch.wait().await;
        }
        self.log.add(format!("{}", ctx.is_abandoned()));
        Ok(())
    }

    #[handler]
    pub fn at_once(&mut self, ctx: &Ctx<Self>) -> bool {
        ctx.is_abandoned()
    }
}

async fn diligent(system: &ActorSystem) -> (DiligentRef, Latch, Log) {
    let latch = Latch::default();
    let log = Log::default();
    let actor = Diligent {
        latch: latch.clone(),
        log: log.clone(),
    };
    (system.spawn(actor).await.unwrap(), latch, log)
}

#[test]
fn handler_sees_dropped_caller() {
    on_every_runtime(|system| async move {
        let (actor, latch, log) = diligent(&system).await;
        let mut ask = Box::pin(actor.work().into_future());
        tokio::select! {
            biased;
            _ = &mut ask => panic!("nobody opened the latch"),
            () = latch.reached() => {}
        }
        latch.open(1);
        latch.reached().await;
        drop(ask);
        latch.open(1);
        assert_eq!(soon(actor.at_once()).await, Ok(false), "another message");
        assert_eq!(log.all(), ["false", "false", "true"]);
        // An ask canceled before its handler starts is abandoned from the beginning.
        let blocks = task(actor.work().into_future());
        latch.reached().await;
        drop(actor.work().into_future());
        latch.open(4);
        soon(blocks).await.unwrap();
        soon(actor.at_once()).await.unwrap();
        assert_eq!(
            log.all()[3..],
            ["false", "false", "false", "true", "true", "true"]
        );
    });
}

#[test]
fn tell_is_never_abandoned_but_expired_ask_is() {
    in_virtual_time(|system| async move {
        let (actor, latch, log) = diligent(&system).await;
        actor.work().tell().unwrap();
        latch.open(2);
        soon(actor.at_once()).await.unwrap();
        assert_eq!(log.all(), ["false"; 3]);
        let limit = Duration::from_secs(1);
        let mut asked = std::pin::pin!(actor.work().timeout(limit).into_future());
        // An ask that timed out is abandoned even if its future has not been dropped.
        assert_eq!(soon(asked.as_mut()).await, Err(AskError::Timeout));
        latch.open(2);
        soon(actor.at_once()).await.unwrap();
        assert_eq!(log.all()[3..], ["false", "true", "true"]);
    });
}

/// Blocks the thread until `future` completes.
fn spin_on<F: IntoFuture>(future: F) -> F::Output {
    let mut future = std::pin::pin!(future.into_future());
    let start = tokio::time::Instant::now();
    loop {
        if let Some(output) = futures_util::FutureExt::now_or_never(&mut future) {
            return output;
        }
        assert!(start.elapsed().as_secs() < 30, "blocked for too long");
        std::thread::yield_now();
    }
}

#[actor]
struct Blocker;

#[handlers]
impl Blocker {
    #[handler]
    pub async fn start(&self, other: BlockerRef, ctx: &Ctx<Self>) -> String {
        format!("{:?}", other.block_on_ask(ctx.this()).await)
    }

    #[handler]
    pub fn block_on_ask(&self, caller: BlockerRef) -> String {
        format!("{:?}", spin_on(caller.ping()))
    }

    #[handler]
    pub async fn start_cycle(&self, second: BlockerRef, third: BlockerRef, ctx: &Ctx<Self>) {
        // Only a handler that has resumed postpones deadlock detection for its next ask.
        for _ in 0..10 {
            second.ping().await.unwrap();
        }
        // Either this ask or the third actor's fails, whichever closes the cycle.
        let reply = second.block_on_stop(ctx.this(), third).await;
        assert!(matches!(reply, Ok(()) | Err(AskError::Deadlock(_))));
    }

    #[handler]
    pub fn block_on_stop(&self, first: BlockerRef, third: BlockerRef) {
        third.ping_then_stop(first).tell().unwrap();
        spin_on(third.stopped());
    }

    #[handler]
    pub async fn ping_then_stop(&self, first: BlockerRef, ctx: &Ctx<Self>) {
        let _ = first.ping().await;
        ctx.this().stop();
    }

    #[handler]
    pub fn ping(&self) {}
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sync_handler_that_blocks_on_its_caller_is_a_deadlock() {
    let system = ActorSystem::new("blocking").unwrap();
    let caller = system.spawn(Blocker).await.unwrap();
    let callee = system.spawn(Blocker).await.unwrap();
    // Repeated, because only an ask to an idle callee postpones the detection.
    for _ in 0..3 {
        let told = soon(caller.start(callee.clone())).await.unwrap();
        assert!(told.contains("Deadlock"), "{told}");
        soon(callee.ping()).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cycle_through_a_sync_handler_that_blocks_on_a_stop_is_broken() {
    let system = ActorSystem::new("blocking").unwrap();
    let first = system.spawn(Blocker).await.unwrap();
    let second = system.spawn(Blocker).await.unwrap();
    // In some rounds, the worker yields between the last ask and the callee's turn.
    for _ in 0..100 {
        let third = system.spawn(Blocker).await.unwrap();
        soon(first.start_cycle(second.clone(), third))
            .await
            .unwrap();
        soon(second.ping()).await.unwrap();
    }
}
