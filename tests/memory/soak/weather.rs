//! Drivers that apply random operations to the actors. Each has its own seed, and every wait has a
//! timeout.

use std::future::Future;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use akt::actor::{Ask, MailboxKind, Overflow, SendFault};
use akt::base::backoff::Backoff;
use akt::pattern::router::{Pool, Router, RouterError};
use akt::prelude::*;
use akt::supervision::Restart;
use tokio::task::{JoinSet, yield_now};

use crate::actors::{Member, MemberRef, WitnessRef};
use crate::guests::Inn;
use crate::ledger::Ledger;
use crate::{Memory, PATIENCE};

/// The timeout that detects hangs. In virtual time, it expires once the runtime is idle.
const DEADLINE: Duration = Duration::from_secs(600);
/// The maximum number of pending asks per driver.
const ASKS: usize = 64;

/// Awaits the future, and panics on timeout.
pub(crate) async fn soon<F: IntoFuture>(what: &str, future: F) -> F::Output {
    match tokio::time::timeout(DEADLINE, future).await {
        Ok(output) => output,
        Err(_) => panic!("{what}: not within {DEADLINE:?}"),
    }
}

/// Random numbers from a seed: the finalizer of SplitMix64 over a counter.
pub(crate) struct Dice(u64);

impl Dice {
    pub(crate) fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    }

    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.next() % bound
    }

    fn millis(&mut self, bound: u64) -> Duration {
        Duration::from_millis(1 + self.below(bound))
    }
}

/// One slot per member. A slot's member may have stopped.
pub(crate) type Field = Arc<Vec<Mutex<Option<MemberRef>>>>;

/// When a driver stops.
#[derive(Debug, Clone, Copy)]
pub(crate) enum End {
    Time(Duration),
    Steps(u64),
}

/// A driver of random operations.
pub(crate) struct Gust {
    pub(crate) number: usize,
    /// How many messages it has sent to guests.
    pub(crate) said: u64,
    pub(crate) system: ActorSystem,
    pub(crate) field: Field,
    pub(crate) inn: Arc<Inn>,
    pub(crate) crew: Router<Member, Pool>,
    pub(crate) witnesses: Vec<WitnessRef>,
    pub(crate) ledger: Arc<Ledger>,
    pub(crate) dice: Dice,
    /// Whether the clock must be advanced explicitly.
    pub(crate) virtual_time: bool,
    pub(crate) asks: JoinSet<()>,
    pub(crate) suspended: Vec<MemberRef>,
}

impl Gust {
    /// Runs until `end`. Returns the step count and the memory samples.
    pub(crate) async fn blow(mut self, end: End, samples: u32) -> (u64, Vec<Memory>) {
        let begin = Instant::now();
        let mut measures = Vec::new();
        let mut steps = 0;
        loop {
            for _ in 0..64 {
                self.step().await;
                steps += 1;
            }
            let taken = u32::try_from(measures.len()).unwrap_or(u32::MAX);
            match end {
                // Rare events may need extra steps, or extra time on a slow machine.
                End::Steps(limit)
                    if steps >= limit && (self.ledger.lacks().is_none() || steps >= 20 * limit) =>
                {
                    break;
                }
                End::Time(limit)
                    if begin.elapsed() >= limit
                        && (self.ledger.lacks().is_none()
                            || begin.elapsed() >= limit + PATIENCE) =>
                {
                    break;
                }
                End::Time(limit)
                    if taken < samples && begin.elapsed() >= limit / samples * taken =>
                {
                    measures.push(Memory::now());
                }
                End::Time(_) | End::Steps(_) => {}
            }
            yield_now().await;
        }
        self.settle_asks().await;
        (steps, measures)
    }

    fn place(&mut self) -> usize {
        let place = self.dice.below(self.field.len() as u64);
        usize::try_from(place).unwrap_or_default()
    }

    fn at(&self, place: usize) -> Option<MemberRef> {
        self.field[place].lock().unwrap().clone()
    }

    /// Picks a member that is probably alive.
    fn pick(&mut self) -> Option<MemberRef> {
        let place = self.place();
        self.at(place)
    }

    fn put(&self, place: usize, member: MemberRef) {
        let old = self.field[place].lock().unwrap().replace(member);
        if let Some(old) = old {
            old.kill();
        }
    }

    /// Spawns a member into a slot and terminates the previous one.
    pub(crate) async fn sow(&mut self, place: usize) {
        let ledger = Arc::clone(&self.ledger);
        let restart = Restart::limit(3, Duration::from_secs(60)).backoff(Backoff::none());
        let mut spawn = self
            .system
            .spawn_with(move || Member::new(&ledger))
            .restart(restart);
        if self.dice.below(4) == 0 {
            spawn = spawn.name(format!("member {place}"));
        }
        spawn = match self.dice.below(16) {
            0 => spawn.mailbox(MailboxKind::bounded(8)),
            1 => spawn.mailbox(MailboxKind::Bounded {
                capacity: 8,
                overflow: Overflow::DropOldest,
            }),
            2 => spawn.mailbox(MailboxKind::Bounded {
                capacity: 8,
                overflow: Overflow::DropNewest,
            }),
            3 => spawn.mailbox(MailboxKind::Priority {
                capacity: None,
                stable: true,
            }),
            4 => spawn.mailbox(MailboxKind::Fair { capacity: None }),
            _ => spawn.mailbox(MailboxKind::Unbounded),
        };
        // The previous member may still hold the name, and some members fail to start.
        if self.dice.below(8) == 0 {
            if let Ok(member) = soon("a start", spawn).await {
                self.put(place, member);
            }
        } else if let Ok(member) = spawn.start() {
            self.put(place, member);
        }
    }

    async fn step(&mut self) {
        let place = self.place();
        let Some(member) = self.at(place).filter(|member| !member.is_stopped()) else {
            return self.sow(place).await;
        };
        match self.dice.below(120) {
            0 | 1 => member.kill(),
            2 => member.stop(),
            3 => member.drain(),
            4 => self.sow(place).await,
            5 => self.suspend(member).await,
            9 => member.restart().expect("of this process"),
            6 => self.flood(&member),
            7 => self.pause().await,
            8 | 10..=17 => self.observe(member),
            18..=25 => self.set(&member),
            26..=59 => self.tell(&member).await,
            100..=113 => self.visit().await,
            114..=119 => self.employ().await,
            _ => self.ask(member).await,
        }
    }

    /// Calls a guest, which may be passivated, or occasionally terminates it.
    async fn visit(&mut self) {
        let room = self.dice.below(self.inn.rooms() as u64);
        let room = usize::try_from(room).unwrap_or_default();
        let Some(guest) = self.inn.at(room) else {
            return self.invite(room).await;
        };
        match self.dice.below(128) {
            0 => guest.kill(),
            1 => guest.stop(),
            2 => guest.drain(),
            3 => drop(guest.burst(0).tell()),
            4..=31 => {
                self.ledger.asked.add(1);
                let token = self.dice.next();
                self.wait_for(guest.greet(token).into_future(), token).await;
            }
            _ => {
                for _ in 0..self.dice.below(8) {
                    self.said += 1;
                    let told = guest.take_in_order(self.number, self.said).tell();
                    self.count_tell(&told);
                    if told.is_err_and(|error| *error.fault() == SendFault::Stopped) {
                        return self.invite(room).await;
                    }
                }
            }
        }
    }

    pub(crate) async fn invite(&mut self, room: usize) {
        let inn = Arc::clone(&self.inn);
        inn.invite(&self.system, &self.ledger, room, &mut self.dice)
            .await;
    }

    /// Sends work to the pool or changes its routees.
    async fn employ(&mut self) {
        let reference = self.crew.reference();
        match self.dice.below(32) {
            0 => {
                let size = 1 + self.dice.below(8);
                let size = usize::try_from(size).unwrap_or_default();
                match soon("a resize", self.crew.resize(size)).await {
                    // Some members fail to start on purpose.
                    Ok(()) | Err(RouterError::Spawn(_)) => {}
                    Err(other) => panic!("a resize ended with {other:?}"),
                }
            }
            1 | 2 => {
                let routees = self.crew.routees();
                let which = self.dice.below(routees.len().max(1) as u64);
                if let Some(routee) = routees.get(usize::try_from(which).unwrap_or_default()) {
                    routee.kill();
                    self.ledger.dismissed.add(1);
                }
            }
            3..=12 => self.ask(reference).await,
            _ => {
                for number in 0..self.dice.below(16) {
                    let told = reference.take(number).tell();
                    self.ledger.routed.add(told.is_ok().into());
                    self.count_tell(&told);
                }
            }
        }
    }

    async fn suspend(&mut self, member: MemberRef) {
        member.suspend().expect("of this process");
        self.suspended.push(member);
        if self.suspended.len() > 8 {
            self.reinstate();
        }
    }

    fn reinstate(&mut self) {
        for member in self.suspended.drain(..) {
            member.reinstate().expect("of this process");
        }
    }

    /// Advances the clock if time is virtual.
    async fn pause(&mut self) {
        let time = self.dice.millis(5);
        if self.virtual_time {
            tokio::time::advance(time).await;
        } else {
            yield_now().await;
        }
    }

    fn count_tell<E>(&self, told: &Result<(), E>) {
        if told.is_ok() {
            self.ledger.accepted.add(1);
        }
    }

    fn flood(&mut self, member: &MemberRef) {
        for number in 0..self.dice.below(500) {
            self.count_tell(&member.take(number).tell());
        }
    }

    async fn tell(&mut self, member: &MemberRef) {
        match self.dice.below(16) {
            0 | 1 => self.count_tell(&member.take_late().tell()),
            2 | 3 => self.count_tell(&member.take_at_once().tell()),
            4 => self.count_tell(&member.take_in_between().tell()),
            5 => self.count_tell(&member.take_when_fair().tell()),
            6 => self.turn(member),
            7 | 8 => {
                // If waiting for capacity times out, nothing is sent.
                let limit = Duration::from_millis(1);
                let sent = tokio::time::timeout(limit, member.take(0).send());
                let pushed = async {
                    if self.virtual_time {
                        tokio::time::advance(limit).await;
                    }
                };
                if let (Ok(sent), ()) = tokio::join!(sent, pushed) {
                    self.count_tell(&sent);
                }
            }
            _ => self.count_tell(&member.take(1).tell()),
        }
    }

    /// Sends messages in the wrong state. Some are deferred until the state changes.
    fn turn(&mut self, member: &MemberRef) {
        // The mailbox may be full.
        let _ = member.turn(self.dice.below(2)).tell();
        for _ in 0..self.dice.below(20) {
            self.count_tell(&member.take_when_fair().tell());
        }
        self.count_tell(&member.take_if_fair().tell());
        let _ = member.turn(2 + self.dice.below(2)).tell();
    }

    fn observe(&mut self, member: MemberRef) {
        let witness = self.dice.below(self.witnesses.len() as u64);
        let witness = &self.witnesses[usize::try_from(witness).unwrap_or_default()];
        let told = match self.dice.below(4) {
            0 => witness.unwatch(member).tell(),
            _ => witness.watch(member).tell(),
        };
        told.expect("a witness lives");
    }

    fn set(&mut self, member: &MemberRef) {
        let delay = self.dice.millis(50);
        // The member may have stopped, or its mailbox may be full.
        let _ = match self.dice.below(12) {
            0..=3 => member.set_timer(self.dice.below(4), delay).tell(),
            4 | 5 => member.pipe(delay).tell(),
            6 => member.close().tell(),
            7 => member.open().tell(),
            8..=10 => member.turn(self.dice.below(4)).tell(),
            _ => member.burst(0).tell(),
        };
    }

    async fn ask(&mut self, member: MemberRef) {
        self.ledger.asked.add(1);
        let token = self.dice.next();
        let choice = self.dice.below(64);
        let other = self.pick().unwrap_or_else(|| member.clone());
        let ask: Ask<u64> = match choice {
            0 => member.burst(token).into_future(),
            1 => member.burst_late(token).into_future(),
            2 => member.fail(token).into_future(),
            3 => member.end(token).into_future(),
            4..=9 => member.relay(token, other).into_future(),
            10..=13 => member.hand_on(token, other).into_future(),
            14..=16 => {
                let ask = member.hand_on_alone(token, other).into_future();
                // The first message waits for the exclusive request, and the second is reentrant.
                self.count_tell(&member.take(0).tell());
                self.count_tell(&member.take_in_between().tell());
                ask
            }
            17 | 18 => {
                // The mailbox may be full.
                let _ = member.turn(self.dice.below(2)).tell();
                member.nod_if_fair(token).into_future()
            }
            19..=25 => member.think(token, token % 4).into_future(),
            26..=29 => member.beside(token).into_future(),
            30 => member.doze(token, self.dice.millis(20)).into_future(),
            31 => return self.adopt(member),
            32 => {
                drop(member.think(token, 3).into_future());
                return self.ledger.given_up.add(1);
            }
            33 => {
                let limit = self.dice.millis(5);
                let late = member.doze(token, limit * 2).timeout(limit).into_future();
                return self.wait_for(late, token).await;
            }
            _ => member.nod(token).into_future(),
        };
        self.wait_for(ask, token).await;
    }

    /// Awaits the reply in a separate task, so that a slow reply does not delay others.
    async fn wait_for<F>(&mut self, ask: F, token: u64)
    where
        F: Future<Output = Result<u64, AskError>> + Send + 'static,
    {
        let ledger = Arc::clone(&self.ledger);
        self.asks.spawn(async move {
            match soon("an ask", ask).await {
                Ok(answer) => {
                    assert_eq!(answer, token, "the answer to another question");
                    ledger.answered.add(1);
                }
                Err(AskError::Rejected(_)) => {
                    ledger.rejected.add(1);
                    ledger.failed.add(1);
                }
                Err(
                    AskError::Stopped
                    | AskError::Panicked
                    | AskError::NoReply
                    | AskError::Timeout
                    | AskError::MailboxFull
                    | AskError::Deadlock(_)
                    | AskError::NotSent(SendFault::NotRouted(_)),
                ) => ledger.failed.add(1),
                Err(other) => panic!("an ask ended with {other:?}"),
            }
        });
        while let Some(done) = self.asks.try_join_next() {
            done.expect("no ask is lost");
        }
        if self.asks.len() >= ASKS {
            self.settle_asks().await;
        }
    }

    fn adopt(&mut self, parent: MemberRef) {
        let ledger = Arc::clone(&self.ledger);
        let place = self.place();
        let field = Arc::clone(&self.field);
        self.asks.spawn(async move {
            match soon("an adoption", parent.adopt()).await {
                Ok(child) => {
                    ledger.answered.add(1);
                    if let Some(child) = child {
                        let old = field[place].lock().unwrap().replace(child);
                        old.inspect(|old| old.kill());
                    }
                }
                Err(_) => ledger.failed.add(1),
            }
        });
    }

    /// Resumes the actors that this driver suspended, which may have pending asks, then awaits all
    /// replies.
    async fn settle_asks(&mut self) {
        self.reinstate();
        while let Some(done) = self.asks.join_next().await {
            done.expect("no ask is lost");
        }
    }
}
