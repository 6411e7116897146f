//! Baselines: each actor is a bare tokio task with a channel.

use std::marker::PhantomData;

use akt_benches::suite::count::{Branch, STARTED, Tally};
use tokio::runtime::Runtime;
use tokio::sync::{mpsc, oneshot};

use akt_benches::suite::frame::{Framework, Work, relay, tokio_runtime};

pub(crate) const HOW: &str = "no framework: a tokio task and an unbounded channel for each actor";

/// An unbounded channel.
pub(crate) trait Channel: Send + Sync + 'static {
    type Sender<T: Send + 'static>: Clone + Send + Sync + 'static;
    type Receiver<T: Send + 'static>: Send + 'static;

    fn channel<T: Send + 'static>() -> (Self::Sender<T>, Self::Receiver<T>);

    /// Sends to a running actor.
    fn send<T: Send + 'static>(to: &Self::Sender<T>, message: T);

    /// Receives the next message, or `None` once all senders are dropped.
    fn next<T: Send + 'static>(
        from: &mut Self::Receiver<T>,
    ) -> impl Future<Output = Option<T>> + Send;
}

pub(crate) struct Tokio;

impl Channel for Tokio {
    type Sender<T: Send + 'static> = mpsc::UnboundedSender<T>;
    type Receiver<T: Send + 'static> = mpsc::UnboundedReceiver<T>;

    fn channel<T: Send + 'static>() -> (Self::Sender<T>, Self::Receiver<T>) {
        mpsc::unbounded_channel()
    }

    #[inline]
    fn send<T: Send + 'static>(to: &Self::Sender<T>, message: T) {
        assert!(to.send(message).is_ok(), "the task runs");
    }

    #[inline]
    async fn next<T: Send + 'static>(from: &mut Self::Receiver<T>) -> Option<T> {
        from.recv().await
    }
}

pub(crate) struct Flume;

impl Channel for Flume {
    type Sender<T: Send + 'static> = flume::Sender<T>;
    type Receiver<T: Send + 'static> = flume::Receiver<T>;

    fn channel<T: Send + 'static>() -> (Self::Sender<T>, Self::Receiver<T>) {
        flume::unbounded()
    }

    #[inline]
    fn send<T: Send + 'static>(to: &Self::Sender<T>, message: T) {
        assert!(to.send(message).is_ok(), "the task runs");
    }

    #[inline]
    async fn next<T: Send + 'static>(from: &mut Self::Receiver<T>) -> Option<T> {
        from.recv_async().await.ok()
    }
}

pub(crate) struct Raw<C> {
    runtime: &'static Runtime,
    channel: PhantomData<C>,
}

impl<C> Clone for Raw<C> {
    fn clone(&self) -> Self {
        Self {
            runtime: self.runtime,
            channel: PhantomData,
        }
    }
}

pub(crate) enum ToCounter {
    Hit(u64),
    Sum(oneshot::Sender<u64>),
}

pub(crate) enum ToNode<C: Channel> {
    Link(C::Sender<Self>),
    Token(u64),
}

fn grow<C: Channel>(runtime: &'static Runtime, mut branch: Branch, parent: Option<C::Sender<u64>>) {
    let (me, mut mailbox) = C::channel();
    runtime.spawn(async move {
        let total = if let Some(leaf) = branch.leaf() {
            leaf
        } else {
            for child in branch.children() {
                grow::<C>(runtime, child, Some(me.clone()));
            }
            loop {
                let sum = C::next(&mut mailbox).await;
                if let Some(total) = branch.add(sum.expect("this task can send")) {
                    break total;
                }
            }
        };
        Branch::report(parent.as_ref(), total, C::send);
    });
}

impl<C: Channel> Framework for Raw<C> {
    type Counter = C::Sender<ToCounter>;
    type Node = C::Sender<ToNode<C>>;

    fn start() -> Self {
        Self {
            runtime: tokio_runtime(),
            channel: PhantomData,
        }
    }

    fn task(&self, _lane: usize, work: impl Future<Output = ()> + Send + 'static) {
        self.runtime.spawn(work);
    }

    async fn counter(&self, mut tally: Tally) -> Self::Counter {
        let (sender, mut mailbox) = C::channel();
        self.runtime.spawn(async move {
            STARTED.add();
            while let Some(message) = C::next(&mut mailbox).await {
                match message {
                    ToCounter::Hit(value) => tally.hit(value),
                    ToCounter::Sum(reply) => drop(reply.send(tally.sum())),
                }
            }
        });
        sender
    }

    #[inline]
    fn hit(to: &Self::Counter, value: u64) {
        C::send(to, ToCounter::Hit(value));
    }

    async fn sum(of: &Self::Counter) -> u64 {
        let (reply, answer) = oneshot::channel();
        C::send(of, ToCounter::Sum(reply));
        answer.await.expect("the task answers")
    }

    fn stop(&self, actor: Self::Counter) {
        drop(actor);
    }

    async fn node(&self) -> Self::Node {
        let (sender, mut mailbox) = C::channel();
        self.runtime.spawn(async move {
            let mut next = None;
            while let Some(message) = C::next(&mut mailbox).await {
                match message {
                    ToNode::Link(to) => next = Some(to),
                    ToNode::Token(hops) => relay::<Self>(next.as_ref(), hops),
                }
            }
        });
        sender
    }

    fn link(from: &Self::Node, to: &Self::Node) {
        C::send(from, ToNode::Link(to.clone()));
    }

    #[inline]
    fn token(to: &Self::Node, hops: u64) {
        C::send(to, ToNode::Token(hops));
    }

    async fn inside(&self, work: Work) {
        let (sender, mut mailbox) = C::channel();
        self.runtime.spawn(async move {
            while let Some(work) = C::next::<Work>(&mut mailbox).await {
                work.await;
            }
        });
        C::send(&sender, work);
    }

    async fn tree(&self, leaves: u64) {
        grow::<C>(self.runtime, Branch::new(0, leaves), None);
    }
}
