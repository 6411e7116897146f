//! Loom models of a whole cell with two workers, using the real turn, state word, queues, reply and
//! reference count.
//!
//! A model takes claims from a dispatcher without workers and runs them on loom threads. Queuing a
//! claim happens before taking it; the run queue provides no other ordering. Loom checks every
//! access to the body and the consumer side of the mailbox, so concurrent owners or an
//! unsynchronized ownership transfer fail the model.

use std::any::Any;
use std::future::Future;
use std::pin::Pin;
use std::sync::Mutex;
use std::task::{Context, Poll, Wake, Waker};

use loom::sync::atomic::{AtomicUsize, Ordering};
use loom::thread;

use crate::actor::cell::services::{HomeServices, RootFailurePolicy, Services, TimerEvent};
use crate::actor::cell::{CellInit, HookSlot, Slot, Step, create};
use crate::actor::context::Ctx;
use crate::actor::dead_letter::DeadLetter;
use crate::actor::error::{AskError, StartError};
use crate::actor::mailbox::kind::MailboxKind;
use crate::actor::message::{Signal, StopReason, Terminated};
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::remoting::codec::RemoteNo;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::reply::{Receiver, Reply};
use crate::actor::traits::{Actor, ActorSpec, Protocol, TypedRef};
use crate::base::time::Instant;
use crate::dispatch::task::TaskHandle;
use crate::dispatch::{Fairness, Handle, Home, Pace, TimerId};
use crate::supervision::Supervision;

/// A mock system that records what happened.
#[derive(Default)]
struct World {
    handled: Mutex<Vec<u32>>,
    dead: Mutex<Vec<&'static str>>,
    drops: AtomicUsize,
}

impl Services for World {
    fn dead_letter(&self, letter: DeadLetter) {
        self.dead.lock().unwrap().push(letter.method);
    }
    fn reserve(&self, _: &ActorPath, _: u64) -> bool {
        true
    }
    fn publish(&self, _: &ActorPath, _: AnyRef) {}
    fn release(&self, _: &ActorPath, _: u64) {}
    fn adopt(&self, _: AnyRef) -> bool {
        false
    }
    fn orphan(&self, _: u32) {}
    fn set_timer_event(&self, _: Instant, _: TimerEvent) -> TimerId {
        TimerId::NONE
    }
    fn cancel_timer_event(&self, _: TimerId) -> bool {
        false
    }
    fn supervision(&self) -> &Supervision {
        static DEFAULT: std::sync::LazyLock<Supervision> =
            std::sync::LazyLock::new(Supervision::new);
        &DEFAULT
    }
    fn dispatcher(&self, _: &str) -> Option<std::sync::Arc<Home>> {
        None
    }
    fn pin(&self, _: std::sync::Arc<Home>) -> std::io::Result<std::sync::Arc<Home>> {
        Err(std::io::ErrorKind::Unsupported.into())
    }
    fn random(&self) -> u64 {
        0
    }
    fn top_failure(&self) -> RootFailurePolicy {
        RootFailurePolicy::Stop
    }
    fn spawn_task(&self, _: Pin<Box<dyn Future<Output = ()> + Send>>) -> TaskHandle {
        unreachable!("the models start no tasks")
    }
    fn request_shutdown(&self) {}
    fn as_any(&self) -> &(dyn Any + Send + Sync) {
        self
    }
}

enum Message {
    Note(u32),
    Ask(Reply<u32>),
    /// Awaits a value from elsewhere, then notes it.
    Wait(Receiver<u32, ()>),
    Signal(Signal),
}

impl Protocol for Message {
    fn method(&self) -> &'static str {
        match self {
            Self::Note(_) => "note",
            Self::Ask(_) => "ask",
            Self::Wait(_) => "wait",
            Self::Signal(_) => "signal",
        }
    }
    fn from_signal(signal: Signal) -> Self {
        Self::Signal(signal)
    }
    fn signal(&self) -> Option<&Signal> {
        match self {
            Self::Signal(signal) => Some(signal),
            Self::Note(_) | Self::Ask(_) | Self::Wait(_) => None,
        }
    }
    fn from_inbound(_: Box<InboundCall>) -> Self {
        unreachable!("the models have one node")
    }
    fn into_inbound(self) -> Result<Box<InboundCall>, Self> {
        Err(self)
    }
}

impl crate::actor::WireProtocol for Message {
    type Remoting = RemoteNo;
    const NAME: &'static str = "akt.Probe";
    fn methods() -> Vec<crate::actor::MethodInfo> {
        Vec::new()
    }
    fn encode(self, _: &mut dyn crate::actor::Outbound) -> Result<(), crate::actor::Unsent<Self>> {
        Err(crate::actor::local_only(self))
    }
    fn decode(call: InboundCall) -> Result<Self, crate::actor::RejectedCall> {
        Err(call.unknown_method())
    }
}

struct Probe {
    world: std::sync::Arc<World>,
}

impl Drop for Probe {
    fn drop(&mut self) {
        self.world.drops.fetch_add(1, Ordering::Relaxed);
    }
}

#[derive(Clone)]
struct ProbeRef(ActorRef<Message>);

impl TypedRef for ProbeRef {
    type Protocol = Message;
    fn from_actor_ref(actor_ref: ActorRef<Message>) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(&self) -> &ActorRef<Message> {
        &self.0
    }
}

impl ActorSpec for Probe {
    type Remoting = RemoteNo;
    type Fault = std::convert::Infallible;
    type State = crate::actor::NoStates;
    const NAME: &'static str = "akt.Probe";
    const MAILBOX: MailboxKind = MailboxKind::Unbounded;
}

impl Actor for Probe {
    type Protocol = Message;
    type Ref = ProbeRef;
    const HAS_START: bool = false;

    fn dispatch<'a>(
        &'a mut self,
        message: Message,
        _: &'a mut Ctx<Self>,
        slot: Slot<'a>,
    ) -> Step<'a> {
        match message {
            Message::Note(value) => self.world.handled.lock().unwrap().push(value),
            Message::Ask(reply) => reply.send(Ok(7)),
            Message::Wait(receiver) => {
                return slot.run_on_any_thread(async move {
                    if let Ok(value) = receiver.await {
                        self.world.handled.lock().unwrap().push(value);
                    }
                });
            }
            Message::Signal(_) => {}
        }
        slot.done()
    }

    fn start<'a>(&'a mut self, _: &'a mut Ctx<Self>, slot: HookSlot<'a>) -> Step<'a> {
        slot.done(Ok::<(), StartError>(()))
    }
}

/// One actor and its dispatcher.
#[derive(Clone)]
pub(in crate::actor) struct Model {
    world: std::sync::Arc<World>,
    handle: Handle,
    actor: ActorRef<Message>,
}

impl Model {
    fn new() -> Self {
        Self::spawned(1, None)
    }

    #[allow(unsafe_code)]
    fn spawned(uid: u64, named: Option<ActorPath>) -> Self {
        let world = std::sync::Arc::new(World::default());
        let handle = Handle::detached();
        let services: std::sync::Arc<dyn Services> = std::sync::Arc::clone(&world) as _;
        let probe = Probe {
            world: std::sync::Arc::clone(&world),
        };
        let head = create(
            probe,
            CellInit {
                factory: None,
                options: None,
                spawner: None,
                home: HomeServices::home(handle.clone(), Fairness::DEFAULT, None, services),
                parent: None,
                named,
                identity: None,
                bound: None,
                handoff: None,
                idle: None,
                observation: crate::actor::cell::Observation::default(),
                is_told: false,
                uid,
            },
        );
        // SAFETY: `create` returned a reference for the parent, and there is no parent here.
        drop(unsafe { AnyRef::from_base(head.cast()) });
        Self {
            world,
            handle,
            // SAFETY: `create` gave us a count.
            actor: unsafe { ActorRef::from_head(head) },
        }
    }

    /// A named actor that was scheduled for a message, and has not run.
    pub(in crate::actor) fn scheduled(uid: u64) -> AnyRef {
        let model = Self::spawned(uid, Some(ActorPath::new(ActorPath::USER)));
        assert!(model.tell(Message::Note(1)));
        model.actor.local().unwrap()
    }

    fn tell(&self, message: Message) -> bool {
        self.actor.deliver(message).is_ok()
    }

    /// Runs one claim, if there is one.
    #[allow(unsafe_code)]
    fn step(&self) -> bool {
        let Some(runnable) = self.handle.take() else {
            return false;
        };
        if let Some(again) = runnable.run(Pace::Budget).claim() {
            // SAFETY: the model has a reference to the actor.
            unsafe { again.schedule() };
        }
        true
    }

    fn run_all(&self) {
        while self.step() {
            thread::yield_now();
        }
    }

    fn handled(&self) -> Vec<u32> {
        self.world.handled.lock().unwrap().clone()
    }

    fn drops(&self) -> usize {
        self.world.drops.load(Ordering::Relaxed)
    }

    fn spawn(&self, body: impl FnOnce(&Self) + Send + 'static) -> thread::JoinHandle<()> {
        let model = self.clone();
        thread::spawn(move || body(&model))
    }
}

fn check(model: impl Fn() + Sync + Send + 'static) {
    let mut builder = loom::model::Builder::new();
    builder.preemption_bound.get_or_insert(5);
    builder.check(model);
}

struct Quiet;

impl Wake for Quiet {
    fn wake(self: std::sync::Arc<Self>) {}
}

fn now<T, E>(receiver: &mut Receiver<T, E>) -> Option<Result<T, AskError<E>>> {
    let waker = Waker::from(std::sync::Arc::new(Quiet));
    match Pin::new(receiver).poll(&mut Context::from_waker(&waker)) {
        Poll::Ready(outcome) => Some(outcome),
        Poll::Pending => None,
    }
}

#[test]
fn loom_cell_a_tell_races_the_stop() {
    check(|| {
        let model = Model::new();
        let sender = model.spawn(|model| {
            let first = model.tell(Message::Note(1));
            let second = model.tell(Message::Note(2));
            assert!(first || !second, "taken after a refusal");
        });
        model.actor.stop();
        model.run_all();
        sender.join().unwrap();
        model.run_all();
        let handled = model.handled();
        assert!([1, 2].starts_with(&handled), "handled {handled:?}");
        assert!(model.actor.is_stopped());
        assert_eq!(model.drops(), 1);
        assert!(!model.tell(Message::Note(3)));
        assert!(!model.step(), "a dead actor was scheduled");
    });
}

#[test]
fn loom_cell_drain_handles_messages_behind_partial_send() {
    check(|| {
        let model = Model::new();
        let sender = model.spawn(|model| {
            model.tell(Message::Note(2));
        });
        assert!(model.tell(Message::Note(1)));
        model.actor.drain();
        model.run_all();
        sender.join().unwrap();
        model.run_all();
        assert!(model.actor.is_stopped());
        assert!(model.handled().contains(&1), "told before the drain");
        let left = model.world.dead.lock().unwrap().len();
        assert!(model.handled().len() + left <= 2);
    });
}

#[test]
fn loom_cell_ask_racing_kill_always_completes() {
    check(|| {
        let model = Model::new();
        let (reply, mut receiver) = Reply::pair();
        let killer = model.spawn(|model| model.actor.kill());
        model.tell(Message::Ask(reply));
        model.run_all();
        killer.join().unwrap();
        model.run_all();
        match now(&mut receiver) {
            Some(Ok(7) | Err(AskError::Stopped | AskError::NoReply)) => {}
            other => panic!("the caller got {other:?}"),
        }
        assert!(model.actor.is_stopped());
    });
}

#[test]
fn loom_cell_a_wake_up_races_the_suspension() {
    check(|| {
        let model = Model::new();
        let (reply, receiver) = Reply::pair();
        model.tell(Message::Wait(receiver));
        model.tell(Message::Note(2));
        let waker = model.spawn(move |model| {
            reply.send(Ok(1));
            model.run_all();
        });
        model.run_all();
        waker.join().unwrap();
        model.run_all();
        assert_eq!(model.handled(), [1, 2], "the wake-up was lost");
    });
}

#[test]
fn loom_cell_kill_races_pending_future_wakeup() {
    check(|| {
        let model = Model::new();
        let (reply, receiver) = Reply::pair();
        model.tell(Message::Wait(receiver));
        model.tell(Message::Note(2));
        assert!(model.step(), "the handler runs, and is pending");
        let waker = model.spawn(move |_| reply.send(Ok(1)));
        model.actor.kill();
        model.run_all();
        waker.join().unwrap();
        model.run_all();
        assert!(model.actor.is_stopped(), "the kill was lost");
        let handled = model.handled();
        assert!(handled.is_empty() || handled == [1], "handled {handled:?}");
        assert_eq!(model.drops(), 1);
    });
}

#[test]
fn loom_cell_a_kill_races_the_suspension() {
    check(|| {
        let model = Model::new();
        let (reply, receiver) = Reply::pair();
        model.tell(Message::Wait(receiver));
        let killer = model.spawn(|model| {
            model.actor.kill();
            model.run_all();
        });
        model.run_all();
        killer.join().unwrap();
        model.run_all();
        assert!(model.actor.is_stopped(), "the kill was lost");
        reply.send(Ok(1));
        assert!(!model.step(), "a dead actor was scheduled");
        assert!(model.handled().is_empty());
    });
}

#[test]
fn loom_cell_last_reference_drop_races_termination() {
    check(|| {
        let model = Model::new();
        let world = std::sync::Arc::clone(&model.world);
        let dropper = model.spawn(|model| {
            model.tell(Message::Note(1));
        });
        model.actor.stop();
        model.run_all();
        dropper.join().unwrap();
        model.run_all();
        assert!(model.actor.is_stopped());
        drop(model);
        assert_eq!(world.drops.load(Ordering::Relaxed), 1);
        assert_eq!(
            std::sync::Arc::strong_count(&world),
            1,
            "the cell leaked with what it holds"
        );
    });
}

#[test]
fn loom_cell_references_dropped_on_two_threads_free_once() {
    check(|| {
        let model = Model::new();
        let world = std::sync::Arc::clone(&model.world);
        model.actor.kill();
        let other = model.clone();
        let runner = thread::spawn(move || {
            other.run_all();
            drop(other);
        });
        drop(model.actor);
        model.handle.take().map(|claim| claim.run(Pace::Budget));
        runner.join().unwrap();
        drop((model.world, model.handle));
        assert_eq!(std::sync::Arc::strong_count(&world), 1);
    });
}

#[test]
fn loom_cell_weak_upgrade_races_last_reference_drop() {
    check(|| {
        let model = Model::new();
        let world = std::sync::Arc::clone(&model.world);
        let weak = model.actor.downgrade().unwrap();
        model.actor.kill();
        model.run_all();
        let other = thread::spawn(move || weak.upgrade().is_some());
        drop(model.actor);
        assert!(!other.join().unwrap(), "the actor has ended");
        drop((model.world, model.handle));
        assert_eq!(std::sync::Arc::strong_count(&world), 1);
    });
}

#[test]
fn loom_cell_watch_racing_termination_is_notified_once() {
    check(|| {
        let model = Model::new();
        let stopper = model.spawn(|model| {
            model.actor.stop();
            model.run_all();
        });
        let mut stopped = Box::pin({
            let actor = model.actor.clone();
            async move { actor.stopped().await }
        });
        let waker = Waker::from(std::sync::Arc::new(Quiet));
        let mut cx = Context::from_waker(&waker);
        let first = stopped.as_mut().poll(&mut cx);
        model.run_all();
        stopper.join().unwrap();
        model.run_all();
        let reason = |terminated: Terminated| terminated.reason;
        let told = match first {
            Poll::Ready(terminated) => reason(terminated),
            Poll::Pending => match stopped.as_mut().poll(&mut cx) {
                Poll::Ready(terminated) => reason(terminated),
                Poll::Pending => panic!("the watcher was not told"),
            },
        };
        assert!(matches!(told, StopReason::Stopped));
    });
}

#[test]
fn loom_cell_racing_stop_and_kill_terminate_once() {
    check(|| {
        let model = Model::new();
        model.tell(Message::Note(1));
        let killer = model.spawn(|model| {
            model.actor.kill();
            model.run_all();
        });
        model.actor.stop();
        model.run_all();
        killer.join().unwrap();
        model.run_all();
        assert!(model.actor.is_stopped());
        assert_eq!(model.drops(), 1);
    });
}
