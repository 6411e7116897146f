//! Supervision of failed grains.

use akt::actor::SendFault;
use akt::prelude::*;
use akt_tests::nodes::PATIENCE;
use akt_tests::support::{quiet_planned_panics, soon};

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
    let (system, _grains) = single_node(|grains| grains.register::<Brittle>());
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
        single_node(|grains| grains.register::<Stillborn>().register::<Fainter>());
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
