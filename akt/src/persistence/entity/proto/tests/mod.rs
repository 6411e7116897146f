//! Explores the real [`Core`](super::Core) with Stateright, in a model of its actor, driver and store.
//!
//! A scenario is a list of calls. Either of two activations may handle each call, and their handlers,
//! loads, commits and acknowledgments happen in every order. One acknowledgment may be lost, before or
//! after its commit, and one activation may crash. [`World::violation`] has the rules.
//!
//! `AKT_MODEL_CALLS=3` checks every list of three calls instead of the default lists.

mod world;

use std::hash::{Hash, Hasher};

use stateright::{Checker, Model, Property};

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

fn scenarios() -> Vec<Vec<Call>> {
    use Call::{Claim, Discard, Due, Keyed, Panic, Read, Transaction, Write};

    let Ok(length) = std::env::var("AKT_MODEL_CALLS") else {
        return vec![
            vec![Write, Read],
            vec![Write, Panic],
            vec![Discard, Write],
            vec![Keyed, Keyed],
            vec![Claim, Keyed],
            vec![Due, Due],
            vec![Transaction, Transaction],
        ];
    };
    let calls = [Write, Read, Keyed, Discard, Claim, Panic, Due, Transaction];
    let mut lists = vec![Vec::new()];
    for _ in 0..length.parse().unwrap() {
        let extend = |list: Vec<Call>| calls.map(|call| [&list[..], &[call]].concat());
        lists = lists.into_iter().flat_map(extend).collect();
    }
    // Two panics end both activations, and so leave none for a further call.
    lists.retain(|list| list.iter().filter(|call| **call == Panic).count() < 2);
    lists
}

#[test]
fn every_order_keeps_the_durability_rules() {
    for calls in scenarios() {
        let checker = Scenario(calls.clone()).checker().spawn_bfs().join();
        println!("{calls:?}: {} states", checker.unique_state_count());
        if let Some(path) = checker.discovery("durable") {
            panic!("{calls:?}: {:?}", path.last_state());
        }
        checker.assert_properties();
    }
}
