//! Shutdown continues past panics in user code and reports that it was not clean.

use std::fmt;
use std::time::Duration;

use akt::pattern::delivery::Delivery;
use akt::prelude::*;
use akt::system::{HookOutcome, Phase, PhaseSpec, ShutdownHook, ShutdownReport};
use akt_tests::support::{
    Bomb, Log, Wait, in_virtual_time, quiet_planned_panics, soon, virtual_time,
};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

#[actor]
struct Guest;

#[handlers]
impl Guest {
    #[handler]
    pub fn greet(&self) -> u32 {
        7
    }

    #[handler(message)]
    fn take(&mut self, number: Delivery<u64>) {
        drop(number);
    }

    #[handler(message)]
    fn hear(&mut self, number: u64) {
        let _ = number;
    }
}

/// An error that panics when formatted.
#[derive(Debug)]
struct Speechless;

impl fmt::Display for Speechless {
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        panic!("planned: speechless");
    }
}

impl std::error::Error for Speechless {}

/// An error whose drop panics.
#[derive(Debug)]
struct Explosive;

impl fmt::Display for Explosive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("explosive")
    }
}

impl Drop for Explosive {
    fn drop(&mut self) {
        drop(Bomb);
    }
}

impl std::error::Error for Explosive {}

fn outcomes(report: &ShutdownReport, phase: &Phase) -> Vec<HookOutcome> {
    let phase = report.phase(phase).expect("there is such a phase");
    let hooks = phase.hooks.iter();
    hooks.map(|hook| hook.outcome.clone()).collect()
}

/// Injects a fault and shuts down. Checks that the actor still stops and the last hook runs.
async fn with_flaw(system: &ActorSystem, flaw: impl FnOnce(&ActorSystem)) -> ShutdownReport {
    let log = Log::default();
    let guest = system.spawn(Guest).await.unwrap();
    flaw(system);
    let last = log.clone();
    let last = move || async move { last.add("flushed") };
    system.on_shutdown(Phase::FLUSH, "last", last).unwrap();
    let report = soon(system.shutdown()).await;
    assert_eq!(guest.greet().await, Err(AskError::Stopped));
    assert_eq!(log.all(), ["flushed"]);
    assert!(report.phases.len() >= 6);
    report
}

#[test]
fn hook_can_fail_with_a_string_or_a_boxed_error() {
    in_virtual_time(|system| async move {
        let report = with_flaw(&system, |system| {
            let boxed = || Box::<dyn std::error::Error + Send + Sync>::from("full");
            for hook in [
                ShutdownHook::new("string", || async { Err("full".to_owned()) }),
                ShutdownHook::new("str", || async { Err("full") }),
                ShutdownHook::new("boxed", move || async move { Err(boxed()) }),
            ] {
                system.add_shutdown_hook(Phase::BEFORE_STOP, hook).unwrap();
            }
        });
        let failed = vec![HookOutcome::Failed("full".to_owned()); 3];
        assert_eq!(outcomes(&report.await, &Phase::BEFORE_STOP), failed);
    });
}

#[test]
fn panic_in_error_display_or_drop_fails_the_hook() {
    in_virtual_time(|system| async move {
        let report = with_flaw(&system, |system| {
            let speechless = ShutdownHook::new("speechless", || async { Err::<(), _>(Speechless) });
            let explosive = ShutdownHook::new("explosive", || async { Err::<(), _>(Explosive) });
            for hook in [explosive, speechless] {
                system.add_shutdown_hook(Phase::BEFORE_STOP, hook).unwrap();
            }
        });
        let report = report.await;
        let speechless = HookOutcome::Panicked("planned: speechless".to_owned());
        let explosive = HookOutcome::Failed("explosive".to_owned());
        assert_eq!(
            outcomes(&report, &Phase::BEFORE_STOP),
            [speechless, explosive]
        );
        assert!(report.is_complete && !report.is_clean());
    });
}

/// Returns a hook that captures a value that panics on drop.
fn armed(name: &'static str) -> ShutdownHook {
    let bomb = Bomb;
    ShutdownHook::new(name, move || {
        let _holds = &bomb;
        async {}
    })
}

#[test]
fn panic_in_a_hook_drop_is_contained() {
    in_virtual_time(|system| async move {
        let past = Phase::named("past");
        let report = with_flaw(&system, |system| {
            let spec = PhaseSpec::new(past.clone()).deadline(Duration::ZERO);
            system.add_shutdown_phase(spec).unwrap();
            for phase in [past.clone(), Phase::DRAIN] {
                system.add_shutdown_hook(phase, armed("armed")).unwrap();
            }
            let refused = system.add_shutdown_hook(Phase::ACTORS, armed("refused"));
            assert!(refused.is_err());
        });
        let report = report.await;
        assert_eq!(outcomes(&report, &past), [HookOutcome::NotRun]);
        assert_eq!(outcomes(&report, &Phase::DRAIN), [HookOutcome::Done]);
    });
}

/// A tracing subscriber that panics when a hook error is logged.
struct Touchy;

impl Subscriber for Touchy {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() == Level::ERROR
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, _: &Event<'_>) {
        panic!("planned: a subscriber");
    }

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

#[test]
fn panic_aborts_only_its_phase() {
    let _guard = tracing::subscriber::set_default(Touchy);
    in_virtual_time(|system| async move {
        let report = with_flaw(&system, |system| {
            let fails = ShutdownHook::new("fails", || async { Err(fmt::Error) });
            system.add_shutdown_hook(Phase::DRAIN, fails).unwrap();
        });
        let report = report.await;
        assert!(outcomes(&report, &Phase::DRAIN).is_empty());
        assert!(!report.is_complete && !report.is_clean());
    });
}

#[test]
fn maximum_deadlines_do_not_expire() {
    quiet_planned_panics();
    virtual_time().wait(async {
        let endless = ActorSystem::builder("test").shutdown_timeout(Duration::MAX);
        let endless = endless.phase_deadline(Phase::DRAIN, Duration::MAX);
        let system = endless.start().unwrap();
        let report = with_flaw(&system, |_| ()).await;
        assert!(report.is_clean(), "{report}");
    });
}

#[test]
fn shutdown_interrupted_by_runtime_is_not_clean() {
    let runtime = virtual_time();
    let system = runtime.wait(async {
        let system = ActorSystem::new("test").unwrap();
        let hangs = std::future::pending::<()>;
        system.on_shutdown(Phase::DRAIN, "hangs", hangs).unwrap();
        let begun = system.shutdown();
        assert!(tokio::time::timeout(Duration::ZERO, begun).await.is_err());
        system
    });
    drop(runtime);
    let report = virtual_time().wait(soon(system.terminated()));
    assert!(!report.is_complete && !report.is_clean(), "{report}");
}

#[test]
fn hook_limit_excludes_system_hooks() {
    in_virtual_time(|system| async move {
        let full = std::iter::repeat_with(|| {
            let hook = ShutdownHook::new("one of many", || async {});
            system.add_shutdown_hook(Phase::DRAIN, hook)
        });
        let added = full.take_while(Result::is_ok).count();
        assert_eq!(added, akt_tests::limits::SHUTDOWN_HOOKS);
        let guest = system.spawn(Guest).await.unwrap();
        let delivery = Delivery::<u64>::to(&guest).named("it").start(&system);
        let delivery = delivery.await.unwrap();
        soon(delivery.send_confirmed(1)).await.unwrap();
        let topic = system.topic::<u64>("news").unwrap();
        topic.subscribe_recipient(guest.recipient()).unwrap();
        assert_eq!(topic.publish(1).taken, 1);
    });
}
