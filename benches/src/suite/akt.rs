//! Adapter for akt, using the API shown in the README.

#![allow(
    missing_docs,
    unreachable_pub,
    missing_debug_implementations,
    clippy::missing_panics_doc,
    clippy::expect_used,
    reason = "handlers are `pub` by their meaning, and a bench stops at the first failure"
)]

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::suite::count::{Branch, STARTED, Tally};
use akt::prelude::*;
use tokio::runtime::Runtime;

use crate::suite::frame::{Framework, Work, relay, tokio_runtime};

pub const HOW: &str = "system.spawn(..).start(); actor.hit(value).tell(), actor.sum().await";

pub const HOW_GUARDED: &str =
    "system.spawn(..).name(..).await; actor.sum().timeout(..).await, as GoAkt requires";

const ASK_TIMEOUT: Duration = Duration::from_secs(5);

/// With `IS_GUARDED`, each counter is named and its start is awaited, and each ask has a timeout.
#[derive(Clone)]
pub struct Akt<const IS_GUARDED: bool = false> {
    pub runtime: &'static Runtime,
    pub system: ActorSystem,
}

#[actor]
pub struct Counter(pub Tally);

#[handlers]
impl Counter {
    /// Reports the start from inside the actor, as the other adapters do.
    #[on(start)]
    fn started(&mut self) {
        STARTED.add();
    }

    #[handler]
    pub fn hit(&mut self, value: u64) {
        self.0.hit(value);
    }

    #[handler]
    pub fn sum(&self) -> u64 {
        self.0.sum()
    }
}

#[actor]
pub struct Node(pub Option<NodeRef>);

#[handlers]
impl Node {
    #[handler]
    pub fn link(&mut self, next: NodeRef) {
        self.0 = Some(next);
    }

    #[handler]
    pub fn token(&mut self, hops: u64) {
        relay::<Akt>(self.0.as_ref(), hops);
    }
}

#[actor]
struct Inside;

#[handlers]
impl Inside {
    #[handler]
    pub async fn run(&mut self, work: Work) {
        work.await;
    }
}

#[actor]
struct Tree {
    branch: Branch,
    parent: Option<TreeRef>,
}

#[handlers]
impl Tree {
    #[on(start)]
    fn grow(&mut self, ctx: &mut Ctx<Self>) -> Result<(), StartError> {
        if let Some(leaf) = self.branch.leaf() {
            self.report(leaf, ctx);
            return Ok(());
        }
        for branch in self.branch.children() {
            let parent = Some(ctx.this());
            ctx.spawn(Self { branch, parent })
                .start()
                .map_err(StartError::new)?;
        }
        Ok(())
    }

    #[handler]
    pub fn add(&mut self, sum: u64, ctx: &mut Ctx<Self>) {
        if let Some(total) = self.branch.add(sum) {
            self.report(total, ctx);
        }
    }

    fn report(&self, sum: u64, ctx: &mut Ctx<Self>) {
        Branch::report(self.parent.as_ref(), sum, |parent, sum| {
            parent.add(sum).tell().expect("the parent waits");
        });
        ctx.stop();
    }
}

impl Akt {
    /// Starts a system with one worker per runtime thread.
    pub fn on(runtime: &'static Runtime) -> Self {
        let system = runtime.block_on(async { ActorSystem::new("peers") });
        let system = system.expect("the system starts");
        Self { runtime, system }
    }
}

impl<const IS_GUARDED: bool> Framework for Akt<IS_GUARDED> {
    type Counter = CounterRef;
    type Node = NodeRef;

    fn start() -> Self {
        let Akt { runtime, system } = Akt::on(tokio_runtime());
        Self { runtime, system }
    }

    fn task(&self, _lane: usize, work: impl Future<Output = ()> + Send + 'static) {
        self.runtime.spawn(work);
    }

    async fn counter(&self, tally: Tally) -> CounterRef {
        static NEXT_NAME: AtomicU64 = AtomicU64::new(0);
        let spawn = self.system.spawn(Counter(tally));
        if IS_GUARDED {
            let name = NEXT_NAME.fetch_add(1, Ordering::Relaxed).to_string();
            return spawn.name(name).await.expect("the actor starts");
        }
        spawn.start().expect("the system runs")
    }

    #[inline]
    fn hit(to: &CounterRef, value: u64) {
        to.hit(value).tell().expect("the actor runs");
    }

    async fn sum(of: &CounterRef) -> u64 {
        if IS_GUARDED {
            let sum = of.sum().timeout(ASK_TIMEOUT).await;
            return sum.expect("the actor answers");
        }
        of.sum().await.expect("the actor answers")
    }

    fn stop(&self, actor: CounterRef) {
        actor.stop();
    }

    async fn node(&self) -> NodeRef {
        let node = self.system.spawn(Node(None)).await;
        node.expect("the actor starts")
    }

    fn link(from: &NodeRef, to: &NodeRef) {
        from.link(to.clone()).tell().expect("the actor runs");
    }

    #[inline]
    fn token(to: &NodeRef, hops: u64) {
        to.token(hops).tell().expect("the actor runs");
    }

    async fn inside(&self, work: Work) {
        let actor = self.system.spawn(Inside).await.expect("the actor starts");
        actor.run(work).tell().expect("the actor runs");
    }

    async fn tree(&self, leaves: u64) {
        let top = Tree {
            branch: Branch::new(0, leaves),
            parent: None,
        };
        self.system.spawn(top).await.expect("the actor starts");
    }
}
