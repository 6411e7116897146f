//! Adapter for acto, on its own runtime.
//!
//! Its mailboxes drop messages on overflow, so the capacity is set too high to reach. This reserves
//! no memory.

use acto::{AcTokio, AcTokioRuntime, ActoCell, ActoInput, ActoRef, ActoRuntime, MailboxSize};
use akt_benches::suite::count::{Branch, STARTED, Tally};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot};

use akt_benches::suite::frame::{Framework, WORKERS, Work, relay};

pub(crate) const HOW: &str = "mailbox too large to fill; actor.send(..), answers through oneshot";

#[derive(Clone)]
pub(crate) struct Acto {
    runtime: AcTokioRuntime,
    tasks: Handle,
}

type Cell<M> = ActoCell<M, AcTokioRuntime>;

#[inline]
fn tell<M: Send + 'static>(to: &ActoRef<M>, message: M) {
    assert!(to.send(message), "the actor runs and has room");
}

pub(crate) enum ToCounter {
    Hit(u64),
    Sum(oneshot::Sender<u64>),
}

async fn counter(mut cell: Cell<ToCounter>, mut tally: Tally) {
    STARTED.add();
    while let ActoInput::Message(message) = cell.recv().await {
        match message {
            ToCounter::Hit(value) => tally.hit(value),
            ToCounter::Sum(reply) => drop(reply.send(tally.sum())),
        }
    }
}

pub(crate) enum ToNode {
    Link(ActoRef<Self>),
    Token(u64),
}

async fn node(mut cell: Cell<ToNode>) {
    let mut next = None;
    while let ActoInput::Message(message) = cell.recv().await {
        match message {
            ToNode::Link(to) => next = Some(to),
            ToNode::Token(hops) => relay::<Acto>(next.as_ref(), hops),
        }
    }
}

struct Run(Work);

async fn inside(mut cell: Cell<Run>) {
    while let ActoInput::Message(run) = cell.recv().await {
        run.0.await;
    }
}

async fn tree(mut cell: Cell<u64>, mut branch: Branch, parent: Option<ActoRef<u64>>) {
    let total = if let Some(leaf) = branch.leaf() {
        leaf
    } else {
        let me = cell.me();
        for child in branch.children() {
            grow(cell.rt(), child, Some(me.clone()));
        }
        loop {
            if let ActoInput::Message(sum) = cell.recv().await
                && let Some(total) = branch.add(sum)
            {
                break total;
            }
        }
    };
    Branch::report(parent.as_ref(), total, tell);
}

fn grow(runtime: &AcTokioRuntime, branch: Branch, parent: Option<ActoRef<u64>>) {
    runtime.spawn_actor("tree", |cell| tree(cell, branch, parent));
}

impl Framework for Acto {
    type Counter = ActoRef<ToCounter>;
    type Node = ActoRef<ToNode>;

    fn start() -> Self {
        let system = AcTokio::new("peers", WORKERS).expect("the runtime starts");
        let tasks = system.with_rt(Handle::clone).expect("the runtime runs");
        let runtime = system.with_mailbox_size(Semaphore::MAX_PERMITS);
        // Dropping it would shut down the runtime.
        std::mem::forget(system);
        Self { runtime, tasks }
    }

    fn task(&self, _lane: usize, work: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(work);
    }

    async fn counter(&self, tally: Tally) -> Self::Counter {
        let spawned = self
            .runtime
            .spawn_actor("counter", |cell| counter(cell, tally));
        spawned.me
    }

    #[inline]
    fn hit(to: &Self::Counter, value: u64) {
        tell(to, ToCounter::Hit(value));
    }

    async fn sum(of: &Self::Counter) -> u64 {
        let (reply, answer) = oneshot::channel();
        tell(of, ToCounter::Sum(reply));
        answer.await.expect("the actor answers")
    }

    fn stop(&self, actor: Self::Counter) {
        // The actor returns when its last sender is dropped.
        drop(actor);
    }

    async fn node(&self) -> Self::Node {
        self.runtime.spawn_actor("node", node).me
    }

    fn link(from: &Self::Node, to: &Self::Node) {
        tell(from, ToNode::Link(to.clone()));
    }

    #[inline]
    fn token(to: &Self::Node, hops: u64) {
        tell(to, ToNode::Token(hops));
    }

    async fn inside(&self, work: Work) {
        tell(&self.runtime.spawn_actor("inside", inside).me, Run(work));
    }

    async fn tree(&self, leaves: u64) {
        grow(&self.runtime, Branch::new(0, leaves), None);
    }
}
