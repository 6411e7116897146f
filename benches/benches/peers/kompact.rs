//! Adapter for kompact, on its own threads and otherwise with default settings.

use std::fmt;
use std::sync::Arc;

use akt_benches::suite::count::{Branch, STARTED, Tally};
use kompact::config_keys::system::THREADS;
use kompact::prelude::*;

use akt_benches::suite::frame::{Framework, WORKERS, Work, relay};

pub(crate) const HOW: &str = "strong references; actor.tell(..), actor.ask_with(..).await";

#[derive(Clone)]
pub(crate) struct Kompact(KompactSystem);

/// A component and its actor reference.
pub(crate) struct Held<C: ComponentDefinition + 'static> {
    component: Arc<Component<C>>,
    to: ActorRefStrong<<C as ActorRaw>::Message>,
}

impl<C: ComponentDefinition + 'static> Clone for Held<C> {
    fn clone(&self) -> Self {
        Self {
            component: Arc::clone(&self.component),
            to: self.to.clone(),
        }
    }
}

impl Kompact {
    fn create<C: ComponentDefinition + 'static>(&self, new: impl FnOnce() -> C) -> Held<C> {
        let component = self.0.create(new);
        self.0.start(&component);
        let to = component.actor_ref().hold().expect("the component lives");
        Held { component, to }
    }
}

#[derive(Debug)]
pub(crate) enum ToCounter {
    Hit(u64),
    Sum(KPromise<u64>),
}

#[derive(ComponentDefinition)]
pub(crate) struct Counter {
    ctx: ComponentContext<Self>,
    tally: Tally,
}

impl ComponentLifecycle for Counter {
    fn on_start(&mut self) -> HandlerResult {
        STARTED.add();
        Handled::OK
    }
}

impl Actor for Counter {
    type Message = ToCounter;

    fn receive_local(&mut self, message: ToCounter) -> HandlerResult {
        match message {
            ToCounter::Hit(value) => self.tally.hit(value),
            ToCounter::Sum(reply) => reply.fulfil(self.tally.sum()).expect("it is awaited"),
        }
        Handled::OK
    }
}

#[derive(Debug)]
pub(crate) enum ToNode {
    Link(ActorRefStrong<Self>),
    Token(u64),
}

#[derive(ComponentDefinition)]
pub(crate) struct Node {
    ctx: ComponentContext<Self>,
    next: Option<ActorRefStrong<ToNode>>,
}

ignore_lifecycle!(Node);

impl Actor for Node {
    type Message = ToNode;

    fn receive_local(&mut self, message: ToNode) -> HandlerResult {
        match message {
            ToNode::Link(to) => self.next = Some(to),
            ToNode::Token(hops) => relay::<Kompact>(self.next.as_ref(), hops),
        }
        Handled::OK
    }
}

struct Run(Work);

impl fmt::Debug for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Run")
    }
}

#[derive(ComponentDefinition)]
struct Inside {
    ctx: ComponentContext<Self>,
}

ignore_lifecycle!(Inside);

impl Actor for Inside {
    type Message = Run;

    fn receive_local(&mut self, run: Run) -> HandlerResult {
        Handled::block_on(self, move |_| async move {
            run.0.await;
            Handled::OK
        })
    }
}

#[derive(ComponentDefinition)]
struct Tree {
    ctx: ComponentContext<Self>,
    branch: Branch,
    parent: Option<ActorRefStrong<u64>>,
}

impl Tree {
    fn new(branch: Branch, parent: Option<ActorRefStrong<u64>>) -> Self {
        Self {
            ctx: ComponentContext::uninitialised(),
            branch,
            parent,
        }
    }

    fn report(&self, sum: u64) -> HandlerResult {
        Branch::report(self.parent.as_ref(), sum, |parent, sum| parent.tell(sum));
        Handled::SHUTDOWN
    }
}

impl ComponentLifecycle for Tree {
    fn on_start(&mut self) -> HandlerResult {
        if let Some(leaf) = self.branch.leaf() {
            return self.report(leaf);
        }
        let me = self.ctx.actor_ref().hold().expect("this component lives");
        let system = self.ctx.system();
        for child in self.branch.children() {
            let child = system.create(|| Self::new(child, Some(me.clone())));
            system.start(&child);
        }
        Handled::OK
    }
}

impl Actor for Tree {
    type Message = u64;

    fn receive_local(&mut self, sum: u64) -> HandlerResult {
        match self.branch.add(sum) {
            Some(total) => self.report(total),
            None => Handled::OK,
        }
    }
}

impl Framework for Kompact {
    type Counter = Held<Counter>;
    type Node = ActorRefStrong<ToNode>;

    fn start() -> Self {
        let mut config = KompactConfig::default();
        config.set_config_value(&THREADS, WORKERS);
        Self(config.build().wait().expect("the system starts"))
    }

    fn task(&self, _lane: usize, work: impl Future<Output = ()> + Send + 'static) {
        drop(self.0.spawn(work));
    }

    async fn counter(&self, tally: Tally) -> Self::Counter {
        self.create(|| Counter {
            ctx: ComponentContext::uninitialised(),
            tally,
        })
    }

    #[inline]
    fn hit(to: &Self::Counter, value: u64) {
        to.to.tell(ToCounter::Hit(value));
    }

    async fn sum(of: &Self::Counter) -> u64 {
        of.to
            .ask_with(ToCounter::Sum)
            .await
            .expect("the actor answers")
    }

    fn stop(&self, actor: Self::Counter) {
        self.0.kill(actor.component);
    }

    async fn node(&self) -> Self::Node {
        let node = self.create(|| Node {
            ctx: ComponentContext::uninitialised(),
            next: None,
        });
        node.to
    }

    fn link(from: &Self::Node, to: &Self::Node) {
        from.tell(ToNode::Link(to.clone()));
    }

    #[inline]
    fn token(to: &Self::Node, hops: u64) {
        to.tell(ToNode::Token(hops));
    }

    async fn inside(&self, work: Work) {
        let inside = self.create(|| Inside {
            ctx: ComponentContext::uninitialised(),
        });
        inside.to.tell(Run(work));
    }

    async fn tree(&self, leaves: u64) {
        let top = self.0.create(|| Tree::new(Branch::new(0, leaves), None));
        self.0.start(&top);
    }
}
