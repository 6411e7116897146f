//! A parked handler holds the state and the context. These tests need no runtime, so Miri can run them.

use std::time::Duration;

use super::model::{Message, Model};
use crate::actor::cell::SystemMessage;
use crate::actor::cell::raw::Claim;
use crate::actor::cell::shared_extras::Order;
use crate::actor::reply::Reply;
use crate::base::panic::catch;

/// Parks a handler with a second message behind it, and returns what would resume the handler.
fn park(model: &Model) -> Reply<u32, ()> {
    let (reply, receiver) = Reply::pair();
    assert!(model.tell(Message::Wait(receiver)));
    assert!(model.tell(Message::Note(2)));
    model.run_all();
    assert!(model.handled().is_empty());
    reply
}

fn kill(model: &Model) {
    model.actor.kill();
    model.run_all();
    assert!(model.actor.is_stopped());
}

/// Returns the claim on an actor between two turns.
#[allow(unsafe_code)]
fn claim(model: &Model) -> Claim<'_> {
    let cell = model.actor.local().unwrap().0.as_ptr();
    // SAFETY: the model keeps the cell alive, and the tests run no turn while they use the claim.
    unsafe { Claim::new(cell) }
}

#[test]
fn parked_handler_is_resumed() {
    let model = Model::new();
    park(&model).send(Ok(1));
    model.run_all();
    assert_eq!(model.handled(), [1, 2]);
    kill(&model);
}

#[test]
fn parked_handler_is_killed() {
    let model = Model::new();
    let reply = park(&model);
    kill(&model);
    assert!(reply.is_abandoned(), "the future was dropped");
    assert_eq!((model.handled(), model.drops()), (vec![], 1));
}

#[test]
fn parked_handler_is_restarted() {
    let model = Model::restartable();
    let reply = park(&model);
    let restart = SystemMessage::Follow(Order::Restart(Duration::ZERO));
    model.actor.local().unwrap().send_system(restart);
    model.run_all();
    assert!(reply.is_abandoned(), "the future was dropped");
    assert_eq!((model.handled(), model.drops()), (vec![2], 1));
    kill(&model);
    assert_eq!(model.drops(), 2);
}

type Operation = (&'static str, fn(&mut Claim<'_>));

const DISPATCH: Operation = ("dispatch", |claim| {
    claim.dispatch(&mut Some(Message::Note(3)));
});
const RUN_HOOK: Operation = ("run_hook", |claim| {
    claim.run_hook(|_, slot| slot.done(Ok(())));
});
const DROP_STATE: Operation = ("drop_state", |claim| {
    claim.drop_state();
});

fn assert_refused(claim: &mut Claim<'_>, operations: &[Operation]) {
    for (name, operation) in operations {
        assert!(catch(|| operation(claim)).is_err(), "`{name}` was allowed");
    }
}

#[test]
fn claim_lends_nothing_that_a_parked_future_holds() {
    let model = Model::new();
    let reply = park(&model);
    let operations: [Operation; 6] = [
        ("ctx", |claim| claim.ctx().look()),
        ("parts", |claim| assert!(claim.parts().is_some())),
        ("build_state", |claim| claim.build_state()),
        DISPATCH,
        RUN_HOOK,
        DROP_STATE,
    ];
    assert_refused(&mut claim(&model), &operations);

    // The handler is unharmed, and without it the same operations are allowed.
    reply.send(Ok(1));
    model.run_all();
    for (_, operation) in operations {
        operation(&mut claim(&model));
    }
    assert_eq!((model.handled(), model.drops()), (vec![1, 2, 3], 1));
    kill(&model);
}

#[test]
fn claim_keeps_the_queue_and_the_state_during_an_inspection() {
    let model = Model::new();
    let operations: [Operation; 5] = [
        ("pop", |claim| drop(claim.pop())),
        ("close_queue", |claim| claim.close_queue(&mut |_| ())),
        DISPATCH,
        RUN_HOOK,
        DROP_STATE,
    ];
    let mut claim = claim(&model);
    claim.is_inspecting = true;
    assert_refused(&mut claim, &operations);
    kill(&model);
}
