//! What an ordinary tokio service expects of a library.

use std::sync::mpsc;
use std::time::Duration;

use akt::actor::{AskFault, ErrorChain, MessageContext, Owned, StopReason};
use akt::prelude::*;
use akt::wire::{AlignedBuffer, Wire};
use akt_tests::support::{Log, Wait, in_virtual_time, on_every_runtime, pass, soon, task, threads};
use anyhow::Context as _;
use futures_util::FutureExt as _;

tokio::task_local! {
    static REQUEST: u32;
}

/// Enough fast calls for any latency estimate.
const WARM: u32 = 3_000;

#[derive(Debug, thiserror::Error)]
#[error("saving failed")]
pub struct Saving(#[source] std::io::Error);

fn disk_full() -> Saving {
    Saving(std::io::Error::other("disk full"))
}

#[actor]
#[derive(Default)]
struct Service {
    log: Log,
    fails: bool,
}

#[handlers]
impl Service {
    #[on(start)]
    async fn start(&mut self) -> anyhow::Result<()> {
        if self.fails {
            return Err(disk_full()).context("no start");
        }
        Ok(())
    }

    #[on(stop)]
    fn stop(&mut self) -> Result<(), String> {
        Ok(())
    }

    #[handler]
    pub fn request(&self) -> Option<u32> {
        REQUEST.try_get().ok()
    }

    #[handler(inline)]
    pub fn inline(&self) {}

    #[handler]
    pub async fn request_of(&mut self, other: ServiceRef) -> Option<u32> {
        REQUEST
            .scope(2, async { other.request().await.unwrap() })
            .await
    }

    #[handler]
    pub fn block(&mut self, until: Option<mpsc::Receiver<()>>) {
        if let Some(until) = until {
            let _ = tokio::task::block_in_place(|| until.recv_timeout(Duration::from_secs(10)));
        }
    }

    #[handler]
    pub async fn times_out(&mut self, other: ServiceRef) -> bool {
        times_out(other).await
    }

    /// Returns how many of 30 attempts failed.
    #[handler]
    pub fn lock(&mut self) -> usize {
        let mutex = tokio::sync::Mutex::new(());
        (0..30)
            .filter(|_| mutex.lock().now_or_never().is_none())
            .count()
    }

    #[handler]
    pub async fn lock_async(&mut self) -> usize {
        self.lock()
    }

    /// Awaits ready resources until the log has an entry.
    #[handler]
    pub async fn spin(&mut self, log: Log) {
        let mutex = tokio::sync::Mutex::new(());
        while log.all().is_empty() {
            drop(mutex.lock().await);
        }
    }

    #[handler]
    pub fn note(&mut self, log: Log) {
        log.add("noted");
    }

    #[handler]
    pub fn set_timers(&mut self, ctx: &mut Ctx<Self>) {
        let me = ctx.this();
        let second = Duration::from_secs(1);
        ctx.timer("every").every(second, |me| me.tick());
        ctx.timer("after").after(second, |me| me.tick());
        ctx.timer("once").once(second, me.tick());
        ctx.timer("run once")
            .run_once(second, |this, _| this.tick());
        ctx.timer("run every")
            .run_every(second, |this, _| this.tick());
        me.tick().after(second).unwrap();
    }

    #[handler]
    pub fn tick(&mut self) {
        let context = MessageContext::current().unwrap_or_default();
        self.log.add(format!(
            "{:?} {:?}",
            context.get("tenant"),
            context.deadline()
        ));
    }

    #[handler]
    pub fn save(&self) -> Result<(), Saving> {
        Err(disk_full())
    }
}

async fn spawn(system: &ActorSystem) -> ServiceRef {
    system.spawn(Service::default()).await.unwrap()
}

/// Returns whether an outer timeout interrupts an ask to a handler that used to be fast.
async fn times_out(service: ServiceRef) -> bool {
    for _ in 0..WARM {
        service.block(None).await.unwrap();
    }
    let (_release, until) = mpsc::channel();
    let ask = service.block(Some(until));
    tokio::time::timeout(Duration::from_millis(50), ask)
        .await
        .is_err()
}

#[test]
fn a_handler_never_sees_the_task_locals_of_its_caller() {
    on_every_runtime(async |system| {
        let service = spawn(&system).await;
        let other = spawn(&system).await;
        let asks = REQUEST.scope(1, async move {
            for _ in 0..WARM {
                assert_eq!(service.request().await, Ok(None));
                assert_eq!(service.request_of(other.clone()).await, Ok(None));
            }
        });
        soon(task(asks)).await;
    });
}

#[actor(mailbox = priority)]
struct Prioritized;

#[handlers]
impl Prioritized {
    #[handler(inline)]
    pub fn inline(&self) {}

    #[handler(priority = 9)]
    pub fn urgent_request(&self) -> Option<u32> {
        REQUEST.try_get().ok()
    }
}

#[test]
fn an_inline_ask_does_not_run_a_message_that_overtakes_it() {
    on_every_runtime(async |system| {
        let service = system.spawn(Prioritized).await.unwrap();
        let asks = REQUEST.scope(1, async move {
            for _ in 0..WARM {
                let inline = service.inline().into_future();
                let urgent = service.urgent_request().into_future();
                inline.await.unwrap();
                assert_eq!(urgent.await, Ok(None));
            }
        });
        soon(task(asks)).await;
    });
}

#[test]
fn a_timeout_around_an_ask_fires_while_the_handler_blocks() {
    threads(2).wait(async {
        let system = ActorSystem::new("timeout").unwrap();
        let service = spawn(&system).await;
        let other = spawn(&system).await;
        assert!(soon(task(times_out(other.clone()))).await);
        assert_eq!(soon(service.times_out(other)).await, Ok(true));
        soon(system.shutdown()).await;
    });
}

#[test]
fn an_actor_does_not_use_up_the_budget_of_another() {
    on_every_runtime(async |system| {
        let mut all = Vec::new();
        for _ in 0..200 {
            all.push(spawn(&system).await);
        }
        let sync = all.iter().map(|service| service.lock().into_future());
        let asks: Vec<_> = sync
            .chain(all.iter().map(|service| service.lock_async().into_future()))
            .collect();
        for ask in asks {
            assert_eq!(soon(ask).await, Ok(0));
        }
    });
}

#[test]
fn a_handler_that_awaits_ready_resources_still_yields() {
    threads(1).wait(async {
        let system = ActorSystem::new("yields").unwrap();
        let log = Log::default();
        let service = spawn(&system).await;
        let other = spawn(&system).await;
        let spins = service.spin(log.clone()).into_future();
        other.note(log).tell().unwrap();
        soon(spins).await.unwrap();
        soon(system.shutdown()).await;
    });
}

#[test]
fn timers_and_schedules_inherit_baggage_but_no_deadline() {
    in_virtual_time(async |system| {
        let log = Log::default();
        let service = Service {
            log: log.clone(),
            fails: false,
        };
        let service = system.spawn(service).await.unwrap();
        let context = MessageContext::new()
            .with("tenant", "acme")
            .within(Duration::from_millis(500));
        context
            .scope(async { service.set_timers().await })
            .await
            .unwrap();
        pass(Duration::from_millis(1500)).await;
        assert_eq!(log.all(), ["Some(\"acme\") None"; 6]);
    });
}

#[test]
fn a_hook_can_fail_with_anyhow() {
    in_virtual_time(async |system| {
        let failing = Service {
            fails: true,
            ..Service::default()
        };
        let error = system.spawn(failing).await.unwrap_err();
        assert_eq!(
            format!("{:#}", anyhow::Error::from(error)),
            "the start hook failed: no start: saving failed: disk full"
        );
    });
}

#[test]
fn question_mark_keeps_the_causes_of_a_general_error() {
    fn shown<E>(error: E) -> String
    where
        E: std::fmt::Debug + std::fmt::Display + Send + Sync + 'static,
    {
        format!("{:#}", anyhow::Error::from(AskError::Handler(error)))
    }
    let with_context = || anyhow::Error::from(disk_full()).context("no invoice");
    let boxed = Box::<dyn std::error::Error + Send + Sync>::from(disk_full());
    assert_eq!(
        shown(with_context()),
        "no invoice: saving failed: disk full"
    );
    assert_eq!(
        shown(AskError::Handler(with_context())),
        "no invoice: saving failed: disk full"
    );
    assert_eq!(shown(boxed), "saving failed: disk full");
    assert_eq!(
        shown(std::io::Error::other(disk_full())),
        "saving failed: disk full"
    );
    assert_eq!(
        shown(ErrorChain::from(disk_full())),
        "saving failed: disk full"
    );
    assert_eq!(shown("sold out"), "sold out");
    assert_eq!(AskError::Handler(with_context()).to_string(), "no invoice");
}

#[test]
fn an_ask_can_keep_the_sources_of_its_error() {
    let shown = |error| format!("{:#}", anyhow::Error::from(error));
    in_virtual_time(async |system| {
        let error = spawn(&system).await.save().await.unwrap_err();
        assert_eq!(shown(error.chained()), "saving failed: disk full");
    });
    let mut bytes = AlignedBuffer::new();
    ErrorChain::from(disk_full()).encode(&mut bytes).unwrap();
    let received = AskError::Handler(ErrorChain::decode(bytes.as_slice()).unwrap());
    assert_eq!(received.to_string(), "saving failed: disk full");
    assert_eq!(
        anyhow::Error::from(received.chained())
            .root_cause()
            .to_string(),
        "disk full"
    );
    let timeout = AskError::<ErrorChain>::Timeout.chained().into_inner();
    assert_eq!(timeout.downcast_ref(), Some(&AskFault::Timeout));
}

#[test]
fn the_last_owning_handle_stops_the_actor_after_its_messages() {
    in_virtual_time(async |system| {
        let owned = Owned::new(spawn(&system).await);
        let log = Log::default();
        let second = owned.clone();
        let plain = ServiceRef::clone(&owned);
        drop(owned);
        assert_eq!(second.request().await, Ok(None));
        second.note(log.clone()).tell().unwrap();
        drop(second);
        assert_eq!(soon(plain.stopped()).await.reason, StopReason::Stopped);
        assert_eq!(log.all(), ["noted"]);
    });
}
