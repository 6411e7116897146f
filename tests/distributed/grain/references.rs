//! Self-references, factories, and deadlock detection through handlers and hooks.

use std::sync::Arc;

use akt::Node;
use akt::prelude::*;
use akt_tests::support::{Latch, Log, soon, until};

/// Asks its peer from a handler or a hook, and logs the chain if that would deadlock.
#[grain(key = u8, name = "Link", factory, mailbox = bounded(4, reject))]
#[derive(Clone)]
struct Link {
    log: Log,
    on_start: Option<LinkRef>,
    on_stop: Option<LinkRef>,
}

#[handlers]
impl Link {
    #[handler]
    fn this(&self, ctx: &Ctx<Self>) -> LinkRef {
        ctx.this()
    }

    #[handler]
    fn activation(&self, ctx: &Ctx<Self>) -> u64 {
        ctx.uid()
    }

    #[handler]
    async fn relay(&mut self, route: Vec<LinkRef>) {
        if let Some((next, rest)) = route.split_first() {
            match next.relay(rest.to_vec()).await {
                Err(AskError::Deadlock(chain)) => self.log.add(&*chain),
                result => result.unwrap(),
            }
        }
    }

    #[handler]
    fn ask_on_stop(&mut self, peer: LinkRef) {
        self.on_stop = Some(peer);
    }

    #[handler]
    async fn spawn_child(&mut self, child: Box<Link>, ctx: &mut Ctx<Self>) {
        ctx.spawn(*child).await.unwrap();
    }

    #[handler]
    async fn outlive(&mut self, peer: LinkRef, latch: Latch) {
        peer.stop();
        latch.wait().await;
        peer.stopped().await;
    }

    #[on(start)]
    async fn start(&mut self) {
        self.relay(Vec::from_iter(self.on_start.clone())).await;
    }

    #[on(stop)]
    async fn stopping(&mut self) {
        self.relay(Vec::from_iter(self.on_stop.clone())).await;
    }
}

/// Grain 9 asks grain 1 in its start hook.
async fn start() -> (Node, Link) {
    let link = Link {
        log: Log::default(),
        on_start: None,
        on_stop: None,
    };
    let first = Arc::new(std::sync::OnceLock::new());
    let template = link.clone();
    let peer = Arc::clone(&first);
    let factory = move |key: &u8| Link {
        on_start: peer.get().filter(|_| *key == 9).cloned(),
        ..template.clone()
    };
    let node = Node::builder("links")
        .read_env(false)
        .handle_signals(false)
        .grain_with(factory)
        .start()
        .await
        .unwrap();
    assert!(node.remote().is_none());
    first.set(node.grain::<Link>(1)).unwrap();
    (node, link)
}

#[tokio::test(start_paused = true)]
async fn this_reactivates_a_passivated_grain() {
    let (node, _) = start().await;
    let this = node.grain::<Link>(1).this().await.unwrap();
    let first = this.activation().await.unwrap();
    assert!(this.downgrade().is_ok());
    assert_eq!(this.stopped().await.uid, first);
    assert!(!this.is_stopped());
    assert_ne!(this.activation().await.unwrap(), first);
}

#[tokio::test(start_paused = true)]
async fn cycles_between_grains_fail_with_the_chain() {
    let (node, link) = start().await;
    let [one, two, nine] = [1, 2, 9].map(|key| node.grain::<Link>(key));
    soon(one.relay(vec![two.clone(), one.clone()]))
        .await
        .unwrap();
    soon(one.relay(vec![nine])).await.unwrap();
    two.ask_on_stop(two.clone()).await.unwrap();
    two.stop();
    soon(two.activation()).await.unwrap();
    assert_eq!(
        link.log.all(),
        [
            "/grain/Link/2 → /grain/Link/1 → /grain/Link/2",
            "/grain/Link/9 → /grain/Link/1 → /grain/Link/9",
            "/grain/Link/2 → /grain/Link/2",
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn child_hooks_that_ask_their_waiting_parent_fail() {
    let (node, link) = start().await;
    let parent = node.system().spawn(link.clone()).await.unwrap();
    let child = Link {
        on_start: Some(parent.clone()),
        on_stop: Some(parent.clone()),
        ..link.clone()
    };
    soon(parent.spawn_child(Box::new(child))).await.unwrap();
    assert_eq!(link.log.all().len(), 1);
    parent.stop();
    soon(parent.stopped()).await;
    assert_eq!(link.log.all().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn waiting_for_termination_fails_the_ask_in_the_cycle() {
    let (node, link) = start().await;
    let watcher = node.grain::<Link>(1);
    let latch = Latch::default();
    let peer = node
        .system()
        .spawn(Link {
            on_stop: Some(watcher.clone()),
            ..link.clone()
        })
        .await
        .unwrap();
    let outlived = watcher.outlive(peer, latch.clone()).into_future();
    latch.reached().await;
    akt_tests::support::settle().await;
    latch.open(1);
    soon(outlived).await.unwrap();
    assert_eq!(link.log.all().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn cycle_through_a_reactivated_actor_fails() {
    let (node, link) = start().await;
    let template = link.clone();
    let actor = node
        .system()
        .spawn_with(move || template.clone())
        .name("actor")
        .reactivate()
        .await
        .unwrap();
    let grain = node.grain::<Link>(1);
    grain.relay(vec![actor, grain.clone()]).tell().unwrap();
    until("the ask fails", || !link.log.all().is_empty()).await;
    assert_eq!(
        link.log.all(),
        ["/user/actor → /grain/Link/1 → /user/actor"]
    );
}

#[tokio::test(start_paused = true)]
async fn ask_to_a_full_rejecting_grain_fails() {
    let (node, _) = start().await;
    let grain = node.grain::<Link>(1);
    while grain.activation().tell().is_ok() {}
    assert_eq!(grain.activation().await, Err(AskError::MailboxFull));
}
