//! Lifecycle scenarios for the [shuttle harness](crate::system::tests::shuttle): start, restart,
//! watch and termination.

use std::sync::Arc;
use std::time::Duration;

use crate::actor::Lifecycle;
use crate::base::shuttle::runtime::Runtime;
use crate::base::shuttle::task::yield_now;
use crate::dispatch::task;
use crate::prelude::*;
use crate::system::Subscribe;
use crate::system::tests::shuttle::{Clerk, Log, check, either};

#[test]
fn shuttle_every_watcher_is_notified_once() {
    check(|system| async move {
        let target = system.spawn(Clerk::new(&Log::default())).await.unwrap();
        let ended = task::spawn({
            let target = target.clone();
            async move { target.stopped().await }
        });
        let watchers = [0, 1].map(|_| {
            let system = system.clone();
            let target = target.clone();
            task::spawn(async move {
                let log = Log::default();
                let watcher = system.spawn(Clerk::new(&log)).await.unwrap();
                watcher.watch(target.clone()).tell().unwrap();
                log.reaches(1).await;
                watcher.drain();
                watcher.stopped().await;
                assert_eq!(log.of(target.uid()), [0], "told once");
            })
        });
        if either() {
            target.burst().tell().unwrap();
        } else {
            target.kill();
        }
        for watcher in watchers {
            watcher.await.unwrap();
        }
        assert_eq!(ended.await.unwrap().uid, target.uid());
    });
}

#[test]
fn shuttle_parent_and_watcher_know_of_a_termination_once_stopped_returns() {
    check(|system| async move {
        let log = Log::default();
        let parent = system.spawn(Clerk::new(&log)).await.unwrap();
        let child = parent.child().await.unwrap().unwrap();
        // The watch, and then the wait, may begin at any point of the termination.
        let stops_first = either();
        if stops_first {
            child.stop();
        }
        parent.watch(child.clone()).await.unwrap();
        if !stops_first {
            child.stop();
        }
        child.stopped().await;
        assert_eq!(parent.local().unwrap().child_count(), 0);
        parent.note(child.uid(), 1).tell().unwrap();
        log.reaches(2).await;
        assert_eq!(log.of(child.uid()), [0, 1]);
    });
}

#[test]
fn shuttle_panicking_actor_restarts_and_continues() {
    check(|system| async move {
        let log = Log::default();
        let made = log.clone();
        let clerk = system.spawn_with(move || Clerk::new(&made)).await.unwrap();
        let senders = [0, 1].map(|sender| {
            let clerk = clerk.clone();
            task::spawn(async move {
                clerk.note(sender, 0).tell().unwrap();
                if sender == 0 {
                    assert_eq!(clerk.burst().await, Err(AskError::Panicked));
                }
                let counted = clerk.count().await.expect("it goes on");
                clerk.note(sender, 1).await.expect("it goes on");
                counted
            })
        });
        let mut counted = Vec::new();
        for sender in senders {
            counted.push(sender.await.unwrap());
        }
        assert!(matches!(counted[..], [1 | 2, 1 | 2]), "{counted:?}");
        assert_eq!([log.of(0), log.of(1)], [[0, 1], [0, 1]]);
    });
}

#[test]
fn shuttle_restart_backoff_holds_messages_and_asks_time_out() {
    check(|system| async move {
        let clerk = system.spawn_with(|| Clerk::new(&Log::default()));
        let clerk = clerk.await.unwrap();
        // The second consecutive restart is delayed by backoff.
        clerk.burst().tell().unwrap();
        clerk.burst().tell().unwrap();
        let limited = task::spawn({
            let clerk = clerk.clone();
            async move { clerk.count().timeout(Duration::from_millis(5)).await }
        });
        let count = clerk.count().await.expect("it goes on");
        let limited = limited.await.unwrap();
        let is_told = matches!(limited, Ok(1 | 2) | Err(AskError::Timeout));
        assert!(is_told && limited != Ok(count), "{limited:?}");
    });
}

#[test]
fn shuttle_children_terminate_before_parent() {
    check(|system| async move {
        let log = Log::default();
        let parent = system.spawn(Clerk::new(&log)).await.unwrap();
        let callers = [0, 1].map(|_| {
            let parent = parent.clone();
            task::spawn(async move {
                let child = parent.child().await.ok().flatten()?;
                if either() {
                    child.stop();
                }
                let _ = child.count().await;
                // This may fail if the child has terminated.
                let _ = child.child().await;
                Some(child)
            })
        });
        if either() {
            parent.stop();
        } else {
            parent.kill();
        }
        parent.stopped().await;
        for caller in callers {
            if let Some(child) = caller.await.unwrap() {
                assert!(child.as_actor_ref().is_stopped());
            }
        }
        assert_eq!(Arc::strong_count(&log.0), 1, "every state was dropped");
    });
}

#[test]
fn shuttle_spawned_actor_starts_once_and_replies_or_terminates() {
    check(|system| async move {
        let log = Log::default();
        let clerk = system.spawn(Clerk::new(&log)).await.unwrap();
        let trainees = clerk.train().await.unwrap();
        assert_eq!(trainees.len(), 3);
        for trainee in trainees {
            let uid = trainee.uid();
            match trainee.greet().await {
                Ok(answer) => assert_eq!(answer, uid),
                Err(error) => assert_eq!(error, AskError::Stopped),
            }
            assert_eq!(log.of(uid), [0], "the start hook runs once, and first");
        }
        clerk.stop();
        clerk.stopped().await;
        assert_eq!(Arc::strong_count(&log.0), 1, "every state was dropped");
    });
}

#[test]
fn shuttle_shutdown_releases_all_waiters() {
    check(|system| async move {
        let log = Log::default();
        let clerks = [
            system.spawn(Clerk::new(&log)),
            system.spawn(Clerk::new(&log)),
        ];
        let [first, second] = clerks;
        let first = first.await.unwrap();
        let second = second.await.unwrap();
        let caller = task::spawn({
            let first = first.clone();
            let second = second.clone();
            async move {
                let _ = first.count_of(second.clone()).await;
                let _ = second.compute().await;
                let _ = first.compute().await;
            }
        });
        let spawner = task::spawn({
            let system = system.clone();
            let log = log.clone();
            async move {
                if let Ok(late) = system.spawn(Clerk::new(&log)).name("late").await {
                    let _ = late.note(0, 0).await;
                    late.stopped().await;
                }
            }
        });
        system.shutdown().await;
        caller.await.unwrap();
        spawner.await.unwrap();
        assert_eq!(Arc::strong_count(&log.0), 1, "every state was dropped");
    });
}

#[test]
fn shuttle_name_is_exclusive_until_termination() {
    check(|system| async move {
        let rivals = [0, 1].map(|_| {
            let system = system.clone();
            task::spawn(async move {
                let clerk = system.spawn(Clerk::new(&Log::default())).name("one").await;
                let Ok(clerk) = clerk else { return false };
                let found = system.find::<Clerk>("one").expect("it is there");
                assert_eq!(found.uid(), clerk.uid());
                found.stop();
                clerk.stopped().await;
                true
            })
        });
        let mut owners = 0;
        for rival in rivals {
            owners += usize::from(rival.await.unwrap());
        }
        assert!(owners > 0, "one of them gets it");
        assert!(system.find_any("one").is_none());
        let again = system.spawn(Clerk::new(&Log::default())).name("one").await;
        assert_eq!(again.unwrap().count().await, Ok(1));
    });
}

#[test]
fn shuttle_runtime_shutdown_terminates_actors() {
    check(|_| async move {
        let log = Log::default();
        let island = Runtime::new(2);
        let made = log.clone();
        let (system, clerks) = island
            .spawn(async move {
                let system = ActorSystem::builder("island").workers(2).seed(7);
                let system = system.start().unwrap();
                let first = system.spawn(Clerk::new(&made)).await.unwrap();
                let second = system.spawn(Clerk::new(&made)).await.unwrap();
                first.train().tell().unwrap();
                (system, [first, second])
            })
            .await
            .unwrap();
        let callers = [0, 1].map(|caller| {
            let [first, second] = clerks.clone();
            task::spawn(async move {
                let _ = if caller == 0 {
                    first.count().await.ok()
                } else {
                    first.count_of(second.clone()).await.ok().flatten()
                };
                second.stopped().await;
                assert_eq!(second.count().await, Err(AskError::Stopped));
            })
        });
        drop(island);
        for caller in callers {
            caller.await.unwrap();
        }
        assert_eq!(system.top_level_actors(), 0);
        assert_eq!(Arc::strong_count(&log.0), 1, "every state was dropped");
    });
}

#[test]
fn shuttle_suspended_actor_resumes_when_reinstated() {
    check(|system| async move {
        let log = Log::default();
        let made = log.clone();
        let clerk = system.spawn_with(move || Clerk::new(&made)).await.unwrap();
        let senders = [0, 1].map(|sender| {
            let clerk = clerk.clone();
            task::spawn(async move {
                clerk.note(sender, 0).tell().unwrap();
                clerk.count().await.expect("it goes on");
                clerk.note(sender, 1).await.expect("it goes on");
            })
        });
        clerk.suspend().unwrap();
        if either() {
            clerk.restart().unwrap();
        }
        clerk.reinstate().unwrap();
        for sender in senders {
            sender.await.unwrap();
        }
        assert_eq!([log.of(0), log.of(1)], [[0, 1], [0, 1]]);
    });
}

#[test]
fn shuttle_no_timer_is_missed() {
    check(|system| async move {
        let log = Log::default();
        let clerk = system.spawn(Clerk::new(&log)).await.unwrap();
        let scheduler = system.scheduler();
        // This timer never fires during the test, so waiting for it would hang.
        let far = scheduler.once(Duration::from_secs(60), clerk.note(9, 0));
        let far = far.start().unwrap();
        let setters = [0, 1].map(|setter| {
            let system = system.clone();
            let clerk = clerk.clone();
            task::spawn(async move {
                let soon = Duration::from_millis(5 + 10 * setter);
                let schedule = system.scheduler().once(soon, clerk.note(setter, 0));
                schedule.start().unwrap();
            })
        });
        for setter in setters {
            setter.await.unwrap();
        }
        log.reaches(2).await;
        assert_eq!([log.of(0), log.of(1)], [[0], [0]]);
        far.cancel();
    });
}

#[test]
fn shuttle_spawn_event_precedes_termination_event() {
    check(|system| async move {
        let events = system.events();
        let events = events.subscribe(Subscribe::<Lifecycle>::lagging(64));
        let killer = task::spawn({
            let system = system.clone();
            async move {
                // Lookups can find the actor before its spawn returns.
                for _ in 0..20 {
                    if let Some(clerk) = system.find::<Clerk>("clerk") {
                        clerk.kill();
                        return;
                    }
                    yield_now().await;
                }
            }
        });
        let clerk = system.spawn(Clerk::new(&Log::default())).name("clerk");
        let clerk = clerk.await.unwrap();
        killer.await.unwrap();
        clerk.kill();
        clerk.stopped().await;
        let told = [events.recv().await, events.recv().await];
        let is_started = matches!(told[0], Ok(Lifecycle::Started { .. }));
        let is_stopped = matches!(told[1], Ok(Lifecycle::Stopped { .. }));
        assert!(is_started && is_stopped, "{told:?}");
    });
}
