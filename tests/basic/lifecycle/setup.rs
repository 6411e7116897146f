//! What ends with an instance and what does not. The simulation's `start_hooks` has the whole table.

use std::time::Duration;

use akt::cron::Cron;
use akt::prelude::*;
use akt_tests::support::{
    Latch, Log, OnDrop, Wait, Warnings, pass, quiet_planned_panics, settle, virtual_time,
};
use futures_util::stream::{self, StreamExt};

const SECOND: Duration = Duration::from_secs(1);

#[actor]
struct Mailer(Log);

#[handlers]
impl Mailer {
    #[handler(inline)]
    pub fn mail(&self) {
        self.0.add("mail");
    }

    #[handler(inline)]
    pub fn mail_each_second(&self, ctx: &Ctx<Self>) {
        each_second(ctx, &ctx.this());
    }

    #[handler(message)]
    pub fn on_news(&self, news: u32) {
        self.0.add(format!("news {news}"));
    }
}

type Script = fn(&mut Ctx<Office>, &MailerRef);

#[actor]
struct Office {
    hook: Script,
    mailer: MailerRef,
    log: Log,
    latch: Option<Latch>,
}

#[handlers]
impl Office {
    #[on(start)]
    async fn start(&mut self, ctx: &mut Ctx<Self>) {
        if let Some(latch) = &self.latch {
            latch.wait().await;
        }
        self.log.add("start");
        (self.hook)(ctx, &self.mailer);
    }

    #[handler]
    pub fn run(&mut self, script: Script, ctx: &mut Ctx<Self>) {
        script(ctx, &self.mailer);
    }

    #[handler]
    pub fn hold(&mut self, ctx: &mut Ctx<Self>) {
        let guard = OnDrop(self.log.clone(), "dropped");
        let quiet = stream::pending().inspect(move |(): &()| _ = &guard);
        ctx.attach_stream("quiet", quiet, |me, ()| me.tick());
    }

    #[handler]
    fn tick(&self) {
        self.log.add("tick");
    }
}

#[actor]
struct Asker(MailerRef);

#[handlers]
impl Asker {
    #[on(started)]
    async fn started(&mut self, ctx: &mut Ctx<Self>) {
        self.0.mail_each_second().await.unwrap();
        each_second(ctx, &self.0);
    }
}

fn each_second<A>(ctx: &Ctx<A>, mailer: &MailerRef) {
    let schedule = ctx
        .system()
        .scheduler()
        .every(SECOND, mailer, |mailer| mailer.mail());
    schedule.start().unwrap();
}

fn subscribe(ctx: &mut Ctx<Office>, mailer: &MailerRef) {
    let recipient = mailer.as_actor_ref().recipient::<u32>();
    ctx.system().events().subscribe_actor(recipient);
}

struct World {
    system: ActorSystem,
    mailer: MailerRef,
    log: Log,
}

impl World {
    async fn office(&self, latch: Option<Latch>, hook: Script) -> OfficeRef {
        let mailer = self.mailer.clone();
        let log = self.log.clone();
        let factory = move || Office {
            hook,
            mailer: mailer.clone(),
            log: log.clone(),
            latch: latch.clone(),
        };
        self.system.spawn_with(factory).await.unwrap()
    }

    /// Returns how often `entry` is logged in the next three seconds.
    async fn in_three_seconds(&self, entry: &str) -> usize {
        // A timer fires a moment after it is due.
        pass(SECOND / 10).await;
        let before = self.log.count(entry);
        for _ in 0..30 {
            pass(SECOND / 10).await;
        }
        self.log.count(entry) - before
    }
}

async fn crash(office: &OfficeRef) {
    office.run(|_, _| panic!("planned")).await.unwrap_err();
    settle().await;
}

async fn stop(office: &OfficeRef) {
    office.stop();
    office.stopped().await;
}

fn in_world(test: impl AsyncFn(&World)) {
    quiet_planned_panics();
    virtual_time().wait(async {
        let system = ActorSystem::new("test").unwrap();
        let log = Log::default();
        let mailer = system.spawn(Mailer(log.clone())).await.unwrap();
        let world = World {
            system,
            mailer,
            log,
        };
        test(&world).await;
        world.system.shutdown().await;
    });
}

#[test]
fn what_a_handler_sets_up_outlives_restarts_and_the_actor() {
    in_world(async |world| {
        let office = world.office(None, |_, _| ()).await;
        office
            .run(|ctx, mailer| each_second(ctx, mailer))
            .await
            .unwrap();
        office.run(subscribe).await.unwrap();
        crash(&office).await;
        stop(&office).await;
        assert_eq!(world.in_three_seconds("mail").await, 3);
        assert_eq!(world.system.events().subscribers::<u32>(), 1);
    });
}

#[test]
fn hook_does_not_replace_an_equal_schedule_of_a_handler() {
    in_world(async |world| {
        let office = world
            .office(None, |ctx, mailer| each_second(ctx, mailer))
            .await;
        office
            .run(|ctx, mailer| each_second(ctx, mailer))
            .await
            .unwrap();
        crash(&office).await;
        assert_eq!(world.in_three_seconds("mail").await, 6);
    });
}

#[test]
fn started_hook_owns_its_schedule_but_not_that_of_an_actor_that_it_asks() {
    in_world(async |world| {
        let asker = world
            .system
            .spawn(Asker(world.mailer.clone()))
            .await
            .unwrap();
        settle().await;
        asker.stop();
        asker.stopped().await;
        assert_eq!(world.in_three_seconds("mail").await, 3);
    });
}

#[test]
fn what_the_hook_does_not_set_up_again_ends() {
    in_world(async |world| {
        let hook: Script = |ctx, mailer| {
            if ctx.restarts() == 0 {
                each_second(ctx, mailer);
                subscribe(ctx, mailer);
            }
        };
        crash(&world.office(None, hook).await).await;
        assert_eq!(world.in_three_seconds("mail").await, 0);
        assert_eq!(world.system.events().subscribers::<u32>(), 0);
    });
}

#[test]
fn hook_that_first_looks_for_its_named_schedule_keeps_one() {
    in_world(async |world| {
        let hook: Script = |ctx, mailer| {
            let scheduler = ctx.system().scheduler();
            if scheduler.find("mail").is_none() {
                let schedule = scheduler.every(SECOND, mailer, |mailer| mailer.mail());
                schedule.named("mail").start().unwrap();
            }
        };
        crash(&world.office(None, hook).await).await;
        assert_eq!(world.in_three_seconds("mail").await, 3);
    });
}

#[test]
fn hook_that_panics_leaves_no_second_schedule() {
    in_world(async |world| {
        let hook: Script = |ctx, mailer| {
            each_second(ctx, mailer);
            assert!(ctx.restarts() != 1, "planned");
        };
        crash(&world.office(None, hook).await).await;
        assert_eq!(world.in_three_seconds("mail").await, 3);
        assert_eq!(world.log.count("start"), 3);
    });
}

#[test]
fn event_during_a_restart_arrives_once() {
    in_world(async |world| {
        let latch = Latch::default();
        latch.open(1);
        let office = world.office(Some(latch.clone()), subscribe).await;
        crash(&office).await;
        world.system.events().publish(1_u32);
        settle().await;
        latch.open(1);
        settle().await;
        world.system.events().publish(2_u32);
        settle().await;
        assert_eq!(world.log.all(), ["start", "news 1", "start", "news 2"]);
    });
}

#[test]
fn stream_is_dropped_before_the_next_start_hook() {
    in_world(async |world| {
        let office = world.office(None, |_, _| ()).await;
        office.hold().await.unwrap();
        crash(&office).await;
        assert_eq!(world.log.all(), ["start", "dropped", "start"]);
    });
}

#[test]
fn cron_timer_ticks_until_one_that_never_fires_replaces_it() {
    fn set(expression: &str, ctx: &mut Ctx<Office>) {
        let cron = Cron::parse(expression, "UTC").unwrap();
        ctx.timer("cron").cron(&cron, |me| me.tick());
    }

    in_world(async |world| {
        let office = world.office(None, |ctx, _| set("* * * * * *", ctx)).await;
        for _ in 0..100 {
            pass(SECOND / 10).await;
        }
        let ticks = world.log.count("tick");
        assert!((9..=10).contains(&ticks), "{ticks}");

        let warnings = Warnings::capture();
        office
            .run(|ctx, _| set("0 0 0 1 1 * 1999", ctx))
            .await
            .unwrap();
        assert!(warnings.take().contains("its last time has passed"));
        assert_eq!(world.in_three_seconds("tick").await, 0);
    });
}

#[test]
fn actor_starts_and_restarts_after_the_last_date_of_its_cron_timer() {
    fn set(ctx: &mut Ctx<Office>, _: &MailerRef) {
        let cron = Cron::parse("0 0 0 1 1 * 1999", "UTC").unwrap();
        ctx.timer("cron").cron(&cron, |me| me.tick());
    }

    in_world(async |world| {
        let office = world.office(None, set).await;
        crash(&office).await;
        let is_not_set: Script = |ctx, _| assert!(!ctx.has_timer("cron"));
        office.run(is_not_set).await.unwrap();
        assert_eq!(world.log.count("start"), 2);
        assert_eq!(world.in_three_seconds("tick").await, 0);
    });
}

/// Subscribes in each start hook, and unsubscribes when the news is 0.
#[actor(passivate = "1s")]
struct Subscriber(Log);

#[handlers]
impl Subscriber {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        self.0.add("start");
        let topic = ctx.system().topic::<u32>("news").unwrap();
        topic.subscribe(&ctx.this()).unwrap();
    }

    #[handler(message)]
    pub fn on_news(&self, news: u32, ctx: &Ctx<Self>) {
        self.0.add(format!("news {news}"));
        if news == 0 {
            let topic = ctx.system().topic::<u32>("news").unwrap();
            assert!(topic.unsubscribe(&ctx.this()));
        }
    }
}

#[test]
fn topic_wakes_a_reactivating_actor_until_it_unsubscribes_or_stops() {
    for unsubscribes in [true, false] {
        in_world(async |world| {
            let log = world.log.clone();
            let spawn = world.system.spawn_with(move || Subscriber(log.clone()));
            let subscriber = spawn.name("subscriber").reactivate().await.unwrap();
            // The subscription of an ordinary actor ends with its passivation.
            world
                .system
                .spawn(Subscriber(Log::default()))
                .await
                .unwrap();
            let topic = world.system.topic::<u32>("news").unwrap();
            for news in [1, 2] {
                pass(2 * SECOND).await;
                assert_eq!(topic.publish(news).taken, 1);
                settle().await;
            }
            assert_eq!(
                world.log.all(),
                ["start", "start", "news 1", "start", "news 2"]
            );

            if unsubscribes {
                topic.publish(0);
            } else {
                subscriber.stop();
            }
            settle().await;
            assert_eq!(topic.stats().subscribers, 0);
        });
    }
}
