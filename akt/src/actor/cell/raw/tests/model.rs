//! One actor in a mock system, whose turns a test runs itself.

use std::any::Any;
use std::future::Future;
use std::pin::Pin;
use std::sync::Mutex;

use crate::actor::cell::services::{
    AnyFactory, HomeServices, RootFailurePolicy, Services, TimerEvent,
};
use crate::actor::cell::{CellInit, HookSlot, Slot, Step, create};
use crate::actor::context::Ctx;
use crate::actor::dead_letter::DeadLetter;
use crate::actor::error::StartError;
use crate::actor::mailbox::kind::MailboxKind;
use crate::actor::message::Signal;
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::remoting::codec::RemoteNo;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::reply::{Receiver, Reply};
use crate::actor::spawn::Factory;
use crate::actor::traits::{Actor, ActorSpec, Protocol, TypedRef};
use crate::base::sync::{AtomicUsize, Ordering};
use crate::base::time::Instant;
use crate::dispatch::task::TaskHandle;
use crate::dispatch::{Fairness, Handle, Home, Pace, TimerId};
use crate::supervision::Supervision;

/// A mock system that records what happened.
#[derive(Default)]
pub(super) struct World {
    handled: Mutex<Vec<u32>>,
    pub(super) dead: Mutex<Vec<&'static str>>,
    pub(super) drops: AtomicUsize,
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

pub(super) enum Message {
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

pub(super) struct Probe {
    world: std::sync::Arc<World>,
}

impl Drop for Probe {
    fn drop(&mut self) {
        self.world.drops.fetch_add(1, Ordering::Relaxed);
    }
}

#[derive(Clone)]
pub(super) struct ProbeRef(ActorRef<Message>);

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
        ctx: &'a mut Ctx<Self>,
        slot: Slot<'a>,
    ) -> Step<'a> {
        match message {
            Message::Note(value) => self.world.handled.lock().unwrap().push(value),
            Message::Ask(reply) => reply.send(Ok(7)),
            Message::Wait(receiver) => {
                return slot.run_on_any_thread(async move {
                    if let Ok(value) = receiver.await {
                        // This writes to the context, so that Miri checks the borrow across the wait.
                        assert!(ctx.take_stop().is_none());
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
    pub(super) world: std::sync::Arc<World>,
    pub(super) handle: Handle,
    pub(super) actor: ActorRef<Message>,
}

impl Model {
    pub(super) fn new() -> Self {
        Self::spawned(1, None, false)
    }

    /// An actor with a factory.
    pub(super) fn restartable() -> Self {
        Self::spawned(1, None, true)
    }

    #[allow(unsafe_code)]
    fn spawned(uid: u64, named: Option<ActorPath>, has_factory: bool) -> Self {
        let world = std::sync::Arc::new(World::default());
        let handle = Handle::detached();
        let services: std::sync::Arc<dyn Services> = std::sync::Arc::clone(&world) as _;
        let probe = Probe {
            world: std::sync::Arc::clone(&world),
        };
        let factory = has_factory.then(|| {
            let world = std::sync::Arc::clone(&world);
            let build = move || Probe {
                world: std::sync::Arc::clone(&world),
            };
            Box::new(Factory(Box::new(build))) as AnyFactory
        });
        let head = create(
            probe,
            CellInit {
                factory,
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
        let model = Self::spawned(uid, Some(ActorPath::new(ActorPath::USER)), false);
        assert!(model.tell(Message::Note(1)));
        model.actor.local().unwrap()
    }

    pub(super) fn tell(&self, message: Message) -> bool {
        self.actor.deliver(message).is_ok()
    }

    /// Runs one claim, if there is one.
    #[allow(unsafe_code)]
    pub(super) fn step(&self) -> bool {
        let Some(runnable) = self.handle.take() else {
            return false;
        };
        if let Some(again) = runnable.run(Pace::Budget).claim() {
            // SAFETY: the model has a reference to the actor.
            unsafe { again.schedule() };
        }
        true
    }

    pub(super) fn run_all(&self) {
        while self.step() {
            #[cfg(akt_loom)]
            loom::thread::yield_now();
        }
    }

    pub(super) fn handled(&self) -> Vec<u32> {
        self.world.handled.lock().unwrap().clone()
    }

    pub(super) fn drops(&self) -> usize {
        self.world.drops.load(Ordering::Relaxed)
    }
}
