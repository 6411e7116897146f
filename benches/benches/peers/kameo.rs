//! Adapter for kameo, with unbounded mailboxes.

use std::convert::Infallible;

use akt_benches::suite::count::{Branch, STARTED, Tally};
use kameo::Actor;
use kameo::actor::{ActorRef, Spawn};
use kameo::mailbox::unbounded;
use kameo::message::{Context, Message};
use tokio::runtime::Runtime;

use akt_benches::suite::frame::{Framework, Work, relay, tokio_runtime};

pub(crate) const HOW: &str = "unbounded mailbox; tell().try_send(), ask().await";

#[derive(Clone)]
pub(crate) struct Kameo(&'static Runtime);

pub(crate) struct Counter(Tally);

impl Actor for Counter {
    type Args = Self;
    type Error = Infallible;

    async fn on_start(counter: Self, _: ActorRef<Self>) -> Result<Self, Infallible> {
        STARTED.add();
        Ok(counter)
    }
}

struct Hit(u64);

impl Message<Hit> for Counter {
    type Reply = ();

    async fn handle(&mut self, hit: Hit, _: &mut Context<Self, ()>) {
        self.0.hit(hit.0);
    }
}

struct Sum;

impl Message<Sum> for Counter {
    type Reply = u64;

    async fn handle(&mut self, _: Sum, _: &mut Context<Self, u64>) -> u64 {
        self.0.sum()
    }
}

pub(crate) struct Node(Option<ActorRef<Self>>);

impl Actor for Node {
    type Args = Self;
    type Error = Infallible;

    async fn on_start(node: Self, _: ActorRef<Self>) -> Result<Self, Infallible> {
        Ok(node)
    }
}

struct Link(ActorRef<Node>);

impl Message<Link> for Node {
    type Reply = ();

    async fn handle(&mut self, link: Link, _: &mut Context<Self, ()>) {
        self.0 = Some(link.0);
    }
}

struct Token(u64);

impl Message<Token> for Node {
    type Reply = ();

    async fn handle(&mut self, token: Token, _: &mut Context<Self, ()>) {
        relay::<Kameo>(self.0.as_ref(), token.0);
    }
}

struct Inside;

impl Actor for Inside {
    type Args = Self;
    type Error = Infallible;

    async fn on_start(inside: Self, _: ActorRef<Self>) -> Result<Self, Infallible> {
        Ok(inside)
    }
}

impl Message<Work> for Inside {
    type Reply = ();

    async fn handle(&mut self, work: Work, _: &mut Context<Self, ()>) {
        work.await;
    }
}

struct Tree {
    branch: Branch,
    parent: Option<ActorRef<Self>>,
}

impl Tree {
    fn report(&self, sum: u64) {
        Branch::report(self.parent.as_ref(), sum, |parent, sum| {
            parent.tell(Hit(sum)).try_send().expect("the parent waits");
        });
    }
}

impl Actor for Tree {
    type Args = Self;
    type Error = Infallible;

    async fn on_start(tree: Self, me: ActorRef<Self>) -> Result<Self, Infallible> {
        if let Some(leaf) = tree.branch.leaf() {
            // The actor stops because no reference to it is kept.
            tree.report(leaf);
            return Ok(tree);
        }
        for branch in tree.branch.children() {
            let parent = Some(me.clone());
            Self::spawn_with_mailbox(Self { branch, parent }, unbounded());
        }
        Ok(tree)
    }
}

impl Message<Hit> for Tree {
    type Reply = ();

    async fn handle(&mut self, sum: Hit, ctx: &mut Context<Self, ()>) {
        if let Some(total) = self.branch.add(sum.0) {
            self.report(total);
            ctx.stop();
        }
    }
}

impl Framework for Kameo {
    type Counter = ActorRef<Counter>;
    type Node = ActorRef<Node>;

    fn start() -> Self {
        Self(tokio_runtime())
    }

    fn task(&self, _lane: usize, work: impl Future<Output = ()> + Send + 'static) {
        self.0.spawn(work);
    }

    async fn counter(&self, tally: Tally) -> Self::Counter {
        Counter::spawn_with_mailbox(Counter(tally), unbounded())
    }

    #[inline]
    fn hit(to: &Self::Counter, value: u64) {
        to.tell(Hit(value)).try_send().expect("the actor runs");
    }

    async fn sum(of: &Self::Counter) -> u64 {
        of.ask(Sum).await.expect("the actor answers")
    }

    fn stop(&self, actor: Self::Counter) {
        // Dropping the last reference is the documented way to stop an actor.
        drop(actor);
    }

    async fn node(&self) -> Self::Node {
        Node::spawn_with_mailbox(Node(None), unbounded())
    }

    fn link(from: &Self::Node, to: &Self::Node) {
        let link = from.tell(Link(to.clone()));
        link.try_send().expect("the actor runs");
    }

    #[inline]
    fn token(to: &Self::Node, hops: u64) {
        to.tell(Token(hops)).try_send().expect("the actor runs");
    }

    async fn inside(&self, work: Work) {
        let actor = Inside::spawn_with_mailbox(Inside, unbounded());
        actor.tell(work).try_send().expect("the actor runs");
    }

    async fn tree(&self, leaves: u64) {
        let top = Tree {
            branch: Branch::new(0, leaves),
            parent: None,
        };
        Tree::spawn_with_mailbox(top, unbounded());
    }
}
