//! Explores the real [`Core`](super::Core) with Stateright, in a model of its actor, driver and store.
//!
//! A scenario is a list of calls. Either of two activations may handle each call, and their handlers,
//! loads, commits and acknowledgments happen in every order. One acknowledgment may be lost, before or
//! after its commit, and one activation may crash. [`World::violation`] has the rules.

mod world;

use std::hash::{Hash, Hasher};

use stateright::{Checker, Model, Property};

use self::world::Call::{Claim, Discard, Due, Keyed, Panic, Read, Transaction, Write};
use self::world::{Action, Call, World};

struct Scenario(Vec<Call>);

/// A core holds closures and cannot be cloned, so a state is rebuilt from the actions that led to it.
#[derive(Clone, Debug)]
struct State {
    path: Vec<Action>,
    fingerprint: u64,
    enabled: Vec<Action>,
    violation: Option<&'static str>,
    is_finished: bool,
}

impl Hash for State {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.fingerprint.hash(hasher);
    }
}

impl PartialEq for State {
    fn eq(&self, other: &Self) -> bool {
        self.fingerprint == other.fingerprint
    }
}

impl Scenario {
    fn replay(&self, path: Vec<Action>) -> State {
        let mut world = World::new(&self.0);
        for action in &path {
            world.apply(*action);
        }
        State {
            path,
            fingerprint: world.fingerprint(),
            enabled: world.enabled(),
            violation: world.violation(),
            is_finished: world.has_replied_to_all(),
        }
    }
}

impl Model for Scenario {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![self.replay(Vec::new())]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend(&state.enabled);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        Some(self.replay([&state.path[..], &[action]].concat()))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("durable", |_, state: &State| state.violation.is_none()),
            Property::sometimes("all calls get replies", |_, state: &State| {
                state.is_finished
            }),
        ]
    }
}

fn check(calls: &[Call]) {
    let checker = Scenario(calls.to_vec()).checker().spawn_bfs().join();
    println!("{calls:?}: {} states", checker.unique_state_count());
    if let Some(path) = checker.discovery("durable") {
        panic!("{calls:?}: {:?}", path.last_state());
    }
    checker.assert_properties();
}

#[test]
fn every_order_keeps_the_durability_rules() {
    check(&[Write, Panic]);
    check(&[Discard, Write]);
    check(&[Keyed, Keyed]);
    check(&[Claim, Keyed]);
    check(&[Due, Due]);
    check(&[Transaction, Read]);
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn all_pairs_and_calls_around_a_transaction_keep_the_rules() {
    let calls = [Write, Read, Keyed, Discard, Claim, Panic, Due, Transaction];
    for first in calls {
        for second in calls {
            check(&[first, second]);
        }
    }
    for call in calls.into_iter().filter(|call| *call != Transaction) {
        check(&[call, Transaction, call]);
    }
}
