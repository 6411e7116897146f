//! Adapter for coerce, using untracked actors.

use std::sync::Mutex;

use akt_benches::suite::count::{Branch, STARTED, Tally};
use async_trait::async_trait;
use coerce::actor::context::ActorContext;
use coerce::actor::message::{Handler, Message};
use coerce::actor::scheduler::ActorType::Anonymous;
use coerce::actor::system::ActorSystem;
use coerce::actor::{Actor, LocalActorRef, new_actor_id};
use tokio::runtime::Runtime;

use akt_benches::suite::frame::{Framework, Work, relay, tokio_runtime};

pub(crate) const HOW: &str =
    "anonymous actors, not waited for; actor.notify(..), actor.send(..).await";

#[derive(Clone)]
pub(crate) struct Coerce {
    runtime: &'static Runtime,
    system: ActorSystem,
}

async fn spawn<A: Actor>(system: &ActorSystem, actor: A) -> LocalActorRef<A> {
    system
        .new_actor_deferred(new_actor_id(), actor, Anonymous)
        .await
}

/// Declares messages and their reply types.
macro_rules! messages {
    ($($message:ident($($of:ty)?) -> $answer:ty;)+) => {$(
        pub(crate) struct $message($($of)?);

        impl Message for $message {
            type Result = $answer;
        }
    )+};
}

messages! {
    Hit(u64) -> ();
    Sum() -> u64;
    Link(LocalActorRef<Node>) -> ();
    Token(u64) -> ();
    // Messages must be `Sync`, and `Work` is not.
    Run(Mutex<Option<Work>>) -> ();
}

pub(crate) struct Counter(Tally);

#[async_trait]
impl Actor for Counter {
    async fn started(&mut self, _: &mut ActorContext) {
        STARTED.add();
    }
}

#[async_trait]
impl Handler<Hit> for Counter {
    async fn handle(&mut self, hit: Hit, _: &mut ActorContext) {
        self.0.hit(hit.0);
    }
}

#[async_trait]
impl Handler<Sum> for Counter {
    async fn handle(&mut self, _: Sum, _: &mut ActorContext) -> u64 {
        self.0.sum()
    }
}

pub(crate) struct Node(Option<LocalActorRef<Self>>);

impl Actor for Node {}

#[async_trait]
impl Handler<Link> for Node {
    async fn handle(&mut self, link: Link, _: &mut ActorContext) {
        self.0 = Some(link.0);
    }
}

#[async_trait]
impl Handler<Token> for Node {
    async fn handle(&mut self, token: Token, _: &mut ActorContext) {
        relay::<Coerce>(self.0.as_ref(), token.0);
    }
}

struct Inside;

impl Actor for Inside {}

#[async_trait]
impl Handler<Run> for Inside {
    async fn handle(&mut self, run: Run, _: &mut ActorContext) {
        let work = run.0.into_inner().ok().flatten();
        work.expect("there is work").await;
    }
}

struct Tree {
    branch: Branch,
    parent: Option<LocalActorRef<Self>>,
}

impl Tree {
    fn report(&self, sum: u64, ctx: &mut ActorContext) {
        Branch::report(self.parent.as_ref(), sum, |parent, sum| {
            parent.notify(Hit(sum)).expect("the parent waits");
        });
        ctx.stop(None);
    }
}

#[async_trait]
impl Actor for Tree {
    async fn started(&mut self, ctx: &mut ActorContext) {
        if let Some(leaf) = self.branch.leaf() {
            self.report(leaf, ctx);
            return;
        }
        for branch in self.branch.children() {
            let parent = Some(self.actor_ref(ctx));
            spawn(ctx.system(), Self { branch, parent }).await;
        }
    }
}

#[async_trait]
impl Handler<Hit> for Tree {
    async fn handle(&mut self, sum: Hit, ctx: &mut ActorContext) {
        if let Some(total) = self.branch.add(sum.0) {
            self.report(total, ctx);
        }
    }
}

impl Framework for Coerce {
    type Counter = LocalActorRef<Counter>;
    type Node = LocalActorRef<Node>;

    fn start() -> Self {
        let runtime = tokio_runtime();
        let system = runtime.block_on(async { ActorSystem::new() });
        Self { runtime, system }
    }

    fn task(&self, _lane: usize, work: impl Future<Output = ()> + Send + 'static) {
        self.runtime.spawn(work);
    }

    async fn counter(&self, tally: Tally) -> Self::Counter {
        spawn(&self.system, Counter(tally)).await
    }

    #[inline]
    fn hit(to: &Self::Counter, value: u64) {
        to.notify(Hit(value)).expect("the actor runs");
    }

    async fn sum(of: &Self::Counter) -> u64 {
        of.send(Sum()).await.expect("the actor answers")
    }

    fn stop(&self, actor: Self::Counter) {
        actor.notify_stop().expect("the actor runs");
    }

    async fn node(&self) -> Self::Node {
        spawn(&self.system, Node(None)).await
    }

    fn link(from: &Self::Node, to: &Self::Node) {
        from.notify(Link(to.clone())).expect("the actor runs");
    }

    #[inline]
    fn token(to: &Self::Node, hops: u64) {
        to.notify(Token(hops)).expect("the actor runs");
    }

    async fn inside(&self, work: Work) {
        let actor = spawn(&self.system, Inside).await;
        let run = Run(Mutex::new(Some(work)));
        actor.notify(run).expect("the actor runs");
    }

    async fn tree(&self, leaves: u64) {
        let top = Tree {
            branch: Branch::new(0, leaves),
            parent: None,
        };
        spawn(&self.system, top).await;
    }
}
