//! Supervision of failed grains, and the spawn options of a kind.

use akt::Node;
use akt::actor::SendFault;
use akt::grain::GrainKind;
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::supervision::{Directive, Restart};
use akt::system::DispatcherConfig;
use akt_tests::nodes::PATIENCE;
use akt_tests::support::{quiet_planned_panics, soon, until};

use crate::grain::activation::single_node;

/// Counts, and fails on demand.
#[grain(key = u64, name = "it.Brittle")]
#[derive(Default)]
struct Brittle {
    count: u32,
}

#[handlers]
impl Brittle {
    #[handler]
    pub fn add(&mut self) -> u32 {
        self.count += 1;
        self.count
    }

    #[handler]
    pub fn thread_name(&self) -> String {
        std::thread::current().name().unwrap_or("").to_owned()
    }

    #[handler]
    pub fn burst(&mut self) {
        panic!("planned: burst");
    }
}

/// Panics during construction.
#[grain(key = u64, name = "it.Stillborn")]
struct Stillborn;

impl Default for Stillborn {
    fn default() -> Self {
        panic!("planned: no default")
    }
}

#[handlers]
impl Stillborn {
    #[handler]
    pub fn answer(&self) -> u32 {
        42
    }
}

/// Panics in its start hook.
#[grain(key = u64, name = "it.Fainter")]
#[derive(Default)]
struct Fainter;

#[handlers]
impl Fainter {
    #[on(start)]
    async fn start(&mut self) {
        tokio::task::yield_now().await;
        panic!("planned: at the start")
    }

    #[handler]
    pub fn answer(&self) -> u32 {
        42
    }
}

#[tokio::test]
async fn panicking_grain_continues_with_fresh_state() {
    quiet_planned_panics();
    let (system, _grains) = single_node(|grains| grains.register::<Brittle>()).await;
    let brittle = system.grain::<Brittle>(1);
    assert_eq!(soon(brittle.add()).await, Ok(1));
    assert_eq!(soon(brittle.add()).await, Ok(2));
    assert_eq!(soon(brittle.burst()).await, Err(AskError::Panicked));
    assert_eq!(soon(brittle.add()).await, Ok(1), "fresh state");
    soon(system.shutdown()).await;
}

#[tokio::test]
async fn panic_during_activation_fails_callers() {
    quiet_planned_panics();
    let (system, grains) =
        single_node(|grains| grains.register::<Stillborn>().register::<Fainter>()).await;
    let outcomes = [
        system.grain::<Stillborn>(1).answer().await,
        system.grain::<Fainter>(1).answer().await,
    ];
    for outcome in outcomes {
        let Err(AskError::NotSent(SendFault::GrainNotStarted(why))) = outcome else {
            panic!("{outcome:?}")
        };
        assert!(why.contains("planned"), "{why}");
    }
    assert_eq!(grains.drained(PATIENCE).await, 0);
}

fn host_of(kind: GrainKind<Brittle>) -> NodeBuilder {
    quiet_planned_panics();
    let node = Node::builder("test").read_env(false).handle_signals(false);
    node.grain_kind(kind)
}

#[tokio::test]
async fn kind_sets_dispatcher_and_decider_of_grains_and_singletons() {
    let plain = GrainKind::<Brittle>::default;
    for kind in [plain(), plain().singleton(1)] {
        let node = host_of(kind.dispatcher("own").decide(|_| Directive::Resume));
        let node = node.system(|system| system.dispatcher("own", DispatcherConfig::new(1)));
        let node = node.start().await.unwrap();
        let grain = node.grain::<Brittle>(1);
        assert_eq!(soon(grain.add()).await, Ok(1));
        assert_eq!(soon(grain.burst()).await, Err(AskError::Panicked));
        assert_eq!(soon(grain.add()).await, Ok(2));
        assert_eq!(soon(grain.thread_name()).await.as_deref(), Ok("own"));
        node.shutdown().await;
    }
}

#[tokio::test]
async fn restart_policy_of_a_kind_applies_to_each_activation() {
    let kind = GrainKind::<Brittle>::default().restart(Restart::never());
    let node = host_of(kind).start().await.unwrap();
    let grain = node.grain::<Brittle>(1);
    for _ in 0..2 {
        assert_eq!(soon(grain.add()).await, Ok(1));
        assert_eq!(soon(grain.burst()).await, Err(AskError::Panicked));
        until("the grain has stopped", || node.grains().count() == 0).await;
    }
}

#[tokio::test]
async fn only_a_host_needs_the_dispatcher_of_a_kind() {
    let kind = || GrainKind::<Brittle>::default().dispatcher("missing");
    let error = host_of(kind()).start().await.unwrap_err();
    assert!(format!("{error:?}").contains("dispatcher does not exist"));
    host_of(kind().role("other")).start().await.unwrap();
}
