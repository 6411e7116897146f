//! Deadlock detection through routers.

use std::time::Duration;

use akt::pattern::router::{Group, GroupBuilder, Router};
use akt::prelude::*;
use akt_tests::support::{in_virtual_time, on_every_runtime, soon};

/// Asks along a given chain of actors.
#[actor]
struct Caller;

#[handlers]
impl Caller {
    #[handler]
    pub async fn call(&mut self, way: Vec<CallerRef>) -> Result<(), AskError> {
        let Some((next, rest)) = way.split_first() else {
            return Ok(());
        };
        next.call(rest.to_vec())
            .await
            .map_err(|error| match error.into_handler() {
                Ok(own) => own,
                Err(fault) => fault.widen(),
            })
    }
}

async fn caller(system: &ActorSystem, name: &str) -> CallerRef {
    system.spawn(Caller).name(name).await.unwrap()
}

fn group(builder: GroupBuilder<Caller>, callers: &[&CallerRef]) -> Router<Caller, Group> {
    let group = builder.build();
    for caller in callers {
        group.add(caller).unwrap();
    }
    group
}

fn of(system: &ActorSystem) -> GroupBuilder<Caller> {
    Router::<Caller, Group>::group(system)
}

fn circle(answer: Result<(), AskError<AskError>>) -> String {
    match answer {
        Err(AskError::Handler(AskError::Deadlock(circle))) => circle.to_string(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn deadlock_through_single_target_router_is_detected_immediately() {
    on_every_runtime(|system| async move {
        let a = caller(&system, "a").await;
        let b = caller(&system, "b").await;
        let inner = group(of(&system), &[&b]);
        let routers = [
            group(of(&system), &[&b]),
            group(of(&system).random(), &[&b]),
            group(of(&system).least_mailbox(), &[&b]),
            group(of(&system).consistent_hash().key_by(|_| Some(0)), &[&b]),
            group(of(&system).bounded_hash().key_by(|_| Some(0)), &[&b]),
            group(of(&system), &[&inner.reference()]),
        ];
        for router in &routers {
            for through in [router.reference(), router.keyed("key")] {
                let way = vec![through, a.clone()];
                let found = circle(soon(a.call(way)).await);
                assert_eq!(found, "/user/b → /user/a → /user/b");
            }
        }
        let own = group(of(&system), &[&a]);
        let found = circle(soon(a.call(vec![own.reference()])).await);
        assert_eq!(found, "/user/a → /user/a");
    });
}

#[test]
fn no_deadlock_if_another_routee_can_reply() {
    in_virtual_time(|system| async move {
        let a = caller(&system, "a").await;
        let b = caller(&system, "b").await;
        let within = Duration::from_secs(1);
        let inner = group(of(&system), &[&a]);
        let inner = inner.reference();
        let routers = [
            group(of(&system).broadcast(), &[&a, &b]),
            group(of(&system).broadcast(), &[&b, &inner]),
            group(of(&system).scatter_gather(within), &[&b, &a]),
            group(of(&system).tail_chopping(within / 4, within), &[&a, &b]),
        ];
        for router in &routers {
            for _ in 0..2 {
                let way = vec![router.reference()];
                assert_eq!(soon(a.call(way)).await, Ok(()));
            }
        }
        // Round-robin selects the other actor first, then the caller.
        let in_turn = group(of(&system), &[&b, &a]);
        assert_eq!(soon(a.call(vec![in_turn.reference()])).await, Ok(()));
        circle(soon(a.call(vec![in_turn.reference()])).await);
    });
}
