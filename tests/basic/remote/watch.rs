//! Death watch across nodes.

use akt::remote::ConnectionEvent;
use akt_tests::support::{Log, until};

use super::*;

#[actor(remote)]
struct Watcher(Log);

#[handlers]
impl Watcher {
    #[handler]
    pub fn follow(&self, other: WatcherRef, ctx: &mut Ctx) {
        ctx.watch(&other).unwrap();
    }

    #[handler]
    pub fn unfollow(&self, other: WatcherRef, ctx: &mut Ctx) {
        ctx.unwatch(&other);
    }

    #[handler]
    pub fn note(&self, _padding: Vec<u8>) {
        self.0.add("note");
    }

    #[handler]
    pub fn flood_and_fail(&self, other: WatcherRef, ctx: &mut Ctx) {
        (0..100).for_each(|_| other.note(vec![0; 10_000]).tell().unwrap());
        ctx.fail("planned");
    }

    #[on(terminated)]
    fn terminated(&self, terminated: Terminated) {
        self.0
            .add(format!("{} {}", terminated.path, terminated.reason));
    }
}

async fn remote(here: &Node, there: &Node, name: &str) -> WatcherRef {
    there
        .system
        .spawn(Watcher(Log::default()))
        .name(name)
        .await
        .unwrap();
    here.remote
        .lookup::<Watcher>(there.addr(), name)
        .await
        .unwrap()
}

#[tokio::test]
async fn notification_comes_once_after_the_last_message() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let log = Log::default();
    let watcher = here.system.spawn(Watcher(log.clone())).await?;
    let a = remote(&here, &there, "a").await;
    let b = remote(&here, &there, "b").await;
    let c = remote(&here, &there, "c").await;
    for other in [&a, &a, &b, &c] {
        watcher.follow(other.clone()).await?;
    }
    watcher.unfollow(b.clone()).await?;
    b.kill();
    let terminated = soon(b.stopped()).await;
    assert!(terminated.reason == StopReason::Killed && terminated.is(&b) && !terminated.is(&a));
    a.flood_and_fail(watcher).tell()?;
    until("a has failed", || log.all().len() > 100).await;
    there.system.shutdown().await;
    until("c has stopped", || log.all().len() > 101).await;
    assert_eq!(log.all()[100..], ["/user/a failed", "/user/c stopped"]);
    Ok(())
}

#[tokio::test]
async fn watch_outlasts_the_ask_timeout_and_ends_with_the_node() -> TestResult {
    let here = start(builder("a phrase for tests")?.ask_timeout(Duration::from_secs(2))).await?;
    let there = node().await?;
    let events = here
        .system
        .events()
        .subscribe::<ConnectionEvent>(akt::system::Subscribe::lagging(8));
    let actor = remote(&here, &there, "a").await;
    let mut stopped = std::pin::pin!(actor.stopped());
    assert!(
        tokio::time::timeout(Duration::from_secs(3), &mut stopped)
            .await
            .is_err()
    );
    there.remote.shutdown().await;
    assert_eq!(soon(stopped).await.reason, StopReason::NodeLost);
    assert_eq!(
        events.recv().await,
        Ok(ConnectionEvent::Connected(there.remote.node()))
    );
    assert!(matches!(
        events.recv().await,
        Ok(ConnectionEvent::Disconnected { .. })
    ));
    Ok(())
}

#[tokio::test]
async fn restarted_node_has_lost_its_actors() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let actor = remote(&here, &there, "a").await;
    there.remote.shutdown().await;
    let again = start(builder("a phrase for tests")?.bind(there.addr())).await?;
    again
        .system
        .spawn(Watcher(Log::default()))
        .name("a")
        .await?;
    assert_eq!(soon(actor.stopped()).await.reason, StopReason::NodeLost);
    Ok(())
}

#[tokio::test]
async fn is_stopped_agrees_with_stopped_unless_the_node_is_lost() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let stopped = remote(&here, &there, "stopped").await;
    let running = remote(&here, &there, "running").await;
    let clone = stopped.clone();
    assert!(!stopped.is_stopped());
    stopped.stop();
    soon(stopped.stopped()).await;
    assert!(stopped.is_stopped() && clone.is_stopped() && !running.is_stopped());

    here.system.shutdown().await;
    assert_eq!(soon(running.stopped()).await.reason, StopReason::NodeLost);
    assert!(!running.is_stopped());
    Ok(())
}
