//! Adapter for ractor, without per-message tracing spans.

use std::pin::Pin;

use akt_benches::suite::count::{Branch, STARTED, Tally};
use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort};
use tokio::runtime::Runtime;

use akt_benches::suite::frame::{Framework, Work, relay, tokio_runtime};

pub(crate) const HOW: &str = "no message spans; actor.cast(..), actor.call(..).await";

#[derive(Clone)]
pub(crate) struct Ractor(&'static Runtime);

pub(crate) enum ToCounter {
    Hit(u64),
    Sum(RpcReplyPort<u64>),
}

struct Counter;

impl Actor for Counter {
    type Msg = ToCounter;
    type State = Tally;
    type Arguments = Tally;

    async fn pre_start(
        &self,
        _: ActorRef<ToCounter>,
        tally: Tally,
    ) -> Result<Tally, ActorProcessingErr> {
        STARTED.add();
        Ok(tally)
    }

    async fn handle(
        &self,
        _: ActorRef<ToCounter>,
        message: ToCounter,
        tally: &mut Tally,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            ToCounter::Hit(value) => tally.hit(value),
            ToCounter::Sum(reply) => reply.send(tally.sum())?,
        }
        Ok(())
    }
}

pub(crate) enum ToNode {
    Link(ActorRef<Self>),
    Token(u64),
}

struct Node;

impl Actor for Node {
    type Msg = ToNode;
    type State = Option<ActorRef<ToNode>>;
    type Arguments = ();

    async fn pre_start(
        &self,
        _: ActorRef<ToNode>,
        (): (),
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(None)
    }

    async fn handle(
        &self,
        _: ActorRef<ToNode>,
        message: ToNode,
        next: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            ToNode::Link(to) => *next = Some(to),
            ToNode::Token(hops) => relay::<Ractor>(next.as_ref(), hops),
        }
        Ok(())
    }
}

struct Run(Work);

struct Inside;

impl Actor for Inside {
    type Msg = Run;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<Run>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(
        &self,
        _: ActorRef<Run>,
        run: Run,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        run.0.await;
        Ok(())
    }
}

struct Tree;

type Parent = Option<ActorRef<u64>>;

/// The future is boxed because spawning is recursive.
fn grow(branch: Branch, parent: Parent) -> Pin<Box<dyn Future<Output = ()> + Send>> {
    Box::pin(async {
        let started = Actor::spawn(None, Tree, (branch, parent)).await;
        started.expect("the actor starts");
    })
}

fn report(parent: &Parent, sum: u64, me: &ActorRef<u64>) {
    Branch::report(parent.as_ref(), sum, |parent, sum| {
        parent.cast(sum).expect("the parent waits");
    });
    me.stop(None);
}

impl Actor for Tree {
    type Msg = u64;
    type State = (Branch, Parent);
    type Arguments = Self::State;

    async fn pre_start(
        &self,
        _: ActorRef<u64>,
        state: Self::State,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(state)
    }

    async fn post_start(
        &self,
        me: ActorRef<u64>,
        (branch, parent): &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        if let Some(leaf) = branch.leaf() {
            report(parent, leaf, &me);
            return Ok(());
        }
        for child in branch.children() {
            grow(child, Some(me.clone())).await;
        }
        Ok(())
    }

    async fn handle(
        &self,
        me: ActorRef<u64>,
        sum: u64,
        (branch, parent): &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        if let Some(total) = branch.add(sum) {
            report(parent, total, &me);
        }
        Ok(())
    }
}

impl Framework for Ractor {
    type Counter = ActorRef<ToCounter>;
    type Node = ActorRef<ToNode>;

    fn start() -> Self {
        Self(tokio_runtime())
    }

    fn task(&self, _lane: usize, work: impl Future<Output = ()> + Send + 'static) {
        self.0.spawn(work);
    }

    async fn counter(&self, tally: Tally) -> Self::Counter {
        let started = Actor::spawn(None, Counter, tally).await;
        started.expect("the actor starts").0
    }

    #[inline]
    fn hit(to: &Self::Counter, value: u64) {
        to.cast(ToCounter::Hit(value)).expect("the actor runs");
    }

    async fn sum(of: &Self::Counter) -> u64 {
        let answer = of.call(ToCounter::Sum, None).await;
        answer.expect("the actor runs").expect("the actor answers")
    }

    fn stop(&self, actor: Self::Counter) {
        actor.stop(None);
    }

    async fn node(&self) -> Self::Node {
        let started = Actor::spawn(None, Node, ()).await;
        started.expect("the actor starts").0
    }

    fn link(from: &Self::Node, to: &Self::Node) {
        from.cast(ToNode::Link(to.clone())).expect("the actor runs");
    }

    #[inline]
    fn token(to: &Self::Node, hops: u64) {
        to.cast(ToNode::Token(hops)).expect("the actor runs");
    }

    async fn inside(&self, work: Work) {
        let (actor, _) = Actor::spawn(None, Inside, ())
            .await
            .expect("the actor starts");
        actor.cast(Run(work)).expect("the actor runs");
    }

    async fn tree(&self, leaves: u64) {
        grow(Branch::new(0, leaves), None).await;
    }
}
