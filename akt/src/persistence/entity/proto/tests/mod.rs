//! Explores the real [`Core`](super::Core) with Stateright, in a model of its actor, driver and store.
//!
//! A scenario is a list of calls. Either of two activations may handle each call, and their handlers,
//! loads, commits and acknowledgments happen in every order, together with the scenario's [`Faults`].
//! [`World::check_rules`] has the rules, and `.ci/mutations model:` shows that they can fail.

mod world;

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex};

use stateright::{Checker, Model, Property};

use self::world::Call::{
    Cancel, Claim, Delete, Discard, Due, Keyed, Panic, Read, Remind, Repeat, Tick, Transaction,
    Write,
};
use self::world::{Action, Call, Faults, World};

struct Scenario {
    calls: Vec<Call>,
    faults: Faults,
}

/// A core holds closures and cannot be cloned, so a state is rebuilt from the actions that led to it.
#[derive(Clone)]
struct State {
    path: Vec<Action>,
    /// The first successor continues from this, and so needs no replay.
    world: Arc<Mutex<Option<World>>>,
    fingerprint: u64,
    enabled: Vec<Action>,
    violation: Option<&'static str>,
    is_finished: bool,
}

impl fmt::Debug for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} after {:?}", self.violation, self.path)
    }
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

impl State {
    fn new(path: Vec<Action>, world: World) -> Self {
        Self {
            path,
            fingerprint: world.fingerprint(),
            enabled: world.enabled(),
            violation: world.check_rules().err(),
            is_finished: world.has_replied_to_all(),
            world: Arc::new(Mutex::new(Some(world))),
        }
    }
}

impl Scenario {
    fn replay(&self, path: &[Action]) -> World {
        let mut world = World::new(&self.calls, self.faults);
        for action in path {
            world.apply(*action);
        }
        world
    }
}

impl Model for Scenario {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::new(Vec::new(), self.replay(&[]))]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend(&state.enabled);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let kept = state.world.lock().unwrap().take();
        let mut world = kept.unwrap_or_else(|| self.replay(&state.path));
        world.apply(action);
        Some(State::new([&state.path[..], &[action]].concat(), world))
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

fn check(calls: &[Call], faults: Faults) {
    let scenario = Scenario {
        calls: calls.to_vec(),
        faults,
    };
    let checker = scenario.checker().spawn_bfs().join();
    let states = checker.unique_state_count();
    println!("{calls:?}, {faults:?}: {states} states");
    if let Some(path) = checker.discovery("durable") {
        panic!("{calls:?}, {faults:?}: {:?}", path.last_state());
    }
    checker.assert_properties();
}

#[test]
fn every_order_keeps_the_durability_rules() {
    check(&[Write, Panic], Faults::Store);
    check(&[Discard, Write], Faults::Store);
    check(&[Keyed, Keyed], Faults::Store);
    check(&[Claim, Keyed], Faults::Store);
    check(&[Due, Due], Faults::Store);
    check(&[Transaction, Read], Faults::Store);
}

#[test]
fn deletion_removes_exactly_what_precedes_it() {
    check(&[Write, Delete], Faults::None);
    check(&[Delete, Write], Faults::Store);
}

#[test]
fn only_the_current_reminder_fires() {
    for call in [Remind, Repeat, Cancel, Discard, Claim, Transaction] {
        check(&[Tick, call], Faults::None);
    }
}

#[test]
fn step_that_outlasts_its_lease_has_no_effect() {
    check(&[Write, Read], Faults::Lease);
    check(&[Transaction, Write], Faults::Lease);
}

const ALL_CALLS: [Call; 13] = [
    Write,
    Read,
    Keyed,
    Discard,
    Claim,
    Panic,
    Due,
    Transaction,
    Delete,
    Tick,
    Remind,
    Repeat,
    Cancel,
];

#[test]
#[ignore = "slow; run by .ci/full"]
fn all_pairs_keep_the_rules() {
    for first in ALL_CALLS {
        for second in ALL_CALLS {
            check(&[first, second], Faults::Store);
            check(&[first, second], Faults::Lease);
        }
    }
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn calls_around_a_transaction_keep_the_rules() {
    for call in [Write, Read, Keyed, Discard, Claim, Panic, Due, Delete] {
        check(&[call, Transaction, call], Faults::Store);
    }
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn two_changes_of_a_due_reminder_keep_the_rules() {
    let changes = [Remind, Repeat, Cancel, Discard, Transaction];
    for first in changes {
        for second in changes {
            check(&[first, Tick, second], Faults::None);
        }
    }
}
