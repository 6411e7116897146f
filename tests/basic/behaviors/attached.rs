//! Streams that are attached to an actor.

use std::time::Duration;

use akt::prelude::*;
use akt::supervision::Directive;
use akt_tests::support::{
    Latch, Log, OnDrop, in_virtual_time, on_every_runtime, pass, settle, until,
};
use futures_util::stream::{self, BoxStream, StreamExt};

const SECOND: Duration = Duration::from_secs(1);

type Numbers = BoxStream<'static, u32>;
type Script = fn(&mut Ctx<Reader>);

#[actor(states(Open, Closed), passivate = "10s")]
struct Reader {
    log: Log,
    latch: Option<Latch>,
}

#[handlers]
impl Reader {
    #[handler]
    pub fn read(&mut self, key: String, numbers: Numbers, ctx: &mut Ctx<Self>) {
        ctx.attach_stream(key.clone(), numbers, |me, number| me.item(number))
            .on_end(|me| me.ended(key));
    }

    #[handler(in = Open)]
    async fn item(&mut self, number: u32) {
        if let Some(latch) = &self.latch {
            latch.wait().await;
        }
        self.log.add(format!("item {number}"));
    }

    #[handler]
    fn ended(&mut self, key: String, ctx: &mut Ctx<Self>) {
        assert!(!ctx.has_stream(&key));
        self.log.add(format!("end {key}"));
    }

    #[handler]
    pub fn run(&mut self, script: Script, ctx: &mut Ctx<Self>) {
        script(ctx);
    }

    #[handler]
    pub fn double(&self, number: u32) -> u32 {
        number * 2
    }
}

fn reader(log: &Log) -> Reader {
    Reader {
        log: log.clone(),
        latch: None,
    }
}

/// Yields 0, 1 and so on, and logs each number that is taken.
fn counted(log: &Log) -> Numbers {
    let log = log.clone();
    let numbers = stream::iter(0..).inspect(move |number| log.add(format!("take {number}")));
    numbers.boxed()
}

/// Yields nothing, and logs `entry` when it is dropped.
fn quiet(log: &Log, entry: &'static str) -> Numbers {
    let guard = OnDrop(log.clone(), entry);
    let held = move |_: &u32| _ = &guard;
    stream::pending().inspect(held).boxed()
}

#[test]
fn items_from_another_task_arrive_in_order_before_the_end() {
    on_every_runtime(|system| async move {
        let log = Log::default();
        let reader = system.spawn(reader(&log)).await.unwrap();
        let (sender, mut receiver) = tokio::sync::mpsc::channel(1);
        let numbers = stream::poll_fn(move |cx| receiver.poll_recv(cx));
        reader
            .read("numbers".into(), numbers.boxed())
            .await
            .unwrap();
        for number in 0..2000 {
            sender.send(number).await.unwrap();
        }
        drop(sender);
        until("the stream has ended", || log.count("end numbers") == 1).await;
        let items = (0..2000).map(|number| format!("item {number}"));
        let expected: Vec<_> = items.chain(["end numbers".to_owned()]).collect();
        assert_eq!(log.all(), expected);
    });
}

#[test]
fn stream_is_not_read_ahead_of_a_slow_handler() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let latch = Latch::default();
        let mut slow = reader(&log);
        slow.latch = Some(latch.clone());
        let reader = system.spawn(slow).await.unwrap();
        reader.read("numbers".into(), counted(&log)).await.unwrap();
        settle().await;
        assert_eq!(log.all(), ["take 0"]);
        latch.open(1);
        settle().await;
        assert_eq!(log.all(), ["take 0", "item 0", "take 1"]);
        reader.kill();
    });
}

#[test]
fn item_that_waits_for_a_state_holds_up_its_stream() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let reader = system.spawn(reader(&log)).await.unwrap();
        reader
            .run(|ctx| ctx.become_(ReaderState::Closed))
            .await
            .unwrap();
        reader
            .read("numbers".into(), counted(&log).take(2).boxed())
            .await
            .unwrap();
        settle().await;
        assert_eq!(log.all(), ["take 0"]);
        reader
            .run(|ctx| ctx.become_(ReaderState::Open))
            .await
            .unwrap();
        settle().await;
        assert_eq!(
            log.all(),
            ["take 0", "item 0", "take 1", "item 1", "end numbers"]
        );
    });
}

#[test]
fn endless_stream_holds_up_neither_calls_nor_a_drain() {
    let mailboxes = [
        MailboxKind::Unbounded,
        MailboxKind::bounded(1),
        MailboxKind::Priority {
            capacity: None,
            stable: true,
        },
        MailboxKind::Fair { capacity: None },
    ];
    for mailbox in mailboxes {
        on_every_runtime(|system| async move {
            let log = Log::default();
            let reader = system.spawn(reader(&log)).mailbox(mailbox).await.unwrap();
            reader.read("numbers".into(), counted(&log)).await.unwrap();
            until("an item is handled", || log.count("item 0") == 1).await;
            assert_eq!(reader.double(2).await, Ok(4));
            reader.drain();
            reader.stopped().await;
            let last = log.all().pop().unwrap();
            assert!(last.starts_with("item"), "`{last}` was not handled");
        });
    }
}

#[test]
fn key_replaces_and_cancels_only_its_own_stream() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let reader = system.spawn(reader(&log)).await.unwrap();
        for (key, entry) in [("a", "first"), ("b", "bystander"), ("a", "second")] {
            reader.read(key.into(), quiet(&log, entry)).await.unwrap();
        }
        assert_eq!(log.all(), ["first"]);
        let script = |ctx: &mut Ctx<Reader>| {
            ctx.timer("a").after(SECOND, |me| me.item(1));
            assert_eq!(ctx.timers(), 1);
            assert!(!ctx.cancel_timer("b"));
            ctx.cancel_timers();
            assert!(ctx.cancel_stream("a") && !ctx.cancel_stream("a"));
            assert!(ctx.has_stream("b"));
        };
        reader.run(script).await.unwrap();
        pass(2 * SECOND).await;
        assert_eq!(log.all(), ["first", "second"]);
    });
}

#[test]
fn canceled_stream_does_not_deliver_its_waiting_item() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let reader = system.spawn(reader(&log)).await.unwrap();
        reader
            .run(|ctx| ctx.become_(ReaderState::Closed))
            .await
            .unwrap();
        reader.read("numbers".into(), counted(&log)).await.unwrap();
        settle().await;
        let script = |ctx: &mut Ctx<Reader>| {
            ctx.cancel_stream("numbers");
            ctx.become_(ReaderState::Open);
        };
        reader.run(script).await.unwrap();
        settle().await;
        assert_eq!(log.all(), ["take 0"]);
    });
}

#[test]
fn stream_can_ask_its_own_actor() {
    on_every_runtime(|system| async move {
        let log = Log::default();
        let reader = system.spawn(reader(&log)).await.unwrap();
        let me = reader.clone();
        let doubled = stream::iter([1, 2]).then(move |number| me.double(number).into_future());
        reader
            .read("numbers".into(), doubled.map(Result::unwrap).boxed())
            .await
            .unwrap();
        until("the stream has ended", || log.count("end numbers") == 1).await;
        assert_eq!(log.all(), ["item 2", "item 4", "end numbers"]);
    });
}

#[test]
fn panic_in_a_stream_fails_the_actor_and_ends_the_stream() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let failures = log.clone();
        let shared = log.clone();
        let spawn = system.spawn_with(move || reader(&shared)).decide(move |_| {
            failures.add("failed");
            Directive::Resume
        });
        let reader = spawn.await.unwrap();
        let numbers = stream::iter(0..).inspect(|number| assert!(*number == 0, "planned"));
        reader
            .read("numbers".into(), numbers.boxed())
            .await
            .unwrap();
        settle().await;
        assert_eq!(log.all(), ["item 0", "failed", "end numbers"]);
    });
}

#[test]
fn items_keep_an_actor_active_but_a_quiet_stream_does_not() {
    in_virtual_time(|system| async move {
        let log = Log::default();
        let reader = system.spawn(reader(&log)).await.unwrap();
        let mut interval = tokio::time::interval(6 * SECOND);
        interval.reset();
        let ticks = stream::poll_fn(move |cx| interval.poll_tick(cx).map(Some));
        let slow = stream::iter(0..5).zip(ticks).map(|(number, _)| number);
        let numbers = slow.chain(quiet(&log, "dropped"));
        reader
            .read("numbers".into(), numbers.boxed())
            .await
            .unwrap();
        for _ in 0..45 {
            pass(SECOND).await;
        }
        assert!(reader.is_stopped());
        assert_eq!(log.all().split_off(4), ["item 4", "dropped"]);
    });
}
