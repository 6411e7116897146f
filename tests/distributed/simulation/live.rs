//! Live views, broadcasts and presence.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::atomic::{AtomicU32, Ordering};

use akt::actor::{CallInfo, Caller, MessageContext, SendFault};
use akt::grain::live::{Broadcast, Broadcasts, Received};
use akt::persistence::Fault;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::prelude::*;
use akt::remote::Permissions;
use akt::testkit::TestKit;
use akt::testkit::sim::Simulation;
use akt::{Client, Node};
use akt_tests::support::{Log, settle, soon};
use futures_util::{Stream, StreamExt};

use crate::simulation::{SECOND, seed};

const REFUSED: &str = "Err(NotSent(Unauthorized))";
const DELETED: &str = "Err(NotSent(GrainDeleted))";

#[message]
struct Token {
    text: String,
}

impl Broadcast for Token {
    const NAME: &'static str = "token";
}

/// An event is a post. One that names a user bans that user.
#[grain(key = u64, name = "LiveRoom", idle = "2s", durable(events = String))]
#[derive(Default)]
struct Room {
    posts: BTreeSet<String>,
}

#[handlers]
impl Room {
    #[handler]
    pub fn post(&self, text: String, ctx: &mut Ctx<Self>) -> Result<(), String> {
        if text.is_empty() {
            return Err("empty".to_owned());
        }
        ctx.broadcast(&Token { text: text.clone() }).unwrap();
        ctx.emit(text);
        Ok(())
    }

    #[handler]
    pub fn count(&self) -> u64 {
        self.posts.len() as u64
    }

    #[handler]
    pub fn online(&self, ctx: &Ctx<Self>) -> String {
        ctx.viewers().iter().filter_map(Caller::user).collect()
    }

    #[on(stop)]
    fn stop(&self, ctx: &mut Ctx<Self>) {
        if self.posts.contains("closing") && !self.posts.contains("a") {
            let text = "a".to_owned();
            ctx.broadcast(&Token { text: text.clone() }).unwrap();
            ctx.emit(text);
        }
    }

    #[on(event)]
    fn apply(&mut self, text: String) {
        self.posts.insert(text);
    }

    #[on(call)]
    fn check(&self, call: &CallInfo, ctx: &Ctx<Self>) -> bool {
        assert_eq!(*call.caller(), ctx.caller());
        call.caller()
            .user()
            .is_none_or(|user| !self.posts.contains(user))
    }
}

/// Has no store, start hook or call hook, so its messages normally take the fast path.
#[grain(key = u64, name = "LiveScore", idle = "2s")]
#[derive(Default)]
struct Score(u32);

#[handlers]
impl Score {
    #[handler]
    pub fn set(&mut self, score: u32) {
        self.0 = score;
    }

    #[handler]
    pub async fn set_later(&mut self, score: u32) {
        tokio::task::yield_now().await;
        self.0 = score;
    }

    #[handler]
    pub fn minus(&self, amount: u32) -> Result<u32, String> {
        self.0
            .checked_sub(amount)
            .ok_or_else(|| "negative".to_owned())
    }

    #[handler]
    pub fn say(&self, text: String, ctx: &Ctx<Self>) -> bool {
        ctx.broadcast(&Token { text }).is_ok()
    }
}

static CACHE_STARTS: AtomicU32 = AtomicU32::new(0);

/// Each activation changes itself with a call, and is soon passivated.
#[grain(key = u64, name = "LiveCache", idle = "100ms")]
#[derive(Default)]
struct Cache(bool);

#[handlers]
impl Cache {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        CACHE_STARTS.fetch_add(1, Ordering::SeqCst);
        ctx.this().fill().tell().unwrap();
    }

    #[handler]
    pub fn fill(&mut self) {
        self.0 = true;
    }

    #[handler]
    pub fn is_filled(&self) -> bool {
        self.0
    }
}

/// Like `Score`, but it is durable, and the score is in a transient field.
#[grain(key = u64, name = "LiveBoard", idle = "2s", durable)]
#[derive(Default)]
struct Board {
    changes: u32,
    #[transient]
    score: u32,
}

#[handlers]
impl Board {
    #[handler]
    pub fn set(&mut self, score: u32) {
        self.changes += 1;
        self.score = score;
    }

    #[handler]
    pub fn score(&self) -> u32 {
        self.score
    }
}

/// The door with key 0 does not start.
#[grain(key = u64, name = "LiveDoor", states(Closed, Open))]
#[derive(Default)]
struct Door {
    reads: AtomicU32,
}

#[handlers]
impl Door {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) -> Result<(), std::io::Error> {
        if *ctx.key() == 0 {
            return Err(std::io::Error::other("no such door"));
        }
        Ok(())
    }

    #[handler]
    pub fn open(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(DoorState::Open);
    }

    /// Returns the number of earlier reads, so that a view shows each of them.
    #[handler(in = Open, otherwise = reject)]
    pub fn look(&self, ctx: &Ctx<Self>) -> u32 {
        drop(ctx.viewers());
        self.reads.fetch_add(1, Ordering::Relaxed)
    }
}

const COUNTS_STARTS: u64 = 1;
const COUNTS_STOPS: u64 = 2;

/// Its key selects the hook that changes the state.
#[grain(key = u64, name = "LiveTally", idle = "2s", durable)]
#[derive(Default)]
struct Tally {
    count: u32,
}

#[handlers]
impl Tally {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        self.count += u32::from(*ctx.key() == COUNTS_STARTS);
    }

    #[on(stop)]
    fn stop(&mut self, ctx: &mut Ctx<Self>) {
        self.count += u32::from(*ctx.key() == COUNTS_STOPS);
    }

    #[handler]
    pub fn set(&mut self, count: u32) {
        self.count = count;
    }

    #[handler]
    pub fn clear(&self, ctx: &mut Ctx<Self>) {
        ctx.delete_state();
    }

    #[handler]
    pub fn count(&self) -> u32 {
        self.count
    }
}

fn as_user(user: &str) -> MessageContext {
    MessageContext::new().with_caller(Caller::new(user))
}

fn text(item: Received<Token>) -> String {
    match item {
        Received::Value(token) => token.text,
        Received::Gap => "gap".to_owned(),
    }
}

async fn record<T: ToString, E: Debug>(
    mut items: impl Stream<Item = Result<T, E>> + Unpin,
    log: Log,
) {
    while let Some(item) = items.next().await {
        log.add(match item {
            Ok(value) => value.to_string(),
            Err(error) => format!("Err({error:?})"),
        });
    }
}

/// What one user has received from room 1.
#[derive(Clone, Default)]
struct Seen {
    counts: Log,
    online: Log,
    tokens: Log,
}

fn connect(sim: &mut Simulation, node: usize, user: &'static str) -> Seen {
    let seen = Seen::default();
    let logs = seen.clone();
    let _task = sim.spawn(node, move |node| {
        as_user(user).scope(async move {
            let room = node.grain::<Room>(1);
            let tokens = Broadcasts::<Token>::subscribe(&room).await.unwrap();
            let tokens = record(tokens.map(|item| item.map(text)), logs.tokens);
            let counts = record(room.count().watch(), logs.counts);
            let online = record(room.online().watch(), logs.online);
            tokio::join!(tokens, counts, online);
        })
    });
    sim.run_until("the views have been read", |_| {
        !seen.counts.all().is_empty() && !seen.online.all().is_empty()
    });
    seen
}

/// Starts three nodes. Node 0 hosts nothing.
fn cluster() -> Simulation {
    let mut sim = Simulation::new(seed(), 3, |index, node| match index {
        0 => node,
        _ => node.grain::<Room>(),
    });
    sim.start_all();
    sim.run_for(SECOND * 2);
    sim
}

fn owner(sim: &mut Simulation) -> usize {
    let explained = sim.run_on(0, |node| async move { node.grains().explain::<Room>(&1) });
    sim.index(explained.unwrap().owner.unwrap().addr)
}

fn post(sim: &mut Simulation, text: &'static str) -> bool {
    sim.run_on(0, move |node| async move {
        node.grain::<Room>(1).post(text.to_owned()).await.is_ok()
    })
}

fn expect(sim: &mut Simulation, log: &Log, last: &str) {
    sim.run_until(last, |_| log.all().last().is_some_and(|it| it == last));
}

#[test]
fn subscriptions_outlive_passivation() {
    let mut sim = cluster();
    let owner = owner(&mut sim);
    let users = [connect(&mut sim, 0, "a"), connect(&mut sim, owner, "b")];
    let is_passivated = |sim: &Simulation| sim.node(owner).unwrap().grains().count() == 0;
    sim.run_until("the room is passivated", is_passivated);
    for _ in 0..12 {
        sim.run_for(SECOND);
        assert!(is_passivated(&sim));
    }
    for text in ["x", "x"] {
        assert!(post(&mut sim, text));
        sim.run_for(SECOND);
    }
    for seen in users {
        assert_eq!(seen.counts.all(), ["0", "1"]);
        assert_eq!(seen.tokens.all(), ["x", "x"]);
    }
}

#[test]
fn subscriptions_follow_the_grain() {
    let mut sim = cluster();
    let seen = connect(&mut sim, 0, "a");
    let first = owner(&mut sim);
    let mut count = 0;
    let mut check = |sim: &mut Simulation, text: &'static str| {
        sim.run_for(SECOND * 5);
        assert!(post(sim, text));
        count += 1;
        expect(sim, &seen.tokens, text);
        expect(sim, &seen.counts, &count.to_string());
        expect(sim, &seen.online, "a");
    };
    sim.shutdown(first);
    check(&mut sim, "after a shutdown");
    sim.start(first);
    sim.run_for(SECOND * 10);
    let current = owner(&mut sim);
    assert!(post(&mut sim, "after a shutdown"));
    expect(&mut sim, &seen.tokens, "after a shutdown");
    assert_eq!(seen.tokens.count("gap"), 0);
    sim.crash(current);
    expect(&mut sim, &seen.tokens, "gap");
    check(&mut sim, "after a crash");
}

const MOVING_KEYS: u64 = 12;

/// Starts four nodes, and subscribes node 0, which hosts nothing, to rooms and to scores.
fn subscribe_to_many() -> (Simulation, Vec<Broadcasts<Token>>) {
    let mut sim = Simulation::new(seed(), 4, |index, node| match index {
        // A paced renewal would take a second for each grain.
        0 => node.grains(|grains| grains.reactivation_rate(1)),
        _ => node.grain::<Room>().grain::<Score>(),
    });
    sim.start_all();
    sim.run_for(SECOND * 2);
    let all = sim.run_on(0, |node| async move {
        let mut all = Vec::new();
        for key in 0..MOVING_KEYS {
            let room = Broadcasts::subscribe(&node.grain::<Room>(key));
            let score = Broadcasts::subscribe(&node.grain::<Score>(key));
            all.extend([room.await.unwrap(), score.await.unwrap()]);
        }
        all
    });
    (sim, all)
}

fn read_all(sim: &mut Simulation, all: Vec<Broadcasts<Token>>) -> Vec<Log> {
    let read = |tokens: Broadcasts<Token>| {
        let log = Log::default();
        let recording = record(tokens.map(|item| item.map(text)), log.clone());
        let _task = sim.spawn(0, |_| recording);
        log
    };
    all.into_iter().map(read).collect()
}

async fn broadcast_everywhere(node: &Node, number: u64) {
    let each = (0..MOVING_KEYS).map(|key| async move {
        node.grain::<Room>(key)
            .post(number.to_string())
            .await
            .unwrap();
        assert_eq!(
            node.grain::<Score>(key).say(number.to_string()).await,
            Ok(true)
        );
    });
    futures_util::future::join_all(each).await;
}

fn assert_all_received(logs: &[Log], count: u64) {
    let expected: Vec<_> = (0..count).map(|number| number.to_string()).collect();
    for log in logs {
        assert_eq!(log.all(), expected);
    }
}

#[test]
fn rolling_restart_loses_no_broadcast() {
    let (mut sim, all) = subscribe_to_many();
    let logs = read_all(&mut sim, all);
    let control = Log::default();
    let orders = control.clone();
    let sender = sim.spawn(0, |node| async move {
        let mut count = 0;
        while orders.count("stop") == 0 {
            broadcast_everywhere(&node, count).await;
            count += 1;
            tokio::time::sleep(SECOND / 10).await;
        }
        count
    });
    for node in [1, 2] {
        sim.shutdown(node);
        sim.start(node);
        sim.run_for(SECOND * 3);
    }
    control.add("stop");
    let count = sim.join(sender).unwrap();
    sim.run_for(SECOND / 2);
    assert_all_received(&logs, count);
}

/// The grains are passivated before the first move, and move again before their subscribers have followed.
#[test]
fn broadcasts_wait_for_a_late_subscriber_for_a_minute() {
    for is_too_late in [false, true] {
        let (mut sim, all) = subscribe_to_many();
        sim.run_for(SECOND * 5);
        for (number, node) in [1, 2].into_iter().enumerate() {
            sim.shutdown(node);
            sim.run_on(0, move |node| async move {
                broadcast_everywhere(&node, number as u64).await;
            });
        }
        if is_too_late {
            sim.run_for(SECOND * 61);
        }
        let logs = read_all(&mut sim, all);
        sim.run_for(SECOND);
        if is_too_late {
            let complete = logs.iter().filter(|log| log.count("gap") == 0);
            let complete: Vec<_> = complete.cloned().collect();
            assert!(complete.len() < logs.len());
            assert_all_received(&complete, 2);
        } else {
            assert_all_received(&logs, 2);
        }
    }
}

#[test]
fn uncommitted_changes_are_not_seen_and_revoke_nothing() {
    let mut sim = cluster();
    let seen = connect(&mut sim, 0, "a");
    let owner = owner(&mut sim);
    for text in ["aborted", "a"] {
        sim.run_on(0, move |node| async move {
            let room = node.grain::<Room>(1);
            let other = node.grain::<Room>(2);
            let calls = (room.post(text.to_owned()), other.post(String::new()));
            assert!(node.transaction(calls).await.is_err());
        });
        sim.run_for(SECOND);
    }
    sim.store(owner).inject(Fault::Full);
    assert!(!post(&mut sim, "lost"));
    sim.store(owner).heal();
    sim.run_for(SECOND * 5);
    assert_eq!(seen.counts.all(), ["0"]);
    assert!(seen.tokens.all().iter().all(|token| token == "gap"));

    assert!(post(&mut sim, "x"));
    expect(&mut sim, &seen.counts, "1");
    expect(&mut sim, &seen.tokens, "x");
}

#[test]
fn banned_user_gets_nothing_from_that_commit() {
    let mut sim = cluster();
    let banned = connect(&mut sim, 0, "a");
    let other = connect(&mut sim, 0, "b");
    assert!(post(&mut sim, "a"));
    assert!(post(&mut sim, "secret"));
    sim.run_for(SECOND);
    assert_eq!(banned.counts.all(), ["0", REFUSED]);
    assert_eq!(banned.tokens.all(), [REFUSED]);
    assert_eq!(other.tokens.all(), ["a", "secret"]);
    expect(&mut sim, &other.online, "b");
}

#[test]
fn viewers_leave_when_they_unsubscribe_or_crash() {
    let mut sim = cluster();
    let owner = owner(&mut sim);
    let seen = connect(&mut sim, owner, "a");
    connect(&mut sim, 0, "b");
    sim.run_on(0, |node| async move {
        let mut online = as_user("c").enter(|| node.grain::<Room>(1).online().watch());
        assert_eq!(online.recv().await, Some(Ok("abc".to_owned())));
    });
    sim.run_for(SECOND);
    assert_eq!(seen.online.all().last().unwrap(), "ab");
    sim.crash(0);
    expect(&mut sim, &seen.online, "a");
}

#[test]
fn restore_refreshes_views() {
    let mut sim = cluster();
    let owner = owner(&mut sim);
    let seen = connect(&mut sim, 0, "a");
    assert!(post(&mut sim, "x"));
    let backup = sim.store(owner).backup();
    assert!(post(&mut sim, "y"));
    expect(&mut sim, &seen.counts, "2");
    sim.store(owner).restore(&backup);
    expect(&mut sim, &seen.counts, "1");
}

#[test]
fn each_restore_refreshes_views_of_a_passivated_grain() {
    let mut sim = cluster();
    let owner = owner(&mut sim);
    let users = [connect(&mut sim, 0, "a"), connect(&mut sim, owner, "b")];
    assert!(post(&mut sim, "x"));
    let backup = sim.store(owner).backup();
    for _ in 0..2 {
        assert!(post(&mut sim, "y"));
        for seen in &users {
            expect(&mut sim, &seen.counts, "2");
        }
        sim.run_until("the room is passivated", |sim| {
            sim.node(owner).unwrap().grains().count() == 0
        });
        sim.store(owner).restore(&backup);
        for seen in &users {
            expect(&mut sim, &seen.counts, "1");
        }
    }
}

fn purge(sim: &mut Simulation, node: usize) {
    sim.run_on(node, |node| async move {
        let entity = node.grains().stored::<Room>().entity(&1).unwrap();
        entity.purge().await.unwrap();
    });
}

#[test]
fn purge_ends_subscriptions_without_an_activation() {
    let mut sim = cluster();
    let owner = owner(&mut sim);
    let seen = connect(&mut sim, 0, "a");
    assert!(post(&mut sim, "x"));
    sim.run_for(SECOND);
    purge(&mut sim, 3 - owner);
    sim.run_for(SECOND);
    assert_eq!(seen.counts.all(), ["0", "1", DELETED]);
    assert_eq!(seen.tokens.all(), ["x", DELETED]);
    assert_eq!(sim.node(owner).unwrap().grains().count(), 0);
    assert_eq!(connect(&mut sim, 0, "a").counts.all(), ["0"]);
}

#[test]
fn unconfirmed_purge_reaches_views() {
    let mut sim = cluster();
    let owner = owner(&mut sim);
    let seen = connect(&mut sim, owner, "a");
    assert!(post(&mut sim, "x"));
    sim.run_for(SECOND * 5);
    sim.cut(3 - owner, owner);
    purge(&mut sim, 3 - owner);
    sim.heal();
    // If the fault has moved the grain, the view is renewed instead.
    sim.run_until("the view drops the purged state", |_| {
        seen.counts
            .all()
            .last()
            .is_some_and(|last| last == DELETED || last == "0")
    });
}

/// Starts two nodes with an encrypted store. Node 1 hosts the tallies.
fn tally_cluster() -> Simulation {
    let keys = MemoryKeyStore::new();
    let mut sim = Simulation::new(seed(), 2, move |index, node| {
        let node = node.encryption(Encryption::new(MasterKey::new([1; 32]), keys.clone()));
        match index {
            0 => node,
            _ => node.grain::<Tally>(),
        }
    });
    sim.start_all();
    sim.run_for(SECOND * 2);
    sim
}

fn watch_tally(sim: &mut Simulation, key: u64) -> Log {
    let counts = Log::default();
    let log = counts.clone();
    let _task = sim.spawn(0, move |node| async move {
        let view = node.grain::<Tally>(key).count().watch();
        record(view, log).await;
    });
    counts
}

fn set_tally(sim: &mut Simulation, key: u64, count: u32) {
    sim.run_on(0, move |node| async move {
        node.grain::<Tally>(key).set(count).await.unwrap();
    });
}

fn is_tally_stored(sim: &mut Simulation, key: u64) -> bool {
    sim.run_on(1, move |node| async move {
        let entity = node.stored::<Tally>().entity(&key).unwrap();
        entity.exists().await.unwrap()
    })
}

#[test]
fn subscribing_does_not_undo_a_purge_or_erasure() {
    let mut sim = tally_cluster();
    for key in [COUNTS_STARTS, COUNTS_STOPS] {
        for erases in [false, true] {
            set_tally(&mut sim, key, 10);
            sim.run_on(1, move |node| async move {
                if erases {
                    node.erase::<Tally>(key).await.unwrap();
                } else {
                    let entity = node.stored::<Tally>().entity(&key).unwrap();
                    entity.purge().await.unwrap();
                }
            });
            let counts = watch_tally(&mut sim, key);
            expect(&mut sim, &counts, DELETED);
            sim.run_for(SECOND);
            assert!(!is_tally_stored(&mut sim, key));
        }
    }
}

#[test]
fn late_read_does_not_store_a_deleted_grain() {
    let mut sim = tally_cluster();
    let mut view = sim.run_on(0, |node| async move {
        let tally = node.grain::<Tally>(COUNTS_STARTS);
        let mut view = tally.count().watch();
        assert_eq!(view.recv().await, Some(Ok(1)));
        // Unlike a purge, this leaves the subscription open, so the read follows the passivation.
        tally.clear().await.unwrap();
        view
    });
    sim.run_for(SECOND * 8);
    sim.run_on(0, |_| async move {
        assert_eq!(
            view.recv().await,
            Some(Err(AskError::NotSent(SendFault::GrainDeleted)))
        );
    });
    assert!(!is_tally_stored(&mut sim, COUNTS_STARTS));
}

#[test]
fn call_stores_a_deleted_grain_that_is_watched() {
    let mut sim = cluster();
    assert!(post(&mut sim, "x"));
    purge(&mut sim, 1);
    let seen = connect(&mut sim, 0, "a");
    assert!(post(&mut sim, "y"));
    expect(&mut sim, &seen.counts, "1");
    assert_eq!(seen.counts.all(), ["0", "1"]);
}

#[test]
fn stop_hook_refreshes_views_without_a_loop() {
    let mut sim = tally_cluster();
    let counts = watch_tally(&mut sim, COUNTS_STOPS);
    expect(&mut sim, &counts, "1");
    set_tally(&mut sim, COUNTS_STOPS, 10);
    expect(&mut sim, &counts, "11");
    assert_stays_passivated(&mut sim);
    assert_eq!(counts.all(), ["0", "1", "10", "11"]);
}

/// Starts two nodes. Node 1 hosts the grains that lose state when they stop.
fn volatile_cluster() -> Simulation {
    let mut sim = Simulation::new(seed(), 2, |index, node| match index {
        0 => node,
        _ => node.grain::<Score>().grain::<Board>().grain::<Cache>(),
    });
    sim.start_all();
    sim.run_for(SECOND * 2);
    sim
}

fn assert_stays_passivated(sim: &mut Simulation) {
    let is_passivated = |sim: &Simulation| sim.node(1).unwrap().grains().count() == 0;
    sim.run_until("the grain is passivated", is_passivated);
    for _ in 0..8 {
        sim.run_for(SECOND);
        assert!(is_passivated(sim));
    }
}

#[test]
fn view_drops_the_state_that_its_grain_has_lost() {
    for is_durable in [false, true] {
        let mut sim = volatile_cluster();
        let set = |sim: &mut Simulation, score: u32| {
            sim.run_on(0, move |node| async move {
                match is_durable {
                    true => node.grain::<Board>(1).set(score).await.unwrap(),
                    false => node.grain::<Score>(1).set(score).await.unwrap(),
                }
            });
        };

        // This change precedes the subscription.
        set(&mut sim, 1);
        let scores = Log::default();
        let log = scores.clone();
        let _task = sim.spawn(0, move |node| async move {
            match is_durable {
                true => record(node.grain::<Board>(1).score().watch(), log).await,
                false => record(node.grain::<Score>(1).minus(0).watch(), log).await,
            }
        });
        expect(&mut sim, &scores, "0");

        // Each of these changes the activation that the last refresh has started.
        let ends = ["passivate", "stop", "kill"].into_iter().cycle();
        for (score, end) in (2..=13).zip(ends) {
            set(&mut sim, score);
            expect(&mut sim, &scores, &score.to_string());
            sim.run_on(1, move |node| async move {
                match (end, is_durable) {
                    ("stop", true) => node.grain::<Board>(1).stop(),
                    ("stop", false) => node.grain::<Score>(1).stop(),
                    ("kill", true) => node.grain::<Board>(1).kill(),
                    ("kill", false) => node.grain::<Score>(1).kill(),
                    _ => {}
                }
            });
            expect(&mut sim, &scores, "0");
        }

        assert_stays_passivated(&mut sim);
        let expected = (1..=13).flat_map(|score| [score.to_string(), "0".to_owned()]);
        assert_eq!(scores.all(), Vec::from_iter(expected));
    }
}

#[test]
fn view_reactivates_a_grain_that_changes_at_each_start_at_a_limited_rate() {
    let mut sim = volatile_cluster();
    let _task = sim.spawn(0, move |node| async move {
        let view = node.grain::<Cache>(1).is_filled().watch();
        record(view, Log::default()).await;
    });
    sim.run_for(SECOND * 10);

    let before = CACHE_STARTS.load(Ordering::SeqCst);
    sim.run_for(SECOND * 50);
    let starts = CACHE_STARTS.load(Ordering::SeqCst) - before;
    // Each activation follows a pause of five seconds.
    assert!((8..=10).contains(&starts), "{starts}");
}

#[test]
fn ban_whose_write_fails_ends_nothing() {
    let mut sim = cluster();
    let owner = owner(&mut sim);
    let seen = connect(&mut sim, 0, "a");
    sim.store(owner).inject(Fault::Stalled);
    let ban = sim.spawn(0, |node| async move {
        node.grain::<Room>(1).post("a".to_owned()).await.is_ok()
    });
    sim.run_for(SECOND / 2);
    sim.store(owner).inject(Fault::Full);
    assert_eq!(sim.join(ban), Some(false));
    sim.store(owner).heal();
    sim.run_for(SECOND * 5);
    assert!(post(&mut sim, "x"));
    expect(&mut sim, &seen.counts, "1");
    expect(&mut sim, &seen.tokens, "x");
}

#[test]
fn ban_in_a_stop_hook_precedes_its_broadcast() {
    let mut sim = cluster();
    let seen = connect(&mut sim, 0, "a");
    assert!(post(&mut sim, "closing"));
    expect(&mut sim, &seen.tokens, REFUSED);
    assert_eq!(seen.tokens.all(), ["closing", REFUSED]);
}

#[test]
fn rejections_and_failed_starts_are_reported() {
    TestKit::builder().grain::<Door>().run(async |kit| {
        let door = kit.grain::<Door>(1);
        let mut view = door.look().watch();
        assert_eq!(
            soon(view.recv()).await,
            Some(Err(AskError::Rejected("Closed".into())))
        );
        door.open().await.unwrap();
        assert_eq!(soon(view.recv()).await, Some(Ok(0)));

        let mut view = kit.grain::<Door>(0).look().watch();
        let failure = tokio::time::timeout(SECOND * 60, view.recv())
            .await
            .unwrap();
        assert!(matches!(
            failure,
            Some(Err(AskError::NotSent(SendFault::GrainNotStarted(_))))
        ));
        assert_eq!(view.recv().await, None);
    });
}

#[test]
fn joins_share_a_refresh() {
    TestKit::builder().grain::<Door>().run(async |kit| {
        let door = kit.grain::<Door>(1);
        door.open().await.unwrap();
        let mut view = door.look().watch();
        assert_eq!(soon(view.recv()).await, Some(Ok(0)));
        let mut joined = Vec::new();
        for _ in 0..10 {
            joined.push(Broadcasts::<Token>::subscribe(&door).await.unwrap());
            assert!(
                tokio::time::timeout(SECOND / 500, view.recv())
                    .await
                    .is_err()
            );
        }
        assert_eq!(soon(view.recv()).await, Some(Ok(1)));
        drop(joined);
    });
}

#[test]
fn grain_without_a_store_is_watched_across_activations() {
    TestKit::builder().grain::<Score>().run(async |kit| {
        let score = kit.grain::<Score>(1);
        let mut view = score.minus(1).watch();
        assert_eq!(
            soon(view.recv()).await,
            Some(Err(AskError::Handler("negative".to_owned())))
        );
        score.set(2).await.unwrap();
        assert_eq!(soon(view.recv()).await, Some(Ok(1)));
        score.set_later(3).await.unwrap();
        assert_eq!(soon(view.recv()).await, Some(Ok(2)));
        score.stop();
        settle().await;
        score.set(4).await.unwrap();
        assert_eq!(soon(view.recv()).await, Some(Ok(3)));

        let mut write = score.set(5).watch();
        assert!(matches!(
            write.recv().await,
            Some(Err(AskError::Refused(_)))
        ));
        assert_eq!(write.recv().await, None);
    });
}

#[test]
fn slow_reader_gets_a_gap() {
    TestKit::builder().grain::<Score>().run(async |kit| {
        let score = kit.grain::<Score>(1);
        let tokens = Broadcasts::<Token>::subscribe(&score).await.unwrap();
        assert_eq!(score.say("x".repeat(70_000)).await, Ok(false));
        for number in 0..=1024 {
            assert_eq!(score.say(number.to_string()).await, Ok(true));
        }
        settle().await;
        let received = soon(
            tokens
                .map(|item| text(item.unwrap()))
                .take(2)
                .collect::<Vec<_>>(),
        )
        .await;
        assert_eq!(received, ["gap", "1024"]);
    });
}

#[tokio::test]
async fn client_subscribes_through_the_policy() {
    const PHRASE: &str = "live views";
    let node = Node::builder("live").listen("127.0.0.1:0");
    let node = node.identity(Identity::development(PHRASE).unwrap());
    let node = node.remote(|remote| {
        remote
            .authorize(|_| Permissions::CALL | Permissions::DELEGATE)
            .authorize_call(|call| {
                call.caller().user() == Some("a")
                    && ["minus", "broadcasts/token"].contains(&call.method())
            })
    });
    let node = node.grain::<Score>().start().await.unwrap();
    let client = Client::builder("live").contacts([node.cluster().local_node().addr]);
    let client = client.identity(Identity::development_client(PHRASE, "web").unwrap());
    let client = client.remote(|remote| remote.bind("127.0.0.1:0"));
    let client = client.start().await.unwrap();

    let score = client.grain::<Score>(1);
    let subscribe = |user: &str| soon(as_user(user).scope(Broadcasts::<Token>::subscribe(&score)));
    assert_eq!(
        subscribe("b").await.unwrap_err(),
        AskError::NotSent(SendFault::Unauthorized)
    );
    let mut tokens = subscribe("a").await.unwrap();
    let mut view = as_user("a").enter(|| score.minus(0).watch());
    assert_eq!(soon(view.recv()).await, Some(Ok(0)));

    let local = node.grain::<Score>(1);
    local.set(7).await.unwrap();
    assert_eq!(soon(view.recv()).await, Some(Ok(7)));
    local.say("x".to_owned()).await.unwrap();
    assert_eq!(text(soon(tokens.recv()).await.unwrap().unwrap()), "x");
    client.shutdown().await;
    assert_eq!(soon(view.recv()).await, Some(Err(AskError::Stopped)));
    node.shutdown().await;
}
