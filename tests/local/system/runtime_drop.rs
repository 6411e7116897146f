//! Dropping the tokio runtime frees the system, with or without a prior shutdown.

use std::sync::{Arc, Weak};

use akt::actor::Passivation;
use akt::prelude::*;
use akt::remote::{Identity, Remote};
use akt::system::Phase;
use akt_tests::nodes::{Node, until};
use akt_tests::support::{Wait, one_thread, soon, threads};
use tokio::runtime::Runtime;

/// Owned by a system and dropped with it.
struct Kept;

fn kept_by(system: &ActorSystem) -> Weak<Kept> {
    let kept = Arc::new(Kept);
    system.insert_extension(Arc::clone(&kept));
    Arc::downgrade(&kept)
}

fn assert_freed(kept: &Weak<Kept>) {
    until("nothing holds the system", || kept.strong_count() == 0);
}

/// Holds its system.
#[actor(remote, name = "it.Guest")]
struct Guest(ActorSystem);

#[handlers]
impl Guest {
    #[handler]
    pub fn host(&self) -> String {
        self.0.name().to_owned()
    }
}

#[grain(key = u64, name = "it.Lodger")]
#[derive(Default)]
struct Lodger;

#[handlers]
impl Lodger {
    #[handler]
    pub fn host(&self, ctx: &Ctx<Self>) -> String {
        ctx.system().name().to_owned()
    }
}

#[test]
fn system_is_dropped_with_runtime() {
    for runtime in [one_thread(), threads(2)] {
        let kept = runtime.wait(soon(async {
            let system = ActorSystem::new("short").unwrap();
            let held = system.clone();
            let hook = move || async move { drop(held) };
            system.on_shutdown(Phase::DRAIN, "never", hook).unwrap();
            system.spawn(Guest(system.clone())).await.unwrap();
            kept_by(&system)
        }));
        drop(runtime);
        assert_freed(&kept);
    }
}

#[test]
fn reactivatable_actor_does_not_leak_system() {
    let runtime = one_thread();
    let kept = runtime.wait(soon(async {
        let system = ActorSystem::new("short").unwrap();
        let host = system.clone();
        let guest = system.spawn_with(move || Guest(host.clone())).name("guest");
        let guest = guest.passivate(Passivation::Messages(1)).reactivate();
        assert_eq!(guest.await.unwrap().host().await, Ok("short".into()));
        akt_tests::support::until("it has left", || system.find_any("guest").is_none()).await;
        kept_by(&system)
    }));
    drop(runtime);
    assert_freed(&kept);
}

#[test]
fn interrupted_shutdown_leaks_nothing() {
    let runtime = one_thread();
    let kept = runtime.wait(soon(async {
        let system = ActorSystem::new("short").unwrap();
        let held = system.clone();
        let hook = move || async move { drop(held) };
        system.on_shutdown(Phase::CLOSE, "never", hook).unwrap();
        let (begun, begins) = tokio::sync::oneshot::channel();
        let hangs = move || async move {
            begun.send(()).unwrap();
            std::future::pending::<()>().await;
        };
        system.on_shutdown(Phase::DRAIN, "hangs", hangs).unwrap();
        tokio::select! {
            _ = system.shutdown() => panic!("it hangs"),
            begun = begins => begun.unwrap(),
        }
        kept_by(&system)
    }));
    drop(runtime);
    assert_freed(&kept);
}

fn node(runtime: &Runtime) -> (ActorSystem, Remote) {
    runtime.wait(soon(async {
        let system = ActorSystem::new("node").unwrap();
        let remote = Remote::builder()
            .bind("127.0.0.1:0")
            .identity(Identity::development("a phrase that the tests share").unwrap());
        let remote = remote.start(&system).await.unwrap();
        let guest = system.spawn(Guest(system.clone())).name("guest");
        guest.await.unwrap();
        (system, remote)
    }))
}

#[test]
fn remoting_does_not_keep_a_system_whose_runtime_has_gone() {
    let one = threads(1);
    let other = threads(1);
    let kept = {
        let here = node(&one);
        let there = node(&other);
        let addr = there.1.local_addr();
        let guest = one.wait(soon(here.1.lookup::<Guest>(addr, "guest")));
        let answer = one.wait(soon(guest.unwrap().host()));
        assert_eq!(answer, Ok("node".into()));
        [kept_by(&here.0), kept_by(&there.0)]
    };
    for (runtime, kept) in [one, other].into_iter().zip(&kept) {
        assert!(kept.strong_count() > 0, "it runs without its handles");
        drop(runtime);
        assert_freed(kept);
    }
}

#[test]
fn remoting_does_not_keep_a_system_that_was_shut_down() {
    let runtime = threads(1);
    for hurried in [false, true] {
        let (system, remote) = node(&runtime);
        let kept = kept_by(&system);
        runtime.wait(soon(async {
            match hurried {
                true => system.shutdown_now().await,
                false => system.shutdown().await,
            }
        }));
        drop((system, remote));
        assert_freed(&kept);
    }
}

#[test]
fn grains_do_not_keep_a_system_whose_runtime_has_gone() {
    let node = Node::start("one", &[], |grains| grains.register::<Lodger>());
    let kept = kept_by(&node.system);
    let lodger = node.system.grain::<Lodger>(7);
    assert_eq!(node.run(soon(lodger.host())), Ok("one".into()));
    drop(lodger);
    node.kill();
    assert_freed(&kept);
}
