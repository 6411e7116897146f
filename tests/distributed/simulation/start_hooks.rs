//! Everything that a start hook can set up, against every way in which an instance ends.
//!
//! Exactly one of each is live while the grain is active, and none after its end.

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::Node;
use akt::crdt::{Change, Consistency, GCounter, Key};
use akt::cron::Cron;
use akt::prelude::*;
use akt::stream::Source;
use akt::testkit::sim::Simulation;
use akt_tests::support::quiet_planned_panics;
use futures_util::{Stream, stream};

use crate::simulation::{SECOND, seed};

const HOUR: Duration = Duration::from_secs(3600);
const NODES: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Thing {
    Timer,
    CronTimer,
    Schedule,
    CronSchedule,
    NamedSchedule,
    ScheduleForAnother,
    DelayedMessage,
    Events,
    EventsForAnother,
    Topic,
    ReplicatedKey,
    ReplicatedKeyForAnother,
    Watch,
    Pipe,
    DeferredReply,
    Child,
    Stream,
    StreamOfCallback,
    Source,
}

/// A grain's key is the index of the one thing that it sets up.
const THINGS: [Thing; 19] = [
    Thing::Timer,
    Thing::CronTimer,
    Thing::Schedule,
    Thing::CronSchedule,
    Thing::NamedSchedule,
    Thing::ScheduleForAnother,
    Thing::DelayedMessage,
    Thing::Events,
    Thing::EventsForAnother,
    Thing::Topic,
    Thing::ReplicatedKey,
    Thing::ReplicatedKeyForAnother,
    Thing::Watch,
    Thing::Pipe,
    Thing::DeferredReply,
    Thing::Child,
    Thing::Stream,
    Thing::StreamOfCallback,
    Thing::Source,
];

/// What makes a thing deliver a message.
#[derive(PartialEq)]
enum Cause {
    Time,
    Announcement,
    Nothing,
}

impl Thing {
    fn key(self) -> u64 {
        self as u64
    }

    fn cause(self) -> Cause {
        match self {
            Self::Events
            | Self::EventsForAnother
            | Self::Topic
            | Self::ReplicatedKey
            | Self::ReplicatedKeyForAnother
            | Self::Watch => Cause::Announcement,
            Self::DelayedMessage | Self::Pipe | Self::DeferredReply | Self::Child => Cause::Nothing,
            _ => Cause::Time,
        }
    }

    /// These take no value of the test's that could be counted.
    fn is_countable(self) -> bool {
        !matches!(
            self,
            Self::Topic | Self::ReplicatedKey | Self::ReplicatedKeyForAnother | Self::Watch
        )
    }

    fn prevents_passivation(self) -> bool {
        matches!(self, Self::Pipe | Self::DeferredReply)
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum End {
    Panic,
    Abort,
    Passivation,
    Move,
    LostLease,
    Stop,
    Kill,
}

#[derive(Debug, Clone, Copy, Default)]
struct Counts {
    starts: u32,
    live: u32,
    messages: u32,
}

/// The counts of all nodes.
#[derive(Clone, Default)]
struct Tally(Arc<Mutex<BTreeMap<Thing, Counts>>>);

impl Tally {
    fn with<R>(&self, thing: Thing, access: impl FnOnce(&mut Counts) -> R) -> R {
        access(self.0.lock().unwrap().entry(thing).or_default())
    }

    fn of(&self, thing: Thing) -> Counts {
        self.with(thing, |counts| *counts)
    }

    fn note(&self, thing: Thing) {
        self.with(thing, |counts| counts.messages += 1);
    }

    fn forget_messages(&self) {
        for thing in THINGS {
            self.with(thing, |counts| counts.messages = 0);
        }
    }

    fn live(&self, thing: Thing) -> Live {
        self.with(thing, |counts| counts.live += 1);
        Live(self.clone(), thing)
    }
}

/// Counts a thing as live until it drops this value.
struct Live(Tally, Thing);

impl Live {
    /// Makes a closure capture the value.
    fn hold<T>(&self, result: T) -> T {
        result
    }

    fn ticks(self, period: Duration) -> impl Stream<Item = ()> + Send + 'static {
        let mut interval = tokio::time::interval(period);
        interval.reset();
        stream::poll_fn(move |cx| interval.poll_tick(cx).map(|_| self.hold(Some(()))))
    }

    async fn forever<T>(self) -> T {
        self.hold(pending()).await
    }
}

impl Drop for Live {
    fn drop(&mut self) {
        self.0.with(self.1, |counts| counts.live -= 1);
    }
}

#[actor]
struct Other {
    tally: Tally,
    _live: Option<Live>,
}

#[handlers]
impl Other {
    #[handler]
    fn tick(&self) {
        self.tally.note(Thing::ScheduleForAnother);
    }

    #[handler(message)]
    pub fn on_news(&self, _news: u64) {
        self.tally.note(Thing::EventsForAnother);
    }

    #[handler(message)]
    pub fn on_change(&self, _change: Change<GCounter>) {
        self.tally.note(Thing::ReplicatedKeyForAnother);
    }

    #[handler]
    fn take(&self, _live: Live) {}
}

#[grain(key = u64, name = "Owner", durable, consistency = strict, factory, idle = "5s")]
struct Owner {
    changes: u32,
    #[transient(keep)]
    tally: Tally,
    /// Nothing ticks, so that the grain is passivated.
    #[transient(keep)]
    is_quiet: bool,
}

impl Owner {
    fn other(&self, live: Option<Live>) -> Other {
        Other {
            tally: self.tally.clone(),
            _live: live,
        }
    }

    /// Returns an actor that outlives the grain.
    async fn neighbor(&self, name: &str, system: &ActorSystem) -> OtherRef {
        let spawned = system.spawn(self.other(None)).name(name).await;
        spawned.unwrap_or_else(|_| system.find::<Other>(name).unwrap())
    }

    fn period(&self) -> Duration {
        if self.is_quiet { HOUR } else { SECOND }
    }

    fn expression(&self) -> &'static str {
        if self.is_quiet {
            "0 0 0 29 2 *"
        } else {
            "* * * * * *"
        }
    }

    fn schedule(&self, live: Live, other: &OtherRef, ctx: &Ctx<Self>) {
        let scheduler = ctx.system().scheduler();
        let me = ctx.this();
        let started = match live.1 {
            Thing::Schedule => scheduler
                .every(self.period(), &me, move |me| live.hold(me.tick()))
                .start(),
            Thing::CronSchedule => scheduler
                .cron(self.expression(), &me, move |me| live.hold(me.tick()))
                .start(),
            Thing::NamedSchedule => scheduler
                .cron(self.expression(), &me, move |me| live.hold(me.tick()))
                .named("mail")
                .start(),
            Thing::ScheduleForAnother => scheduler
                .every(self.period(), other, move |other| live.hold(other.tick()))
                .start(),
            _ => other.take(live).after(HOUR),
        };
        started.unwrap();
    }

    async fn set_up(&self, live: Live, ctx: &mut Ctx<Self>) {
        let system = ctx.system();
        let other = self.neighbor("other", &system).await;
        let period = self.period();
        match live.1 {
            Thing::Timer => ctx.timer("t").every(period, move |me| live.hold(me.tick())),
            Thing::CronTimer => {
                let cron = Cron::parse(self.expression(), "UTC").unwrap();
                ctx.timer("t").cron(&cron, move |me| live.hold(me.tick()));
            }
            Thing::Schedule
            | Thing::CronSchedule
            | Thing::NamedSchedule
            | Thing::ScheduleForAnother
            | Thing::DelayedMessage => self.schedule(live, &other, ctx),
            Thing::Events | Thing::EventsForAnother => {
                let recipient = match live.1 {
                    Thing::Events => ctx.this().as_actor_ref().recipient::<u64>(),
                    _ => other.as_actor_ref().recipient::<u64>(),
                };
                let wanted = move |_: &u64| live.hold(true);
                system.events().subscribe_actor_if(recipient, wanted);
            }
            Thing::Topic => {
                let topic = system.topic::<u64>("news").unwrap();
                topic.subscribe(ctx.this().as_actor_ref()).unwrap();
            }
            Thing::ReplicatedKey => changes(ctx).forward_to(ctx.this().as_actor_ref()),
            Thing::ReplicatedKeyForAnother => changes(ctx).forward_to(other.as_actor_ref()),
            Thing::Watch => {
                let watched = self.neighbor("watched", &system).await;
                ctx.watch(watched.as_actor_ref()).unwrap();
            }
            Thing::Pipe => {
                ctx.pipe(live.forever::<()>()).then(|_, _, _| ());
            }
            Thing::DeferredReply => ctx.detach(live.forever::<Result<(), ()>>(), Reply::none()),
            Thing::Child => drop(ctx.spawn(self.other(Some(live))).await.unwrap()),
            Thing::Stream => {
                ctx.attach_stream("s", live.ticks(period), |me, ()| me.tick());
            }
            Thing::StreamOfCallback => {
                ctx.pipe(async {}).then(move |owner: &mut Self, ctx, _| {
                    // The key is new each time, so nothing replaces the stream.
                    let key = owner.tally.of(live.1).starts.to_string();
                    ctx.attach_stream(key, live.ticks(period), |me, ()| me.tick());
                });
            }
            Thing::Source => {
                let source = Source::tick(period)
                    .map(move |_| live.hold(()))
                    .async_boundary();
                ctx.attach_stream("s", source, |me, _| me.tick());
            }
        }
    }
}

fn changes(ctx: &Ctx<Owner>) -> akt::crdt::Subscription<GCounter> {
    let data = ctx.replicator().unwrap();
    data.subscribe(&Key::new("count")).unwrap()
}

fn thing_of(ctx: &Ctx<Owner>) -> Thing {
    THINGS[usize::try_from(*ctx.key::<u64>()).unwrap()]
}

#[handlers]
impl Owner {
    #[on(start)]
    async fn start(&mut self, ctx: &mut Ctx<Self>) {
        let thing = thing_of(ctx);
        self.tally.with(thing, |counts| counts.starts += 1);
        if !self.is_quiet {
            ctx.pause_passivation();
        }
        // The hook sets its thing up in a later poll than its first.
        tokio::time::sleep(SECOND / 100).await;
        self.set_up(self.tally.live(thing), ctx).await;
    }

    #[handler]
    pub fn tick(&self, ctx: &Ctx<Self>) {
        self.tally.note(thing_of(ctx));
    }

    #[handler(message)]
    pub fn on_news(&self, _news: u64, ctx: &Ctx<Self>) {
        self.tick(ctx);
    }

    #[handler(message)]
    fn on_change(&self, _change: Change<GCounter>, ctx: &Ctx<Self>) {
        self.tick(ctx);
    }

    #[on(terminated)]
    fn terminated(&mut self, _ended: Terminated) {
        self.tally.note(Thing::Watch);
    }

    #[handler]
    pub fn touch(&self) {}

    #[handler]
    pub fn crash(&self) {
        panic!("planned");
    }

    #[handler]
    pub fn decline(&mut self) -> Result<(), ()> {
        self.changes += 1;
        Err(())
    }

    /// Attaches a stream that counts as a `Thing::Stream`.
    #[handler]
    pub fn attach(&mut self, key: String, succeeds: bool, ctx: &mut Ctx<Self>) -> Result<(), ()> {
        let ticks = self.tally.live(Thing::Stream).ticks(SECOND);
        ctx.attach_stream(key, ticks, |me, ()| me.item());
        if succeeds { Ok(()) } else { Err(()) }
    }

    #[handler]
    fn item(&self) {
        self.tally.note(Thing::Stream);
    }
}

struct Scenario {
    sim: Simulation,
    tally: Tally,
    things: Vec<Thing>,
    end: End,
}

impl Scenario {
    fn new(end: End, things: Vec<Thing>) -> Self {
        quiet_planned_panics();
        let tally = Tally::default();
        let shared = tally.clone();
        let moves = matches!(end, End::Move | End::LostLease);
        let mut sim = Simulation::new(seed(), if moves { NODES } else { 1 }, move |_, node| {
            let tally = shared.clone();
            let node = node.data_dir("data").replicator(|data| data);
            node.grain_with(move |_: &u64| Owner {
                changes: 0,
                tally: tally.clone(),
                is_quiet: end == End::Passivation,
            })
        });
        sim.start_all();
        sim.run_for(5 * SECOND);
        Self {
            sim,
            tally,
            things,
            end,
        }
    }

    fn for_each_grain<F>(
        &mut self,
        from: usize,
        act: impl FnOnce(Node, OwnerRef) -> F + Copy + Send + 'static,
    ) where
        F: Future<Output = ()> + Send + 'static,
    {
        for thing in self.things.clone() {
            self.sim.run_on(from, move |node| {
                let owner = node.grain::<Owner>(thing.key());
                act(node, owner)
            });
        }
        self.sim.run_for(SECOND);
    }

    fn nodes(&self) -> Vec<usize> {
        let moves = matches!(self.end, End::Move | End::LostLease);
        let all = 0..if moves { NODES } else { 1 };
        all.filter(|node| self.sim.node(*node).is_some()).collect()
    }

    fn assert_live(&self, expected: impl Fn(Thing) -> u32) {
        for thing in self.things.iter().filter(|thing| thing.is_countable()) {
            let live = self.tally.of(*thing).live;
            assert_eq!(live, expected(*thing), "{thing:?}, {:?}", self.end);
        }
    }

    fn assert_one_of_each(&mut self, from: usize) {
        self.for_each_grain(from, |_, owner| async move { owner.touch().await.unwrap() });
        self.assert_live(|_| 1);
        if self.end == End::Passivation {
            return;
        }
        self.tally.forget_messages();
        self.sim.run_for(6 * SECOND);
        for thing in self.things.iter().filter(|it| it.cause() == Cause::Time) {
            let ticks = self.tally.of(*thing).messages;
            assert!(
                (5..=7).contains(&ticks),
                "{thing:?}, {:?}: {ticks}",
                self.end
            );
        }
    }

    /// Ends the instances of all grains, or of those on `node`.
    fn end_instances(&mut self, node: usize) {
        let survivor = (node + 1) % NODES;
        match self.end {
            End::Panic => self.for_each_grain(0, |_, owner| async move {
                owner.crash().await.unwrap_err();
            }),
            End::Abort => self.for_each_grain(0, |node, owner| async move {
                node.transaction(owner.decline()).await.unwrap_err();
            }),
            End::Passivation => {
                self.sim.run_for(15 * SECOND);
                self.assert_live(|thing| thing.prevents_passivation().into());
            }
            End::Stop => {
                self.for_each_grain(0, |_, owner| async move { owner.stop() });
                self.assert_live(|_| 0);
            }
            End::Kill => {
                self.for_each_grain(0, |_, owner| async move { owner.kill() });
                self.assert_live(|_| 0);
            }
            End::Move => {
                self.sim.shutdown(node);
                self.assert_one_of_each(survivor);
                // The grains now leave nodes that keep running.
                self.sim.start_all();
                self.sim.run_for(15 * SECOND);
            }
            End::LostLease => {
                self.sim.partition(&[node]);
                self.sim.run_for(20 * SECOND);
                self.assert_one_of_each(survivor);
                self.sim.heal();
                self.sim.start_all();
                self.sim.run_for(15 * SECOND);
            }
        }
    }

    fn assert_each_announcement_arrives_once(&mut self) {
        self.tally.forget_messages();
        for node in self.nodes() {
            self.sim.run_on(node, |node| async move {
                let system = node.system();
                system.events().publish(1_u64);
                system.topic::<u64>("news").unwrap().publish(1);
                if let Some(watched) = system.find::<Other>("watched") {
                    watched.stop();
                }
            });
        }
        self.sim.run_on(0, |node| async move {
            let key = Key::<GCounter>::new("count");
            let data = node.replicator().unwrap();
            let update = data.update(&key, Consistency::All, |count| count.increment(1));
            update.await.unwrap();
        });
        self.sim.run_for(SECOND);
        let announced = |thing: &&Thing| thing.cause() == Cause::Announcement;
        for thing in self.things.iter().filter(announced) {
            let messages = self.tally.of(*thing).messages;
            assert_eq!(messages, 1, "{thing:?}, {:?}", self.end);
        }
    }
}

fn check(end: End) {
    let mut scenario = Scenario::new(end, THINGS.to_vec());
    scenario.assert_one_of_each(0);
    for node in 0..NODES {
        scenario.end_instances(node);
        scenario.assert_one_of_each(0);
    }
    scenario.assert_each_announcement_arrives_once();

    for thing in &scenario.things {
        let stays = end == End::Abort || (end == End::Passivation && thing.prevents_passivation());
        let was_replaced = scenario.tally.of(*thing).starts > 1;
        assert_eq!(was_replaced, !stays, "{thing:?}, {end:?}");
    }
    scenario.for_each_grain(0, |_, owner| async move { owner.stop() });
    scenario.assert_live(|_| 0);
}

macro_rules! table {
    ($($test:ident: $end:ident,)*) => {$(
        #[test]
        fn $test() {
            check(End::$end);
        }
    )*};
}

table! {
    one_of_each_after_panics: Panic,
    one_of_each_after_aborts: Abort,
    one_of_each_after_passivations: Passivation,
    one_of_each_after_moves: Move,
    one_of_each_after_lost_leases: LostLease,
    one_of_each_after_stops: Stop,
    one_of_each_after_kills: Kill,
}

/// Adds up a log of ten entries, from the position in its state.
#[grain(key = u64, name = "akt-tests.Reader", durable)]
#[derive(Default)]
struct Reader {
    position: u64,
    sum: u64,
}

#[handlers]
impl Reader {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        let entries = Source::tick(SECOND).take(10 - usize::try_from(self.position).unwrap());
        let mut entry = self.position;
        ctx.attach_stream("log", entries, move |me, _| {
            entry += 1;
            me.read(entry)
        });
    }

    #[handler]
    fn read(&mut self, entry: u64) {
        self.position = entry;
        self.sum += entry;
    }

    #[handler]
    pub fn decline(&mut self) -> Result<(), ()> {
        self.sum = 0;
        Err(())
    }

    #[handler]
    pub fn crash(&self) {
        panic!("planned");
    }

    #[handler]
    pub fn sum(&self) -> u64 {
        self.sum
    }
}

#[test]
fn stream_resumes_from_a_stored_position() {
    quiet_planned_panics();
    let mut sim = Simulation::new(seed(), 1, |_, node| node.grain::<Reader>());
    sim.start_all();
    let sum = sim.run_on(0, |node| async move {
        let reader = node.grain::<Reader>(1);
        reader.sum().await.unwrap();
        tokio::time::sleep(3 * SECOND + SECOND / 2).await;
        node.transaction(reader.decline()).await.unwrap_err();
        tokio::time::sleep(3 * SECOND + SECOND / 2).await;
        reader.crash().await.unwrap_err();
        reader.sum().await.unwrap();
        tokio::time::sleep(10 * SECOND).await;
        reader.sum().await.unwrap()
    });
    assert_eq!(sum, (1..=10).sum::<u64>());
}

#[test]
fn frequent_aborts_neither_delay_nor_repeat_ticks() {
    let things = [
        Thing::Timer,
        Thing::CronTimer,
        Thing::Schedule,
        Thing::CronSchedule,
        Thing::NamedSchedule,
    ];
    for thing in things {
        let Scenario { mut sim, tally, .. } = Scenario::new(End::Abort, vec![]);
        sim.run_on(0, move |node| async move {
            let owner = node.grain::<Owner>(thing.key());
            let mut ticks = tokio::time::interval(SECOND / 5);
            for _ in 0..=50 {
                ticks.tick().await;
                node.transaction(owner.decline()).await.unwrap_err();
            }
        });
        let counts = tally.of(thing);
        assert_eq!(counts.starts, 1, "{thing:?}");
        assert!((9..=11).contains(&counts.messages), "{thing:?}: {counts:?}");
    }
}

#[test]
fn abort_drops_only_the_stream_that_its_handler_attached() {
    let Scenario { mut sim, tally, .. } = Scenario::new(End::Abort, vec![]);
    sim.run_on(0, |node| async move {
        let owner = node.grain::<Owner>(Thing::Timer.key());
        owner.attach("kept".into(), true).await.unwrap();
        for key in ["kept", "added"] {
            let attach = owner.attach(key.into(), false);
            node.transaction(attach).await.unwrap_err();
        }
        owner.touch().await.unwrap();
    });
    sim.run_for(3 * SECOND + SECOND / 2);
    assert_eq!(tally.of(Thing::Timer).starts, 1);
    let stream = tally.of(Thing::Stream);
    assert_eq!((stream.live, stream.messages), (1, 3));
}
