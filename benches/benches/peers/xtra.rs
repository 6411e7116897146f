//! Adapter for xtra, with unbounded mailboxes.

use akt_benches::suite::count::{Branch, STARTED, Tally};
use futures_util::FutureExt;
use tokio::runtime::Runtime;
use xtra::{Actor, Address, Context, Handler, Mailbox, spawn_tokio};

use akt_benches::suite::frame::{Framework, Work, relay, tokio_runtime};

pub(crate) const HOW: &str = "unbounded mailbox; address.send(..).detach(), address.send(..).await";

#[derive(Clone)]
pub(crate) struct Xtra(&'static Runtime);

/// Sends without waiting for a reply. An unbounded mailbox accepts the message immediately.
#[inline]
fn tell<A: Handler<M, Return = ()>, M: Send + 'static>(to: &Address<A>, message: M) {
    let sent = to.send(message).detach().now_or_never();
    assert!(matches!(sent, Some(Ok(_))), "the actor runs");
}

pub(crate) struct Counter(Tally);

impl Actor for Counter {
    type Stop = ();

    async fn started(&mut self, _: &Mailbox<Self>) -> Result<(), ()> {
        STARTED.add();
        Ok(())
    }

    async fn stopped(self) {}
}

struct Hit(u64);

impl Handler<Hit> for Counter {
    type Return = ();

    async fn handle(&mut self, hit: Hit, _: &mut Context<Self>) {
        self.0.hit(hit.0);
    }
}

struct Sum;

impl Handler<Sum> for Counter {
    type Return = u64;

    async fn handle(&mut self, _: Sum, _: &mut Context<Self>) -> u64 {
        self.0.sum()
    }
}

pub(crate) struct Node(Option<Address<Self>>);

impl Actor for Node {
    type Stop = ();

    async fn stopped(self) {}
}

struct Link(Address<Node>);

impl Handler<Link> for Node {
    type Return = ();

    async fn handle(&mut self, link: Link, _: &mut Context<Self>) {
        self.0 = Some(link.0);
    }
}

struct Token(u64);

impl Handler<Token> for Node {
    type Return = ();

    async fn handle(&mut self, token: Token, _: &mut Context<Self>) {
        relay::<Xtra>(self.0.as_ref(), token.0);
    }
}

struct Inside;

impl Actor for Inside {
    type Stop = ();

    async fn stopped(self) {}
}

impl Handler<Work> for Inside {
    type Return = ();

    async fn handle(&mut self, work: Work, _: &mut Context<Self>) {
        work.await;
    }
}

struct Tree {
    branch: Branch,
    parent: Option<Address<Self>>,
    /// Keeps the actor alive until its children hold its address.
    me: Option<Address<Self>>,
}

impl Tree {
    fn grow(branch: Branch, parent: Option<Address<Self>>) {
        let (address, mailbox) = Mailbox::unbounded();
        let me = Some(address.clone());
        spawn_tokio(Self { branch, parent, me }, (address, mailbox));
    }

    fn report(&self, sum: u64) {
        Branch::report(self.parent.as_ref(), sum, |parent, sum| {
            tell(parent, Hit(sum));
        });
    }
}

impl Actor for Tree {
    type Stop = ();

    async fn started(&mut self, _: &Mailbox<Self>) -> Result<(), ()> {
        let me = self.me.take();
        if let Some(leaf) = self.branch.leaf() {
            self.report(leaf);
            return Ok(());
        }
        for branch in self.branch.children() {
            Self::grow(branch, me.clone());
        }
        Ok(())
    }

    async fn stopped(self) {}
}

impl Handler<Hit> for Tree {
    type Return = ();

    async fn handle(&mut self, sum: Hit, _: &mut Context<Self>) {
        if let Some(total) = self.branch.add(sum.0) {
            self.report(total);
        }
    }
}

impl Framework for Xtra {
    type Counter = Address<Counter>;
    type Node = Address<Node>;

    fn start() -> Self {
        Self(tokio_runtime())
    }

    fn task(&self, _lane: usize, work: impl Future<Output = ()> + Send + 'static) {
        self.0.spawn(work);
    }

    async fn counter(&self, tally: Tally) -> Self::Counter {
        spawn_tokio(Counter(tally), Mailbox::unbounded())
    }

    #[inline]
    fn hit(to: &Self::Counter, value: u64) {
        tell(to, Hit(value));
    }

    async fn sum(of: &Self::Counter) -> u64 {
        of.send(Sum).await.expect("the actor answers")
    }

    fn stop(&self, actor: Self::Counter) {
        // Dropping the last reference is the documented way to stop an actor.
        drop(actor);
    }

    async fn node(&self) -> Self::Node {
        spawn_tokio(Node(None), Mailbox::unbounded())
    }

    fn link(from: &Self::Node, to: &Self::Node) {
        tell(from, Link(to.clone()));
    }

    #[inline]
    fn token(to: &Self::Node, hops: u64) {
        tell(to, Token(hops));
    }

    async fn inside(&self, work: Work) {
        tell(&spawn_tokio(Inside, Mailbox::unbounded()), work);
    }

    async fn tree(&self, leaves: u64) {
        Tree::grow(Branch::new(0, leaves), None);
    }
}
