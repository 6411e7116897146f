//! The targets of the table.

use std::convert::Infallible;

use akt::actor::Call;
use akt::grain::{GrainKind, Placement};
use akt::node::{Node, NodeBuilder};
use akt::pattern::router::Router;
use akt::prelude::*;
use akt::remote::{ActorKind, Spawnable};
use akt::supervision::Directive;
use akt::system::DeadLetters;

#[message(name = "references.Bump")]
#[derive(Clone)]
pub struct Bump;

type CallTo<'a, A, T> = Call<'a, <A as Actor>::Protocol, T, Infallible>;

/// The calls that all targets have.
pub trait Subject: Actor<Protocol: Accepts<Bump>> {
    fn increase(target: &Self::Ref, amount: u64) -> CallTo<'_, Self, u64>;
    fn stream(target: &Self::Ref) -> CallTo<'_, Self, Streaming<u64>>;
    fn fail(target: &Self::Ref) -> CallTo<'_, Self, ()>;
    fn spawn_child(target: &Self::Ref) -> CallTo<'_, Self, ()>;
    fn echo(host: &HostRef, target: Self::Ref) -> CallTo<'_, Host, Self::Ref>;
}

#[actor(remote, name = "references.Plain")]
#[derive(Default)]
pub struct Plain(u64);

impl Spawnable for Plain {
    type Args = u64;
}

#[grain(key = String, name = "references.Virtual")]
#[derive(Default)]
pub struct Virtual(u64);

#[grain(key = u64, name = "references.Single")]
#[derive(Default)]
pub struct Single(u64);

macro_rules! subject {
    ($actor:ident, $echo:ident) => {
        #[handlers]
        impl $actor {
            #[handler]
            pub fn add(&mut self, amount: u64) -> u64 {
                self.0 += amount;
                self.0
            }

            #[handler(message)]
            pub fn bump(&mut self, _bump: Bump) {
                self.0 += 1;
            }

            #[handler]
            pub fn seven(&self) -> Streaming<u64> {
                let (sender, stream) = Streaming::channel(1);
                sender.try_send(7).expect("there is credit");
                sender.finish();
                stream
            }

            #[handler]
            pub fn crash(&mut self, ctx: &mut Ctx) {
                ctx.fail("on request");
            }

            #[handler]
            pub fn hire(&mut self, ctx: &mut Ctx) {
                ctx.spawn(Plain(0)).start().expect("the parent is running");
            }
        }

        impl Subject for $actor {
            fn increase(target: &Self::Ref, amount: u64) -> CallTo<'_, Self, u64> {
                target.add(amount)
            }

            fn stream(target: &Self::Ref) -> CallTo<'_, Self, Streaming<u64>> {
                target.seven()
            }

            fn fail(target: &Self::Ref) -> CallTo<'_, Self, ()> {
                target.crash()
            }

            fn spawn_child(target: &Self::Ref) -> CallTo<'_, Self, ()> {
                target.hire()
            }

            fn echo(host: &HostRef, target: Self::Ref) -> CallTo<'_, Host, Self::Ref> {
                host.$echo(target)
            }
        }
    };
}

subject!(Plain, echo_plain);
subject!(Virtual, echo_virtual);
subject!(Single, echo_single);

/// Creates targets on its node, and collects the node's dead letters.
#[actor(remote, name = "references.Host")]
pub struct Host {
    node: Node,
    letters: DeadLetters,
}

#[handlers]
impl Host {
    #[handler]
    pub async fn create_actor(&mut self, name: String) {
        let spawn = self.node.system().spawn_with(Plain::default).name(name);
        spawn
            .decide(|_| Directive::Stop)
            .await
            .expect("the name is free");
    }

    #[handler]
    pub async fn create_name(&mut self, name: String) {
        let spawn = self.node.spawn_global::<Plain>(0).name(name);
        spawn
            .placement(Placement::Local)
            .await
            .expect("there is a quorum");
    }

    #[handler]
    pub async fn create_pool(&mut self, name: String) {
        let pool = Router::<Plain>::pool(self.node.system()).name(name).size(1);
        pool.spawn_with(Plain::default)
            .await
            .expect("the name is free");
    }

    #[handler]
    pub fn has_dead_add(&mut self, path: String) -> bool {
        contains_add(&self.letters, &path)
    }

    #[handler]
    pub fn echo_plain(&self, target: PlainRef) -> PlainRef {
        target
    }

    #[handler]
    pub fn echo_virtual(&self, target: VirtualRef) -> VirtualRef {
        target
    }

    #[handler]
    pub fn echo_single(&self, target: SingleRef) -> SingleRef {
        target
    }
}

pub fn contains_add(letters: &DeadLetters, path: &str) -> bool {
    let mut letters = std::iter::from_fn(|| letters.try_recv());
    letters.any(|letter| letter.path.as_str() == path && letter.method == "add")
}

pub async fn start_host(node: Node) {
    let system = node.system().clone();
    let letters = system.dead_letters(4096);
    system
        .spawn(Host { node, letters })
        .name("host")
        .await
        .expect("the name is free");
}

pub fn register_actor(builder: NodeBuilder) -> NodeBuilder {
    let plain = ActorKind::new(|count: &u64| Plain(*count));
    builder.actor(plain.options(|spawn, _| spawn.decide(|_| Directive::Stop)))
}

pub fn register(builder: NodeBuilder) -> NodeBuilder {
    let single = GrainKind::<Single>::default().singleton(0);
    register_actor(builder)
        .grain_kind(GrainKind::<Virtual>::default().decide(|_| Directive::Stop))
        .grain_kind(single.decide(|_| Directive::Stop))
}
