//! Adapter for actix, with two arbiters.
//!
//! Actors are pinned to their arbiter's thread, and cross-thread messages cost many times more, so
//! each workload colocates the actors that communicate.

use std::sync::Arc;

use actix::{
    Actor, Addr, Arbiter, ArbiterHandle, AsyncContext, Context, Handler, Message, ResponseFuture,
    System,
};
use akt_benches::suite::count::{Branch, STARTED, Tally};

use akt_benches::suite::frame::{Framework, WORKERS, Work, relay};

pub(crate) const HOW: &str =
    "two arbiters, actors that talk together in the same; addr.do_send(..), addr.send(..).await";

#[derive(Clone)]
pub(crate) struct Actix(Arc<Vec<ArbiterHandle>>);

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
    Link(Addr<Node>) -> ();
    Token(u64) -> ();
    Run(Work) -> ();
}

pub(crate) struct Counter(Tally);

impl Actor for Counter {
    type Context = Context<Self>;

    fn started(&mut self, _: &mut Self::Context) {
        STARTED.add();
    }
}

impl Handler<Hit> for Counter {
    type Result = ();

    fn handle(&mut self, hit: Hit, _: &mut Self::Context) {
        self.0.hit(hit.0);
    }
}

impl Handler<Sum> for Counter {
    type Result = u64;

    fn handle(&mut self, _: Sum, _: &mut Self::Context) -> u64 {
        self.0.sum()
    }
}

pub(crate) struct Node(Option<Addr<Self>>);

impl Actor for Node {
    type Context = Context<Self>;
}

impl Handler<Link> for Node {
    type Result = ();

    fn handle(&mut self, link: Link, _: &mut Self::Context) {
        self.0 = Some(link.0);
    }
}

impl Handler<Token> for Node {
    type Result = ();

    fn handle(&mut self, token: Token, _: &mut Self::Context) {
        relay::<Actix>(self.0.as_ref(), token.0);
    }
}

struct Inside;

impl Actor for Inside {
    type Context = Context<Self>;
}

impl Handler<Run> for Inside {
    type Result = ResponseFuture<()>;

    fn handle(&mut self, run: Run, _: &mut Self::Context) -> Self::Result {
        run.0
    }
}

struct Tree {
    branch: Branch,
    parent: Option<Addr<Self>>,
    /// Set only for the root, which distributes its children over the arbiters.
    arbiters: Option<Actix>,
}

impl Tree {
    fn report(&self, sum: u64) {
        Branch::report(self.parent.as_ref(), sum, |parent, sum| {
            parent.do_send(Hit(sum));
        });
    }
}

impl Actor for Tree {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        if let Some(leaf) = self.branch.leaf() {
            // The actor stops because no reference to it is kept.
            self.report(leaf);
            return;
        }
        for (child, branch) in self.branch.children().enumerate() {
            let child_tree = Self {
                branch,
                parent: Some(ctx.address()),
                arbiters: None,
            };
            match &self.arbiters {
                Some(Actix(arbiters)) => {
                    let arbiter = arbiters.iter().cycle().nth(child);
                    let arbiter = arbiter.expect("there are arbiters");
                    Self::start_in_arbiter(arbiter, |_| child_tree);
                }
                None => drop(child_tree.start()),
            }
        }
    }
}

impl Handler<Hit> for Tree {
    type Result = ();

    fn handle(&mut self, sum: Hit, _: &mut Self::Context) {
        if let Some(total) = self.branch.add(sum.0) {
            self.report(total);
        }
    }
}

impl Framework for Actix {
    type Counter = Addr<Counter>;
    type Node = Addr<Node>;

    fn start() -> Self {
        // Arbiters require a system. Its thread, the current one, runs no actors.
        std::mem::forget(System::new());
        let arbiters = (0..WORKERS).map(|_| {
            let arbiter = Arbiter::new();
            let handle = arbiter.handle();
            std::mem::forget(arbiter);
            handle
        });
        Self(Arc::new(arbiters.collect()))
    }

    fn task(&self, lane: usize, work: impl Future<Output = ()> + Send + 'static) {
        let arbiter = self
            .0
            .get(lane)
            .expect("there are as many arbiters as lanes");
        assert!(arbiter.spawn(work), "the arbiter runs");
    }

    async fn counter(&self, tally: Tally) -> Self::Counter {
        Counter(tally).start()
    }

    #[inline]
    fn hit(to: &Self::Counter, value: u64) {
        to.do_send(Hit(value));
    }

    async fn sum(of: &Self::Counter) -> u64 {
        of.send(Sum()).await.expect("the actor answers")
    }

    fn stop(&self, actor: Self::Counter) {
        // Dropping the last reference is the documented way to stop an actor.
        drop(actor);
    }

    async fn node(&self) -> Self::Node {
        Node(None).start()
    }

    fn link(from: &Self::Node, to: &Self::Node) {
        from.do_send(Link(to.clone()));
    }

    #[inline]
    fn token(to: &Self::Node, hops: u64) {
        to.do_send(Token(hops));
    }

    async fn inside(&self, work: Work) {
        Inside.start().do_send(Run(work));
    }

    async fn tree(&self, leaves: u64) {
        let top = Tree {
            branch: Branch::new(0, leaves),
            parent: None,
            arbiters: Some(self.clone()),
        };
        top.start();
    }
}
