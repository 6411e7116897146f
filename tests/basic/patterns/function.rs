//! Actors defined by a closure.

use akt::actor::StopReason;
use akt::function::{FnActor, actor_async_fn, actor_fn};
use akt::prelude::*;
use akt_tests::support::{Latch, Log, on_every_runtime, quiet_planned_panics, soon, task};

#[test]
fn an_actor_may_be_a_closure_with_its_state_and_hooks() {
    on_every_runtime(|system| async move {
        let log = Log::default();
        let mut total = 0;
        let started = log.clone();
        let stopped = log.clone();
        let adder = actor_fn(move |amount: u64, _| {
            total += amount;
            total
        })
        .on_start(move |ctx| {
            started.add(ctx.path().to_string());
            Ok(())
        })
        .on_stop(move |_| stopped.add("stopped"));
        let adder = system.spawn(adder).name("adder").await.unwrap();
        adder.call(2).tell().unwrap();
        assert_eq!(soon(adder.call(3)).await, Ok(5));
        let found = system.find::<FnActor<u64, u64>>("adder");
        assert_eq!(found.as_ref(), Some(&adder));
        assert!(system.find::<FnActor<u32, u32>>("adder").is_none());
        adder.recipient().tell(5).unwrap();
        assert_eq!(soon(adder.call(0)).await, Ok(10));
        adder.stop();
        assert_eq!(soon(adder.stopped()).await.reason, StopReason::Stopped);
        assert_eq!(log.all(), ["/user/adder", "stopped"]);
        let refuses = actor_fn(|(): (), _| ()).on_start(|_| Err(StartError::new("no")));
        assert!(soon(system.spawn(refuses)).await.is_err());
    });
}

#[test]
fn a_closure_that_waits_holds_up_its_own_messages_only() {
    on_every_runtime(|system| async move {
        let latch = Latch::default();
        let log = Log::default();
        let waits = latch.clone();
        let notes = log.clone();
        let slow = actor_async_fn(move |number: u32| {
            let waits = waits.clone();
            let notes = notes.clone();
            async move {
                waits.wait().await;
                notes.add(number.to_string());
                number
            }
        });
        let slow = system.spawn(slow).await.unwrap();
        let answers = [1, 2].map(|number| task(slow.call(number).into_future()));
        latch.reached().await;
        let quick = system.spawn(actor_fn(|(): (), _| 7)).await.unwrap();
        assert_eq!(soon(quick.call(())).await, Ok(7));
        assert!(log.all().is_empty());
        latch.open(2);
        for (answer, number) in answers.into_iter().zip([1, 2]) {
            assert_eq!(soon(answer).await, Ok(number));
        }
        assert_eq!(log.all(), ["1", "2"]);
    });
}

#[test]
fn panicking_closure_restarts_if_it_has_factory() {
    on_every_runtime(|system| async move {
        quiet_planned_panics();
        let make = || {
            let mut calls = 0;
            actor_fn(move |fail: bool, _| {
                assert!(!fail, "planned: fail");
                calls += 1;
                calls
            })
        };
        let actor = system.spawn_with(make).await.unwrap();
        assert_eq!(soon(actor.call(false)).await, Ok(1));
        assert_eq!(soon(actor.call(true)).await, Err(AskError::Panicked));
        assert_eq!(soon(actor.call(false)).await, Ok(1), "fresh state");
    });
}
