//! The pool task, which spawns, replaces and stops routees.
//!
//! It is the only writer of the routing table. All of its waits are in one set of futures, so start
//! hooks and backoff delays cannot delay a stop.

use std::fmt;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use tokio::sync::{mpsc, oneshot, watch};

use crate::actor::step::ticket::Gated;
use crate::actor::{
    Actor, ActorRef, Ctx, Factory, Spawn, SpawnError, Spawning, StopKind, StopReason, TypedRef,
};
use crate::base::limits::ROUTER_ROUTEES;
use crate::base::panic::{catch, discard};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::pattern::router::event::{RouterError, RouterEvent};
use crate::pattern::router::slots::{Places, Replacements, RouteeStopPolicy, Vacancy};
use crate::pattern::router::supervisor::Work;
use crate::pattern::router::table::{Retired, Routee};
use crate::pattern::router::target::Core;

/// Sets the options of a routee.
pub(super) type Configure<A> =
    dyn for<'a> Fn(Spawn<'a, A, Factory<A>>) -> Spawn<'a, A, Factory<A>> + Send + Sync;

/// The settings for spawning and replacing routees.
pub(super) struct Plan<A: Actor> {
    pub(super) factory: Arc<dyn Fn() -> A + Send + Sync>,
    pub(super) configure: Option<Arc<Configure<A>>>,
    pub(super) on_end: RouteeStopPolicy,
    pub(super) replacements: Replacements,
    /// The prefix of routee names.
    pub(super) prefix: String,
}

/// A resize request.
pub(super) struct Resize {
    pub(super) size: usize,
    pub(super) answer: oneshot::Sender<Result<(), RouterError>>,
}

type Hired<A> = Result<ActorRef<<A as Actor>::Protocol>, SpawnError>;

enum Event<A: Actor> {
    /// None when no handle is left.
    Resize(Option<Resize>, mpsc::Receiver<Resize>),
    Ending(Option<StopKind>, watch::Receiver<Option<StopKind>>),
    SupervisorEnded,
    RouteeEnded(u64, Arc<Routee<A::Protocol>>, StopReason),
    /// The backoff before refilling this slot has elapsed.
    Due(u64),
    Hired(u64, Hired<A>),
    Grown(
        Vec<(u64, Hired<A>)>,
        oneshot::Sender<Result<(), RouterError>>,
    ),
    /// A group of draining routees has terminated.
    Left,
}

type Pending<A> = Pin<Box<dyn Future<Output = Event<A>> + Send>>;

pub(super) struct PoolTask<A: Actor> {
    core: Arc<Core<A::Protocol>>,
    supervisor: ActorRef<Work>,
    plan: Plan<A>,
    places: Places,
    /// The total number of routees spawned.
    hired: u64,
    closing: bool,
    /// The number of groups of removed routees still draining. See [`PoolTask::retire`].
    leaving: usize,
    events: FuturesUnordered<Pending<A>>,
}

impl<A: Actor> fmt::Debug for PoolTask<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PoolTask({})", self.core.path)
    }
}

impl<A: Actor> PoolTask<A> {
    pub(super) fn new(
        core: Arc<Core<A::Protocol>>,
        supervisor: ActorRef<Work>,
        plan: Plan<A>,
        resizes: mpsc::Receiver<Resize>,
    ) -> Self {
        let places = Places::new(plan.replacements);
        let ending = core.ending.subscribe();
        let task = Self {
            core,
            plan,
            places,
            hired: 0,
            closing: false,
            leaving: 0,
            events: FuturesUnordered::new(),
            supervisor: supervisor.clone(),
        };
        task.listen(resizes);
        task.wait_for_end(None, ending);
        task.when(async move {
            supervisor.stopped().await;
            Event::SupervisorEnded
        });
        task
    }

    fn when(&self, event: impl Future<Output = Event<A>> + Send + 'static) {
        self.events.push(Box::pin(event));
    }

    fn listen(&self, mut resizes: mpsc::Receiver<Resize>) {
        self.when(async move {
            let resize = resizes.recv().await;
            Event::Resize(resize, resizes)
        });
    }

    fn wait_for_end(&self, seen: Option<StopKind>, mut ending: watch::Receiver<Option<StopKind>>) {
        self.when(async move {
            let how = ending.wait_for(|how| *how != seen).await;
            let how = how.map_or(Some(StopKind::Stop), |how| *how);
            Event::Ending(how, ending)
        });
    }

    pub(super) async fn run(mut self) {
        while let Some(event) = self.events.next().await {
            match event {
                Event::SupervisorEnded => break,
                Event::Resize(Some(resize), resizes) => {
                    self.listen(resizes);
                    self.resize(resize);
                }
                Event::Ending(Some(how), ending) => {
                    self.wait_for_end(Some(how), ending);
                    self.end(how);
                }
                Event::RouteeEnded(place, routee, reason) if !self.closing => {
                    self.routee_ended(place, &routee, reason);
                }
                // A shutdown stops the routees before their supervisor, which can then spawn no more.
                Event::Due(place) if !self.closing && !self.core.system.is_stopping_actors() => {
                    let hired = self.hire();
                    self.when(async move { Event::Hired(place, hired.await) });
                }
                Event::Hired(place, Ok(actor)) => self.assign_slots(vec![(place, actor)]),
                Event::Hired(place, Err(error)) if !self.closing => {
                    tracing::warn!(router = %Sanitized(&self.core.path), error = %Sanitized(&error), "a routee could not be replaced");
                    self.vacant(place);
                }
                Event::Grown(hired, answer) => self.grown(hired, answer),
                Event::Left => {
                    self.leaving -= 1;
                    self.stop_if_drained();
                }
                _ => {}
            }
        }
        self.core.close();
    }

    /// Spawns a routee. The caller assigns its slot.
    fn hire(&mut self) -> impl Future<Output = Hired<A>> + Send + use<A> {
        let name = format!("{}-{}", self.plan.prefix, self.hired);
        self.hired += 1;
        let factory = Arc::clone(&self.plan.factory);
        let configure = self.plan.configure.clone();
        let (answer, spawning) = oneshot::channel::<Spawning<A>>();
        let job = Box::new(move |ctx: &mut Ctx| {
            let spawn = || {
                let spawn = ctx.spawn_with(move || factory());
                match &configure {
                    Some(configure) => configure(spawn),
                    None => spawn,
                }
            };
            match catch(spawn) {
                // If the pool task has stopped waiting, the supervisor is about to stop too.
                Ok(spawn) => drop(answer.send(spawn.name(name).into_future())),
                Err(payload) => discard(payload),
            }
        });
        let delivered = {
            // A durable handler may await the job, so it cannot wait for that handler to commit.
            let _ungated = Gated::enter(None);
            self.supervisor.deliver(Work::Do(job)).is_ok()
        };
        async move {
            if !delivered {
                return Err(SpawnError::Stopping);
            }
            let Ok(spawning) = spawning.await else {
                return Err(SpawnError::Ended(
                    "the `routees` closure panicked or the pool was stopped".to_owned(),
                ));
            };
            Ok(spawning.await?.as_actor_ref().clone())
        }
    }

    /// Assigns new routees to their slots and adds them to the table.
    fn assign_slots(&mut self, hired: Vec<(u64, ActorRef<A::Protocol>)>) {
        let now = time::now();
        let mut seated = Vec::with_capacity(hired.len());
        for (place, actor) in hired {
            if self.closing || !self.places.fill(place, actor.uid(), now) {
                // The pool shrank or began to stop while the routee was starting.
                actor.drain();
                continue;
            }
            seated.push((place, Arc::new(Routee::new(actor, place))));
        }
        let new = seated.iter().map(|(_, routee)| Arc::clone(routee));
        drop(self.core.tables.change(|routees| routees.extend(new)));
        for (place, routee) in seated {
            let router = self.core.path.clone();
            let path = routee.path();
            let uid = routee.actor.uid();
            let old = self.places.get(place).and_then(|place| place.old.take());
            self.core.events.publish(match old {
                Some(old) => RouterEvent::Replaced {
                    router,
                    old,
                    routee: path,
                    uid,
                },
                None => RouterEvent::Added {
                    router,
                    routee: path,
                    uid,
                },
            });
            self.when(async move {
                let reason = routee.actor.stopped().await.reason;
                Event::RouteeEnded(place, routee, reason)
            });
        }
    }

    fn routee_ended(&mut self, number: u64, ended: &Arc<Routee<A::Protocol>>, reason: StopReason) {
        let uid = ended.actor.uid();
        let place = self.places.get(number);
        let Some(place) = place.filter(|place| place.uid == Some(uid)) else {
            return;
        };
        place.old = Some(ended.path());
        if reason == StopReason::Passivated {
            place.forgive();
        }
        let change = |routees: &mut Vec<_>| routees.retain(|routee| !Arc::ptr_eq(routee, ended));
        drop(self.core.tables.change(change));
        self.core.events.publish(RouterEvent::Ended {
            router: self.core.path.clone(),
            routee: ended.path(),
            uid,
            reason,
        });
        match self.plan.on_end {
            RouteeStopPolicy::Replace => self.vacant(number),
            RouteeStopPolicy::Remove => {
                self.places.close(number);
                self.stop_if_empty();
            }
            RouteeStopPolicy::StopRouter => self.core.end(StopKind::Stop),
        }
    }

    /// Schedules a replacement for an empty slot, or abandons the slot.
    fn vacant(&mut self, place: u64) {
        let old = self.places.get(place).and_then(|place| place.old.clone());
        let random = self.core.system.random();
        match self.places.vacate(place, time::now(), random) {
            Vacancy::Fill(pause) => self.when(async move {
                if !pause.is_zero() {
                    time::sleep(pause).await;
                }
                Event::Due(place)
            }),
            Vacancy::GiveUp => {
                if let Some(old) = old {
                    tracing::warn!(
                        router = %Sanitized(&self.core.path), old = %Sanitized(&old),
                        "routee replacement limit reached; shrinking the pool"
                    );
                    let router = self.core.path.clone();
                    self.core
                        .events
                        .publish(RouterEvent::GivenUp { router, old });
                    self.stop_if_empty();
                }
            }
        }
    }

    /// Stops a pool that has lost its last slot. One that was resized to 0 stays, to grow again.
    fn stop_if_empty(&self) {
        if self.places.count() == 0 {
            // Routees that a resize has removed may still have messages.
            self.core.end(StopKind::Drain);
        }
    }

    fn resize(&mut self, Resize { size, answer }: Resize) {
        if self.closing {
            // Dropping `answer` reports `RouterError::Stopped`.
            return;
        }
        if size > ROUTER_ROUTEES {
            drop(answer.send(Err(RouterError::TooMany(ROUTER_ROUTEES))));
            return;
        }
        let count = self.places.count();
        if size < count {
            self.shrink(count - size, answer);
            return;
        }
        let now = time::now();
        let mut hired = Vec::with_capacity(size - count);
        for _ in count..size {
            let place = self.places.open(now);
            let actor = self.hire();
            hired.push(async move { (place, actor.await) });
        }
        self.when(async move { Event::Grown(join_all(hired).await, answer) });
    }

    fn grown(
        &mut self,
        hired: Vec<(u64, Hired<A>)>,
        answer: oneshot::Sender<Result<(), RouterError>>,
    ) {
        let mut new = Vec::new();
        let mut failure = None;
        for (place, hired) in hired {
            match hired {
                Ok(actor) => new.push((place, actor)),
                Err(error) => {
                    self.places.close(place);
                    failure = Some(error);
                }
            }
        }
        self.assign_slots(new);
        let outcome = failure.map_or(Ok(()), |error| Err(error.into()));
        // The caller may have stopped waiting.
        drop(answer.send(outcome));
    }

    fn shrink(&mut self, by: usize, answer: oneshot::Sender<Result<(), RouterError>>) {
        let mut leaving = Vec::with_capacity(by);
        for _ in 0..by {
            leaving.extend(self.places.close_last().flatten());
        }
        let (gone, retired) = self.core.tables.change(|routees| {
            let leaves = |routee: &mut Arc<Routee<_>>| leaving.contains(&routee.actor.uid());
            routees.extract_if(.., leaves).collect::<Vec<_>>()
        });
        for routee in &gone {
            self.core.events.publish(RouterEvent::Removed {
                router: self.core.path.clone(),
                routee: routee.path(),
                uid: routee.actor.uid(),
            });
        }
        self.retire(gone, retired, Some(answer));
    }

    /// Drains removed routees, and replies to `answer` once they accept no more messages.
    ///
    /// Draining the pool also waits for them, because stopping the supervisor would discard their
    /// queued messages.
    fn retire(
        &mut self,
        routees: Vec<Arc<Routee<A::Protocol>>>,
        retired: Retired<A::Protocol>,
        answer: Option<oneshot::Sender<Result<(), RouterError>>>,
    ) {
        self.leaving += 1;
        self.when(async move {
            // Let concurrent sends complete before draining.
            retired.released().await;
            routees.iter().for_each(|routee| routee.actor.drain());
            if let Some(answer) = answer {
                // The caller may have stopped waiting.
                drop(answer.send(Ok(())));
            }
            join_all(routees.iter().map(|routee| routee.actor.stopped())).await;
            Event::Left
        });
    }

    fn stop_if_drained(&self) {
        if self.closing && self.leaving == 0 {
            self.supervisor.stop();
        }
    }

    fn end(&mut self, how: StopKind) {
        self.closing = true;
        let closed = self.core.tables.close();
        match (how, closed) {
            (StopKind::Drain, Some((routees, retired))) => self.retire(routees, retired, None),
            (StopKind::Kill, _) => self.supervisor.kill(),
            _ => self.supervisor.stop(),
        }
    }
}
